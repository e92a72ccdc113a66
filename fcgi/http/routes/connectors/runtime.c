/*
 * runtime - /connector-runtime: what only rill-connector may ask of its node.
 *
 * Only the master assigns work, serves events and accepts reports.  That is why
 * a connector runs once in a cluster.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/auth/projector.h"
#include "fcgi/http/formats/document.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/connectors/rights.h"
#include "fcgi/service/master.h"
#include "lib/clock.h"
#include "lib/json/object.h"
#include "store/accounts/own_event.h"
#include "store/connectors/connector.h"
#include "store/connectors/rebuild.h"
#include "store/connectors/settings.h"
#include "store/process/read_only.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define POLL_S        20
#define ROLE_CHECK_MS 100 /* a change of role wakes no request */
#define HOLD_CHECK_MS 500 /* nor does a hold, or a switch */
#define VERSION_SIZE  64
#define REPORT_TRIES \
	10 /* a command, or the rebuild, may write at the same time */

static bool
check_caller(struct request *r)
{
	return projector_is_caller(r) ||
	       fail_because(r, ERR_DENIED,
		   "This path is only for rill-connector; see /connectors.");
}

/* NULL: nothing is to be done for it. */
static const char *
task_of(const struct connector *c)
{
	const enum connector_state state = connector_state_of(c);

	if (state != CONNECTOR_STOPPED)
		return state == CONNECTOR_DEACTIVATING ? "stop" : "run";
	return !connector_exists(c) &&
		       !object_has_text(c->progress, "state", "removed")
		   ? "remove"
		   : NULL;
}

static const char *
task_of_rebuild(const struct connector *c)
{
	const enum rebuild_state state = rebuild_status_of(c).state;

	return state > REBUILD_STOPPED && state != REBUILD_FAILED ? "run"
								  : NULL;
}

static bool
add_task(json_t *tasks, const struct connector *c, const char *task)
{
	return task == NULL ||
	       json_object_set_new(tasks, c->id,
		   json_pack("{ss sI}", "task", task, "activation",
		       (json_int_t)object_int(c->definition, "activation"))) ==
		   0;
}

/* A connector_each_f. */
static enum err
add_tasks(void *reply, struct connector *c)
{
	return add_task(json_object_get(reply, "tasks"), c, task_of(c)) &&
		       add_task(json_object_get(reply, "rebuilds"), c,
			   task_of_rebuild(c))
		   ? ERR_OK
		   : ERR_NO_MEMORY;
}

/*
 * It changes with the tasks, and is "none" unless this node is the master and
 * takes writes.
 */
static enum err
read_version(
    struct store *st, char version[VERSION_SIZE], struct connector_hold *hold)
{
	int64_t number = EVENT_NUMBER_NONE;
	struct buf unused = {0};
	uint64_t tenure;
	enum err e;

	snprintf(version, VERSION_SIZE, "none");
	if (!role_is_master(store_role(st), &tenure))
		return ERR_OK;
	if ((e = read_only_check(st)) != ERR_OK ||
	    (e = transaction_read(st, tbl_connector_hold_get, hold)) != ERR_OK)
		return e == ERR_READ_ONLY ? ERR_OK : e;
	e = own_event_read(st, slice_str(CONNECTOR_CHANGES), &unused, &number);
	snprintf(version, VERSION_SIZE, "%" PRIu64 ".%" PRId64 ".%" PRId64,
	    tenure, number, hold->for_person ^ hold->for_main_line);
	if (e == ERR_NO_STREAM || e == ERR_CORRUPT)
		e = buf_error(&unused);
	buf_fini(&unused);
	return e;
}

/* It waits while ?version is current. */
static void
list_tasks(struct request *r)
{
	struct store *st = r->server->store;
	struct connector_hold hold = {0};
	char version[VERSION_SIZE];
	json_t *reply;
	enum err e;

	if (!check_caller(r))
		return;
	poll_look(r, slice_str(CONNECTOR_CHANGES));
	if ((e = read_version(st, version, &hold)) == ERR_OK &&
	    slice_is(request_query(r, "version"), version) &&
	    poll_wait_or_look(r, POLL_S,
		role_has_peers(store_role(st)) || strcmp(version, "none") == 0
		    ? ROLE_CHECK_MS
		    : HOLD_CHECK_MS))
		return;
	reply =
	    json_pack("{ss s{} s{}}", "version", version, "tasks", "rebuilds");
	if (e == ERR_OK && strcmp(version, "none") != 0) {
		connector_rights_adopt_running(r->server);
		e = connector_list(st, CONNECTOR_DEFINITIONS, add_tasks, reply);
	}
	if (e == ERR_OK)
		document_reply(r, json_incref(reply));
	else
		fail_with(r, e);
	json_decref(reply);
}

static void
show_stored(struct request *r)
{
	struct connector c;
	enum err e;

	if (!check_caller(r))
		return;
	if ((e = connector_read(r->server->store, r->args[0], &c)) == ERR_OK)
		document_reply(r, json_pack("{sO sO}", "definition",
				      c.definition, "progress", c.progress));
	else
		fail_with(r, e);
	connector_fini(&c);
}

