/*
 * fetcher - the threads that fill a node's cache of offloaded chunks.
 *
 * See store/bdb/segments/chunk_cache.h.  They run in the process that has
 * custody of the store.  The oldest chunk makes way for a new one.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_FETCHER_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_FETCHER_H

#include "store/maintenance/continuous_backup/repository.h"

struct conf;
struct fetcher;

/* The cache's bytes of "local_segments_mb".  A tiny share is exceeded. */
uint64_t fetcher_share(unsigned int limit_mb);

/*
 * Start with an empty cache in dir, and with clones of the handle.  dir and the
 * handle's URL must stay.  Failures to fetch are logged.
 */
enum err fetcher_start(struct fetcher **, struct repository *, const char *dir,
    const struct conf *);

/* Empty the cache, also of what is on its way. */
void fetcher_clear(struct fetcher *);

/* Stop, and remove the cache.  Accepts NULL inside. */
void fetcher_stop(struct fetcher **);

/* Remove a cache that no fetcher uses.  Returns 0, or errno. */
int fetcher_remove_cache(const char *dir);

#endif
