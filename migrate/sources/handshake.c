#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/node_client/address.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/handshake.h"

#define GOSSIP "/event_store.client.gossip.Gossip/Read"

/* A server that answers, but is not ready, gets this long at least. */
#define STARTING_MS 10000

#define PROBE_SECONDS 3

/* What every server that has AtomPub answers, if only with 401. */
#define ATOM_PATH "/streams/%24all/head/backward/1"

/* How a node may want to be spoken to; the better ones first. */
static const struct protocol {
	bool is_grpc, has_tls;
	const char *name;
} protocols[] = {
    {true, true, "gRPC with TLS"},
    {true, false, "gRPC without TLS"},
    {false, true, "HTTP with TLS, but not gRPC"},
    {false, false, "HTTP without TLS, but not gRPC"},
};

static enum err
read_last(struct ctl_http *h, struct ctl_call *call, int64_t timeout_ms)
{
	struct event_page last;
	enum err e = rpc_read_last(h, call, &last, timeout_ms);

	event_page_fini(&last);
	return e;
}

/* The first request, once, on a connection of its own. */
static enum err
try_address(const struct ctl_address *a, struct ctl_call *call)
{
	struct ctl_http *h = ctl_http_open(a);
	enum err e;

	*call = (struct ctl_call){.seconds = PROBE_SECONDS};
	if (a->url == NULL) {
		e = read_last(h, call, CTL_HTTP_ONCE);
	} else {
		call->path = ATOM_PATH;
		call->type = CTL_HTTP_ATOM;
		e = ctl_http_call(h, call);
	}
	ctl_http_close(&h);
	return e;
}

/* The caller frees it; NULL: gRPC has none. */
static char *
make_url(const char *node, const struct protocol *p)
{
	return p->is_grpc
		   ? NULL
		   : xasprintf("http%s://%s", p->has_tls ? "s" : "", node);
}

/* A refusal also shows that the server knows the request. */
static bool
speaks_protocol(char *node, const struct protocol *p)
{
	struct ctl_address probe = {.url = make_url(node, p),
	    .nodes = {node},
	    .n = 1,
	    .has_tls = p->has_tls,
	    .trusts_any = true};
	struct ctl_call call;
	enum err e = try_address(&probe, &call);

	free(probe.url);
	return e == ERR_OK || e == ERR_DENIED;
}

/*
 * Check whether one of its nodes speaks another protocol than the address
 * names, or differs in TLS; if so, print that.  False: nothing was printed.
 */
static bool
advise_protocol(const struct ctl_address *a, char *node)
{
	const size_t n = ARRAY_SIZE(protocols);
	const struct protocol *p = protocols, *typed = protocols;
	struct ctl_address better = *a;

	while (
	    typed->is_grpc != (a->url == NULL) || typed->has_tls != a->has_tls)
		typed++;
	if (speaks_protocol(node, typed))
		return false;
	while (p < protocols + n && (p == typed || ctl_progress_is_to_stop() ||
					!speaks_protocol(node, p)))
		p++;
	if (p == protocols + n)
		return false;
	better.url = make_url(node, p);
	better.has_tls = p->has_tls;
	ctl_address_advise(&better, "%s %s%s.  Try:", node,
	    a->url != NULL && p->is_grpc
		? "has no events at this URL, but speaks "
		: "speaks ",
	    p->name);
	free(better.url);
	return true;
}

