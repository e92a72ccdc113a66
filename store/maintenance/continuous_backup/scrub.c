#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/scrub.h"
#include "store/maintenance/continuous_backup/main_line.h"

/* Of chunks, and of batches, a turn reads a thirtieth within these bounds. */
#define TURNS     30
#define MIN_SHARE 32
#define MAX_SHARE 512

#define MAX_BATCHES ((size_t)256 << 20) /* eight years, at one a second */

/* Berkeley DB's first page of a file has a random id, and no stub needs it. */
#define LIBRARY_PAGE_BYTES 4096

/* A blob that the catalog names. */
struct expected_blob {
	struct flaw flaw; /* that it would be */
	uint64_t listed;  /* chunks */
	bool is_suspect;
};

struct comparison {
	struct repository *repository;
	struct scrub *found;
	struct expected_blob *blobs; /* in the order of their ids */
	size_t nblobs;
	uint64_t first_batch;
	struct buf batches; /* a byte for each from that on; 0: suspect */
	struct buf contents;
};

void
scrub_fini(struct scrub *v)
{
	catalog_fini(&v->catalog);
	free(v->flaws);
	*v = (struct scrub){0};
}

void
scrub_key(
    char key[REPOSITORY_KEY_SIZE], const struct scrub *v, const struct flaw *f)
{
	if (f->kind == FLAW_BATCH)
		batch_key(key, v->timeline, f->number);
	else
		blob_key(key, f->blob.id, f->number);
}

void
scrub_print(struct buf *out, const struct scrub *v)
{
	char key[REPOSITORY_KEY_SIZE];
	size_t i;

	for (i = 0; i < v->nflaws; i++) {
		scrub_key(key, v, &v->flaws[i]);
		buf_printf(out, "%s\n", key);
	}
}

