/*
 * settings - SETTING=VALUE on the command line, and in what is printed.
 */
#ifndef RILLCTL_OPTIONS_SETTINGS_H
#define RILLCTL_OPTIONS_SETTINGS_H

#include <stddef.h>

struct json_t; /* of jansson */

/* The names of settings, from i = 0 on; NULL after the last. */
typedef const char *ctl_settings_name_f(size_t i);
const char *ctl_settings_of_group(size_t i);
const char *ctl_settings_of_projection(size_t i);
const char *ctl_settings_of_stream(size_t i);

/*
 * Read arguments, up to a NULL, into an object.  Names must be known, in any
 * case.  A value is JSON, or else a string.  NULL: the cause has been reported.
 */
struct json_t *ctl_settings_read(char *const *words, ctl_settings_name_f *);

/* Report that a name is unknown, and which one was meant. */
void ctl_settings_refuse(const char *name, ctl_settings_name_f *);

/* Print an object in the form that ctl_settings_read() accepts. */
void ctl_settings_print(struct json_t *);

#endif
