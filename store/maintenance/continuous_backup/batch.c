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

enum err
batch_get(struct repository *r, struct batch *b, struct buf *out)
{
	struct buf own = {0}, *contents = out != NULL ? out : &own;
	char key[REPOSITORY_KEY_SIZE];
	enum err e;

	contents->limit = BATCH_MAX_BYTES;
	batch_key(key, b->timeline, b->number);
	e = repository_get(r, key, contents, NULL);
	if (e == ERR_OK && contents->n >= BATCH_HEAD_SIZE &&
	    !buf_failed(&own)) {
		b->chain = be_get64((unsigned char *)contents->p);
		b->last = commit_mark_decode((unsigned char *)contents->p + 8);
	} else if (e == ERR_OK) {
		e = bucket_fail(&r->bucket, ERR_CORRUPT,
		    "The object %s is too short.", key);
	}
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

enum err
batch_get_newest(struct repository *r, uint64_t timeline, struct batch *b)
{
	char prefix[REPOSITORY_KEY_SIZE];
	struct bucket_listing l = {
	    .prefix = prefix, .scope = BUCKET_FIRST, .selects = is_batch};
	enum err e;

	*b = (struct batch){.timeline = timeline};
	snprintf(
	    prefix, sizeof(prefix), BATCH_PREFIX "%016" PRIx64 "/", timeline);
	if ((e = bucket_list(&r->bucket, &l)) == ERR_OK && l.entries.n > 0 &&
	    batch_parse_key(bucket_listed(&l, 0)->key, b))
		e = batch_get(r, b, NULL);
	bucket_listing_fini(&l);
	return e;
}
