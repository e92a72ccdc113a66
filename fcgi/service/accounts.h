/*
 * accounts - reading and changing accounts, with the client's rights.
 *
 * Only members of $admins may, except that users can read their own account and
 * change any password that they know.
 *
 * All functions return false when the request has failed.  With ERR_NO_ACCOUNT,
 * ERR_ACCOUNT_EXISTS, ERR_DENIED and the store's errors, the login is a fact of
 * the failure.  Those that take a password also fail as auth_enter(), and bad
 * input is ERR_INVALID.
 */
#ifndef FCGI_SERVICE_ACCOUNTS_H
#define FCGI_SERVICE_ACCOUNTS_H

#include <stdbool.h>

#include "store/accounts/account.h"
#include "store/accounts/users.h"

struct request;

/*
 * Whether the client may manage this account.  Check it before parsing further:
 * a client without the right must not learn what else is wrong.
 */
bool accounts_check_admin(struct request *, struct slice login);

bool accounts_list(struct request *, account_each_f *, void *arg);

/* The caller frees the account. */
bool accounts_read(struct request *, struct slice login, struct account **);

/* Run users_enable(), users_disable() or users_delete(). */
typedef enum err accounts_command_f(const struct users *, struct slice login);
bool accounts_command(
    struct request *, struct slice login, accounts_command_f *);

/*
 * These three require accounts_check_admin().  The first can also fail with
 * ERR_LOGIN_CLASH.
 */
bool accounts_create(struct request *, const struct user_wish *);
bool accounts_update(struct request *, const struct user_wish *);
bool accounts_reset_password(
    struct request *, struct slice login, struct slice password);

bool accounts_change_password(
    struct request *, struct slice login, const struct users_passwords *);

#endif
