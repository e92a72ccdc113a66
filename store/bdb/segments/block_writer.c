#include "config.h"

#include <assert.h>

#include "store/bdb/handles.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"

/* A longer event has a block of its own, or its neighbours would be slow. */
#define MAX_SHARED_BYTES (4 * BLOCK_BYTES)

/* What is left after full blocks is packed too, if it is at least this long. */
#define MIN_REST_BYTES (BLOCK_BYTES / 2)

struct block_writer {
	struct txn *tx;
	struct open_row next; /* all but last, events and records are known */
	struct slice rest;    /* of the new records */
	struct buf block, packed;
};

static enum err
find_end(struct block_writer *w)
{
	struct open_row last;
	enum err e = tbl_open_segment_last(w->tx, &last);

	if (e == ERR_NO_EVENT)
		return tbl_segments_end(w->tx, &w->next.first);
	if (e != ERR_OK)
		return e;
	w->next = last;
	w->next.first = last.last + 1;
	if (last.tail_bytes == 0) {
		w->next.bytes_before += last.bytes;
		w->next.events_before += last.events;
	}
	return ERR_OK;
}

static enum err
count_records(struct open_row *row, struct slice records)
{
	struct block_record r;

	for (row->events = 0; block_next(&records, &r); row->events++)
		row->last = block_record_position(&r);
	return row->events > 0 && records.n == 0 ? ERR_OK : ERR_CORRUPT;
}

static enum err
add_to_tail(struct block_writer *w)
{
	struct open_row *row = &w->next;
	enum err e = count_records(row, w->rest);

	if (row->tail_bytes == 0)
		row->tail_first = row->first;
	row->tail_bytes += w->rest.n;
	row->records = w->rest;
	return e == ERR_OK ? tbl_open_segment_put(w->tx, row) : e;
}

static enum err
put_block(struct block_writer *w, struct slice records)
{
	struct open_row *row = &w->next;
	enum err e;

	buf_reset(&w->packed);
	if ((e = count_records(row, records)) != ERR_OK ||
	    (e = block_pack(&w->packed, records)) != ERR_OK)
		return e;
	row->tail_bytes = row->tail_first = 0;
	row->records = buf_slice(&w->packed);
	e = tbl_open_segment_put(w->tx, row);
	row->first = row->last + 1;
	row->bytes_before += w->packed.n;
	row->events_before += row->events;
	return e;
}

/* Consume the records that complete a block which has so many bytes. */
static struct slice
cut_block(struct block_writer *w, size_t bytes)
{
	const char *start = w->rest.p;
	struct slice after = w->rest;
	struct block_record r;

	while (bytes < BLOCK_BYTES && block_next(&after, &r) &&
	       (bytes == 0 || r.event.n <= MAX_SHARED_BYTES)) {
		bytes += w->rest.n - after.n;
		w->rest = after;
	}
	return slice(start, (size_t)(w->rest.p - start));
}

/* Put the tail's records in w->block, and the keys of its rows in a buf. */
static enum err
read_tail(struct block_writer *w, struct buf *keys)
{
	uint64_t position = w->next.tail_first;
	struct open_row row;
	enum err e;

	for (; position < w->next.first; position = row.last + 1) {
		e = tbl_open_segment_find(w->tx, position, &row, &w->packed);
		if (e != ERR_OK || row.tail_bytes == 0)
			return e == ERR_OK || e == ERR_NO_EVENT ? ERR_CORRUPT
								: e;
		buf_add_slice(&w->block, row.records);
		buf_add(keys, &row.last, sizeof(row.last));
	}
	return buf_error(keys);
}

/*
 * The block is there before the tail goes, and the tail goes from its end.  So
 * the first row that a reader finds from a position on always covers it.
 */
static enum err
pack_tail(struct block_writer *w)
{
	struct buf keys = {0};
	const uint64_t *last;
	enum err e = read_tail(w, &keys);
	size_t i;

	buf_add_slice(&w->block, cut_block(w, w->block.n));
	w->next.first = w->next.tail_first;
	if (e == ERR_OK && (e = buf_error(&w->block)) == ERR_OK)
		e = put_block(w, buf_slice(&w->block));
	last = (const void *)keys.p;
	for (i = keys.n / sizeof(*last); e == ERR_OK && i-- > 0;)
		if (last[i] != w->next.last)
			e = tbl_open_segment_delete(w->tx, last[i]);
	buf_fini(&keys);
	return e;
}

static enum err
write_blocks(struct block_writer *w)
{
	enum err e = w->next.tail_bytes > 0 ? pack_tail(w) : ERR_OK;

	while (e == ERR_OK && w->rest.n >= MIN_REST_BYTES)
		e = put_block(w, cut_block(w, 0));
	if (e == ERR_OK && w->rest.n > 0)
		e = add_to_tail(w);
	buf_fini(&w->block);
	buf_fini(&w->packed);
	return e;
}

enum err
block_writer_append(struct txn *tx, struct slice records)
{
	struct block_writer w = {.tx = tx, .rest = records};
	struct block_record first;
	enum err e = find_end(&w);

	if (e != ERR_OK)
		return e;
	if (!block_next(&records, &first))
		return ERR_CORRUPT;
	if (block_record_position(&first) < w.next.first)
		return ERR_TAKEN;
	return w.next.tail_bytes + w.rest.n < BLOCK_BYTES ? add_to_tail(&w)
							  : write_blocks(&w);
}

enum err
block_writer_seal(struct txn *tx)
{
	struct block_writer w = {.tx = tx, .rest = slice("", 0)};
	enum err e = find_end(&w);

	return e == ERR_OK ? write_blocks(&w) : e;
}

enum err
block_writer_truncate(struct txn *tx)
{
	struct open_row row;
	enum err e;

	atomic_fetch_add(&tx->env->shared->truncations, 1);
	while ((e = tbl_open_segment_last(tx, &row)) == ERR_OK)
		if ((e = tbl_open_segment_delete(tx, row.last)) != ERR_OK)
			return e;
	if (e == ERR_NO_EVENT)
		e = tbl_segments_clear(tx);
	block_reader_invalidate(tx->env);
	return e;
}

uint64_t
block_writer_truncations(struct env *env)
{
	uint64_t n;

	env_pin(env);
	n = atomic_load(&env->shared->truncations);
	env_unpin(env);
	return n;
}
