/*
 * jump - going on beyond the positions that a store may have lost.
 *
 * Readers may hold checkpoints among those.  They are recorded as a lost range
 * (backup_rows.h) and never given out again, so such a reader gets an error.
 *
 * Errors are those of any call on a table.
 */
#ifndef STORE_MAINTENANCE_REWIND_JUMP_H
#define STORE_MAINTENANCE_REWIND_JUMP_H

#include <stdint.h>

#include "store/bdb/txn.h"

struct rows;

/*
 * For a store that cannot know how far its original got: all from its end on
 * is lost.  While a move can still resume, this waits for the first append of
 * an application.  The rows have their indexing.
 */
enum err jump_over_unknown(struct rows *);

/*
 * The same as a txn_body_f, if reached is NULL.  Otherwise that is a uint64_t,
 * a position at which another store began, and it jumps only to get past that.
 */
enum err jump_store(struct txn *, void *reached);

/* Where the lost range ends if the original was last seen there, at that time.
 */
uint64_t jump_lost_end(uint64_t end, int64_t time);

#endif
