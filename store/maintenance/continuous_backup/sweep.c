#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/sweep.h"

struct garbage_filter {
	const struct catalog *catalog;
	char (*needed)[BLOB_ID_SIZE]; /* sorted */
	size_t n;
	uint64_t epoch_end; /* blobs from this epoch on stay */
};

static int
compare_ids(const void *a, const void *b)
{
	return strcmp(a, b);
}

static void
list_needed(struct garbage_filter *f, uint64_t epoch_end)
{
	const struct catalog *c = f->catalog;
	size_t i;

	f->needed = xrealloc(f->needed,
	    (c->nsnapshots + c->nsegments + c->nerasures + 1) * BLOB_ID_SIZE);
	f->n = 0;
	f->epoch_end = epoch_end;
	for (i = 0; i < c->nsnapshots; i++)
		memcpy(
		    f->needed[f->n++], c->snapshots[i].blob.id, BLOB_ID_SIZE);
	for (i = 0; i < c->nsegments; i++)
		memcpy(f->needed[f->n++], c->segments[i].blob.id, BLOB_ID_SIZE);
	for (i = 0; i < c->nerasures; i++)
		memcpy(f->needed[f->n++], c->erasures[i].blob.id, BLOB_ID_SIZE);
	qsort(f->needed, f->n, BLOB_ID_SIZE, compare_ids);
}

static bool
is_garbage(void *filter, const char *key)
{
	const struct garbage_filter *f = filter;
	const struct snapshot *oldest;
	char id[BLOB_ID_SIZE];
	struct batch b;

	if (blob_parse_key(key, id))
		return blob_epoch(id) < f->epoch_end &&
		       bsearch(id, f->needed, f->n, BLOB_ID_SIZE,
			   compare_ids) == NULL;
	if (!batch_parse_key(key, &b))
		return false;
	oldest = catalog_oldest(f->catalog, b.timeline);
	return catalog_timeline(f->catalog, b.timeline) == NULL ||
	       (oldest != NULL && b.number < oldest->batch);
}

static enum err
list_garbage(struct bucket *b, struct bucket_listing *l)
{
	enum err e;

	bucket_listing_fini(l);
	l->prefix = BLOB_PREFIX;
	e = bucket_list(b, l);
	l->prefix = BATCH_PREFIX;
	return e == ERR_OK ? bucket_list(b, l) : e;
}

/* A catalog_edit_f. */
static enum err
begin_epoch(struct catalog *c, void *unused)
{
	(void)unused;
	c->epoch++;
	return ERR_OK;
}

static enum err
delete_garbage(
    struct repository *r, struct catalog *c, struct bucket_listing *l)
{
	enum err e = catalog_update(r, c, begin_epoch, NULL);

	list_needed(l->arg, c->epoch);
	if (e != ERR_OK || (e = bucket_delete(&r->bucket, l)) != ERR_OK ||
	    l->scope != BUCKET_VERSIONS ||
	    (e = list_garbage(&r->bucket, l)) != ERR_OK || l->entries.n == 0)
		return e;
	return bucket_fail(&r->bucket, ERR_BUSY, "The bucket still lists %s.",
	    bucket_listed(l, 0)->key);
}

enum err
sweep_repository(
    struct repository *r, struct catalog *c, enum bucket_scope scope)
{
	struct garbage_filter f = {.catalog = c};
	struct bucket_listing l = {
	    .scope = scope, .selects = is_garbage, .arg = &f};
	enum err e = catalog_load(r, c);

	list_needed(&f, UINT64_MAX);
	if (e == ERR_OK && (e = list_garbage(&r->bucket, &l)) == ERR_OK &&
	    l.entries.n > 0)
		e = delete_garbage(r, c, &l);
	bucket_listing_fini(&l);
	free(f.needed);
	return e;
}
