/*
 * postgres - a sink that applies each event exactly once.
 *
 * The connector's row in rill_checkpoints changes in the same transaction as
 * the data, and only if it still has the value that this process knows.  So
 * neither a commit whose outcome is unknown, nor a former master's process, can
 * apply an event twice.  That row counts, not the checkpoint in the store: a
 * database that was restored gets the missing events again.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "connector/postgres/statements.h"
#include "connector/postgres/table.h"
#include "connector/sink.h"
#include "lib/alloc.h"
#include "lib/json/object.h"
#include "store/connectors/sql_mapping.h"

struct postgres {
	struct database db;
	json_t *mapping;
	char *table; /* NULL: the mapping has statements for event types */
	int64_t run, position; /* in its row */
};

/*
 * $1 to $3 are the connector, the run and the position; $4 and $5 the record's.
 */
static PGresult *
query_checkpoint(
    const struct postgres *p, const char *sql, const struct record *r)
{
	char numbers[3][BUF_INT_SIZE + 1] = {""}, id[GUID_TEXT_LEN + 1] = "";
	const char *const values[] = {
	    p->db.run->id, numbers[0], numbers[1], numbers[2], id};

	buf_print_int(numbers[0], p->run);
	buf_print_int(numbers[1], p->position);
	if (r != NULL) {
		buf_print_int(numbers[2], record_position(r));
		guid_print(id, &r->event.id);
	}
	return PQexecParams(p->db.connection, sql, r != NULL ? 5 : 3, NULL,
	    values, NULL, NULL, 0);
}

/* The store's checkpoint also knows how far the filter has passed events. */
static void
adopt_checkpoint(const struct postgres *p, const char *event_id)
{
	struct checkpoint *c = &p->db.run->checkpoint;

	if (strcmp(c->last_id, event_id) == 0 &&
	    (*event_id == '\0' || c->last == p->position))
		return;
	c->position = c->last = p->position;
	snprintf(c->last_id, sizeof(c->last_id), "%s", event_id);
	p->db.run
	    ->unreported++; /* or the lag would stay until the next event */
}

static bool
begin_run(struct postgres *p, bool is_new_here)
{
	const json_t *d = p->db.run->definition;

	p->position = object_int(d, "from");
	adopt_checkpoint(p, "");
	return (p->table == NULL || !object_has_text(d, "cause", "reset") ||
		   database_run(&p->db, "TRUNCATE %s", p->table)) &&
	       ((!is_new_here && object_has_text(d, "cause", "seek")) ||
		   statements_set_up(&p->db, p->mapping)) &&
	       database_finish(
		   &p->db, query_checkpoint(p,
			       "UPDATE rill_checkpoints SET run = $2, position "
			       "= $3, event_id = NULL WHERE connector = $1",
			       NULL));
}

/* The upsert waits for a predecessor's commit.  A new row gets the run -1. */
static bool
read_checkpoint(struct postgres *p)
{
	struct run *r = p->db.run;
	PGresult *row = PQexecParams(p->db.connection,
	    "INSERT INTO rill_checkpoints AS c VALUES ($1, -1, 0) ON CONFLICT "
	    "(connector) DO UPDATE SET run = c.run RETURNING run, position, "
	    "event_id",
	    1, NULL, &r->id, NULL, NULL, 0);
	int64_t run = INT64_MAX;

	if (PQntuples(row) == 1) {
		run = strtoll(PQgetvalue(row, 0, 0), NULL, 10);
		p->position = strtoll(PQgetvalue(row, 0, 1), NULL, 10);
	}
	if (run == p->run)
		adopt_checkpoint(p, PQgetvalue(row, 0, 2));
	if (!database_finish(&p->db, row))
		return false;
	if (run < p->run || (r->is_test && p->run == 0))
		return begin_run(p, run < 0);
	r->is_fatal = run > p->run;
	return !r->is_fatal ||
	       connector_refuse(r->why,
		   "A later run of \"%s\" has taken over its row in "
		   "rill_checkpoints. Either another store has a connector "
		   "with this id, or this store was restored. A reset takes it "
		   "back.",
		   r->id);
}

static void
close_postgres(void *arg)
{
	struct postgres *p = arg;

	PQfinish(p->db.connection);
	json_decref(p->mapping);
	free(p->table);
	free(p);
}

/* A reset takes effect only if all of the new SQL can be prepared. */
static void *
open_postgres(struct run *r)
{
	struct postgres *p = xcalloc(1, sizeof(*p));
	struct database *db = &p->db;

	p->run = object_int(r->definition, "run");
	p->mapping = sql_mapping_read(r->settings, r->why);
	if (json_object_size(json_object_get(p->mapping, "types")) == 0)
		p->table = table_name(r);
	if (p->mapping != NULL && database_connect(db, r) &&
	    database_run(db, "BEGIN") &&
	    database_ensure_table(db, "rill_checkpoints",
		"connector text PRIMARY KEY, run bigint NOT NULL, position "
		"bigint NOT NULL, event_id uuid") &&
	    (p->table == NULL || table_prepare(db, p->table)) &&
	    read_checkpoint(p) && statements_prepare(db, p->mapping) &&
	    database_run(db, r->is_test ? "ROLLBACK" : "COMMIT"))
		return p;
	close_postgres(p);
	return NULL;
}

static bool
advance_checkpoint(struct postgres *p, const struct record *last)
{
	PGresult *result = query_checkpoint(p,
	    "UPDATE rill_checkpoints SET position = $4, event_id = $5 WHERE "
	    "connector = $1 AND run = $2 AND position = $3",
	    last);
	const bool is_ours = strcmp(PQcmdTuples(result), "1") == 0;

	return database_finish(&p->db, result) &&
	       (is_ours || connector_refuse(p->db.run->why,
			       "Another process has changed "
			       "its row in rill_checkpoints."));
}

/* All or nothing.  Otherwise it returns how many of them would have worked. */
static size_t
commit_records(struct postgres *p, struct record *records, size_t n)
{
	struct database *db = &p->db;
	size_t written;

	if (!database_run(db, "BEGIN") ||
	    !advance_checkpoint(p, &records[n - 1]))
		return 0;
	written = p->table != NULL
		      ? table_write(db, p->table, records, n)
		      : statements_write(db, p->mapping, records, n);
	if (written < n)
		return written > 0 && database_run(db, "ROLLBACK") ? written
								   : 0;
	/* COMMIT succeeds in a failed transaction too, by rolling it back. */
	if (!database_run(db, "SELECT; COMMIT"))
		return 0;
	p->position = record_position(&records[n - 1]);
	return n;
}

/*
 * The checkpoint stops right before an event that fails, so it can be skipped.
 */
static size_t
write_rows(void *arg, struct record *records, size_t n)
{
	const size_t written = commit_records(arg, records, n);
	struct postgres *p = arg;

	if (written == n)
		return n;
	/* A trigger or a deferred constraint can quote any row. */
	p->db.run->quotes_event |= PQstatus(p->db.connection) == CONNECTION_OK;
	return written > 0 && commit_records(p, records, written) == written
		   ? written
		   : 0;
}

const struct sink postgres_sink = {open_postgres, write_rows, close_postgres};
