/*
 * move - the state of a move that preserves the source's numbers.
 *
 * It is a row of the counters' table and not an event, because a source may
 * leave no position free.
 *
 *   key     "move"
 *   value   the numbers of struct move, 8 bytes each | selection 16 |
 *           has_offsets 1 | checkpoint | NUL | source
 *
 * While a move has left the indexes of correlation ids behind the other default
 * ones, the row NUL | 3 of the indexes' table has their backfill position v.
 *
 * That table also has a mark for each source of any move.  Older releases skip
 * it there.
 *
 *   key     NUL | 100 | the digest of the source's name 16
 *   value   serial 8 | text
 */
#ifndef STORE_BDB_TABLES_MOVE_H
#define STORE_BDB_TABLES_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/guid.h"
#include "store/bdb/txn.h"
#include "store/events/name.h"

#define MOVE_CHECKPOINT_SIZE 64
#define MOVE_MARK_SIZE       (STREAM_MAX_META_NAME + 128)

/* Whether rows are deferred, and ids from where on: see migrate/backfill.c. */
struct move_backfill {
	bool is_due;
	uint64_t stream_id;
	int64_t number;
};

/* Each "end" is the position after the last such event; 0 if there is none. */
struct move {
	uint64_t end;           /* of all that was read from the source */
	uint64_t displaced_end; /* events whose position was already taken */
	uint64_t irregular_end; /* events that the source indexed differently */
	uint64_t unindexed_end; /* those that $ce- or $et- lacks as a result */
	uint64_t renumbered; /* how many came after an application's append */
	struct move_backfill backfill;
	bool has_offsets; /* positions are byte offsets in KurrentDB's log */

	/* Whoever moves needs these to resume; the store only keeps them. */
	struct guid selection;
	char checkpoint[MOVE_CHECKPOINT_SIZE];
	char source[STREAM_MAX_META_NAME + 1];
};

/* ERR_NO_EVENT: there was no such move, and all is zero.  ERR_CORRUPT. */
enum err tbl_move_get(struct txn *, struct move *);
enum err tbl_move_put(struct txn *, const struct move *);

struct move_mark {
	struct guid source;
	uint64_t serial; /* counts the transactions that have written it */
	size_t n;
	unsigned char text[MOVE_MARK_SIZE]; /* the store only keeps it */
};

/* Of the source that is set.  If there is none, serial and n are 0. */
enum err tbl_move_get_mark(struct txn *, struct move_mark *);
enum err tbl_move_put_mark(struct txn *, const struct move_mark *);

/* The backfill position.  ERR_NO_EVENT: they are not behind, and it is left as
 * it is.
 */
enum err tbl_move_get_correlated(struct txn *, uint64_t *position);

/* Leave them behind from here on.  They are complete up to here. */
enum err tbl_move_put_correlated(struct txn *, uint64_t position);

/* If they are behind: they now have every event below this position. */
enum err tbl_move_raise_correlated(struct txn *, uint64_t position);

/*
 * Whether a move is loading events in bulk, and no application has appended
 * yet. It runs a transaction of its own; false if that fails.
 */
bool tbl_move_is_loading(struct env *);

/* The same as a txn_body_f.  ERR_NO_EVENT: it is not. */
enum err tbl_move_require_loading(struct txn *, void *unused);

#endif
