#include "config.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "store/bdb/disk_space.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/segments/pack_queue.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"
#include "store/maintenance/pace.h"
#include "store/maintenance/rewrite.h"

/* At most, in one transaction, for which appends wait. */
#define REMOVALS_AT_ONCE 2048

/* Blocks in one transaction, whose end takes a mutex that the writer needs. */
#define READ_AT_ONCE       64
#define READ_AT_ONCE_BYTES ((uint64_t)256 << 10)

/* Shorter blocks are joined with their neighbours. */
#define MIN_COPIED_BYTES (BLOCK_BYTES / 2)

struct removal {
	uint64_t position;
	uint32_t bytes, hash; /* of its replacement */
};

struct source_block {
	struct stored_block stored;
	struct buf records;
};

struct copier {
	struct env *env;
	struct rewrite *rewrite;
	struct segment_writer *writer;
	struct pack_queue *output; /* in front of the writer */

	struct source_block blocks[READ_AT_ONCE];
	size_t nread, ncopied;
	uint64_t next;   /* the position after the copied ones */
	struct buf kept; /* records that wait for their block to fill */

	/* The next removals, each followed by its replacement. */
	struct buf queue;
	size_t queue_at, queued;
	uint64_t queue_from, queue_end; /* it has all that lie between */
};

static struct removal
describe_removal(uint64_t position, struct slice replacement)
{
	return (struct removal){
	    position, (uint32_t)replacement.n, slice_hash(replacement)};
}

/* A tbl_segments_removal_f. */
static enum err
queue_removal(void *arg, uint64_t position, struct slice replacement)
{
	const struct removal removal = describe_removal(position, replacement);
	struct copier *c = arg;

	if (position >= c->queue_end || c->queued++ == REMOVALS_AT_ONCE) {
		c->queue_end = MIN(c->queue_end, position);
		return ERR_NO_EVENT;
	}
	buf_add(&c->queue, &removal, sizeof(removal));
	buf_add_slice(&c->queue, replacement);
	return buf_error(&c->queue);
}

/*
 * A txn_body_f.  It takes the write lock, or it would see the removals of a
 * transaction that may yet abort, and those events would be lost.
 */
static enum err
fill_queue(struct txn *tx, void *arg)
{
	struct copier *c = arg;
	struct counters counters;
	enum err e = tbl_counters_get(tx, &counters);

	if (e != ERR_OK)
		return e;
	buf_reset(&c->queue);
	c->queue_at = c->queued = 0;
	c->queue_end = c->rewrite->segment.end;
	return tbl_segments_each_removal(tx, c->queue_from, queue_removal, c);
}

/*
 * Take in the removals up to a position.  ERR_OK: it has one itself, with this
 * replacement.  ERR_NO_EVENT: it has none.
 */
static enum err
take_removals(struct copier *c, uint64_t position, struct slice *replacement)
{
	struct removal removal;
	enum err e;

	for (;;) {
		if (c->queue_at == c->queue.n) {
			if (position < c->queue_end)
				return ERR_NO_EVENT;
			c->queue_from = c->queue_end;
			e = txn_run_once(
			    c->env, TXN_WRITE_LOCAL, fill_queue, c);
			if (e != ERR_OK)
				return e;
			continue;
		}
		memcpy(&removal, c->queue.p + c->queue_at, sizeof(removal));
		if (removal.position > position)
			return ERR_NO_EVENT;
		*replacement = slice(
		    c->queue.p + c->queue_at + sizeof(removal), removal.bytes);
		c->queue_at += sizeof(removal) + removal.bytes;
		buf_add(&c->rewrite->applied, &removal, sizeof(removal));
		if (removal.position == position)
			return ERR_OK;
	}
}

