#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/grpc/services/memory_streams.h"
#include "fcgi/grpc/messages/read_request.h"
#include "fcgi/grpc/messages/read_response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "store/events/page.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define NODE_STATE "$mem-node-state"
#define GOSSIP     "$mem-gossip"

#define POLL_MS 250 /* whether a subscriber's event is still current */

static const char *const states[] = {[MEMBER_UNKNOWN] = "Unknown",
    [MEMBER_MASTER] = "Leader",
    [MEMBER_REPLICA] = "Follower",
    [MEMBER_READ_ONLY] = "ReadOnlyReplica"};

bool
memory_streams_has(struct slice name)
{
	return slice_is(name, NODE_STATE) || slice_is(name, GOSSIP);
}

static json_t *
describe_id(const struct member *m)
{
	char text[GUID_TEXT_LEN + 1];
	struct guid id;

	guid_from_name(&id, m->listen.n > 0 ? m->listen : m->url);
	guid_print(text, &id);
	return json_string(text);
}

/* Without times and positions, or each poll would find a change. */
static json_t *
describe_member(const struct request *r, const struct member *m)
{
	struct host_port at =
	    m->url.n > 0 ? members_endpoint(r, m->url) : host_port_of_member(m);

	return json_pack("{s:o, s:s, s:b, s:s%, s:I, s:I, s:b}", "InstanceId",
	    describe_id(m), "State", states[m->state], "IsAlive", m->is_alive,
	    "HttpEndPointIp", at.host.p, at.host.n, "HttpEndPointPort",
	    (json_int_t)at.port, "NodePriority", (json_int_t)m->priority,
	    "IsReadOnlyReplica", m->state == MEMBER_READ_ONLY);
}

/* The event's data, which the caller frees.  NULL: memory has run out. */
static char *
describe_state(struct request *r, bool is_gossip)
{
	const struct conf_cluster *cluster = r->server->conf->cluster;
	struct member members[MEMBERS_MAX];
	json_t *list, *document;
	size_t i, n, self = 0;
	char *text;

	page_reset(r->page);
	if (members_in_gossip(r, members, &n) != ERR_OK)
		return NULL;
	list = json_array();
	for (i = 0; i < n; i++) {
		if (cluster != NULL &&
		    slice_is(members[i].listen,
			cluster->nodes[cluster->self].listen))
			self = i;
		json_array_append_new(list, describe_member(r, &members[i]));
	}
	document = is_gossip ? json_pack("{s:o, s:O}", "NodeId",
				   describe_id(&members[self]), "Members", list)
			     : json_pack("{s:s}", "State",
				   states[members[self].state]);
	text = json_dumps(document, JSON_COMPACT | JSON_PRESERVE_ORDER);
	json_decref(document);
	json_decref(list);
	return text;
}

/* Events are numbered by the tenure, as far as a subscriber's keep going up. */
static int64_t
next_number(const struct request *r, const struct read_call *c)
{
	struct role_view role = {0};

	if (store_is_in_service(r->server->store))
		role_look(store_role(r->server->store), &role);
	return c->has_begun && c->sent >= (int64_t)role.tenure
		   ? c->sent + 1
		   : (int64_t)role.tenure;
}

static void
print_range(struct request *r, const struct read_call *c, const struct entry *e)
{
	int64_t number = e->event.number;

	if (c->count > 0 && (c->is_back ? c->at_end || c->from >= number
					: !c->at_end && c->from <= number))
		read_response_event(&r->reply.body, c, e);
	if (c->wants_last)
		read_response_last(&r->reply.body, number);
}

static void
print_change(struct request *r, struct read_call *c, const struct entry *e)
{
	struct guid digest;

	guid_from_name(&digest, e->event.data);
	if (guid_cmp(&digest, &c->state_digest) == 0)
		return;
	if (!c->has_begun)
		read_response_confirmation(&r->reply.body, r->id);
	if (c->has_begun || !c->at_end)
		read_response_event(&r->reply.body, c, e);
	if (!c->has_begun)
		read_response_caught_up(&r->reply.body, c, e->event.number);
	c->has_begun = true;
	c->state_digest = digest;
	c->sent = e->event.number;
	streaming_send(r);
}

bool
memory_streams_serve(struct request *r, struct read_call *c)
{
	bool is_gossip = slice_is(c->stream, GOSSIP);
	struct entry e = {.stream = c->stream,
	    .event = {.number = next_number(r, c),
		.created = clock_now_ticks(),
		.flags = EVENT_DATA_IS_JSON,
		.type = slice_str(
		    is_gossip ? "$GossipUpdated" : "$NodeStateChanged")}};
	char *data;

	if (!identity_is_admin(r->who))
		return fail_with(r, ERR_DENIED);
	if (c->subscribes && !streaming_take_slot(r, WAIT_LIVE))
		return false;
	if ((data = describe_state(r, is_gossip)) == NULL)
		return fail_with(r, ERR_NO_MEMORY);
	guid_random(&e.event.id);
	e.event.data = slice_str(data);
	if (c->subscribes)
		print_change(r, c, &e);
	else
		print_range(r, c, &e);
	free(data);
	if (c->subscribes)
		streaming_wait(r, clock_mono_ms() + POLL_MS);
	return !c->subscribes;
}
