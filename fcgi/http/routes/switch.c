/*
 * switch - /switch: where a switch from or to another server stands.
 */
#include "config.h"

#include "fcgi/http/formats/document.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/failure.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/stats/statistics.h"
#include "store/process/switch_status.h"
#include "store/process/transaction.h"

/* A reason may name streams. */
static void
show_switch(struct request *r)
{
	struct switch_report report;
	json_t *document;
	enum err e;

	if (!statistics_may_read(r))
		return;
	e = transaction_read(r->server->store, switch_report_get, &report);
	if (e != ERR_OK) {
		fail_with(r, e);
		return;
	}
	document = switch_report_describe(&report);
	if (statistics_problem_sight(r) < PROBLEM_SEES_ALL)
		json_object_del(document, "reason");
	if (statistics_problem_sight(r) < PROBLEM_SEES_NAMES)
		json_object_del(document, "peer");
	document_reply(r, document);
}

const struct resource http_switch_routes[] = {
    {"/switch", CALLERS_MONITORS, "GET, OPTIONS", {GET(NULL, show_switch)}},
    {.path = NULL},
};
