#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "cluster-agent/cluster_node.h"
#include "store/bdb/handles.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "tests/simulation/invariants.h"
#include "tests/simulation/observer.h"
#include "tests/simulation/statistics.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

#define MAX_GROUPS     512
#define MAX_IDENTITIES 2048

/* A member's id, and the disk on which it last ran. */
struct identity {
	uint64_t id;
	const struct disk *disk;
	struct persistent_state flushed;
	bool is_damaged, went_back_in_time;
};

struct incidents incidents;

static struct raft_group groups[MAX_GROUPS];
static bool was_whole;
static struct identity identities[MAX_IDENTITIES];

static struct identity *
find_identity(uint64_t id)
{
	struct identity *i = identities;

	for (; i->id != id && i->id != 0; i++)
		assert(i + 2 < identities + MAX_IDENTITIES);
	i->id = id;
	return i;
}

static struct raft_group *
find_group(const struct node *n, uint64_t id)
{
	struct raft_group *g = groups;

	for (; g->id != id && g->id != 0; g++)
		assert(g + 1 < groups + MAX_GROUPS);
	if (g->id == 0) {
		invariants_check_founder(n);
		g->id = id;
		g->duty = n->duty;
		g->acknowledged = history_find(0);
		incidents.was_founded |= n->duty == DUTY_LIVE;
		statistics->foundings++;
	}
	return g;
}

static void
note_start(struct node *n, struct consensus *c)
{
	struct identity *self = find_identity(c->state->id);
	struct raft_group *g = find_group(n, c->state->cluster);

	trace("is member %016" PRIx64 " of group %td, in term %" PRIu64
	      ", with entries %" PRIu64 " to %" PRIu64 ", applied %" PRIu64,
	    self->id, g - groups, c->state->term, raft_log_first(c->log),
	    raft_log_last(c->log), c->applied);
	n->process.consensus = c;
	n->process.group = g;
	g->is_active = n->duty == DUTY_LIVE;
	if (self->disk != NULL && self->disk != n->machine.disk) {
		trace("has gone back in time");
		self->went_back_in_time = g->went_back_in_time = true;
		incidents.went_back_in_time = true;
	} else {
		invariants_check_memory(c, &self->flushed);
	}
	self->disk = n->machine.disk;
	invariants_check_member(n);
}

static void
list_voters(struct voters *v, const struct raft_configuration *all)
{
	v->n = 0;
	for (unsigned int i = 0; i < all->n; i++)
		if (all->servers[i].role == RAFT_VOTER)
			v->ids[v->n++] = all->servers[i].id;
}

static void
note_leader(struct node *n, const struct raft *raft)
{
	struct raft_group *g = n->process.group;

	if (n->process.led_term != raft->current_term) {
		n->process.led_term = raft->current_term;
		assert(raft->current_term < MAX_TERMS);
		invariants_check_election(g, raft->current_term);
		g->leaders[raft->current_term] = raft->id;
		statistics->elections++;
	}
	list_voters(&g->latest, &raft->configuration);
	if (raft->configuration_uncommitted_index == 0)
		g->committed = g->latest;
}

/* The leader may replace the end of the log: by entries, or by a copy. */
static void
note_flushed(const struct consensus *c, const struct raft_update *u)
{
	struct identity *self = find_identity(c->state->id);
	uint64_t last = raft_log_flushed(c->log);

	if (u->flags & RAFT_UPDATE_ENTRIES)
		last = MIN(last, u->entries.index - 1);
	if (c->following.needs_copy)
		last = MIN(last, c->commit);
	if (self->disk == this_machine()->disk)
		self->flushed = (struct persistent_state){
		    c->state->term, c->state->vote, last};
}

DECLARE_REAL(raft_step);

static int
watch_step(struct raft *raft, struct raft_event *event, struct raft_update *u)
{
	struct consensus *c =
	    (void *)((char *)raft - offsetof(struct consensus, raft));
	int error;

	if (event->type == RAFT_START) {
		raft->tracer = NULL; /* or it formats lines that nobody reads */
		note_start(this_node(), c);
	}
	if ((error = real_raft_step(raft, event, u)) != 0)
		trace_fail("libraft failed at an event of type %d: %s",
		    (int)event->type, raft_strerror(error));
	note_flushed(c, u);
	if (raft->state == RAFT_LEADER && event->type != RAFT_START)
		note_leader(this_node(), raft);
	return 0;
}
REPLACE(raft_step, watch_step);

