/*
 * old_files - keeping open what env_reopen() replaces, so that the kernel frees
 * it after the pause.
 *
 * Freeing a full cache and the old tables takes about as long as the rest of
 * the pause.  They hold erased data, so a purge must close them before it ends.
 */
#ifndef STORE_BDB_PURGE_OLD_FILES_H
#define STORE_BDB_PURGE_OLD_FILES_H

#include "store/bdb/regions.h"
#include "store/bdb/tables/schema.h"

struct env;

struct old_files {
	int fds[REGIONS_MAX + TABLES_MAX];
	size_t n;
};

/*
 * For the agent.  It skips what cannot be opened, and skips the tables if the
 * disk has no room for both the old and the new ones.
 */
void old_files_open(struct old_files *, struct env *);

void old_files_close(struct old_files *);

#endif
