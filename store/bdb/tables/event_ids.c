#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/varint.h"
#include "store/bdb/overlay.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"
#include "store/events/event_record.h"

#define FORGOTTEN_AT_ONCE 128

_Static_assert(EVENT_IDS_IN_ROW == POSITIONS_PER_ROW, "a slot has one id");

struct slice
tbl_event_ids_key(unsigned char raw[EVENT_IDS_KEY_MOST], uint64_t stream_id,
    const struct guid *id)
{
	unsigned char *end = varint_put(raw, stream_id);

	memcpy(end, id->b, sizeof(id->b));
	return slice(raw, (size_t)(end - raw) + sizeof(id->b));
}

static enum err
read_number(struct slice value, int64_t *number)
{
	if (!varint_take_number(&value, number) || value.n > 0)
		return ERR_CORRUPT;
	return ERR_OK;
}

enum err
tbl_event_ids_decode(
    struct id_row *row, struct slice key, const struct slice *value)
{
	if (!varint_take(&key, &row->stream_id) || key.n != sizeof(row->id.b))
		return ERR_CORRUPT;
	memcpy(row->id.b, key.p, sizeof(row->id.b));
	return value == NULL ? ERR_OK : read_number(*value, &row->number);
}

/* The number that a stream's first row has for an id; -1: none. */
static int64_t
find_in_row(const struct positions_row *first, const struct guid *id)
{
	unsigned int slot;

	for (slot = 0; slot < POSITIONS_PER_ROW; slot++)
		if ((first->has_id >> slot & 1) &&
		    memcmp(&first->ids[slot], id, sizeof(*id)) == 0)
			return slot;
	return -1;
}

static enum err
find_id(struct txn *tx, struct id_row *row, bool *is_in_table)
{
	unsigned char key[EVENT_IDS_KEY_MOST], raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	struct positions_row *first;
	enum err e = tbl_positions_get(tx, row->stream_id, 0, &first);

	if (e != ERR_OK)
		return e;
	if (!(*is_in_table = first->are_ids_in_table))
		return (row->number = find_in_row(first, &row->id)) < 0
			   ? ERR_NO_EVENT
			   : ERR_OK;
	e = tbl_get(tx, TABLE_EVENT_IDS,
	    tbl_event_ids_key(key, row->stream_id, &row->id), &v);
	return e == ERR_OK ? read_number(slice(raw, v.n), &row->number) : e;
}

enum err
tbl_event_ids_get(
    struct txn *tx, uint64_t stream_id, const struct guid *id, int64_t *number)
{
	struct id_row row = {.stream_id = stream_id, .id = *id};
	bool is_in_table = false;
	/* A stream that has never been written has the id 0. */
	enum err e =
	    stream_id == 0 ? ERR_NO_EVENT : find_id(tx, &row, &is_in_table);

	/* A read may have seen a write move the ids, which has aborted since.
	 */
	if (e == ERR_NO_EVENT && is_in_table && tx->kind == TXN_READ) {
		tbl_positions_forget(tx);
		e = find_id(tx, &row, &is_in_table);
	}
	if (e == ERR_OK)
		*number = row.number;
	return e;
}

static enum err
insert_in_table(
    struct txn *tx, uint64_t stream_id, const struct guid *id, int64_t number)
{
	unsigned char key[EVENT_IDS_KEY_MOST], value[VARINT_MOST];

	return tbl_insert(tx, TABLE_EVENT_IDS,
	    tbl_event_ids_key(key, stream_id, id),
	    tbl_number(value, (uint64_t)number));
}

enum err
tbl_event_ids_move_to_table(struct txn *tx, uint64_t stream_id)
{
	struct positions_row *first;
	unsigned int slot;
	enum err e = tbl_positions_get(tx, stream_id, 0, &first);

	if (e != ERR_OK || first->are_ids_in_table)
		return e;
	for (slot = 0; slot < POSITIONS_PER_ROW && e == ERR_OK; slot++)
		if (first->has_id >> slot & 1)
			e = insert_in_table(
			    tx, stream_id, &first->ids[slot], slot);
	first->has_id = 0;
	first->are_ids_in_table = first->is_dirty = true;
	return e == ERR_TAKEN ? ERR_CORRUPT : e;
}

/*
 * A later row with a position proves that the ids have moved, so an append to a
 * long stream does not read the first row.
 */
static enum err
place_id(
    struct txn *tx, uint64_t stream_id, const struct guid *id, int64_t number)
{
	struct positions_row *row;
	enum err e = tbl_positions_get(tx, stream_id, number, &row);

	if (e != ERR_OK)
		return e;
	if (row->index == 0 && !row->are_ids_in_table) {
		if (find_in_row(row, id) >= 0)
			return ERR_TAKEN;
		if ((row->has_id & positions_bit(number)) == 0) {
			row->ids[positions_slot(number)] = *id;
			row->has_id |= positions_bit(number);
			row->is_dirty = true;
			return ERR_OK;
		}
	}
	if ((row->index == 0 || row->has_position == 0) &&
	    (e = tbl_event_ids_move_to_table(tx, stream_id)) != ERR_OK)
		return e;
	return insert_in_table(tx, stream_id, id, number);
}

