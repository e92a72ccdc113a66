/*
 * provenance - where a restored store ended before it was detached.
 *
 * A restore makes the store leave its cluster, and jump.  This row of the table
 * of indexes lets it still prove that a cluster has all of its events.  It goes
 * when the store first serves, and a restore to an earlier moment has none.
 *
 *   NUL | 118   the members of struct provenance, 8 bytes each
 *
 * Errors are those of any call on a table.  Write with TXN_WRITE_LOCAL.
 */
#ifndef STORE_BDB_TABLES_PROVENANCE_H
#define STORE_BDB_TABLES_PROVENANCE_H

#include <stdint.h>

#include "store/bdb/txn.h"

/* All zero without the row. */
struct provenance {
	uint64_t position;        /* of the next event, before the jump */
	uint64_t cluster;         /* its id; 0: none, or not known */
	struct log_point applied; /* the last entry of that one's log */
};

/* Each is a txn_body_f. */
enum err tbl_provenance_get(struct txn *, void *provenance);
enum err tbl_provenance_put(struct txn *, void *provenance);
enum err tbl_provenance_forget(struct txn *, void *unused);

#endif
