/*
 * scavenged - the positions of events that were scavenged while they were
 * recent, so that their retries are still told from a rewrite: see
 * store/write/idempotency.h.  They are rows of the table of indexes:
 *
 *   key     NUL | 105 | stream id v | number / 32 v
 *   value   for each such event: number % 32 1 | position v
 *
 * A later scavenge deletes a row that has no recent position.  Neither appends
 * nor scavenges depend on that table, so if it is missing or damaged, nothing
 * is recorded or found.  Other errors are those of any call on a table.
 */
#ifndef STORE_BDB_TABLES_SCAVENGED_H
#define STORE_BDB_TABLES_SCAVENGED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"

#define SCAVENGED_PER_ROW      32
#define SCAVENGED_KEYS_AT_ONCE 1024

/* Whether fewer than some 100,000 positions have followed this one. */
bool position_is_recent(const struct counters *, uint64_t position);

struct scavenged_key {
	uint64_t stream_id;
	uint64_t index; /* the first number / SCAVENGED_PER_ROW */
};

struct scavenged_row {
	struct scavenged_key key;              /* of stream 0: it is empty */
	uint64_t positions[SCAVENGED_PER_ROW]; /* 0: none */
};

/* An event's position; 0 if it is not recorded. */
enum err tbl_scavenged_get(
    struct txn *, uint64_t stream_id, int64_t number, uint64_t *position);

/*
 * Record an event.  The row, zeroed at first, collects them until one belongs
 * in another.  Flush it before the commit.
 */
enum err tbl_scavenged_add(
    struct txn *, struct scavenged_row *, const struct all_row *);
enum err tbl_scavenged_flush(struct txn *, struct scavenged_row *);

/* Rows that have no recent position.  Start with zeros. */
struct scavenged_list {
	struct scavenged_key keys[SCAVENGED_KEYS_AT_ONCE];
	size_t n; /* 0: there are no more */
	struct scavenged_key after;
};

/*
 * Each is a txn_body_f: list those behind after, and delete those listed.
 * ERR_NO_MEMORY.
 */
enum err tbl_scavenged_list_old(struct txn *, void *list);
enum err tbl_scavenged_delete(struct txn *, void *list);

#endif
