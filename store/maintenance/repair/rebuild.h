/*
 * rebuild - the tables of the new store, made from its segments.
 *
 * Events name their streams and numbers, so they decide.  The old tables add
 * what no event tells: what was scavenged, where streams ended, the numbers of
 * indexes, and the groups.  Any of their rows may be missing or out of date.
 *
 * All calls have the errors of txn_run_once() and of event_log.h.
 */
#ifndef STORE_MAINTENANCE_REPAIR_REBUILD_H
#define STORE_MAINTENANCE_REPAIR_REBUILD_H

#include "store/maintenance/repair/gather.h"
#include "store/write/rows.h"

struct page;

/* Where a stream ended, by its old record. */
struct stream_end {
	uint64_t id;
	int64_t last;
	bool is_deleted;
};

/* A stream with more bytes than before: an erasure may be undone. */
struct stream_excess {
	uint64_t id, old_bytes;
};

/* Set the members up to env, and the rest to zero. */
struct rebuild {
	struct repair *repair;
	const struct gathering *gathering;
	const struct repair_source
	    *sources; /* the damaged store, and backups */
	size_t nsources;
	bool is_wary; /* keep no row that depends on others */
	struct env *env;

	/* For a step: see rebuild_write(). */
	struct rows rows;
	struct page *page;
	bool is_done;
	bool is_light; /* it has written only to the overlay */

	/* Each position_range without a source.  The last one is open-ended. */
	struct buf holes;
	uint64_t end;       /* of the segments */
	uint64_t known_ids; /* the next stream id, before any was given out */
	uint64_t events, erased, stand_ins; /* that the streams have */
	uint64_t nameless; /* ids of streams of which nothing is known */
	bool has_all_streams, has_all_numbers;
	bool has_erased_fields; /* some event is marked so */
	bool keeps_indexes, renumbers_indexes;

	struct buf short_streams;  /* each a stream_end that was not reached */
	struct buf excess_streams; /* each a stream_excess */
	struct buf headless; /* ids of streams whose newest event is lost */
};

/*
 * Fill the empty store in env, and add to the repair's report.  ERR_CORRUPT:
 * the events contradict each other, and why says how; or else the old rows do.
 */
enum err rebuild_run(struct rebuild *);

/* The rest is for the files of this folder. */

/*
 * Repeat a step, in large transactions, until it sets is_done.  It reads the
 * events that it needs before it changes anything, since it is called again if
 * one of them must be fetched first.
 */
typedef enum err rebuild_step_f(struct rebuild *, void *arg);
enum err rebuild_write(struct rebuild *, rebuild_step_f *, void *arg);

/* The same, for each row of an old table; arg is its struct salvage_cursor. */
enum err rebuild_each_row(
    struct rebuild *, const struct table_salvage *, rebuild_step_f *);

/* A stream with room for its name. */
struct named_target {
	struct target target;
	char name[STREAM_MAX_META_NAME];
};

/* ERR_NO_STREAM: none has this id. */
enum err rebuild_load(struct rebuild *, uint64_t id, struct named_target *);

/* The same for each stream; arg is a struct target, for the step to save. */
enum err rebuild_each_stream(struct rebuild *, rebuild_step_f *);

/*
 * Read a stream's next event from a number on, and leave the number as it is.
 * ERR_NO_EVENT: there is none.
 */
enum err rebuild_read_from(struct rebuild *, const struct stream_record *,
    int64_t number, struct event *);

/* Whether no source had a position. */
bool rebuild_is_in_hole(const struct rebuild *, uint64_t position);

/* relist.c: streams and ids, by the events and by the old rows. */
enum err relist_streams(struct rebuild *);
enum err relist_settings(struct rebuild *);
enum err relist_old_ids(struct rebuild *);

/*
 * losses.c: put an event of type $lost in place of each that is known to be
 * lost, and name it in the report.  It calls relist_settings() on the way.
 */
enum err losses_mark(struct rebuild *);

/* readers.c: the indexes, up to the end; then the consumer groups. */
enum err readers_restore_indexes(struct rebuild *);
enum err readers_restore_groups(struct rebuild *);

/* erasures.c: erase again what has come back, or report that it may have. */
enum err erasures_repeat_all(struct rebuild *);

/* protection.c: close what has lost its access list. */
enum err protection_close_streams(struct rebuild *);

#endif
