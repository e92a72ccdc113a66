#include "config.h"

#include <pthread.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/commands.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/membership/store_copy.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/requests.h"
#include "lib/clock.h"
#include "lib/log.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/writer/submit.h"

#define REPLY_MS 30000
#define POLL_MS  10 /* whether the master that was asked still is one */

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
	struct channel upstream; /* to the leader, for a worker's requests */
	uint64_t upstream_id;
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

static enum frame_kind
serve_forwarded(struct conversation *c, struct slice request)
{
	struct consensus *consensus = c->node->consensus;

	if (consensus == NULL)
		return FRAME_REFUSED;
	submit_serve(c->node->store, request, &c->reply);
	/* The replica that asked waits to see what was written. */
	consensus_hurry(consensus);
	return FRAME_REPLY;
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
	if (f.kind == FRAME_FORWARD)
		return send_reply(c, serve_forwarded(c, f.bytes));
	if (f.kind == FRAME_COMMAND)
		return send_reply(
		    c, cluster_commands_serve(c->node, f.bytes, &c->reply));
	if (f.kind == FRAME_COPY && consensus != NULL &&
	    consensus_leads(consensus))
		return store_copy_send(c->node, c->channel);
	return send_reply(c, FRAME_REFUSED); /* also a later version's */
}

static bool
send_upstream(struct conversation *c, struct frame f, struct consensus_status v)
{
	const int64_t now = clock_mono_ms();

	if (c->upstream_id != v.leader || !channel_is_idle(&c->upstream)) {
		channel_close(&c->upstream);
		c->upstream_id = v.leader;
		if (peers_dial(c->node->peers, v.leader, &c->upstream,
			now + v.timeout_ms) != ERR_OK)
			return false;
	}
	if (channel_send(
		&c->upstream, f, now + agent_link_timeout(f.bytes.n)) == ERR_OK)
		return true;
	channel_close(&c->upstream);
	return false;
}

/* It is safe to ask the next master, so a former one is not waited for. */
static enum frame_kind
forward_to_leader(struct conversation *c, struct frame request)
{
	const int64_t deadline =
	    clock_mono_ms() + agent_link_timeout(request.bytes.n);
	struct consensus *consensus = c->node->consensus;
	const struct consensus_status v = consensus_status(consensus);
	struct frame f;
	enum err e;

	if (v.is_leader)
		return serve_forwarded(c, request.bytes);
	if (v.leader == 0 || !send_upstream(c, request, v))
		return FRAME_REFUSED;
	do
		e = channel_receive(
		    &c->upstream, &f, clock_mono_ms() + POLL_MS);
	while (e == ERR_BUSY && clock_mono_ms() < deadline &&
	       consensus_status(consensus).leader == v.leader);
	if (e != ERR_OK) {
		channel_close(&c->upstream);
		return FRAME_UNKNOWN;
	}
	buf_add_slice(&c->reply, f.bytes);
	channel_release(&c->upstream);
	return f.kind;
}

static enum err
handle_worker(struct conversation *c, struct frame f)
{
	struct txn_proposal p;

	if (c->node->consensus == NULL)
		return send_reply(c, FRAME_REFUSED);
	if (f.kind == FRAME_FORWARD)
		return send_reply(c, forward_to_leader(c, f));
	if (f.kind != FRAME_PROPOSE || !agent_link_read_proposal(&p, f.bytes))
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
	struct conversation c = {
	    .node = node, .channel = channel, .upstream.fd = -1};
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
	channel_close(&c.upstream);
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
