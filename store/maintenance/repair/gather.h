/*
 * gather - the segments of the new store, collected by position.
 *
 * Each position comes from the first file that has it, whatever that file is
 * named and however its blocks are cut.  The most current ones come first: the
 * segments that the table names, other segments, the open one, and the log.  A
 * sound file that is needed whole is linked; of all others the blocks are
 * copied.
 *
 * Every error comes with a sentence in the repair's why.
 */
#ifndef STORE_MAINTENANCE_REPAIR_GATHER_H
#define STORE_MAINTENANCE_REPAIR_GATHER_H

#include "store/bdb/segments/segment_array.h"
#include "store/maintenance/repair/source.h"

/* Set the first two members, and the rest to zero. */
struct gathering {
	struct repair *repair;
	const char *dir; /* of the new store */

	struct segment_array segments; /* in order; there may be holes */
	uint64_t end;        /* of all positions that a file or a row names */
	uint64_t generation; /* of new segments: above all that were seen */
	bool has_old_copies; /* of events, which may have been erased since */
};

/* Add what a source has, and the others lack. */
enum err gather_from(struct gathering *, struct repair_source *);

/*
 * Before a backup is asked: close the positions that a restore or an earlier
 * repair has left out, since their events' numbers are in use again.
 */
enum err gather_close_lost(struct gathering *, const struct repair_source *);

/*
 * ERR_INVALID: the latest event that the store and a backup both have differs,
 * or the store's tables contradict a later one that would fill a hole.
 */
enum err gather_check_history(struct gathering *, struct repair_source *backup,
    const struct repair_source *own);

/* Add each position_range below the end that is still missing. */
void gather_list_holes(const struct gathering *, struct buf *holes);

#endif
