/*
 * record_cursor - the records of one segment's file in their order, whether or
 * not a store has that file.  Removals are not applied.
 *
 * Errors are those of reading in segment_file.h, and none is logged.
 */
#ifndef STORE_BDB_SEGMENTS_RECORD_CURSOR_H
#define STORE_BDB_SEGMENTS_RECORD_CURSOR_H

#include "store/bdb/segments/segment_file.h"
#include "store/events/block.h"

struct record_cursor {
	/* The caller sets these, and the rest to zero. */
	struct segment segment;
	bool is_of_residents; /* of a stub: segment_stub.h */

	struct segment_file *file;
	uint64_t next; /* the first position behind the block in hand */
	struct buf packed, records;
	struct slice rest;
};

/* Close it in either case.  It is all zero then. */
enum err record_cursor_open(struct record_cursor *, const char *dir);
void record_cursor_close(struct record_cursor *);

/* Start again, so that positions from this one on can be sought. */
void record_cursor_rewind(struct record_cursor *, uint64_t position);

/*
 * Go forward to the first record from a position on, which is borrowed until
 * the next call.  *found gets its position, or the segment's end if there is
 * none.
 */
enum err record_cursor_seek(struct record_cursor *, uint64_t position,
    struct block_record *, uint64_t *found);

#endif
