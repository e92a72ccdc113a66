#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "connector/history.h"
#include "connector/postgres/rebuild.h"
#include "connector/postgres/setup.h"
#include "connector/postgres/start.h"
#include "connector/postgres/trial.h"
#include "connector/sink.h"
#include "lib/clock.h"
#include "lib/json/object.h"
#include "store/connectors/sql_mapping.h"

#define MAX_EVENTS 500
#define MAX_SHOWN  20
#define MAX_MS     5000

/* SQLSTATEs: a missing right; what exists, or is in use, outside the shadow. */
#define NOT_IN_SHADOW "42501 42P06 42P07 42701 42710 42723 2BP01 55P03"

struct trial {
	struct model model;
	struct shadow shadow;
	char schema[SHADOW_NAME_SIZE];
	bool is_next;    /* the events are the next ones, not the most recent */
	bool is_misfit;  /* the SQL does not fit the live tables */
	bool is_on_live; /* recent events are tried on those, without the setup
			  */
	int64_t deadline_ms;
	size_t ntried, nfailed, nconflicts;
	json_t *events, *warnings, *parameters;
	char failure[CONNECTOR_WHY_SIZE]; /* the first */
};

/* PostgreSQL's INSERT 0 1 still has the oid of old. */
static json_t *
join_outcomes(const struct trial *t, const struct record *r, const json_t *tags)
{
	struct buf text = {0};
	const char *tag;
	json_t *joined;
	size_t i;

	for (i = 0; (tag = json_string_value(json_array_get(tags, i))) != NULL;
	     i++)
		if (strncmp(tag, "INSERT 0 ", 9) == 0)
			buf_printf(
			    &text, "%sINSERT %s", i > 0 ? ", " : "", tag + 9);
		else
			buf_printf(&text, "%s%s", i > 0 ? ", " : "", tag);
	if (i == 0 && t->model.table != NULL)
		buf_add_str(
		    &text, r->is_notice ? "blanks its rows" : "INSERT 1");
	else if (i == 0)
		buf_add_str(&text, (r->event.flags & EVENT_ERASED) != 0
				       ? "erased"
				       : "no section");
	joined = buf_failed(&text) ? json_null() : json_stringn(text.p, text.n);
	buf_fini(&text);
	return joined;
}

/* It drops the outcome.  Failures stay, since they stand first. */
static void
show_event(
    struct trial *t, const struct record *r, json_t *outcome, bool has_failed)
{
	const struct record *named = r->is_notice ? r->subjects : r;
	const struct slice type = r->is_notice
				      ? slice_str(statements_section_of(named))
				      : r->event.type;
	json_t *line = json_pack("{sI ss% sI ss% so}", "position",
	    (json_int_t)record_position(r), "stream", named->stream.p,
	    named->stream.n, "number", (json_int_t)named->event.number, "type",
	    type.p, type.n, "outcome", outcome);

	if (has_failed)
		json_array_insert_new(t->events, t->nfailed++, line);
	else
		json_array_append_new(t->events, line);
	if (json_array_size(t->events) > MAX_SHOWN)
		json_array_remove(t->events, t->nfailed);
}

/* Away from its place in history, an event may well violate a constraint. */
static void
note_failure(struct trial *t, const struct record *r, bool is_conflict)
{
	const struct slice stream = json_utf8_prefix(r->stream, 200);
	const char *why = t->model.db.run->why;

	if (is_conflict && !t->is_next) {
		t->nconflicts++;
		show_event(t, r, json_string(why), false);
		return;
	}
	if (t->nfailed == 0)
		connector_refuse(t->failure,
		    "Event %lld@%.*s, at position %lld: %s",
		    (long long)r->event.number, (int)stream.n, stream.p,
		    (long long)record_position(r), why);
	show_event(t, r, json_string(why), true);
}

/* False: the transaction cannot go on. */
static bool
apply_record(struct trial *t, struct record *r)
{
	struct statements_log log = {json_array(), t->parameters};
	struct database *db = &t->model.db;
	bool is_ok = database_run(db, "SAVEPOINT event");

	*db->state = '\0';
	db->run->blamed = 0;
	if (is_ok && model_write(&t->model, r, 1, &log) == 1) {
		show_event(t, r, join_outcomes(t, r, log.outcomes), false);
		is_ok = database_run(db, "RELEASE event");
	} else if ((is_ok = is_ok && db->run->blamed != 0)) {
		note_failure(t, r, database_failed_with(db, "23"));
		is_ok = database_undo(db, "event");
	}
	json_decref(log.outcomes);
	return is_ok;
}

static bool
has_room(const struct trial *t)
{
	return t->ntried < 2 * MAX_EVENTS && clock_mono_ms() < t->deadline_ms &&
	       t->nfailed < (t->is_next ? 1 : MAX_SHOWN);
}

static bool
apply_page(struct trial *t, struct slice lines)
{
	struct record record;
	bool is_ok = true;
	enum err e;

	while (is_ok && lines.n > 0 && has_room(t)) {
		record = (struct record){.memory = NULL};
		record_read(&record, slice_take(&lines, '\n'));
		if ((e = run_prepare(t->model.db.run, &record)) == ERR_OK)
			is_ok = apply_record(t, &record);
		else if (e == ERR_INVALID)
			note_failure(t, &record, false);
		t->ntried += e != ERR_NO_EVENT;
		record_fini(&record);
	}
	return is_ok;
}

