#include "config.h"

#include <assert.h>

#include "store/bdb/segments/block_ids.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

#define FIELDS         7
#define MAX_HEAD_BYTES (FIELDS * VARINT_MOST)

static enum err
decode_value(struct open_row *row, struct slice rest, bool is_whole)
{
	uint64_t *const fields[FIELDS] = {&row->first, &row->bytes_before,
	    &row->events_before, &row->events, &row->tail_bytes,
	    &row->tail_first, &row->bytes};
	size_t i;

	for (i = 0; i < FIELDS; i++)
		if (!varint_take(&rest, fields[i]))
			return ERR_CORRUPT;
	if (is_whole && rest.n != row->bytes)
		return ERR_CORRUPT;
	row->records = is_whole ? rest : slice("", 0);
	row->unpacked = slice("", 0);
	return ERR_OK;
}

enum err
tbl_open_segment_decode(struct open_row *row, struct slice value)
{
	return decode_value(row, value, true);
}

static enum err
decode_row(const struct tbl_cursor *c, struct open_row *row, bool is_whole)
{
	if (decode_value(row, tbl_cursor_value(c), is_whole) != ERR_OK ||
	    tbl_number_read(tbl_cursor_key(c), &row->last) != ERR_OK ||
	    row->first > row->last || row->last >= EVENT_POSITION_END)
		return ERR_CORRUPT;
	return ERR_OK;
}

static enum err
read_head(struct tbl_cursor *c, uint32_t flags, struct open_row *row)
{
	unsigned char head[MAX_HEAD_BYTES];
	enum err e;

	c->value = tbl_dbt(head, sizeof(head));
	c->value.flags |= DB_DBT_PARTIAL;
	c->value.dlen = sizeof(head);
	e = tbl_cursor_get(c, flags);
	return e == ERR_OK ? decode_row(c, row, false) : e;
}

enum err
tbl_open_segment_find(
    struct txn *tx, uint64_t position, struct open_row *row, struct buf *value)
{
	unsigned char key[VARINT_MOST];
	struct tbl_cursor c;
	enum err e = tbl_cursor_open(
	    &c, tx, TABLE_OPEN_SEGMENT, tbl_number(key, position));

	if (e == ERR_OK && value == NULL)
		e = read_head(&c, DB_SET_RANGE, row);
	else if (e == ERR_OK && (e = tbl_cursor_seek_into(
				     &c, value, BLOCK_MAX_BYTES)) == ERR_OK)
		e = decode_row(&c, row, true);
	tbl_cursor_close(&c);
	return e;
}

enum err
tbl_open_segment_last(struct txn *tx, struct open_row *row)
{
	struct tbl_cursor c;
	enum err e = tbl_cursor_open(&c, tx, TABLE_OPEN_SEGMENT, slice("", 0));

	if (e == ERR_OK)
		e = read_head(&c, DB_LAST, row);
	tbl_cursor_close(&c);
	return e;
}

enum err
tbl_open_segment_put(struct txn *tx, const struct open_row *row)
{
	const uint64_t fields[FIELDS] = {row->first, row->bytes_before,
	    row->events_before, row->events, row->tail_bytes, row->tail_first,
	    row->records.n};
	unsigned char key[VARINT_MOST], number[VARINT_MOST];
	struct buf value = {0};
	size_t i;
	enum err e;

	assert(row->first <= row->last && row->records.n > 0);
	buf_reserve(&value, MAX_HEAD_BYTES + row->records.n);
	for (i = 0; i < FIELDS; i++)
		buf_add_slice(&value, tbl_number(number, fields[i]));
	buf_add_slice(&value, row->records);
	if ((e = buf_error(&value)) == ERR_OK)
		e = tbl_put(tx, TABLE_OPEN_SEGMENT, tbl_number(key, row->last),
		    buf_slice(&value));
	buf_fini(&value);
	return e == ERR_OK ? tbl_block_ids_put(tx, row) : e;
}

enum err
tbl_open_segment_delete(struct txn *tx, uint64_t last)
{
	unsigned char key[VARINT_MOST];
	const enum err e =
	    tbl_delete(tx, TABLE_OPEN_SEGMENT, tbl_number(key, last));

	return e == ERR_OK ? tbl_block_ids_delete(tx, last) : e;
}
