#include "config.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/memory_limit.h"
#include "store/bdb/caches/snapshot_cache.h"

#define SETS 32768
#define WAYS 2

/* One that is all zeros has an empty key, which no row has. */
struct slot {
	uint64_t snapshot;
	uint8_t table, key_len, value_len;
	bool exists;
	char bytes[SNAPSHOT_CACHE_MAX_ROW_BYTES]; /* the key, then the value */
};

struct set {
	atomic_bool is_busy;
	uint8_t victim; /* the slot that was not used last */
	struct slot slots[WAYS];
};

struct snapshot_cache {
	struct undo_log *log;
	size_t nsets; /* a power of 2 */
	struct set sets[];
};

struct snapshot_cache *
snapshot_cache_new(struct undo_log *log)
{
	const size_t n = memory_limit_scale(SETS);
	struct snapshot_cache *c =
	    calloc(1, sizeof(*c) + n * sizeof(struct set));

	if (c == NULL)
		return NULL;
	c->log = log;
	c->nsets = n;
	return c;
}

void
snapshot_cache_free(struct snapshot_cache **cp)
{
	free(*cp);
	*cp = NULL;
}

/* NULL: another thread has it. */
static struct set *
try_lock_set(struct snapshot_cache *c, struct slice key)
{
	struct set *set;

	if (c == NULL || key.n == 0)
		return NULL;
	set = &c->sets[slice_hash(key) & (c->nsets - 1)];
	return atomic_exchange_explicit(
		   &set->is_busy, true, memory_order_acquire)
		   ? NULL
		   : set;
}

static void
unlock_set(struct set *set)
{
	atomic_store_explicit(&set->is_busy, false, memory_order_release);
}

static struct slot *
find_slot(struct set *set, struct undo_key name)
{
	struct slot *s;

	for (s = set->slots; s < set->slots + WAYS; s++)
		if (s->table == name.table &&
		    slice_eq(slice(s->bytes, s->key_len), name.key))
			return s;
	return NULL;
}

/* A later snapshot has less of the log to search, and expires later. */
static void
mark_used(struct set *set, struct slot *s, uint64_t snapshot)
{
	s->snapshot = snapshot;
	set->victim = (uint8_t)((s - set->slots + 1) % WAYS);
}

bool
snapshot_cache_get(struct snapshot_cache *c, struct snapshot_row *row,
    char memory[SNAPSHOT_CACHE_MAX_ROW_BYTES])
{
	struct set *set = try_lock_set(c, row->name.key);
	struct slot *s;
	bool is_found;

	if (set == NULL)
		return false;
	is_found = (s = find_slot(set, row->name)) != NULL &&
		   undo_log_is_unchanged(
		       c->log, MIN(s->snapshot, row->snapshot), row->name);
	if (is_found) {
		mark_used(set, s, MAX(s->snapshot, row->snapshot));
		row->exists = s->exists;
		row->value =
		    slice(memcpy(memory, s->bytes + s->key_len, s->value_len),
			s->value_len);
	}
	unlock_set(set);
	return is_found;
}

void
snapshot_cache_put(struct snapshot_cache *c, const struct snapshot_row *row)
{
	const struct slice key = row->name.key;
	struct set *set;
	struct slot *s;

	if (key.n + row->value.n > SNAPSHOT_CACHE_MAX_ROW_BYTES ||
	    (set = try_lock_set(c, key)) == NULL)
		return;
	if ((s = find_slot(set, row->name)) == NULL)
		s = &set->slots[set->victim];
	mark_used(set, s, row->snapshot);
	s->table = (uint8_t)row->name.table;
	s->key_len = (uint8_t)key.n;
	s->value_len = (uint8_t)row->value.n;
	s->exists = row->exists;
	memcpy(s->bytes, key.p, key.n);
	if (row->value.n > 0)
		memcpy(s->bytes + key.n, row->value.p, row->value.n);
	unlock_set(set);
}
