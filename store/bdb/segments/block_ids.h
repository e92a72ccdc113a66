/*
 * block_ids - which blocks of the open segment may have an event id.
 *
 *   key     'i' | the block's last position v
 *   value   its first position v | for each event: a hash of its id 2
 *
 * The rows are in the table of segments, since the blocks' own rows take a page
 * or two each.  A row only rules its block out, so a block may lack one.
 * Errors are those of any call on a table, ERR_CORRUPT and ERR_NO_MEMORY.
 */
#ifndef STORE_BDB_SEGMENTS_BLOCK_IDS_H
#define STORE_BDB_SEGMENTS_BLOCK_IDS_H

#include "store/bdb/segments/open_segment.h"
#include "store/bdb/segments/segment_file.h"

/* For open_segment.c, with each row that it puts or deletes. */
enum err tbl_block_ids_put(struct txn *, const struct open_row *);
enum err tbl_block_ids_delete(struct txn *, uint64_t last);

/*
 * For verify: ERR_CORRUPT if a block has a row that does not fit its first,
 * last and unpacked.
 */
enum err tbl_block_ids_check(struct txn *, const struct open_row *);

/* Add the parts of a range that may have the id. */
enum err tbl_block_ids_find(
    struct txn *, struct position_range, struct id_candidates *);

#endif
