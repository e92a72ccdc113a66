#include "config.h"

#include <inttypes.h>
#include <pthread.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/copy/sender.h"
#include "cluster-agent/membership/ancestry.h"
#include "cluster-agent/membership/commands.h"
#include "cluster-agent/membership/event_copy.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/forwarder.h"
#include "cluster-agent/transport/peer_request.h"
#include "cluster-agent/transport/requests.h"
#include "cluster-agent/transport/scavenge_call.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "protocol/requests.pb-c.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/writer/submit.h"

#define REPLY_MS 30000

/*
 * Large requests take turns, so that many at once do not fill the memory.  A
 * proposal is the only one at its time, and is never held up: others wait for
 * it.
 */
#define LARGE_BYTES  ((size_t)1 << 20)
#define BUDGET_BYTES ((size_t)32 << 20)

static struct {
	pthread_mutex_t mutex;
	pthread_cond_t freed;
	size_t used;
} budget = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 0};

struct conversation {
	struct cluster_node *node;
	struct channel *channel;
	struct buf reply;
	struct recipient recipient; /* of another agent's requests */
};

/* Returns what to give back to release_budget(). */
static size_t
claim_budget(struct frame head)
{
	if (head.kind != FRAME_FORWARD || head.bytes.n < LARGE_BYTES)
		return 0;
	pthread_mutex_lock(&budget.mutex);
	while (budget.used > 0 && budget.used + head.bytes.n > BUDGET_BYTES)
		pthread_cond_wait(&budget.freed, &budget.mutex);
	budget.used += head.bytes.n;
	pthread_mutex_unlock(&budget.mutex);
	return head.bytes.n;
}

static void
release_budget(size_t n)
{
	if (n == 0)
		return;
	pthread_mutex_lock(&budget.mutex);
	budget.used -= n;
	pthread_cond_broadcast(&budget.freed);
	pthread_mutex_unlock(&budget.mutex);
}

static enum err
send_reply(struct conversation *c, enum frame_kind kind)
{
	struct frame f = {kind, buf_slice(&c->reply)};
	enum err e;

	if (buf_failed(&c->reply))
		f = (struct frame){.kind = FRAME_UNKNOWN};
	e = channel_send(c->channel, f, clock_mono_ms() + REPLY_MS);
	buf_fini(&c->reply);
	return e;
}

static enum err
send_failure(struct conversation *c, const char *reason)
{
	return send_reply(c, peer_request_fail(&c->reply, reason, false));
}

static enum frame_kind
serve_forwarded(struct conversation *c, struct slice request)
{
	submit_serve(c->node->store, request, &c->reply);
	/* The replica that asked waits to see what was written. */
	consensus_hurry(c->node->consensus);
	return FRAME_REPLY;
}

static enum err
note_recipient(struct conversation *c, struct slice bytes)
{
	Pb__Recipient *m =
	    peer_request_unpack(&pb__recipient__descriptor, bytes);

	if (m == NULL)
		return ERR_INVALID;
	c->recipient = (struct recipient){m->node, m->cluster};
	peer_request_free(m);
	return ERR_OK;
}

/* Checked for each request, since a node's ids can change. */
static bool
check_recipient(const struct conversation *c)
{
	static struct log_burst burst = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "cluster",
	    .what = "requests for other nodes",
	    .period_ms = 30000,
	    .most = 4};
	const struct recipient self = {c->node->id, c->node->cluster_id};

	if (self.node != 0 && recipient_eq(c->recipient, self))
		return true;
	if (log_burst_admit(&burst, clock_mono_ms()))
		log_warn("cluster",
		    "refusing a request that is meant for node %016" PRIx64
		    " of cluster %016" PRIx64 "; this is node %016" PRIx64
		    " of cluster %016" PRIx64,
		    c->recipient.node, c->recipient.cluster, self.node,
		    self.cluster);
	return false;
}

