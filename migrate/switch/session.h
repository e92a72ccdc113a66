/*
 * session - what every action of rillctl switch works with: the store, its
 * phase, the other server, and the node's one lock.
 *
 * The command line opens a session, and passes it to one action, which returns
 * an exit status.  All functions report their failures on standard error, and
 * ctl_http_exit() gives the exit status for their errors.
 *
 * An action ends soon once ctl_progress_is_to_stop() says so.  In the service
 * that also means that a command wants the lock: see service.h.
 */
#ifndef MIGRATE_SWITCH_SESSION_H
#define MIGRATE_SWITCH_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/mutex.h"
#include "lib/node_client/address.h"
#include "lib/slice.h"
#include "store/bdb/tables/switchover.h"
#include "store/process/switch_status.h"

struct conf;
struct store;

/* rillctl(1) describes these.  All pointers are borrowed. */
struct switch_options {
	const struct conf *conf;
	const char *folder, *reader; /* NULL: not given */
	int64_t timeout_s;           /* -1: not given */
	bool dry_run, force, closed, no_way_back, json;
	struct slice user; /* for the audit log; empty: that is off */
};

struct switch_session {
	const struct switch_options *options;
	struct store *store; /* open; this process may write in any phase */
	struct switchover state;

	/* With its login: the typed one, or else the stored one, if any. */
	struct ctl_address peer;
	bool is_peer_given, has_peer;

	/* Private. */
	int lock; /* the file's descriptor */
	bool is_service, is_taken;
	struct mutex mutex;          /* guards the rest */
	struct switch_report report; /* the last that was written */
	int64_t written_ms;
};

/*
 * Open the store and read its phase.  The caller has set options, and peer with
 * is_peer_given; all else is zero.  Close it either way.  Errors are those of
 * store_open() and transaction_read().
 */
enum err switch_session_open(struct switch_session *);
void switch_session_close(struct switch_session *);

/*
 * Unless the peer was given, read the stored one, if the phase has one.  The
 * command line does so for all actions but status and finish.  ERR_DENIED: no
 * key of this node opens its login.
 */
enum err switch_session_load_peer(struct switch_session *);

/*
 * Take the node's one lock, and read the phase again.  The service yields
 * within a fraction of a second, and goes on when the session is closed or its
 * process dies.  Does nothing if the session has it.
 *
 * ERR_BUSY: another command has it.  ERR_NOT_MASTER: this is a replica.
 * ERR_INVALID: another command has just changed the peer.  ERR_IO.
 */
enum err switch_session_take(struct switch_session *);

/*
 * Enter a phase, which may be the current one.  It needs the lock.  One
 * transaction stores state.opened_at and state.closed as the caller has left
 * them, and the peer with its sealed login, if that was given.  It also forgets
 * a stop.  SWITCH_NONE forgets the peer and its login.
 *
 * ERR_INVALID: a member of the cluster is too old, the login cannot be stored,
 * or this is a copy, which must not mirror.  Else as transaction_write().
 */
enum err switch_session_set_phase(struct switch_session *, enum switch_phase);

/* What would make that fail with ERR_INVALID; for a dry run, or beforehand. */
enum err switch_session_check_phase(struct switch_session *, enum switch_phase);

/*
 * Say how it goes, at least every few seconds.  It is cheap: it writes once a
 * second at most, but a stop at once.  Only switch_session_set_phase() ends a
 * stop.  Does nothing without the lock, or in a dry run.  Any thread may call
 * it, outside a transaction.
 */
void switch_session_report(
    struct switch_session *, const struct switch_status *);

/*
 * Whether this store may write to the peer.  A copy may not, and a clone or a
 * restored store only once a person has entered the phase again.  ERR_DENIED,
 * and the status says why, which is not printed, and whether that ends by
 * itself.  Else as switch_home_settle().
 */
enum err switch_session_find_hold(
    struct switch_session *, struct switch_status *);

/* The same, with only the sentence. */
enum err switch_session_check_original(
    struct switch_session *, char why[SWITCH_SENTENCE_SIZE]);

#endif
