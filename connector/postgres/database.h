/*
 * database - a connection to PostgreSQL.
 *
 * The connection string may be libpq's, as a URI or with keywords, or Npgsql's.
 * Hosts are resolved and checked here, and libpq is given the address.
 */
#ifndef CONNECTOR_POSTGRES_DATABASE_H
#define CONNECTOR_POSTGRES_DATABASE_H

#include <libpq-fe.h>

#include "connector/run.h"

struct database {
	struct run *run;
	PGconn *connection;
	char state[6]; /* the SQLSTATE of the last error; "": it was not the
			  server's */
};

/* Always call PQfinish() on the connection. */
bool database_connect(struct database *, struct run *);

/* Whether a result, which may be NULL, is a success.  It is not freed. */
bool database_check(struct database *, const PGresult *);

/* The same, and it is freed. */
bool database_finish(struct database *, PGresult *);

/*
 * Run SQL without parameters.  Only identifiers and numbers go into the format.
 */
bool database_run(struct database *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/*
 * Create a table unless it exists, which needs no right to create tables then.
 * The name is quoted.
 */
bool database_ensure_table(
    struct database *, const char *name, const char *columns);

/* A copy for the type text, with U+FFFD for each NUL, and a NUL after it. */
struct slice database_text(struct record *, struct slice utf8);

#endif