/*
 * A process that is being replaced may still report its last checkpoint, unless
 * a swap has put the rebuild's in its place.
 */
static bool
is_outdated(const struct connector *c, const json_t *report)
{
	const int64_t activation = object_int(report, "activation");

	if (json_object_get(report, "state") == NULL)
		return activation != object_int(c->progress, "activation") ||
		       (json_object_get(report, "run") != NULL &&
			   object_int(report, "run") <
			       object_int(c->progress, "run")) ||
		       !object_has_text(c->progress, "state", "running");
	return activation != object_int(c->definition, "activation") ||
	       (object_has_text(report, "state", "running") &&
		   !object_flag(c->definition, "enabled"));
}

static void
stamp_change(json_t *progress, const json_t *before, const char *member,
    const char *time)
{
	const json_t *now = json_object_get(progress, member);

	if (now != NULL && !json_equal(now, json_object_get(before, member)))
		object_set_int(progress, time, clock_now_ticks());
}

/* False: it changes nothing.  Old errors go, since they may quote events. */
static bool
merge_report(struct connector *c, json_t *report)
{
	json_t *progress = c->progress, *before = json_copy(progress);
	bool is_changed;

	if (object_int(report, "activation") !=
		object_int(before, "activation") ||
	    object_has_text(report, "state", "removed")) {
		json_object_del(progress, "error");
		json_object_del(progress, "lastError");
		json_object_del(progress, "lastErrorTime");
		json_object_del(progress, "failedAt");
		json_object_del(progress, "warning");
	}
	if (connector_rebuild(c) == NULL)
		json_object_del(progress, "rebuild");
	json_object_update(progress, report);
	if (connector_failed_at(c) > 0)
		json_object_set_new(progress, "stuck",
		    json_pack("{sO sO}", "run",
			json_object_get(c->definition, "run"), "at",
			json_object_get(progress, "failedAt")));
	stamp_change(progress, before, "state", "stateTime");
	stamp_change(progress, before, "position", "positionTime");
	is_changed = !json_equal(progress, before);
	json_decref(before);
	return is_changed;
}

static enum err
store_report(struct store *st, struct connector *c, json_t *report, int64_t end)
{
	if (is_outdated(c, report))
		return ERR_CONFLICT;
	if (!merge_report(c, report))
		return ERR_OK;
	if (!object_has_text(report, "state", "removed") ||
	    json_object_get(c->progress, "end") == NULL)
		object_set_int(c->progress, "end", end);
	return connector_write_progress(st, c);
}

/* It counts for the current activation, unless it names its own. */
static enum err
store_rebuild_report(
    struct store *st, struct connector *c, json_t *report, int64_t end)
{
	if (!connector_is_wanted(c) || connector_rebuild(c) == NULL ||
	    object_int(report, "run") !=
		object_int(connector_rebuild(c), "run"))
		return ERR_CONFLICT;
	object_set_int(c->progress, "end", end);
	if (object_has_text(report, "state", "swapped")) {
		rebuild_note_swap(c, report);
		return connector_write_both(st, c, slice("", 0));
	}
	if (json_object_get(report, "activation") == NULL)
		object_set_int(report, "activation",
		    object_int(c->definition, "activation"));
	if (json_equal(report, json_object_get(c->progress, "rebuild")))
		return ERR_OK;
	json_object_set(c->progress, "rebuild", report);
	return connector_write_progress(st, c);
}

static enum err
try_report(const struct request *r, json_t *report)
{
	struct store *st = r->server->store;
	struct connector c;
	enum err e = connector_read(st, r->args[0], &c);
	uint64_t end;

	if (e == ERR_OK && (e = transaction_read_end(st, &end)) == ERR_OK)
		e = r->uri.nsegments == 2
			? store_report(st, &c, report, (int64_t)end)
			: store_rebuild_report(st, &c, report, (int64_t)end);
	connector_fini(&c);
	return e;
}

static void
accept_report(struct request *r)
{
	struct store *st = r->server->store;
	json_t *report =
	    check_caller(r) ? document_read(r, CONNECTOR_MAX_SETTINGS) : NULL;
	enum err e = ERR_WRONG_VERSION;
	int tries = 0;

	if (report == NULL)
		return;
	while (e == ERR_WRONG_VERSION && tries++ < REPORT_TRIES &&
	       role_is_master(store_role(st), NULL))
		e = try_report(r, report);
	if (e == ERR_CONFLICT || e == ERR_WRONG_VERSION || e == ERR_READ_ONLY)
		fail_because(r, ERR_CONFLICT,
		    "The connector or the master has changed.");
	else if (e != ERR_OK)
		fail_with(r, e);
	json_decref(report);
}

const struct resource http_connector_runtime_routes[] = {
    {"/connector-runtime", CALLERS_USUAL, "GET, OPTIONS",
	{ASK(NULL, list_tasks)}},
    {"/connector-runtime/*", CALLERS_USUAL, "GET, PUT, OPTIONS",
	{GET(NULL, show_stored), PUT(NULL, NULL, accept_report)}},
    {"/connector-runtime/*/rebuild", CALLERS_USUAL, "PUT, OPTIONS",
	{PUT(NULL, NULL, accept_report)}},
    {.path = NULL},
};
