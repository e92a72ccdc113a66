#include "config.h"

#include "store/bdb/continuous_backup/packed_rows.h"
#include "store/bdb/write_set.h"
#include "store/events/event_record.h"

static bool
is_row_of(const struct written_row *row, const struct block_record *r)
{
	unsigned char key[EVENT_KEY_MOST];
	const size_t n = event_key_put(key, r->stream_id, r->number);

	return !row->is_delete && slice_eq(row->key, slice(key, n)) &&
	       slice_eq(row->value, r->event);
}

/* How many records there are, if the next rows of events are those; else 0. */
static size_t
match_records(struct slice rows, struct slice records)
{
	struct written_row row;
	struct block_record r;
	size_t n = 0;

	while (records.n > 0 && write_set_next(&rows, &row)) {
		if (row.table != WRITE_SET_EVENTS)
			continue;
		if (!block_next(&records, &r) || !is_row_of(&row, &r))
			return 0;
		n++;
	}
	return records.n == 0 ? n : 0;
}

static bool
begins_before(const struct packed_block *b, const struct written_row *row)
{
	const struct block_record r = {.event = row->value};

	return r.event.n >= EVENT_LEAST_HEAD &&
	       b->first < block_record_position(&r);
}

void
packed_rows_pack(struct buf *out, struct slice rows,
    const struct packed_block *blocks, size_t n)
{
	size_t covered = 0; /* rows that the last block still stands for */
	size_t i = 0;
	struct written_row row;
	struct slice rest;
	bool is_event;

	for (rest = rows; write_set_next(&rest, &row); rows = rest) {
		is_event = row.table == WRITE_SET_EVENTS;
		while (is_event && i < n && begins_before(&blocks[i], &row))
			i++;
		if (is_event && covered == 0 && i < n &&
		    (covered = match_records(rows, blocks[i].records)) > 0)
			write_set_put(out, WRITE_SET_EVENTS, slice_str(""),
			    blocks[i].packed);
		if (is_event && covered > 0)
			covered--;
		else if (row.table != WRITE_SET_ALL)
			buf_add(out, rows.p, rows.n - rest.n);
	}
}

static enum err
add_event_rows(struct buf *out, struct slice records)
{
	unsigned char key[EVENT_KEY_MOST];
	struct block_record r;

	while (block_next(&records, &r))
		write_set_put(out, WRITE_SET_EVENTS,
		    slice(key, event_key_put(key, r.stream_id, r.number)),
		    r.event);
	return records.n == 0 ? buf_error(out) : ERR_CORRUPT;
}

enum err
packed_rows_unpack(struct buf *out, struct slice packed)
{
	struct buf records = {0};
	struct slice rest = packed;
	struct written_row row;
	enum err e = ERR_OK;

	for (; e == ERR_OK && write_set_next(&rest, &row); packed = rest)
		if (row.table != WRITE_SET_EVENTS || row.key.n > 0)
			buf_add(out, packed.p, packed.n - rest.n);
		else if ((e = block_unpack(&records, row.value)) == ERR_OK)
			e = add_event_rows(out, buf_slice(&records));
	buf_fini_part(&records, out);
	if (e != ERR_OK)
		return e;
	return rest.n == 0 ? buf_error(out) : ERR_CORRUPT;
}