/* Nothing of use is at its port.  False: that is the default already. */
static bool
advise_port(const struct ctl_address *a)
{
	struct ctl_address better = *a;
	const char *port;
	bool differs = false;
	size_t i;

	for (i = 0; i < a->n; i++) {
		port = strrchr(a->nodes[i], ':') + 1;
		differs = differs || strcmp(port, CTL_ADDRESS_PORT) != 0;
		better.nodes[i] = xasprintf("%.*s" CTL_ADDRESS_PORT,
		    (int)(port - a->nodes[i]), a->nodes[i]);
	}
	if (differs && a->url != NULL)
		better.url = xasprintf(
		    "http%s://%s", a->has_tls ? "s" : "", better.nodes[0]);
	if (differs)
		ctl_address_advise(&better,
		    "no event store responds to HTTP or gRPC at %s.  The usual "
		    "port is " CTL_ADDRESS_PORT " (1113 is for TCP clients):",
		    a->nodes[0]);
	if (better.url != a->url)
		free(better.url);
	for (i = 0; i < a->n; i++)
		free(better.nodes[i]);
	return differs;
}

static void
advise_login(const struct ctl_address *a, const struct ctl_call *call)
{
	static char admin[] = "admin";
	struct ctl_address better = *a;

	better.login = admin;
	if (a->login == NULL)
		ctl_address_advise(&better,
		    "only members of $admins can read all events.  Add such a "
		    "login, and you will be prompted for its password:");
	else if (call->grpc_status == RPC_UNAUTHENTICATED)
		ctl_address_advise(a,
		    "the server rejected the login %s or its password.  Enter "
		    "its password on that server at the prompt, or put it in "
		    "RILL_PASSWORD or in the file given by --passfile:",
		    a->login);
	else
		ctl_address_advise(&better,
		    "%s is not allowed to read all events on the source.  Use "
		    "a member of $admins:",
		    a->login);
}

static void
advise_trust(const struct ctl_address *a)
{
	static char file[] = "ca.crt";
	struct ctl_address better = *a;

	better.authorities = file;
	ctl_address_advise(&better,
	    "use the host name that is in the certificate, and give "
	    "the PEM file of the authority that signed it:");
	better.authorities = NULL;
	better.trusts_any = true;
	ctl_address_advise(
	    &better, "or, on a network that you trust, skip the check:");
}

/* Print why the first call by gRPC has failed, and what would help. */
static void
give_advice(
    const struct ctl_address *a, const struct ctl_call *call, enum err e)
{
	if (e == ERR_DENIED) {
		advise_login(a, call);
		return;
	}
	ctl_http_complain(call);
	if (call->cause == CTL_HTTP_UNTRUSTED)
		advise_trust(a);
	else if (call->cause == CTL_HTTP_BAD_FILE)
		ctl_text_fail(0, "tlsCaFile, userCertFile and userKeyFile must "
				 "be PEM files that this user can read");
	else if (call->cause == CTL_HTTP_NO_HOST)
		ctl_text_fail(0, "check the host name, or use the IP address");
	else if (!rpc_has_response(call) && !advise_port(a))
		ctl_text_fail(0, "check that the server is running and "
				 "listening on this address, and that the port "
				 "matches its NodePort or HttpPort setting");
}

static void
add_member(struct ctl_address *a, const Pb__Member *m)
{
	struct slice host = protobuf_text(m->address->host);
	bool is_v6 = slice_find(host, ':') < host.n;
	char *node =
	    xasprintf("%s%.*s%s:%" PRIu32, is_v6 ? "[" : "", (int)host.n,
		host.n > 0 ? host.p : "", is_v6 ? "]" : "", m->address->port);

	ctl_address_add(a, node);
	free(node);
}

/*
 * A node that is alone is not asked for its address: in a container it has
 * 127.0.0.1:2113, which is where this Rill may be.
 */
static void
add_members(void *address, const void *message)
{
	const Pb__ClusterInfo *m = message;
	size_t i;
	int leads;

	for (leads = 1; leads >= 0 && m->n_members > 1; leads--)
		for (i = 0; i < m->n_members; i++)
			if (m->members[i]->is_alive &&
			    m->members[i]->address != NULL &&
			    (m->members[i]->state ==
				PB__NODE_STATE__NODE_LEADER) == leads)
				add_member(address, m->members[i]);
}

/*
 * The nodes that the user named come last: those that gossip lists may be
 * unreachable from here.  Without gossip, they are the only ones.
 */
