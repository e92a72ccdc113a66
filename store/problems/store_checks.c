#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "store/access/ignored_policies.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/connectors/connector.h"
#include "store/connectors/filter.h"
#include "store/connectors/rebuild.h"
#include "store/connectors/settings.h"
#include "store/events/filter_json.h"
#include "store/events/secondary_index.h"
#include "store/groups/status.h"
#include "store/index/user/failures.h"
#include "store/index/user/lookup.h"
#include "store/index/user/registry.h"
#include "store/problems/checks.h"
#include "store/problems/connector_settings.h"
#include "store/problems/problems.h"
#include "store/process/ipc/sidecar.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/projections/projection.h"

#define POLL_MS 50

#define LACKING_RIGHT_ADVICE                                                  \
	"`rillctl projections show NAME` has its rights. Open the stream to " \
	"them and run `rillctl projections start NAME`, or run `rillctl "     \
	"projections set NAME rights=ROLES`."

#define LOST_RIGHT_ADVICE                                                      \
	"`rillctl indexes show NAME` has its rights. Open the stream to them " \
	"again, or run `rillctl indexes rights NAME ROLES`, which leaves out " \
	"what those cannot read."

/* A restart alone would stop at the same cause. */
#define STOPPED_ADVICE                                                         \
	"It has stopped, so do what the cause says. If that names no remedy, " \
	"correct the destination or the settings, and run `rillctl "           \
	"connectors restart NAME`."

struct store_check {
	struct problems *list;
	const struct conf *conf;
	const char *dir;
	struct store *store;
	struct problems groups; /* of a transaction, which may run again */
	struct txn *tx;         /* that one */
	int64_t start_ms;       /* until when a sidecar may still be starting */
	enum err outcome;       /* of a visitor that returns none */

	/*
	 * Sidecars work only on the master, and are asked only if they have
	 * work.
	 */
	bool is_master, has_asked_projector, has_asked_connector;
	const char *projector_fault, *connector_fault; /* NULL: it works */
};

static void
forget_groups(void *check)
{
	problems_fini(&((struct store_check *)check)->groups);
}

/*
 * A transaction_f.  Its argument is an index's name, with the values to find.
 */
static enum err
open_lookup(struct txn *tx, void *wanted)
{
	struct index_lookup lookup;
	const enum err e =
	    index_lookup_open(&lookup, tx, *(struct slice *)wanted);

	index_lookup_close(&lookup);
	return e;
}

/* Why a reader of an index waits, after open_lookup().  NULL: it does not. */
static const char *
explain_wait(enum err e)
{
	if (e == ERR_NO_INDEX)
		return "The index in its filter is stopped or missing.";
	return e == ERR_INDEX_VALUE
		   ? "The values in its filter do not fit the index's fields."
		   : NULL;
}

/* A webhook's group is checked with its connector. */
static void
check_group_filter(struct store_check *c, const struct status *s)
{
	struct problem p = {.kind = PROBLEM_GROUP_STALLED,
	    .name = s->name,
	    .stream = s->stream};
	char why[PATTERN_WHY_SIZE];
	const char *cause = NULL;
	struct filter filter;
	struct slice index;

	if (s->is_paused || slice_starts(s->name, CONNECTOR_GROUP) ||
	    s->settings->filter_len == 0 ||
	    !filter_json_read(&filter, group_settings_filter(s->settings), why))
		return;
	if ((index = filter_user_index(&filter)).n > 0)
		cause = explain_wait(open_lookup(c->tx, &index));
	filter_fini(&filter);
	if (cause == NULL)
		return;
	p.cause = slice_str(cause);
	problems_add(&c->groups, &p);
}

/* A status_each_f. */
static enum err
check_group(void *arg, const struct status *s)
{
	struct store_check *c = arg;
	char cause[64];

	snprintf(cause, sizeof(cause),
	    "Its consumers have given up on %llu message(s).",
	    (unsigned long long)s->parked);
	if (s->parked > 0)
		problems_add(&c->groups,
		    &(struct problem){.kind = PROBLEM_MESSAGES_PARKED,
			.name = s->name,
			.stream = s->stream,
			.since = s->parked_since,
			.cause = slice_str(cause)});
	check_group_filter(c, s);
	return ERR_OK;
}

