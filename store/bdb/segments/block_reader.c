#include "config.h"

#include <assert.h>
#include <inttypes.h>

#include "lib/background_task.h"
#include "lib/logging/log.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/block_ids.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/open_files.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"

static uint64_t
epoch_now(const struct env *env)
{
	return atomic_load(&env->shared->segments_epoch);
}

void
block_reader_invalidate(struct env *env)
{
	env_pin(env);
	atomic_fetch_add(&env->shared->segments_epoch, 1);
	env_unpin(env);
}

bool
block_reader_is_stale(const struct txn *tx, const struct stored_block *b)
{
	return b->epoch != epoch_now(tx->env);
}

static enum err
note_failure(const struct txn *tx, const struct stored_block *b,
    uint64_t position, enum err e)
{
	if ((e == ERR_CORRUPT || e == ERR_IO) && !block_reader_is_stale(tx, b))
		atomic_store(&tx->env->shared->failed_read, position + 1);
	return e;
}

void
block_reader_put_failure(struct env *env, uint64_t position)
{
	uint64_t found;
	size_t i;

	env_pin(env);
	for (i = 0; i < ENV_DAMAGE_SLOTS; i++) {
		found = 0;
		if (atomic_compare_exchange_strong(
			&env->shared->found_damage[i], &found, position + 1) ||
		    found == position + 1)
			break;
	}
	if (i == ENV_DAMAGE_SLOTS)
		atomic_store(&env->shared->has_more_damage, true);
	env_unpin(env);
}

bool
block_reader_take_overflow(struct env *env)
{
	bool has_more;

	env_pin(env);
	has_more = atomic_exchange(&env->shared->has_more_damage, false);
	env_unpin(env);
	return has_more;
}

bool
block_reader_take_failure(struct env *env, uint64_t *position)
{
	uint64_t noted;
	size_t i;

	env_pin(env);
	noted = atomic_exchange(&env->shared->failed_read, 0);
	for (i = 0; noted == 0 && i < ENV_DAMAGE_SLOTS; i++)
		noted = atomic_exchange(&env->shared->found_damage[i], 0);
	env_unpin(env);
	*position = noted - 1;
	return noted != 0;
}

void
block_reader_close_all(void)
{
	background_task_stop_thread();
	open_files_close(0, UINT64_MAX);
	block_cache_clear();
}

/* Whose errors are logged, and whose come from a file that was replaced. */
struct reading {
	const struct txn *tx;
	const struct stored_block *block;
};

static bool
is_current(void *arg)
{
	const struct reading *r = arg;

	return !block_reader_is_stale(r->tx, r->block);
}

#define USER_OF(tx, b) \
	(&(struct segment_user){is_current, &(struct reading){tx, b}})

/* The file may have been mended under the same name, so it is opened anew. */
static enum err
give_up_file(struct stored_block *b, enum err e)
{
	open_files_close(b->file->segment.first, b->file->segment.end);
	open_file_release(&b->file);
	return e;
}

static enum err
find_in_file(struct txn *tx, struct stored_block *b, uint64_t position)
{
	enum err e = segment_file_find(
	    b->file->file, position, &b->place, USER_OF(tx, b));

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return give_up_file(b, e);
	b->key = open_file_key(b->file, &b->place);
	b->is_packed = e == ERR_OK;
	b->stored = slice("", 0);
	if (!b->is_packed)
		open_file_release(&b->file);
	return ERR_OK;
}

static void
take_row(struct stored_block *b, const struct open_row *row)
{
	b->is_packed = row->tail_bytes == 0;
	b->key = (struct block_key){row->first, row->last,
	    b->is_packed ? block_digest(row->records) : 0};
	b->stored = row->records;
}

/*
 * The open segment comes first: its rows are deleted only after the table names
 * the closed one, so a block that is on its way is found in one of them.
 */
