/*
 * clients - /clients: who calls by gRPC or TCP, and what they have open.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/media.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "store/process/stats/clients.h"

static void
list_clients(struct request *r)
{
	struct clients_list list;
	json_t *all;
	char *text;
	enum err e;

	if (!identity_is_operator(r->who)) {
		fail_because(r, ERR_DENIED,
		    "Only members of $admins and $ops can read this.");
		return;
	}
	e = clients_list_read(&list, r->server->conf->data);
	if (e != ERR_OK) {
		fail_with(r, e);
		return;
	}
	all = clients_list_json(&list);
	text = json_dumps(all, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
	buf_add_str(&r->reply.body, text);
	free(text);
	json_decref(all);
	clients_list_fini(&list);
	caching_never(r);
}

const struct resource http_clients_routes[] = {
    {"/clients", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, list_clients)}},
    {.path = NULL},
};
