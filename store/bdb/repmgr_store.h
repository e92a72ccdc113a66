/*
 * repmgr_store - a data folder of a cluster of Rill 0.2 or 0.3, which Berkeley
 * DB's replication manager kept.
 *
 * Its tables are those of layout 2.  An upgrade only needs to know which node's
 * store is the most advanced.
 */
#ifndef STORE_BDB_REPMGR_STORE_H
#define STORE_BDB_REPMGR_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct env;

bool repmgr_store_exists(const char *dir);

/*
 * Whether the node was stopped while it copied the master's tables.  They
 * cannot be recovered then.
 */
bool repmgr_store_is_partial(const char *dir);

/*
 * Such a node's tables and log have been removed: record that it has no
 * history.  Returns 0 or an errno.
 */
int repmgr_store_clear(const char *dir);

/* Of two stores, the one that is ahead has the higher pair. */
struct repmgr_progress {
	uint32_t generation; /* of the last master that the log has; 0: none */
	uint64_t commit;     /* log position of its last commit; 0: unknown */
};

/*
 * If it is such a store, work out its progress from the log, which a conversion
 * does not keep, and save it.  The environment is recovered and has a
 * checkpoint.  ERR_IO: logged.
 */
enum err repmgr_store_save_progress(struct env *, const char *dir);

/* What was saved; all zero if nothing was.  ERR_IO: logged. */
enum err repmgr_store_progress(const char *dir, struct repmgr_progress *);

/*
 * Remove the replication manager's files, so that the store no longer counts as
 * such a one.  ERR_IO: logged.
 */
enum err repmgr_store_forget(const char *dir);

#endif
