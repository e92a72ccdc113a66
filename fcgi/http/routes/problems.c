/*
 * problems - /problems: what is wrong with the node, as far as the caller may
 * know.
 */
#include "config.h"

#include "fcgi/http/formats/document.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/stats/statistics.h"
#include "lib/identity.h"
#include "store/problems/checks.h"
#include "store/problems/problems.h"

/* The caller is barred if the accounts could not be read: see route.c. */
static void
list_problems(struct request *r)
{
	struct problems list = {0};

	if (!identity_is_barred(r->who) && !statistics_may_read(r))
		return;
	problems_ask(&list, r->server->conf);
	document_reply(
	    r, problems_describe(&list, statistics_problem_sight(r)));
	problems_fini(&list);
}

/* ASK(): other requests get the thread's turn while it waits for the agent. */
const struct resource http_problems_routes[] = {
    {"/problems", CALLERS_MONITORS, "GET, OPTIONS", {ASK(NULL, list_problems)}},
    {.path = NULL},
};
