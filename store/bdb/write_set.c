#include "config.h"

#include <stdlib.h>

#include "lib/be.h"
#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"

#define AT_TABLE     0
#define AT_IS_DELETE 1
#define AT_KEY_LEN   2
#define AT_VALUE_LEN 6
#define HEAD_SIZE    10

static void
add_written_row(struct buf *b, const struct written_row *row)
{
	unsigned char head[HEAD_SIZE];

	head[AT_TABLE] = (unsigned char)row->table;
	head[AT_IS_DELETE] = row->is_delete;
	be_put32(head + AT_KEY_LEN, (uint32_t)row->key.n);
	be_put32(head + AT_VALUE_LEN, (uint32_t)row->value.n);
	buf_add(b, head, sizeof(head));
	buf_add_slice(b, row->key);
	buf_add_slice(b, row->value);
}

void
write_set_put(struct buf *b, enum table t, struct slice key, struct slice value)
{
	add_written_row(
	    b, &(struct written_row){.table = t, .key = key, .value = value});
}

void
write_set_delete(struct buf *b, enum table t, struct slice key)
{
	add_written_row(b,
	    &(struct written_row){.table = t, .is_delete = true, .key = key});
}

bool
write_set_next(struct slice *rest, struct written_row *row)
{
	const unsigned char *head = (const unsigned char *)rest->p;
	size_t key_len, value_len;

	if (rest->n < HEAD_SIZE || head[AT_TABLE] >= WRITE_SET_TABLES)
		return false;
	key_len = be_get32(head + AT_KEY_LEN);
	value_len = be_get32(head + AT_VALUE_LEN);
	if (key_len > rest->n - HEAD_SIZE ||
	    value_len > rest->n - HEAD_SIZE - key_len)
		return false;
	*row = (struct written_row){.table = head[AT_TABLE],
	    .is_delete = head[AT_IS_DELETE] != 0,
	    .key = slice(rest->p + HEAD_SIZE, key_len),
	    .value = slice(rest->p + HEAD_SIZE + key_len, value_len)};
	*rest = slice_from(*rest, HEAD_SIZE + key_len + value_len);
	return true;
}

struct named_id {
	uint64_t id;
	struct slice name;
};

static int
compare_named_ids(const void *first, const void *second)
{
	const struct named_id *a = first, *b = second;

	return (a->id > b->id) - (a->id < b->id);
}

/* Fill a buf with a struct named_id for each record of a stream, by id. */
static enum err
list_named_ids(struct slice rows, struct buf *list)
{
	struct written_row row;
	struct named_id named;

	while (write_set_next(&rows, &row)) {
		named = (struct named_id){tbl_streams_row_id(&row), row.key};
		if (named.id != 0)
			buf_add(list, &named, sizeof(named));
	}
	if (list->n > 0)
		qsort(list->p, list->n / sizeof(named), sizeof(named),
		    compare_named_ids);
	return rows.n > 0 ? ERR_CORRUPT : buf_error(list);
}

enum err
write_set_each_event(struct slice rows, write_set_event_f *each, void *arg)
{
	const struct named_id *named;
	struct written_row row;
	struct block_record r;
	struct buf list = {0};
	struct event ev;
	enum err e = list_named_ids(rows, &list);

	while (e == ERR_OK && list.n > 0 && write_set_next(&rows, &row)) {
		if (row.table != WRITE_SET_EVENTS || row.is_delete ||
		    event_key_read(row.key, &r.stream_id, &r.number) !=
			ERR_OK ||
		    event_decode(&ev, row.value) != ERR_OK)
			continue;
		named = bsearch(&(struct named_id){.id = r.stream_id}, list.p,
		    list.n / sizeof(*named), sizeof(*named), compare_named_ids);
		if (named == NULL)
			continue;
		r.stream = named->name;
		r.event = row.value;
		e = each(arg, &r);
	}
	buf_fini(&list);
	return e;
}

/* A write set that is being applied. */
struct application {
	struct txn *tx;
	struct buf events; /* rows that put events, and still wait */
	uint64_t named;    /* the stream whose name this is; 0: none */
	char name[STREAM_MAX_META_NAME];
	size_t name_len;
};

/* It may repeat what the tables have, as a put of any other table may. */
static enum err
apply_id(struct txn *tx, const struct written_row *row)
{
	struct id_row id;
	enum err e = tbl_event_ids_decode(
	    &id, row->key, row->is_delete ? NULL : &row->value);

	if (e == ERR_OK && !row->is_delete &&
	    (e = tbl_event_ids_insert(tx, id.stream_id, &id.id, id.number)) !=
		ERR_TAKEN)
		return e;
	if (e == ERR_OK || e == ERR_TAKEN)
		e = tbl_event_ids_remove(tx, id.stream_id, &id.id);
	if (e != ERR_OK || row->is_delete)
		return e;
	return tbl_event_ids_insert(tx, id.stream_id, &id.id, id.number);
}

