#include "config.h"

#include <stdlib.h>

#include "connector/postgres/inference.h"
#include "connector/postgres/statements.h"
#include "lib/alloc.h"
#include "lib/json/object.h"
#include "store/connectors/sql_mapping.h"

#define MAX_VARIANTS 1000 /* of one statement */

/* One execution of a statement.  Its memory is its record's. */
struct call {
	struct call *next;
	size_t record;
	const struct statement *statement;
	const struct variant *variant;
	const char *values[];
};

struct batch {
	struct statements *statements;
	struct statements_log *log;
	struct call *calls, **end;
	bool *is_used; /* for each statement */
	size_t record; /* that is being added */
};

bool
statements_init(
    struct statements *s, struct database *db, const json_t *mapping)
{
	const json_t *sources = json_object_get(mapping, "statements"), *each;

	*s = (struct statements){.db = db,
	    .mapping = mapping,
	    .all = xcalloc(json_array_size(sources) + 1, sizeof(*s->all))};
	while ((each = json_array_get(sources, s->n)) != NULL)
		if (!statement_init(&s->all[s->n++], db, each))
			return connector_refuse(db->run->why,
			    "The SQL for \"%s\" is wrong. %s",
			    object_text(each, "section"), db->run->why);
	return true;
}

void
statements_fini(struct statements *s)
{
	while (s->n > 0)
		statement_fini(&s->all[--s->n]);
	free(s->all);
	s->all = NULL;
}

bool
statements_are_bloated(const struct statements *s)
{
	size_t i = 0;

	while (i < s->n && s->all[i].nvariants < MAX_VARIANTS)
		i++;
	return i < s->n;
}

static const char *
parameter_name(const struct statement *s, size_t i)
{
	return json_string_value(
	    json_array_get(json_object_get(s->source, "parameters"), i));
}

static void
log_parameters(
    json_t *log, const struct statement *s, const struct value *values)
{
	const char *section = object_text(s->source, "section");
	json_t *seen;
	size_t i;

	if ((seen = json_object_get(log, section)) == NULL)
		json_object_set_new(log, section, seen = json_object());
	for (i = 0; i < s->n; i++)
		if (!object_flag(seen, parameter_name(s, i)))
			json_object_set_new(seen, parameter_name(s, i),
			    json_boolean(!values[i].is_missing));
}

static enum err
refuse_data(struct database *db, const struct statement *s, size_t i)
{
	connector_refuse(db->run->why,
	    "Its data is not JSON, so it has no value for @%s.",
	    parameter_name(s, i));
	return ERR_INVALID;
}

/* ERR_INVALID: the record is at fault.  ERR_UNAVAILABLE: a query has failed. */
static enum err
add_call(struct batch *b, struct statement *s, struct record *r)
{
	struct call *c = record_allocate(r, sizeof(*c) + s->n * sizeof(char *));
	struct value *values = record_allocate(r, s->n * sizeof(*values));
	struct database *db = b->statements->db;
	size_t i;

	*c = (struct call){.record = b->record, .statement = s};
	for (i = 0; i < s->n; i++)
		if (!value_find(r, parameter_name(s, i), &values[i]))
			return refuse_data(db, s, i);
	b->statements->has_run_new |= s->nvariants == 0;
	if ((c->variant = statement_choose(s, db, values)) == NULL)
		return ERR_UNAVAILABLE;
	for (i = 0; i < s->n; i++)
		if (!value_print(
			r, &values[i], c->variant->types[i], &c->values[i]))
			return refuse_data(db, s, i);
	if (b->log != NULL)
		log_parameters(b->log->parameters, s, values);
	*b->end = c;
	b->end = &c->next;
	return ERR_OK;
}

static enum err
add_calls(struct batch *b, const json_t *indexes, struct record *r)
{
	enum err e = ERR_OK;
	json_int_t index;
	size_t i;

	for (i = 0; e == ERR_OK && i < json_array_size(indexes); i++) {
		index = json_integer_value(json_array_get(indexes, i));
		b->is_used[index] = true;
		e = add_call(b, &b->statements->all[index], r);
	}
	return e;
}

const char *
statements_section_of(const struct record *subject)
{
	if (subject->is_deleted)
		return SQL_ON_DELETED;
	return subject->fields.n > 0 ? SQL_ON_FIELDS : SQL_ON_ERASED;
}

