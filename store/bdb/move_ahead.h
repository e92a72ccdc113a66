/*
 * move_ahead - what a move has read of a KurrentDB that was still running.
 *
 * These rows exist from the first pass until the move has all events.  They are
 * in the table of indexes, for the reason that tables/purge.h gives.
 *
 *   NUL, 110                   span 8 | chunks 4 | is_before_20 1
 *   NUL, 110, chunk number 4   the MD5 of the file that begins with that chunk
 *
 * All calls have the errors of any call on a table.
 */
#ifndef STORE_BDB_MOVE_AHEAD_H
#define STORE_BDB_MOVE_AHEAD_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/bdb/txn.h"

struct move_ahead {
	uint64_t span;     /* most bytes from a copied prepare to its commit */
	uint32_t chunks;   /* only lower numbers have a row */
	bool is_before_20; /* the server of the last epoch that was read */
};

/*
 * Each is a txn_body_f, whose arg is the struct.  ERR_NO_EVENT: there is none
 * to get, and the struct is unchanged.  Deleting takes the chunks' rows too.
 */
enum err move_ahead_get(struct txn *, void *row);
enum err move_ahead_put(struct txn *, void *row);
enum err move_ahead_delete(struct txn *, void *row);

enum err move_ahead_put_chunk(struct txn *, uint32_t number, struct slice md5);

/* ERR_NO_EVENT: the chunk has no row, or another checksum. */
enum err move_ahead_find_chunk(struct txn *, uint32_t number, struct slice md5);

#endif
