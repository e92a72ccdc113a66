#include "config.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/mutex.h"
#include "store/bdb/segments/open_files.h"

/* The one that was used last comes first. */
static struct {
	struct mutex mutex;
	struct open_file *all[OPEN_FILES_MAX];
	size_t n;
} files = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

struct open_file *
open_file_share(struct open_file *f)
{
	atomic_fetch_add(&f->users, 1);
	return f;
}

void
open_file_release(struct open_file **fp)
{
	struct open_file *f = *fp;

	if (f != NULL && atomic_fetch_sub(&f->users, 1) == 1) {
		segment_file_close(&f->file);
		free(f);
	}
	*fp = NULL;
}

struct block_key
open_file_key(const struct open_file *f, const struct segment_block *block)
{
	return (struct block_key){
	    block->first, block->last, be_get64(f->segment.hash)};
}

/* The caller gets the list's share of it. */
static struct open_file *
unlist_file(size_t i)
{
	struct open_file *f = files.all[i];

	assert(mutex_is_held(&files.mutex));
	memmove(&files.all[i], &files.all[i + 1],
	    (--files.n - i) * sizeof(*files.all));
	return f;
}

static void
list_first(struct open_file *f)
{
	assert(mutex_is_held(&files.mutex) && files.n < OPEN_FILES_MAX);
	memmove(&files.all[1], &files.all[0], files.n++ * sizeof(*files.all));
	files.all[0] = f;
}

void
open_files_close(uint64_t first, uint64_t end)
{
	struct open_file *f;
	size_t i;

	mutex_lock(&files.mutex);
	for (i = files.n; i-- > 0;)
		if (files.all[i]->segment.first < end &&
		    files.all[i]->segment.end > first) {
			f = unlist_file(i);
			open_file_release(&f);
		}
	mutex_unlock(&files.mutex);
}

/* A file of the segment that the table has just named is current too. */
static struct open_file *
find_file(uint64_t position, const struct segment *named, uint64_t epoch)
{
	struct open_file *f, *found = NULL;
	size_t i;

	mutex_lock(&files.mutex);
	for (i = 0; i < files.n && found == NULL; i++) {
		f = files.all[i];
		if (position < f->segment.first || position >= f->segment.end ||
		    (named != NULL ? !segment_eq(&f->segment, named) ||
					 segment_file_is_replaced(f->file)
				   : f->epoch != epoch))
			continue;
		f->epoch = epoch;
		found = open_file_share(f);
		list_first(unlist_file(i));
	}
	mutex_unlock(&files.mutex);
	return found;
}

struct open_file *
open_files_find(uint64_t position, uint64_t epoch)
{
	return find_file(position, NULL, epoch);
}

enum err
open_files_get(struct open_file **out, const struct named_segment *named,
    const struct segment_user *user)
{
	const struct segment *s = &named->segment;
	struct open_file *f, *oldest = NULL;
	enum err e;

	if ((*out = find_file(s->first, s, named->epoch)) != NULL)
		return ERR_OK;
	f = xcalloc(1, sizeof(*f));
	if ((e = segment_file_open(&f->file, named->dir, s, user)) != ERR_OK) {
		free(f);
		return e;
	}
	f->segment = *s;
	f->epoch = named->epoch;
	atomic_init(&f->users, 2);
	open_files_close(s->first, s->end);
	mutex_lock(&files.mutex);
	if (files.n == OPEN_FILES_MAX)
		oldest = unlist_file(files.n - 1);
	list_first(*out = f);
	mutex_unlock(&files.mutex);
	open_file_release(&oldest);
	return ERR_OK;
}