static enum err
apply_row(struct txn *tx, const struct written_row *row)
{
	unsigned char raw[INDEX_ROW_KEY_MAX];
	const struct slice key = row->table == TABLE_INDEXES
				     ? tbl_indexes_stored_key(row->key, raw)
				     : row->key;

	if (row->table == WRITE_SET_EVENTS || row->table == WRITE_SET_ALL)
		return ERR_OK; /* see apply_event_row() */
	if (row->table == TABLE_STREAMS)
		return tbl_streams_apply(tx, row);
	if (row->table == TABLE_EVENT_IDS)
		return apply_id(tx, row);
	if (row->is_delete && row->table == TABLE_INDEXES)
		return tbl_indexes_apply_delete(tx, key);
	if (row->is_delete)
		return tbl_delete(tx, row->table, key);
	if (row->table == TABLE_COUNTERS)
		return tbl_counters_apply(tx, row->key, row->value);
	return tbl_put(tx, row->table, key, row->value);
}

/* By position, and for one position in the order of the write set. */
static int
compare_records(const void *first, const void *second)
{
	const struct block_record *a = first, *b = second;
	const uint64_t x = block_record_position(a),
		       y = block_record_position(b);

	if (x != y)
		return x < y ? -1 : 1;
	return (a->event.p > b->event.p) - (a->event.p < b->event.p);
}

static enum err
put_event(struct application *a, struct block_record *r)
{
	enum err e;

	if (a->named != r->stream_id &&
	    (e = tbl_streams_name(
		 a->tx, r->stream_id, a->name, &a->name_len)) != ERR_OK)
		return e;
	a->named = r->stream_id;
	r->stream = slice(a->name, a->name_len);
	e = tbl_events_replace(a->tx, r);
	return e == ERR_NO_EVENT ? tbl_events_insert(a->tx, r) : e;
}

/* Release 0.4 writes the events of a move stream by stream. */
static enum err
put_events(struct application *a)
{
	struct block_record *records = (void *)a->events.p;
	const size_t n = a->events.n / sizeof(*records);
	enum err e = buf_error(&a->events);
	size_t i;

	if (n > 1)
		qsort(records, n, sizeof(*records), compare_records);
	for (i = 0; i < n && e == ERR_OK; i++)
		e = put_event(a, &records[i]);
	buf_reset(&a->events);
	return e == ERR_TAKEN ? ERR_CORRUPT : e;
}

/* An event has its position, so the rows of WRITE_SET_ALL are not needed. */
static enum err
apply_event_row(struct application *a, const struct written_row *row)
{
	struct block_record r = {.event = row->value};
	struct slice rest = row->value;
	struct events_gap gap;
	struct event ev;
	enum err e = event_key_read(row->key, &r.stream_id, &r.number);

	if (e != ERR_OK || r.stream_id == 0)
		return ERR_CORRUPT;
	if (row->is_delete)
		return (e = put_events(a)) == ERR_OK
			   ? tbl_events_delete(a->tx, r.stream_id, r.number)
			   : e;
	if (row->value.n > BLOCK_MAX_BYTES / 2)
		return ERR_CORRUPT;
	if (event_decode(&ev, row->value) == ERR_OK) {
		buf_add(&a->events, &r, sizeof(r));
		return ERR_OK;
	}
	gap.to = r.number;
	if (!varint_take_number(&rest, &gap.from) || rest.n > 0 ||
	    gap.from > gap.to)
		return ERR_CORRUPT;
	return tbl_events_insert_gap(a->tx, r.stream_id, &gap);
}

/* Events come last: they are stored with names that later rows may bring. */
enum err
write_set_apply(struct txn *tx, struct slice rows)
{
	struct application a = {.tx = tx};
	struct written_row row;
	struct slice rest = rows;
	enum err e = ERR_OK;

	while (
	    (e == ERR_OK || e == ERR_NO_EVENT) && write_set_next(&rest, &row))
		e = apply_row(tx, &row);
	if ((e == ERR_OK || e == ERR_NO_EVENT) && rest.n > 0)
		return ERR_CORRUPT;
	while (
	    (e == ERR_OK || e == ERR_NO_EVENT) && write_set_next(&rows, &row))
		if (row.table == WRITE_SET_EVENTS)
			e = apply_event_row(&a, &row);
	if (e == ERR_OK || e == ERR_NO_EVENT)
		e = put_events(&a);
	buf_fini(&a.events);
	return e;
}

struct rehearsal {
	txn_body_f *body;
	struct buf *rows;
	size_t before; /* bytes of those */
};

/* A txn_body_f.  ERR_TAKEN: it has succeeded, and is to be aborted. */
static enum err
rehearse(struct txn *tx, void *arg)
{
	const struct rehearsal *r = arg;
	enum err e;

	r->rows->n = r->before;
	tx->writes = r->rows;
	if ((e = r->body(tx, NULL)) == ERR_OK)
		e = commit_mark_advance(tx, NULL);
	tx->writes = NULL;
	return e == ERR_OK ? ERR_TAKEN : e;
}

enum err
write_set_rehearse(struct env *env, txn_body_f *body, struct buf *rows)
{
	const enum err e = txn_run_once(env, TXN_WRITE_LOCAL, rehearse,
	    &(struct rehearsal){body, rows, rows->n});

	return e == ERR_TAKEN ? ERR_OK : e;
}
