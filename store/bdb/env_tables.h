/*
 * env_tables - the environment's tables.
 *
 * Comes with env.h.
 *
 * Each table is a B-tree in a file of its own.  Pages have 4096 bytes, as the
 * blocks of common file systems do: a larger page could be half written when
 * the power fails, and a log of changes cannot repair that.  Each page has a
 * checksum: see page_check.h.
 */
#ifndef STORE_BDB_ENV_TABLES_H
#define STORE_BDB_ENV_TABLES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/bdb/tables/schema.h"

#define ENV_PAGE_BYTES 4096

struct env;

/*
 * Make a table that a later version added, unless it exists.  Other processes
 * find it within a second after they first need it.
 */
enum err env_make_table(struct env *, enum table);

/*
 * A number that changes each time when the tables are opened.  What was read
 * under another number may have been undone since.
 */
uint64_t env_opening(struct env *);

/*
 * Check the pages of one table's file, which nobody has open.
 * ERR_CORRUPT: one is damaged, or they do not fit together.  ERR_IO.
 */
enum err env_verify_file(const char *dir, enum table);

/* How long a table's file is once all of it is written; 0: unknown, or none. */
uint64_t env_table_bytes(struct env *, enum table);

/* The size of all tables' files in dir.  It needs no environment or lock. */
uint64_t env_tables_file_bytes(const char *dir);

#endif