static bool
apply_events(struct trial *t, int64_t from)
{
	struct run *r = t->model.db.run;
	struct node_call fetch = {.node = r->call.node};
	int64_t end;
	bool is_ok = history_find_end(r, &end);

	while (is_ok && from < end && has_room(t)) {
		sink_begin_fetch(r, &fetch, from);
		node_await(&fetch);
		is_ok = sink_end_fetch(r, &fetch, &from) &&
			apply_page(t, buf_slice(&fetch.response));
	}
	node_call_fini(&fetch);
	return is_ok;
}

/* Beside the live tables if that can be; else in their place, or on them. */
static bool
prepare_tables(struct trial *t, bool has_live)
{
	struct model *m = &t->model;
	struct setup setup = {.from = 0};

	if (!has_live)
		return setup_run(m, &setup);
	if (!database_run(&m->db, "SAVEPOINT shadow"))
		return false;
	if (shadow_enter(&t->shadow, m, t->schema) && shadow_create(&t->shadow))
		return true;
	shadow_leave(&t->shadow);
	if ((!m->db.run->is_fatal &&
		!database_failed_with(&m->db, NOT_IN_SHADOW)) ||
	    !database_undo(&m->db, "shadow"))
		return false;
	t->is_on_live = !t->is_misfit;
	return t->is_misfit ? setup_run(m, &setup) : model_prepare(m);
}

static bool
is_at_rest(const struct run *r)
{
	return !object_flag(r->definition, "enabled") ||
	       !object_has_text(r->progress, "error", "");
}

static bool
try_model(struct trial *t)
{
	struct model *m = &t->model;
	struct run *r = m->db.run;
	struct checkpoint_row row;
	int64_t from;

	if (!checkpoints_read(&m->checkpoints, m->checkpoints.live, &row) ||
	    !start_check_store(m, &row) ||
	    !database_run(&m->db, "SAVEPOINT live"))
		return false;
	t->is_misfit = row.run >= 0 && !model_prepare(m);
	if (row.run == r->number && !t->is_misfit && is_at_rest(r)) {
		t->is_next = true;
		model_resume(m, &row);
		if (!history_check(r) ||
		    !apply_events(t, r->checkpoint.position))
			return false;
		if ((t->is_next = t->ntried > 0))
			return true;
	}
	/* Its locks on the live tables would count against the shadow. */
	if (!database_undo(&m->db, "live"))
		return false;
	return prepare_tables(t, row.run >= 0) &&
	       history_find_recent(r, MAX_EVENTS, &from) &&
	       apply_events(t, from);
}

/* A mistyped name is no error to PostgreSQL: the value is NULL. */
static void
warn_of_section(struct trial *t, const char *name)
{
	json_t *seen = json_object_get(t->parameters, name), *was_there;
	const char *parameter;

	if (seen == NULL && *name != '$' && !t->is_next && t->ntried > 0)
		json_array_append_new(t->warnings,
		    json_sprintf(
			"No recent event is for the section \"%s\".", name));
	json_object_foreach(seen, parameter, was_there) {
		if (!json_is_true(was_there))
			json_array_append_new(t->warnings,
			    json_sprintf(
				"No event for \"%s\" had a value for @%s.",
				name, parameter));
	}
}

static bool
give_verdict(struct trial *t)
{
	struct run *r = t->model.db.run;
	json_t *each;
	size_t i;

	if (t->nfailed > 0)
		return connector_refuse(r->why, "%s", t->failure);
	json_array_foreach(
	    json_object_get(t->model.mapping, "sections"), i, each) {
		warn_of_section(t, object_text(each, "name"));
	}
	if (t->nconflicts > 0)
		json_array_append_new(t->warnings,
		    json_sprintf(
			"%zu events violated a constraint, perhaps only "
			"because they were not tried after all earlier ones.",
			t->nconflicts));
	snprintf(r->why, sizeof(r->why),
	    "PostgreSQL accepts the connection and the SQL. It was tried on "
	    "%zu %s event%s, and rolled back.%s",
	    t->ntried, t->is_next ? "waiting" : "recent",
	    t->ntried == 1 ? "" : "s",
	    t->is_misfit ? " It does not fit the tables that are there, so it "
			   "needs a rebuild or a reset."
	    : t->is_next || t->is_on_live ? " The setup was not run."
					  : "");
	return true;
}

bool
trial_run(struct run *r, json_t *reply)
{
	struct trial t = {.deadline_ms = clock_mono_ms() + MAX_MS,
	    .events = json_array(),
	    .warnings = json_array(),
	    .parameters = json_object()};
	bool is_ok;

	*r->warning = '\0';
	snprintf(t.schema, sizeof(t.schema), "rill_test_%lld",
	    (long long)clock_now_ticks());
	is_ok = model_init(&t.model, r) &&
		(r->is_rebuild ? rebuild_try(&t.model, t.schema)
			       : try_model(&t) && give_verdict(&t));
	if (is_ok && r->is_rebuild)
		snprintf(r->why, sizeof(r->why), "Its tables can be swapped.");
	if (*r->warning != '\0')
		json_array_append_new(t.warnings, json_string(r->warning));
	json_object_set_new(reply, "events", t.events);
	json_object_set_new(reply, "warnings", t.warnings);
	json_decref(t.parameters);
	shadow_leave(&t.shadow);
	model_fini(&t.model);
	return is_ok;
}
