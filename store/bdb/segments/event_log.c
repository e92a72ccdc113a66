#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "store/bdb/env.h"
#include "store/bdb/isolation.h"
#include "store/bdb/overlay.h"
#include "store/bdb/segments/block_cache.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/segments/chunk_cache.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/segments/open_files.h"
#include "store/bdb/segments/read_ahead.h"
#include "store/bdb/segments/segment_loader.h"
#include "store/bdb/tables/segments.h"

/* More than a pipelined write has: it is aborted, and should pack nothing. */
#define MAX_PENDING_BYTES (4 * TXN_MAX_PENDING_BYTES)

#define NO_REMOVAL UINT64_MAX

/* So many steps from a block to the next show that a walk will go on. */
#define LONG_WALK 5

/* Blocks that a write has fetched besides the one that it has failed on. */
#define MAX_FETCHED_ALSO 64

/* A transaction's place in the log. */
struct event_log {
	struct buf pending; /* records that are still to be written */
	uint64_t pending_last;
	struct block_writer *writer;   /* that has begun with them; or NULL */
	struct block_writer *flushed;  /* it points into pending; or NULL */
	struct segment_loader *loader; /* takes them instead; or NULL */
	bool has_removed;              /* events, since the last append */
	struct buf gone; /* positions whose removals are still to be written */

	/* The block that was read last, and where to go on in it. */
	bool has_block;
	struct stored_block block;
	struct cached_block *cached; /* NULL: its records are in unpacked */
	struct buf unpacked;
	struct slice records, rest;
	uint64_t rest_from; /* the records before the rest are below it */
	size_t steps;       /* of the walk that has led there: block_cache.h */

	/* The first removal from a position on.  None is known if from > at. */
	uint64_t removal_from, removal_at;
	struct buf replacement;

	unsigned int fetched_also;
};

/* The snapshot comes first, so that no block in use is older than it. */
static enum err
enter_log(struct txn *tx, struct event_log **log)
{
	if (tx->event_log == NULL) {
		tx->event_log = xcalloc(1, sizeof(*tx->event_log));
		tx->event_log->removal_from = 1;
	}
	*log = tx->event_log;
	return isolation_enter(tx);
}

static void
drop_block(struct event_log *log)
{
	block_cache_release(&log->cached);
	log->has_block = false;
}

void
event_log_forget(struct txn *tx)
{
	struct event_log *log = tx->event_log;

	if (log == NULL)
		return;
	drop_block(log);
	segment_loader_free(&log->loader);
	block_writer_free(&log->writer);
	block_writer_free(&log->flushed);
	buf_fini(&log->pending);
	buf_fini(&log->gone);
	buf_fini(&log->block.bytes);
	buf_fini(&log->unpacked);
	buf_fini(&log->replacement);
	free(log);
	tx->event_log = NULL;
}

/* A pipelined write is aborted, so it packs nothing. */
enum err
event_log_begin_flush(struct txn *tx)
{
	struct event_log *log = tx->event_log;
	enum err e;

	if (log == NULL || log->pending.n == 0 || log->writer != NULL ||
	    (tx->overlay != NULL && !overlay_is_group(tx)))
		return ERR_OK;
	e = block_writer_begin(
	    &log->writer, tx, buf_slice(&log->pending), true);
	if (e != ERR_OK)
		block_writer_free(&log->writer);
	return e;
}

static int
compare_positions(const void *first, const void *second)
{
	const uint64_t a = *(const uint64_t *)first,
		       b = *(const uint64_t *)second;

	return (a > b) - (a < b);
}

/* Events are removed by stream, but their rows go in the order of keys. */
static enum err
write_removals(struct txn *tx, struct event_log *log)
{
	uint64_t *positions = (void *)log->gone.p;
	const size_t n = log->gone.n / sizeof(*positions);
	enum err e = buf_error(&log->gone);

	if (e != ERR_OK || n == 0)
		return e;
	qsort(positions, n, sizeof(*positions), compare_positions);
	e = tbl_segments_put_removals(tx, positions, n);
	buf_reset(&log->gone);
	return e;
}

