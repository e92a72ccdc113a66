/*
 * block_reader - the block that covers a position, as it is stored: in the open
 * segment or in a closed one, and with the events that were removed since.
 *
 * Errors are those of event_log.h.
 */
#ifndef STORE_BDB_SEGMENTS_BLOCK_READER_H
#define STORE_BDB_SEGMENTS_BLOCK_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/segments/block_cache.h"
#include "store/bdb/segments/segment_file.h"
#include "store/bdb/txn.h"

struct open_file;

/* All zero at first.  The caller frees bytes in the end. */
struct stored_block {
	struct block_key key;
	bool is_packed; /* else it is a row of the tail, or has no records */
	struct slice stored; /* in bytes, once it has been read */
	struct buf bytes;
	struct open_file *file; /* until the release; NULL: it is in none */

	/* Private. */
	uint64_t epoch;
	struct segment_block place;
};

/*
 * Find it, but read no more than that takes; then call block_reader_release().
 * ERR_NO_EVENT: the log ends before the position.
 */
enum err block_reader_find(
    struct txn *, uint64_t position, struct stored_block *);

/* Before the release: read it as it is stored, unless that has been done. */
enum err block_reader_read(struct txn *, struct stored_block *);

/* The same, and put its records in place of what the buf has. */
enum err block_reader_unpack(
    struct txn *, struct stored_block *, struct buf *records);

void block_reader_release(struct stored_block *);

/*
 * Whether a segment was replaced since the block was found.  Its file may then
 * be gone, and so may the removals of its events: find it again.
 */
bool block_reader_is_stale(const struct txn *, const struct stored_block *);

/*
 * Get and forget the last position at which any process could not read a block,
 * or else one that was put.  False: there is none.
 */
bool block_reader_take_failure(struct env *, uint64_t *position);

/* Note one for whoever has found damage by other means.  Up to 64 can wait. */
void block_reader_put_failure(struct env *, uint64_t position);

/* Get and forget whether more were put than could wait. */
bool block_reader_take_overflow(struct env *);

/*
 * Replace the candidates' ranges by those of the segment, open or closed, that
 * has the position before segment->end; they may reach beyond that.
 * segment->first gets its first position.
 */
enum err block_reader_find_id(
    struct txn *, struct position_range *segment, struct id_candidates *);

/* The position after the last block. */
enum err block_reader_end(struct txn *, uint64_t *position);

/*
 * Tell all processes that the table of segments has changed: after the commit,
 * and before anything is deleted that the old segments needed.
 */
void block_reader_invalidate(struct env *);

/*
 * When the environment is closed: end the thread that reads ahead, close all
 * files, and empty the cache.
 */
void block_reader_close_all(void);

#endif
