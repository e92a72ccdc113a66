#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "lib/mutex.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/segments/segment_loader.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"

/* Of blocks that are not written yet; the transaction waits for more. */
#define MAX_WAITING_BYTES ((size_t)32 << 20)

/* Threads are woken for so many blocks at a time. */
#define BLOCKS_PER_WAKEUP 64

struct loaded_block {
	uint64_t first, last;
	struct buf records; /* until it is written */
	struct buf packed;  /* stays, since the transaction may read it */
};

/* Each block passes through these in turn. */
enum stage { STAGE_FILL, STAGE_PACK, STAGE_WRITE, STAGES };

struct segment_loader {
	struct txn *tx;
	int folder;                    /* with a shared lock */
	struct segment_writer *writer; /* NULL: nothing was added */
	struct segment segment;
	struct loaded_block filling;
	uint64_t stream_id; /* of its last record */
	struct background_task packing, writing;
	struct buf room; /* in which a thread packs */

	struct mutex mutex; /* guards the rest, and the freeing of records */
	pthread_cond_t has_changed;
	struct buf blocks;   /* pointers to those that are filled */
	size_t done[STAGES]; /* how many have passed each stage */
	size_t waiting_bytes;
	bool is_complete;
	enum err error; /* the first one, which ends the threads */
};

