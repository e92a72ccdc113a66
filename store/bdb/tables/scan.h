/*
 * scan - a table's rows in the order of their keys, for a callback.
 *
 * Rows are read many at a time, and no cursor is open while the callback runs,
 * so it may read any table.  A read sees its snapshot of a table with versions.
 * Only the files of this folder use it.
 */
#ifndef STORE_BDB_TABLES_SCAN_H
#define STORE_BDB_TABLES_SCAN_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/txn.h"

/* Key and value are borrowed.  It must not write to the table. */
typedef enum err tbl_scan_f(void *arg, struct slice key, struct slice value);

struct tbl_scan {
	enum table table;
	struct slice from; /* shorter than TBL_KEY_MOST */
	bool is_exclusive; /* leave out the row with that very key */
	tbl_scan_f *each;
	void *arg;
};

/*
 * An error of the callback ends the scan and is returned; ERR_NO_EVENT ends it
 * with ERR_OK.  ERR_CORRUPT: a row is too long, or keys are out of order.
 * ERR_NO_MEMORY, and the errors of any call on a table.
 */
enum err tbl_scan(struct txn *, const struct tbl_scan *);

#endif