/* All objects are read here.  ERR_CORRUPT: this one is missing or damaged. */
static enum err
read_object(struct repository *r, const char *key, struct buf *out)
{
	enum err e;

	out->limit = slice_starts(slice_str(key), BATCH_PREFIX)
			 ? BATCH_MAX_BYTES
			 : BLOB_MAX_CHUNK_BYTES;
	if (out->size > out->limit)
		buf_fini(out);
	e = repository_get(r, key, out, NULL);
	/* MinIO answers 503 for good once an object has rotted on its disk. */
	if (e == ERR_BUSY && bucket_get_range(&r->bucket, REPOSITORY_CATALOG, 0,
				 1, out) == ERR_OK)
		e = repository_get(r, key, out, NULL);
	else if (e == ERR_BUSY)
		return e;
	if (e == ERR_DENIED || e == ERR_IO || e == ERR_BUSY) {
		e = bucket_get_range(&r->bucket, REPOSITORY_CATALOG, 0, 1, out);
		return e == ERR_OK         ? ERR_CORRUPT
		       : e == ERR_NO_EVENT ? ERR_IO
					   : e;
	}
	return e == ERR_NO_EVENT || e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

/* ERR_CORRUPT: the flaw's number is now that of a bad object. */
static enum err
find_bad_object(struct repository *r, const struct scrub *v, struct flaw *f)
{
	const bool is_batch = f->kind == FLAW_BATCH;
	uint64_t left = is_batch ? 1 : f->blob.chunks;
	char key[REPOSITORY_KEY_SIZE];
	struct buf contents = {0};
	enum err e = ERR_OK;

	while (e == ERR_OK && left-- > 0) {
		scrub_key(key, v, f);
		if ((e = read_object(r, key, &contents)) == ERR_OK && !is_batch)
			f->number = (f->number + 1) % f->blob.chunks;
	}
	buf_fini(&contents);
	return e;
}

/* A side line's erasures are no concern of another timeline. */
static enum err
load_catalog(struct repository *r, struct scrub *v)
{
	const enum err e = catalog_load(r, &v->catalog);
	const struct timeline *t = catalog_timeline(&v->catalog, v->timeline);

	if (t != NULL)
		main_line_select_erasures(&v->catalog, t, t);
	return e;
}

static bool
is_named(const struct scrub *v, const struct flaw *f)
{
	const struct catalog *c = &v->catalog;
	const struct stored_segment *segment = catalog_segment(c, f->segment);
	const struct snapshot *oldest = catalog_oldest(c, v->timeline);
	size_t i;

	if (f->kind == FLAW_BATCH)
		return oldest != NULL && f->number >= oldest->batch;
	for (i = 0; i < c->nsnapshots; i++)
		if (strcmp(c->snapshots[i].blob.id, f->blob.id) == 0)
			return true;
	for (i = 0; i < c->nerasures; i++)
		if (strcmp(c->erasures[i].blob.id, f->blob.id) == 0)
			return true;
	return segment != NULL && strcmp(segment->blob.id, f->blob.id) == 0;
}

/* The catalog is read last: a sweep deletes only what it has ceased to name. */
static enum err
drop_unnamed(struct repository *r, struct scrub *v)
{
	const enum err e = load_catalog(r, v);
	size_t i = v->nflaws;

	while (e == ERR_OK && i-- > 0)
		if (!is_named(v, &v->flaws[i]))
			v->flaws[i] = v->flaws[--v->nflaws];
	return e;
}

/* A batch that is back may have hidden an older one, so its flaw stays. */
enum err
scrub_review(struct repository *r, struct scrub *v)
{
	size_t i = v->nflaws;
	enum err e;

	while (i-- > 0) {
		if (v->flaws[i].kind == FLAW_BATCH)
			continue;
		if ((e = find_bad_object(r, v, &v->flaws[i])) == ERR_OK)
			v->flaws[i] = v->flaws[--v->nflaws];
		else if (e != ERR_CORRUPT)
			return e;
	}
	return drop_unnamed(r, v);
}

/* A struct expected_blob begins with its id. */
static int
compare_ids(const void *a, const void *b)
{
	return strcmp(a, b);
}

static void
expect_blobs(struct comparison *c)
{
	const struct catalog *k = &c->found->catalog;
	struct expected_blob *b = c->blobs = xcalloc(
	    k->nsegments + k->nsnapshots + k->nerasures + 1, sizeof(*b));
	size_t i;

	for (i = 0; i < k->nsegments; i++, b++) {
		b->flaw = (struct flaw){
		    .blob = k->segments[i].blob, .kind = FLAW_SEGMENT};
		memcpy(b->flaw.segment, k->segments[i].name, SEGMENT_NAME_SIZE);
	}
	for (i = 0; i < k->nsnapshots; i++)
		if (k->snapshots[i].timeline == c->found->timeline)
			(b++)->flaw =
			    (struct flaw){.blob = k->snapshots[i].blob,
				.kind = FLAW_SNAPSHOT};
	for (i = 0; i < k->nerasures; i++)
		(b++)->flaw = (struct flaw){
		    .blob = k->erasures[i].blob, .kind = FLAW_ERASURES};
	c->nblobs = (size_t)(b - c->blobs);
	qsort(c->blobs, c->nblobs, sizeof(*b), compare_ids);
}

static enum err
expect_batches(struct comparison *c)
{
	const struct scrub *v = c->found;
	const struct snapshot *oldest =
	    catalog_oldest(&v->catalog, v->timeline);
	size_t n;

	if (oldest == NULL || oldest->batch > v->head)
		return ERR_OK;
	c->first_batch = oldest->batch;
	n = (size_t)MIN(v->head - oldest->batch + 1, MAX_BATCHES + 1);
	c->batches.limit = MAX_BATCHES;
	if (!buf_reserve(&c->batches, n))
		return bucket_fail(&c->repository->bucket, ERR_NO_MEMORY,
		    "The backup has too many batches of commits to check.");
	memset(c->batches.p, 0, n);
	c->batches.n = n;
	return ERR_OK;
}

/* NULL: the key is not that of an expected chunk. */
static struct expected_blob *
find_blob(const struct comparison *c, const char *key, uint64_t *chunk)
{
	struct expected_blob *b;
	char id[BLOB_ID_SIZE];

	if (!blob_parse_key(key, id))
		return NULL;
	b = bsearch(id, c->blobs, c->nblobs, sizeof(*b), compare_ids);
	*chunk = strtoull(strrchr(key, '/') + 1, NULL, 10);
	return b != NULL && *chunk < b->flaw.blob.chunks ? b : NULL;
}

/* Its byte.  NULL: the key is not that of an expected batch. */
static char *
find_batch(const struct comparison *c, const char *key)
{
	struct batch b;

	return batch_parse_key(key, &b) && b.timeline == c->found->timeline &&
		       b.number - c->first_batch < c->batches.n
		   ? c->batches.p + (b.number - c->first_batch)
		   : NULL;
}

/* It selects nothing, so that a listing of any length takes no memory. */
static bool
tick_off(void *comparison, const char *key)
{
	uint64_t chunk;
	struct expected_blob *blob = find_blob(comparison, key, &chunk);
	char *batch = find_batch(comparison, key);

	if (blob != NULL)
		blob->listed++;
	if (batch != NULL)
		*batch = 1;
	return false;
}

static enum err
list_objects(struct comparison *c)
{
	struct bucket *b = &c->repository->bucket;
	char prefix[REPOSITORY_KEY_SIZE];
	struct bucket_listing l = {.prefix = BLOB_PREFIX,
	    .scope = BUCKET_CURRENT,
	    .selects = tick_off,
	    .arg = c};
	enum err e = bucket_list(b, &l);

	batch_key(prefix, c->found->timeline, 0);
	strrchr(prefix, '/')[1] = '\0';
	l.prefix = prefix;
	if (e == ERR_OK && c->batches.n > 0)
		e = bucket_list(b, &l);
	bucket_listing_fini(&l);
	return e;
}

static void
suspect_object(struct comparison *c, const char *key)
{
	uint64_t chunk;
	struct expected_blob *blob = find_blob(c, key, &chunk);
	char *batch = find_batch(c, key);

	if (blob != NULL) {
		blob->is_suspect = true;
		blob->flaw.number = chunk;
	}
	if (batch != NULL)
		*batch = 0;
}

static void
suspect_objects(struct comparison *c, struct slice keys)
{
	char key[REPOSITORY_KEY_SIZE];
	struct slice line;

	while (keys.n > 0) {
		line = slice_take(&keys, '\n');
		snprintf(key, sizeof(key), "%.*s", (int)line.n, line.p);
		suspect_object(c, key);
	}
}

/* Whether a turn reads the object with this index, of n in all. */
static bool
is_in_share(uint64_t turn, uint64_t index, uint64_t n)
{
	const uint64_t share =
	    MIN(MAX(howmany(n, TURNS), MIN_SHARE), MAX_SHARE);

	return (index + n - turn * share % n) % n < share;
}

static enum err
sample_object(struct comparison *c, const struct flaw *f)
{
	char key[REPOSITORY_KEY_SIZE];
	enum err e;

	scrub_key(key, c->found, f);
	if ((e = read_object(c->repository, key, &c->contents)) == ERR_CORRUPT)
		suspect_object(c, key);
	return e == ERR_CORRUPT ? ERR_OK : e;
}

static enum err
read_share(struct comparison *c)
{
	const uint64_t turn = c->found->turn;
	uint64_t chunks = 0, index = 0;
	enum err e = ERR_OK;
	struct flaw f;
	size_t i;

	for (i = 0; i < c->nblobs; i++)
		chunks += c->blobs[i].listed;
	for (i = 0; i < c->nblobs; i++) {
		f = c->blobs[i].flaw;
		for (f.number = 0; f.number < c->blobs[i].listed; f.number++)
			if (e == ERR_OK && is_in_share(turn, index++, chunks))
				e = sample_object(c, &f);
	}
	for (i = 0; e == ERR_OK && i < c->batches.n; i++)
		if (is_in_share(turn, i, c->batches.n))
			e = sample_object(c, &(struct flaw){.kind = FLAW_BATCH,
						 .number = c->first_batch + i});
	return e;
}

/* A listing may lag, so only a read makes a flaw of a suspect. */
static enum err
add_if_bad(struct comparison *c, struct flaw f)
{
	struct scrub *v = c->found;
	const enum err e = find_bad_object(c->repository, v, &f);

	f.revision = v->catalog.revision;
	if (e == ERR_CORRUPT)
		v->flaws[v->nflaws++] = f;
	return e == ERR_CORRUPT ? ERR_OK : e;
}

static enum err
collect_flaws(struct comparison *c)
{
	struct scrub *v = c->found;
	const struct expected_blob *b;
	size_t i = c->batches.n;
	enum err e = ERR_OK;

	v->flaws = xcalloc(c->nblobs + 1, sizeof(*v->flaws));
	while (e == ERR_OK && v->nflaws == 0 && i-- > 0)
		if (c->batches.p[i] == 0)
			e = add_if_bad(c, (struct flaw){.kind = FLAW_BATCH,
					      .number = c->first_batch + i});
	for (b = c->blobs; e == ERR_OK && b < c->blobs + c->nblobs; b++)
		if (b->is_suspect || b->listed != b->flaw.blob.chunks)
			e = add_if_bad(c, b->flaw);
	return e == ERR_OK && v->nflaws > 0 ? drop_unnamed(c->repository, v)
					    : e;
}

enum err
scrub_compare(struct repository *r, struct scrub *v, struct slice suspects)
{
	struct scrub found = {
	    .timeline = v->timeline, .head = v->head, .turn = v->turn};
	struct comparison c = {.repository = r, .found = &found};
	enum err e = load_catalog(r, &found);

	expect_blobs(&c);
	if (e == ERR_OK && (e = expect_batches(&c)) == ERR_OK &&
	    (e = list_objects(&c)) == ERR_OK &&
	    (e = read_share(&c)) == ERR_OK) {
		suspect_objects(&c, suspects);
		e = collect_flaws(&c);
	}
	scrub_fini(e == ERR_OK ? v : &found);
	if (e == ERR_OK)
		*v = found;
	free(c.blobs);
	buf_fini(&c.batches);
	buf_fini(&c.contents);
	return e;
}

/*
 * The catalog does not say which segments a snapshot needs.  One that another
 * node holds may be of that node's snapshot, so only a later one is sure.
 */
bool
scrub_can_spare(const struct scrub *v, const struct flaw *f)
{
	const struct snapshot *newest =
	    catalog_newest(&v->catalog, v->timeline);
	const struct stored_segment *s =
	    catalog_segment(&v->catalog, f->segment);

	if (newest == NULL || f->kind == FLAW_ERASURES)
		return false;
	if (f->kind == FLAW_BATCH)
		return f->number < newest->batch;
	if (f->kind == FLAW_SNAPSHOT)
		return strcmp(f->blob.id, newest->blob.id) != 0;
	return s != NULL && s->released <= newest->revision &&
	       (s->holders == 0 || f->revision <= newest->revision);
}

static bool
is_in_file(int fd, uint64_t offset, struct slice chunk)
{
	char page[LIBRARY_PAGE_BYTES];
	size_t at, n;

	for (at = offset == 0 ? sizeof(page) : 0; at < chunk.n; at += n) {
		n = MIN(sizeof(page), chunk.n - at);
		if (pread(fd, page, n, (off_t)(offset + at)) != (ssize_t)n ||
		    memcmp(page, chunk.p + at, n) != 0)
			return false;
	}
	return true;
}

enum err
scrub_match_file(struct repository *r, const struct blob *b, const char *path)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	char key[REPOSITORY_KEY_SIZE];
	struct buf chunk = {0};
	uint64_t i, bytes, bad = 0;
	enum err e =
	    fd >= 0 && files_size(path, &bytes) == 0 && bytes == b->bytes
		? ERR_OK
		: ERR_WRONG_VERSION;

	for (i = 0; e == ERR_OK && i < b->chunks; i++) {
		blob_key(key, b->id, i);
		if ((e = read_object(r, key, &chunk)) == ERR_CORRUPT) {
			bad++;
			e = ERR_OK;
		} else if (e == ERR_OK && (buf_failed(&chunk) ||
					      !is_in_file(fd, i * CHUNK_BYTES,
						  buf_slice(&chunk)))) {
			e = ERR_WRONG_VERSION;
		}
	}
	if (fd >= 0)
		close(fd);
	buf_fini(&chunk);
	return e == ERR_OK && bad > 0 ? ERR_NO_EVENT : e;
}
