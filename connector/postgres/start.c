#include "config.h"

#include <stdlib.h>

#include "connector/history.h"
#include "connector/postgres/setup.h"
#include "connector/postgres/start.h"
#include "lib/json/object.h"

static bool
has_cause(const struct run *r, const char *cause)
{
	return object_has_text(r->definition, "cause", cause);
}

static bool
takes_over(const struct run *r)
{
	return !r->has_begun && object_flag(r->definition, "takesOver");
}

static struct setup
plan_setup(const struct run *r)
{
	return (struct setup){.from = object_int(r->definition, "from"),
	    .empties_table = has_cause(r, "reset") || has_cause(r, "rebuild"),
	    .may_take_tables = takes_over(r)};
}

/* A row of 0.5 names no store, and a reset has always taken it. */
bool
start_check_store(struct model *m, const struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	bool is_ours = strcmp(row->store, m->checkpoints.store) == 0;

	if (row->run < 0 || row->run == r->number || takes_over(r) ||
	    (*row->store == '\0' && r->number != 0 && !has_cause(r, "first")))
		return true;
	if (*row->store == '\0' && !history_contains(r, &row->last, &is_ours))
		return false;
	r->is_fatal = !is_ours;
	return is_ours || connector_refuse(r->why,
			      "In this database, \"%s\" is the connector of "
			      "another store, so its tables are left alone. If "
			      "that store no longer delivers here, run: "
			      "rillctl connectors reset %s --force",
			      r->id, r->id);
}

/* The tables stay.  The setup runs only if the sections need it. */
static bool
keep_tables(struct model *m, bool *are_new)
{
	struct setup s = plan_setup(m->db.run);

	*are_new = false;
	if (model_prepare(m))
		return true;
	if (has_cause(m->db.run, "seek") || !setup_run(m, &s))
		return false;
	*are_new = *s.kept == '\0';
	return true;
}

/* Of a deleted connector with this id. */
static bool
adopt_tables(struct model *m, const struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	bool are_new;

	if (!keep_tables(m, &are_new))
		return false;
	if (are_new) {
		model_begin_at(m, object_int(r->definition, "from"));
		return true;
	}
	model_resume(m, row);
	if (row->model != 0 && row->model != model_digest(m))
		connector_refuse(r->warning,
		    "It goes on with the tables of a deleted connector that "
		    "had other SQL or another filter. To apply its own to all "
		    "events, run: rillctl connectors rebuild %s",
		    r->id);
	return true;
}

static void
warn_of_repeats(struct run *r, const char *table)
{
	connector_refuse(r->warning,
	    "Events are applied a second time to %s, which is only right if "
	    "the statements can be repeated. If so, a restart ends this "
	    "warning. Otherwise let the setup empty the tables, and reset the "
	    "connector.",
	    table);
}

static bool
begin_at_position(struct model *m, const struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	const int64_t from = object_int(r->definition, "from");
	bool are_new;

	if (!keep_tables(m, &are_new))
		return false;
	if (!are_new && m->table == NULL && from < row->last.last &&
	    *row->last.last_id != '\0')
		warn_of_repeats(r, "its tables");
	model_begin_at(m, from);
	return true;
}

/* A start from the first event, of a model that has tables already. */
static bool
begin_over(struct model *m, const struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	struct setup s = plan_setup(r);
	bool is_set_up;

	if (!database_run(&m->db, "SAVEPOINT over"))
		return false;
	is_set_up = setup_run(m, &s);
	if (is_set_up && (*s.kept == '\0' || m->table != NULL)) {
		model_begin_at(m, 0);
		return true;
	}
	/* A setup such as CREATE TABLE cannot be repeated. */
	if ((!is_set_up &&
		!database_failed_with(&m->db, "42P07 42710 42701 42723")) ||
	    r->is_fatal || !database_undo(&m->db, "over"))
		return false;
	if (has_cause(r, "seek") && !r->has_begun)
		return begin_at_position(m, row);
	if (has_cause(r, "first") && row->model == model_digest(m))
		return adopt_tables(m, row);
	r->is_fatal = true;
	return connector_refuse(r->why,
	    "Its tables have rows from before, and the setup does not empty "
	    "them, so events would be applied twice. Begin the setup with DROP "
	    "TABLE IF EXISTS, or empty them and run: rillctl connectors reset "
	    "%s",
	    r->id);
}

