#include "config.h"

#include <stdatomic.h>

#include "lib/background_task.h"
#include "store/bdb/segments/open_files.h"
#include "store/bdb/segments/read_ahead.h"
#include "store/events/block.h"

static void unpack_batch(void *);

static struct {
	atomic_bool is_taken;        /* its owner may change the rest */
	_Atomic uint64_t first, end; /* its positions */
	struct open_file *file;
	struct segment_block blocks[READ_AHEAD_BLOCKS];
	size_t n;
	atomic_size_t claimed; /* of those blocks; it may pass n */
	atomic_uint users;     /* the task, and the readers that help it */
	struct background_task task;
} batch = {.task = {.run = unpack_batch}};

static bool
is_never_current(void *unused)
{
	(void)unused;
	return false;
}

static const struct segment_user silent = {is_never_current, NULL};

static void
end_batch(void)
{
	open_file_release(&batch.file);
	atomic_store(&batch.end, 0);
	atomic_store(&batch.is_taken, false);
}

static bool
unpack_block(
    const struct segment_block *block, struct buf *packed, struct buf *records)
{
	const struct block_key key = open_file_key(batch.file, block);
	struct cached_block *cached;

	if (block->bytes > BLOCK_CACHE_MAX_BLOCK_BYTES ||
	    segment_file_read(batch.file->file, block, packed, &silent) !=
		ERR_OK ||
	    block_unpacked_bytes(buf_slice(packed)) >
		BLOCK_CACHE_MAX_BLOCK_BYTES ||
	    block_unpack(records, buf_slice(packed)) != ERR_OK)
		return false;
	cached = block_cache_add(&key, buf_slice(records), batch.end);
	block_cache_release(&cached);
	return true;
}

/* False: it has ended, or the next one is still being planned. */
static bool
join_batch(void)
{
	unsigned int users = atomic_load(&batch.users);

	while (users > 0 &&
	       !atomic_compare_exchange_weak(&batch.users, &users, users + 1))
		continue;
	return users > 0;
}

static void
leave_batch(void)
{
	if (atomic_fetch_sub(&batch.users, 1) == 1)
		end_batch();
}

static void
unpack_unclaimed(void)
{
	struct buf packed = {0}, records = {0};
	size_t i;

	do
		i = atomic_fetch_add(&batch.claimed, 1);
	while (
	    i < batch.n && unpack_block(&batch.blocks[i], &packed, &records));
	buf_fini(&packed);
	buf_fini(&records);
}

static void
unpack_batch(void *unused)
{
	(void)unused;
	unpack_unclaimed();
	leave_batch();
}

/*
 * A block that a reader has left in the cache is skipped.  A transient one
 * shows that the rest has been read ahead already.
 */
static void
plan_batch(uint64_t position)
{
	const struct open_file *f = batch.file;
	struct cached_block *cached;
	struct segment_block block;
	struct block_key key;
	bool is_known = false;
	size_t i;

	atomic_store(&batch.first, position);
	batch.n = 0;
	for (i = 0; i < READ_AHEAD_BLOCKS && !is_known; i++) {
		if (position < f->segment.first || position >= f->segment.end ||
		    segment_file_find(f->file, position, &block, &silent) !=
			ERR_OK)
			break;
		key = open_file_key(f, &block);
		if ((cached = block_cache_find(&key)) == NULL)
			batch.blocks[batch.n++] = block;
		is_known = cached != NULL && block_cache_walk_end(cached) > 0;
		block_cache_release(&cached);
		position = is_known ? position : block.last + 1;
	}
	atomic_store(&batch.end, position);
}

void
read_ahead_start(struct open_file *f, uint64_t position)
{
	if (atomic_exchange(&batch.is_taken, true))
		return;
	batch.file = open_file_share(f);
	plan_batch(position);
	atomic_store(&batch.claimed, 0);
	atomic_store(&batch.users, 1);
	if (batch.n == 0 || !background_task_offer(&batch.task))
		leave_batch();
}

/* The read of a stub would note its miss as that of the reader's thread. */
bool
read_ahead_await(uint64_t position)
{
	if (position < batch.first || position >= batch.end)
		return false;
	if (join_batch()) {
		if (!segment_file_is_stub(batch.file->file))
			unpack_unclaimed();
		leave_batch();
	}
	background_task_wait(&batch.task);
	return true;
}