static void
record_id(
    struct txn *tx, uint64_t stream_id, const struct guid *id, int64_t number)
{
	unsigned char key[EVENT_IDS_KEY_MOST], value[VARINT_MOST];

	if (tx->writes != NULL)
		write_set_put(tx->writes, TABLE_EVENT_IDS,
		    tbl_event_ids_key(key, stream_id, id),
		    tbl_number(value, (uint64_t)number));
}

enum err
tbl_event_ids_insert(
    struct txn *tx, uint64_t stream_id, const struct guid *id, int64_t number)
{
	const enum err e = place_id(tx, stream_id, id, number);

	if (e == ERR_OK)
		record_id(tx, stream_id, id, number);
	return e;
}

enum err
tbl_event_ids_remove(struct txn *tx, uint64_t stream_id, const struct guid *id)
{
	unsigned char raw[EVENT_IDS_KEY_MOST];
	const struct slice key = tbl_event_ids_key(raw, stream_id, id);
	struct positions_row *first;
	enum err e = tbl_positions_get(tx, stream_id, 0, &first);
	int64_t number;

	if (e != ERR_OK)
		return e;
	if (first->are_ids_in_table) {
		e = tbl_delete(tx, TABLE_EVENT_IDS, key);
	} else if ((number = find_in_row(first, id)) >= 0) {
		first->has_id &= ~positions_bit(number);
		first->is_dirty = true;
	} else {
		e = ERR_NO_EVENT;
	}
	if (e == ERR_OK && tx->writes != NULL)
		write_set_delete(tx->writes, TABLE_EVENT_IDS, key);
	return e;
}

/* The ids of one stream that are being read. */
struct id_list {
	uint64_t stream_id;
	const struct guid *after; /* NULL: from the first */
	struct id_row *rows;
	size_t n, max;
	struct txn *tx; /* for list_stream() */
};

static int
compare_ids(const void *a, const void *b)
{
	return guid_cmp(
	    &((const struct id_row *)a)->id, &((const struct id_row *)b)->id);
}

static void
list_from_row(struct id_list *list, const struct positions_row *first)
{
	struct id_row found[POSITIONS_PER_ROW];
	unsigned int slot;
	size_t i, n = 0;

	for (slot = 0; slot < POSITIONS_PER_ROW; slot++)
		if ((first->has_id >> slot & 1) &&
		    (list->after == NULL ||
			guid_cmp(&first->ids[slot], list->after) > 0))
			found[n++] = (struct id_row){
			    list->stream_id, first->ids[slot], slot};
	qsort(found, n, sizeof(*found), compare_ids);
	for (i = 0; i < n && list->n < list->max; i++)
		list->rows[list->n++] = found[i];
}

/* A tbl_scan_f. */
static enum err
list_table_row(void *arg, struct slice key, struct slice value)
{
	struct id_list *list = arg;
	struct id_row *row = &list->rows[list->n];
	enum err e = tbl_event_ids_decode(row, key, &value);

	if (e != ERR_OK)
		return e;
	return row->stream_id == list->stream_id && ++list->n < list->max
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/* Add to a list that is not full. */
static enum err
list_ids(struct txn *tx, struct id_list *list)
{
	static const struct guid least;
	unsigned char key[EVENT_IDS_KEY_MOST];
	const struct tbl_scan scan = {.table = TABLE_EVENT_IDS,
	    .from = tbl_event_ids_key(key, list->stream_id,
		list->after != NULL ? list->after : &least),
	    .is_exclusive = list->after != NULL,
	    .each = list_table_row,
	    .arg = list};
	struct positions_row *first;
	enum err e = tbl_positions_get(tx, list->stream_id, 0, &first);

	if (e != ERR_OK || first->are_ids_in_table)
		return e == ERR_OK ? tbl_scan(tx, &scan) : e;
	list_from_row(list, first);
	return ERR_OK;
}

static enum err
insert_singly(struct txn *tx, const struct new_ids *ids)
{
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < ids->n && e == ERR_OK; i++)
		e = tbl_event_ids_insert(tx, ids->stream_id, &ids->events[i].id,
		    ids->first + (int64_t)i);
	if (e != ERR_TAKEN)
		return e;
	for (i--; i > 0; i--)
		if ((e = tbl_event_ids_remove(
			 tx, ids->stream_id, &ids->events[i - 1].id)) != ERR_OK)
			return e;
	return ERR_TAKEN;
}

