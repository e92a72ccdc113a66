/*
 * releases - the release that each member of a cluster ran when a master last
 * heard it.
 *
 * One row in the table of indexes, for the reason that purge.h gives:
 *
 *   key     NUL, 114
 *   value   for each member: id 8 | release 1
 *
 * Errors are those of any call on a table.
 */
#ifndef STORE_BDB_TABLES_RELEASES_H
#define STORE_BDB_TABLES_RELEASES_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

#define RELEASES_MAX 16

struct txn;

struct releases {
	size_t n;
	uint64_t members[RELEASES_MAX];
	uint8_t releases[RELEASES_MAX]; /* enum release, or a later one */
};

/* Both are a txn_body_f for a struct releases.  Without the row, n is 0. */
enum err tbl_releases_get(struct txn *, void *releases);
enum err tbl_releases_put(struct txn *, void *releases);

#endif
