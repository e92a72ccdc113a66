#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "store/bdb/segments/pack_queue.h"
#include "store/events/block.h"

/* A longer block is not queued, which bounds the memory of the copies. */
#define MAX_QUEUED_BYTES (4 * BLOCK_RUN_BYTES)

struct queued_block {
	struct buf records, packed;
	enum err error; /* of packing it */
};

struct batch {
	struct queued_block blocks[PACK_QUEUE_BATCH_BLOCKS];
	size_t n;
	atomic_size_t claimed; /* by either thread; it may pass n */
	struct background_task task;
};

struct pack_queue {
	struct segment_writer *writer;
	struct batch batches[2], *filling, *packing;
	size_t packed_run; /* the latest blocks that came packed */
	uint64_t written;
};

static void
pack_unclaimed(void *batch)
{
	struct batch *b = batch;
	struct queued_block *block;
	size_t i;

	while ((i = atomic_fetch_add(&b->claimed, 1)) < b->n) {
		block = &b->blocks[i];
		if (block->packed.n == 0)
			block->error = block_pack(
			    &block->packed, buf_slice(&block->records));
	}
}

struct pack_queue *
pack_queue_new(struct segment_writer *writer)
{
	struct pack_queue *q = xcalloc(1, sizeof(*q));

	q->writer = writer;
	q->filling = &q->batches[0];
	q->packing = &q->batches[1];
	q->filling->task =
	    (struct background_task){.run = pack_unclaimed, .arg = q->filling};
	q->packing->task =
	    (struct background_task){.run = pack_unclaimed, .arg = q->packing};
	return q;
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

/* Finish the older batch, and write it while the newer one is being packed. */
static enum err
swap_batches(struct pack_queue *q)
{
	struct batch *older = q->packing;
	const struct queued_block *b;
	enum err e = ERR_OK;

	pack_unclaimed(older);
	background_task_wait(&older->task);
	q->packing = q->filling;
	q->filling = older;
	atomic_store(&q->packing->claimed, 0);
	if (q->packing->n > 1)
		background_task_offer(&q->packing->task);
	for (b = older->blocks; e == ERR_OK && b < older->blocks + older->n;
	     b++)
		if ((e = b->error) == ERR_OK)
			e = write_block(
			    q, buf_slice(&b->records), buf_slice(&b->packed));
	older->n = 0;
	return e;
}

static size_t
count_queued(const struct pack_queue *q)
{
	return q->filling->n + q->packing->n;
}

enum err
pack_queue_flush(struct pack_queue *q)
{
	enum err e = ERR_OK;

	while (e == ERR_OK && count_queued(q) > 0)
		e = swap_batches(q);
	return e;
}

enum err
pack_queue_add(struct pack_queue *q, struct slice records, struct slice packed)
{
	struct queued_block *b = &q->filling->blocks[q->filling->n];
	enum err e;

	assert(records.n > 0);
	q->packed_run = packed.n > 0 ? q->packed_run + 1 : 0;
	/* With nothing left to pack, the copies would be wasted. */
	if (records.n > MAX_QUEUED_BYTES || q->packed_run > count_queued(q)) {
		e = pack_queue_flush(q);
		return e == ERR_OK ? write_block(q, records, packed) : e;
	}
	buf_reset(&b->records);
	buf_reset(&b->packed);
	buf_add_slice(&b->records, records);
	buf_add_slice(&b->packed, packed);
	if (buf_failed(&b->records) || buf_failed(&b->packed))
		return ERR_NO_MEMORY;
	return ++q->filling->n < PACK_QUEUE_BATCH_BLOCKS ? ERR_OK
							 : swap_batches(q);
}

uint64_t
pack_queue_written(const struct pack_queue *q)
{
	return q->written;
}

static void
batch_fini(struct batch *b)
{
	size_t i;

	background_task_wait(&b->task);
	for (i = 0; i < PACK_QUEUE_BATCH_BLOCKS; i++) {
		buf_fini(&b->blocks[i].records);
		buf_fini(&b->blocks[i].packed);
	}
}

void
pack_queue_free(struct pack_queue **qp)
{
	struct pack_queue *q = *qp;

	if (q == NULL)
		return;
	batch_fini(q->filling);
	batch_fini(q->packing);
	free(q);
	*qp = NULL;
}
