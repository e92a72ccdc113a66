/*
 * cluster - which cluster the tables belong to, and how much of its Raft
 * log they hold.
 *
 * Rows of the counters' table, which a lone node does not have:
 *
 *   key "applied"   index 8 | term 8 of the last entry that was applied |
 *                   position 8 of the next event then | digest 8
 *   key "cluster"   a Cluster message, see protocol/cluster.proto
 *   key "terms"     index 8 | term 8 | digest 8 of the last entry of each
 *                   earlier term, oldest first; may be missing
 *
 * They commit together with the entries' rows.  So a copy of the tables is a
 * complete Raft snapshot.
 */
#ifndef STORE_BDB_TABLES_CLUSTER_H
#define STORE_BDB_TABLES_CLUSTER_H

#include "lib/buf.h"
#include "store/bdb/txn.h"

/*
 * Whether two entries cannot be in the same log.  A digest is a random nonce of
 * the term's leader, above a 32-bit checksum of the entry and the digest before
 * it.  A term or digest of 0 is unknown, and conflicts with nothing.
 */
bool log_points_conflict(struct log_point, struct log_point);

/* Record the last entry of a term, and forget all later terms. */
enum err tbl_cluster_end_term(struct txn *, struct log_point last);

/*
 * ERR_OK: the tables have applied this entry, and so all before it.
 * ERR_NO_EVENT: they have not, or it was more than 1,024 terms ago.
 */
enum err tbl_cluster_find_applied(struct txn *, struct log_point);

/* How many of these rows there are. */
enum err tbl_cluster_count_rows(struct txn *, uint64_t *n);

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

/* A txn_body_f: delete the rows if they are there. */
enum err tbl_cluster_delete(struct txn *, void *unused);

#endif
