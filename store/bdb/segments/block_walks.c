#include "config.h"

#include <sys/param.h>

#include "lib/mutex.h"
#include "store/bdb/segments/block_walks.h"

#define TRAILS 64

/* Neighbouring blocks that were read one after the other. */
struct trail {
	uint64_t first, last; /* the positions of the latest */
	unsigned int blocks;  /* 0: there is no trail */
	bool is_back;
	uint64_t used; /* the count of reads when it last grew */
};

static struct mutex mutex = {.lock = PTHREAD_MUTEX_INITIALIZER};
static struct trail trails[TRAILS];
static uint64_t reads;

/* Its length with the block; 0: that is neither its latest nor its next. */
static unsigned int
length_with(const struct trail *t, const struct segment_block *b)
{
	const bool is_after = b->first == t->last + 1,
		   is_before = b->last + 1 == t->first;

	if (t->blocks == 0 || b->first == t->first)
		return t->blocks;
	if (t->blocks == 1 ? is_after || is_before
			   : (t->is_back ? is_before : is_after))
		return MIN(t->blocks + 1, BLOCK_WALK_MIN_BLOCKS);
	return 0;
}

enum block_walk
block_walks_note(const struct segment_block *b)
{
	struct trail *t, *best = trails,
			 next = {b->first, b->last, 0, false, 0};
	unsigned int n;

	mutex_lock(&mutex);
	for (t = trails; t < trails + TRAILS; t++) {
		n = length_with(t, b);
		if (n > next.blocks ||
		    (next.blocks == 0 && t->used < best->used))
			best = t;
		next.blocks = MAX(next.blocks, n);
	}
	if (next.blocks > 0)
		next.is_back = b->first == best->first ? best->is_back
						       : b->first < best->first;
	next.blocks = MAX(next.blocks, 1);
	next.used = ++reads;
	*best = next;
	mutex_unlock(&mutex);
	if (next.blocks < BLOCK_WALK_MIN_BLOCKS)
		return BLOCK_WALK_NONE;
	return next.is_back ? BLOCK_WALK_BACK : BLOCK_WALK_FORWARD;
}
