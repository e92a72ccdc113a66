/*
 * segments - which segments are closed, and what is gone from them.
 *
 *   key     's' | end v
 *   value   first v | generation v | events v | bytes v | min time 8 |
 *           max time 8 | hash 32
 *
 * They follow each other without a gap, from position 0 on.  The open segment
 * (open_segment.h) has the positions after the last one.
 *
 *   key     'r' | position v
 *   value   nothing, or one record as store/events/block.h has it
 *
 * is a *removal*: the event at that position is gone, or what an erasure has
 * left of it is here.  It stays until the segment has been written anew.
 *
 *   key     'd' | a segment's file name
 *
 * records that the segment was *replaced*, until its file has been deleted.
 *
 * The table is a node's own, and is not replicated.
 */
#ifndef STORE_BDB_TABLES_SEGMENTS_H
#define STORE_BDB_TABLES_SEGMENTS_H

#include <stdint.h>

#include "store/bdb/segments/segment_file.h"
#include "store/bdb/txn.h"

struct segment_array;

/*
 * The closed segment that has a position; to list them, start with 0 and go on
 * with each one's end.  ERR_NO_EVENT: the open one has it.  ERR_CORRUPT.
 */
enum err tbl_segments_find(struct txn *, uint64_t position, struct segment *);

/* Decode a stored row.  ERR_NO_EVENT: it is of another kind.  ERR_CORRUPT. */
enum err tbl_segments_decode(
    struct segment *, struct slice key, struct slice value);
enum err tbl_segments_decode_removal(uint64_t *position, struct slice key);

/* The first position of the open segment. */
enum err tbl_segments_end(struct txn *, uint64_t *position);

/* A txn_body_f: fill a struct segment_array with all closed segments. */
enum err tbl_segments_list(struct txn *, void *segments);

/* Put a segment in place of those with its positions, which are replaced. */
enum err tbl_segments_put(struct txn *, const struct segment *);

/* Fill an array with what the names of replaced segments say, in order. */
enum err tbl_segments_list_replaced(struct txn *, struct segment_array *);

/* Delete that record.  ERR_NO_EVENT: there is none. */
enum err tbl_segments_forget_replaced(struct txn *, const struct segment *);

/* replacement is empty if the event is gone. */
enum err tbl_segments_put_removal(
    struct txn *, uint64_t position, struct slice replacement);

/* The same for many events that are gone; fastest if their positions rise. */
enum err tbl_segments_put_removals(
    struct txn *, const uint64_t *positions, size_t n);

/*
 * Find the first removal from *position on, and put its value in the buf.
 * ERR_NO_EVENT: there is none.  ERR_NO_MEMORY, ERR_CORRUPT.
 */
enum err tbl_segments_next_removal(
    struct txn *, uint64_t *position, struct buf *replacement);

/*
 * Call a function for each removal from a position on.  Its error ends the walk
 * and is returned, except ERR_NO_EVENT.  ERR_NO_MEMORY, ERR_CORRUPT.
 */
typedef enum err tbl_segments_removal_f(
    void *arg, uint64_t position, struct slice replacement);
enum err tbl_segments_each_removal(
    struct txn *, uint64_t from, tbl_segments_removal_f *, void *arg);

/* How many removals there are from first on, and below end. */
enum err tbl_segments_count_removals(
    struct txn *, uint64_t first, uint64_t end, uint64_t *n);

/* ERR_NO_EVENT: there is none. */
enum err tbl_segments_delete_removal(struct txn *, uint64_t position);

/* Record all segments as replaced, and delete them and then their removals. */
enum err tbl_segments_clear(struct txn *);

#endif
