/*
 * info - /ping, /info and /openapi.json.
 *
 * /openapi.json is fcgi/openapi.json, compiled in so that it is there behind
 * any web server.
 */
#include "config.h"

#include <ctype.h>

#include "fcgi/auth/projector.h"
#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/oauth.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/node_info.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "store/process/ipc/sidecar.h"
#include "store/process/read_only.h"
#include "store/process/store.h"

#define PING_TEXT "Ping request successfully handled"
#define PING_ID   177 /* a counter of the reference */

static void
ping(struct request *r)
{
	struct json_out o = {.buf = &r->reply.body};

	if (r->http->wanted.type == MEDIA_TEXT) {
		buf_add_str(&r->reply.body, "Text: " PING_TEXT);
		return;
	}
	if (media_is_xml(r->http->wanted.type)) {
		buf_add_str(&r->reply.body,
		    "<TextMessage><Text>" PING_TEXT "</Text></TextMessage>");
		return;
	}
	json_out_open(&o, '{');
	json_out_int_member(&o, "msgTypeId", PING_ID);
	json_out_string_member(&o, "text", slice_str(PING_TEXT));
	json_out_close(&o, '}');
}

/* Event Store 4 has no read-only replicas. */
static void
add_state(struct json_out *o, const struct server *s)
{
	enum conf_state_names names = s->conf->state_names;
	enum member_state state = node_info_state(s);
	const char *p;

	if (state == MEMBER_READ_ONLY && names == CONF_STATES_MASTER)
		state = MEMBER_REPLICA;
	json_out_name(o, "state");
	buf_add_char(o->buf, '"');
	for (p = node_info_state_name(state, names); *p != '\0'; p++)
		buf_add_char(o->buf, (char)tolower((unsigned char)*p));
	buf_add_char(o->buf, '"');
}

/* The built-in projections cannot be turned off. */
static void
add_kurrentdb_members(struct json_out *o, const struct server *s)
{
	const struct conf *c = s->conf;
	bool has_accounts = c->sign_in != CONF_SIGN_IN_OFF;

	json_out_string_member(
	    o, "dbVersion", slice_str(NODE_KURRENTDB_VERSION));
	json_out_open_member(o, "features", '{');
	json_out_bool_member(o, "projections", true);
	json_out_bool_member(o, "userManagement", has_accounts && c->passwords);
	json_out_bool_member(o, "atomPub", !conf_disables_route(c, "/streams"));
	json_out_close(o, '}');
	json_out_open_member(o, "authentication", '{');
	if (has_accounts && !c->passwords && s->tokens != NULL) {
		json_out_string_member(o, "type", slice_str("oauth"));
		json_out_open_member(o, "properties", '{');
		oauth_print_properties(o, s, 0);
		json_out_close(o, '}');
	} else {
		json_out_string_member(o, "type",
		    slice_str(has_accounts ? "internal" : "insecure"));
		json_out_open_member(o, "properties", '[');
		json_out_close(o, ']');
	}
	json_out_close(o, '}');
}

static void
add_own_members(struct json_out *o, const struct conf *c)
{
	const struct conf_cluster *cluster = c->cluster;

	json_out_string_member(o, "rillVersion", slice_str(PACKAGE_VERSION));
	if (cluster != NULL)
		json_out_string_member(o, "replication",
		    slice_str(cluster->nodes[cluster->self].listen));
	if (c->copy)
		json_out_bool_member(o, "isCopy", true);
}

/*
 * It is JSON whatever type was asked for, as in the reference.  Its clients
 * that ask for text may compare all of it, so they get no newer members.
 */
static void
info(struct request *r)
{
	const struct conf *c = r->server->conf;
	struct json_out o = {.buf = &r->reply.body};

	json_out_open(&o, '{');
	json_out_string_member(
	    &o, "esVersion", slice_str(node_info_version(c->state_names)));
	add_state(&o, r->server);
	/* The reference's own projections write what are indexes here. */
	json_out_string_member(&o, "projectionsMode",
	    slice_str(sidecar_is_running(c->data, DATA_PROJECTOR_SOCKET)
			  ? "All"
			  : "System"));
	if (projector_is_caller(r) && store_is_open(r->server->store))
		json_out_bool_member(&o, "isReadOnly",
		    read_only_check(r->server->store) == ERR_READ_ONLY);
	if (r->http->wanted.type == MEDIA_JSON ||
	    c->state_names == CONF_STATES_LEADER) {
		add_own_members(&o, c);
		add_kurrentdb_members(&o, r->server);
	}
	json_out_close(&o, '}');
}

/* The reference names here what may be left out. */
static void
subsystems(struct request *r)
{
	bool projects =
	    sidecar_is_running(r->server->conf->data, DATA_PROJECTOR_SOCKET);

	buf_add_str(&r->reply.body, projects ? "[\"Projections\"]" : "[]");
}

static void
openapi(struct request *r)
{
	static const char document[] = {
#include "fcgi/openapi.inc"
	};

	r->http->content_type = "application/json; charset=utf-8";
	buf_add(&r->reply.body, document, sizeof(document));
}

const struct resource http_info_routes[] = {
    {"/ping", CALLERS_ANY, "GET, OPTIONS", {GET(&media_info, ping)}},
    {"/info", CALLERS_ANY, "GET, OPTIONS", {GET(&media_info, info)}},
    {"/sys/subsystems", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, subsystems)}},
    {"/openapi.json", CALLERS_ANY, "GET, OPTIONS", {GET(NULL, openapi)}},
    {.path = NULL},
};
