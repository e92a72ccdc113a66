/*
 * table_rewrite - a table's rows in a new file, without what deleted rows have
 * left in the old one.
 *
 * The log's records do not fit the new file.  So the environment must be closed
 * with a checkpoint at the log's end, and no earlier backup may be continued.
 */
#ifndef STORE_BDB_PURGE_TABLE_REWRITE_H
#define STORE_BDB_PURGE_TABLE_REWRITE_H

#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/tables/schema.h"

/*
 * The table of streams is large, so it is rewritten only after it has lost a
 * name.  A row with this key in TABLE_PROJECTION_STREAMS says so, and is left
 * out when that table is rewritten in turn.
 */
#define TABLE_REWRITE_MARK slice("\0", 1)

/*
 * Copy each table in dir that may hold event data, and put the copy in its
 * place.  Whatever happens, the tables are whole; a crash may leave a draft,
 * which the next call removes.
 * ERR_DISK_FULL, ERR_NO_MEMORY, ERR_CORRUPT, ERR_IO: the log says why.
 * ERR_RECOVERY: a power failure may still bring an old file back.
 */
enum err table_rewrite_all(const char *dir);

#endif
