/*
 * statements - runs the sections of a mapping (store/connectors/sql_mapping.h).
 *
 * Values from events are only ever parameters.  The functions work in the
 * caller's transaction.
 */
#ifndef CONNECTOR_POSTGRES_STATEMENTS_H
#define CONNECTOR_POSTGRES_STATEMENTS_H

#include "connector/postgres/database.h"

struct statements {
	struct database *db;
	const json_t *mapping;
	struct statement *all;
	size_t n;
	bool has_run_new; /* one has run for the first time; the caller clears
			     it */
};

/*
 * Have PostgreSQL check each.  Always call statements_fini(); zeros are fine.
 */
bool statements_init(
    struct statements *, struct database *, const json_t *mapping);
void statements_fini(struct statements *);

/* Whether they have grown enough to be worth starting afresh. */
bool statements_are_bloated(const struct statements *);

/* What a test learns.  Each member is NULL, or a value of jansson's. */
struct statements_log {
	json_t *outcomes; /* an array of texts such as "UPDATE 1" */
	json_t
	    *parameters; /* {SECTION: {NAME: whether any event has had it}} */
};

/*
 * Returns how many records come before the first that fails.  Erased events,
 * and types without a statement, are skipped.  The log may be NULL.  If the
 * types of columns have changed, it fails as by run_reopen().
 */
size_t statements_write(
    struct statements *, struct record *, size_t n, struct statements_log *);

/* The type whose sections run for the subject of a notice. */
const char *statements_section_of(const struct record *subject);

#endif
