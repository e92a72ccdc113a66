/*
 * watch - a master's regular look at the catalog.
 *
 * Each look is one update, which mostly changes nothing.  It adds the store's
 * timeline if that is new, renews the node's hold, answers forks, and takes
 * over once the predecessor has had its time to answer.
 *
 * All waits are counted on the monotonic clock, and begin anew after a look
 * that failed: the other store may not have reached the bucket either.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_WATCH_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_WATCH_H

#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/maintenance/continuous_backup/holds.h"

#define WATCH_PERIOD_MS 10000

/* In periods. */
#define WATCH_TAKEOVER 6
#define WATCH_SETTLING 3 /* for a twin that runs to show itself */

/* What the last look has found.  Timelines are given by number; 0: none. */
struct standing {
	uint64_t timeline; /* the id of the one that this is about */
	uint64_t number;
	enum timeline_state state;
	bool is_settled; /* no twin that runs can have gone unnoticed */
	/* The last revision in which it had no snapshot, so nothing was safe.
	 */
	uint64_t bare_revision;
	/* Its earlier batches are swept, so their numbers fence nothing. */
	uint64_t first_batch;
	/* Of its newest snapshot: the batch before it, and its last commit. */
	uint64_t snapshot_batch, snapshot_sequence;
	uint64_t main;
	uint64_t disputing;
	uint64_t running;    /* another, whose store has just been heard */
	uint64_t incomplete; /* one with commits that the main line lacks */
	bool awaits_0_5;     /* see main_line_cannot_answer() */
	bool is_beside_0_5;  /* the main line is another store's, on that */
	bool has_displaced;  /* see holds_have_displaced() */
	bool has_twin;
	uint64_t twin; /* its holds_number() */
};

struct watch {
	/* The caller sets these before each look. */
	struct repository *repository;
	struct claimant node;
	struct commit_mark mark;    /* the store's */
	struct position_range lost; /* as in struct timeline */
	uint64_t first_event;       /* as in the catalog; 0: unknown */
	bool is_upgraded;           /* no member runs 0.5 */
	/* The id of a timeline that this run has drawn, until a look adds it.
	 */
	uint64_t drawn;
	int64_t period_ms;
	int64_t now_ms, now; /* monotonic; in ticks */

	struct standing standing;

	/* Private, and zero at first.  The times are monotonic. */
	uint64_t founded; /* a timeline that no other run can have */
	int64_t since_ms, unshared_ms, pulse_ms, heard_ms;
	uint64_t pulses;
};

/*
 * The catalog is loaded anew.  ERR_WRONG_VERSION: the store has to leave its
 * timeline to a twin.  ERR_NO_STREAM: its timeline may have been dropped, so it
 * needs another id; the rest of its state stays.  ERR_CONFLICT: the backup is
 * another store's.  Also the errors of catalog_update() and holds_claim().
 */
enum err watch_look(struct watch *, struct catalog *);

/* For a store that is about to stop looking, or is on another timeline. */
void watch_pause(struct watch *);

#endif