/* A transaction_f. */
static enum err
read_groups(struct txn *tx, void *check)
{
	struct status_query all = {.who = identity_server(),
	    .wants_parked_history = true,
	    .begin = forget_groups,
	    .each = check_group,
	    .arg = check};

	((struct store_check *)check)->tx = tx;
	return status_read(tx, &all);
}

static enum err
check_groups(struct store_check *c)
{
	const enum err e = transaction_read(c->store, read_groups, c);
	const json_t *item;
	size_t i;

	json_array_foreach(c->groups.items, i, item) {
		problems_add_item(c->list, item);
	}
	forget_groups(c);
	return e;
}

static bool
await_sidecar(const struct store_check *c, const char *socket)
{
	bool is_running;

	while (!(is_running = sidecar_is_running(c->dir, socket)) &&
	       clock_mono_ms() < c->start_ms)
		clock_sleep_ms(POLL_MS);
	return is_running;
}

static void
require_projector(
    struct store_check *c, enum problem_kind kind, struct slice name)
{
	if (c->is_master && !c->has_asked_projector) {
		c->has_asked_projector = true;
		if (!await_sidecar(c, DATA_PROJECTOR_SOCKET))
			c->projector_fault =
			    "rill-projector does not run on this node.";
		else if (!sidecar_responds(c->dir, DATA_PROJECTOR_SOCKET))
			c->projector_fault = "rill-projector does not respond.";
	}
	if (c->projector_fault != NULL)
		problems_add(
		    c->list, &(struct problem){.kind = kind,
				 .name = name,
				 .cause = slice_str(c->projector_fault)});
}

/* A projection_each_f.  A transient one concerns only the client that waits. */
static void
check_projection(void *arg, struct slice name, const struct projection *p)
{
	struct store_check *c = arg;
	json_t *progress = NULL;
	struct slice fault;
	enum err e;

	if (!projection_flag(p->definition, "enabled") ||
	    slice_is(projection_text(p->definition, "mode"), "Transient"))
		return;
	e = projection_progress(c->store, p, &progress);
	fault = e == ERR_CORRUPT
		    ? slice_str("An event that it depends on is damaged; the "
				"node's log says what to do.")
		    : projection_fault(p, progress);
	if (e != ERR_OK && e != ERR_CORRUPT)
		c->outcome = e;
	else if (fault.n > 0)
		problems_add(c->list,
		    &(struct problem){.kind = PROBLEM_PROJECTION_FAULTED,
			.name = name,
			.cause = fault,
			.advice = projection_flag(progress, "lacksRight")
				      ? LACKING_RIGHT_ADVICE
				      : NULL});
	else if (!projection_flag(progress, "completed"))
		require_projector(c, PROBLEM_PROJECTION_STALLED, name);
	json_decref(progress);
}

static enum err
check_projections(struct store_check *c)
{
	const enum err e = projection_list(c->store, check_projection, c);

	return e == ERR_OK ? c->outcome : e;
}

/* Appends keep a compiled index up to date; the projector fills the others. */
static enum err
check_indexes(struct store_check *c)
{
	struct index_report r = {.state.indexes = NULL};
	const enum err e = transaction_read(c->store, index_report_read, &r);
	char cause[INDEX_FAILURES_TEXT_SIZE];
	const struct user_index *index;
	size_t i;

	for (i = 0; e == ERR_OK && i < r.state.indexes->n; i++) {
		index = &r.state.indexes->all[i];
		if (index->is_started && !index->is_compiled)
			require_projector(
			    c, PROBLEM_INDEX_STALLED, index->name);
		if (r.of[i].is_waiting)
			problems_add(c->list,
			    &(struct problem){.kind = PROBLEM_INDEX_STALLED,
				.name = index->name,
				.cause = slice_str(INDEX_WAITING_TEXT),
				.advice = LOST_RIGHT_ADVICE});
		if (!index->is_started || !r.of[i].is_empty)
			continue;
		index_failures_print(cause, &r.of[i]);
		problems_add(
		    c->list, &(struct problem){.kind = PROBLEM_INDEX_FAILING,
				 .name = index->name,
				 .cause = slice_str(cause)});
	}
	user_indexes_release(&r.state.indexes);
	return e;
}