static enum err
serve_request(struct conversation *c, struct frame f)
{
	struct consensus *consensus = c->node->consensus;

	if (!check_recipient(c))
		return send_failure(c, "Another node has that address now.");
	if (f.kind == FRAME_COMMAND)
		return send_reply(
		    c, cluster_commands_serve(c->node, f.bytes, &c->reply));
	if (f.kind == FRAME_ANCESTRY)
		return send_reply(
		    c, ancestry_serve(c->node->store, f.bytes, &c->reply));
	if (f.kind == FRAME_EVENTS && consensus != NULL)
		return send_reply(
		    c, event_copy_serve(c->node->store, f.bytes, &c->reply));
	if (f.kind == FRAME_SCAVENGE && consensus != NULL &&
	    consensus_leads(consensus))
		return scavenge_call_serve(c->node, c->channel, f.bytes);
	if (f.kind == FRAME_FORWARD && consensus != NULL)
		return send_reply(c, serve_forwarded(c, f.bytes));
	if (f.kind == FRAME_COPY && consensus != NULL)
		return copy_sender_serve(c->node, c->channel, f.bytes);
	return send_failure(c, "The node that was asked is not the master.");
}

static enum err
refuse_other_version(struct conversation *c)
{
	static atomic_bool is_logged;

	if (!atomic_exchange(&is_logged, true))
		log_warn("cluster",
		    "refusing another node's writes, commands and requests for "
		    "a copy. " PEER_REQUEST_OTHER_VERSION);
	/* An older node shows this text to whoever gave it a command. */
	buf_add_str(&c->reply, PEER_REQUEST_OTHER_VERSION);
	return send_reply(c, FRAME_REFUSED);
}

static enum err
handle_peer(struct conversation *c, struct frame f)
{
	struct consensus *consensus = c->node->consensus;

	if (f.kind == FRAME_RAFT)
		return consensus == NULL ||
			       consensus_receive(consensus, f.bytes)
			   ? ERR_OK
			   : ERR_INVALID;
	if (f.kind == FRAME_STATUS)
		return peers_note(c->node->peers, f.bytes) ? ERR_OK
							   : ERR_INVALID;
	if (f.kind == FRAME_RECIPIENT)
		return note_recipient(c, f.bytes);
	if (f.kind == FRAME_FORWARD || f.kind == FRAME_COMMAND ||
	    f.kind == FRAME_COPY || f.kind == FRAME_ANCESTRY ||
	    f.kind == FRAME_EVENTS || f.kind == FRAME_SCAVENGE)
		return serve_request(c, f);
	return refuse_other_version(c);
}

static enum frame_kind
forward_to_leader(struct conversation *c, struct frame request)
{
	const struct consensus_status v = consensus_status(c->node->consensus);

	if (v.is_leader)
		return serve_forwarded(c, request.bytes);
	return forwarder_ask(c->node, v.leader, request.bytes, &c->reply);
}

static enum err
refuse_worker(struct conversation *c)
{
	static atomic_bool is_logged;

	if (!atomic_exchange(&is_logged, true))
		log_warn("cluster",
		    "refusing the writes of a worker that runs another version "
		    "of Rill; restart the workers");
	return send_reply(c, FRAME_REFUSED);
}

static enum err
handle_worker(struct conversation *c, struct frame f)
{
	struct txn_proposal p;

	if (c->node->consensus == NULL)
		return send_reply(c, FRAME_REFUSED);
	if (f.kind == FRAME_FORWARD)
		return send_reply(c, forward_to_leader(c, f));
	if (f.kind != FRAME_PROPOSE)
		return refuse_worker(c);
	if (!agent_link_read_proposal(&p, f.bytes))
		return ERR_INVALID;
	agent_link_add_outcome(
	    &c->reply, &p, consensus_propose(c->node->consensus, &p));
	return send_reply(c, FRAME_REPLY);
}

typedef enum err handler_f(struct conversation *, struct frame);

static void
serve_channel(
    struct cluster_node *node, struct channel *channel, handler_f *handle)
{
	struct conversation c = {.node = node, .channel = channel};
	struct frame f;
	size_t claimed;
	enum err e;

	while ((e = channel_peek(channel, &f, CHANNEL_NO_DEADLINE)) == ERR_OK) {
		claimed = claim_budget(f);
		e = channel_receive(channel, &f,
		    clock_mono_ms() + REPLY_MS + agent_link_timeout(f.bytes.n));
		if (e == ERR_OK)
			e = handle(&c, f);
		if (claimed > 0)
			channel_release(channel);
		release_budget(claimed);
		if (e != ERR_OK)
			break;
	}
	if (e == ERR_INVALID || e == ERR_TOO_LARGE)
		log_warn("cluster",
		    "closing a connection that sent a malformed message");
}

void
requests_serve_peer(void *node, struct channel *channel)
{
	serve_channel(node, channel, handle_peer);
}

void
requests_serve_worker(void *node, struct channel *channel)
{
	serve_channel(node, channel, handle_worker);
}
