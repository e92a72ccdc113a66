#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/entropy.h"
#include "store/maintenance/continuous_backup/catalog.h"
#include "store/maintenance/continuous_backup/catalog_json.h"

#define KEY          REPOSITORY_CATALOG
#define MAX_BYTES    ((size_t)256 << 20)
#define UPDATE_TRIES 20

void
catalog_fini(struct catalog *c)
{
	free(c->timelines);
	free(c->snapshots);
	free(c->segments);
	free(c->holders);
	free(c->erasures);
	free(c->dropped);
	*c = (struct catalog){0};
}

static bool
is_chunk(void *unused, const char *key)
{
	char id[BLOB_ID_SIZE];

	(void)unused;
	return blob_parse_key(key, id);
}

/* A new catalog would turn all blobs into garbage. */
static enum err
explain_absence(struct bucket *b)
{
	struct bucket_listing l = {
	    .prefix = BLOB_PREFIX, .scope = BUCKET_FIRST, .selects = is_chunk};
	const enum err e = bucket_list(b, &l);
	const bool has_blobs = l.entries.n > 0;

	bucket_listing_fini(&l);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_IO : e;
	return has_blobs
		   ? bucket_fail(b, ERR_CORRUPT,
			 "The backup in %s has lost its object \"" KEY "\".",
			 b->url)
		   : bucket_fail(b, ERR_NO_EVENT,
			 "%s holds no continuous backup.", b->url);
}

enum err
catalog_load(struct repository *r, struct catalog *c)
{
	struct buf text = {.limit = MAX_BYTES};
	enum err e;

	catalog_fini(c);
	e = repository_get(r, KEY, &text, c->etag);
	if (e == ERR_OK &&
	    (buf_failed(&text) || !catalog_json_read(c, buf_slice(&text))))
		e = bucket_fail(&r->bucket, ERR_CORRUPT,
		    "The catalog is malformed, or a later version of Rill has "
		    "written it.");
	buf_fini(&text);
	if (e != ERR_OK)
		catalog_fini(c);
	return e == ERR_NO_EVENT ? explain_absence(&r->bucket) : e;
}

enum err
catalog_create(struct repository *r, struct catalog *c, uint64_t store)
{
	char *text = catalog_json_print(&(struct catalog){
	    .format = CATALOG_FORMAT_0_5, .store = store, .revision = 1});
	const enum err e =
	    repository_put(r, &(struct repository_object){KEY, BUCKET_IF_ABSENT,
				  slice_str(text), true});

	free(text);
	return e == ERR_OK || e == ERR_TAKEN ? catalog_load(r, c) : e;
}

static enum err
try_update(
    struct repository *r, struct catalog *c, catalog_edit_f *edit, void *arg)
{
	enum err e = catalog_load(r, c);
	char *before, *after;

	if (e != ERR_OK)
		return e;
	c->revision++;
	before = catalog_json_print(c);
	e = edit(c, arg);
	after = catalog_json_print(c);
	if (e != ERR_OK || strcmp(before, after) == 0)
		c->revision--;
	else
		e = repository_put(r, &(struct repository_object){KEY, c->etag,
					  slice_str(after), true});
	free(before);
	free(after);
	return e;
}

enum err
catalog_update(
    struct repository *r, struct catalog *c, catalog_edit_f *edit, void *arg)
{
	uint32_t tries = 0;
	enum err e;

	while ((e = try_update(r, c, edit, arg)) == ERR_TAKEN &&
	       ++tries < UPDATE_TRIES)
		clock_sleep_ms(entropy_below(10 * tries));
	if (e != ERR_OK)
		catalog_fini(c);
	return e;
}

enum err
catalog_admit(
    struct repository *r, const struct catalog *c, const struct blob *b)
{
	return blob_epoch(b->id) == c->epoch
		   ? ERR_OK
		   : bucket_fail(&r->bucket, ERR_BUSY,
			 "Old objects were deleted during an upload, so it is "
			 "repeated.");
}

struct timeline *
catalog_timeline(const struct catalog *c, uint64_t id)
{
	size_t i;

	for (i = 0; i < c->ntimelines; i++)
		if (c->timelines[i].id == id)
			return &c->timelines[i];
	return NULL;
}

struct timeline *
catalog_numbered(const struct catalog *c, uint64_t number)
{
	size_t i;

	for (i = 0; i < c->ntimelines; i++)
		if (c->timelines[i].number == number)
			return &c->timelines[i];
	return NULL;
}

struct timeline *
catalog_heir(const struct catalog *c, uint64_t ancestor, uint64_t id)
{
	struct timeline *t = catalog_timeline(c, id);
	size_t left = c->ntimelines;

	for (; t != NULL && left > 0; left--) {
		if (t->parent == ancestor)
			return t;
		t = catalog_timeline(c, t->parent);
	}
	return NULL;
}

struct timeline *
catalog_in_state(const struct catalog *c, enum timeline_state state)
{
	size_t i;

	for (i = 0; i < c->ntimelines; i++)
		if (c->timelines[i].state == state)
			return &c->timelines[i];
	return NULL;
}

struct snapshot *
catalog_oldest(const struct catalog *c, uint64_t timeline)
{
	size_t i;

	for (i = 0; i < c->nsnapshots; i++)
		if (c->snapshots[i].timeline == timeline)
			return &c->snapshots[i];
	return NULL;
}

struct snapshot *
catalog_newest(const struct catalog *c, uint64_t timeline)
{
	size_t i;

	for (i = c->nsnapshots; i-- > 0;)
		if (c->snapshots[i].timeline == timeline)
			return &c->snapshots[i];
	return NULL;
}

/* A struct stored_segment begins with its name. */
static int
compare_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

struct stored_segment *
catalog_segment(const struct catalog *c, const char *name)
{
	return c->nsegments == 0 ? NULL
				 : bsearch(name, c->segments, c->nsegments,
				       sizeof(*c->segments), compare_names);
}

void
catalog_add_segment(struct catalog *c, const char *name, const struct blob *b)
{
	struct stored_segment s = {.blob = *b, .released = c->revision};

	if (catalog_segment(c, name) != NULL)
		return;
	snprintf(s.name, sizeof(s.name), "%s", name);
	*CATALOG_ADD(c, segments) = s;
	qsort(c->segments, c->nsegments, sizeof(s), compare_names);
}

uint64_t
catalog_new_id(void)
{
	uint64_t id;

	entropy_fill(&id, sizeof(id));
	return id >> 1 | 1;
}
