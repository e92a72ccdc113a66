#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "lib/mutex.h"
#include "store/bdb/segments/pack_queue.h"
#include "store/events/block.h"

/* One is being filled, and the others may each have a thread. */
#define BATCHES 4

/* Where a block is in the buffers of its batch. */
struct queued_block {
	size_t records_at, records_len;
	size_t packed_at, packed_len; /* 0 long until it is packed */
};

struct batch {
	struct pack_queue *queue;
	uint64_t number;
	struct buf blocks; /* struct queued_block */
	struct buf records, packed;
	struct background_task task;
};

struct pack_queue {
	struct segment_writer *writer;
	struct batch batches[BATCHES]; /* a ring, by their numbers */
	uint64_t filling;              /* the number of that batch */
	bool is_empty;                 /* nothing was queued since a flush */
	_Atomic uint64_t written;

	struct mutex mutex; /* guards the rest */
	pthread_cond_t has_turned;
	uint64_t turn;  /* the number of the batch that may write */
	enum err error; /* the first one; nothing is written after it */
};

static struct queued_block *
blocks_of(const struct batch *b, size_t *n)
{
	*n = b->blocks.n / sizeof(struct queued_block);
	return (void *)b->blocks.p;
}

static struct slice
records_of(const struct batch *b, const struct queued_block *block)
{
	return slice(b->records.p + block->records_at, block->records_len);
}

static enum err
pack_batch(struct batch *b)
{
	size_t n;
	struct queued_block *block = blocks_of(b, &n);
	enum err e = ERR_OK;

	for (; n > 0 && e == ERR_OK; n--, block++)
		if (block->packed_len == 0) {
			block->packed_at = b->packed.n;
			e = block_pack(&b->packed, records_of(b, block));
			block->packed_len = b->packed.n - block->packed_at;
		}
	return e;
}

static enum err
write_block(struct pack_queue *q, struct slice records, struct slice packed)
{
	struct buf room = {0};
	enum err e = ERR_OK;

	if (packed.n == 0 && (e = block_pack(&room, records)) == ERR_OK)
		packed = buf_slice(&room);
	if (e == ERR_OK)
		e = segment_writer_add(q->writer, records, packed);
	q->written += packed.n;
	buf_fini(&room);
	return e;
}

static enum err
write_batch(const struct batch *b)
{
	size_t n;
	const struct queued_block *block = blocks_of(b, &n);
	enum err e = ERR_OK;

	for (; n > 0 && e == ERR_OK; n--, block++)
		e = write_block(b->queue, records_of(b, block),
		    slice(b->packed.p + block->packed_at, block->packed_len));
	return e;
}

/* Wait until the batches before this one are done.  Returns their error. */
static enum err
await_turn(struct pack_queue *q, uint64_t number)
{
	enum err e;

	mutex_lock(&q->mutex);
	while (q->turn < number)
		mutex_wait(&q->mutex, &q->has_turned);
	e = q->error;
	mutex_unlock(&q->mutex);
	return e;
}

static void
run_batch(void *batch)
{
	struct batch *b = batch;
	struct pack_queue *q = b->queue;
	const enum err packed = pack_batch(b);
	enum err e = await_turn(q, b->number);

	if (e == ERR_OK && (e = packed) == ERR_OK)
		e = write_batch(b);
	buf_reset(&b->blocks);
	buf_reset(&b->records);
	buf_reset(&b->packed);
	mutex_lock(&q->mutex);
	q->error = e;
	q->turn++;
	pthread_cond_broadcast(&q->has_turned);
	mutex_unlock(&q->mutex);
}

struct pack_queue *
pack_queue_new(struct segment_writer *writer)
{
	struct pack_queue *q = xcalloc(1, sizeof(*q));
	struct batch *b;

	q->writer = writer;
	q->is_empty = true;
	mutex_init(&q->mutex);
	pthread_cond_init(&q->has_turned, NULL);
	for (b = q->batches; b < q->batches + BATCHES; b++) {
		b->queue = q;
		b->task = (struct background_task){.run = run_batch, .arg = b};
	}
	return q;
}

/* Go on to the next batch, once its previous blocks are written. */
static enum err
advance(struct pack_queue *q)
{
	struct batch *next = &q->batches[++q->filling % BATCHES];

	background_task_wait(&next->task);
	next->number = q->filling;
	return await_turn(q, 0);
}

enum err
pack_queue_flush(struct pack_queue *q)
{
	if (q->is_empty)
		return ERR_OK;
	q->is_empty = true;
	run_batch(&q->batches[q->filling % BATCHES]);
	return advance(q);
}

enum err
pack_queue_add(struct pack_queue *q, struct slice records, struct slice packed)
{
	struct batch *b = &q->batches[q->filling % BATCHES];
	const struct queued_block block = {
	    b->records.n, records.n, b->packed.n, packed.n};
	enum err e;

	assert(records.n > 0);
	/* A copy would take too much memory, or be wasted. */
	if (records.n > PACK_QUEUE_BATCH_BYTES ||
	    (packed.n > 0 && q->is_empty)) {
		e = pack_queue_flush(q);
		return e == ERR_OK ? write_block(q, records, packed) : e;
	}
	q->is_empty = false;
	buf_add(&b->blocks, &block, sizeof(block));
	buf_add_slice(&b->records, records);
	buf_add_slice(&b->packed, packed);
	if (buf_failed(&b->blocks) || buf_failed(&b->records) ||
	    buf_failed(&b->packed))
		return ERR_NO_MEMORY;
	if (b->records.n < PACK_QUEUE_BATCH_BYTES)
		return ERR_OK;
	background_task_submit(&b->task, "pack");
	return advance(q);
}

uint64_t
pack_queue_written(const struct pack_queue *q)
{
	return q->written;
}

void
pack_queue_free(struct pack_queue **qp)
{
	struct pack_queue *q = *qp;
	struct batch *b;

	if (q == NULL)
		return;
	for (b = q->batches; b < q->batches + BATCHES; b++) {
		background_task_wait(&b->task);
		buf_fini(&b->blocks);
		buf_fini(&b->records);
		buf_fini(&b->packed);
	}
	pthread_cond_destroy(&q->has_turned);
	mutex_fini(&q->mutex);
	free(q);
	*qp = NULL;
}
