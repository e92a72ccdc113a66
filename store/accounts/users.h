/*
 * users - accounts made, changed, disabled and deleted.
 *
 * Who asks has been checked by the caller.  An account is a stream of its own,
 * $user-<login>; $users has an event for each login that ever was, and
 * $users-password-notifications one for each time that a checked password must
 * be forgotten.  What was cut short is completed by doing it again.
 *
 * Who uses this links libcrypt.
 */
#ifndef STORE_ACCOUNTS_USERS_H
#define STORE_ACCOUNTS_USERS_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/access/login_conflict.h"

#define USERS_MAX_FULL_NAME 1000 /* bytes */
#define USERS_MAX_GROUPS    256
#define USERS_WHY_SIZE      LOGIN_CONFLICT_WHY_SIZE

struct account;
struct store;

struct users {
	struct store *store;
	unsigned int cost;  /* of a password's hash, see account.h */
	struct slice actor; /* for the audit log; p NULL: nothing is recorded */
	/* For users_begin(); a password that is NULL is "changeit". */
	bool as_kurrentdb;
	const char *admin_password, *ops_password;
};

/* What an account is to be; all UTF-8. */
struct user_wish {
	struct slice login;
	struct slice full_name;     /* p NULL: none */
	const struct slice *groups; /* NULL: none */
	size_t ngroups;
	struct slice password;
};

/*
 * Whether it is within the limits: the login alone, the password alone, or
 * full name and groups with the login.  False: why is a sentence.
 */
bool users_login_fits(struct slice, char why[USERS_WHY_SIZE]);
bool users_password_fits(struct slice, char why[USERS_WHY_SIZE]);
bool users_details_fit(const struct user_wish *, char why[USERS_WHY_SIZE]);

/*
 * Write what a new store must have before anybody uses it: the account admin,
 * the list of all accounts, and the metadata by which only $admins may change
 * these.  Harmless to repeat, and when several processes do it at once. Returns
 * what submit_change() or transaction_read() returns.
 *
 * With as_kurrentdb, a new store also gets the account ops, and case-sensitive
 * names.  In an older store, a password that is given replaces "changeit", and
 * that of ops creates the account if it has never existed.
 */
enum err users_begin(const struct users *);

/*
 * Whether an account's password is still "changeit", and lets
 * somebody in.  Takes milliseconds.  Returns what transaction_read() returns,
 * or ERR_CORRUPT: the account cannot be read.
 */
enum err users_look_for_default(
    struct store *, const char *login, bool *is_there);

/* Warn if that is true of admin or ops. */
void users_warn_of_default(struct store *);

/*
 * All of these return what transaction_read() and submit_change() return, and
 * ERR_BUSY when others change the account all the time.  Those that change
 * one: ERR_NO_STREAM, there is none.
 */

/*
 * Make an account, or replace a damaged one; the wish fits.
 * ERR_TAKEN: there is one with
 * another password; with the same one, this is a repeat and nothing changes.
 * Or there is one whose login differs in capitals alone, and why is a sentence,
 * which else is empty.  ERR_DELETED: its stream was deleted for good.
 */
enum err users_create(
    const struct users *, const struct user_wish *, char why[USERS_WHY_SIZE]);

/* Give an account another full name or groups: what the wish lacks stays. */
enum err users_update(const struct users *, const struct user_wish *);

enum err users_disable(const struct users *, struct slice login);
enum err users_enable(const struct users *, struct slice login);

/* A soft deletion: the login can be used again. */
enum err users_delete(const struct users *, struct slice login);

/* If the account admin is damaged, this replaces it by one in $admins. */
enum err users_reset_password(
    const struct users *, struct slice login, struct slice password);

/*
 * For whoever knows the current password.  Within a minute after a change,
 * knowing the wanted one is enough if it is the account's already: the answer
 * to the change may have been lost.  ERR_DENIED: neither is so, or the account
 * is disabled.  An unknown login takes as long.
 */
struct users_passwords {
	struct slice current, wanted;
};
enum err users_change_password(
    const struct users *, struct slice login, const struct users_passwords *);

#endif
