#include "config.h"

#include <stdlib.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/group_timer.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/thread_loop.h"
#include "store/process/group_sweep.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define STEP_MS      1000
#define NO_MASTER_MS 50

/* A node that is silent for so long is lost.  An agent restarts faster. */
#define LOST_MS 3000

struct group_timer {
	struct group_sweep sweep;
	struct cluster *cluster;
	int64_t joined_ms; /* since when this node has had a master */
	struct loop loop;
};

/* If this node was the one that was cut off, it has not heard anybody. */
static bool
is_lost(void *timer, uint64_t node)
{
	const struct group_timer *t = timer;

	return clock_mono_ms() - t->joined_ms > LOST_MS &&
	       cluster_silence_ms(t->cluster, node) > LOST_MS;
}

static void *
sweep_loop(void *timer)
{
	struct group_timer *t = timer;
	struct role_view role;

	do {
		role_look(store_role(t->sweep.store), &role);
		if (role.kind == ROLE_NONE)
			t->joined_ms = clock_mono_ms();
		else
			group_sweep_run(&t->sweep); /* or else the next time */
	} while (loop_sleep(
	    &t->loop, role.kind == ROLE_NONE ? NO_MASTER_MS : STEP_MS));
	return NULL;
}

struct group_timer *
group_timer_start(struct store *st, const char *dir, struct cluster *cluster)
{
	struct group_timer *t = xcalloc(1, sizeof(*t));

	t->sweep = (struct group_sweep){st, dir, slice("", 0), is_lost, t};
	t->cluster = cluster;
	t->joined_ms = clock_mono_ms();
	loop_start(&t->loop, sweep_loop, t, "groups");
	return t;
}

void
group_timer_stop(struct group_timer **tp)
{
	loop_stop(&(*tp)->loop);
	free(*tp);
	*tp = NULL;
}
