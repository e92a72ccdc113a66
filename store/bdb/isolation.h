/*
 * isolation - what a transaction sees of the others.
 *
 * A read sees the tables with versions, streams and counters, as they were when
 * it first looked at one of them.  It sees the other tables as they are at the
 * moment, uncommitted rows included.  The first two say which of those rows are
 * committed; these do not change, and the reader skips the rest.  So it never
 * waits for a transaction to end.
 *
 * The versions are rows in undo_log.h, and not the library's copies of pages
 * (DB_MULTIVERSION).  Once the cache is full, 5.3.28 hardly finds an old copy
 * that it may drop: in __memp_alloc() one that was chosen for its age counts as
 * in use when it is asked whether it is obsolete.  So it scans hundreds of
 * pages for each new copy, and appends fall to a tenth of their rate.
 *
 * A write takes the *write lock* before it touches a table with versions, and
 * keeps it until it ends.  That is the lock for which all writers queue.
 *
 * Private to bdb.
 */
#ifndef STORE_BDB_ISOLATION_H
#define STORE_BDB_ISOLATION_H

#include "store/bdb/txn.h"
#include "store/bdb/undo_log.h"

/*
 * To be called before each call on a table with versions; only the first one of
 * a try does anything.  A write takes the write lock, and a read its snapshot.
 * A read that has a handle also keeps writers out until it ends, so its
 * snapshot cannot expire.  ERR_DEADLOCK, ERR_RECOVERY, ERR_NO_MEMORY.
 */
enum err isolation_enter(struct txn *);

/*
 * For a read, after it has read a row from the table or missed it.  ERR_OK:
 * *is_changed says whether the snapshot has another value, which is then in the
 * buf.  ERR_NO_EVENT: the snapshot has no such row.  ERR_DEADLOCK: it has
 * expired.  ERR_NO_MEMORY.
 */
enum err isolation_find(
    struct txn *, struct undo_key, struct buf *value, bool *is_changed);

/*
 * For a read, after it has scanned: the least key, from this one on, of a row
 * that it may have missed.  ERR_NO_EVENT: there is none.  Else as above.
 */
enum err isolation_find_deleted(struct txn *, struct undo_key, struct buf *key);

#endif
