/*
 * admin - /admin/... and /gossip: what the agent does with the store, and
 * what it knows of the cluster.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/gossip.h"
#include "fcgi/http/media.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/conf_cluster.h"
#include "store/node/control.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"

/*
 * Answered at once, as by the reference, whose later versions' query
 * parameters mean nothing here.
 */
static void
scavenge(struct request *r)
{
	int64_t pass;

	if (operating_scavenge(r, &pass))
		reply_status(&r->reply, 200, "OK");
}

/* Answer with the agent's report. */
static void
reply_report(struct request *r, json_t *request, int status)
{
	struct control_call call = {.patience_ms = OPERATING_PATIENCE_MS};
	enum err e = members_ask(r, &call, request);
	char *text;

	if (e == ERR_INVALID) {
		reply_refuse_why(&r->reply, 409, "Conflict", call.why);
		return;
	}
	if (e != ERR_OK) {
		operating_refuse(r, call.why);
		return;
	}
	json_object_del(call.result, "is");
	text = json_dumps(call.result, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
	json_decref(call.result);
	reply_status(&r->reply, status, status == 200 ? "OK" : "Accepted");
	r->reply.content_type = "application/json; charset=utf-8";
	reply_header(&r->reply, "Cache-Control", "no-store");
	buf_add_str(&r->reply.body, text);
	free(text);
}

static void
show_scavenge(struct request *r)
{
	if (operating_may(r))
		reply_report(
		    r, json_pack("{s:s}", "command", "scavenging"), 200);
}

static void
show_backup(struct request *r)
{
	if (operating_may(r))
		reply_report(r, json_pack("{s:s}", "command", "backup"), 200);
}

/*
 * Only the configuration says where the backup goes: a client names no folder.
 */
static void
back_up(struct request *r)
{
	bool full = slice_is(request_query(r, "full"), "true");

	if (operating_may(r))
		reply_report(r,
		    json_pack("{s:s, s:s}", "command", "backup", "begin",
			full ? "full" : "increment"),
		    202);
}

static void
resign(struct request *r)
{
	if (operating_may(r) && operating_resign(r))
		reply_status(&r->reply, 200, "OK");
}

static void
set_priority(struct request *r)
{
	int64_t priority;

	if (!operating_may(r))
		return;
	if (!header_int64(r->args[0], &priority) || priority < INT32_MIN ||
	    priority > INT32_MAX)
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The priority must be an integer from -2147483648 to "
		    "2147483647.");
	else if (operating_set_priority(r, (int32_t)priority))
		reply_status(&r->reply, 200, "OK");
}

/*
 * For clients of the TCP protocol, which ask with format=json.  That of Node.js
 * has known no state "Master" since version 20, and takes the first member.
 */
static void
put_master_first(struct gossip_member *members, size_t n)
{
	struct gossip_member first = members[0];
	size_t i = 0;

	while (i < n && members[i].state != GOSSIP_MASTER)
		i++;
	if (i == n)
		return;
	members[0] = members[i];
	members[i] = first;
}

static void
gossip(struct request *r)
{
	const struct conf *conf = r->server->conf;
	struct gossip_member members[MEMBERS_MOST];
	struct gossip g = {.members = members, .url = slice_str(conf->url)};
	enum err e = members_find(r, members, &g.n);

	if (e != ERR_OK) {
		reply_error(&r->reply, e);
		return;
	}
	if (slice_is(request_query(r, "format"), "json"))
		put_master_first(members, g.n);
	caching_never(r);
	gossip_print(&r->reply.body, &g, r->wanted.type);
}

const struct resource h_agent_resources[] = {
    {"/admin/backup", "GET, POST, OPTIONS",
	{GET(NULL, show_backup), POST(NULL, NULL, back_up)}},
    {"/admin/node/priority/*", "POST, OPTIONS",
	{POST(NULL, NULL, set_priority)}},
    {"/admin/node/resign", "POST, OPTIONS", {POST(NULL, NULL, resign)}},
    {"/admin/scavenge", "GET, POST, OPTIONS",
	{GET(NULL, show_scavenge), POST(NULL, &media_info, scavenge)}},
    {"/gossip", "GET, OPTIONS", {GET(&media_gossip, gossip)}},
    {.path = NULL},
};
