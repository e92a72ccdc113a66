#include "config.h"

#include <stdio.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/event_copy.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/transport/peer_request.h"
#include "lib/clock.h"
#include "protocol/requests.pb-c.h"
#include "store/events/block.h"
#include "store/events/protobuf.h"
#include "store/maintenance/mend.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/store.h"

#define REPLY_MS 5000

/* A replica learns of the master's last commit with the next heartbeat. */
#define CATCH_UP_MS 1000
#define POLL_MS     20

static Pb__AppliedEntry
encode_entry(struct log_point p)
{
	Pb__AppliedEntry m = PB__APPLIED_ENTRY__INIT;

	m.index = p.index;
	m.term = p.term;
	m.digest = p.digest;
	return m;
}

static struct log_point
decode_entry(const Pb__AppliedEntry *m)
{
	return (struct log_point){m->index, m->term, m->digest};
}

static enum err
read_reply(struct frame f, struct mend_page *page, char why[CONTROL_WHY_SIZE])
{
	Pb__EventsReply *m = NULL;
	enum err e = ERR_BUSY;

	if (f.kind == FRAME_REPLY)
		m = pb__events_reply__unpack(
		    NULL, f.bytes.n, (const uint8_t *)f.bytes.p);
	if (m == NULL || m->applied == NULL ||
	    m->applied->index < page->needed.index) {
		peer_request_read_failure(f, why);
	} else {
		page->next = m->next;
		page->applied = decode_entry(m->applied);
		buf_reset(&page->records);
		buf_add_slice(&page->records, protobuf_text(m->records));
		e = buf_error(&page->records);
	}
	peer_request_free(m);
	return e;
}

static enum err
ask_member(struct cluster_node *node, uint64_t id, struct mend_page *page,
    char why[CONTROL_WHY_SIZE])
{
	Pb__AppliedEntry needed = encode_entry(page->needed);
	Pb__EventsRequest m = PB__EVENTS_REQUEST__INIT;
	struct channel c;
	int64_t deadline;
	struct frame f;
	enum err e = ERR_BUSY;

	m.first = page->first;
	m.end = page->end;
	m.needed = &needed;
	snprintf(why, CONTROL_WHY_SIZE, "The other node did not answer.");
	if (peer_request_dial(node->peers,
		(struct recipient){id, node->cluster_id}, &c) != ERR_OK)
		return e;
	c.max_bytes = BLOCK_MAX_BYTES;
	deadline = clock_mono_ms() + REPLY_MS;
	if (peer_request_send(&c, FRAME_EVENTS, &m.base, deadline) == ERR_OK &&
	    channel_peek(&c, &f, deadline) == ERR_OK &&
	    channel_receive(&c, &f, deadline + agent_link_timeout(f.bytes.n)) ==
		ERR_OK)
		e = read_reply(f, page, why);
	channel_close(&c);
	return e;
}

/* The leader comes last, since its writes would wait while it answers. */
static size_t
list_members(struct cluster_node *node, uint64_t ids[CLUSTER_MAX_NODES])
{
	struct cluster_view view = {0};
	const Pb__NodeStatus *other;
	const Pb__Cluster *cluster;
	size_t i, n = 0;
	int leads;

	peers_view(node->peers, &view);
	cluster = cluster_view_self(&view)->cluster;
	for (leads = 0; cluster != NULL && leads <= 1; leads++)
		for (i = 1; i < view.nheard; i++) {
			other = view.nodes[i].status;
			if (other->is_leader == leads &&
			    cluster_view_member(cluster, other->id) != NULL)
				ids[n++] = other->id;
		}
	cluster_view_fini(&view);
	return n;
}

enum err
event_copy_fetch(struct cluster_node *node, struct mend_page *page,
    char why[CONTROL_WHY_SIZE])
{
	uint64_t ids[CLUSTER_MAX_NODES];
	const size_t n = node->consensus == NULL ? 0 : list_members(node, ids);
	enum err e = ERR_BUSY;
	size_t i;

	snprintf(why, CONTROL_WHY_SIZE, "No other member can be reached.");
	for (i = 0; e == ERR_BUSY && i < n; i++)
		e = ask_member(node, ids[i], page, why);
	return e;
}

static enum err
read_page(struct store *store, struct mend_page *page)
{
	const int64_t deadline = clock_mono_ms() + CATCH_UP_MS;
	struct env *env;
	enum err e;

	while ((e = store_enter(store, 0, &env)) == ERR_OK) {
		store_exit(store, e = mend_read_page(env, page));
		if (e != ERR_BEHIND || clock_mono_ms() >= deadline)
			break;
		clock_sleep_ms(POLL_MS);
	}
	return e;
}

static enum frame_kind
answer(struct store *store, struct mend_page *page, struct buf *reply)
{
	Pb__EventsReply m = PB__EVENTS_REPLY__INIT;
	const enum err e = read_page(store, page);
	Pb__AppliedEntry applied;

	if (e != ERR_OK)
		return peer_request_fail(reply,
		    e == ERR_BEHIND
			? "The other node is behind."
			: "The other node cannot read these events.",
		    false);
	applied = encode_entry(page->applied);
	m.records = protobuf_bytes(buf_slice(&page->records));
	m.next = page->next;
	m.applied = &applied;
	protobuf_add_bare(reply, &m.base);
	return FRAME_REPLY;
}

enum frame_kind
event_copy_serve(struct store *store, struct slice request, struct buf *reply)
{
	Pb__EventsRequest *m =
	    peer_request_unpack(&pb__events_request__descriptor, request);
	struct mend_page page;
	enum frame_kind kind;

	if (m == NULL || m->needed == NULL || m->first >= m->end) {
		peer_request_free(m);
		return peer_request_fail(
		    reply, "The request is malformed.", true);
	}
	page = (struct mend_page){.first = m->first,
	    .end = m->end,
	    .needed = decode_entry(m->needed)};
	peer_request_free(m);
	kind = answer(store, &page, reply);
	buf_fini(&page.records);
	return kind;
}
