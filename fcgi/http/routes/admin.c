/*
 * admin - /admin/...: backups, scavenges, purges, resets, shutdown, the node's
 * role.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/auth/cross_site.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/fastcgi/records.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/audit.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "store/process/ipc/control.h"
#include "store/process/ipc/reset_link.h"

#define JSON_TYPE   "application/json; charset=utf-8"
#define NO_SCAVENGE "00000000-0000-0000-0000-000000000000"

static void
reply_id(struct request *r, const char *name, const char *id)
{
	r->http->content_type = JSON_TYPE;
	buf_printf(&r->reply.body, "{\n  \"%s\": \"%s\"\n}", name, id);
}

/* Whether a parameter is absent, and then 0, or an integer from min on. */
static bool
read_option(struct request *r, const char *name, int64_t min, int64_t *value)
{
	const struct slice text = request_query(r, name);

	*value = 0;
	return text.n == 0 || (header_int64(text, value) && *value >= min &&
				  *value <= INT32_MAX);
}

/* Takes those that are valid.  Returns what is wrong with another, or NULL. */
static const char *
read_scavenge_options(struct request *r, struct scavenge_options *o)
{
	const struct slice sync = request_query(r, "syncOnly");
	int64_t n;

	o->is_sync_only = header_is(sync, "true");
	if (!read_option(r, "throttlePercent", 1, &n) || n > 100)
		return "throttlePercent must be an integer from 1 to 100.";
	o->throttle_percent = (int)n;
	if (sync.n > 0 && !o->is_sync_only && !header_is(sync, "false"))
		return "syncOnly must be true or false.";
	if (!read_option(r, "threads", 1, &n))
		return "threads must be an integer, 1 or more.";
	if (!read_option(r, "startFromChunk", 0, &n))
		return "startFromChunk must be an integer, 0 or more.";
	return read_option(r, "threshold", INT32_MIN, &n)
		   ? NULL
		   : "threshold must be an integer.";
}

/*
 * Answered at once.  A node
 * that gives KurrentDB's version in /info returns an id, and refuses bad
 * options, as that does.
 */
static void
scavenge(struct request *r)
{
	struct operations_pass pass;
	struct scavenge_options options = {0};
	const char *why = read_scavenge_options(r, &options);

	if (!options_check_rules(r) || !operations_check_right(r))
		return;
	if (!r->as_kurrentdb &&
	    r->server->conf->state_names != CONF_STATES_LEADER)
		operations_scavenge_with(r, options, NULL);
	else if (why != NULL)
		fail_because(r, ERR_INVALID, why);
	else if (operations_scavenge_with(r, options, &pass))
		reply_id(r, "scavengeId", pass.id);
}

static void
stop_scavenge(struct request *r)
{
	struct operations_pass pass;

	if (!operations_stop_scavenge(r, r->uri.segments[2], &pass))
		return;
	r->http->content_type = JSON_TYPE;
	buf_printf(&r->reply.body, "\"%s\"", pass.id);
}

/* /admin/scavenge/current and /admin/scavenge/last. */
static void
show_pass(struct request *r)
{
	bool wants_last = slice_is(r->uri.segments[2], "last");
	struct json_out o = http_json_body(r);
	struct operations_latest pass;

	if (!operations_check_right(r))
		return;
	if (operations_latest_scavenge(r, &pass) != ERR_OK) {
		operations_refuse(r, "The node's agent does not answer.");
		return;
	}
	r->http->content_type = JSON_TYPE;
	json_out_open(&o, '{');
	if (pass.is_running || (wants_last && pass.id[0] != '\0')) {
		json_out_string_member(&o, "scavengeId", slice_str(pass.id));
		json_out_name(&o, "scavengeLink");
		buf_printf(o.buf, "\"/admin/scavenge/%s\"", pass.id);
	} else if (o.has_nulls) {
		json_out_string_member(
		    &o, "scavengeId", slice_str(wants_last ? NO_SCAVENGE : ""));
		json_out_string_member(&o, "scavengeLink", slice_str(""));
	}
	if (wants_last)
		json_out_string_member(
		    &o, "scavengeResult", slice_str(pass.result));
	if (pass.master_error[0] != '\0')
		json_out_string_member(
		    &o, "masterError", slice_str(pass.master_error));
	json_out_close(&o, '}');
}

/* Rill's indexes have no parts to merge, so the merge is done at once. */
static void
merge_indexes(struct request *r)
{
	char text[GUID_TEXT_LEN + 1];
	struct guid id;

	if (!operations_check_right(r))
		return;
	guid_random(&id);
	guid_print(text, &id);
	reply_id(r, "mergeIndexesId", text);
}

/* Scripts call this after replacing certificates, which Rill notices itself. */
static void
reload_config(struct request *r)
{
	operations_check_right(r);
}

static void
shut_down(struct request *r)
{
	operations_shut_down(r);
}

/* This process ends in the reset, and rill sends the reply that is left to it.
 */
static void
hand_over_reset(struct request *r)
{
	struct buf reply = {0};

	records_add_answer(&reply, r->fcgx.requestId,
	    (struct answer){
		.head = slice_str("Status: 204 No Content\r\n\r\n")});
	if (!buf_failed(&reply))
		reset_link_ask(
		    r->server->conf->data, r->fcgx.ipcFd, buf_slice(&reply));
	buf_fini(&reply);
	operations_refuse(r, "The store was not reset: the node is stopping, "
			     "or too many resets are waiting.");
}