DECLARE_REAL(peers_view);

static void
watch_view(struct peers *peers, struct cluster_view *view)
{
	real_peers_view(peers, view);
	for (size_t i = 1; i < view->nheard; i++)
		if (!view->nodes[i].status->is_untouched &&
		    nodes_find_url(view->nodes[i].status->url)->duty ==
			this_node()->duty)
			this_node()->process.has_heard_of_data = true;
}
REPLACE(peers_view, watch_view);

DECLARE_REAL(peers_twin);

/* A member that has moved cannot tell itself from its clone, and starts over.
 */
static enum peers_twin
watch_twin(struct peers *peers)
{
	const enum peers_twin twin = real_peers_twin(peers);

	if (twin != PEERS_NO_TWIN && this_node()->process.consensus == NULL)
		observer_note_damage(this_machine()->disk);
	return twin;
}
REPLACE(peers_twin, watch_twin);

DECLARE_REAL(consensus_halt);

static void
watch_halt(struct consensus *c)
{
	const struct process *p = &this_node()->process;

	invariants_check_halt(this_node());
	/* One that gives way to a forked history takes its vote with it. */
	if (p->group->went_back_in_time && !p->is_stopping)
		observer_note_damage(this_machine()->disk);
	real_consensus_halt(c);
}
REPLACE(consensus_halt, watch_halt);

static void
note_replaced(uint64_t id)
{
	for (struct raft_group *g = groups; g->id != 0; g++)
		g->was_replaced |= g->id == id;
}

void
observer_after_step(const struct node *n)
{
	if (n->process.env != NULL && n->process.env->propose_arg != NULL) {
		const struct cluster_node *agent = n->process.env->propose_arg;

		if (agent->wants_rebuild || agent->wants_rejoin)
			incidents.was_overruled = true;
		if (agent->rebuild_replaces != 0)
			note_replaced(agent->rebuild_replaces);
	}
	invariants_check_step(n);
}

void
observer_acknowledge(const struct node *n, struct write *w)
{
	struct raft_group *g = n->process.group;

	invariants_check_acknowledged(g, w);
	w->must_survive = n->duty == DUTY_LIVE;
	if (!history_contains(g->acknowledged, w))
		g->acknowledged = w;
}

void
observer_note_damage(const struct disk *disk)
{
	for (struct identity *i = identities; i->id != 0; i++)
		i->is_damaged |= i->disk == disk;
	incidents.has_lost_disk = true;
}

static bool
has_survived(const struct identity *i)
{
	for (const struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == DUTY_LIVE && n->machine.disk == i->disk)
			return !i->is_damaged && !i->went_back_in_time;
	return false;
}

static bool
most_have_survived(const struct voters *v)
{
	size_t count = 0;

	for (size_t i = 0; i < v->n; i++)
		count += has_survived(find_identity(v->ids[i]));
	return v->n == 0 || count > v->n / 2;
}

bool
observer_majority_survives(void)
{
	for (const struct raft_group *g = groups; g->id != 0; g++)
		if (g->is_active && (!most_have_survived(&g->committed) ||
					!most_have_survived(&g->latest)))
			return false;
	return was_whole || !incidents.has_lost_disk;
}

void
observer_note_whole(const struct node *master)
{
	struct raft_group *g = master->process.group;
	uint64_t term = master->process.consensus->raft.current_term;

	if (g->went_back_in_time) {
		g->acknowledged = node_head(master);
		while (++term < MAX_TERMS)
			g->leaders[term] = 0;
	}
	g->went_back_in_time = false;
	for (size_t i = 0; i < g->latest.n; i++)
		find_identity(g->latest.ids[i])->went_back_in_time = false;
	for (struct raft_group *other = groups; other->id != 0; other++)
		other->is_active = other == g;
	history_accept_losses(node_head(master));
	was_whole = true;
	incidents = (struct incidents){0};
}
