#include "config.h"

#include "cluster-agent/raft/log.h"
#include "lib/alloc.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "tests/simulation/node/settings.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

/* log_keep_mb counts KiB here, so that a few writes fill the Raft log. */
#define LOG_SCALE 1024

static struct conf_cluster shared;
static bool uses_seeds, has_priorities;
static int64_t max_network_delay;

void
settings_choose(void)
{
	shared.votes = true;
	shared.heartbeat_ms = random_one_in(4) ? 50 : 100;
	shared.log_keep_mb = (unsigned)random_magnitude(1, 128);
	shared.acks = random_one_in(10) ? CONF_ACKS_ALL : CONF_ACKS_QUORUM;
	shared.confirm_reads = random_one_in(4);
	uses_seeds = random_one_in(3);
	has_priorities = random_one_in(4);
	max_network_delay = random_magnitude(200, 25 * MS);
	trace("%s, heartbeat %u ms, %u KiB of log, delays up to %.1f ms%s",
	    uses_seeds ? "seeds" : "nodes", shared.heartbeat_ms,
	    shared.log_keep_mb, (double)max_network_delay / MS,
	    shared.acks == CONF_ACKS_ALL ? ", acks from all" : "");
}

void
settings_equip(struct machine *m)
{
	m->clock_base = random_between(100, 100000) * SECONDS;
	m->flush_time = random_magnitude(200, 12 * MS);
	m->network_delay = random_between(100, max_network_delay);
	m->timer_slack = random_one_in(8) ? MS : shared.heartbeat_ms * MS / 2;
	m->locks_per_preemption = (size_t)random_magnitude(16, 1024);
}

static void
list_node(struct conf_cluster *c, const struct node *n, bool is_self)
{
	/* A drill that named a live address as its seed would ask to join. */
	const bool is_seed = uses_seeds && n->duty == DUTY_LIVE;

	c->size++;
	if (is_seed)
		c->seeds[c->nseeds++] = xstrdup(node_address(n));
	if (is_self)
		c->self = c->nnodes;
	if (is_self || !is_seed)
		c->nodes[c->nnodes++] = (struct conf_node){
		    .listen = xstrdup(node_address(n)),
		    .url = xasprintf(NODE_URL_PREFIX "%d", n->machine.number)};
}

const struct conf *
settings_for(const struct node *self)
{
	struct conf_cluster *c = xmalloc(sizeof(*c));
	struct conf *conf = xmalloc(sizeof(*conf));

	*c = shared;
	c->priority = has_priorities ? self->machine.number % 3 : 0;
	for (const struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == self->duty)
			list_node(c, n, n == self);
	*conf = (struct conf){.data = DISK_MOUNT,
	    .url = c->nodes[c->self].url,
	    .durability = CONF_DISK,
	    .cluster = c};
	return conf;
}

DECLARE_REAL(raft_log_fit_segments);

static void
fit_small_segments(struct raft_log *log, uint64_t max_bytes)
{
	real_raft_log_fit_segments(log, max_bytes / LOG_SCALE);
}
REPLACE(raft_log_fit_segments, fit_small_segments);

DECLARE_REAL(raft_log_keep_from);

static uint64_t
keep_short_log(const struct raft_log *log, uint64_t needed, uint64_t max_bytes)
{
	return real_raft_log_keep_from(log, needed,
	    max_bytes == UINT64_MAX ? max_bytes : max_bytes / LOG_SCALE);
}
REPLACE(raft_log_keep_from, keep_short_log);
