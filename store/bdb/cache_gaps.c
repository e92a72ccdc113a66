#include "config.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "store/bdb/cache_gaps.h"

/*
 * The library has no call for this.  The layouts are those of 5.3, and
 * env_open() refuses any other version.
 */

#define END_OF_LIST (-1)

/* A list's head, or an element's links: distances in bytes (shqueue.h). */
struct links {
	db_ssize_t next, previous;
};

/* The header of each piece of a region: ALLOC_ELEMENT of env_alloc.c. */
struct chunk {
	struct links by_address, by_size;
	uintmax_t bytes; /* with this header */
	uintmax_t used;  /* after it; 0 in a free chunk */
};

/* The beginning of REGINFO (region.h). */
struct region {
	ENV *env;
	int type;
	uint32_t id;
	void *shared, *name, *file, *address;
	struct links *chunks;
	const db_mutex_t *cache; /* its MPOOL begins with the mutex */
	size_t limit, allocated;
	void *tracked;
	db_mutex_t mutex;
};

/* Find a page's region (mp_resize.c).  Without a bucket it locks nothing. */
int __memp_get_bucket(ENV *, MPOOLFILE *, db_pgno_t, struct region **,
    void *bucket, uint32_t *bucket_number);

static int
clear_chunks(struct links *at)
{
	struct chunk *c;

	for (; at->next != END_OF_LIST; at = &c->by_address) {
		c = (void *)((char *)at + at->next);
		if (c->bytes < sizeof(*c) || c->used > c->bytes - sizeof(*c))
			return EINVAL;
		memset((char *)(c + 1) + c->used, 0,
		    (size_t)(c->bytes - sizeof(*c) - c->used));
	}
	return 0;
}

int
cache_gaps_clear(DB_ENV *h, DB_MPOOLFILE *file)
{
	struct region *region;
	int unlocked,
	    r = __memp_get_bucket(h->env, file->mfp, 0, &region, NULL, NULL);

	if (r != 0)
		return r;
	if (region->env != h->env || region->mutex != *region->cache)
		return EINVAL;
	if ((r = h->mutex_lock(h, region->mutex)) != 0)
		return r;
	r = clear_chunks(region->chunks);
	unlocked = h->mutex_unlock(h, region->mutex);
	return r != 0 ? r : unlocked;
}
