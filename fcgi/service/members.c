#include "config.h"

#include <stdio.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/events/page.h"
#include "store/node/control.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"

#define PATIENCE_MS  1000
#define SILENT_MS    2000 /* who says nothing for so long is not alive */
#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

enum err
members_ask(const struct request *r, struct control_call *call, json_t *request)
{
	enum err e;

	call->dir = r->server->conf->data;
	call->request = request;
	e = control_ask(call);
	json_decref(request);
	return e;
}

/* NULL: rill.json names no node with this url. */
static const struct conf_node *
find_configured(const struct conf *conf, struct slice url)
{
	size_t i;

	for (i = 0; conf->cluster != NULL && i < conf->cluster->nnodes; i++)
		if (slice_is(url, conf->cluster->nodes[i].url))
			return &conf->cluster->nodes[i];
	return NULL;
}

/* What rill.json does not say of a node is as it is here. */
static struct gossip_tcp
tcp_as_configured(const struct request *r, struct slice url)
{
	const struct conf *conf = r->server->conf;
	const struct conf_node *node = find_configured(conf, url);
	struct gossip_tcp tcp = {members_endpoint(r, url).host, conf->tcp_port,
	    conf->secure_tcp_port};

	if (node == NULL)
		return tcp;
	if (node->tcp_host != NULL)
		tcp.host = slice_str(node->tcp_host);
	if (node->tcp_port != CONF_AS_HERE)
		tcp.port = node->tcp_port;
	if (node->secure_tcp_port != CONF_AS_HERE)
		tcp.secure_port = node->secure_tcp_port;
	return tcp;
}

/* ERR_NO_MEMORY. */
static enum err
see_alone(struct gossip_member *m, const struct request *r)
{
	const struct server *server = r->server;
	struct slice url = slice_str(server->conf->url);
	bool is_open = store_is_open(server->store);
	uint64_t end = 0;
	enum err e = is_open ? run_read_end(server->store, &end) : ERR_OK;

	*m = (struct gossip_member){.listen = slice_str(""),
	    .url = url,
	    .tcp = tcp_as_configured(r, url),
	    .state = is_open ? GOSSIP_MASTER : GOSSIP_UNKNOWN,
	    .is_alive = true,
	    .seen = clock_now_ticks(),
	    .position = e == ERR_OK ? (int64_t)end - 1 : -1};
	return e == ERR_NO_MEMORY ? e : ERR_OK;
}

/* Without the agent nothing is known but that this node is there. */
static size_t
see_configured(struct gossip_member *members, const struct request *r)
{
	const struct conf_cluster *c = r->server->conf->cluster;
	size_t i;

	for (i = 0; i < c->nnodes; i++)
		members[i] = (struct gossip_member){
		    .listen = slice_str(c->nodes[i].listen),
		    .url = slice_str(c->nodes[i].url),
		    .tcp = tcp_as_configured(r, slice_str(c->nodes[i].url)),
		    .is_alive = i == c->self,
		    .seen = clock_now_ticks(),
		    .position = -1};
	return c->nnodes;
}

/* Borrowed; empty: the agent has not told it. */
static struct slice
text_of(const json_t *told, const char *name)
{
	const char *text = json_string_value(json_object_get(told, name));

	return slice_str(text == NULL ? "" : text);
}

static int64_t
number_of(const json_t *told, const char *name, int64_t otherwise)
{
	const json_t *number = json_object_get(told, name);

	return json_is_integer(number) ? json_integer_value(number) : otherwise;
}

/* The host is borrowed.  rill.json has the last word on the nodes it names. */
static struct gossip_tcp
tcp_as_told(const struct request *r, const json_t *told)
{
	struct slice url = text_of(told, "url");
	struct gossip_tcp tcp = {.host = slice_str("")};

	if (url.n == 0)
		return tcp;
	tcp = tcp_as_configured(r, url);
	if (find_configured(r->server->conf, url) != NULL)
		return tcp;
	if (text_of(told, "tcpHost").n > 0)
		tcp.host = text_of(told, "tcpHost");
	tcp.port = number_of(told, "tcpPort", tcp.port);
	tcp.secure_port = number_of(told, "secureTcpPort", tcp.secure_port);
	return tcp;
}

