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
#define MAX_BLOCK_BYTES  ((size_t)128 << 10)
#define SHORTCUTS        8
#define CHAINS           16384

struct cached_block {
	struct block_key key;
	atomic_uint users; /* the cache is one of them */
	bool was_found;    /* since it last went to the end of by_age */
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
static uint64_t bytes, max_bytes;

static struct chain *
chain_of(const struct block_key *key)
{
	return &chains[(key->last * UINT64_C(0x9e3779b97f4a7c15) >> 32) %
		       CHAINS];
}

struct cached_block *
block_cache_find(const struct block_key *key)
{
	struct cached_block *b;

	mutex_lock(&mutex);
	b = LIST_FIRST(chain_of(key));
	while (b != NULL && memcmp(&b->key, key, sizeof(*key)) != 0)
		b = LIST_NEXT(b, in_chain);
	if (b != NULL) {
		atomic_fetch_add(&b->users, 1);
		b->was_found = true;
	}
	mutex_unlock(&mutex);
	return b;
}

/* A block that was found gets a second chance, which is cheaper than LRU. */
static void
evict_down_to(uint64_t limit)
{
	struct cached_block *oldest;

	while (bytes > limit && (oldest = TAILQ_FIRST(&by_age)) != NULL) {
		TAILQ_REMOVE(&by_age, oldest, by_age);
		if (oldest->was_found) {
			oldest->was_found = false;
			TAILQ_INSERT_TAIL(&by_age, oldest, by_age);
			continue;
		}
		LIST_REMOVE(oldest, in_chain);
		bytes -= sizeof(*oldest) + oldest->n;
		block_cache_release(&oldest);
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

/* If two threads add the same block, the older copy ages out. */
struct cached_block *
block_cache_add(const struct block_key *key, const struct buf *records)
{
	struct cached_block *b;

	if (records->n == 0 || records->n > MAX_BLOCK_BYTES ||
	    (b = malloc(sizeof(*b) + records->n)) == NULL)
		return NULL;
	b->key = *key;
	b->n = records->n;
	b->was_found = false;
	atomic_init(&b->users, 2);
	memcpy(b->records, records->p, records->n);
	find_shortcuts(b);
	mutex_lock(&mutex);
	if (max_bytes == 0) {
		max_bytes = memory_limit() / MEMORY_PER_CACHE;
		max_bytes =
		    MIN(MAX(max_bytes, MIN_CACHE_BYTES), MAX_CACHE_BYTES);
	}
	evict_down_to(max_bytes - MAX_BLOCK_BYTES);
	LIST_INSERT_HEAD(chain_of(key), b, in_chain);
	TAILQ_INSERT_TAIL(&by_age, b, by_age);
	bytes += sizeof(*b) + b->n;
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
	if (*bp != NULL && atomic_fetch_sub(&(*bp)->users, 1) == 1)
		free(*bp);
	*bp = NULL;
}

void
block_cache_clear(void)
{
	mutex_lock(&mutex);
	evict_down_to(0);
	mutex_unlock(&mutex);
}