static enum err
find_once(struct txn *tx, struct stored_block *b, uint64_t position)
{
	struct open_row row;
	struct segment segment;
	enum err open, e;

	b->epoch = epoch_now(tx->env);
	if ((b->file = open_files_find(position, b->epoch)) != NULL)
		return find_in_file(tx, b, position);
	open = tbl_open_segment_find(tx, position, &row, &b->bytes);
	if (open == ERR_OK && row.first <= position) {
		take_row(b, &row);
		return ERR_OK;
	}
	if (open != ERR_OK && open != ERR_NO_EVENT)
		return open;
	e = tbl_segments_find(tx, position, &segment);
	if (e == ERR_NO_EVENT && open == ERR_OK) {
		log_error("store",
		    "%s: no row has position %" PRIu64 SEGMENT_ADVICE,
		    tables_kind(TABLE_OPEN_SEGMENT)->file, position);
		return ERR_CORRUPT;
	}
	if (e == ERR_OK)
		e = open_files_get(&b->file,
		    &(struct named_segment){
			env_dir(tx->env), segment, b->epoch},
		    USER_OF(tx, b));
	return e == ERR_OK ? find_in_file(tx, b, position) : e;
}

enum err
block_reader_find(struct txn *tx, uint64_t position, struct stored_block *b)
{
	enum err e;

	assert(b->file == NULL);
	do
		e = find_once(tx, b, position);
	while (
	    (e == ERR_CORRUPT || e == ERR_IO) && block_reader_is_stale(tx, b));
	return note_failure(tx, b, position, e);
}

enum err
block_reader_read(struct txn *tx, struct stored_block *b)
{
	enum err e;

	if (b->file == NULL || b->stored.n > 0)
		return ERR_OK;
	e = segment_file_read(
	    b->file->file, &b->place, &b->bytes, USER_OF(tx, b));
	/* Every body passes this error on, so the wait holds no lock. */
	if ((tx->lacks_chunk = e == ERR_OFFLOADED))
		return ERR_DEADLOCK;
	if (e != ERR_OK)
		return note_failure(tx, b, b->key.first, give_up_file(b, e));
	b->stored = buf_slice(&b->bytes);
	return ERR_OK;
}

enum err
block_reader_unpack(struct txn *tx, struct stored_block *b, struct buf *records)
{
	char name[SEGMENT_NAME_SIZE];
	enum err e;

	buf_reset(records);
	if (!b->is_packed) {
		buf_add_slice(records, b->stored);
		return buf_error(records);
	}
	if ((e = block_reader_read(tx, b)) != ERR_OK)
		return e;
	if ((e = block_unpack(records, b->stored)) != ERR_CORRUPT)
		return e;
	if (b->file != NULL)
		segment_file_name(name, &b->file->segment);
	log_error("store",
	    "%s: the block with positions %" PRIu64 " to %" PRIu64
	    " is damaged" SEGMENT_ADVICE,
	    b->file != NULL ? name : tables_kind(TABLE_OPEN_SEGMENT)->file,
	    b->key.first, b->key.last);
	return e;
}

void
block_reader_release(struct stored_block *b)
{
	open_file_release(&b->file);
}

static enum err
find_id_once(struct txn *tx, struct position_range *range,
    struct id_candidates *c, const struct segment_user *user)
{
	struct segment closed;
	enum err e = tbl_segments_end(tx, &range->first);

	buf_reset(&c->ranges);
	if (e != ERR_OK)
		return e;
	if (range->first < range->end)
		return tbl_block_ids_find(tx, *range, c);
	if ((e = tbl_segments_find(tx, range->end - 1, &closed)) != ERR_OK)
		return e;
	range->first = closed.first;
	return segment_file_find_id(env_dir(tx->env), &closed, c, user);
}

/* It passes by open_files.h, from which a search would push out all others. */
enum err
block_reader_find_id(
    struct txn *tx, struct position_range *segment, struct id_candidates *c)
{
	struct stored_block b = {0};
	enum err e;

	assert(segment->end > 0);
	do {
		b.epoch = epoch_now(tx->env);
		e = find_id_once(tx, segment, c, USER_OF(tx, &b));
	} while (
	    (e == ERR_CORRUPT || e == ERR_IO) && block_reader_is_stale(tx, &b));
	return note_failure(tx, &b, segment->end - 1, e);
}

enum err
block_reader_end(struct txn *tx, uint64_t *position)
{
	struct open_row last;
	enum err e = tbl_open_segment_last(tx, &last);

	if (e == ERR_OK)
		*position = last.last + 1;
	return e == ERR_NO_EVENT ? tbl_segments_end(tx, position) : e;
}
