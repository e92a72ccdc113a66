/*
 * scavenge - removing for good what nobody can read any more.
 *
 * Removed are, from a stream's lowest number on, the events that $maxCount,
 * $maxAge (by the clock of now) and $tb hide, all but the newest of a
 * metastream, and all but the tombstone of a stream that is deleted for good,
 * with its metastream's.  After a wrong clock, an expired event may stand
 * behind one that is shown.  It goes too, unless it is the stream's last. Their
 * space comes back when their segments are rewritten: see reclaim.h.
 *
 * During a switch, what the mirror has not sent stays, and a store that takes
 * no writes keeps everything: see store/bdb/tables/switchover.h.
 *
 * Event ids stay known, so that a late repeat is still recognised; except
 * those of a stream that is deleted for good, which nobody can write to.  A
 * stream's record, and the number it goes on with, stay; but see
 * partition_sweep.h.
 *
 * Every transaction is small, and begins as an append's does, so that they
 * queue and do not deadlock; it need not wait for the disk, since what is
 * lost of it is only to be done again.  When appends come meanwhile, it rests
 * between transactions (pace.h).  A pass may be broken off after any of them.
 */
#ifndef STORE_MAINTENANCE_SCAVENGE_H
#define STORE_MAINTENANCE_SCAVENGE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct env;
struct scavenge;

/* Called now and then, between transactions.  False: stop. */
typedef bool scavenge_go_on_f(void *arg, const struct scavenge *so_far);

enum scavenge_phase {
	SCAVENGE_REMOVING,
	SCAVENGE_COMPACTING, /* the rest are the agent's, after the pass */
	SCAVENGE_SWEEPING,
	SCAVENGE_PURGING
};

#define SCAVENGE_MAX_NAMED 8 /* of the streams that it has skipped */

struct scavenge {
	scavenge_go_on_f *go_on;
	void *arg;
	bool visits_all; /* streams, even if that is slower: scavenge_walk.h */

	/* What it did. */
	enum scavenge_phase phase;
	double ratio;     /* of the removing that is done, 0 to 1 */
	uint64_t streams; /* looked at */
	uint64_t events;  /* events removed */
	uint64_t bytes;   /* bytes of their records */
	uint64_t ids;     /* event ids removed */
	uint64_t held;    /* hidden events that stay for a switch */
	uint64_t damaged; /* streams that were skipped: see the log */
	uint64_t damaged_ids[SCAVENGE_MAX_NAMED]; /* of the first of them */
	bool has_skipped_indexes; /* for damage; the agent sets it */
	uint64_t bytes_before;    /* of tables and segments */
	uint64_t bytes_after;
	int64_t ms;
};

/*
 * Make one pass over the streams.  Whatever is
 * returned, what was done is in *s, and can be done again.
 * ERR_UNAVAILABLE: told to stop.  ERR_RECOVERY, ERR_DISK_FULL, ERR_BUSY,
 * ERR_NO_MEMORY, ERR_IO.
 */
enum err scavenge_run(struct env *, struct scavenge *);

/* What the tables and the closed segments take now; less if that is unknown. */
uint64_t scavenge_count_bytes(struct env *);

/* The "error" that the agent reports for a pass that a client has stopped. */
#define SCAVENGE_STOPPED_TEXT "stopped on request"

/* Why events were held back; it follows their number. */
#define SCAVENGE_HELD_TEXT                                                 \
	"hidden events stay until the mirror has sent them, or this node " \
	"takes writes; see `rillctl switch`"

/* What a message about damage ends with. */
#define SCAVENGE_REPAIR_TEXT                                              \
	"unless the node mends that by itself, stop it and run `rillctl " \
	"repair`"

/* The "error" of a pass that has come to its end, but not removed all. */
#define SCAVENGE_SKIPPED_TEXT \
	"damaged streams or indexes were skipped; " SCAVENGE_REPAIR_TEXT

#endif
