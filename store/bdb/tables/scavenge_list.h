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
 * Call a function for each listed id above `after`, in their order.  Its error
 * ends the walk and is returned.  ERR_NO_MEMORY.
 */
typedef enum err tbl_scavenge_list_f(void *arg, uint64_t id);
enum err tbl_scavenge_list_each(
    struct txn *, uint64_t after, tbl_scavenge_list_f *, void *arg);

#endif
