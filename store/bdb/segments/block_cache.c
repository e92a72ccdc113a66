#include "config.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "lib/memory_limit.h"
#include "lib/mutex.h"
#include "store/bdb/segments/block_cache.h"
#include "store/events/block.h"

#define MEMORY_PER_CACHE 64
#define MIN_CACHE_BYTES  ((uint64_t)4 << 20)
#define MAX_CACHE_BYTES  ((uint64_t)256 << 20)
#define MISSES           4093 /* a prime */
#define SHORTCUTS        8
#define CHAINS           131071 /* a prime */

/*
 * A block lies in a *slot* of so many steps, and slots are reused.  Else each
 * of malloc()'s arenas would in turn grow to the size of the cache.  A share of
 * the cache is left to free slots, so that there mostly is one of the right
 * size.
 */
#define STEP_BYTES      512
#define SIZES           (BLOCK_CACHE_MAX_BLOCK_BYTES / STEP_BYTES + 1)
#define CACHE_PER_SPARE 32

struct cached_block {
	struct block_key key;
	atomic_uint users; /* the cache is one of them */
	bool was_found;    /* since it last went to the end of by_age */
	bool is_listed;
	uint64_t walk_end;
	LIST_ENTRY(cached_block) in_chain;
	TAILQ_ENTRY(cached_block) by_age;
	/* Some records, evenly spread, so that a reader need not pass all. */
	uint64_t positions[SHORTCUTS];
	uint32_t offsets[SHORTCUTS];
	size_t nshortcuts;
	size_t n;
	char records[];
};

static struct mutex mutex = {.lock = PTHREAD_MUTEX_INITIALIZER};
LIST_HEAD(chain, cached_block);
static struct chain chains[CHAINS];
TAILQ_HEAD(block_list, cached_block);
static struct block_list by_age = TAILQ_HEAD_INITIALIZER(by_age);
static struct chain free_slots[SIZES]; /* by their steps */
static uint64_t bytes, free_bytes, max_bytes;
static atomic_bool is_full;
static _Atomic uint64_t misses[MISSES]; /* the ends of blocks turned away */

static size_t
steps_for(size_t n)
{
	return howmany(n, STEP_BYTES);
}

static size_t
size_for(size_t n)
{
	return sizeof(struct cached_block) + steps_for(n) * STEP_BYTES;
}

/* NULL: there is none. */
static struct cached_block *
take_free_slot(size_t steps)
{
	struct cached_block *b = LIST_FIRST(&free_slots[steps]);

	assert(mutex_is_held(&mutex));
	if (b != NULL) {
		LIST_REMOVE(b, in_chain);
		free_bytes -= size_for(b->n);
	}
	return b;
}

static void
free_block(struct cached_block *b)
{
	assert(mutex_is_held(&mutex));
	LIST_INSERT_HEAD(&free_slots[steps_for(b->n)], b, in_chain);
	free_bytes += size_for(b->n);
}

/* The sizes take turns, so those that are no longer asked for run out. */
static void
give_back_down_to(uint64_t limit)
{
	static size_t steps;

	for (; free_bytes > limit; steps = (steps + 1) % SIZES)
		free(take_free_slot(steps));
}

/* Neighbouring blocks get neighbouring chains, which a walk finds warm. */
static struct chain *
chain_of(const struct block_key *key)
{
	return &chains[key->last % CHAINS];
}

/* The digest does not choose the chain, so it can be changed in place. */
static struct cached_block *
find_and_rename(const struct block_key *key, uint64_t new_digest)
{
	struct cached_block *b;

	mutex_lock(&mutex);
	b = LIST_FIRST(chain_of(key));
	while (b != NULL && memcmp(&b->key, key, sizeof(*key)) != 0)
		b = LIST_NEXT(b, in_chain);
	if (b != NULL) {
		atomic_fetch_add(&b->users, 1);
		b->was_found = true;
		b->key.digest = new_digest;
	}
	mutex_unlock(&mutex);
	return b;
}

struct cached_block *
block_cache_find(const struct block_key *key)
{
	return find_and_rename(key, key->digest);
}

struct cached_block *
block_cache_find_moved(const struct block_key *key, uint64_t own_digest)
{
	return find_and_rename(
	    &(struct block_key){key->first, key->last, own_digest},
	    key->digest);
}

