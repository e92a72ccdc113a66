/*
 * divergence - whether a store has grown out of its previous backup.
 *
 * The store may be a new one, or have gone back in time.  That backup is then
 * the last copy of some events.
 */
#ifndef STORE_MAINTENANCE_BACKUP_DIVERGENCE_H
#define STORE_MAINTENANCE_BACKUP_DIVERGENCE_H

#include <stdbool.h>

#include "lib/err.h"

struct env;
struct manifest;

struct divergence {
	const struct manifest *old;
	const char *dir;        /* of the backup */
	bool has_same_id;       /* the store, as that of the backup */
	bool continues_cluster; /* it is of the same cluster, and no older */
};

/*
 * ERR_WRONG_VERSION: the backup may have events that the store neither has nor
 * has scavenged.  Also the errors of a read.
 */
enum err divergence_check(struct env *, struct divergence);

#endif
