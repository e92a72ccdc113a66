/*
 * packed_rows - a write set whose events stay in the blocks that its
 * transaction has packed, so that a backup need not compress them again.
 *
 * A row of WRITE_SET_EVENTS with an empty key has a packed block.  It stands
 * for as many consecutive rows of that table as the block has records.  The
 * rows of WRITE_SET_ALL are left out, since write_set_apply() ignores them. All
 * other rows stay as they are, in their order.
 */
#ifndef STORE_BDB_CONTINUOUS_BACKUP_PACKED_ROWS_H
#define STORE_BDB_CONTINUOUS_BACKUP_PACKED_ROWS_H

#include "lib/buf.h"
#include "store/events/block.h"

/*
 * Add the packed form of a write set to a buf, which remembers if memory runs
 * out.  The blocks are in the order of their positions.  One is used only if
 * the write set has all of its events, byte for byte.
 */
void packed_rows_pack(
    struct buf *, struct slice rows, const struct packed_block *, size_t n);

/* Add the plain rows to a buf.  ERR_CORRUPT.  ERR_NO_MEMORY. */
enum err packed_rows_unpack(struct buf *, struct slice packed);

#endif
