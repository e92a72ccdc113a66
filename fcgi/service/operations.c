#include "config.h"

#include <jansson.h>

#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/base/log.h"
#include "store/node/control.h"
#include "store/node/role.h"
#include "store/node/store.h"

/* The agent needs up to 15 s for a command that involves other nodes. */
#define CLUSTER_PATIENCE_MS 20000

bool
operations_check_right(struct request *r)
{
	return identity_is_operator(r->who) ||
	       fail_because(r, ERR_DENIED,
		   "Only members of $admins and $ops can do this.");
}

bool
operations_refuse(struct request *r, const char *why)
{
	log_warn("admin", "%s", why);
	return fail_because(r, ERR_UNAVAILABLE, why);
}

bool
operations_scavenge(struct request *r, int64_t *pass)
{
	struct control_call call = {.patience_ms = OPERATIONS_PATIENCE_MS};
	enum err e;

	*pass = 0;
	if (!operations_check_right(r))
		return false;
	e = members_ask(r, &call, json_pack("{s:s}", "command", "scavenge"));
	if (e == ERR_OK)
		*pass =
		    json_integer_value(json_object_get(call.result, "pass"));
	json_decref(call.result);
	return e == ERR_OK || e == ERR_TAKEN || operations_refuse(r, call.why);
}

int64_t
operations_latest_scavenge(struct request *r)
{
	struct control_call call = {.patience_ms = OPERATIONS_PATIENCE_MS};
	const json_t *report;
	int64_t pass;

	members_ask(r, &call, json_pack("{s:s}", "command", "scavenging"));
	report = json_object_get(call.result, "running");
	if (!json_is_object(report))
		report = json_object_get(call.result, "last");
	pass = json_integer_value(json_object_get(report, "pass"));
	json_decref(call.result);
	return pass;
}

bool
operations_stop_scavenge(struct request *r, struct slice id, int64_t *pass)
{
	struct control_call call = {.patience_ms = OPERATIONS_PATIENCE_MS};
	enum err e;

	*pass = 0;
	if (!operations_check_right(r))
		return false;
	if (!slice_is(id, "current") && (!header_int64(id, pass) || *pass < 1))
		return fail_with(r, ERR_NO_SCAVENGE);
	e = members_ask(r, &call,
	    json_pack("{s:s, s:I}", "command", "stop_scavenge", "pass",
		(json_int_t)*pass));
	*pass = json_integer_value(json_object_get(call.result, "pass"));
	json_decref(call.result);
	if (e == ERR_INVALID)
		return fail_with(r, ERR_NO_SCAVENGE);
	return e == ERR_OK || operations_refuse(r, call.why);
}

/* The request is freed. */
static bool
ask_agent(struct request *r, json_t *request)
{
	struct control_call call = {.patience_ms = CLUSTER_PATIENCE_MS};
	enum err e = members_ask(r, &call, request);

	json_decref(call.result);
	return e == ERR_OK || e == ERR_NOT_MASTER ||
	       operations_refuse(r, call.why);
}

bool
operations_shut_down(struct request *r)
{
	return operations_check_right(r) &&
	       ask_agent(r, json_pack("{s:s}", "command", "shutdown"));
}

bool
operations_resign(struct request *r)
{
	struct store *st = r->server->store;

	if (!operations_check_right(r))
		return false;
	if (r->server->conf->cluster == NULL || !store_is_open(st) ||
	    !role_is_master(store_role(st), NULL))
		return true;
	return ask_agent(r, json_pack("{s:s}", "command", "step_down"));
}

bool
operations_set_priority(struct request *r, int32_t priority)
{
	if (!operations_check_right(r))
		return false;
	if (r->server->conf->cluster == NULL)
		return true;
	return ask_agent(r, json_pack("{s:s, s:i}", "command", "priority",
				"priority", (int)priority));
}
