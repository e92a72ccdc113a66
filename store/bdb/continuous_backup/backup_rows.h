/*
 * backup_rows - what a store knows about its continuous backup.
 *
 * These are rows of the table of indexes, so they reach every node.
 *
 *   NUL | 106                 five members of struct backup_state, 8 bytes each
 *   NUL | 111                 the others, which 0.5 does not know
 *   NUL | 109 | position 8    an erased event's id 16, until that is shipped
 *   NUL | 113 | position 8    the same afterwards, for a backup at another URL
 *   NUL | 102 | position 8    id 16 | where $all ended 8 | list of erased
 *   NUL | 103 | position 8    fields; likewise, but also without a backup
 *   NUL | 108 | end 8         first 8 of the positions that a restore has lost
 *   NUL | 115                 how many 8 it has lost from a move's floor on
 *
 * Errors are those of any call on a table.
 */
#ifndef STORE_BDB_CONTINUOUS_BACKUP_BACKUP_ROWS_H
#define STORE_BDB_CONTINUOUS_BACKUP_BACKUP_ROWS_H

#include <stdint.h>

#include "lib/guid.h"
#include "store/bdb/segments/segment_file.h"
#include "store/bdb/txn.h"

struct buf;
struct event;

/* Why a store has begun its timeline.  The numbers are stored. */
enum backup_origin {
	BACKUP_ORIGIN_UNRECORDED,
	BACKUP_ORIGIN_FIRST,
	BACKUP_ORIGIN_RESTORED, /* to the latest moment */
	BACKUP_ORIGIN_REWOUND,  /* to a moment that a person named */
	BACKUP_ORIGIN_TWIN,     /* it found a copy of its folder at work */
	BACKUP_ORIGIN_DIVERGED, /* its timeline got commits that it lacks */
	BACKUP_ORIGIN_KEPT      /* a person prefers it to those commits */
};

/* All zero without the rows. */
struct backup_state {
	uint64_t store;    /* a random id, which the repository has too */
	uint64_t timeline; /* its id; 0: the store has to begin a new one */
	uint64_t parent;   /* the timeline that it was on before */
	/* Requests of purge.h for the repository: the last made, and done. */
	int64_t purge_requested, purged;

	uint64_t origin;   /* enum backup_origin */
	uint64_t location; /* a digest of its backup's URL; 0: it has none */
	uint64_t main_timeline; /* the last on which it was the main line */
	uint64_t seen; /* the backup's highest position at its last restore */
	uint64_t last_list; /* the revision that added its last erasures */
	uint64_t
	    heir_timeline; /* the last on which it has inherited erasures */
};

/* The keys of that row and of the first lost range, for a repair. */
#define BACKUP_STATE_KEY slice("\0\152", 2)
#define BACKUP_LOST_KEY  slice("\0\154", 2)

/* Each is a txn_body_f. */
enum err tbl_backup_get(struct txn *, void *state);
enum err tbl_backup_put(struct txn *, void *state);

/*
 * A txn_body_f for a uint64_t: a digest of the event at position 0, by which a
 * store from before its backup is known.  0: it is gone, or offloaded.
 */
enum err tbl_backup_first_event(struct txn *, void *digest);

/* Leave the timeline, so that the store begins a child of it. */
void backup_state_fork(struct backup_state *, enum backup_origin);

/*
 * Record that an event is erased, if the store has ever had such a backup.  The
 * journal will not do: it may have a gap.
 */
enum err tbl_backup_add_erasure(struct txn *, const struct event *);

/*
 * Record that an event has lost the fields of a list, after any that it had
 * lost before.  end is the next event's position.  Erasing all of the event
 * removes the record.  ERR_TOO_LARGE: see field_list_merge().
 */
enum err tbl_backup_add_fields(
    struct txn *, const struct event *, struct slice list, uint64_t end);

/*
 * That end, of its last erasure of fields; and in a buf, unless that is NULL,
 * the list of all.  ERR_NO_EVENT: none is recorded.
 */
enum err tbl_backup_get_fields(
    struct txn *, uint64_t position, uint64_t *end, struct buf *list);

/*
 * A record is position 8 | event id 16.  For an erasure of fields, the position
 * has its top bit set, and length 4 | list follow, padded to a multiple of 24
 * bytes.  So 0.5 finds only events that it does not have.
 */
struct backup_erasure {
	uint64_t position;
	struct guid id;
	struct slice fields; /* a list, borrowed; empty: all is erased */
};

/* Consume the first of some records.  False: there is no whole one. */
bool backup_erasure_next(struct slice *records, struct backup_erasure *);

/*
 * Each is a txn_body_f for a buf of records.  The first replaces its contents
 * by some of them; the second marks those as shipped.
 */
enum err tbl_backup_list_erasures(struct txn *, void *records);
enum err tbl_backup_retire_erasures(struct txn *, void *records);

/*
 * A txn_body_f for such a buf: have some that were shipped be shipped again.
 * The buf gets them, so it is empty once none is left.
 */
enum err tbl_backup_renew_erasures(struct txn *, void *records);

/* A txn_body_f: replace a buf's contents by all records, shipped or not. */
enum err tbl_backup_all_erasures(struct txn *, void *records);

/* After a restore, the next event is at least so far beyond the lost ones. */
#define BACKUP_JUMP (UINT64_C(1) << 32)

enum err tbl_backup_add_lost(struct txn *, struct position_range);

/*
 * While the counters have a floor, a loss is only due: a move may yet bring
 * those positions.  The append that ends the move records it.  0: none is.
 */
enum err tbl_backup_put_due_loss(struct txn *, uint64_t positions);
enum err tbl_backup_get_due_loss(struct txn *, uint64_t *positions);

/* Decode a stored row.  ERR_NO_EVENT: it is of another kind. */
enum err tbl_backup_decode_lost(
    void *range, struct slice key, struct slice value);

/* A txn_body_f: get the last restore's range, or zeros if there was none. */
enum err tbl_backup_last_lost(struct txn *, void *range);

/*
 * ERR_PAST_END: a restore has lost this position, or has jumped over it: an
 * earlier restore may have given it out.  end is the next event's, and saves
 * the lookup for the newest ones.
 */
enum err tbl_backup_check_position(
    struct txn *, int64_t position, uint64_t end);

#endif
