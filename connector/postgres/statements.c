#include "config.h"

#include <stdlib.h>

#include "connector/postgres/statements.h"
#include "lib/alloc.h"
#include "lib/json/object.h"
#include "lib/json/string.h"

bool
statements_set_up(struct database *db, const json_t *mapping)
{
	const json_t *each;
	size_t i;

	for (i = 0; (each = json_array_get(
			 json_object_get(mapping, "setup"), i)) != NULL;
	     i++)
		if (!database_finish(db,
			PQexecParams(db->connection, object_text(each, "text"),
			    0, NULL, NULL, NULL, NULL, 0)))
			return connector_refuse(db->run->why,
			    "Statement %zu of the setup failed. %s", i + 1,
			    db->run->why);
	return true;
}

bool
statements_prepare(struct database *db, json_t *mapping)
{
	json_t *all, *each;
	const char *type;
	size_t i, n = 0;

	json_object_foreach(json_object_get(mapping, "types"), type, all)
		for (i = 0; (each = json_array_get(all, i)) != NULL; i++) {
			json_object_set_new(
			    each, "name", json_sprintf("rill_%zu", n++));
			if (!database_finish(
				db, PQprepare(db->connection,
					object_text(each, "name"),
					object_text(each, "text"), 0, NULL)))
				return connector_refuse(db->run->why,
				    "The SQL for \"%s\" is wrong. %s", type,
				    db->run->why);
		}
	return true;
}

/*
 * An element, or a member in this case or else in any; null if there is none.
 */
static struct json_value
step_into(struct json_value container, struct slice step)
{
	struct json_value v, found = {.kind = JSON_KIND_NULL};
	struct json_iter it;
	struct slice name;
	int64_t index;

	json_iter_init(&it, container);
	if (container.kind == JSON_KIND_ARRAY && json_int(step, &index))
		while (json_iter_next(&it, &v))
			if (index-- == 0)
				return v;
	while (json_iter_member(&it, &name, &v))
		if (json_says(name, step))
			return v;
		else if (json_says_in_any_case(name, step))
			found = v;
	return found;
}

/* NULL is SQL's NULL. */
static const char *
value_at(struct record *r, struct json_value v, struct slice path)
{
	const bool is_whole = path.n == 0;

	while (path.n > 0 && v.kind != JSON_KIND_NULL)
		v = step_into(v, slice_take(&path, '.'));
	return v.kind == JSON_KIND_NULL
		   ? NULL
		   : database_text(r, is_whole ? v.text : record_text(r, v)).p;
}

static struct slice
built_in_value(
    const struct record *r, struct slice name, char scratch[GUID_TEXT_LEN + 1])
{
	const size_t dash = slice_find(r->stream, '-');

	if (slice_is(name, "$stream"))
		return r->stream;
	if (slice_is(name, "$key"))
		return slice_from(r->stream, dash < r->stream.n ? dash + 1 : 0);
	if (slice_is(name, "$type"))
		return r->event.type;
	if (slice_is(name, "$created"))
		return r->time;
	if (slice_is(name, "$id")) {
		guid_print(scratch, &r->event.id);
		return slice_str(scratch);
	}
	return slice(scratch, buf_print_int(scratch, slice_is(name, "$number")
							 ? r->event.number
							 : record_position(r)));
}

static const char *
parameter_value(struct record *r, struct slice name)
{
	struct slice path = name, first = slice_take(&path, '.');
	char scratch[GUID_TEXT_LEN + 1];

	if (slice_is(first, "$data"))
		return value_at(r, record_data(r), path);
	if (slice_is(first, "$metadata"))
		return value_at(r, record_metadata(r), path);
	if (slice_starts(name, "$"))
		return database_text(r, built_in_value(r, name, scratch)).p;
	return value_at(r,
	    r->parameters.n > 0
		? (struct json_value){JSON_KIND_OBJECT, r->parameters}
		: record_data(r),
	    name);
}

/* NULL: there are none. */
static const json_t *
statements_of(const json_t *mapping, const struct record *r)
{
	if ((r->event.flags & EVENT_ERASED) != 0)
		return NULL;
	return json_object_getn(json_object_get(mapping, "types"),
	    r->event.type.p, r->event.type.n);
}

static bool
send_statement(PGconn *connection, const json_t *statement, struct record *r)
{
	const json_t *names = json_object_get(statement, "parameters");
	const size_t n = json_array_size(names);
	const char **values = xcalloc(n + 1, sizeof(*values));
	bool is_sent;
	size_t i;

	for (i = 0; i < n; i++)
		values[i] = parameter_value(
		    r, slice_str(json_string_value(json_array_get(names, i))));
	is_sent =
	    PQsendQueryPrepared(connection, object_text(statement, "name"),
		(int)n, values, NULL, NULL, 0) == 1;
	free(values);
	return is_sent;
}

/* libpq reads while it waits to write, so a long pipeline cannot deadlock. */
static bool
send_pipeline(
    PGconn *connection, const json_t *mapping, struct record *records, size_t n)
{
	const json_t *each;
	size_t i, j;

	if (PQenterPipelineMode(connection) != 1)
		return false;
	for (i = 0; i < n; i++)
		for (j = 0;
		     (each = json_array_get(
			  statements_of(mapping, &records[i]), j)) != NULL;
		     j++)
			if (!send_statement(connection, each, &records[i]))
				return false;
	return PQpipelineSync(connection) == 1;
}

size_t
statements_write(struct database *db, const json_t *mapping,
    struct record *records, size_t n)
{
	PGconn *connection = db->connection;
	size_t i, left, failed = n;
	PGresult *result;

	if (!send_pipeline(connection, mapping, records, n)) {
		database_check(db, NULL);
		return 0;
	}
	for (i = 0; i < n; i++)
		for (left =
			 json_array_size(statements_of(mapping, &records[i]));
		     left > 0; left--) {
			result = PQgetResult(connection);
			if (failed == n && !database_check(db, result))
				failed = i;
			PQclear(result);
			PQclear(PQgetResult(connection)); /* NULL, after each */
		}
	PQclear(PQgetResult(connection)); /* that of the sync */
	PQexitPipelineMode(connection);
	if (failed < n && PQstatus(connection) == CONNECTION_OK)
		run_blame_event(db->run, &records[failed]);
	return failed;
}