/* ERR_TAKEN: two are equal.  ERR_CORRUPT: the table has ids of their stream. */
static enum err
put_sorted(struct txn *tx, struct id_list *all)
{
	static const struct guid least;
	unsigned char key[EVENT_IDS_KEY_MOST], value[VARINT_MOST];
	struct id_row stray;
	struct id_list strays = {
	    .stream_id = all->stream_id, .rows = &stray, .max = 1};
	const struct tbl_scan scan = {.table = TABLE_EVENT_IDS,
	    .from = tbl_event_ids_key(key, all->stream_id, &least),
	    .each = list_table_row,
	    .arg = &strays};
	struct tbl_bulk bulk;
	size_t i;
	enum err e;

	qsort(all->rows, all->n, sizeof(*all->rows), compare_ids);
	for (i = 1; i < all->n; i++)
		if (compare_ids(&all->rows[i - 1], &all->rows[i]) == 0)
			return ERR_TAKEN;
	if ((e = tbl_scan(tx, &scan)) != ERR_OK || strays.n > 0)
		return e == ERR_OK ? ERR_CORRUPT : e;
	tbl_bulk_begin(&bulk, tx, TABLE_EVENT_IDS);
	for (i = 0; i < all->n; i++)
		tbl_bulk_put(&bulk,
		    tbl_event_ids_key(key, all->stream_id, &all->rows[i].id),
		    tbl_number(value, (uint64_t)all->rows[i].number));
	return tbl_bulk_end(&bulk);
}

/*
 * A stream that outgrows its first row has no ids in the table yet.  So they
 * need no search each, and can be written in the order of their keys.
 */
static enum err
outgrow_row(
    struct txn *tx, struct positions_row *first, const struct new_ids *ids)
{
	struct id_list all = {
	    .stream_id = ids->stream_id, .max = EVENT_IDS_IN_ROW + ids->n};
	size_t i;
	enum err e;

	if ((all.rows = calloc(all.max, sizeof(*all.rows))) == NULL)
		return ERR_NO_MEMORY;
	list_from_row(&all, first);
	for (i = 0; i < ids->n; i++)
		all.rows[all.n++] = (struct id_row){
		    ids->stream_id, ids->events[i].id, ids->first + (int64_t)i};
	e = put_sorted(tx, &all);
	free(all.rows);
	if (e != ERR_OK)
		return e;
	first->has_id = 0;
	first->are_ids_in_table = first->is_dirty = true;
	for (i = 0; i < ids->n; i++)
		record_id(tx, ids->stream_id, &ids->events[i].id,
		    ids->first + (int64_t)i);
	return ERR_OK;
}

enum err
tbl_event_ids_insert_all(struct txn *tx, const struct new_ids *ids)
{
	struct positions_row *first;
	enum err e;

	if (ids->first > EVENT_IDS_IN_ROW ||
	    ids->first + (int64_t)ids->n <= EVENT_IDS_IN_ROW)
		return insert_singly(tx, ids);
	if ((e = tbl_positions_get(tx, ids->stream_id, 0, &first)) != ERR_OK)
		return e;
	if (first->are_ids_in_table || overlay_takes(tx, TABLE_EVENT_IDS))
		return insert_singly(tx, ids);
	/* Rows that should not be in the table are for verify to report. */
	e = outgrow_row(tx, first, ids);
	return e == ERR_CORRUPT ? insert_singly(tx, ids) : e;
}

enum err
tbl_event_ids_forget(
    struct txn *tx, uint64_t stream_id, int64_t keep, size_t *n)
{
	struct id_row rows[FORGOTTEN_AT_ONCE] = {0};
	struct id_list list = {
	    .stream_id = stream_id, .rows = rows, .max = FORGOTTEN_AT_ONCE};
	const size_t want = *n;
	size_t i;
	enum err e;

	*n = 0;
	do {
		list.n = 0;
		e = list_ids(tx, &list);
		for (i = 0; e == ERR_OK && i < list.n && *n < want; i++)
			if (rows[i].number != keep &&
			    (e = tbl_event_ids_remove(
				 tx, stream_id, &rows[i].id)) == ERR_OK)
				++*n;
	} while (e == ERR_OK && list.n == list.max && *n < want);
	return e;
}

/* Each stream that has ids has a first row of positions. */
static enum err
list_stream(void *arg, const struct positions_row *row)
{
	struct id_list *list = arg;
	enum err e = ERR_OK;

	if (row->index > 0)
		return ERR_OK;
	list->stream_id = row->stream_id;
	list->after = NULL;
	if (row->are_ids_in_table)
		e = list_ids(list->tx, list);
	else
		list_from_row(list, row);
	return e == ERR_OK && list->n == list->max ? ERR_NO_EVENT : e;
}

enum err
tbl_event_ids_read(
    struct txn *tx, struct id_row *last, struct id_row *rows, size_t *n)
{
	struct id_list list = {.stream_id = last->stream_id,
	    .after = &last->id,
	    .rows = rows,
	    .max = *n,
	    .tx = tx};
	const struct tbl_positions_walk later = {
	    .stream_id = last->stream_id + 1,
	    .each = list_stream,
	    .arg = &list};
	enum err e = ERR_OK;

	if (list.stream_id != 0 && list.max > 0)
		e = list_ids(tx, &list);
	if (e == ERR_OK && list.n < list.max)
		e = tbl_positions_each(tx, later);
	if ((*n = list.n) > 0)
		*last = rows[list.n - 1];
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