static int
open_folder(struct env *env)
{
	return open(env_dir(env), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Where folders cannot be locked at all, there are no loaders. */
enum err
segment_loader_exclude(struct env *env, enum err (*run)(struct env *))
{
	const int folder = open_folder(env);
	enum err e = ERR_TAKEN;

	if (folder < 0)
		return ERR_IO;
	if (flock(folder, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
		e = run(env);
	close(folder);
	return e;
}

/* It must not wait for the lock, whose holder may wait for this transaction. */
enum err
segment_loader_new(struct segment_loader **out, struct txn *tx)
{
	const int folder = open_folder(tx->env);
	struct segment_loader *l;

	assert(tx->kind != TXN_READ);
	*out = NULL;
	if (folder < 0)
		return ERR_OK;
	if (flock(folder, LOCK_SH | LOCK_NB) != 0) {
		const bool is_excluded = errno == EWOULDBLOCK;

		close(folder);
		return is_excluded ? ERR_BUSY : ERR_OK;
	}
	*out = l = xcalloc(1, sizeof(*l));
	l->tx = tx;
	l->folder = folder;
	mutex_init(&l->mutex);
	pthread_cond_init(&l->has_changed, NULL);
	return ERR_OK;
}

static struct loaded_block *
block_at(const struct segment_loader *l, size_t i)
{
	return ((struct loaded_block **)(void *)l->blocks.p)[i];
}

/* Wait for a stage's next block.  NULL: none will come. */
static struct loaded_block *
take_block(struct segment_loader *l, enum stage stage)
{
	struct loaded_block *b = NULL;

	mutex_lock(&l->mutex);
	while (l->error == ERR_OK && l->done[stage] == l->done[stage - 1] &&
	       !(l->is_complete && l->done[stage] == l->done[STAGE_FILL]))
		mutex_wait(&l->mutex, &l->has_changed);
	if (l->error == ERR_OK && l->done[stage] < l->done[stage - 1])
		b = block_at(l, l->done[stage]);
	mutex_unlock(&l->mutex);
	return b;
}

static void
pass_block(struct segment_loader *l, enum stage stage, enum err e)
{
	struct loaded_block *b;

	mutex_lock(&l->mutex);
	b = block_at(l, l->done[stage]++);
	if (stage == STAGE_WRITE) {
		l->waiting_bytes -= b->records.n;
		buf_fini(&b->records);
	}
	if (l->error == ERR_OK)
		l->error = e;
	if (e != ERR_OK || l->done[stage] % BLOCKS_PER_WAKEUP == 0 ||
	    l->done[stage] == l->done[stage - 1])
		pthread_cond_broadcast(&l->has_changed);
	mutex_unlock(&l->mutex);
}

/* Packing needs more room than its result, which is therefore copied. */
static void
pack_blocks(void *loader)
{
	struct segment_loader *l = loader;
	struct buf *room = &l->room;
	struct loaded_block *b;
	enum err e;

	while ((b = take_block(l, STAGE_PACK)) != NULL) {
		buf_reset(room);
		if ((e = block_pack(room, buf_slice(&b->records))) == ERR_OK) {
			b->packed.limit = room->n;
			buf_add_slice(&b->packed, buf_slice(room));
			e = buf_error(&b->packed);
		}
		pass_block(l, STAGE_PACK, e);
	}
}

static void
write_blocks(void *loader)
{
	struct segment_loader *l = loader;
	const struct loaded_block *b;

	while ((b = take_block(l, STAGE_WRITE)) != NULL)
		pass_block(l, STAGE_WRITE,
		    segment_writer_add(l->writer, buf_slice(&b->records),
			buf_slice(&b->packed)));
}

/* They do what is left, unless there is an error.  Returns the first one. */
static enum err
join_threads(struct segment_loader *l, enum err e)
{
	mutex_lock(&l->mutex);
	l->is_complete = true;
	if (l->error == ERR_OK)
		l->error = e;
	pthread_cond_broadcast(&l->has_changed);
	mutex_unlock(&l->mutex);
	background_task_wait(&l->writing);
	background_task_wait(&l->packing);
	return l->error;
}

/* Hand the block that is being filled to the threads. */
static enum err
end_block(struct segment_loader *l)
{
	struct loaded_block *b;
	enum err e;

	if (l->filling.records.n == 0)
		return ERR_OK;
	mutex_lock(&l->mutex);
	while (l->error == ERR_OK && l->waiting_bytes >= MAX_WAITING_BYTES)
		mutex_wait(&l->mutex, &l->has_changed);
	e = buf_reserve(&l->blocks, sizeof(b)) ? l->error : ERR_NO_MEMORY;
	if (e == ERR_OK) {
		b = xmalloc(sizeof(*b));
		*b = l->filling;
		buf_add(&l->blocks, &b, sizeof(b));
		l->filling = (struct loaded_block){.first = b->last + 1};
		l->waiting_bytes += b->records.n;
		if (++l->done[STAGE_FILL] % BLOCKS_PER_WAKEUP == 0 ||
		    l->waiting_bytes >= MAX_WAITING_BYTES)
			pthread_cond_broadcast(&l->has_changed);
	}
	mutex_unlock(&l->mutex);
	return e;
}

static enum err
add_record(struct segment_loader *l, const struct block_record *r)
{
	const uint64_t position = block_record_position(r);
	struct buf *records = &l->filling.records;
	enum err e;

	if (position < l->segment.end)
		return ERR_TAKEN;
	if (!block_takes((struct block_fill){records->n, l->stream_id}, r) &&
	    (e = end_block(l)) != ERR_OK)
		return e;
	if (records->n == 0)
		buf_reserve(records, BLOCK_BYTES);
	block_add(records, r);
	l->stream_id = r->stream_id;
	l->filling.last = position;
	l->segment.end = position + 1;
	return buf_error(records);
}

static enum err
add_records(struct segment_loader *l, struct slice records)
{
	struct block_record r;
	enum err e;

	do
		e = block_next(&records, &r) ? add_record(l, &r) : ERR_CORRUPT;
	while (e == ERR_OK && records.n > 0);
	return e;
}

/* With the events that were removed, whose removals stay. */
static enum err
add_open_segment(struct segment_loader *l)
{
	struct stored_block block = {0};
	struct buf records = {0};
	enum err e;

	do {
		e = block_reader_find(l->tx, l->segment.end, &block);
		if (e == ERR_OK)
			e = block_reader_unpack(l->tx, &block, &records);
		block_reader_release(&block);
		if (e == ERR_OK && (e = buf_error(&records)) == ERR_OK)
			e = add_records(l, buf_slice(&records));
	} while (e == ERR_OK);
	buf_fini(&block.bytes);
	buf_fini(&records);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
begin_segment(struct segment_loader *l)
{
	enum err e;

	if ((e = tbl_segments_end(l->tx, &l->segment.first)) != ERR_OK ||
	    (e = segment_writer_new(&l->writer, env_dir(l->tx->env))) != ERR_OK)
		return e;
	l->filling.first = l->segment.end = l->segment.first;
	l->segment.generation = 1;
	l->packing = (struct background_task){.run = pack_blocks, .arg = l};
	l->writing = (struct background_task){.run = write_blocks, .arg = l};
	return background_task_try_submit(&l->packing, "load-pack") &&
		       background_task_try_submit(&l->writing, "load-write")
		   ? add_open_segment(l)
		   : ERR_NO_MEMORY;
}

enum err
segment_loader_add(struct segment_loader *l, const struct block_record *r)
{
	const enum err e = l->writer == NULL ? begin_segment(l) : ERR_OK;

	return e == ERR_OK ? add_record(l, r) : e;
}

uint64_t
segment_loader_end(const struct segment_loader *l)
{
	return l == NULL ? 0 : l->segment.end;
}

static int
compare_position(const void *key, const void *element)
{
	const struct loaded_block *b = *(struct loaded_block *const *)element;
	const uint64_t position = *(const uint64_t *)key;

	return (position > b->last) - (position < b->first);
}

enum err
segment_loader_find(
    struct segment_loader *l, uint64_t position, struct stored_block *out)
{
	struct loaded_block *b, **found = NULL;

	if (l == NULL || position < l->segment.first ||
	    position >= l->segment.end)
		return ERR_NO_EVENT;
	mutex_lock(&l->mutex);
	if (position < l->filling.first)
		found = bsearch(&position, l->blocks.p, l->done[STAGE_FILL],
		    sizeof(*found), compare_position);
	b = found != NULL ? *found : &l->filling;
	out->is_packed = b->records.n == 0;
	buf_reset(&out->bytes);
	buf_add_slice(
	    &out->bytes, buf_slice(out->is_packed ? &b->packed : &b->records));
	mutex_unlock(&l->mutex);
	out->stored = buf_slice(&out->bytes);
	out->key = (struct block_key){
	    b->first, b->last, out->is_packed ? block_digest(out->stored) : 0};
	out->epoch = atomic_load(&l->tx->env->shared->segments_epoch);
	return buf_error(&out->bytes);
}

enum err
segment_loader_finish(struct segment_loader *l)
{
	enum err e;

	if (l->writer == NULL)
		return ERR_OK;
	if ((e = join_threads(l, end_block(l))) != ERR_OK ||
	    (e = segment_writer_finish(l->writer, &l->segment)) != ERR_OK)
		return e;
	return block_writer_replace(l->tx, &l->segment);
}

/* Readers may have opened the file of a transaction that then aborted. */
void
segment_loader_free(struct segment_loader **lp)
{
	struct segment_loader *l = *lp;
	size_t i;

	if (l == NULL)
		return;
	join_threads(l, ERR_UNAVAILABLE);
	block_reader_invalidate(l->tx->env);
	segment_writer_free(&l->writer);
	for (i = 0; i < l->done[STAGE_FILL]; i++) {
		buf_fini(&block_at(l, i)->records);
		buf_fini(&block_at(l, i)->packed);
		free(block_at(l, i));
	}
	buf_fini(&l->blocks);
	buf_fini(&l->room);
	buf_fini(&l->filling.records);
	pthread_cond_destroy(&l->has_changed);
	mutex_fini(&l->mutex);
	close(l->folder);
	free(l);
	*lp = NULL;
}
