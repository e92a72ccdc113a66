#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/events/page.h"
#include "store/process/ipc/control.h"
#include "store/process/release_check.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define TIMEOUT_MS   1000
#define SILENT_MS    2000 /* a node that is silent so long is dead */
#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

struct host_port
host_port_parse(struct slice host_port, int64_t default_port)
{
	struct host_port a = {host_port, default_port};
	const char *end = memchr(host_port.p, ']', host_port.n), *colon;
	size_t from = end == NULL ? 0 : (size_t)(end - host_port.p);

	colon = memchr(host_port.p + from, ':', host_port.n - from);
	if (colon != NULL) {
		a.host.n = (size_t)(colon - host_port.p);
		if (!header_number(
			slice_from(host_port, a.host.n + 1), &a.port))
			a.port = 0;
	}
	if (a.host.n >= 2 && a.host.p[0] == '[')
		a.host = slice(a.host.p + 1, a.host.n - 2);
	return a;
}

struct host_port
host_port_of_url(struct slice url)
{
	bool is_https = url.n > 5 && url.p[4] == 's';
	struct slice rest = slice_from(url, is_https ? 8 : 7);

	return host_port_parse(slice_take(&rest, '/'), is_https ? 443 : 80);
}

struct host_port
host_port_of_member(const struct member *m)
{
	if (m->url.n > 0)
		return host_port_of_url(m->url);
	return (struct host_port){host_port_parse(m->listen, 0).host, 0};
}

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

