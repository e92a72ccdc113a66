/*
 * switchover - where a store stands in a switch from or to another server.
 *
 * These are rows and not events, because the other server may leave no position
 * free.  During a switch, the state is in the table of counters, whose reads
 * see only what is committed.
 *
 *   key     "switch"
 *   value   phase 1 | closed 1 | opened_at 8 | peer
 *
 * What outlasts a switch is in the table of indexes, since 0.5 would take an
 * unknown row of the counters for damage.  A read may see these rows a moment
 * before they are committed.
 *
 *   key     NUL, 104
 *   value   as above, in SWITCH_NONE
 *
 *   key     NUL, 104 | name
 *   value   a document, as JSON
 *
 * In a phase that refuses writes, only a process that has called
 * store_set_migrating() can append or change a group: see
 * store/process/store.h, and rows_begin().  The rows here can be written in any
 * phase.  In every phase but SWITCH_NONE, 0.5 refuses the store: see
 * counters.h.
 *
 * Errors are those of any call on a table.
 */
#ifndef STORE_BDB_TABLES_SWITCHOVER_H
#define STORE_BDB_TABLES_SWITCHOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/config/text.h"
#include "store/bdb/txn.h"

struct json_t; /* jansson's */

#define SWITCHOVER_MAX_NAME           32
#define SWITCHOVER_MAX_DOCUMENT_BYTES ((size_t)64 << 10)

/* The numbers are stored. */
enum switch_phase {
	SWITCH_NONE,
	SWITCH_FOLLOWING,
	SWITCH_MIRRORING,
	SWITCH_TURNING_BACK,
	SWITCH_TURNED_BACK
};

struct switchover {
	enum switch_phase phase;
	char peer[CONF_TEXT_MAX + 1]; /* its address, without a login */
	/* The first position that Rill's own clients wrote; 0: unknown. */
	uint64_t opened_at;
	bool closed; /* the move was asked for with --closed */
};

static inline bool
switch_phase_refuses_writes(enum switch_phase phase)
{
	return phase != SWITCH_NONE && phase != SWITCH_MIRRORING;
}

/* Whether the peer gets this store's events, where no erasure reaches them. */
static inline bool
switch_phase_has_mirrored(enum switch_phase phase)
{
	return phase != SWITCH_NONE && phase != SWITCH_FOLLOWING;
}

/* A txn_body_f.  All is zero if there is no row.  ERR_CORRUPT. */
enum err tbl_switchover_get(struct txn *, void *switchover);

/* The same for the phase alone, which is an enum switch_phase. */
enum err tbl_switchover_get_phase(struct txn *, void *phase);

/*
 * A txn_body_f.  ERR_READ_ONLY: the phase refuses writes, and the transaction
 * is not a migration's.
 */
enum err tbl_switchover_require_open(struct txn *, void *unused);

/*
 * The position from which on a scavenge must leave all events.  The mirror has
 * yet to send them, by "position" in the document "mirror"; and a store that
 * refuses writes keeps all.  UINT64_MAX: none.  ERR_CORRUPT, ERR_NO_MEMORY.
 */
enum err tbl_switchover_get_horizon(struct txn *, uint64_t *position);

/*
 * A txn_body_f.  It takes the write lock, so once it has committed, no write
 * that the new phase refuses can commit.  If all is zero, the row is removed.
 */
enum err tbl_switchover_put(struct txn *, void *switchover);

/*
 * A JSON object or array that its owner defines.  It holds no event data, since
 * no purge looks here.  The caller releases *document, which is NULL if there
 * is none; a body that runs again must release that of its last try.
 * ERR_CORRUPT, ERR_NO_MEMORY.
 */
enum err tbl_switchover_get_document(
    struct txn *, const char *name, struct json_t **document);

/* NULL removes it, if there is one.  ERR_TOO_LARGE, ERR_NO_MEMORY. */
enum err tbl_switchover_put_document(
    struct txn *, const char *name, const struct json_t *document);

/* Whether a key of the table of counters is that of the state. */
bool tbl_switchover_has_key(struct slice key);

#endif
