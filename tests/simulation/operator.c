#include "config.h"

#include <sys/param.h>

#include "cluster-agent/cluster.h"
#include "tests/simulation/node/clients.h"
#include "tests/simulation/commands.h"
#include "tests/simulation/observer.h"
#include "tests/simulation/operator.h"
#include "tests/simulation/node/settings.h"
#include "tests/simulation/node/store_files.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/trace.h"

#define GENERATIONS    3 /* of snapshots that are kept */
#define MIN_DRILL_TIME (1 * SECONDS)

static struct disk *snapshots[GENERATIONS][MAX_MACHINES];
static size_t ntaken;
static bool has_changed_nodes;
static struct node *lender; /* of the drill's address, or NULL */

void
operator_install(void)
{
	const size_t count =
	    random_one_in(2)
		? MIN_LIVE_NODES
		: (size_t)random_between(MIN_LIVE_NODES, MAX_LIVE_NODES);
	const struct node *first = &nodes[random_below(count)];
	const bool are_clones = random_one_in(4);

	if (random_one_in(2))
		clients_write_alone(first->machine.disk, random_between(1, 12));
	for (struct node *n = nodes; n < nodes + count; n++) {
		struct disk *disk = n == first || are_clones
					? disk_snapshot(first->machine.disk)
					: disk_new();

		node_change_disk(
		    n, disk, random_magnitude(10 * MS, 8 * SECONDS));
		node_assign(n, DUTY_LIVE);
	}
}

/* Disks. */

void
operator_take_snapshots(void)
{
	const size_t generation = ntaken++ % GENERATIONS;

	trace("taking snapshots %zu", generation);
	for (size_t i = 0; i < MAX_MACHINES; i++)
		snapshots[generation][i] =
		    nodes[i].duty == DUTY_LIVE
			? disk_snapshot(nodes[i].machine.disk)
			: NULL;
}

static size_t
pick_generation(void)
{
	return random_below(MIN(ntaken, GENERATIONS));
}

static void
give_old_store(struct node *n, struct disk *disk, int64_t duration)
{
	incidents.has_old_store = incidents.has_lost_disk = true;
	node_change_disk(n, disk, duration);
}

static bool
roll_back_to(size_t generation, struct node *n, int64_t duration)
{
	const struct disk *snapshot = snapshots[generation][n - nodes];

	if (snapshot == NULL || n->duty != DUTY_LIVE)
		return false;
	trace("node %d gets snapshot %zu", n->machine.number, generation);
	give_old_store(n, disk_snapshot(snapshot), duration);
	return true;
}

bool
operator_roll_back(struct node *n, int64_t duration)
{
	return roll_back_to(pick_generation(), n, duration);
}

/* The node that keeps its disk is the last one to come back. */
bool
operator_roll_back_several(struct node *spared, int64_t duration)
{
	const size_t generation = pick_generation();
	bool has_effect = false;

	for (struct node *n = nodes; n < NODES_END; n++)
		if (n != spared || random_one_in(4))
			has_effect |= roll_back_to(generation, n, duration);
	if (has_effect && random_one_in(2))
		node_crash(spared, duration + random_between(0, 4 * SECONDS));
	return has_effect;
}

bool
operator_wipe(struct node *n, int64_t duration)
{
	const bool was_empty = n->machine.disk->root->children == NULL;

	node_change_disk(n, disk_new(), duration);
	incidents.has_lost_disk |= !was_empty;
	return !was_empty;
}

bool
operator_clone(struct node *n, int64_t duration)
{
	const struct node *original = nodes_pick(DUTY_LIVE);

	if (original == n)
		return false;
	has_changed_nodes = true; /* it may take the original's place */
	trace("cloning node %d", original->machine.number);
	give_old_store(n, disk_snapshot(original->machine.disk), duration);
	return true;
}

static struct disk *
restore_any_backup(void)
{
	const struct node *n = nodes_pick(DUTY_LIVE);
	const struct disk *old = snapshots[pick_generation()][n - nodes];

	return store_files_restore(old != NULL ? old : n->machine.disk);
}

