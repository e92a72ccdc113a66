/*
 * console - what rill prints for its user, one line at a time.
 *
 * Control characters are replaced, so no value can forge a line of the log.
 */
#ifndef LAUNCHER_CONSOLE_H
#define LAUNCHER_CONSOLE_H

/* To standard output, and to standard error. */
void console_print(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void console_warn(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* Print why the node cannot start, and exit with status 1. */
void console_die(const char *fmt, ...)
    __attribute__((format(printf, 1, 2), noreturn));

#endif
