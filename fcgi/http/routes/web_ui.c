/*
 * web_ui - the paths that lead to the web UI.
 *
 * The UI is static files below /web/, which the web server has.  It asks for a
 * sign-in itself, so these paths need none.
 */
#include "config.h"

#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/uri.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"

/* KurrentDB's pages, and ours in www/web/js/app.js, with the same names. */
static const struct {
	const char *path, *page;
} pages[] = {
    {"/ui/cluster", "#/node"},
    {"/ui/config", "#/node/settings"},
    {"/ui/login", "#/sign-in"},
    {"/ui/logs", "#/node/log"},
    {"/ui/persistent-subscriptions", "#/groups"},
    {"/ui/persistent-subscriptions/*/*/**", "#/groups/*/*"},
    {"/ui/projections", "#/projections"},
    {"/ui/projections/*", "#/projection/*"},
    {"/ui/query", "#/streams"},
    {"/ui/scavenges/**", "#/node"},
    {"/ui/stats", "#/categories"},
    {"/ui/streams", "#/streams"},
    {"/ui/streams/*", "#/streams/*"},
    {"/ui/streams/*/*", "#/streams/*/*"},
    {"/ui/users", "#/users"},
    {"/ui/users/*", "#/users/edit/*"},
};

/* Any other path has none, and so leads to the overview. */
static void
add_page(struct buf *url, struct uri asked)
{
	struct slice names[REQUEST_MAX_ARGS];
	const struct slice *name = names;
	const char *p = "";
	size_t i;

	asked.trailing_slash = false;
	for (i = 0; i < ARRAY_SIZE(pages) && *p == '\0'; i++)
		if (uri_match(&asked, pages[i].path, names))
			p = pages[i].page;
	for (; *p != '\0'; p++) {
		if (*p == '*')
			uri_escape(url, *name++);
		else
			buf_add_char(url, *p);
	}
}

static void
lead_to_web_ui(struct request *r)
{
	struct buf *h = &r->reply.headers;

	http_set_status(r, 302, "Found");
	buf_add_str(h, "Location: ");
	buf_add_slice(h, buf_slice(&r->base));
	buf_add_str(h, "/web/index.html");
	add_page(h, r->uri);
	buf_add_str(h, "\r\n");
	r->http->content_type = "text/plain; charset=utf-8";
	buf_add_str(&r->reply.body, "Moved");
}

static void
lead_from_kurrentdbs_ui(struct request *r)
{
	if (conf_disables_route(r->server->conf, "/web"))
		fail_because(
		    r, ERR_NO_ROUTE, "This node's web UI is turned off.");
	else
		lead_to_web_ui(r);
}

const struct resource http_web_ui_routes[] = {
    {"/", CALLERS_ANY, "GET, OPTIONS", {GET(NULL, lead_to_web_ui)}},
    {"/web", CALLERS_ANY, "GET, OPTIONS", {GET(NULL, lead_to_web_ui)}},
    {"/ui/**", CALLERS_ANY, "GET, OPTIONS",
	{GET(NULL, lead_from_kurrentdbs_ui)}},
    {.path = NULL},
};