static enum err
write_kept(struct copier *c, size_t n)
{
	const struct slice records = slice(c->kept.p, n);
	enum err e = buf_error(&c->kept);

	if (e != ERR_OK || n == 0)
		return e;
	e = pack_queue_add(c->output, records, slice("", 0));
	/* A limit on the size needs an exact count of what is written. */
	if (e == ERR_OK && c->rewrite->max_bytes > 0)
		e = pack_queue_flush(c->output);
	memmove(c->kept.p, c->kept.p + n, c->kept.n - n);
	c->kept.n -= n;
	return e;
}

/* Add what is left of the block's records to those that are kept. */
static enum err
filter_block(struct copier *c, const struct source_block *b, bool *is_intact)
{
	struct slice rest = buf_slice(&b->records), replacement = {0};
	struct block_record r;
	uint64_t position;
	enum err e;

	for (*is_intact = true; block_next(&rest, &r);) {
		position = block_record_position(&r);
		if (position < b->stored.key.first ||
		    position > b->stored.key.last)
			return ERR_CORRUPT;
		e = take_removals(c, position, &replacement);
		if (e == ERR_NO_EVENT) {
			block_add(&c->kept, &r);
			continue;
		}
		if (e != ERR_OK)
			return e;
		*is_intact = false;
		buf_add_slice(&c->kept, replacement);
	}
	return rest.n == 0 ? buf_error(&c->kept) : ERR_CORRUPT;
}

