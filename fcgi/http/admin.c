/*
 * admin - /admin/...: backups, scavenging, and the node's role in the cluster.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/service/members.h"
#include "fcgi/http/options.h"
#include "fcgi/service/operations.h"
#include "store/node/control.h"

/*
 * Answered at once, as by the reference, whose later versions' query
 * parameters mean nothing here.
 */
static void
scavenge(struct request *r)
{
	struct operations_pass pass;
	bool as_kurrentdb = false;

	if (!options_read_rules(r, &as_kurrentdb) ||
	    !operations_scavenge(r, as_kurrentdb ? &pass : NULL) ||
	    !as_kurrentdb)
		return;
	r->http->content_type = "application/json; charset=utf-8";
	buf_printf(&r->reply.body, "{\n  \"scavengeId\": \"%s\"\n}", pass.id);
}

/* Answer with the agent's report. */
static void
reply_report(struct request *r, json_t *request, int status)
{
	struct control_call call = {.patience_ms = OPERATIONS_PATIENCE_MS};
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
	text = json_dumps(call.result, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
	json_decref(call.result);
	http_set_status(r, status, status == 200 ? "OK" : "Accepted");
	r->http->content_type = "application/json; charset=utf-8";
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
    {"/admin/backup", "GET, POST, OPTIONS",
	{GET(NULL, show_backup), POST(NULL, NULL, back_up)}},
    {"/admin/node/priority/*", "POST, OPTIONS",
	{POST(NULL, NULL, set_priority)}},
    {"/admin/node/resign", "POST, OPTIONS", {POST(NULL, NULL, resign)}},
    {"/admin/scavenge", "GET, POST, OPTIONS",
	{GET(NULL, show_scavenge), POST(NULL, &media_info, scavenge)}},

    {.path = NULL},
};
