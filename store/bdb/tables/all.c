#include "config.h"

#include "store/bdb/tables/all.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/event_record.h"

/*
 * The library copies whole pages, and 16 bytes for each row that it returns. It
 * accepts no less room than a page has, and only multiples of 1024.
 */
#define BULK_ROW_BYTES 16
#define BULK_MOST      (3 * ENV_PAGE_BYTES)

static size_t
bulk_size(size_t rows)
{
	size_t size = (ENV_PAGE_BYTES + rows * BULK_ROW_BYTES) & ~(size_t)1023;

	return size < BULK_MOST ? size : BULK_MOST;
}

enum err
tbl_all_insert(struct txn *tx, const struct all_row *row)
{
	unsigned char key[VARINT_MOST], value[EVENT_KEY_MOST];

	return tbl_insert(tx, TABLE_ALL, tbl_number(key, row->position),
	    slice(value, event_key_put(value, row->stream_id, row->number)));
}

enum err
tbl_all_delete(struct txn *tx, uint64_t position)
{
	unsigned char key[VARINT_MOST];

	return tbl_delete(tx, TABLE_ALL, tbl_number(key, position));
}

static enum err
read_row(struct all_row *row, struct slice key, struct slice value)
{
	if (tbl_number_read(key, &row->position) != ERR_OK)
		return ERR_CORRUPT;
	return event_key_read(value, &row->stream_id, &row->number);
}

enum err
tbl_all_read(struct txn *tx, uint64_t from, struct all_row *rows, size_t *n)
{
	uint32_t flags = DB_SET_RANGE, bulk[BULK_MOST / sizeof(uint32_t)];
	unsigned char start[VARINT_MOST];
	struct slice key, value;
	struct tbl_cursor c;
	size_t want = *n;
	enum err e =
	    tbl_cursor_open(&c, tx, TABLE_ALL, tbl_number(start, from));

	for (*n = 0; e == ERR_OK && *n < want; flags = DB_NEXT) {
		c.value = tbl_dbt(bulk, bulk_size(want - *n));
		e = tbl_cursor_get(&c, flags | DB_MULTIPLE_KEY);
		while (e == ERR_OK && *n < want &&
		       tbl_cursor_take(&c, &key, &value))
			e = read_row(&rows[(*n)++], key, value);
	}
	return tbl_cursor_end(&c, e);
}

enum err
tbl_all_get(struct txn *tx, uint64_t position, struct all_row *row)
{
	size_t n = 1;
	enum err e = tbl_all_read(tx, position, row, &n);

	if (e == ERR_OK && (n == 0 || row->position != position))
		return ERR_NO_EVENT;
	return e;
}

enum err
tbl_all_read_back(struct txn *tx, uint64_t end, struct all_row *rows, size_t *n)
{
	unsigned char key[VARINT_MOST], value[EVENT_KEY_MOST];
	size_t want = *n;
	struct tbl_cursor c;
	enum err e;

	c.value = tbl_dbt(value, sizeof(value));
	e = tbl_cursor_begin_below(&c, tx, TABLE_ALL, tbl_number(key, end));
	for (*n = 0; e == ERR_OK && *n < want;) {
		e = read_row(
		    &rows[(*n)++], tbl_cursor_key(&c), tbl_cursor_value(&c));
		if (e == ERR_OK)
			e = tbl_cursor_get(&c, DB_PREV);
	}
	return tbl_cursor_end(&c, e);
}

enum err
tbl_all_put_many(struct txn *tx, const struct all_row *rows, size_t n)
{
	unsigned char key[VARINT_MOST], value[EVENT_KEY_MOST];
	const struct all_row *row;
	struct tbl_bulk bulk;

	tbl_bulk_begin(&bulk, tx, TABLE_ALL);
	for (row = rows; row < rows + n; row++)
		tbl_bulk_put(&bulk, tbl_number(key, row->position),
		    slice(value,
			event_key_put(value, row->stream_id, row->number)));
	return tbl_bulk_end(&bulk);
}