const char *
problems_explain_index_wait(struct store *st, const struct connector *connector)
{
	struct connector_filter filter;
	char why[CONNECTOR_WHY_SIZE];
	const char *cause = NULL;
	struct slice index;

	if (!connector_filter_init(
		&filter, json_object_get(connector->definition, "active"), why))
		return NULL;
	if ((index = filter_user_index(&filter.compiled)).n > 0)
		cause = explain_wait(transaction_read(st, open_lookup, &index));
	connector_filter_fini(&filter);
	return cause;
}

/* A status_each_f. */
static enum err
note_pause(void *is_paused, const struct status *s)
{
	*(bool *)is_paused = s->is_paused;
	return ERR_OK;
}

static void
forget_pause(void *is_paused)
{
	*(bool *)is_paused = false;
}

/* A webhook delivers through a group, which can be stopped like any other. */
static bool
check_connector_group(struct store_check *c, const struct connector *connector)
{
	char *name = xasprintf(CONNECTOR_GROUP "%s", connector->id), *advice;
	bool is_paused = false;

	/* check_groups() reports the errors. */
	transaction_read(c->store, status_read,
	    &(struct status_query){.stream = slice_str("$all"),
		.name = slice_str(name),
		.who = identity_server(),
		.begin = forget_pause,
		.each = note_pause,
		.arg = &is_paused});
	if (is_paused) {
		advice =
		    xasprintf("Run `rillctl groups start '$all' '%s'`.", name);
		problems_add(c->list,
		    &(struct problem){.kind = PROBLEM_CONNECTOR_STALLED,
			.name = slice_str(connector->id),
			.cause = slice_str("Its consumer group is stopped."),
			.advice = advice});
		free(advice);
	}
	free(name);
	return !is_paused;
}

/* These come on top of any other problem of the connector. */
static void
check_connector_reports(
    struct store_check *c, const struct connector *connector)
{
	const struct rebuild_status rebuild = rebuild_status_of(connector);
	const char *warning = *connector_warning(connector) != '\0'
				  ? connector_warning(connector)
				  : rebuild.warning;

	if (*warning != '\0')
		problems_add(c->list,
		    &(struct problem){.kind = PROBLEM_CONNECTOR_WARNING,
			.name = slice_str(connector->id),
			.cause = slice_str(warning)});
	if (rebuild.state == REBUILD_RETRYING ||
	    rebuild.state == REBUILD_FAILED)
		problems_add(
		    c->list, &(struct problem){.kind = PROBLEM_REBUILD_FAILING,
				 .name = slice_str(connector->id),
				 .cause = slice_str(rebuild.error)});
}

