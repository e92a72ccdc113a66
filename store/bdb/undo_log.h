/*
 * undo_log - what rows were before they changed, for readers of a snapshot.
 *
 * It is a ring in memory that all processes of a node share.  Nothing of it is
 * durable: a recovery ends every snapshot, and starts with an empty log.
 *
 * A snapshot is an offset in the log.  The records from there on belong to
 * transactions that it must not see, so the first of them with a row's key has
 * that row's value in the snapshot.  A row without such a record is unchanged.
 * A snapshot expires when a record that it needs has been overwritten.
 *
 * There is one writer at a time: see isolation.h.  It adds the record before it
 * changes the row, and a reader looks for one after it has read the row.
 * Readers take no lock.
 */
#ifndef STORE_BDB_UNDO_LOG_H
#define STORE_BDB_UNDO_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/tables/schema.h"

/* An append takes about 100 bytes, so the ring holds the last 40,000. */
#define UNDO_LOG_RING_BYTES ((size_t)4 << 20)
#define UNDO_LOG_BUCKETS    16384

/* The size of a struct undo_log.  One that is all zeros is empty. */
#define UNDO_LOG_BYTES (UNDO_LOG_RING_BYTES + 8 * UNDO_LOG_BUCKETS + 4096)
struct undo_log;

struct undo_key {
	enum table table;
	struct slice key; /* of less than 65,536 bytes */
};

/* For the writer. */

struct undo_record {
	struct undo_key row;
	bool existed;       /* else the value is empty */
	struct slice value; /* of less than 4 GiB */
	bool is_delete;     /* a scan of the table will not find the row */
};
void undo_log_add(struct undo_log *, const struct undo_record *);

/* Whether a record of the row is known to follow an offset. */
bool undo_log_has(struct undo_log *, uint64_t from, struct undo_key);

/* The offset of the next record. */
uint64_t undo_log_end(struct undo_log *);

/* For any thread. */

/* Every transaction with records below end has ended: show them to readers. */
void undo_log_publish(struct undo_log *, uint64_t end);

/* A snapshot of all that has been published. */
uint64_t undo_log_snapshot(struct undo_log *);

/* What the log says of a row in a snapshot. */
enum undo_state {
	UNDO_UNCHANGED, /* it is as the table has it */
	UNDO_ABSENT,
	UNDO_FOUND,
	UNDO_EXPIRED
};

/*
 * Look a row up.  With UNDO_FOUND its value replaces the contents of the buf,
 * which remembers if memory ran out.
 */
enum undo_state undo_log_find(
    struct undo_log *, uint64_t snapshot, struct undo_key, struct buf *value);

/* Whether that would be UNDO_UNCHANGED. */
bool undo_log_is_unchanged(
    struct undo_log *, uint64_t snapshot, struct undo_key);

/*
 * Find the least key, from the given one on, of a row that has been deleted
 * since the snapshot, and put it in the buf as above.  UNDO_UNCHANGED: there is
 * none.  This takes time for each such deletion.
 */
enum undo_state undo_log_find_deleted(
    struct undo_log *, uint64_t snapshot, struct undo_key, struct buf *key);

#endif