static enum err
add_record(struct batch *b, struct record *r)
{
	const json_t *mapping = b->statements->mapping,
		     *types = json_object_get(mapping, "types"), *own;
	enum err e = ERR_OK;
	size_t i;

	if (!r->is_notice && (r->event.flags & EVENT_ERASED) == 0) {
		own = json_object_getn(types, r->event.type.p, r->event.type.n);
		e = add_calls(b,
		    own != NULL ? own : json_object_get(mapping, "others"), r);
	}
	for (i = 0; e == ERR_OK && i < r->nsubjects; i++)
		e = add_calls(b,
		    json_object_get(
			types, statements_section_of(&r->subjects[i])),
		    &r->subjects[i]);
	return e;
}

static bool
send_call(struct database *db, const struct call *c)
{
	const int n = (int)c->statement->n;

	database_watch(db);
	if (*c->variant->name != '\0')
		return PQsendQueryPrepared(db->connection, c->variant->name, n,
			   c->values, NULL, NULL, 0) == 1;
	return PQsendQueryParams(db->connection, c->statement->text, n,
		   c->variant->given, c->values, NULL, NULL, 0) == 1;
}

/*
 * A prepared statement keeps its types when a column's changes, and would round
 * or reformat values.  So each transaction has those that it uses described
 * again.  libpq reads while it waits to write, so a long pipeline cannot
 * deadlock.
 */
static bool
send_pipeline(const struct batch *b)
{
	struct database *db = b->statements->db;
	bool is_sent = PQenterPipelineMode(db->connection) == 1;
	const struct statement *s;
	const struct call *c;
	size_t i;

	database_watch(db);
	for (i = 0; is_sent && i < b->statements->n; i++) {
		s = &b->statements->all[i];
		is_sent = !b->is_used[i] ||
			  (PQsendPrepare(db->connection, "", s->text, (int)s->n,
			       s->given) == 1 &&
			      PQsendDescribePrepared(db->connection, "") == 1);
	}
	for (c = b->calls; is_sent && c != NULL; c = c->next)
		is_sent = send_call(db, c);
	is_sent = is_sent && PQpipelineSync(db->connection) == 1;
	database_unwatch();
	return is_sent || database_check(db, NULL);
}

/* In a pipeline, a NULL follows each result. */
static PGresult *
take_result(struct database *db)
{
	PGresult *result = database_next_result(db);

	PQclear(database_next_result(db));
	return result;
}

static bool
check_descriptions(const struct batch *b)
{
	struct database *db = b->statements->db;
	bool is_current = true;
	PGresult *description;
	size_t i;

	for (i = 0; is_current && i < b->statements->n; i++) {
		if (!b->is_used[i])
			continue;
		is_current = database_finish(db, take_result(db));
		description = take_result(db);
		is_current =
		    is_current && database_check(db, description) &&
		    statement_is_current(&b->statements->all[i], description);
		PQclear(description);
	}
	if (is_current || PQstatus(db->connection) != CONNECTION_OK)
		return is_current;
	return run_reopen(db->run, "The tables keep changing.");
}

/* Returns the first call that has failed, or NULL. */
static const struct call *
check_calls(const struct batch *b)
{
	struct database *db = b->statements->db;
	const struct call *c, *failed = NULL;
	PGresult *result;

	for (c = b->calls; c != NULL; c = c->next) {
		result = take_result(db);
		if (failed == NULL && !database_check(db, result))
			failed = c;
		if (failed == NULL && b->log != NULL)
			json_array_append_new(
			    b->log->outcomes, json_string(PQcmdStatus(result)));
		PQclear(result);
	}
	PQclear(database_next_result(db)); /* that of the sync */
	PQexitPipelineMode(db->connection);
	return failed;
}

static size_t
run_batch(const struct batch *b, struct record *records, size_t n)
{
	struct database *db = b->statements->db;
	const struct call *failed;

	if (b->calls == NULL)
		return n;
	if (!send_pipeline(b) || !check_descriptions(b))
		return 0;
	if ((failed = check_calls(b)) == NULL)
		return n;
	if (PQstatus(db->connection) == CONNECTION_OK)
		run_blame_event(db->run, &records[failed->record]);
	return failed->record;
}

size_t
statements_write(struct statements *s, struct record *records, size_t n,
    struct statements_log *log)
{
	struct batch b = {s, log, .end = &b.calls,
	    .is_used = xcalloc(s->n + 1, sizeof(bool))};
	enum err e = ERR_OK;
	size_t written = 0;

	while (
	    b.record < n && (e = add_record(&b, &records[b.record])) == ERR_OK)
		b.record++;
	if (e == ERR_OK) {
		written = run_batch(&b, records, n);
	} else if (e == ERR_INVALID) {
		run_blame_event(s->db->run, &records[b.record]);
		written = b.record;
	}
	free(b.is_used);
	return written;
}
