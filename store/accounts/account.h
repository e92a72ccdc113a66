/*
 * account - accounts as they stand in the store, and their passwords.
 *
 * An account is the newest event of $user-<login>: a JSON object with
 * loginName, fullName, password (a crypt(5) hash), groups, and "disabled": true
 * when it is disabled.  One that Event Store wrote has salt and hash in place
 * of password; both are taken until the first login, see account_hash_is_old().
 * During a switch they stay, and a new password gets them beside its own hash,
 * so that the other server can check it.
 *
 * Who uses this links libcrypt.
 */
#ifndef STORE_ACCOUNTS_ACCOUNT_H
#define STORE_ACCOUNTS_ACCOUNT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/name.h"
#include "store/process/lasting.h"

#define ACCOUNT_MAX_PASSWORD 500 /* bytes */
#define ACCOUNT_HASH_SIZE    384 /* with the NUL */
#define ACCOUNT_ADMIN        "admin"
#define ACCOUNT_OPS          "ops"

/* The work one hash costs: crypt(5)'s count for yescrypt. */
#define ACCOUNT_MIN_COST     1
#define ACCOUNT_DEFAULT_COST 5

struct event;
struct identity;
struct store;
struct txn;

/* Which event says what an account is. */
struct account_mark {
	uint64_t stream_id;
	int64_t number;  /* EVENT_NUMBER_NONE: there is no account */
	int64_t updated; /* ticks, see clock.h */
	struct lasting lasting;
};

struct account {
	struct slice login;
	struct slice full_name;      /* p NULL: it has none */
	struct slice hash;           /* a NUL stands behind it */
	struct slice kurrentdb_hash; /* of the same password; may be empty */
	const struct slice *groups;  /* NULL: none were given */
	size_t ngroups;
	bool is_disabled;
	bool has_exact_names; /* its store has: see case_sensitivity.h */
	struct account_mark mark;
	struct slice audit; /* a record for account_write(); may be empty */
};

/* The name of an account's stream, in out; the login is short enough. */
struct slice account_stream(char out[NAME_MAX_ACCOUNT], struct slice login);

/*
 * The account of a login, be it disabled or not; free it with
 * account_free(), which clears the pointer and accepts NULL inside.
 * ERR_NO_STREAM: there is none.  ERR_CORRUPT: its event is no account, or
 * another login's.  Else what transaction_read() returns.
 */
enum err account_read(struct account **, struct store *, struct slice login);
void account_free(struct account **);

/* The same inside a transaction. */
enum err account_lookup(struct txn *, struct slice login, struct account **);

/*
 * Call each with every account, in the order of the logins' bytes; logins
 * whose account is deleted or damaged are left out.  Accounts are read one
 * after the other, not all on one snapshot.  ERR_TOO_LARGE: $users, which has
 * an event for each login that ever was, has more than ACCOUNT_MAX_LOGINS. Else
 * what transaction_read() returns.
 */
#define ACCOUNT_MAX_LOGINS 100000
typedef void account_each_f(void *arg, const struct account *);
enum err account_list(struct store *, account_each_f *each, void *arg);

/*
 * Whether the mark still says what the account of a login is: its newest
 * event is the same, or there still is none.  ERR_WRONG_VERSION: it changed.
 * Else what transaction_read() returns.
 * The mark remembers that it was found current; as long as that lasts the store
 * is not asked again.
 */
enum err account_is_current(
    struct store *, struct slice login, struct account_mark *);

/* mark.stream_id is 0.  ERR_CORRUPT: it is no account, or another login's. */
enum err account_parse(
    struct account **, struct slice login, const struct event *);

/* The event's data: JSON, indented as in the reference. */
void account_print(struct buf *, const struct account *);

/*
 * Write an account as the server, behind its stream's event mark.number: a new
 * one as $UserCreated, else as $UserUpdated a shallow copy of what
 * account_read() gave, with other members.
 * ERR_WRONG_VERSION: it was changed meanwhile.  ERR_DELETED: it was deleted.
 * Else as submit_change().
 */
enum err account_write(struct store *, const struct account *, bool is_new);

/* Who logs in with it.  ERR_TOO_LARGE: no identity may have all its groups. */
enum err account_identity(const struct account *, struct identity **);

/*
 * Whether this is the account's password.  Takes milliseconds.  With NULL it
 * takes as long as for an account whose hash cost as much as cost says, and
 * is false.  Says nothing of whether the account is disabled.
 */
bool account_has_password(
    const struct account *, struct slice password, unsigned int cost);

/*
 * A new yescrypt hash.  ERR_INVALID: that is no password.  ERR_IO:
 * libcrypt or the random source failed.
 */
enum err account_hash(
    char out[ACCOUNT_HASH_SIZE], struct slice password, unsigned int cost);

/* A new hash for kurrentdb_hash, of a password that is valid. */
void account_hash_for_kurrentdb(
    char out[ACCOUNT_HASH_SIZE], struct slice password);

/* Whether the data of an account's event has a hash that KurrentDB can check.
 */
bool account_record_has_kurrentdb_hash(struct slice data);

/* Whether a hash is of another kind or cost than account_hash() makes. */
bool account_hash_is_old(struct slice hash, unsigned int cost);

/* Whether a text may be a password: at most so long, and without NUL. */
bool account_password_is_valid(struct slice);

#endif
