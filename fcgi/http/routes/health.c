/*
 * health - /health/live, for container runtimes and test set-ups.
 *
 * A node is live from when it first serves until it begins to stop.  Losing the
 * quorum does not change that, since a restart would not bring it back.
 */
#include "config.h"

#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/process/move_state.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define CLUSTER_WAIT_S 5

/*
 * An insecure KurrentDB node can be live before its cluster has formed, so a
 * deployment may start the second node only when the first is live.  The wait
 * lets nodes that start together elect a master first.
 */
static bool
is_live_without_cluster(const struct server *s)
{
	return s->conf->cluster != NULL &&
	       s->conf->sign_in == CONF_SIGN_IN_OFF &&
	       clock_now_ticks() - s->started >=
		   CLUSTER_WAIT_S * CLOCK_TICKS_PER_S &&
	       !move_state_has(s->conf->data, MOVE_UNREADY);
}

static bool
is_live(struct server *s)
{
	struct role *role = store_role(s->store);

	if (atomic_load(&s->stopping) || role_is_closing(role))
		return false;
	if (is_live_without_cluster(s))
		return true;
	return store_is_open(s->store) && atomic_load(&s->has_accounts) &&
	       (s->conf->cluster == NULL || role_has_served(role));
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
    {"/health/live", "GET, OPTIONS", {GET(NULL, serve_live)}},
    {.path = NULL},
};
