/*
 * fetcher - the threads that fill a node's cache of offloaded chunks.
 *
 * See store/bdb/segments/chunk_cache.h.  They run in the process that has
 * custody of the store.  A part is fetched alone if its request says how, and
 * else with its whole chunk; so it is once many parts of one chunk were wanted.
 * Chunks and parts each have a share of the cache, where the oldest make way.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_FETCHER_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_FETCHER_H

#include "store/maintenance/continuous_backup/repository.h"

struct conf;
struct env;
struct fetcher;
struct keeper;

/* The cache's bytes of "local_segments_mb".  A tiny share is exceeded. */
uint64_t fetcher_share(unsigned int limit_mb);

/*
 * Start with an empty cache in dir, and with clones of the handle.  dir and the
 * handle's URL must stay.  Failures to fetch are logged.
 */
enum err fetcher_start(struct fetcher **, struct repository *, const char *dir,
    const struct conf *);

/*
 * The same with the backup of the settings, or else the one that the stubs in
 * dir name.  If it has no stubs, *fetcher is NULL.  After an error, why has a
 * sentence.  ERR_INVALID: neither names one, or it is unusable.
 */
enum err fetcher_open(struct fetcher **, const char *dir, const struct conf *,
    char why[BUCKET_WHY_SIZE]);

/*
 * From now on, mend a stub of this store when its object is gone.  Both must
 * stay until the fetcher stops.  For the keeper, see stub_mend.h.
 */
void fetcher_attach(struct fetcher *, struct env *, struct keeper *);

/*
 * As stub_mend_run(), one at a time.  After a costly try for this blob has
 * found nothing, that answer stands for a while.  ERR_NO_EVENT: it is not
 * attached.
 */
enum err fetcher_mend(
    struct fetcher *, struct repository *, uint64_t position, const char *blob);

/* Empty the cache, also of what is on its way. */
void fetcher_clear(struct fetcher *);

/* Stop, and remove the cache.  Accepts NULL inside. */
void fetcher_stop(struct fetcher **);

/* Remove a cache that no fetcher uses.  Returns 0, or errno. */
int fetcher_remove_cache(const char *dir);

#endif
