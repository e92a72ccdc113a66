/*
 * connector_hold - why a store's connectors may not deliver, in a row of the
 * table of indexes.
 *
 *   NUL | 112   the members of struct connector_hold, 8 bytes each
 *
 * A restored store has the original's connectors, with the original's
 * destinations.  Each hold gets a random id.  Starting a connector copies the
 * ids into its definition, which frees that one alone, and only until the next
 * restore: see store/connectors/connector.h.
 *
 * Each function is a txn_body_f.  Errors are those of any call on a table.
 */
#ifndef STORE_BDB_TABLES_CONNECTOR_HOLD_H
#define STORE_BDB_TABLES_CONNECTOR_HOLD_H

#include <stdint.h>

#include "store/bdb/txn.h"

/* 0: there is no such hold. */
struct connector_hold {
	int64_t for_person;    /* it never ends */
	int64_t for_main_line; /* it ends when the store is that */
};

enum err tbl_connector_hold_get(struct txn *, void *hold);

/* Begin a new hold of that kind.  One of the other kind stays. */
enum err tbl_connector_hold_for_person(struct txn *, void *unused);
enum err tbl_connector_hold_for_main_line(struct txn *, void *unused);

/*
 * The store is its backup's main line.  It writes nothing unless there is such
 * a hold.  All members need it, so use TXN_WRITE.
 */
enum err tbl_connector_hold_end_for_main_line(struct txn *, void *unused);

#endif
