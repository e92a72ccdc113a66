#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"

/* What is left after full blocks is packed too, if it is at least this long. */
#define MIN_REST_BYTES (BLOCK_BYTES / 2)

struct new_block {
	struct open_row row; /* its records are the plain ones */
	struct buf packed;
	enum err error;
};

struct block_writer {
	struct txn *tx;
	bool is_cached;
	struct open_row next; /* all but last, events and records are known */
	struct slice rest;    /* of the new records */
	struct buf tail;      /* its records, and those that complete a block */
	struct buf tail_keys; /* the last position of each of its rows */
	struct buf blocks;    /* each a struct new_block */
	atomic_size_t taken;  /* so many are packed, or being packed */
	struct background_task packing;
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

static size_t
count_blocks(const struct block_writer *w)
{
	return w->blocks.n / sizeof(struct new_block);
}

static struct new_block *
block_at(const struct block_writer *w, size_t i)
{
	return (struct new_block *)(void *)w->blocks.p + i;
}

static enum err
plan_block(struct block_writer *w, struct slice records)
{
	struct new_block b = {.row = {.first = w->next.first,
				  .events_before = w->next.events_before,
				  .records = records}};
	enum err e = count_records(&b.row, records);

	buf_add(&w->blocks, &b, sizeof(b));
	w->next.first = b.row.last + 1;
	w->next.events_before += b.row.events;
	w->next.tail_bytes = w->next.tail_first = 0;
	return e == ERR_OK ? buf_error(&w->blocks) : e;
}

/* Consume the records that complete a block which has so many bytes. */
static struct slice
cut_block(struct block_writer *w, size_t bytes)
{
	const char *start = w->rest.p;
	struct block_fill fill = {.bytes = bytes};
	struct slice after = w->rest;
	struct block_record r;

	while (block_next(&after, &r) && block_takes(fill, &r)) {
		fill.bytes += w->rest.n - after.n;
		fill.stream_id = r.stream_id;
		w->rest = after;
	}
	return slice(start, (size_t)(w->rest.p - start));
}

static enum err
read_tail(struct block_writer *w)
{
	uint64_t position = w->next.tail_first;
	struct buf value = {0};
	struct open_row row;
	enum err e = ERR_OK;

	for (; position < w->next.first; position = row.last + 1) {
		e = tbl_open_segment_find(w->tx, position, &row, &value);
		if (e == ERR_NO_EVENT || (e == ERR_OK && row.tail_bytes == 0))
			e = ERR_CORRUPT;
		if (e != ERR_OK)
			break;
		buf_add_slice(&w->tail, row.records);
		buf_add(&w->tail_keys, &row.last, sizeof(row.last));
	}
	buf_fini(&value);
	return e == ERR_OK ? buf_error(&w->tail_keys) : e;
}

static enum err
plan_tail(struct block_writer *w)
{
	enum err e = read_tail(w);

	buf_add_slice(&w->tail, cut_block(w, w->tail.n));
	w->next.first = w->next.tail_first;
	if (e == ERR_OK && (e = buf_error(&w->tail)) == ERR_OK)
		e = plan_block(w, buf_slice(&w->tail));
	return e;
}

static enum err
plan_blocks(struct block_writer *w)
{
	enum err e = w->next.tail_bytes > 0 ? plan_tail(w) : ERR_OK;

	while (e == ERR_OK && w->rest.n >= MIN_REST_BYTES)
		e = plan_block(w, cut_block(w, 0));
	return e;
}

static void
cache_block(const struct new_block *b)
{
	const struct block_key key = {
	    b->row.first, b->row.last, block_digest(buf_slice(&b->packed))};
	struct cached_block *cached = block_cache_add(&key, b->row.records, 0);

	block_cache_release(&cached);
}

/* Two threads may share this work. */
static void
pack_blocks(void *arg)
{
	struct block_writer *w = arg;
	struct new_block *b;
	size_t i;

	while ((i = atomic_fetch_add(&w->taken, 1)) < count_blocks(w)) {
		b = block_at(w, i);
		b->error = block_pack(&b->packed, b->row.records);
		if (b->error == ERR_OK && w->is_cached)
			cache_block(b);
	}
}

static struct block_writer *
new_writer(struct txn *tx, struct slice records)
{
	struct block_writer *w = xcalloc(1, sizeof(*w));

	w->tx = tx;
	w->rest = records;
	w->packing = (struct background_task){.run = pack_blocks, .arg = w};
	return w;
}

/* To wake a thread takes about as long as to pack one block. */
enum err
block_writer_begin(struct block_writer **wp, struct txn *tx,
    struct slice records, bool is_cached)
{
	struct block_writer *w = *wp = new_writer(tx, records);
	struct block_record first;
	enum err e = find_end(w);