static enum err
read_block(struct txn *tx, const struct rewrite *w, struct source_block *b)
{
	const struct block_key *key = &b->stored.key;
	enum err e = block_reader_find(tx, w->reached, &b->stored);

	if (e == ERR_OK &&
	    (key->first != w->reached || key->last >= w->segment.end))
		e = ERR_CORRUPT;
	if (e == ERR_OK)
		e = block_reader_unpack(tx, &b->stored, &b->records);
	block_reader_release(&b->stored);
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

static void
source_block_fini(struct source_block *b)
{
	buf_fini(&b->stored.bytes);
	buf_fini(&b->records);
}

/* A txn_body_f.  It reads little beyond a segment that max_bytes will end. */
static enum err
read_blocks(struct txn *tx, void *arg)
{
	struct copier *c = arg;
	struct rewrite *w = c->rewrite;
	const uint64_t enough =
	    w->max_bytes == 0
		? READ_AT_ONCE_BYTES
		: MIN(READ_AT_ONCE_BYTES, w->max_bytes / READ_AT_ONCE);
	struct source_block *b;
	uint64_t bytes = 0;
	enum err e;

	w->reached = c->next;
	c->nread = c->ncopied = 0;
	do {
		b = &c->blocks[c->nread++];
		if ((e = read_block(tx, w, b)) != ERR_OK)
			return e;
		w->reached = b->stored.key.last + 1;
		bytes += b->records.n;
	} while (c->nread < READ_AT_ONCE && bytes < enough &&
		 w->reached < w->segment.end);
	return ERR_OK;
}

static enum err
copy_block(struct copier *c, const struct source_block *b)
{
	const size_t waiting = c->kept.n;
	bool is_intact;
	enum err e = filter_block(c, b, &is_intact);

	if (e != ERR_OK)
		return e;
	c->next = b->stored.key.last + 1;
	if (!is_intact || !b->stored.is_packed ||
	    b->records.n < MIN_COPIED_BYTES)
		return c->kept.n < BLOCK_BYTES ? ERR_OK
					       : write_kept(c, c->kept.n);
	c->kept.n = waiting;
	if ((e = write_kept(c, waiting)) != ERR_OK)
		return e;
	return pack_queue_add(
	    c->output, buf_slice(&b->records), b->stored.stored);
}

/* The buffers of a long block are freed, or all might grow to its size. */
static enum err
copy_next(struct copier *c)
{
	struct source_block *b;
	enum err e;

	if (c->ncopied == c->nread &&
	    (e = txn_run_once(c->env, TXN_READ, read_blocks, c)) != ERR_OK)
		return e;
	b = &c->blocks[c->ncopied++];
	if ((e = copy_block(c, b)) != ERR_OK)
		c->rewrite->reached = c->next;
	if (b->records.n > READ_AT_ONCE_BYTES)
		source_block_fini(b);
	return e;
}

static enum err
copy_blocks(struct copier *c)
{
	struct rewrite *w = c->rewrite;
	struct slice unused;
	enum err e = ERR_OK;

	while (
	    e == ERR_OK && c->next < w->segment.end &&
	    (w->max_bytes == 0 || pack_queue_written(c->output) < w->max_bytes))
		e = w->proceed == NULL || w->proceed(w->arg) ? copy_next(c)
							     : ERR_UNAVAILABLE;
	if (e != ERR_OK || (e = write_kept(c, c->kept.n)) != ERR_OK ||
	    (e = pack_queue_flush(c->output)) != ERR_OK)
		return e;
	w->segment.end = c->next;
	/* Those of events that a rewrite dropped just before a crash. */
	e = take_removals(c, c->next - 1, &unused);
	return e == ERR_OK || e == ERR_NO_EVENT ? buf_error(&w->applied) : e;
}

enum err
rewrite_segment(struct env *env, struct rewrite *w)
{
	struct copier c = {.env = env,
	    .rewrite = w,
	    .next = w->segment.first,
	    .queue_end = w->segment.first};
	enum err e = segment_writer_new(&c.writer, env_dir(env));
	size_t i;

	assert(w->segment.first < w->segment.end);
	c.output = pack_queue_new(c.writer);
	if (e == ERR_OK && (e = copy_blocks(&c)) == ERR_OK)
		e = segment_writer_finish(c.writer, &w->segment);
	w->is_written = e == ERR_OK;
	pack_queue_free(&c.output);
	segment_writer_free(&c.writer);
	for (i = 0; i < READ_AT_ONCE; i++)
		source_block_fini(&c.blocks[i]);
	buf_fini(&c.kept);
	buf_fini(&c.queue);
	/* The blocks of a log that has started again only seem damaged. */
	return e == ERR_CORRUPT &&
		       w->truncations != block_writer_truncations(env)
		   ? ERR_BUSY
		   : e;
}

struct deletion {
	struct pace pace;
	uint64_t truncations;
	const struct removal *removals;
	size_t n;     /* that are left */
	size_t ndone; /* by the latest transaction */
	struct buf replacement;
};

/* A txn_body_f.  An erased event may have been scavenged since: that stays. */
static enum err
delete_removals(struct txn *tx, void *arg)
{
	struct deletion *d = arg;
	const struct removal *applied;
	struct removal now;
	enum err e = ERR_OK;

	if (d->truncations != block_writer_truncations(tx->env))
		return ERR_BUSY;
	d->ndone = 0;
	do {
		applied = &d->removals[d->ndone++];
		now.position = applied->position;
		if (applied->bytes > 0 &&
		    (e = tbl_segments_next_removal(
			 tx, &now.position, &d->replacement)) != ERR_OK)
			break;
		if (applied->bytes == 0)
			buf_reset(&d->replacement);
		now =
		    describe_removal(now.position, buf_slice(&d->replacement));
		if (memcmp(&now, applied, sizeof(now)) == 0)
			e = tbl_segments_delete_removal(tx, now.position);
	} while (e == ERR_OK && d->ndone < MIN(d->n, REMOVALS_AT_ONCE) &&
		 !pace_turn_is_over(&d->pace));
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

enum err
rewrite_delete_removals(struct env *env, struct rewrite *w)
{
	struct deletion d = {.pace = {.env = env, .is_local = true},
	    .truncations = w->truncations,
	    .removals = (const void *)w->applied.p,
	    .n = w->applied.n / sizeof(struct removal)};
	enum err e = ERR_OK;

	for (; e == ERR_OK && d.n > 0; d.n -= d.ndone, d.removals += d.ndone)
		e = disk_space_await_deleting(env)
			? pace_write(&d.pace, delete_removals, &d)
			: ERR_DISK_FULL;
	buf_fini(&d.replacement);
	return e;
}

void
rewrite_fini(struct rewrite *w)
{
	buf_fini(&w->applied);
}