enum err
event_log_flush(struct txn *tx)
{
	struct event_log *log = tx->event_log;
	enum err e;

	if (log == NULL)
		return ERR_OK;
	if ((e = write_removals(tx, log)) != ERR_OK || log->pending.n == 0)
		return e;
	if (log->writer == NULL)
		e = block_writer_begin(
		    &log->writer, tx, buf_slice(&log->pending), false);
	if (e == ERR_OK && (e = block_writer_finish(log->writer)) == ERR_OK) {
		assert(log->flushed == NULL);
		log->flushed = log->writer;
		log->writer = NULL;
	}
	block_writer_free(&log->writer);
	buf_reset(&log->pending);
	return e;
}

void
event_log_list_flushed(const struct txn *tx, struct buf *blocks)
{
	if (tx->event_log != NULL && tx->event_log->flushed != NULL)
		block_writer_list(tx->event_log->flushed, blocks);
}

enum err
event_log_begin_segment(struct txn *tx)
{
	struct event_log *log;
	const enum err e = enter_log(tx, &log);

	assert(
	    tx->writes == NULL && log->pending.n == 0 && log->loader == NULL);
	return e == ERR_OK ? segment_loader_new(&log->loader, tx) : e;
}

enum err
event_log_finish_segment(struct txn *tx)
{
	const struct event_log *log = tx->event_log;

	return log == NULL || log->loader == NULL
		   ? ERR_OK
		   : segment_loader_finish(log->loader);
}

static void
forget_removals(struct event_log *log)
{
	log->removal_from = 1;
	log->removal_at = 0;
}

/* Positions are used again only if the transaction has removed every event. */
static enum err
truncate_if_empty(struct txn *tx, struct event_log *log, uint64_t position)
{
	struct block_record left;
	uint64_t end;
	enum err e;

	log->has_removed = false;
	if ((e = event_log_flush(tx)) != ERR_OK ||
	    (e = block_reader_end(tx, &end)) != ERR_OK || position >= end)
		return e;
	if ((e = event_log_next(tx, 0, &left)) != ERR_NO_EVENT)
		return e == ERR_OK ? ERR_TAKEN : e;
	drop_block(log);
	forget_removals(log);
	return block_writer_truncate(tx);
}

enum err
event_log_append(struct txn *tx, const struct block_record *r)
{
	const uint64_t position = block_record_position(r);
	struct event_log *log;
	enum err e = enter_log(tx, &log);

	assert(tx->kind != TXN_READ && log->writer == NULL);
	if (e != ERR_OK || (log->has_removed && (e = truncate_if_empty(tx, log,
						     position)) != ERR_OK))
		return e;
	if (log->loader != NULL)
		return segment_loader_add(log->loader, r);
	if (log->pending.n > 0 && position <= log->pending_last)
		return ERR_TAKEN;
	block_writer_free(&log->flushed);
	block_add(&log->pending, r);
	log->pending_last = position;
	if ((e = buf_error(&log->pending)) != ERR_OK)
		return e;
	return log->pending.n < MAX_PENDING_BYTES ? ERR_OK
						  : event_log_flush(tx);
}

static enum err
put_replacement(struct txn *tx, uint64_t position, const struct block_record *r)
{
	struct buf value = {0};
	enum err e;

	block_add(&value, r);
	if ((e = buf_error(&value)) == ERR_OK)
		e = tbl_segments_put_removal(tx, position, buf_slice(&value));
	buf_fini(&value);
	return e;
}

enum err
event_log_remove(
    struct txn *tx, uint64_t position, const struct block_record *replacement)
{
	struct event_log *log;
	enum err e = enter_log(tx, &log);

	forget_removals(log);
	log->has_removed = true;
	if (e != ERR_OK)
		return e;
	if (replacement != NULL)
		return (e = write_removals(tx, log)) == ERR_OK
			   ? put_replacement(tx, position, replacement)
			   : e;
	buf_add(&log->gone, &position, sizeof(position));
	return buf_error(&log->gone);
}

/* *cached is NULL if the cache lacks the packed block. */
static enum err
find_cached(
    struct txn *tx, struct stored_block *b, struct cached_block **cached)
{
	enum err e;

	if ((*cached = block_cache_find(&b->key)) != NULL || b->file == NULL ||
	    (read_ahead_await(b->key.first) &&
		(*cached = block_cache_find(&b->key)) != NULL))
		return ERR_OK;
	if ((e = block_reader_read(tx, b)) == ERR_OK)
		*cached =
		    block_cache_find_moved(&b->key, block_digest(b->stored));
	return e;
}

