/*
 * table_salvage - the rows that can still be read from a table's file.
 *
 * The library stops at the first damaged page, and takes the environment with
 * it.  So the file is read directly: all leaves whose checksums are right, in
 * the order of their keys.  Nothing above the leaves is needed, nothing is
 * written, and nothing is logged.
 *
 * The rows are those of one moment only if the store was recovered or closed.
 */
#ifndef STORE_BDB_SALVAGE_TABLE_SALVAGE_H
#define STORE_BDB_SALVAGE_TABLE_SALVAGE_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "store/bdb/env_tables.h"

struct table_salvage;

/*
 * A file that is missing has no rows.  Close it in either case.  ERR_IO: it
 * cannot be opened, and errno says why.  ERR_NO_MEMORY.
 */
enum err table_salvage_open(
    struct table_salvage **, const char *dir, enum table);

/* Accepts NULL inside. */
void table_salvage_close(struct table_salvage **);

/* Whether no row is missing.  It may still be an older file. */
bool table_salvage_is_whole(const struct table_salvage *);

/* Set table, and the rest to zero: it then stands before the first row. */
struct salvage_cursor {
	const struct table_salvage *table;
	struct slice key, value; /* of the row; borrowed until the next call */

	/* Private. */
	size_t leaf;
	unsigned int item;
	bool has_page, has_row, has_skipped;
	unsigned char page[ENV_PAGE_BYTES];
	struct buf keys[2], long_value;
};

/* Go to the next row.  ERR_NO_EVENT: there is none.  ERR_NO_MEMORY. */
enum err salvage_cursor_next(struct salvage_cursor *);

/* The same for the first row from a key on. */
enum err salvage_cursor_seek(struct salvage_cursor *, struct slice key);

void salvage_cursor_fini(struct salvage_cursor *);

#endif
