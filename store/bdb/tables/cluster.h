/*
 * cluster - which cluster the tables belong to, and how much of its Raft
 * log they hold.
 *
 * Two rows of the counters' table, which a lone node does not have:
 *
 *   key "applied"   index 8 | term 8 of the last entry that was applied |
 *                   position 8 of the next event then | digest 8
 *   key "cluster"   a Cluster message, see protocol/cluster.proto
 *
 * They commit together with the entries' rows.  So a copy of the tables is a
 * complete Raft snapshot.
 */
#ifndef STORE_BDB_TABLES_CLUSTER_H
#define STORE_BDB_TABLES_CLUSTER_H

#include "lib/buf.h"
#include "store/bdb/txn.h"

#define TBL_CLUSTER_ROWS 2

/*
 * All zero without the row.  A write transaction locks the row, and with it the
 * counters, which are on the same page.  ERR_CORRUPT.
 */
enum err tbl_cluster_get_applied(struct txn *, struct log_point *);
enum err tbl_cluster_put_applied(struct txn *, const struct log_point *);

/* The counters' position when the row was written; 0 without the row. */
enum err tbl_cluster_get_position(struct txn *, uint64_t *);

/* The buf is empty without the row.  ERR_CORRUPT, ERR_NO_MEMORY. */
enum err tbl_cluster_get(struct txn *, struct buf *);
enum err tbl_cluster_put(struct txn *, struct slice);

/* A txn_body_f: delete both rows if they are there. */
enum err tbl_cluster_delete(struct txn *, void *unused);

#endif
