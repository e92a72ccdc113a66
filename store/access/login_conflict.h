/*
 * login_conflict - accounts whose logins differ in nothing but capitals.
 *
 * Access lists do not tell such logins apart, so each of these accounts has the
 * rights of all of them.  Therefore no account is created if its login
 * conflicts with another.  Accounts that a store has from before this rule stay
 * as they were.  A case-sensitive store (case_sensitivity.h) has no such rule.
 */
#ifndef STORE_ACCESS_LOGIN_CONFLICT_H
#define STORE_ACCESS_LOGIN_CONFLICT_H

#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"

#define LOGIN_CONFLICT_WHY_SIZE 400

struct stream_record;
struct txn;

/*
 * Check that an account may be made in this stream, whose name is
 * $user-<login>.  ERR_TAKEN: another account conflicts, and why is a sentence
 * with its login.  Else the error that reading the tables ended with.
 */
enum err login_conflict_check(
    struct txn *, struct slice stream, char why[LOGIN_CONFLICT_WHY_SIZE]);

/*
 * Visit each stream that is named like this one, $user-<login>, as access lists
 * compare logins; this one too.  Any other result of a visit than ERR_OK ends
 * the search, and is returned.
 */
typedef enum err login_visit_f(
    struct txn *, void *arg, struct slice stream, const struct stream_record *);
enum err login_conflict_each(
    struct txn *, struct slice stream, login_visit_f *, void *arg);

#endif
