/*
 * login - which node a client speaks to, and as whom.
 */
#ifndef RILLCTL_CLIENT_LOGIN_H
#define RILLCTL_CLIENT_LOGIN_H

#include <stdbool.h>

#include "store/accounts/account.h"

struct ctl_address;
struct ctl_args;
struct ctl_http;

/*
 * Open a connection to what the options or the environment name.  Returns an
 * exit status; unless it is EX_OK standard error says why.
 */
int ctl_login_open(struct ctl_http **, const struct ctl_args *);

/*
 * Give an address the login, password and certificates that the options or the
 * environment name, unless it has them.  False: standard error says why not.
 */
bool ctl_login_complete(struct ctl_address *, const struct ctl_args *);

/* Whether the options or the environment name a bearer token. */
bool ctl_login_has_token(const struct ctl_args *);

#define CTL_LOGIN_PASSWORD (ACCOUNT_MAX_PASSWORD + 5) /* BOM, CR and NUL */

/*
 * Read a new password: from a terminal twice and without echo, else the first
 * line of standard input.  False: it is no password, or not the same twice,
 * which is reported.  Wipe it after use.
 */
bool ctl_login_new_password(char out[CTL_LOGIN_PASSWORD]);

#endif
