#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/be.h"
#include "store/maintenance/continuous_backup/batch.h"

void
batch_key(char key[REPOSITORY_KEY_SIZE], uint64_t timeline, uint64_t number)
{
	snprintf(key, REPOSITORY_KEY_SIZE,
	    BATCH_PREFIX "%016" PRIx64 "/%016" PRIx64, timeline, ~number);
}

bool
batch_parse_key(const char *key, struct batch *b)
{
	char again[REPOSITORY_KEY_SIZE];

	if (sscanf(key, BATCH_PREFIX "%16" SCNx64 "/%16" SCNx64, &b->timeline,
		&b->number) != 2)
		return false;
	b->number = ~b->number;
	batch_key(again, b->timeline, b->number);
	return strcmp(key, again) == 0;
}

enum err
batch_put(struct repository *r, const struct batch *b, struct buf *contents)
{
	char key[REPOSITORY_KEY_SIZE];

	assert(contents->n >= BATCH_HEAD_SIZE);
	be_put64((unsigned char *)contents->p, b->chain);
	commit_mark_encode((unsigned char *)contents->p + 8, &b->last);
	batch_key(key, b->timeline, b->number);
	return repository_put(
	    r, &(struct repository_object){
		   key, BUCKET_IF_ABSENT, buf_slice(contents), true});
}

static enum err
read_head(struct repository *r, struct batch *b, struct slice contents)
{
	char key[REPOSITORY_KEY_SIZE];

	if (contents.n < BATCH_HEAD_SIZE) {
		batch_key(key, b->timeline, b->number);
		return bucket_fail(&r->bucket, ERR_CORRUPT,
		    "The object %s is too short.", key);
	}
	b->chain = be_get64((const unsigned char *)contents.p);
	b->last = commit_mark_decode((const unsigned char *)contents.p + 8);
	return ERR_OK;
}

enum err
batch_get(struct repository *r, struct batch *b, struct buf *out)
{
	struct buf own = {0}, *contents = out != NULL ? out : &own;
	char key[REPOSITORY_KEY_SIZE];
	enum err e;

	contents->limit = BATCH_MAX_BYTES;
	batch_key(key, b->timeline, b->number);
	e = repository_get(r, key, contents, NULL);
	if (e == ERR_OK && (e = buf_error(contents)) == ERR_OK)
		e = read_head(r, b, buf_slice(contents));
	buf_fini(&own);
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

static bool
is_batch(void *unused, const char *key)
{
	struct batch b;

	(void)unused;
	return batch_parse_key(key, &b);
}

static enum err
list_batches(struct repository *r, uint64_t timeline, struct bucket_listing *l)
{
	char prefix[REPOSITORY_KEY_SIZE];
	enum err e;

	snprintf(
	    prefix, sizeof(prefix), BATCH_PREFIX "%016" PRIx64 "/", timeline);
	l->prefix = prefix;
	l->selects = is_batch;
	e = bucket_list(&r->bucket, l);
	l->prefix = NULL;
	return e;
}

/* The nearest listed number on one side of another.  0: there is none. */
static uint64_t
find_listed(const struct bucket_listing *l, uint64_t number, bool is_above)
{
	const struct bucket_entry *entry;
	uint64_t found = 0;
	struct batch b;
	size_t i;

	for (i = 0; (entry = bucket_listed(l, i)) != NULL; i++)
		if (batch_parse_key(entry->key, &b) && b.number != number &&
		    is_above == (b.number > number) &&
		    (found == 0 || is_above == (b.number < found)))
			found = b.number;
	return found;
}

static enum err
find_newest(struct repository *r, uint64_t timeline, uint64_t *number)
{
	struct bucket_listing l = {.scope = BUCKET_FIRST};
	const enum err e = list_batches(r, timeline, &l);

	*number = find_listed(&l, UINT64_MAX, false);
	bucket_listing_fini(&l);
	return e;
}

enum err
batch_get_newest(struct repository *r, uint64_t timeline, struct batch *b)
{
	enum err e;

	*b = (struct batch){.timeline = timeline};
	e = find_newest(r, timeline, &b->number);
	return e == ERR_OK && b->number > 0 ? batch_get(r, b, NULL) : e;
}

enum err
batch_get_newest_whole(struct repository *r, uint64_t timeline, struct batch *b)
{
	struct bucket_listing l = {.scope = BUCKET_CURRENT};
	enum err e = batch_get_newest(r, timeline, b);
	const uint64_t newest = b->number;

	if (e != ERR_CORRUPT)
		return e;
	if ((e = list_batches(r, timeline, &l)) == ERR_OK)
		while ((b->number = find_listed(&l, b->number, false)) > 0 &&
		       (e = batch_get(r, b, NULL)) == ERR_CORRUPT)
			continue;
	b->number = newest;
	bucket_listing_fini(&l);
	return e == ERR_CORRUPT ? ERR_OK : e;
}

struct walker {
	struct repository *repository;
	const struct batch_walk *walk;
	uint64_t next; /* the first that was not visited */
};

static void
name_batch(void *arg, uint64_t number, char key[REPOSITORY_KEY_SIZE])
{
	const struct walker *w = arg;

	batch_key(key, w->walk->timeline, number);
}

/* ERR_TAKEN: that was the last one wanted. */
static enum err
visit_batch(void *arg, uint64_t number, struct slice contents)
{
	struct walker *w = arg;
	struct batch b = {.timeline = w->walk->timeline, .number = number};
	const enum err e = read_head(w->repository, &b, contents);

	if (e != ERR_OK)
		return e;
	w->next = number + 1;
	return w->walk->visit(
		   w->walk->arg, &b, slice_from(contents, BATCH_HEAD_SIZE))
		   ? ERR_OK
		   : ERR_TAKEN;
}

/* A rule of the bucket may have removed thousands, so a hole is not probed. */
enum err
batch_walk(struct repository *r, const struct batch_walk *walk)
{
	struct bucket_listing l = {.scope = BUCKET_CURRENT};
	struct walker w = {r, walk, walk->after + 1};
	uint64_t newest;
	enum err e = find_newest(r, walk->timeline, &newest);

	if (e == ERR_OK && newest < walk->after) {
		bucket_fail(&r->bucket, ERR_CORRUPT,
		    "The commits after the snapshot are missing.");
		walk->visit(walk->arg, NULL, slice_str(""));
	}
	while (e == ERR_OK && w.next != 0 && w.next <= newest) {
		e = repository_download(
		    r, &(struct download){w.next, newest + 1, BATCH_MAX_BYTES,
			   name_batch, visit_batch, &w});
		if (e != ERR_CORRUPT)
			break;
		e = walk->visit(walk->arg, NULL, slice_str("")) ? ERR_OK
								: ERR_TAKEN;
		if (e == ERR_OK && l.entries.n == 0)
			e = list_batches(r, walk->timeline, &l);
		w.next = find_listed(&l, w.next, true);
	}
	bucket_listing_fini(&l);
	return e == ERR_TAKEN ? ERR_OK : e;
}

enum err
batch_find(struct repository *r, uint64_t sequence, struct batch *found)
{
	struct batch b = *found;
	uint64_t before = 0;
	enum err e;

	while (before + 1 < found->number) {
		b.number = before + (found->number - before) / 2;
		if ((e = batch_get(r, &b, NULL)) != ERR_OK && e != ERR_CORRUPT)
			return e;
		if (e == ERR_OK && b.last.sequence >= sequence)
			*found = b;
		else
			before = b.number;
	}
	return ERR_OK;
}
