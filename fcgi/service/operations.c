#include "config.h"

#include <jansson.h>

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

/* The agent takes up to 15 s for what other nodes have a part in. */
#define CLUSTER_PATIENCE_MS 20000

bool
operating_may(struct request *r)
{
	return identity_is_operator(r->who) ||
	       reply_refuse_why(&r->reply, 401, "Unauthorized",
		   "Only members of $admins and $ops can do this.");
}

void
operating_refuse(struct request *r, const char *why)
{
	log_warn("admin", "%s", why);
	reply_refuse_why(&r->reply, 503, "Server Is Not Ready", why);
}

bool
operating_scavenge(struct request *r, int64_t *pass)
{
	struct control_call call = {.patience_ms = OPERATING_PATIENCE_MS};
	enum err e;

	*pass = 0;
	if (!operating_may(r))
		return false;
	e = members_ask(r, &call, json_pack("{s:s}", "command", "scavenge"));
	if (e == ERR_OK)
		*pass =
		    json_integer_value(json_object_get(call.result, "pass"));
	json_decref(call.result);
	if (e != ERR_OK && e != ERR_TAKEN)
		operating_refuse(r, call.why);
	return e == ERR_OK || e == ERR_TAKEN;
}

/* The request is freed. */
static bool
ask_cluster(struct request *r, json_t *request)
{
	struct control_call call = {.patience_ms = CLUSTER_PATIENCE_MS};
	enum err e = members_ask(r, &call, request);

	json_decref(call.result);
	if (e == ERR_OK || e == ERR_NOT_MASTER)
		return true;
	operating_refuse(r, call.why);
	return false;
}

bool
operating_resign(struct request *r)
{
	struct store *st = r->server->store;

	if (r->server->conf->cluster == NULL || !store_is_open(st) ||
	    !role_is_master(store_role(st), NULL))
		return true;
	return ask_cluster(r, json_pack("{s:s}", "command", "step_down"));
}

bool
operating_set_priority(struct request *r, int32_t priority)
{
	if (r->server->conf->cluster == NULL)
		return true;
	return ask_cluster(r, json_pack("{s:s, s:i}", "command", "priority",
				  "priority", (int)priority));
}