static void
reset(struct request *r)
{
	const enum reset_right right = r->server->reset_right;

	if (!identity_is_admin(r->who) &&
	    (right != RESET_BY_ANYBODY || cross_site_detected(r)))
		fail_because(r, ERR_DENIED,
		    "Only members of $admins can reset a store.");
	else if (right == RESET_BY_NOBODY)
		fail_because(r, ERR_CONFLICT,
		    "Only a temporary store without a cluster or a backup can "
		    "be reset. "
		    "For tests, start a node with `rill --temporary`.");
	else
		hand_over_reset(r);
}

/* Answer with the agent's report. */
static void
reply_report(struct request *r, json_t *request, int status)
{
	struct control_call call = {
	    .patience_ms = r->server->conf->cluster == NULL
			       ? OPERATIONS_TIMEOUT_MS
			       : OPERATIONS_CLUSTER_TIMEOUT_MS};
	enum err e = members_ask(r, &call, request);
	char *text;

	if (e == ERR_INVALID) {
		fail_because(r, ERR_CONFLICT, call.why);
		return;
	}
	if (e != ERR_OK) {
		operations_refuse(r, call.why);
		return;
	}
	json_object_del(call.result, "is");
	/* A purge names streams, which $ops need not be allowed to see. */
	if (!identity_is_admin(r->who))
		json_object_del(
		    json_object_get(call.result, "skipped"), "names");
	text = json_dumps(call.result, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
	json_decref(call.result);
	http_set_status(r, status, status == 200 ? "OK" : "Accepted");
	r->http->content_type = JSON_TYPE;
	reply_header(&r->reply, "Cache-Control", "no-store");
	buf_add_str(&r->reply.body, text);
	free(text);
}

static void
show_scavenge(struct request *r)
{
	if (operations_check_right(r))
		reply_report(
		    r, json_pack("{s:s}", "command", "scavenging"), 200);
}

static void
show_purge(struct request *r)
{
	if (operations_check_right(r))
		reply_report(r, json_pack("{s:s}", "command", "purge"), 200);
}

static void
purge(struct request *r)
{
	const struct slice option = request_query(r, "removeSetAside");
	const bool removes = header_is(option, "true");

	if (!operations_check_right(r))
		return;
	if (option.n > 0 && !removes && !header_is(option, "false"))
		fail_because(
		    r, ERR_INVALID, "removeSetAside must be true or false.");
	else if (removes && !identity_is_admin(r->who))
		fail_because(r, ERR_DENIED,
		    "Only members of $admins can remove stores that are set "
		    "aside.");
	else
		reply_report(r,
		    json_pack("{s:s, s:b, s:o*}", "command", "purge", "begin",
			1, "removeSetAside", removes ? json_true() : NULL),
		    202);
	if (r->failure.err == ERR_OK)
		audit_request(r, "PurgeRequested",
		    removes ? json_pack("{s:b}", "removeSetAside", 1) : NULL);
}

static void
show_backup(struct request *r)
{
	if (operations_check_right(r))
		reply_report(r, json_pack("{s:s}", "command", "backup"), 200);
}

/*
 * Only the configuration says where the backup goes: a client names no folder.
 */
static void
back_up(struct request *r)
{
	bool full = slice_is(request_query(r, "full"), "true");

	if (operations_check_right(r))
		reply_report(r,
		    json_pack("{s:s, s:s}", "command", "backup", "begin",
			full ? "full" : "increment"),
		    202);
	if (r->failure.err == ERR_OK)
		audit_request(r, "BackupRequested", NULL);
}

static void
resign(struct request *r)
{
	operations_resign(r);
}

static void
set_priority(struct request *r)
{
	int64_t priority;

	if (!operations_check_right(r))
		return;
	if (!header_int64(r->args[0], &priority) || priority < INT32_MIN ||
	    priority > INT32_MAX)
		fail_because(r, ERR_INVALID,
		    "The priority must be an integer from -2147483648 to "
		    "2147483647.");
	else
		operations_set_priority(r, (int32_t)priority);
}

const struct resource http_admin_routes[] = {
    {"/admin/backup", CALLERS_USUAL, "GET, POST, OPTIONS",
	{GET(NULL, show_backup), POST(NULL, NULL, back_up)}},
    {"/admin/node/priority/*", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, set_priority)}},
    {"/admin/node/resign", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, resign)}},
    {"/admin/purge", CALLERS_USUAL, "GET, POST, OPTIONS",
	{ASK(NULL, show_purge), POST(NULL, NULL, purge)}},
    {"/admin/scavenge", CALLERS_USUAL, "GET, POST, OPTIONS",
	{ASK(NULL, show_scavenge), POST(NULL, &media_info, scavenge)}},
    {"/admin/scavenge/current", CALLERS_USUAL, "GET, DELETE, OPTIONS",
	{ASK(NULL, show_pass), DELETE(NULL, stop_scavenge)}},
    {"/admin/scavenge/last", CALLERS_USUAL, "GET, OPTIONS",
	{ASK(NULL, show_pass)}},
    {"/admin/scavenge/*", CALLERS_USUAL, "DELETE, OPTIONS",
	{DELETE(NULL, stop_scavenge)}},
    {"/admin/mergeindexes", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, merge_indexes)}},
    {"/admin/reloadconfig", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, reload_config)}},
    {"/admin/reset", CALLERS_USUAL, "POST, OPTIONS", {POST(NULL, NULL, reset)}},
    {"/admin/shutdown", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, shut_down)}},
    {.path = NULL},
};
