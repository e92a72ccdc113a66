/*
 * token - the bearer token with which rillctl signs in.
 *
 * It comes from a file, a command or a variable.  All connections share it, and
 * it is fetched again shortly before it expires.
 */
#ifndef LIB_NODE_CLIENT_TOKEN_H
#define LIB_NODE_CLIENT_TOKEN_H

#include <stdbool.h>

/* The strings are borrowed.  All are NULL if there is no token. */
struct token_source {
	const char *file, *command, *text;
};

/* Fetch the first token.  False: standard error says why there is none. */
bool ctl_token_begin(struct token_source);

/*
 * The current one, which the caller frees.  refused, unless NULL, is one that
 * the node has refused.  If no new one can be had, that is reported, and the
 * old one stays.
 */
char *ctl_token_get(const char *refused);

/* The token in a file, which the caller frees.  NULL: reported as above. */
char *ctl_token_read(const char *path);

#endif
