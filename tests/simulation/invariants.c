#include "config.h"

#include <inttypes.h>

#include "cluster-agent/raft/term_and_vote.h"
#include "tests/simulation/invariants.h"
#include "tests/simulation/node/store_files.h"
#include "tests/simulation/world/trace.h"

static bool
are_one_history(const struct write *a, const struct write *b)
{
	return history_contains(a, b) || history_contains(b, a);
}

void
invariants_check_write(const struct write *head, const struct write *next)
{
	if (next->parent != head)
		trace_fail(
		    "a store mixes histories: write %u follows %u, not %u",
		    next->id, head->id, next->parent->id);
}

void
invariants_check_start(const struct node *n)
{
	const struct write *had;

	if (n->last_store == NULL)
		return;
	had = store_files_read(n->last_store)->head;
	if (history_contains(node_head(n), had))
		return;
	for (struct file *f = store_files_set_aside(n->machine.disk); f != NULL;
	     f = f->sibling)
		if (history_contains(store_files_head(f), had))
			return;
	trace_fail("the node has destroyed write %u", had->id);
}

void
invariants_check_memory(
    const struct consensus *c, const struct persistent_state *flushed)
{
	const struct term_and_vote *s = c->state;

	if (s->term < flushed->term ||
	    (s->term == flushed->term && flushed->vote != 0 &&
		s->vote != flushed->vote))
		trace_fail("the member has forgotten its term or its vote");
	if (raft_log_last(c->log) < flushed->last_index)
		trace_fail("the member has forgotten entry %" PRIu64,
		    flushed->last_index);
}

void
invariants_check_member(const struct node *n)
{
	if (n->process.group->duty != n->duty)
		trace_fail("the node has joined the other cluster");
}

static void
check_replica(const struct node *n, const struct node *master)
{
	const struct consensus *c = n->process.consensus;
	const struct following *f = &c->following;
	const struct consensus *leader = master->process.consensus;
	const bool hears_it =
	    c->last_master == leader->raft.id &&
	    c->last_term == leader->raft.current_term &&
	    f->leader == c->last_master &&
	    f->promise.sent_ms >= leader->leading.since_ms &&
	    f->promise.sent_ms <= machine_clock(&master->machine) / MS;

	if (hears_it && !are_one_history(node_head(n), node_head(master)) &&
	    node_role(n) == ROLE_REPLICA && node_role(master) == ROLE_MASTER)
		trace_fail("replica %d serves write %u, but master %d has %u",
		    n->machine.number, node_head(n)->id, master->machine.number,
		    node_head(master)->id);
}

static void
check_one_lease(const struct node *a, const struct node *b)
{
	if (!a->process.group->went_back_in_time &&
	    node_role(a) == ROLE_MASTER && node_role(b) == ROLE_MASTER)
		trace_fail("nodes %d and %d both have the lease",
		    a->machine.number, b->machine.number);
}

static void
check_complete(const struct node *n)
{
	const struct raft_group *g = n->process.group;

	if (!g->went_back_in_time &&
	    !history_contains(node_head(n), g->acknowledged) &&
	    node_role(n) == ROLE_MASTER)
		trace_fail("master %d lacks the acknowledged write %u",
		    n->machine.number, g->acknowledged->id);
}

/* Cheaper than node_role(): the lease may have ended. */
static bool
may_be_master(const struct node *n)
{
	return n->process.consensus->last_role == ROLE_MASTER;
}

void
invariants_check_step(const struct node *n)
{
	if (n->process.group == NULL)
		return;
	for (const struct node *other = nodes; other < NODES_END; other++) {
		if (other->process.group != n->process.group ||
		    !may_be_master(other))
			continue;
		if (other == n)
			check_complete(n);
		else if (may_be_master(n))
			check_one_lease(n, other);
		else
			check_replica(n, other);
	}
}

void
invariants_check_election(const struct raft_group *g, uint64_t term)
{
	if (!g->went_back_in_time && g->leaders[term] != 0)
		trace_fail("term %" PRIu64 " has a second leader", term);
}

void
invariants_check_acknowledged(const struct raft_group *g, const struct write *w)
{
	if (!g->went_back_in_time && !are_one_history(w, g->acknowledged))
		trace_fail("writes %u and %u are acknowledged in two histories",
		    w->id, g->acknowledged->id);
}

void
invariants_check_founder(const struct node *n)
{
	if (!incidents.was_overruled && n->process.has_heard_of_data &&
	    node_head(n)->depth == 0)
		trace_fail("an empty node founds a cluster, although it has "
			   "heard of data");
}

void
invariants_check_halt(const struct node *n)
{
	if (!incidents.was_overruled && !n->process.group->was_replaced &&
	    !n->process.is_stopping && node_head(n)->depth > 0 &&
	    node_role(n) == ROLE_MASTER)
		trace_fail("the master of a used cluster leaves it");
}

static void
check_not_outvoted(struct file *folder, const struct node *master)
{
	const struct write *w =
	    history_last_to_survive(store_files_head(folder));

	if (!history_contains(node_head(master), w))
		trace_fail("the acknowledged write %u was outvoted", w->id);
}

void
invariants_check_whole(const struct node *master)
{
	if (incidents.was_overruled || incidents.went_back_in_time)
		return;
	for (const struct node *n = nodes; n < NODES_END; n++) {
		struct file *f = store_files_set_aside(n->machine.disk);

		for (; n->duty == DUTY_LIVE && f != NULL; f = f->sibling)
			check_not_outvoted(f, master);
	}
}
