/*
 * recent_log - /admin/log: the last lines of this node's log.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/media.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/operations.h"
#include "lib/config/conf.h"
#include "lib/logging/recent.h"

static void
show_log(struct request *r)
{
	const struct conf *c = r->server->conf;
	struct recent_log *log;

	if (!operations_check_right(r))
		return;
	log = c->log_event_data ? NULL : recent_log_open(c->data, false);
	buf_printf(&r->reply.body, "{\"isKept\":%s,\"lines\":[",
	    log != NULL ? "true" : "false");
	if (log != NULL)
		recent_log_print(&r->reply.body, log);
	buf_add_str(&r->reply.body, "]}");
	recent_log_close(&log);
	caching_never(r);
}

const struct resource http_log_routes[] = {
    {"/admin/log", CALLERS_USUAL, "GET, OPTIONS", {GET(&media_json, show_log)}},
    {.path = NULL},
};
