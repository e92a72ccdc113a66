#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/memory_limit.h"
#include "lib/mutex.h"
#include "store/bdb/caches/row_cache.h"

#define BYTES_PER_BUCKET 64

/* In the ring, followed by the key and the value.  It never wraps around. */
struct header {
	uint64_t previous; /* link: in the same bucket */
	uint16_t key_len, value_len;
	uint8_t table;
	bool is_absent;
};

/*
 * Offsets count bytes since the ring was empty.  A link is an entry's offset
 * plus one, or 0 for none.  A row's newest entry hides its older ones.
 */
struct row_cache {
	struct mutex mutex; /* a commit is reported without the write lock */
	struct table_changes *changes;
	uint64_t seen[TABLES_MAX];  /* the counts after its own last changes */
	uint64_t start[TABLES_MAX]; /* a table's entries below it are dropped */
	uint64_t end;
	uint64_t ticket;    /* of the newest transaction */
	uint64_t committed; /* the entries from here on are not known to be */
	uint64_t *buckets;  /* links, by a key's hash */
	char *ring;         /* NULL until a row comes, or without memory */
	size_t size;        /* of the ring; a power of 2 */
};

struct row_cache *
row_cache_new(struct table_changes *changes)
{
	struct row_cache *c = xcalloc(1, sizeof(*c));

	mutex_init(&c->mutex);
	c->changes = changes;
	c->size = memory_limit_scale(ROW_CACHE_BYTES);
	return c;
}

void
row_cache_free(struct row_cache **cp)
{
	struct row_cache *c = *cp;

	if (c == NULL)
		return;
	mutex_fini(&c->mutex);
	free(c->buckets);
	free(c->ring);
	free(c);
	*cp = NULL;
}

uint64_t
row_cache_begin(struct row_cache *c)
{
	uint64_t ticket;
	size_t t;

	mutex_lock(&c->mutex);
	if (c->committed != c->end)
		for (t = 0; t < TABLES_MAX; t++)
			c->start[t] = c->end;
	c->committed = c->end;
	ticket = ++c->ticket;
	mutex_unlock(&c->mutex);
	return ticket;
}

void
row_cache_commit(struct row_cache *c, uint64_t ticket)
{
	mutex_lock(&c->mutex);
	if (ticket == c->ticket)
		c->committed = c->end;
	mutex_unlock(&c->mutex);
}

static uint64_t *
bucket_of(const struct row_cache *c, struct slice key)
{
	return &c->buckets[slice_hash(key) & (c->size / BYTES_PER_BUCKET - 1)];
}

static bool
find_row(const struct row_cache *c, struct cached_row *row)
{
	const uint64_t start =
	    MAX(c->start[row->table], c->end - MIN(c->end, c->size));
	const char *p;
	struct header h;
	uint64_t link;

	for (link = *bucket_of(c, row->key); link > start; link = h.previous) {
		p = c->ring + ((link - 1) & (c->size - 1));
		memcpy(&h, p, sizeof(h));
		p += sizeof(h);
		if (h.table == row->table &&
		    slice_eq(slice(p, h.key_len), row->key)) {
			row->value = slice(p + h.key_len, h.value_len);
			row->is_absent = h.is_absent;
			return true;
		}
	}
	return false;
}

bool
row_cache_get(struct row_cache *c, struct cached_row *row)
{
	bool is_found;

	mutex_lock(&c->mutex);
	is_found = c->ring != NULL &&
		   c->seen[row->table] == c->changes->counts[row->table] &&
		   find_row(c, row);
	mutex_unlock(&c->mutex);
	return is_found;
}

bool
row_cache_peek(
    struct row_cache *c, struct cached_row *row, void *memory, size_t size)
{
	bool is_found;

	mutex_lock(&c->mutex);
	is_found = c->ring != NULL && find_row(c, row) && row->value.n <= size;
	if (is_found && row->value.n > 0)
		row->value.p = memcpy(memory, row->value.p, row->value.n);
	mutex_unlock(&c->mutex);
	return is_found;
}

static bool
has_memory(struct row_cache *c)
{
	if (c->buckets == NULL)
		c->buckets =
		    calloc(c->size / BYTES_PER_BUCKET, sizeof(*c->buckets));
	if (c->buckets != NULL && c->ring == NULL)
		c->ring = malloc(c->size);
	return c->ring != NULL;
}

static void
add_row(struct row_cache *c, const struct cached_row *row)
{
	uint64_t *bucket = bucket_of(c, row->key);
	const struct header h = {*bucket, (uint16_t)row->key.n,
	    (uint16_t)row->value.n, (uint8_t)row->table, row->is_absent};
	const size_t bytes = sizeof(h) + row->key.n + row->value.n,
		     room = c->size - (c->end & (c->size - 1));
	char *p;

	if (bytes > room)
		c->end += room;
	p = c->ring + (c->end & (c->size - 1));
	memcpy(p, &h, sizeof(h));
	memcpy(p + sizeof(h), row->key.p, row->key.n);
	if (row->value.n > 0)
		memcpy(p + sizeof(h) + row->key.n, row->value.p, row->value.n);
	*bucket = c->end + 1;
	c->end += bytes;
}

/* The row is the table's after so many changes, 0 or 1, which are counted. */
static void
keep_row(struct row_cache *c, const struct cached_row *row, uint64_t changes)
{
	const enum table t = row->table;
	const uint64_t count =
	    atomic_fetch_add(&c->changes->counts[t], changes);

	if (row->key.n + row->value.n > ROW_CACHE_MAX_ROW_BYTES)
		return;
	mutex_lock(&c->mutex);
	if (has_memory(c)) {
		if (c->seen[t] != count)
			c->start[t] = c->end;
		c->seen[t] = count + changes;
		add_row(c, row);
	}
	mutex_unlock(&c->mutex);
}

void
row_cache_note_absent(struct row_cache *c, enum table t, struct slice key)
{
	keep_row(c, &(struct cached_row){t, key, .is_absent = true}, 0);
}

void
row_cache_put(struct row_cache *c, const struct cached_row *row)
{
	keep_row(c, row, 1);
}

void
row_cache_invalidate(struct row_cache *c, enum table t)
{
	atomic_fetch_add(&c->changes->counts[t], 1);
}
