/*
 * text - output to the user, in which foreign text cannot control the terminal.
 */
#ifndef LIB_TERMINAL_TEXT_H
#define LIB_TERMINAL_TEXT_H

#include <stdbool.h>
#include <stdio.h>

#include "lib/err.h"
#include "lib/slice.h"

struct json_t; /* of jansson */
struct spelling;

/*
 * Report an error on standard error, after the program's name, as
 * ctl_text_print_lines() does.  Returns result.
 */
int ctl_text_fail(int result, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* The same for a caller that returns an error. */
enum err ctl_text_error(enum err, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* The same in words of others, printed as below. */
void ctl_text_complain(const char *why);

/*
 * Report that there is no such thing (a noun, such as "option"), and what was
 * meant.  prefix goes before both names.
 */
void ctl_text_unknown(
    const struct spelling *, const char *thing, const char *prefix);

/* Print it with a question mark for each byte of a control character. */
void ctl_text_print(FILE *, struct slice text);

/* The same, but tabs and line ends are kept, and the last line is ended. */
void ctl_text_print_lines(FILE *, struct slice text);

/* Whether it has no control characters. */
bool ctl_text_is_plain(struct slice text);

/* Print a line of JSON: to a terminal like that, else as it is. */
void ctl_text_print_json(struct slice json);

/* The same for a document. */
void ctl_text_print_document(const struct json_t *);

/* What an object has under a name; "" or 0: no text or number. */
const char *ctl_text_of(const struct json_t *, const char *name);
long long ctl_text_number(const struct json_t *, const char *name);

#endif