/* Settings that rill.json omits for a node default to this node's. */
static struct member_tcp
tcp_as_configured(const struct request *r, struct slice url)
{
	const struct conf *conf = r->server->conf;
	const struct conf_node *node = find_configured(conf, url);
	struct member_tcp tcp = {members_endpoint(r, url).host, conf->tcp_port,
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
describe_alone(struct member *m, const struct request *r)
{
	const struct server *server = r->server;
	struct slice url = slice_str(server->conf->url);
	bool serves = store_is_in_service(server->store);
	uint64_t end = 0;
	enum err e =
	    serves ? transaction_read_end(server->store, &end) : ERR_OK;

	*m = (struct member){.listen = slice_str(""),
	    .url = url,
	    .tcp = tcp_as_configured(r, url),
	    .state = serves ? MEMBER_MASTER : MEMBER_UNKNOWN,
	    .is_alive = true,
	    .seen = clock_now_ticks(),
	    .position = e == ERR_OK ? (int64_t)end - 1 : -1};
	return e == ERR_NO_MEMORY ? e : ERR_OK;
}

/* Without the agent nothing is known but that this node is there. */
static size_t
describe_configured(struct member *members, const struct request *r)
{
	const struct conf_cluster *c = r->server->conf->cluster;
	size_t i;

	for (i = 0; i < c->nnodes; i++)
		members[i] =
		    (struct member){.listen = slice_str(c->nodes[i].listen),
			.url = slice_str(c->nodes[i].url),
			.tcp = tcp_as_configured(r, slice_str(c->nodes[i].url)),
			.is_alive = i == c->self,
			.seen = clock_now_ticks(),
			.position = -1};
	return c->nnodes;
}

/* Borrowed; empty: the agent has not reported it. */
static struct slice
text_of(const json_t *reported, const char *name)
{
	const char *text = json_string_value(json_object_get(reported, name));

	return slice_str(text == NULL ? "" : text);
}

static int64_t
number_of(const json_t *reported, const char *name, int64_t otherwise)
{
	const json_t *number = json_object_get(reported, name);

	return json_is_integer(number) ? json_integer_value(number) : otherwise;
}

/* The host is borrowed.  rill.json has the last word on the nodes it names. */
static struct member_tcp
tcp_as_reported(const struct request *r, const json_t *reported)
{
	struct slice url = text_of(reported, "url");
	struct member_tcp tcp = {.host = slice_str("")};

	if (url.n == 0)
		return tcp;
	tcp = tcp_as_configured(r, url);
	if (find_configured(r->server->conf, url) != NULL)
		return tcp;
	if (text_of(reported, "tcpHost").n > 0)
		tcp.host = text_of(reported, "tcpHost");
	tcp.port = number_of(reported, "tcpPort", tcp.port);
	tcp.secure_port = number_of(reported, "secureTcpPort", tcp.secure_port);
	return tcp;
}

/* Clients must not be sent to a node that is no member. */
static enum member_state
state_of(const json_t *reported)
{
	struct slice role = text_of(reported, "role");

	if (json_is_false(json_object_get(reported, "isMember")))
		return MEMBER_UNKNOWN;
	if (slice_is(role, role_text(ROLE_MASTER)))
		return MEMBER_MASTER;
	if (!slice_is(role, role_text(ROLE_REPLICA)))
		return MEMBER_UNKNOWN;
	return json_is_false(json_object_get(reported, "isVoter"))
		   ? MEMBER_READ_ONLY
		   : MEMBER_REPLICA;
}

/* What a node is now is not known when it is silent.  Fails as page_copy(). */
static enum err
describe_member(
    struct member *m, const struct request *r, const json_t *reported)
{
	struct slice role = text_of(reported, "role");
	int64_t age = number_of(reported, "ageMs", 0);
	bool is_alive =
	    role.n > 0 && !slice_is(role, "unlisted") && age <= SILENT_MS;
	enum err e;

	*m = (struct member){.tcp = tcp_as_reported(r, reported),
	    .state = is_alive ? state_of(reported) : MEMBER_UNKNOWN,
	    .is_alive = is_alive,
	    .silent_ms = number_of(reported, "ageMs",
		(clock_now_ticks() - r->server->started) / TICKS_PER_MS),
	    .seen = clock_now_ticks() - age * TICKS_PER_MS,
	    .position = number_of(reported, "position", 0) - 1,
	    .skipped = number_of(reported, "skippedPositions", 0),
	    .term = number_of(reported, "term", 0),
	    .priority = number_of(reported, "priority", 0)};
	e = page_copy(r->page, text_of(reported, "listen"), &m->listen);
	if (e == ERR_OK)
		e = page_copy(r->page, text_of(reported, "url"), &m->url);
	if (e == ERR_OK)
		e = page_copy(r->page, m->tcp.host, &m->tcp.host);
	return e;
}

/* The caller drops the list.  NULL: the agent does not answer. */
static json_t *
ask_for_nodes(const struct request *r)
{
	struct control_call call = {.patience_ms = TIMEOUT_MS};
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
describe_cluster(struct member *members, const struct request *r, size_t *n)
{
	size_t i, configured = r->server->conf->cluster->nnodes;
	json_t *nodes = ask_for_nodes(r), *reported;
	enum err e = ERR_OK;

	*n = 0;
	json_array_foreach(nodes, i, reported) {
		if (e == ERR_OK && *n < MEMBERS_MAX &&
		    (i < configured ||
			json_is_true(json_object_get(reported, "isMember"))))
			e = describe_member(&members[(*n)++], r, reported);
	}
	json_decref(nodes);
	if (*n == 0)
		*n = describe_configured(members, r);
	return e;
}

enum err
members_find(
    const struct request *r, struct member members[MEMBERS_MAX], size_t *n)
{
	if (r->server->conf->cluster != NULL)
		return describe_cluster(members, r, n);
	*n = 1;
	return describe_alone(members, r);
}

enum err
members_in_gossip(
    const struct request *r, struct member members[MEMBERS_MAX], size_t *n)
{
	const struct conf_cluster *c = r->server->conf->cluster;
	enum err e = members_find(r, members, n);
	bool has_master = false;
	size_t i, kept = 0;

	if (e != ERR_OK || c == NULL || c->gossip_expiry_seconds == 0)
		return e;
	for (i = 0; i < *n; i++)
		has_master |= members[i].state == MEMBER_MASTER;
	for (i = 0; i < *n; i++)
		if (!has_master || members[i].is_alive ||
		    members[i].silent_ms / 1000 < c->gossip_expiry_seconds)
			members[kept++] = members[i];
	*n = kept;
	return ERR_OK;
}

struct member_tcp
members_tcp(
    const struct request *r, struct slice url, char host[CONF_TEXT_MAX + 1])
{
	const struct conf *conf = r->server->conf;
	struct member_tcp tcp = tcp_as_configured(r, url);
	json_t *nodes = NULL, *reported;
	size_t i;

	if (conf->cluster != NULL && find_configured(conf, url) == NULL)
		nodes = ask_for_nodes(r);
	json_array_foreach(nodes, i, reported) {
		if (slice_eq(text_of(reported, "url"), url))
			tcp = tcp_as_reported(r, reported);
	}
	snprintf(host, CONF_TEXT_MAX + 1, "%.*s", (int)tcp.host.n, tcp.host.p);
	tcp.host = slice_str(host);
	json_decref(nodes);
	return tcp;
}

struct host_port
members_endpoint(const struct request *r, struct slice url)
{
	const struct conf *conf = r->server->conf;
	struct host_port node = host_port_of_url(url), own, requested;

	/* Without a base, neither Host nor url can be used. */
	if (conf->strict_url || r->base.n == 0)
		return node;
	own = host_port_of_url(slice_str(conf->url));
	requested = host_port_of_url(buf_slice(&r->base));
	if (conf->cluster == NULL)
		return requested;
	if (node.port == own.port)
		node.port = requested.port;
	return node;
}

bool
members_check_release(
    struct request *r, enum release needed, const char *action)
{
	char *why =
	    release_refuse(store_role(r->server->store), needed, action);
	const bool is_allowed =
	    why == NULL || fail_because(r, ERR_CONFLICT, why);

	free(why);
	return is_allowed;
}
