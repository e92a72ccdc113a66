/*
 * event_ids - the number of each event id ever written to a stream.
 *
 * A short stream has its ids in its first row of positions.h.  Once it has a
 * number beyond that row, they all move to this table:
 *
 *   key     stream id v | event id 16
 *   value   number v, see varint.h
 *
 * Write sets have such a row for every id, wherever a node keeps it.
 * Scavenging leaves ids: one is known for as long as its stream can be written
 * to.
 */
#ifndef STORE_BDB_TABLES_EVENT_IDS_H
#define STORE_BDB_TABLES_EVENT_IDS_H

#include <stdint.h>

#include "lib/guid.h"
#include "lib/varint.h"
#include "store/bdb/txn.h"

struct new_event;

/* A stream is short while its numbers are below this. */
#define EVENT_IDS_IN_ROW 32

/* Find the number of an id.  ERR_NO_EVENT: the stream does not know the id. */
enum err tbl_event_ids_get(
    struct txn *, uint64_t stream_id, const struct guid *, int64_t *number);

/* Add an id.  ERR_TAKEN: the stream knows it already. */
enum err tbl_event_ids_insert(
    struct txn *, uint64_t stream_id, const struct guid *, int64_t number);

/* The ids of n events, which have the numbers from first on. */
struct new_ids {
	uint64_t stream_id;
	int64_t first;
	const struct new_event *events;
	size_t n;
};

/* Add all or none.  ERR_TAKEN: the stream knows one, or two are equal. */
enum err tbl_event_ids_insert_all(struct txn *, const struct new_ids *);

/* Forget an id.  ERR_NO_EVENT: the stream does not know it. */
enum err tbl_event_ids_remove(
    struct txn *, uint64_t stream_id, const struct guid *);

/*
 * Delete at most *n ids of a stream, but not the one that leads to the
 * number keep; *n gets how many.
 */
enum err tbl_event_ids_forget(
    struct txn *, uint64_t stream_id, int64_t keep, size_t *n);

/*
 * Read at most *n ids behind *last, by stream and then by id; *n gets how many,
 * and *last becomes the last one.  Start with a row of zeros.  ERR_CORRUPT.
 */
struct id_row {
	uint64_t stream_id;
	struct guid id;
	int64_t number;
};
enum err tbl_event_ids_read(
    struct txn *, struct id_row *last, struct id_row *rows, size_t *n);

/* For events.c, before it gives a stream a number beyond its first row. */
enum err tbl_event_ids_move_to_table(struct txn *, uint64_t stream_id);

/* The key of a row in the table, which points into raw. */
#define EVENT_IDS_KEY_MOST (VARINT_MOST + sizeof(struct guid))
struct slice tbl_event_ids_key(unsigned char raw[EVENT_IDS_KEY_MOST],
    uint64_t stream_id, const struct guid *);

/* Decode the row of a write set; a deletion has no value.  ERR_CORRUPT. */
enum err tbl_event_ids_decode(
    struct id_row *, struct slice key, const struct slice *value);

#endif