static void
discover_nodes(struct ctl_http **h, const struct ctl_address *a)
{
	const Pb__Nothing nothing = PB__NOTHING__INIT;
	struct ctl_address all = *a; /* borrows all but the nodes */
	struct rpc_request q = {.call.path = GOSSIP,
	    .request = &nothing.base,
	    .kind = &pb__cluster_info__descriptor,
	    .each = add_members,
	    .arg = &all};
	size_t i;

	all.n = 0;
	rpc_send(*h, &q, 0);
	for (i = 0; i < a->n; i++)
		ctl_address_add(&all, a->nodes[i]);
	ctl_http_close(h);
	*h = ctl_http_open(&all);
	while (all.n > 0)
		free(all.nodes[--all.n]);
}

static bool
is_down(const struct ctl_call *call)
{
	return call->cause == CTL_HTTP_NO_PORT ||
	       call->cause == CTL_HTTP_NO_HOST;
}

/*
 * A node that is down reveals little, so find a live one and try the call
 * there.  If it succeeds, the cluster is electing a leader.
 */
static char *
find_live_node(const struct ctl_address *a, struct ctl_call *call)
{
	struct ctl_address one = *a;
	size_t i = 0;

	one.n = 1;
	do {
		one.nodes[0] = a->nodes[i];
		if (try_address(&one, call) == ERR_OK)
			call->is_transient = true;
	} while (is_down(call) && ++i < a->n);
	return one.nodes[0];
}

/* It waits only when the address is known not to be the cause. */
static enum err
connect_by_grpc(
    struct ctl_http *h, const struct ctl_address *a, int64_t timeout_ms)
{
	struct ctl_call call = {0};
	char *node = a->nodes[0];
	enum err e = read_last(h, &call, 0);

	if (e == ERR_OK || ctl_progress_is_to_stop())
		return e;
	if (call.status == 0 && call.cause == CTL_HTTP_OTHER &&
	    rpc_read_is_refused(h, &call))
		e = ERR_DENIED;
	if (a->n > 1 && !rpc_has_response(&call))
		node = find_live_node(a, &call);
	if (rpc_has_response(&call))
		timeout_ms = timeout_ms == 0 ? STARTING_MS : timeout_ms;
	else if (call.cause == CTL_HTTP_OTHER && advise_protocol(a, node))
		return ERR_UNAVAILABLE;
	if (call.is_transient && timeout_ms != 0)
		e = read_last(h, &call, timeout_ms);
	if (e == ERR_OK || ctl_progress_is_to_stop())
		return e;
	give_advice(a, &call, e);
	return e == ERR_DENIED ? e : ERR_UNAVAILABLE;
}

/*
 * By HTTP only a wrong protocol ends it here.  All else is left to the first
 * page, which waits for a server that restarts.
 */
static enum err
connect_by_http(struct ctl_http *h, const struct ctl_address *a)
{
	struct ctl_call call = {.path = ATOM_PATH, .type = CTL_HTTP_ATOM};
	enum err e = ctl_http_call(h, &call);

	if (e == ERR_OK || ctl_progress_is_to_stop())
		return e;
	if (call.cause == CTL_HTTP_NO_PORT)
		advise_port(a);
	if (e == ERR_DENIED || call.cause != CTL_HTTP_OTHER ||
	    call.status / 100 == 5 || a->n == 0)
		return ERR_OK;
	return advise_protocol(a, a->nodes[0]) ? e : ERR_OK;
}

enum err
handshake_open(
    struct ctl_http **h, const struct ctl_address *a, int64_t timeout_ms)
{
	*h = ctl_http_open(a);
	if (!ctl_http_is_grpc(*h))
		return connect_by_http(*h, a);
	if (a->discovers || a->n > 1)
		discover_nodes(h, a);
	return connect_by_grpc(*h, a, timeout_ms);
}
