/*
 * accounts - accounts shown and changed for whoever asks.
 *
 * All of it is for members of $admins, but that everybody may look at their own
 * account, and change the password of one if they know it.
 */
#ifndef FCGI_SERVICE_ACCOUNTS_H
#define FCGI_SERVICE_ACCOUNTS_H

#include <stdbool.h>

#include "store/accounts/account.h"
#include "store/accounts/users.h"
#include "store/base/err.h"
#include "store/base/slice.h"

struct request;

/*
 * As account_list() and account_read(), or ERR_DENIED.  An account that was
 * read is the caller's to free.
 */
enum err accounts_list(struct request *, account_each_f *, void *arg);
enum err accounts_read(struct request *, struct slice login, struct account **);

/* users_enable(), users_disable() or users_delete(); or ERR_DENIED. */
typedef enum err accounts_command_f(const struct users *, struct slice login);
enum err accounts_command(
    struct request *, struct slice login, accounts_command_f *);

/*
 * The others of users.h.  That who asks is a member of $admins has been
 * checked. False: it was not tried, and the reply says why.  Else *outcome has
 * what came of it.
 */
bool accounts_create(
    struct request *, const struct user_wish *, enum err *outcome);
bool accounts_update(
    struct request *, const struct user_wish *, enum err *outcome);
bool accounts_reset_password(struct request *, struct slice login,
    struct slice password, enum err *outcome);

/* This one is for everybody. */
bool accounts_change_password(struct request *, struct slice login,
    const struct users_passwords *, enum err *outcome);

#endif