static enum err
unpack_block(struct txn *tx, struct event_log *log)
{
	struct stored_block *b = &log->block;
	enum err e = b->is_packed ? find_cached(tx, b, &log->cached) : ERR_OK;

	if (e == ERR_OK && log->cached == NULL &&
	    (e = block_reader_unpack(tx, b, &log->unpacked)) == ERR_OK &&
	    b->is_packed && (log->steps > 0 || block_cache_wants(&b->key)))
		log->cached =
		    block_cache_add(&b->key, buf_slice(&log->unpacked),
			log->steps > 0 ? b->key.last + 1 : 0);
	log->records = log->cached != NULL ? block_cache_records(log->cached)
					   : buf_slice(&log->unpacked);
	return e;
}

/*
 * A long read takes a transaction for each page.  The transient block that it
 * begins with is where the one before it ended.  A block that was read ahead
 * shows such a walk too.
 */
static void
look_ahead(struct event_log *log, bool is_forward)
{
	uint64_t walk_end;

	if (log->cached == NULL)
		return;
	walk_end = block_cache_walk_end(log->cached);
	if (log->steps < LONG_WALK &&
	    walk_end > (log->steps == 0 ? 0 : log->block.key.last + 1))
		log->steps = LONG_WALK;
	else if (log->steps >= LONG_WALK && is_forward &&
		 log->block.file != NULL)
		read_ahead_start(
		    log->block.file, MAX(walk_end, log->block.key.last + 1));
}

static bool
is_pending(const struct event_log *log, uint64_t position)
{
	struct slice rest = buf_slice(&log->pending);
	struct block_record first;

	return block_next(&rest, &first) &&
	       position >= block_record_position(&first);
}

static enum err
find_block(struct txn *tx, struct event_log *log, uint64_t position)
{
	enum err e = is_pending(log, position) ? event_log_flush(tx) : ERR_OK;

	if (e == ERR_OK && (e = segment_loader_find(log->loader, position,
				&log->block)) == ERR_NO_EVENT)
		e = block_reader_find(tx, position, &log->block);
	if (e == ERR_NO_EVENT && log->pending.n > 0 &&
	    (e = event_log_flush(tx)) == ERR_OK)
		e = block_reader_find(tx, position, &log->block);
	return e;
}

/* A step to a neighbouring block begins a walk, or continues it. */
static void
count_step(struct event_log *log, const struct block_key *from)
{
	const struct block_key *to = &log->block.key;

	if (!log->has_block ||
	    (to->first != from->last + 1 && to->last + 1 != from->first)) {
		log->steps = 0;
		return;
	}
	log->steps++;
	if (log->cached != NULL)
		block_cache_pass(log->cached);
}

/* Go to the block that covers a position.  ERR_NO_EVENT: there is none yet. */
static enum err
load_block(struct txn *tx, struct event_log *log, uint64_t position)
{
	const struct block_key *key = &log->block.key, before = *key;
	enum err e;

	if (log->has_block && position >= key->first && position <= key->last)
		return ERR_OK;
	do {
		if ((e = find_block(tx, log, position)) == ERR_OK)
			count_step(log, &before);
		drop_block(log);
		if (e != ERR_OK)
			return e;
		if ((e = unpack_block(tx, log)) == ERR_OK)
			look_ahead(log, key->first > before.first);
		block_reader_release(&log->block);
	} while (e != ERR_OK && block_reader_is_stale(tx, &log->block));
	log->has_block = e == ERR_OK;
	log->rest = log->records;
	if (log->cached != NULL)
		log->rest = block_cache_records_near(log->cached, position);
	log->rest_from = position;
	return e;
}

/* The block's first record from a position on.  ERR_NO_EVENT: it has none. */
static enum err
seek_forward(struct event_log *log, uint64_t from, struct block_record *r)
{
	struct slice at;

	if (from < log->rest_from)
		log->rest = log->records;
	log->rest_from = from;
	for (at = log->rest; block_next(&at, r); log->rest = at)
		if (block_record_position(r) >= from)
			return ERR_OK;
	return at.n == 0 ? ERR_NO_EVENT : ERR_CORRUPT;
}

/* Its last record up to a position.  ERR_NO_EVENT: it has none. */
static enum err
seek_back(struct event_log *log, uint64_t last, struct block_record *r)
{
	struct slice at = log->records;
	struct block_record next;
	enum err e = ERR_NO_EVENT;

	while (block_next(&at, &next)) {
		if (block_record_position(&next) > last)
			return e;
		*r = next;
		e = ERR_OK;
	}
	return at.n == 0 ? e : ERR_CORRUPT;
}

