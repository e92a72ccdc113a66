#include "config.h"

#include <sys/param.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/trimmer.h"
#include "lib/clock.h"
#include "store/bdb/disk_space.h"

#define TRIM_MS     100         /* between two trims of the Raft log */
#define SPARE_BYTES (256 << 20) /* free, to keep the log for a copy */
#define LAGGING_MS  60000 /* that a purge waits for members that are heard */

/* A consensus_flush_f. */
static bool
flush_tables(void *env)
{
	return env_flush(env) == ERR_OK;
}

/* The entries behind a copy are kept until its node has caught up. */
static uint64_t
index_behind_copy(struct trimmer *t)
{
	struct cluster_node *node = t->node;

	if (t->caught_up > node->copied_index)
		node->copy_kept_ms = 0;
	return clock_mono_ms() < node->copy_kept_ms &&
		       disk_space_has(t->env, SPARE_BYTES) &&
		       !disk_space_is_in_reserve(t->env)
		   ? node->copied_index
		   : UINT64_MAX;
}

/* A purge waits only so long; a node that still lags must fetch a copy. */
static uint64_t
first_needed(const struct trimmer *t, uint64_t pinned)
{
	const uint64_t by_all = t->needed;
	uint64_t needed = t->needed_nearby;

	if (!cluster_node_drops_log(t->node))
		return by_all;
	if (clock_mono_ms() - t->node->drop_ms >= LAGGING_MS)
		needed = UINT64_MAX;
	if (needed > pinned)
		needed = pinned;
	return MAX(needed, by_all);
}

void *
trimmer_run(void *arg)
{
	struct trimmer *t = arg;
	struct cluster_node *node = t->node;
	uint64_t pinned;

	while (loop_sleep(&t->loop, TRIM_MS)) {
		pinned = index_behind_copy(t);
		consensus_pin(node->consensus, pinned);
		node->log_first = consensus_trim_log(node->consensus,
		    first_needed(t, pinned), flush_tables, t->env);
	}
	return NULL;
}
