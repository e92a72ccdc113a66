/*
 * bulk - many rows of one table, written in few calls.
 *
 * The library stays on a page while keys belong there, so sorted rows save most
 * descents of the tree.  Only the files of this folder use it.
 */
#ifndef STORE_BDB_TABLES_BULK_H
#define STORE_BDB_TABLES_BULK_H

#include "store/bdb/tables/tbl.h"

#define TBL_BULK_BYTES 65536

struct tbl_bulk {
	struct txn *tx;
	enum table table;
	enum err error; /* the first one */
	DBT rows;
	void *next;
	uint32_t memory[TBL_BULK_BYTES / sizeof(uint32_t)];
};

/* The table has no versions, and the transaction has the write lock. */
void tbl_bulk_begin(struct tbl_bulk *, struct txn *, enum table);

/* As tbl_put(), but the row may not be in the table until the end. */
void tbl_bulk_put(struct tbl_bulk *, struct slice key, struct slice value);

/* Write what is left.  Returns the first error of any row. */
enum err tbl_bulk_end(struct tbl_bulk *);

#endif
