/*
 * run_id - how a data folder recognizes its own hold in the catalog.
 *
 * Each start draws a new id, and has it on the disk before the catalog hears of
 * it.  A copy of the folder has the same earlier ids, but only one of the two
 * can replace them in the catalog.  The other then knows that it has a twin.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_RUN_ID_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_RUN_ID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RUN_MAX_IDS 64

/* All zero for a folder that has never run with a backup. */
struct run_ids {
	uint64_t folder; /* random, and so the same in all copies of it */
	/* Those that the catalog may have; the current run's is the first. */
	uint64_t runs[RUN_MAX_IDS];
	size_t n;
};

/* A file that is missing or damaged counts as that of a new folder. */
void run_ids_read(struct run_ids *, const char *dir);

/* Returns 0, or errno. */
int run_ids_write(const struct run_ids *, const char *dir);

/* Begin a run. */
void run_ids_renew(struct run_ids *);

bool run_ids_have(const struct run_ids *, uint64_t run);

#endif