/* A connector_each_f. */
static enum err
check_connector(void *arg, struct connector *connector)
{
	struct store_check *c = arg;
	const char *error = connector_error(connector), *wait;
	struct problem p = {.kind = PROBLEM_CONNECTOR_STALLED,
	    .name = slice_str(connector->id)};

	problems_check_connector_settings(c->list, c->conf, connector);
	if (!connector_exists(connector) ||
	    !object_flag(connector->definition, "enabled") ||
	    connector->is_in_copy)
		return ERR_OK;
	if ((wait = connector_why_held(connector)) != NULL) {
		p.cause = slice_str(wait);
		p.advice = "If no other store delivers there, run `rillctl "
			   "connectors start NAME`. Otherwise run `rillctl "
			   "connectors stop NAME`.";
		problems_add(c->list, &p);
		return ERR_OK;
	}
	check_connector_reports(c, connector);
	if (!check_connector_group(c, connector))
		return ERR_OK;
	if (c->is_master && !c->has_asked_connector) {
		c->has_asked_connector = true;
		if (!await_sidecar(c, DATA_CONNECTOR_SOCKET))
			c->connector_fault =
			    "rill-connector does not run on this node.";
		else if (!sidecar_accepts(c->dir, DATA_CONNECTOR_SOCKET))
			c->connector_fault = "rill-connector does not respond.";
	}
	if (c->connector_fault != NULL) {
		p.cause = slice_str(c->connector_fault);
	} else if ((wait = problems_explain_index_wait(c->store, connector)) !=
		   NULL) {
		p.cause = slice_str(wait);
		p.advice =
		    "`rillctl connectors show NAME` has the filter. Start that "
		    "index or create it again, or correct the filter.";
	} else if (*error == '\0') {
		return ERR_OK;
	} else if (connector_state_of(connector) == CONNECTOR_ACTIVATING) {
		p.since = object_int(connector->definition, "switched");
		p.cause = slice_str("rill-connector has not reported on it "
				    "since it was started.");
	} else {
		p.kind = PROBLEM_CONNECTOR_FAILING;
		p.since = object_int(connector->progress, "lastErrorTime");
		p.cause = slice_str(error);
		if (connector_failed_at(connector) != 0)
			p.advice =
			    "Correct its destination or its settings, and run "
			    "`rillctl connectors restart NAME`. To leave the "
			    "event out, run `rillctl connectors skip NAME`.";
		else if (connector_state_of(connector) == CONNECTOR_STOPPED)
			p.advice = STOPPED_ADVICE;
	}
	problems_add(c->list, &p);
	return ERR_OK;
}

static enum err
check_connectors(struct store_check *c)
{
	return connector_list(
	    c->store, CONNECTOR_DEFINITIONS, check_connector, c);
}

/* Any member may be the next master. */
static enum err
check_backup(struct store_check *c)
{
	struct backup_state state;
	const enum err e = transaction_read(c->store, tbl_backup_get, &state);

	if (e == ERR_OK && state.location != 0)
		problems_add(c->list,
		    &(struct problem){.kind = PROBLEM_BACKUP_OFF,
			.cause = slice_str(
			    "The setting \"backup_url\" is missing.")});
	return e;
}

static enum err
check_policies(struct store_check *c)
{
	struct ignored_policies found;
	const enum err e =
	    transaction_read(c->store, ignored_policies_read, &found);
	const struct ignored_policy *each;
	char *cause;

	for (each = found.all; e == ERR_OK && each < found.all + found.n;
	     each++) {
		cause = xasprintf("Its event %lld is at fault: %s.",
		    (long long)each->number, each->why);
		problems_add(
		    c->list, &(struct problem){.kind = PROBLEM_POLICY_IGNORED,
				 .name = slice_str(each->stream),
				 .since = each->created,
				 .cause = slice_str(cause)});
		free(cause);
	}
	return e;
}

static enum err
check_switch(struct store_check *c)
{
	return problems_check_switch(c->list, c->store);
}

static void
check_part(struct store_check *c, const char *part,
    enum err (*check)(struct store_check *))
{
	const enum err e = store_is_open(c->store) ? check(c) : ERR_UNAVAILABLE;

	if (e != ERR_OK)
		problems_add(
		    c->list, &(struct problem){.kind = PROBLEM_CHECK_FAILED,
				 .name = slice_str(part),
				 .cause = slice_str(err_text(e))});
}

void
problems_check_store(struct problems *list, const struct conf *conf,
    struct store *store, int64_t start_ms)
{
	struct store_check c = {.list = list,
	    .start_ms = start_ms,
	    .conf = conf,
	    .dir = conf->data,
	    .store = store,
	    .is_master = role_is_master(store_role(store), NULL)};

	if (conf->backup_url == NULL && !conf->copy)
		check_part(&c, "backup", check_backup);
	check_part(&c, "switch", check_switch);
	check_part(&c, "policies", check_policies);
	check_part(&c, "groups", check_groups);
	check_part(&c, "projections", check_projections);
	check_part(&c, "indexes", check_indexes);
	check_part(&c, "connectors", check_connectors);
}