static bool
knows_removal(const struct event_log *log, uint64_t position)
{
	return position >= log->removal_from && position <= log->removal_at;
}

static enum err
find_removal(struct txn *tx, struct event_log *log, uint64_t from)
{
	uint64_t at = from;
	enum err e = write_removals(tx, log);

	if (e == ERR_OK)
		e = tbl_segments_next_removal(tx, &at, &log->replacement);
	if (e != ERR_OK && e != ERR_NO_EVENT) {
		forget_removals(log);
		return e;
	}
	log->removal_from = from;
	log->removal_at = e == ERR_OK ? at : NO_REMOVAL;
	return ERR_OK;
}

/*
 * Apply the removal of a record of the block, if there is one.  ERR_NO_EVENT:
 * the event is gone.  ERR_BEHIND: look for it again.  A removal is deleted once
 * a new segment has taken it in, so it says nothing of an older one.
 */
static enum err
apply_removal(struct txn *tx, struct event_log *log, struct block_record *r)
{
	const uint64_t position = block_record_position(r);
	struct slice rest;
	enum err e = ERR_OK;

	if (!knows_removal(log, position)) {
		if (position < log->removal_from)
			e = find_removal(tx, log, log->block.key.first);
		if (e == ERR_OK && !knows_removal(log, position))
			e = find_removal(tx, log, position);
		if (e != ERR_OK)
			return e;
		if (block_reader_is_stale(tx, &log->block)) {
			drop_block(log);
			return ERR_BEHIND;
		}
	}
	if (position != log->removal_at)
		return ERR_OK;
	if ((rest = buf_slice(&log->replacement)).n == 0)
		return ERR_NO_EVENT;
	return block_next(&rest, r) && block_record_position(r) == position
		   ? ERR_OK
		   : ERR_CORRUPT;
}