/* Clients must not be sent to a node that is no member. */
static enum gossip_state
state_of(const json_t *told)
{
	struct slice role = text_of(told, "role");

	if (json_is_false(json_object_get(told, "isMember")))
		return GOSSIP_UNKNOWN;
	if (slice_is(role, role_text(ROLE_MASTER)))
		return GOSSIP_MASTER;
	if (!slice_is(role, role_text(ROLE_REPLICA)))
		return GOSSIP_UNKNOWN;
	return json_is_false(json_object_get(told, "isVoter"))
		   ? GOSSIP_READ_ONLY
		   : GOSSIP_REPLICA;
}

/* What a node is now is not known when it is silent.  Fails as page_copy(). */
static enum err
see_member(struct gossip_member *m, const struct request *r, const json_t *told)
{
	struct slice role = text_of(told, "role");
	int64_t age = number_of(told, "ageMs", 0);
	bool is_alive =
	    role.n > 0 && !slice_is(role, "unlisted") && age <= SILENT_MS;
	enum err e;

	*m = (struct gossip_member){.tcp = tcp_as_told(r, told),
	    .state = is_alive ? state_of(told) : GOSSIP_UNKNOWN,
	    .is_alive = is_alive,
	    .seen = clock_now_ticks() - age * TICKS_PER_MS,
	    .position = number_of(told, "position", 0) - 1,
	    .priority = number_of(told, "priority", 0)};
	e = page_copy(r->page, text_of(told, "listen"), &m->listen);
	if (e == ERR_OK)
		e = page_copy(r->page, text_of(told, "url"), &m->url);
	if (e == ERR_OK)
		e = page_copy(r->page, m->tcp.host, &m->tcp.host);
	return e;
}

/* The caller drops the list.  NULL: the agent does not answer. */
static json_t *
ask_for_nodes(const struct request *r)
{
	struct control_call call = {.patience_ms = PATIENCE_MS};
	json_t *nodes;

	members_ask(r, &call, json_pack("{s:s}", "command", "cluster"));
	nodes = json_incref(json_object_get(call.result, "members"));
	json_decref(call.result);
	return nodes;
}

/*
 * The agent lists the nodes of rill.json first, and at last any other that it
 * hears.  Fails as page_copy().
 */
static enum err
see_cluster(struct gossip_member *members, const struct request *r, size_t *n)
{
	size_t i, configured = r->server->conf->cluster->nnodes;
	json_t *nodes = ask_for_nodes(r), *told;
	enum err e = ERR_OK;

	*n = 0;
	json_array_foreach(nodes, i, told) {
		if (e == ERR_OK && *n < MEMBERS_MOST &&
		    (i < configured ||
			json_is_true(json_object_get(told, "isMember"))))
			e = see_member(&members[(*n)++], r, told);
	}
	json_decref(nodes);
	if (*n == 0)
		*n = see_configured(members, r);
	return e;
}

enum err
members_find(const struct request *r,
    struct gossip_member members[MEMBERS_MOST], size_t *n)
{
	if (r->server->conf->cluster != NULL)
		return see_cluster(members, r, n);
	*n = 1;
	return see_alone(members, r);
}

struct gossip_tcp
members_tcp(
    const struct request *r, struct slice url, char host[CONF_TEXT_MAX + 1])
{
	const struct conf *conf = r->server->conf;
	struct gossip_tcp tcp = tcp_as_configured(r, url);
	json_t *nodes = NULL, *told;
	size_t i;

	if (conf->cluster != NULL && find_configured(conf, url) == NULL)
		nodes = ask_for_nodes(r);
	json_array_foreach(nodes, i, told) {
		if (slice_eq(text_of(told, "url"), url))
			tcp = tcp_as_told(r, told);
	}
	snprintf(host, CONF_TEXT_MAX + 1, "%.*s", (int)tcp.host.n, tcp.host.p);
	tcp.host = slice_str(host);
	json_decref(nodes);
	return tcp;
}

struct gossip_endpoint
members_endpoint(const struct request *r, struct slice url)
{
	const struct conf *conf = r->server->conf;
	struct gossip_endpoint node = gossip_endpoint(url), own, asked;

	if (r->base.n == 0) /* neither Host nor url can be used */
		return node;
	own = gossip_endpoint(slice_str(conf->url));
	asked = gossip_endpoint(buf_slice(&r->base));
	if (conf->cluster == NULL)
		return asked;
	if (node.port == own.port)
		node.port = asked.port;
	return node;
}
