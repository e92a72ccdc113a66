/*
 * mirror - Rill's events, appended to another server with the same numbers and
 * ids, in the order of $all.
 *
 * Its progress is in the document "mirror" (mirror_state.h).  After any
 * failure it goes on from what the peer's $all shows.  It only reads the store,
 * so a slow peer delays nobody.  Nothing is printed: mirror_why() explains the
 * last error.  Only one process may use a store's mirror at a time.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_H
#define MIGRATE_WAY_BACK_MIRROR_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "migrate/way_back/mirror_fate.h"

struct buf;
struct conf;
struct ctl_address;
struct ctl_http;
struct mirror;
struct store;

/* All pointers are borrowed until mirror_close(). */
struct mirror_options {
	struct store *store;
	const struct conf *conf;
	struct ctl_http *http;             /* of handshake_open() */
	const struct ctl_address *address; /* for which that was called */
	uint64_t opened_at;                /* these two of switchover.h */
	bool closed;
	bool dry_run; /* nothing is written on either side, and no step taken */
	bool force;   /* a person has decided on what stopped it last */
	bool accepts_listed; /* and on what mirror_list_losses() will name */
};

/*
 * Find where to go on, and check what the peer has written since.  Close it
 * either way.  Errors are those of mirror_step(), and ERR_INVALID: the peer is
 * this node.
 */
enum err mirror_open(struct mirror **, const struct mirror_options *);

/* Saves the progress if it can, so call it before the store is closed. */
void mirror_close(struct mirror **);

/*
 * Send some events, if there are any, and check the peer's $all.
 *
 * ERR_CONFLICT: it has stopped until a person decides.  After any other error,
 * of the peer or the store, a later step may succeed.
 */
enum err mirror_step(struct mirror *);

/* A sentence for the user, until the next call. */
const char *mirror_why(const struct mirror *);

/* Store the progress now, so that a rollback to before it is noticed. */
enum err mirror_save(struct mirror *);

/* After ERR_CONFLICT: why it has stopped. */
enum mirror_cause mirror_stop(const struct mirror *);

/*
 * Whether the last step has succeeded, and the peer has confirmed all that was
 * acknowledged here when that step began.
 */
bool mirror_is_caught_up(const struct mirror *);

/* All events below this position were sent and confirmed, or skipped. */
uint64_t mirror_position(const struct mirror *);

/* The same as it was last saved, if ever.  Fails as transaction_read(). */
enum err mirror_read_position(struct store *, uint64_t *position);

/* How many events have been confirmed since it was opened. */
uint64_t mirror_sent(const struct mirror *);

/* How many have not gone back as they are, since it first began. */
uint64_t mirror_lost(const struct mirror *);

/* What waits from a position on.  A transaction_f. */
struct mirror_lag {
	uint64_t position;
	uint64_t events; /* out: an estimate if they are many */
	int64_t ms;      /* out: the age of the first */
};
enum err mirror_measure_lag(struct txn *, void *lag);

/* For mirror_classify(). */
const struct mirror_rules *mirror_rules(const struct mirror *);

/*
 * Add a line to the buf for each stream and cause by which something has not
 * gone back, or will not; the list is bounded.  To know the latter it reads all
 * events that wait.  Fails as transaction_read().
 */
struct mirror_losses {
	uint64_t lost;    /* events */
	uint64_t blocked; /* of those, how many will stop the mirror */
};
enum err mirror_list_losses(
    struct mirror *, struct buf *lines, struct mirror_losses *);

#endif
