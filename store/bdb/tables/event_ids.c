#include "config.h"

#include <string.h>

#include "lib/varint.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/tbl.h"

#define KEY_MOST (VARINT_MOST + sizeof(struct guid))

static struct slice
make_key(unsigned char raw[KEY_MOST], uint64_t stream_id, const struct guid *id)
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
tbl_event_ids_get(
    struct txn *tx, uint64_t stream_id, const struct guid *id, int64_t *number)
{
	unsigned char key[KEY_MOST], raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e =
	    tbl_get(tx, TABLE_EVENT_IDS, make_key(key, stream_id, id), &v);

	return e == ERR_OK ? read_number(slice(raw, v.n), number) : e;
}

enum err
tbl_event_ids_insert(
    struct txn *tx, uint64_t stream_id, const struct guid *id, int64_t number)
{
	unsigned char key[KEY_MOST], value[VARINT_MOST];

	return tbl_insert(tx, TABLE_EVENT_IDS, make_key(key, stream_id, id),
	    tbl_number(value, (uint64_t)number));
}

enum err
tbl_event_ids_remove(struct txn *tx, uint64_t stream_id, const struct guid *id)
{
	unsigned char key[KEY_MOST];

	return tbl_delete(tx, TABLE_EVENT_IDS, make_key(key, stream_id, id));
}

/* A cursor, and the row that it stands on. */
struct walk {
	struct tbl_cursor cursor;
	uint32_t lock; /* DB_RMW: rows are to be deleted */
	unsigned char value[VARINT_MOST];
	struct id_row row;
};

static enum err
walk_get(struct walk *w, uint32_t flags)
{
	struct id_row *row = &w->row;
	enum err e = tbl_cursor_get(&w->cursor, flags | w->lock);
	struct slice key = tbl_cursor_key(&w->cursor);

	if (e != ERR_OK)
		return e;
	if (!varint_take(&key, &row->stream_id) || key.n != sizeof(row->id.b))
		return ERR_CORRUPT;
	memcpy(row->id.b, key.p, sizeof(row->id.b));
	return read_number(tbl_cursor_value(&w->cursor), &row->number);
}

/* Begin at the row of an id, or where it would be. */
static enum err
walk_begin(struct walk *w, struct txn *tx, const struct id_row *at)
{
	unsigned char key[KEY_MOST];
	enum err e;

	w->cursor.value = tbl_dbt(w->value, sizeof(w->value));
	e = tbl_cursor_open(&w->cursor, tx, TABLE_EVENT_IDS,
	    make_key(key, at->stream_id, &at->id));
	return e == ERR_OK ? walk_get(w, DB_SET_RANGE) : e;
}

enum err
tbl_event_ids_forget(
    struct txn *tx, uint64_t stream_id, int64_t keep, size_t *n)
{
	size_t want = *n;
	struct walk w;
	enum err e;

	*n = 0;
	w.lock = DB_RMW;
	e = walk_begin(&w, tx, &(struct id_row){.stream_id = stream_id});
	while (e == ERR_OK && w.row.stream_id == stream_id && *n < want) {
		if (w.row.number != keep) {
			if ((e = tbl_cursor_delete(&w.cursor)) != ERR_OK)
				break;
			++*n;
		}
		e = walk_get(&w, DB_NEXT);
	}
	return tbl_cursor_end(&w.cursor, e);
}

enum err
tbl_event_ids_read(
    struct txn *tx, struct id_row *last, struct id_row *rows, size_t *n)
{
	size_t want = *n;
	struct walk w;
	enum err e;

	*n = 0;
	w.lock = 0;
	e = walk_begin(&w, tx, last);
	if (e == ERR_OK && w.row.stream_id == last->stream_id &&
	    guid_cmp(&w.row.id, &last->id) == 0)
		e = walk_get(&w, DB_NEXT);
	while (e == ERR_OK && *n < want) {
		*last = rows[(*n)++] = w.row;
		e = walk_get(&w, DB_NEXT);
	}
	return tbl_cursor_end(&w.cursor, e);
}

enum err
tbl_event_ids_put_many(struct txn *tx, const struct id_row *rows, size_t n)
{
	unsigned char key[KEY_MOST], value[VARINT_MOST];
	const struct id_row *row;
	struct tbl_bulk bulk;

	tbl_bulk_begin(&bulk, tx, TABLE_EVENT_IDS);
	for (row = rows; row < rows + n; row++)
		tbl_bulk_put(&bulk, make_key(key, row->stream_id, &row->id),
		    tbl_number(value, (uint64_t)row->number));
	return tbl_bulk_end(&bulk);
}
