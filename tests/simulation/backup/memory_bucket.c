#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/bucket/driver.h"
#include "store/maintenance/continuous_backup/catalog_json.h"
#include "tests/simulation/backup/invariants.h"
#include "tests/simulation/backup/memory_bucket.h"
#include "tests/simulation/backup/report.h"
#include "tests/simulation/world/random.h"

struct weather weather;

static struct object **objects; /* in the order of their keys */
static size_t nobjects;
static uint64_t last_version;
static struct catalog catalog;

/* The index of the first key that is not less. */
static size_t
seek(const char *key)
{
	size_t low = 0, high = nobjects;

	while (low < high) {
		const size_t middle = (low + high) / 2;

		if (strcmp(objects[middle]->key, key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct object *
memory_bucket_at(size_t index)
{
	return index < nobjects ? objects[index] : NULL;
}

const struct object *
memory_bucket_find(const char *key)
{
	const struct object *o = memory_bucket_at(seek(key));

	return o != NULL && strcmp(o->key, key) == 0 ? o : NULL;
}

/* The way of a request or a reply. */
static enum err
travel(struct bucket *b)
{
	const struct host *h = threads_host();

	if (h == NULL)
		return ERR_OK;
	clock_sleep_ms(weather.has_delays && random_one_in(40)
			   ? random_magnitude(100, 90000)
			   : random_between(1, 40));
	if (h->is_cut_off ||
	    (weather.fails_one_in > 0 && random_one_in(weather.fails_one_in)))
		return bucket_fail(b, ERR_BUSY, "The bucket does not answer.");
	totals->requests++;
	return ERR_OK;
}

static enum err
get_object(struct bucket *b, const char *key, struct buf *out, char *etag)
{
	struct connection *c = b->state;
	const enum err e = travel(b);
	const struct object *o = memory_bucket_find(key);

	if (e != ERR_OK || o == NULL)
		return e != ERR_OK ? e : ERR_NO_EVENT;
	buf_add(out, o->bytes, o->n);
	if (etag != NULL)
		snprintf(etag, BUCKET_ETAG_SIZE, "%" PRIu64, o->version);
	if (strcmp(key, REPOSITORY_CATALOG) == 0)
		c->loaded_ms = clock_mono_ms();
	return ERR_OK;
}

static enum err
get_range(struct bucket *b, const char *key, uint64_t offset, size_t length,
    struct buf *out)
{
	const enum err e = travel(b);
	const struct object *o = memory_bucket_find(key);

	if (e != ERR_OK || o == NULL)
		return e != ERR_OK ? e : ERR_NO_EVENT;
	if (offset < o->n)
		buf_add(out, o->bytes + offset, MIN(length, o->n - offset));
	return ERR_OK;
}

static void
store_object(const char *key, struct slice bytes)
{
	struct object *o = xmalloc(sizeof(*o) + bytes.n);
	const size_t at = seek(key);

	*o = (struct object){
	    .version = ++last_version, .put_ms = clock_mono_ms(), .n = bytes.n};
	snprintf(o->key, sizeof(o->key), "%s", key);
	memcpy(o->bytes, bytes.p, bytes.n);
	totals->hash = random_hash(totals->hash + (uint64_t)o->put_ms + at);
	if (memory_bucket_find(key) != NULL) {
		free(objects[at]);
	} else {
		objects = xrealloc(objects, (nobjects + 1) * sizeof(o));
		memmove(objects + at + 1, objects + at,
		    (nobjects++ - at) * sizeof(o));
	}
	objects[at] = o;
}

const struct catalog *
memory_bucket_catalog(void)
{
	return &catalog;
}

static void
publish_catalog(struct slice text, const struct connection *writer)
{
	struct catalog before = catalog;

	catalog = (struct catalog){0};
	if (!catalog_json_read(&catalog, text))
		report_failure("the catalog is malformed");
	invariants_see_catalog(&before, writer);
	catalog_fini(&before);
}

static bool
is_met(const char *condition, const struct object *o)
{
	if (condition == NULL)
		return true;
	return strcmp(condition, BUCKET_IF_ABSENT) == 0
		   ? o == NULL
		   : o != NULL && o->version == strtoull(condition, NULL, 10);
}

/* A driver that tries again after a lost reply finds its own write. */
static enum err
put_object(struct bucket *b, const char *key, struct slice bytes,
    const char *condition)
{
	enum err e = travel(b);

	if (e != ERR_OK || !is_met(condition, memory_bucket_find(key)))
		return e != ERR_OK ? e : ERR_TAKEN;
	store_object(key, bytes);
	if (strcmp(key, REPOSITORY_CATALOG) == 0)
		publish_catalog(bytes, b->state);
	e = travel(b);
	return e != ERR_OK && condition != NULL && random_one_in(2) ? ERR_TAKEN
								    : e;
}

static enum err
list_objects(struct bucket *b, struct bucket_listing *l)
{
	const enum err e = travel(b);
	const size_t n = strlen(l->prefix);

	for (size_t i = seek(l->prefix);
	     e == ERR_OK && i < nobjects &&
	     strncmp(objects[i]->key, l->prefix, n) == 0 &&
	     (l->scope != BUCKET_FIRST || l->entries.n == 0);
	     i++)
		bucket_listing_add(l, objects[i]->key, NULL);
	return e;
}

static enum err
remove_objects(struct bucket *b, const struct bucket_entry *entries, size_t n)
{
	const enum err e = travel(b);

	if (e != ERR_OK)
		return e;
	for (size_t i = 0; i < n; i++) {
		const size_t at = seek(entries[i].key);

		if (memory_bucket_find(entries[i].key) == NULL)
			continue;
		free(objects[at]);
		memmove(objects + at, objects + at + 1,
		    (--nobjects - at) * sizeof(*objects));
	}
	report("deletes %zu objects", n);
	invariants_check();
	return travel(b);
}

void
memory_bucket_open(struct repository *r, struct connection *c)
{
	static const struct bucket_driver driver = {.get = get_object,
	    .get_range = get_range,
	    .put = put_object,
	    .list = list_objects,
	    .remove = remove_objects};

	*c = (struct connection){0};
	*r = (struct repository){
	    .bucket = {.url = "memory", .driver = &driver, .state = c}};
}