	w->is_cached = is_cached;
	if (e != ERR_OK)
		return e;
	if (!block_next(&records, &first))
		return ERR_CORRUPT;
	if (block_record_position(&first) < w->next.first)
		return ERR_TAKEN;
	if (w->next.tail_bytes + w->rest.n >= BLOCK_BYTES &&
	    (e = plan_blocks(w)) == ERR_OK && count_blocks(w) > 1)
		background_task_offer(&w->packing);
	return e;
}

static enum err
put_block(struct block_writer *w, const struct new_block *b)
{
	struct open_row row = b->row;

	row.bytes_before = w->next.bytes_before;
	row.unpacked = b->row.records;
	row.records = buf_slice(&b->packed);
	w->next.bytes_before += b->packed.n;
	return b->error == ERR_OK ? tbl_open_segment_put(w->tx, &row)
				  : b->error;
}

/*
 * The block is there before the tail goes, and the tail goes from its end.  So
 * the first row that a reader finds from a position on always covers it.
 */
static enum err
delete_tail(const struct block_writer *w, const struct new_block *b)
{
	const uint64_t *last = (const void *)w->tail_keys.p;
	size_t i = w->tail_keys.n / sizeof(*last);
	enum err e = ERR_OK;

	while (e == ERR_OK && i-- > 0)
		if (last[i] != b->row.last)
			e = tbl_open_segment_delete(w->tx, last[i]);
	return e;
}

enum err
block_writer_finish(struct block_writer *w)
{
	enum err e = ERR_OK;
	size_t i;

	pack_blocks(w);
	background_task_wait(&w->packing);
	for (i = 0; i < count_blocks(w) && e == ERR_OK; i++)
		if ((e = put_block(w, block_at(w, i))) == ERR_OK && i == 0)
			e = delete_tail(w, block_at(w, i));
	return e == ERR_OK && w->rest.n > 0 ? add_to_tail(w) : e;
}

void
block_writer_list(const struct block_writer *w, struct buf *blocks)
{
	struct packed_block b;
	struct block_record r;
	struct slice rest;
	size_t i;

	for (i = 0; i < count_blocks(w); i++) {
		rest = b.records = block_at(w, i)->row.records;
		b.packed = buf_slice(&block_at(w, i)->packed);
		b.first = block_next(&rest, &r) ? block_record_position(&r) : 0;
		buf_add(blocks, &b, sizeof(b));
	}
}

void
block_writer_free(struct block_writer **wp)
{
	struct block_writer *w = *wp;
	size_t i;

	if (w == NULL)
		return;
	atomic_store(&w->taken, count_blocks(w));
	background_task_wait(&w->packing);
	for (i = 0; i < count_blocks(w); i++)
		buf_fini(&block_at(w, i)->packed);
	buf_fini(&w->blocks);
	buf_fini(&w->tail);
	buf_fini(&w->tail_keys);
	free(w);
	*wp = NULL;
}

enum err
block_writer_seal(struct txn *tx)
{
	struct block_writer *w = new_writer(tx, slice("", 0));
	enum err e = find_end(w);

	if (e == ERR_OK && (e = plan_blocks(w)) == ERR_OK)
		e = block_writer_finish(w);
	block_writer_free(&w);
	return e;
}

static enum err
delete_rows(struct txn *tx)
{
	struct open_row row;
	enum err e;

	while ((e = tbl_open_segment_last(tx, &row)) == ERR_OK)
		if ((e = tbl_open_segment_delete(tx, row.last)) != ERR_OK)
			return e;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
block_writer_truncate(struct txn *tx)
{
	enum err e;

	atomic_fetch_add(&tx->env->shared->truncations, 1);
	if ((e = delete_rows(tx)) == ERR_OK)
		e = tbl_segments_clear(tx);
	block_reader_invalidate(tx->env);
	return e;
}

enum err
block_writer_replace(struct txn *tx, const struct segment *s)
{
	enum err e;

	atomic_fetch_add(&tx->env->shared->truncations, 1);
	e = tbl_segments_put(tx, s);
	return e == ERR_OK ? delete_rows(tx) : e;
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
