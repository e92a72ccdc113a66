/*
 * role_conflict - background work keeps the roles that a token or a proxy gave
 * its creator.  A new account must not have the name of one, or the work would
 * get what is granted to that account: see fcgi/auth/external_roles.h.
 */
#ifndef FCGI_SERVICE_ROLE_CONFLICT_H
#define FCGI_SERVICE_ROLE_CONFLICT_H

#include <stdbool.h>

struct request;
struct user_wish;

/*
 * Check an account that is to be created.  One that exists passes, and one that
 * is in the group of its own name.  False: the request has failed, with
 * ERR_LOGIN_CLASH or as transaction_read().
 */
bool role_conflict_check(struct request *, const struct user_wish *);

#endif
