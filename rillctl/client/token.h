/*
 * token - the bearer token with which rillctl signs in.
 *
 * It comes from a file, a command or a variable.  All connections share it, and
 * it is fetched again shortly before it expires.
 */
#ifndef RILLCTL_CLIENT_TOKEN_H
#define RILLCTL_CLIENT_TOKEN_H

#include <stdbool.h>

struct ctl_args;

bool ctl_token_is_given(const struct ctl_args *);

/* Fetch the first one.  False: standard error says why there is none. */
bool ctl_token_begin(const struct ctl_args *);

/*
 * The current one, which the caller frees.  refused, unless NULL, is one that
 * the node has refused.  If no new one can be had, that is reported, and the
 * old one stays.
 */
char *ctl_token_get(const char *refused);

/* The token in a file, which the caller frees.  NULL: reported as above. */
char *ctl_token_read(const char *path);

#endif
