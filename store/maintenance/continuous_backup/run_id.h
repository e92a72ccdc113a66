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

#define RUN_MAX_IDS    64
#define RUN_MAX_FORMER 4

/* All zero for a folder that has never run with a backup. */
struct run_ids {
	uint64_t folder; /* random, and so the same in all copies of it */
	/* Those that the catalog may have; the current run's is the first. */
	uint64_t runs[RUN_MAX_IDS];
	size_t n;
	uint64_t location; /* run_ids_location() of that catalog; 0: unknown */
	uint64_t
	    former[RUN_MAX_FORMER]; /* those left in other catalogs; or 0 */
};

/* A digest of a backup's URL; never 0. */
uint64_t run_ids_location(const char *url);

/* A file that is missing or damaged counts as that of a new folder. */
void run_ids_read(struct run_ids *, const char *dir);

/* Returns 0, or errno. */
int run_ids_write(const struct run_ids *, const char *dir);

/* Begin a run. */
void run_ids_renew(struct run_ids *);

/* The catalog at this URL has the current run's id, so forget its others. */
void run_ids_confirm(struct run_ids *, const char *url);

bool run_ids_have(const struct run_ids *, uint64_t run);

#endif