bool
operator_restore(struct node *n, int64_t duration)
{
	struct disk *restored = restore_any_backup();

	give_old_store(n, restored, duration);
	if (!random_one_in(4))
		return true;
	trace("wiping the other nodes");
	/* That gives up all later writes, even if another backup has them. */
	history_accept_losses(store_files_head(restored->root));
	for (struct node *other = nodes; other < NODES_END; other++)
		if (other != n && other->duty == DUTY_LIVE)
			operator_wipe(other, random_between(0, 2 * duration));
	return true;
}

/* Members. */

bool
operator_has_changed_nodes(void)
{
	return has_changed_nodes;
}

static struct node *
commission(struct disk *disk, int64_t delay)
{
	struct node *n = nodes_pick(DUTY_NONE);

	trace("node %d is new", n->machine.number);
	has_changed_nodes = true;
	node_change_disk(n, disk, delay);
	node_assign(n, DUTY_LIVE);
	return n;
}

static void
decommission(struct node *n)
{
	trace("node %d is switched off", n->machine.number);
	incidents.has_lost_disk = true;
	node_assign(n, DUTY_NONE);
}

bool
operator_add(struct node *n, int64_t duration)
{
	if (nodes_count(DUTY_LIVE) == MAX_LIVE_NODES)
		return false;
	command_add(n, node_address(commission(disk_new(), duration)));
	return true;
}

/* Unless it is one too many, the node keeps running and is added again later.
 */
bool
operator_remove(struct node *n, int64_t duration)
{
	if (!command_remove(nodes_pick(DUTY_LIVE), node_address(n)))
		return false;
	has_changed_nodes = true;
	if (nodes_count(DUTY_LIVE) > MIN_LIVE_NODES) {
		thread_sleep(duration);
		decommission(n);
	}
	return true;
}

bool
operator_replace(struct node *n, int64_t duration)
{
	const struct node *successor = commission(disk_new(), duration);

	decommission(n);
	command_replace(
	    nodes_pick(DUTY_LIVE), node_address(n), node_address(successor));
	return true;
}

bool
operator_move(struct node *n, int64_t duration)
{
	struct disk *disk = n->machine.disk;

	node_change_disk(n, disk_new(), duration);
	commission(disk, n->down_until - now);
	node_assign(n, DUTY_NONE);
	return true;
}

/* A second cluster. */

static void *
end_drill(void *arg)
{
	struct node *drill = arg;

	thread_sleep(lender->down_until - now - MS);
	trace("the drill is over");
	node_assign(drill, DUTY_NONE);
	drill->machine.address = drill->machine.number;
	lender = NULL;
	return NULL;
}

bool
operator_run_drill(struct node *n, int64_t duration)
{
	struct node *drill = nodes_pick(DUTY_NONE);

	if (lender != NULL)
		return false;
	lender = n;
	incidents.has_lost_disk = true;
	node_crash(n, MIN_DRILL_TIME + duration);
	trace("node %d runs a drill", drill->machine.number);
	drill->machine.address = n->machine.address;
	node_change_disk(
	    drill, random_one_in(4) ? disk_new() : restore_any_backup(), 0);
	node_assign(drill, DUTY_DRILL);
	thread_start(NULL, end_drill, drill);
	return true;
}

/* Other commands. */

bool
operator_rebuild(struct node *n, int64_t duration)
{
	return command_rebuild(n, false);
}

bool
operator_step_down(struct node *n, int64_t duration)
{
	return node_role(n) == ROLE_MASTER && command_step_down(n);
}

static void *
purge_log(void *unused)
{
	const struct process *p = &this_node()->process;

	cluster_drop_log(p->cluster, p->consensus->applied);
	return NULL;
}

bool
operator_purge(struct node *n, int64_t duration)
{
	if (!n->process.admits_clients || n->process.cluster == NULL)
		return false;
	thread_start(&n->machine, purge_log, NULL);
	return true;
}
