#include "config.h"

#include <inttypes.h>
#include <string.h>

#include "cluster-agent/raft/members.h"
#include "tests/simulation/commands.h"
#include "tests/simulation/invariants.h"
#include "tests/simulation/operator.h"
#include "tests/simulation/recovery.h"
#include "tests/simulation/statistics.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/trace.h"

#define POLL_INTERVAL (50 * MS)
#define HELP_INTERVAL (1500 * MS) /* between the operator's commands */
#define TIMEOUT       (90 * SECONDS)

static const struct raft_server *
find_member(const struct node *master, const struct node *n)
{
	if (n->process.group != master->process.group)
		return NULL;
	return core_find_server(
	    master->process.consensus, n->process.consensus->raft.id);
}

static bool
is_in_step(
    const struct node *n, const struct node *master, const struct write *w)
{
	const struct raft_server *member = find_member(master, n);

	return member != NULL && member->role == RAFT_VOTER &&
	       node_role(n) == (n == master ? ROLE_MASTER : ROLE_REPLICA) &&
	       !(role_flags(n->role) & ROLE_CONFLICT) &&
	       history_contains(node_head(n), w);
}

/* The master's first write after the given one, or NULL. */
static const struct write *
first_write_after(const struct node *master, const struct write *mark)
{
	const struct write *first = NULL;

	for (const struct write *w = node_head(master); w > mark; w = w->parent)
		first = w;
	return first;
}

static bool
is_whole(const struct node *master, const struct write *mark)
{
	const struct raft *raft = &master->process.consensus->raft;
	const struct write *w = first_write_after(master, mark);

	if (w == NULL || raft->configuration.n != nodes_count(DUTY_LIVE) ||
	    raft->configuration_uncommitted_index != 0 ||
	    commands_are_running())
		return false;
	for (const struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == DUTY_LIVE && !is_in_step(n, master, w))
			return false;
	return true;
}

static bool
is_running(uint64_t id)
{
	for (const struct node *n = nodes; n < NODES_END; n++)
		if (n->process.consensus != NULL &&
		    n->process.consensus->raft.id == id)
			return true;
	return false;
}

static bool
has_dead_member_at(const struct node *master, const struct node *n)
{
	const struct raft_configuration *all =
	    &master->process.consensus->raft.configuration;

	for (unsigned int i = 0; i < all->n; i++)
		if (strstr(all->servers[i].address, node_address(n)) != NULL &&
		    !is_running(all->servers[i].id))
			return true;
	return false;
}

/* docs/cluster-members.md: finish what the faults have interrupted. */
static void
correct_members(struct node *master)
{
	for (const struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == DUTY_LIVE && find_member(master, n) == NULL)
			command_add(master, node_address(n));
		else if (has_dead_member_at(master, n))
			command_remove(master, node_address(n));
}

/* docs/cluster-copies.md: choose a history.  True: a rebuild was forced. */
static bool
resolve_conflict(const struct node *master)
{
	for (struct node *n = nodes; n < NODES_END; n++) {
		if (n->duty != DUTY_LIVE ||
		    !(role_flags(n->role) & ROLE_CONFLICT) || n == master ||
		    (n->process.group == master->process.group &&
			node_role(n) == ROLE_REPLICA))
			continue;
		if (random_one_in(3))
			return command_rebuild(n, true);
		command_rejoin(n);
	}
	return false;
}

/* A node whose rill.json is outdated may not know the others for its own. */
static void
update_settings(void)
{
	for (struct node *n = nodes; n < NODES_END; n++)
		if (n->machine.is_running && node_role(n) != ROLE_REPLICA &&
		    n->process.listed != nodes_live_set())
			n->process.is_stopping = true;
}

/* A new cluster has a leader, but no master before it has enough members. */
static struct node *
find_leader(void)
{
	for (struct node *n = nodes; n < NODES_END; n++)
		if (n->process.consensus != NULL &&
		    n->process.consensus->is_leader)
			return n;
	return NULL;
}

static bool
is_conflict_reported(void)
{
	return (role_flags(nodes_pick(DUTY_LIVE)->role) & ROLE_CONFLICT) != 0;
}

static void
help_if_needed(void)
{
	const bool has_majority = observer_majority_survives();
	struct node *master = nodes_find_master();
	struct node *leader = master != NULL ? master : find_leader();

	/* A crash can interrupt a rebuild, which then has to be repeated. */
	if (master == NULL &&
	    (!has_majority || incidents.was_overruled ||
		(incidents.was_founded && is_conflict_reported())))
		command_rebuild(nodes_pick(DUTY_LIVE), false);
	if (master != NULL &&
	    (incidents.was_founded || incidents.has_old_store ||
		incidents.was_overruled) &&
	    resolve_conflict(master))
		return;
	/* Snapshots of a majority bring an old list of members back. */
	if (leader != NULL &&
	    (operator_has_changed_nodes() ||
		(incidents.went_back_in_time && !has_majority)))
		correct_members(leader);
}

static void
describe_node(const struct node *n)
{
	const struct consensus *c = n->process.consensus;

	trace("node %d: role %s, flags %u", n->machine.number,
	    role_text(node_role(n)), role_flags(n->role));
	if (c == NULL)
		return;
	trace("  %016llx: term %llu, log to %" PRIu64 ", commit %" PRIu64
	      ", applied %" PRIu64,
	    c->raft.id, c->raft.current_term, raft_log_last(c->log), c->commit,
	    c->applied);
	for (unsigned int i = 0; i < c->raft.configuration.n; i++) {
		const struct raft_server *s = &c->raft.configuration.servers[i];

		trace("    %s %s", s->address, raft_role_name(s->role));
	}
}

static void
give_up(void)
{
	for (const struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == DUTY_LIVE)
			describe_node(n);
	trace_fail("the cluster stays %s, %s a majority that kept its data",
	    nodes_find_master() == NULL ? "without a master" : "incomplete",
	    observer_majority_survives() ? "with" : "without");
}

void
recovery_await(void)
{
	const struct write *mark = history_add(history_find(0));
	const int64_t deadline = now + TIMEOUT;
	int64_t help_at = now + HELP_INTERVAL;
	const struct node *master;

	trace("the faults are over");
	while (
	    (master = nodes_find_master()) == NULL || !is_whole(master, mark)) {
		if (now >= deadline)
			give_up();
		if (now >= help_at && !commands_are_running()) {
			if (now >= deadline - TIMEOUT / 2)
				update_settings();
			help_if_needed();
			help_at = now + random_between(
					    HELP_INTERVAL, 2 * HELP_INTERVAL);
		}
		thread_sleep(POLL_INTERVAL);
	}
	trace("the cluster is whole");
	statistics->recoveries++;
	statistics->excused +=
	    incidents.was_overruled || incidents.went_back_in_time;
	invariants_check_whole(master);
	observer_note_whole(master);
}
