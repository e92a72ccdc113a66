#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/log.h"
#include "lib/mutex.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"

struct open_file {
	struct segment segment;
	struct segment_file *file;
	atomic_uint users; /* the list is one of them */
	uint64_t epoch;    /* in which the table was last seen to name it */
};

/* The one that was used last comes first. */
static struct {
	struct mutex mutex;
	struct open_file *all[BLOCK_READER_MAX_FILES];
	size_t n;
} files = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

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

bool
block_reader_take_failure(struct env *env, uint64_t *position)
{
	uint64_t noted;

	env_pin(env);
	noted = atomic_exchange(&env->shared->failed_read, 0);
	env_unpin(env);
	*position = noted - 1;
	return noted != 0;
}

static void
release_file(struct open_file **fp)
{
	struct open_file *f = *fp;

	if (f != NULL && atomic_fetch_sub(&f->users, 1) == 1) {
		segment_file_close(&f->file);
		free(f);
	}
	*fp = NULL;
}

/* With the mutex.  The caller gets the list's share of it. */
static struct open_file *
unlist_file(size_t i)
{
	struct open_file *f = files.all[i];

	memmove(&files.all[i], &files.all[i + 1],
	    (--files.n - i) * sizeof(*files.all));
	return f;
}

/* With the mutex. */
static void
list_first(struct open_file *f)
{
	assert(files.n < BLOCK_READER_MAX_FILES);
	memmove(&files.all[1], &files.all[0], files.n++ * sizeof(*files.all));
	files.all[0] = f;
}

/* Close the files that have any of these positions, when nobody reads them. */
static void
close_files(uint64_t first, uint64_t end)
{
	struct open_file *f;
	size_t i;

	mutex_lock(&files.mutex);
	for (i = files.n; i-- > 0;)
		if (files.all[i]->segment.first < end &&
		    files.all[i]->segment.end > first) {
			f = unlist_file(i);
			release_file(&f);
		}
	mutex_unlock(&files.mutex);
}

void
block_reader_close_all(void)
{
	close_files(0, UINT64_MAX);
	block_cache_clear();
}

/*
 * Give the block the open file with a position, if that is known to be current,
 * or is of the segment that the table has just named.
 */
static bool
take_open_file(
    struct stored_block *b, uint64_t position, const struct segment *named)
{
	struct open_file *f;
	size_t i;

	mutex_lock(&files.mutex);
	for (i = 0; i < files.n && b->file == NULL; i++) {
		f = files.all[i];
		if (position < f->segment.first || position >= f->segment.end ||
		    (named != NULL ? !segment_eq(&f->segment, named)
				   : f->epoch != b->epoch))
			continue;
		f->epoch = b->epoch;
		atomic_fetch_add(&f->users, 1);
		list_first(b->file = unlist_file(i));
	}
	mutex_unlock(&files.mutex);
	return b->file != NULL;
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

static enum err
open_file(struct txn *tx, struct stored_block *b, const struct segment *s)
{
	struct open_file *f = xcalloc(1, sizeof(*f)), *oldest = NULL;
	enum err e =
	    segment_file_open(&f->file, env_dir(tx->env), s, USER_OF(tx, b));

	if (e != ERR_OK) {
		free(f);
		return e;
	}
	f->segment = *s;
	f->epoch = b->epoch;
	atomic_init(&f->users, 2);
	close_files(s->first, s->end);
	mutex_lock(&files.mutex);
	if (files.n == BLOCK_READER_MAX_FILES)
		oldest = unlist_file(files.n - 1);
	list_first(b->file = f);
	mutex_unlock(&files.mutex);
	release_file(&oldest);
	return ERR_OK;
}

/* The file may have been mended under the same name, so it is opened anew. */
static enum err
give_up_file(struct stored_block *b, enum err e)
{
	close_files(b->file->segment.first, b->file->segment.end);
	release_file(&b->file);
	return e;
}

static enum err
find_in_file(struct txn *tx, struct stored_block *b, uint64_t position)
{
	enum err e = segment_file_find(
	    b->file->file, position, &b->place, USER_OF(tx, b));

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return give_up_file(b, e);
	b->key = (struct block_key){
	    b->place.first, b->place.last, be_get64(b->file->segment.hash)};
	b->is_packed = e == ERR_OK;
	b->stored = slice("", 0);
	if (!b->is_packed)
		release_file(&b->file);
	return ERR_OK;
}

/* A frame ends with its checksum. */
static void
take_row(struct stored_block *b, const struct open_row *row)
{
	const unsigned char *end =
	    (const unsigned char *)row->records.p + row->records.n;

	b->key = (struct block_key){row->first, row->last, 0};
	b->is_packed = row->tail_bytes == 0;
	b->stored = row->records;
	if (b->is_packed && row->records.n >= 8)
		b->key.digest = be_get64(end - 8);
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
	if (take_open_file(b, position, NULL))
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
		log_error("store", "%s: no row has position %" PRIu64,
		    tables_kind(TABLE_OPEN_SEGMENT)->file, position);
		return ERR_CORRUPT;
	}
	if (e == ERR_OK && !take_open_file(b, position, &segment))
		e = open_file(tx, b, &segment);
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
block_reader_unpack(struct txn *tx, struct stored_block *b, struct buf *records)
{
	char name[SEGMENT_NAME_SIZE];
	enum err e;

	buf_reset(records);
	if (!b->is_packed) {
		buf_add_slice(records, b->stored);
		return buf_error(records);
	}
	if (b->file != NULL) {
		e = segment_file_read(
		    b->file->file, &b->place, &b->bytes, USER_OF(tx, b));
		if (e != ERR_OK)
			return note_failure(
			    tx, b, b->key.first, give_up_file(b, e));
		b->stored = buf_slice(&b->bytes);
	}
	if ((e = block_unpack(records, b->stored)) != ERR_CORRUPT)
		return e;
	if (b->file != NULL)
		segment_file_name(name, &b->file->segment);
	log_error("store",
	    "%s: the block with positions %" PRIu64 " to %" PRIu64
	    " is damaged",
	    b->file != NULL ? name : tables_kind(TABLE_OPEN_SEGMENT)->file,
	    b->key.first, b->key.last);
	return e;
}

void
block_reader_release(struct stored_block *b)
{
	release_file(&b->file);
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
