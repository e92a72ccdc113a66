/*
 * page_clearing - new pages start as zeros.
 *
 * Of a new page the library clears only the header.  The rest is what its
 * buffer in the cache held before, perhaps events, and would stay in the free
 * space of a table that no purge rewrites.
 *
 * How much is cleared is one setting for each file, in shared memory.  Every
 * DB->open() in any process puts it back to the header's length, and a later
 * DB_MPOOLFILE->open() changes it again (5.3.28: __memp_mpf_find).  So that is
 * done after each open, before any page can be made.
 *
 * Private to bdb.
 */
#ifndef STORE_BDB_PURGE_PAGE_CLEARING_H
#define STORE_BDB_PURGE_PAGE_CLEARING_H

#include <stdbool.h>

struct env;

/*
 * Before DB_ENV->open() recovers: follow the recovery, which opens tables and
 * makes pages too.  Returns 0, or the library's error.
 */
int page_clearing_follow_recovery(struct env *);

/*
 * As env_tables_open(), under the write lock.  EBUSY: a writer has kept that
 * lock for a second, and no table was opened.
 */
int page_clearing_open_tables(struct env *, bool create);

#endif
