/*
 * epochs - how recent the log in a KurrentDB data folder is.
 *
 * Each leader begins its term with an epoch record.  A deposed leader may have
 * the longest log and still lack what was acknowledged in a later epoch.  So of
 * a majority of the members, the one with the most epochs, and then with the
 * longest log, has every acknowledged event.
 */
#ifndef MIGRATE_KURRENTDB_EPOCHS_H
#define MIGRATE_KURRENTDB_EPOCHS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/guid.h"
#include "migrate/kurrentdb/folder.h"

struct epochs {
	uint64_t count; /* the number of the last one, plus 1; at least 1 */
	struct guid lineage; /* the id of the first one, which members share */
};

/*
 * If epoch.chk is of no use, this reads the log back to the last epoch.
 * ERR_INVALID: a record is damaged.  ERR_IO.
 */
bool epochs_find(struct epochs *, const struct folder *, struct folder_error *);

#endif