static void
unlist_block(struct cached_block *b)
{
	assert(mutex_is_held(&mutex) && b->is_listed);
	TAILQ_REMOVE(&by_age, b, by_age);
	LIST_REMOVE(b, in_chain);
	b->is_listed = false;
	bytes -= size_for(b->n);
	if (atomic_fetch_sub(&b->users, 1) == 1)
		free_block(b);
}

void
block_cache_pass(struct cached_block *b)
{
	if (b->walk_end == 0)
		return;
	mutex_lock(&mutex);
	if (b->is_listed)
		unlist_block(b);
	mutex_unlock(&mutex);
}

uint64_t
block_cache_walk_end(const struct cached_block *b)
{
	return b->walk_end;
}

/* A block that was found gets a second chance, which is cheaper than LRU. */
static void
evict_down_to(uint64_t limit)
{
	struct cached_block *oldest;

	while (bytes > limit && (oldest = TAILQ_FIRST(&by_age)) != NULL) {
		if (!oldest->was_found) {
			unlist_block(oldest);
			continue;
		}
		oldest->was_found = false;
		TAILQ_REMOVE(&by_age, oldest, by_age);
		TAILQ_INSERT_TAIL(&by_age, oldest, by_age);
	}
}

static void
find_shortcuts(struct cached_block *b)
{
	struct slice rest = block_cache_records(b);
	struct block_record r;
	size_t at;

	b->nshortcuts = 0;
	for (at = 0; b->nshortcuts < SHORTCUTS && block_next(&rest, &r);
	     at = b->n - rest.n)
		if (at >= (b->nshortcuts + 1) * b->n / (SHORTCUTS + 1)) {
			b->positions[b->nshortcuts] = block_record_position(&r);
			b->offsets[b->nshortcuts++] = (uint32_t)at;
		}
}

static struct cached_block *
allocate_block(size_t n)
{
	struct cached_block *b;
	uint64_t room, share;

	mutex_lock(&mutex);
	if (max_bytes == 0)
		max_bytes =
		    MIN(MAX(memory_limit() / MEMORY_PER_CACHE, MIN_CACHE_BYTES),
			MAX_CACHE_BYTES);
	room = max_bytes - size_for(n);
	share = room - max_bytes / CACHE_PER_SPARE;
	if (bytes > share && !is_full)
		is_full = true;
	evict_down_to(share);
	if ((b = take_free_slot(steps_for(n))) == NULL)
		give_back_down_to(room - bytes);
	mutex_unlock(&mutex);
	return b != NULL ? b : malloc(size_for(n));
}

bool
block_cache_wants(const struct block_key *key)
{
	const uint64_t end = key->last + 1;

	return !is_full ||
	       atomic_exchange(&misses[key->last % MISSES], end) == end;
}

/* If two threads add the same block, the older copy ages out. */
struct cached_block *
block_cache_add(
    const struct block_key *key, struct slice records, uint64_t walk_end)
{
	struct cached_block *b;

	if (records.n == 0 || records.n > BLOCK_CACHE_MAX_BLOCK_BYTES ||
	    (b = allocate_block(records.n)) == NULL)
		return NULL;
	b->key = *key;
	b->n = records.n;
	b->was_found = false;
	b->is_listed = true;
	b->walk_end = walk_end;
	atomic_store(&b->users, 2);
	memcpy(b->records, records.p, records.n);
	find_shortcuts(b);
	mutex_lock(&mutex);
	LIST_INSERT_HEAD(chain_of(key), b, in_chain);
	TAILQ_INSERT_TAIL(&by_age, b, by_age);
	bytes += size_for(b->n);
	mutex_unlock(&mutex);
	return b;
}

struct slice
block_cache_records(const struct cached_block *b)
{
	return slice(b->records, b->n);
}

struct slice
block_cache_records_near(const struct cached_block *b, uint64_t position)
{
	size_t i = b->nshortcuts;

	while (i > 0 && b->positions[i - 1] > position)
		i--;
	return slice_from(
	    block_cache_records(b), i > 0 ? b->offsets[i - 1] : 0);
}

void
block_cache_release(struct cached_block **bp)
{
	if (*bp != NULL && atomic_fetch_sub(&(*bp)->users, 1) == 1) {
		mutex_lock(&mutex);
		free_block(*bp);
		mutex_unlock(&mutex);
	}
	*bp = NULL;
}

void
block_cache_clear(void)
{
	mutex_lock(&mutex);
	evict_down_to(0);
	give_back_down_to(0);
	is_full = false;
	mutex_unlock(&mutex);
}
