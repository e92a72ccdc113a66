/*
 * statements - runs a mapping (store/connectors/sql_mapping.h).
 *
 * Values from events are only ever parameters of prepared statements.  The
 * functions work in the caller's transaction.
 */
#ifndef CONNECTOR_POSTGRES_STATEMENTS_H
#define CONNECTOR_POSTGRES_STATEMENTS_H

#include "connector/postgres/database.h"

bool statements_set_up(struct database *, const json_t *mapping);

/* Prepare those of all event types, and add their "name" to the mapping. */
bool statements_prepare(struct database *, json_t *mapping);

/*
 * Returns how many records come before the first that fails.  Erased events,
 * and types without a statement, are skipped.
 */
size_t statements_write(
    struct database *, const json_t *mapping, struct record *, size_t n);

#endif