static bool
begin_with_setup(struct model *m, const struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	struct setup s = plan_setup(r);

	if (!setup_run(m, &s))
		return false;
	model_begin_at(m, s.from);
	if (*s.kept == '\0' || m->table != NULL)
		return true;
	if (r->has_begun) {
		r->is_fatal = true;
		return connector_refuse(r->why,
		    "The database has rows in %s, but no checkpoint that says "
		    "which events they are from. Restore rill_checkpoints "
		    "together with the tables, or empty them and run: rillctl "
		    "connectors reset %s",
		    s.kept, r->id);
	}
	if (*row->last.last_id != '\0')
		warn_of_repeats(r, s.kept);
	return true;
}

static bool
begin_run(struct model *m, const struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	const bool is_first = has_cause(r, "first"),
		   is_seek = has_cause(r, "seek");
	const bool is_chosen =
	    is_seek || object_flag(r->definition, "isChosen");
	const int64_t from = object_int(r->definition, "from");

	if (r->has_begun && from > 0 &&
	    (is_seek || (is_chosen && row->run >= 0))) {
		r->is_fatal = true;
		return connector_refuse(r->why,
		    "The database is as it was before the connector was "
		    "started from position %lld, so it may lack earlier "
		    "events. Rebuild it, start it from a position, or run: "
		    "rillctl connectors reset %s",
		    (long long)from, r->id);
	}
	r->delivered = is_seek ? r->delivered : 0;
	if (row->run < 0 || (!is_first && !is_seek))
		return begin_with_setup(m, row);
	if (from == 0 && (m->table == NULL || is_first))
		return begin_over(m, row);
	return is_chosen ? begin_at_position(m, row) : adopt_tables(m, row);
}

/* It may be that of a rebuild which has just swapped. */
static bool
refuse_later_run(struct model *m)
{
	struct run *r = m->db.run;

	if (!database_run(&m->db, "ROLLBACK"))
		return false;
	run_pause(RUN_REPLACED_MS);
	if ((r->is_fatal = !run_is_stopping))
		checkpoints_disown(&m->checkpoints);
	return connector_refuse(r->why,
	    "A later run of \"%s\" has taken over its row in rill_checkpoints, "
	    "as happens when this store is restored. To take it back, run: "
	    "rillctl connectors reset %s",
	    r->id, r->id);
}

/*
 * The report keeps a former master's process, or one whose run is outdated,
 * from taking the row: it is made while that is locked.
 */
static bool
place_model(struct model *m, struct checkpoint_row *row)
{
	struct run *r = m->db.run;
	bool has_table = true;

	if (m->table != NULL &&
	    !database_has_table(&m->db, m->table, &has_table))
		return false;
	if (row->run == r->number && has_table) {
		model_resume(m, row);
		return model_prepare(m);
	}
	if (!start_check_store(m, row))
		return false;
	if (r->has_begun && row->run > r->number)
		return refuse_later_run(m);
	if (!has_table)
		*row = (struct checkpoint_row){.run = -1};
	return run_confirm(r) && begin_run(m, row);
}

static bool
check_history(struct model *m)
{
	if (history_check(m->db.run))
		return true;
	if (m->db.run->is_fatal)
		checkpoints_disown(&m->checkpoints);
	return false;
}

bool
start_model(struct model *m)
{
	struct run *r = m->db.run;
	struct checkpoint_row found;
	char *tables = NULL;
	bool is_ok;

	m->row = (struct checkpoint_row){.name = m->checkpoints.live,
	    .run = r->number,
	    .model = model_digest(m)};
	is_ok = checkpoints_lock(&m->checkpoints, m->row.name, &found) &&
		place_model(m, &found) && check_history(m) &&
		setup_warn_of_risks(m) &&
		(tables = setup_list_tables(m)) != NULL;
	m->row.reached = r->checkpoint.position;
	is_ok = is_ok && checkpoints_write(&m->checkpoints, &m->row, tables) &&
		database_run(&m->db, "COMMIT");
	free(tables);
	if (!is_ok)
		return false;
	r->has_begun = true;
	r->was_started = false;
	return run_confirm(r);
}
