/*
 * catalog_json - a catalog as it is stored.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_CATALOG_JSON_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_CATALOG_JSON_H

#include "store/maintenance/continuous_backup/catalog.h"

/* The caller frees it. */
char *catalog_json_print(const struct catalog *);

/*
 * Fill in an empty catalog, which the caller frees in any case.  False: the
 * text is malformed, or of another format.
 */
bool catalog_json_read(struct catalog *, struct slice text);

#endif
