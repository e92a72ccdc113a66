/*
 * table - the table that gets all events if the connector has no mapping.
 *
 * What jsonb cannot hold, such as binary data or \u0000, goes into a column of
 * bytes instead.  The functions work in the caller's transaction.
 */
#ifndef CONNECTOR_POSTGRES_TABLE_H
#define CONNECTOR_POSTGRES_TABLE_H

#include "connector/postgres/database.h"

/* Its quoted name, which the caller frees. */
char *table_name(const struct run *);

/* Create it, or check that it has the columns. */
bool table_prepare(struct database *, const char *name);

/*
 * Returns how many records come before the first that fails.  Those that are
 * there already count as written.
 */
size_t table_write(
    struct database *, const char *name, struct record *, size_t n);

#endif
