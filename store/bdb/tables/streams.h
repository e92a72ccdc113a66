/*
 * streams - what is known of each stream, by name.
 *
 *   key     the stream's name
 *   value   flags 1 | stream id v | next number v | bytes v |
 *           first number v | forgotten v | settings
 *
 * with v as varint.h says.  The next number is 0 before the first event, when
 * last is -1; bytes is what its events' records take.  Scavenging removes a
 * stream's events from the lowest number on: first is the lowest number that
 * has not been removed, so that exactly the events first..last are there, none
 * of them if first is last + 1.  The ids of removed events are still known,
 * except forgotten many: those of a stream, or the metastream of one, that is
 * deleted for good.
 *
 * The same table leads from an id back to the name, under a key that no
 * name can be, since names have no NUL:
 *
 *   key     NUL | stream id v
 *   value   the stream's name
 *
 * Projections name streams after values from events, which a purge must remove.
 * So both rows of their streams and metastreams are in a table of their own,
 * which a purge rewrites; the row of the id is left empty here.  Callers and
 * write sets see one table.
 */
#ifndef STORE_BDB_TABLES_STREAMS_H
#define STORE_BDB_TABLES_STREAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"
#include "lib/varint.h"
#include "store/bdb/txn.h"
#include "store/events/name.h"
#include "store/settings/stream.h"

#define STREAM_RECORD_SIZE (1 + 5 * VARINT_MOST + SETTINGS_MAX_SIZE)

struct stream_record {
	uint64_t id;
	int64_t last;
	bool is_deleted; /* deleted for good: a tombstone was written */
	uint64_t bytes;
	int64_t first;
	uint64_t forgotten;
	struct settings settings; /* acl points into raw, or elsewhere */
	unsigned char raw[STREAM_RECORD_SIZE];
};

/* Make the record of a stream that has neither events nor an id yet. */
void tbl_streams_init(struct stream_record *);

/* Read a record.  ERR_NO_STREAM: there is none.  ERR_CORRUPT. */
enum err tbl_streams_get(struct txn *, struct slice, struct stream_record *);
enum err tbl_streams_get_for_update(
    struct txn *, struct slice, struct stream_record *);

enum err tbl_streams_put(
    struct txn *, struct slice, const struct stream_record *);

/* Write a row of a write set to the table in which it belongs. */
struct written_row;
enum err tbl_streams_apply(struct txn *, const struct written_row *);

/* The one of the two tables that has a stream's record. */
enum table tbl_streams_table(struct slice name);

/* Decode a stored row.  ERR_NO_EVENT: it is of another kind.  ERR_CORRUPT. */
enum err tbl_streams_decode(
    struct stream_record *, struct slice key, struct slice value);

/* The id in such a row; 0: it does not put a stream's record. */
uint64_t tbl_streams_row_id(const struct written_row *);

/* Write the row that leads from a new stream's id to its name. */
enum err tbl_streams_put_name(struct txn *, uint64_t id, struct slice name);

/* Move a record to an unused name.  It has no events: see stream_names.h. */
enum err tbl_streams_rename(struct txn *, struct slice from, struct slice to,
    const struct stream_record *);

/* The name of an id, in STREAM_MAX_META_NAME bytes; *n gets its length. */
enum err tbl_streams_name(struct txn *, uint64_t id, char *name, size_t *n);

/*
 * Call a function for each stream in the order of their names, from the one
 * behind after on, or from that one; empty: from the first.  If the function
 * returns an error, the walk ends and returns it.
 */
typedef enum err tbl_streams_each_f(
    void *arg, struct slice name, const struct stream_record *);
struct tbl_streams_walk {
	struct slice after;
	bool with_after;
	tbl_streams_each_f *each;
	void *arg;
};
enum err tbl_streams_each(struct txn *, const struct tbl_streams_walk *);

/* The same for the rows from ids to names, from the id behind after on. */
typedef enum err tbl_streams_each_name_f(
    void *arg, uint64_t id, struct slice name);
struct tbl_streams_name_walk {
	uint64_t after;
	tbl_streams_each_name_f *each;
	void *arg;
};
enum err tbl_streams_each_name(
    struct txn *, const struct tbl_streams_name_walk *);

#endif
