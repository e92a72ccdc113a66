#include "config.h"

#include "fcgi/resources/members.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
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

static const char *
state_of(const char *role)
{
	if (role != NULL && strcmp(role, role_text(ROLE_MASTER)) == 0)
		return "Master";
	if (role != NULL && strcmp(role, role_text(ROLE_REPLICA)) == 0)
		return "Slave";
	return "Unknown";
}

/* ERR_NO_MEMORY. */
static enum err
see_alone(struct gossip_member *m, const struct server *server)
{
	bool is_open = store_is_open(server->store);
	uint64_t end = 0;
	enum err e = is_open ? run_read_end(server->store, &end) : ERR_OK;

	*m = (struct gossip_member){.listen = slice_str(""),
	    .url = slice_str(server->conf->url),
	    .state = is_open ? "Master" : "Unknown",
	    .is_alive = true,
	    .seen = clock_now_ticks(),
	    .position = e == ERR_OK ? (int64_t)end - 1 : -1};
	return e == ERR_NO_MEMORY ? e : ERR_OK;
}

/* What a node is now is not known when it is silent. */
static struct gossip_member
member_of(const json_t *told, const struct conf_node *node)
{
	json_int_t age = json_integer_value(json_object_get(told, "ageMs"));
	const char *role = json_string_value(json_object_get(told, "role"));
	const json_t *position = json_object_get(told, "position");
	bool is_alive = role != NULL && age <= SILENT_MS;

	return (struct gossip_member){.listen = slice_str(node->listen),
	    .url = slice_str(node->url),
	    .state = state_of(is_alive ? role : NULL),
	    .is_alive = is_alive,
	    .seen = clock_now_ticks() - age * TICKS_PER_MS,
	    .position = json_integer_value(position) - 1};
}

/*
 * The nodes in the order of the configuration, which is also the agent's.  When
 * that does not answer, nothing is known but that this one is there.  Returns
 * how many they are.
 */
static size_t
see_cluster(struct gossip_member *members, const struct request *r)
{
	const struct conf_cluster *c = r->server->conf->cluster;
	struct control_call call = {.patience_ms = PATIENCE_MS};
	const json_t *all;
	bool is_known;
	size_t i;

	members_ask(r, &call, json_pack("{s:s}", "command", "cluster"));
	all = json_object_get(call.result, "members");
	is_known = json_array_size(all) == c->nnodes;
	for (i = 0; i < c->nnodes; i++) {
		members[i] = member_of(
		    is_known ? json_array_get(all, i) : NULL, &c->nodes[i]);
		if (!is_known)
			members[i].is_alive = i == c->self;
	}
	json_decref(call.result);
	return c->nnodes;
}

enum err
members_find(const struct request *r,
    struct gossip_member members[CONF_MAX_NODES], size_t *n)
{
	enum err e = ERR_OK;
	size_t i;

	*n = 1;
	if (r->server->conf->cluster == NULL)
		e = see_alone(members, r->server);
	else
		*n = see_cluster(members, r);
	for (i = 0; i < *n; i++)
		members[i].tcp = members_tcp(r, members[i].url);
	return e;
}

struct gossip_tcp
members_tcp(const struct request *r, struct slice url)
{
	const struct conf *conf = r->server->conf;
	struct gossip_tcp tcp = {members_endpoint(r, url).host, conf->tcp_port,
	    conf->secure_tcp_port};
	const struct conf_node *node;
	size_t i;

	for (i = 0; conf->cluster != NULL && i < conf->cluster->nnodes; i++) {
		node = &conf->cluster->nodes[i];
		if (!slice_is(url, node->url))
			continue;
		if (node->tcp_host != NULL)
			tcp.host = slice_str(node->tcp_host);
		if (node->tcp_port != CONF_AS_HERE)
			tcp.port = node->tcp_port;
		if (node->secure_tcp_port != CONF_AS_HERE)
			tcp.secure_port = node->secure_tcp_port;
	}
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
