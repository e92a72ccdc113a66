/*
 * option - a command-line option that has only one value.
 */
#ifndef LIB_OPTION_H
#define LIB_OPTION_H

/*
 * Set *current, which is NULL at first, to the value of --name; both are
 * borrowed.  The last value counts, so that a user can override what a unit
 * file or an image passes.  If it replaces a different one, the log says so.
 */
void option_set(const char **current, const char *name, const char *value);

#endif
