/*
 * scavenge_list - the streams in which a scavenge may find something, in rows
 * of the table of streams:
 *
 *   key     NUL | NUL | stream id v
 *   value   nothing
 *
 * A stream is listed while its own settings or a deletion hide an event, or
 * will in time, and while it has ids to forget.  The limits of its category do
 * not count.  One whose limits were lifted may stay listed.
 *
 * Each node derives the rows from the records that it writes, so write sets do
 * not have them.  Errors are those of any call on a table, and ERR_CORRUPT.
 */
#ifndef STORE_BDB_TABLES_SCAVENGE_LIST_H
#define STORE_BDB_TABLES_SCAVENGE_LIST_H

#include "store/bdb/tables/streams.h"

/* For streams.c, which has just written this record. */
enum err tbl_scavenge_list_update(
    struct txn *, struct slice name, const struct stream_record *);

/*
 * Put the ids in a buf, as uint64_t.  ERR_TOO_LARGE: there are more than max.
 * ERR_NO_MEMORY.
 */
enum err tbl_scavenge_list_read(struct txn *, size_t max, struct buf *ids);

#endif
