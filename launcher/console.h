/*
 * console - rill's own lines of the log.
 *
 * Settings decide where lines go and what they look like, so the first lines
 * are held back until those are known, or until rill exits.  For a person, in a
 * terminal or under `make run`, a line in text is just "rill: MESSAGE".
 */
#ifndef LAUNCHER_CONSOLE_H
#define LAUNCHER_CONSOLE_H

#include <jansson.h>
#include <stdbool.h>

struct conf;
struct log_line;

/* The first goes to standard output, the others to standard error. */
void console_print(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void console_warn(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void console_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* Print why the node cannot start, and exit with status 1. */
void console_die(const char *fmt, ...)
    __attribute__((format(printf, 1, 2), noreturn));

/* Log a line of another program, after console_open(). */
void console_relay(const struct log_line *);

/* Hold lines back.  The members of rill.json are borrowed, and may change. */
void console_init(const json_t *settings, bool is_make_run);

/* Their level and format are final: print the lines so far. */
void console_flush(void);

/* Also write to the node's log files and recent log, from the first line on. */
void console_open(const struct conf *);

bool console_is_for_person(void);

#endif
