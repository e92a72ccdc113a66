/*
 * positions - the part of an import's transaction that keeps the
 * source's positions and index numbers.
 *
 * An event whose position is taken gets the next free one, so a reader may see
 * it twice but never misses it.  Once an application has appended to the store,
 * nothing more can be preserved: events then go to the end, and are counted.
 */
#ifndef STORE_MAINTENANCE_IMPORT_POSITIONS_H
#define STORE_MAINTENANCE_IMPORT_POSITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "store/bdb/tables/move.h"

struct index_link;
struct page;
struct rows;

/*
 * What holds once a batch is written.  Ends and the floor only ever rise, and
 * the next position is at least the move's end.
 */
struct import_move {
	struct move move; /* without a source, the stored checkpoint stays */
	uint64_t floor;   /* see store/bdb/tables/counters.h; 0: just the end */
	bool may_be_old; /* the source may have gone on since: see rewind/jump.h
			  */
};

/* ERR_TAKEN: the store has a stream of an application.  Else as txn.h. */
enum err import_positions_check_empty(struct txn *);

/* All zero at first. */
struct import_positions {
	struct import_move wanted;
	bool defers_ids;    /* see migrate/backfill.h */
	struct buf links;   /* of struct index_link */
	struct page *names; /* of their targets */
	size_t links_done;  /* by the transactions that have committed */

	/* Each try of the transaction sets these. */
	struct move move;
	size_t next_link;
	bool is_last; /* of the batch's transactions */
	uint64_t min_end;
	uint64_t vacated;        /* how many first events made way */
	uint64_t first_deferred; /* of an event without its id; or UINT64_MAX */
};
void import_positions_fini(struct import_positions *);

/* Keep a copy until the transaction ends.  ERR_NO_MEMORY, ERR_TOO_LARGE. */
enum err import_positions_add_link(
    struct import_positions *, const struct index_link *);

/*
 * Call it after rows_begin().  If the first batch of a move brings an
 * administrator, the store's first events make way for an event at
 * first_position; otherwise pass UINT64_MAX.  ERR_BEHIND: the agent is still
 * building an index.  Else the errors of txn.h.
 */
enum err import_positions_begin(
    struct import_positions *, struct rows *, uint64_t first_position);

/* Go to the position of a stream's next event.  False: it gets a later one. */
bool import_positions_seek(struct import_positions *, struct rows *,
    struct slice stream, uint64_t position);

/*
 * Call it before rows_end(), when all streams are saved.  Links wait for the
 * batch's last event, and may take further transactions if these are bulk ones.
 * The checkpoint waits for the last link.  As txn.h.
 */
enum err import_positions_end(
    struct import_positions *, struct rows *, bool has_all_events);

#endif
