/*
 * missing_blobs - which snapshots lack an object, as far as a listing tells.
 *
 * Only reading a snapshot shows damage, and exactly which segments it needs.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_MISSING_BLOBS_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_MISSING_BLOBS_H

#include "store/maintenance/continuous_backup/catalog.h"

struct missing_blobs {
	const struct catalog *catalog;
	bool spares_segments; /* a lost one spoils no snapshot */
	uint64_t timeline;    /* its id */
	/* One for each of the catalog's snapshots.  None is cleared. */
	bool *is_spoiled;
	bool *is_list_missing; /* the same, for its lists of erasures */
	/* Out: another object that is missing, needed or not; or empty. */
	char key[REPOSITORY_KEY_SIZE];
};

enum err missing_blobs_find(struct repository *, struct missing_blobs *);

#endif
