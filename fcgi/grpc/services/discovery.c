/*
 * discovery - what gRPC clients ask before all else: what the server can do,
 * and which nodes there are.
 */
#include "config.h"

#include <ctype.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/members.h"
#include "fcgi/service/node_info.h"
#include "lib/array_size.h"
#include "store/events/protobuf.h"

#define STREAMS "/event_store.client.streams.streams/"
#define GROUPS                                          \
	"/event_store.client.persistent_subscriptions." \
	"persistentsubscriptions/"

#define MAX_EMPTY 1024 /* bytes of an empty request */
#define MAX_CALLS 80   /* of all tables */

/* What some calls can do that they could not in the server's first versions. */
static char all[] = "all", deadline[] = "deadline_duration",
	    events[] = "events", position[] = "position", stream[] = "stream",
	    tracking[] = "track_emitted_streams";
static char *of_batch[] = {deadline}, *of_groups[] = {stream, all},
	    *of_projections[] = {tracking}, *of_read[] = {position, events};
static const struct {
	const char *path; /* or how those of several begin */
	char **features;
	size_t n;
} features[] = {
    {STREAMS "batchappend", of_batch, 1},
    {STREAMS "read", of_read, 2},
    {GROUPS, of_groups, 2},
    {"/event_store.client.projections.projections/create", of_projections, 1},
};

/* A call's path in lower case, as clients expect it. */
struct method {
	Pb__SupportedMethod message;
	char path[96];
};

static void
set_method(struct method *m, const char *path)
{
	const size_t n = ARRAY_SIZE(features);
	size_t i;

	assert(strlen(path) < sizeof(m->path));
	m->message = (Pb__SupportedMethod)PB__SUPPORTED_METHOD__INIT;
	for (i = 0; i <= strlen(path); i++)
		m->path[i] = (char)tolower((unsigned char)path[i]);
	for (i = 0;
	     i < n && !slice_starts(slice_str(m->path), features[i].path); i++)
		continue;
	if (i < n) {
		m->message.features = features[i].features;
		m->message.n_features = features[i].n;
	}
	m->message.service = m->path + 1; /* after the slash */
	m->message.method = strrchr(m->path, '/') + 1;
	m->message.method[-1] = '\0';
}

/*
 * A client that is not offered BatchAppend falls back to Append; through
 * lighttpd it would wait for ever.
 */
static size_t
first_table(const struct request *r)
{
	return slice_is(
		   request_header(r, HEADER_SERVER_SOFTWARE), "rill-gateway")
		   ? 0
		   : GRPC_DUPLEX_SERVICES;
}

static void
supported_methods(struct request *r)
{
	Pb__SupportedMethods m = PB__SUPPORTED_METHODS__INIT;
	Pb__SupportedMethod *list[MAX_CALLS];
	struct method methods[MAX_CALLS];
	const struct grpc_method *res;
	size_t i;

	if (!call_read_only(r, MAX_EMPTY))
		return;
	for (i = first_table(r); i < GRPC_SERVICES; i++)
		for (res = grpc_services[i]; res->path != NULL; res++) {
			if (strchr(res->path, '*') != NULL)
				continue; /* those that are not there */
			assert(m.n_methods < MAX_CALLS);
			set_method(&methods[m.n_methods], res->path);
			list[m.n_methods] = &methods[m.n_methods].message;
			m.n_methods++;
		}
	m.methods = list;
	m.server_version = (char *)(uintptr_t)NODE_KURRENTDB_VERSION;
	protobuf_add(&r->reply.body, &m.base);
}

/* A member, with the parts of its message. */
struct member_info {
	Pb__Member member;
	Pb__Address address;
	struct protobuf_guid id;
};

static const Pb__NodeState states[] = {
    [MEMBER_UNKNOWN] = PB__NODE_STATE__NODE_UNKNOWN,
    [MEMBER_MASTER] = PB__NODE_STATE__NODE_LEADER,
    [MEMBER_REPLICA] = PB__NODE_STATE__NODE_FOLLOWER,
    [MEMBER_READ_ONLY] = PB__NODE_STATE__NODE_READ_ONLY_REPLICA};

static void
set_member(
    struct member_info *t, const struct request *r, const struct member *m)
{
	struct host_port at = host_port_of_member(m);
	struct guid id;

	if (m->url.n > 0)
		at = members_endpoint(r, m->url);
	guid_from_name(&id, m->listen.n > 0 ? m->listen : m->url);
	protobuf_guid_set(&t->id, &id, false);
	t->address = (Pb__Address)PB__ADDRESS__INIT;
	t->address.host = protobuf_bytes(at.host);
	t->address.port = (uint32_t)at.port;
	t->member = (Pb__Member)PB__MEMBER__INIT;
	t->member.id = &t->id.uuid;
	t->member.seen = m->seen;
	t->member.state = states[m->state];
	t->member.is_alive = m->is_alive;
	t->member.address = &t->address;
}

static void
gossip(struct request *r)
{
	Pb__ClusterInfo m = PB__CLUSTER_INFO__INIT;
	struct member members[MEMBERS_MAX];
	Pb__Member *list[MEMBERS_MAX];
	struct member_info infos[MEMBERS_MAX];
	enum err e;
	size_t i;

	if (!call_read_only(r, MAX_EMPTY))
		return;
	if ((e = members_in_gossip(r, members, &m.n_members)) != ERR_OK) {
		fail_with(r, e);
		return;
	}
	for (i = 0; i < m.n_members; i++) {
		set_member(&infos[i], r, &members[i]);
		list[i] = &infos[i].member;
	}
	m.members = list;
	protobuf_add(&r->reply.body, &m.base);
}

const struct grpc_method grpc_discovery_methods[] = {
    {"/event_store.client.server_features.ServerFeatures/GetSupportedMethods",
	CALLERS_ANY, supported_methods, HANDLER_READS, false},
    {"/event_store.client.gossip.Gossip/Read", CALLERS_GOSSIP, gossip,
	HANDLER_READS, false},
    {.path = NULL},
};
