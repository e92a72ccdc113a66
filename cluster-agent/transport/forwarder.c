#include "config.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/forwarder.h"
#include "cluster-agent/transport/peer_request.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/process/ipc/agent_link.h"

#define POLL_MS     10 /* whether the node that was asked still leads */
#define MAX_IDLE    128
#define MAX_DIALING 32  /* a node accepts only so many handshakes at once */
#define REFUSED_MS  500 /* until a leader of another version is asked again */

/*
 * A reply may take so many times as long as a handshake, on top of the usual
 * timeout: TCP needs a dozen round trips to reach its speed.
 */
#define DISTANCE_FACTOR 6

static struct {
	struct mutex mutex;
	pthread_cond_t changed;
	size_t waiting; /* requests without a connection */

	/* The rest is about this leader; the generation counts its changes. */
	struct recipient leader;
	uint64_t generation;
	struct channel idle[MAX_IDLE];
	size_t nidle, dialing;
	uint64_t failed_dials;
	int64_t handshake_ms;  /* how long the last one took */
	int64_t refused_until; /* 0: it has not refused */
} pool;

struct forwarding {
	struct cluster_node *node;
	struct recipient leader;
	uint64_t generation;
	struct channel channel;
	int64_t deadline;
};

static void
init_pool(void)
{
	mutex_init(&pool.mutex);
	clock_cond_init(&pool.changed);
}

static void
switch_leader(struct recipient leader)
{
	while (pool.nidle > 0)
		channel_close(&pool.idle[--pool.nidle]);
	pool.leader = leader;
	pool.generation++;
	pool.dialing = 0;
	pool.refused_until = 0;
}

static void
put_connection(struct forwarding *f)
{
	assert(mutex_is_held(&pool.mutex));
	if (f->channel.fd >= 0 && f->generation == pool.generation &&
	    pool.nidle < MAX_IDLE)
		pool.idle[pool.nidle++] = f->channel;
	else
		channel_close(&f->channel);
	pthread_cond_signal(&pool.changed);
}

static void *
dial_leader(void *arg)
{
	struct forwarding *f = arg;
	const int64_t began = clock_mono_ms();
	enum err e = peer_request_dial(f->node->peers, f->leader, &f->channel);

	mutex_lock(&pool.mutex);
	if (f->generation == pool.generation) {
		pool.dialing--;
		if (e == ERR_OK)
			pool.handshake_ms = clock_mono_ms() - began;
		else
			pool.failed_dials++;
	}
	put_connection(f);
	mutex_unlock(&pool.mutex);
	free(f);
	return NULL;
}

static void
start_dialing(const struct forwarding *f)
{
	struct forwarding *copy = xmalloc(sizeof(*copy));

	*copy = *f;
	if (transport_spawn("dial-leader", dial_leader, copy))
		pool.dialing++;
	else
		free(copy);
}

/* It is safe to ask the next leader, so a former one is not waited for. */
static bool
should_wait(const struct forwarding *f)
{
	return clock_mono_ms() < f->deadline &&
	       consensus_status(f->node->consensus).leader == f->leader.node;
}

/* Takes whichever is first: a new connection, or one that comes free. */
static bool
await_connection(struct forwarding *f)
{
	const uint64_t failed_dials = pool.failed_dials;

	while (f->generation == pool.generation &&
	       clock_mono_ms() >= pool.refused_until) {
		while (pool.nidle > 0) {
			f->channel = pool.idle[--pool.nidle];
			/* Another version may have refused it already. */
			if (channel_is_idle(&f->channel) ||
			    channel_peek(&f->channel, &(struct frame){0},
				clock_mono_ms() + POLL_MS) == ERR_OK)
				return true;
			channel_close(&f->channel);
		}
		if (pool.failed_dials != failed_dials || !should_wait(f))
			break;
		if (pool.dialing < MIN(pool.waiting, MAX_DIALING))
			start_dialing(f);
		mutex_wait_until(
		    &pool.mutex, &pool.changed, clock_mono_ms() + POLL_MS);
	}
	return false;
}

/* Also extends the deadline by what the distance needs. */
static bool
get_connection(struct forwarding *f)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	bool is_connected;

	pthread_once(&once, init_pool);
	mutex_lock(&pool.mutex);
	if (!recipient_eq(pool.leader, f->leader))
		switch_leader(f->leader);
	f->generation = pool.generation;
	pool.waiting++;
	is_connected = await_connection(f);
	pool.waiting--;
	f->deadline += MIN(
	    DISTANCE_FACTOR * pool.handshake_ms, AGENT_LINK_MAX_DISTANCE_MS);
	mutex_unlock(&pool.mutex);
	return is_connected;
}

static void
note_other_version(const struct forwarding *f)
{
	mutex_lock(&pool.mutex);
	if (f->generation == pool.generation) {
		if (pool.refused_until == 0)
			log_warn("cluster",
			    "writes at this node cannot be forwarded to the "
			    "master. " PEER_REQUEST_OTHER_VERSION);
		pool.refused_until = clock_mono_ms() + REFUSED_MS;
	}
	mutex_unlock(&pool.mutex);
}

static enum frame_kind
exchange_frames(struct forwarding *f, struct slice request, struct buf *reply)
{
	struct frame frame = {FRAME_FORWARD, request};
	enum err e;

	if (channel_send(&f->channel, frame, f->deadline) != ERR_OK)
		return FRAME_REFUSED; /* part of a frame has no effect */
	do
		e = channel_receive(
		    &f->channel, &frame, clock_mono_ms() + POLL_MS);
	while (e == ERR_BUSY && should_wait(f));
	if (e != ERR_OK)
		return FRAME_UNKNOWN;
	if (frame.kind == FRAME_REFUSED)
		note_other_version(f);
	if (frame.kind == FRAME_REFUSED || frame.kind == FRAME_FAILURE)
		return FRAME_REFUSED;
	if (frame.kind != FRAME_REPLY)
		return FRAME_UNKNOWN;
	buf_add_slice(reply, frame.bytes);
	channel_release(&f->channel);
	return FRAME_REPLY;
}

enum frame_kind
forwarder_ask(struct cluster_node *node, uint64_t leader, struct slice request,
    struct buf *reply)
{
	struct forwarding f = {.node = node,
	    .leader = {leader, node->cluster_id},
	    .deadline = clock_mono_ms() + agent_link_timeout(request.n)};
	enum frame_kind kind;

	if (leader == 0 || !get_connection(&f))
		return FRAME_REFUSED;
	if ((kind = exchange_frames(&f, request, reply)) != FRAME_REPLY)
		channel_close(&f.channel);
	mutex_lock(&pool.mutex);
	put_connection(&f);
	mutex_unlock(&pool.mutex);
	return kind;
}
