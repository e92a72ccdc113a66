/*
 * health - /health/live, for container runtimes and test set-ups.
 *
 * Whoever restarts or replaces nodes in turn goes on when this one is live.  So
 * it is live only if it serves, or if it cannot until more nodes are started.
 * Load balancers send it writes too, so it must be able to use a master that it
 * hears.
 */
#include "config.h"

#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "store/process/custody.h"
#include "store/process/move_state.h"
#include "store/process/role.h"
#include "store/process/store.h"

/* The file `role` outlives the agent that wrote it. */
static bool
has_agent(const char *dir)
{
	struct custody *c;
	bool has =
	    custody_open(&c, dir) == ERR_OK && custody_agent_in_office(c);

	custody_close(&c);
	return has;
}

/*
 * An insecure KurrentDB node can be live before its cluster has formed, so a
 * deployment may start the second node only when the first is live.  No other
 * node gets that exception: one that is merely cut off looks the same.
 */
static bool
awaits_others(const struct server *s, struct role *role)
{
	return (role_flags(role) & ROLE_AWAITS_OTHERS) &&
	       (s->conf->sign_in == CONF_SIGN_IN_OFF ||
		   role_has_served(role)) &&
	       has_agent(s->conf->data) &&
	       !move_state_has(s->conf->data, MOVE_UNREADY);
}

static bool
is_live(struct server *s)
{
	struct role *role = store_role(s->store);
	struct role_view now;

	if (atomic_load(&s->stopping) || role_is_closing(role) ||
	    (role_flags(role) & ROLE_CANNOT_FORWARD))
		return false;
	role_look(role, &now);
	if (now.kind == ROLE_NONE)
		return awaits_others(s, role);
	return store_is_in_service(s->store) && store_vouched(s->store) &&
	       atomic_load(&s->has_accounts);
}

/* As in KurrentDB, a liveCode that is not a number is ignored. */
static void
serve_live(struct request *r)
{
	int64_t code;

	if (!is_live(r->server))
		http_set_status(r, 503, "Service Unavailable");
	else if (!header_int64(request_query(r, "liveCode"), &code))
		http_set_status(r, 204, "No Content");
	else if (code < 200 || code > 599)
		fail_because(r, ERR_INVALID,
		    "liveCode must be an HTTP status from 200 to 599.");
	else
		http_set_status(r, (int)code, "Live");
}

const struct resource http_health_routes[] = {
    {"/health/live", CALLERS_ANY, "GET, OPTIONS", {GET(NULL, serve_live)}},
    {.path = NULL},
};