/* The first event from one position to another, both included. */
static enum err
find_first(struct txn *tx, uint64_t from, uint64_t last, struct block_record *r)
{
	struct event_log *log;
	enum err e = enter_log(tx, &log);

	while (e == ERR_OK && from <= last &&
	       (e = load_block(tx, log, from)) == ERR_OK) {
		if ((e = seek_forward(log, from, r)) == ERR_NO_EVENT) {
			from = log->block.key.last + 1;
		} else if (e != ERR_OK) {
			return e;
		} else if ((from = block_record_position(r)) > last) {
			return ERR_NO_EVENT;
		} else if ((e = apply_removal(tx, log, r)) == ERR_NO_EVENT) {
			from++;
		} else if (e != ERR_BEHIND) {
			return e;
		}
		e = ERR_OK;
	}
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

void
event_log_do_without(struct txn *tx)
{
	assert(tx->lacks_chunk);
	tx->lacks_chunk = false;
	chunk_cache_withdraw_miss();
}

/* For an event whose block is offloaded.  ERR_DEADLOCK: it has no removal. */
static enum err
find_replacement(struct txn *tx, uint64_t position, struct block_record *r)
{
	struct event_log *log = tx->event_log;
	struct slice rest;

	if (find_removal(tx, log, position) != ERR_OK ||
	    log->removal_at != position)
		return ERR_DEADLOCK;
	event_log_do_without(tx);
	if ((rest = buf_slice(&log->replacement)).n == 0)
		return ERR_NO_EVENT;
	return block_next(&rest, r) && block_record_position(r) == position
		   ? ERR_OK
		   : ERR_CORRUPT;
}

/* The block is offloaded.  ERR_DEADLOCK: its stub lacks the event too. */
static enum err
find_resident(struct txn *tx, uint64_t position, struct block_record *r)
{
	struct event_log *log = tx->event_log;
	enum err e = block_reader_find(tx, position, &log->block);

	assert(!log->has_block);
	if (e != ERR_OK || log->block.file == NULL)
		return ERR_DEADLOCK;
	e = segment_file_read_residents(
	    log->block.file->file, position, &log->unpacked);
	block_reader_release(&log->block);
	log->records = buf_slice(&log->unpacked);
	if (e != ERR_OK || seek_back(log, position, r) != ERR_OK ||
	    block_record_position(r) != position)
		return find_replacement(tx, position, r);
	event_log_do_without(tx);
	e = apply_removal(tx, log, r);
	return e == ERR_BEHIND ? ERR_DEADLOCK : e;
}

enum err
event_log_get(struct txn *tx, uint64_t position, struct block_record *r)
{
	const enum err e = find_first(tx, position, position, r);

	return e == ERR_DEADLOCK && tx->lacks_chunk
		   ? find_resident(tx, position, r)
		   : e;
}

enum err
event_log_next(struct txn *tx, uint64_t from, struct block_record *r)
{
	return find_first(tx, from, UINT64_MAX, r);
}

/* Go to the block of the last position below *end, which is lowered to it. */
static enum err
load_block_below(struct txn *tx, struct event_log *log, uint64_t *end)
{
	uint64_t log_end;
	enum err e = ERR_NO_EVENT;

	while (*end > 0 &&
	       (e = load_block(tx, log, *end - 1)) == ERR_NO_EVENT &&
	       (e = block_reader_end(tx, &log_end)) == ERR_OK)
		*end = MIN(*end, MAX(log_end, segment_loader_end(log->loader)));
	return e == ERR_OK && *end == 0 ? ERR_NO_EVENT : e;
}

enum err
event_log_previous(struct txn *tx, uint64_t end, struct block_record *r)
{
	struct event_log *log;
	enum err e = enter_log(tx, &log);

	while (e == ERR_OK && (e = load_block_below(tx, log, &end)) == ERR_OK) {
		if ((e = seek_back(log, end - 1, r)) == ERR_NO_EVENT) {
			end = log->block.key.first;
		} else if (e != ERR_OK) {
			return e;
		} else if ((end = block_record_position(r) + 1,
			       e = apply_removal(tx, log, r)) == ERR_NO_EVENT) {
			end--;
		} else if (e != ERR_BEHIND) {
			return e;
		}
		e = ERR_OK;
	}
	return e;
}

enum err
event_log_get_local(struct txn *tx, uint64_t position, struct block_record *r)
{
	const enum err e = event_log_get(tx, position, r);

	if (e == ERR_OK || !tx->lacks_chunk)
		return e;
	event_log_do_without(tx);
	return ERR_NO_EVENT;
}

enum err
event_log_describe_offloaded(
    struct txn *tx, uint64_t position, struct offloaded_event *out)
{
	struct stored_block b = {0};
	enum err e = block_reader_find(tx, position, &b);

	assert(tx->lacks_chunk);
	if (e == ERR_OK && b.file != NULL)
		*out = (struct offloaded_event){b.file->segment.min_time,
		    b.file->segment.max_time,
		    !segment_file_keeps_erased(b.file->file)};
	else if (e == ERR_OK || e == ERR_NO_EVENT)
		e = ERR_DEADLOCK; /* its segment was replaced just now */
	block_reader_release(&b);
	buf_fini(&b.bytes);
	return e;
}

bool
event_log_may_be_derived(struct txn *tx, uint64_t position, uint64_t stream_id)
{
	struct stored_block b = {0};
	const bool may = block_reader_find(tx, position, &b) != ERR_OK ||
			 b.file == NULL ||
			 segment_file_may_have_derived(b.file->file, stream_id);

	assert(tx->lacks_chunk);
	block_reader_release(&b);
	buf_fini(&b.bytes);
	return may;
}

/*
 * A read of the packed block notes it as missed, or has the thread hold it. The
 * writer's thread never waits, so it requests each miss before it notes the
 * next.
 */
bool
event_log_fetch_also(struct txn *tx, uint64_t position)
{
	struct stored_block *b = &tx->event_log->block;
	const bool is_write = tx->kind != TXN_READ;

	assert(tx->lacks_chunk);
	if (is_write ? tx->event_log->fetched_also == MAX_FETCHED_ALSO
		     : !chunk_cache_takes_misses())
		return false;
	if (position >= b->key.first && position <= b->key.last)
		return true;
	if (is_write) {
		tx->event_log->fetched_also++;
		chunk_cache_request(env_dir(tx->env), NULL);
	}
	drop_block(tx->event_log);
	if (block_reader_find(tx, position, b) != ERR_OK)
		return false;
	if (b->file != NULL && segment_file_is_stub(b->file->file))
		block_reader_read(tx, b);
	block_reader_release(b);
	tx->lacks_chunk = true;
	return true;
}
