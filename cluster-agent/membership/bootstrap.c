#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cluster-agent/membership/bootstrap.h"
#include "lib/config/cluster.h"
#include "store/process/role.h"

#define LONE      PB__STORE_VERSION__KIND__LONE
#define REPMGR    PB__STORE_VERSION__KIND__REPMGR
#define RAFT      PB__STORE_VERSION__KIND__RAFT
#define KURRENTDB PB__STORE_VERSION__KIND__KURRENTDB

#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

void
bootstrap_print_id(char out[BOOTSTRAP_ID_SIZE], uint64_t cluster)
{
	snprintf(out, BOOTSTRAP_ID_SIZE, "%016" PRIx64, cluster);
}

/* A pristine store has no id: see struct cluster_row. */
static bool
is_blank(const Pb__StoreVersion *v)
{
	return v->id[0] == '\0';
}

static bool
is_of_cluster(const Pb__StoreVersion *v, uint64_t cluster)
{
	char id[BOOTSTRAP_ID_SIZE];

	bootstrap_print_id(id, cluster);
	return v->kind == RAFT && strcmp(v->id, id) == 0;
}

bool
bootstrap_descends_from(const Pb__Cluster *c, uint64_t ancestor)
{
	return is_of_cluster(c->origin, ancestor);
}

static bool
has_data(const Pb__NodeStatus *node)
{
	if (node->cluster == NULL)
		return !is_blank(node->store);
	return !node->is_untouched || (!is_blank(node->cluster->origin) &&
					  node->cluster->origin->kind != RAFT);
}

bool
bootstrap_hears_of_data(const struct cluster_view *s)
{
	size_t i;

	for (i = 0; i < s->nheard; i++)
		if (has_data(s->nodes[i].status))
			return true;
	return false;
}

int
bootstrap_compare(const Pb__StoreVersion *a, const Pb__StoreVersion *b)
{
	/* A lone store may be a log that was moved in, and written to since. */
	static const int rank[] = {
	    [KURRENTDB] = 1, [LONE] = 2, [REPMGR] = 3, [RAFT] = 4};

	if (is_blank(a) || is_blank(b))
		return is_blank(b) - is_blank(a);
	if (a->kind != b->kind || a->kind == LONE)
		return COMPARE(rank[a->kind], rank[b->kind]);
	if (a->term != b->term)
		return COMPARE(a->term, b->term);
	if (a->position != b->position)
		return COMPARE(a->position, b->position);
	return COMPARE(a->commit, b->commit);
}

static bool
is_better_node(const Pb__NodeStatus *a, const Pb__NodeStatus *b)
{
	const int by_store = bootstrap_compare(a->store, b->store);

	if (!a->is_rewound != !b->is_rewound)
		return a->is_rewound;
	/* A member's store has an id, even if its cluster was never used. */
	if (has_data(a) != has_data(b) &&
	    strcmp(a->store->id, b->store->id) != 0)
		return has_data(a);
	if (by_store != 0)
		return by_store > 0;
	if (!a->votes != !b->votes)
		return a->votes;
	if (a->move != b->move)
		return a->move > b->move;
	/* Only that one would restore.  Older releases do not rank by it. */
	if (!a->has_backup != !b->has_backup && a->release >= RELEASE_0_6 &&
	    b->release >= RELEASE_0_6)
		return a->has_backup;
	if (a->order != b->order)
		return a->order < b->order;
	return strcmp(a->listen, b->listen) < 0;
}

static bool
has_same_lineage(const Pb__StoreVersion *a, const Pb__StoreVersion *b)
{
	return a->kind == b->kind && strcmp(a->id, b->id) == 0;
}

const Pb__NodeStatus *
bootstrap_best(const struct cluster_view *s)
{
	const Pb__NodeStatus *best = cluster_view_self(s), *node;
	size_t i;

	for (i = 1; i < s->nheard; i++)
		if (is_better_node(s->nodes[i].status, best))
			best = s->nodes[i].status;
	/* Among the clones of a lone store, the original may have gone on. */
	for (i = 0; i < s->nheard; i++) {
		node = s->nodes[i].status;
		if (node->store->kind == LONE &&
		    has_same_lineage(node->store, best->store) &&
		    !node->is_rewound == !best->is_rewound &&
		    (node->store->position == best->store->position
			    ? is_better_node(node, best)
			    : node->store->position > best->store->position))
			best = node;
	}
	return best;
}

bool
bootstrap_is_equal(const Pb__StoreVersion *a, const Pb__StoreVersion *b)
{
	if (is_blank(a) || is_blank(b))
		return is_blank(a) && is_blank(b) && a->position == 0 &&
		       b->position == 0;
	return has_same_lineage(a, b) && a->term == b->term &&
	       a->position == b->position && a->commit == b->commit &&
	       a->commit != 0 && a->digest == b->digest;
}

bool
bootstrap_may_replace(const Pb__StoreVersion *v, const Pb__Cluster *c)
{
	if (is_blank(v) || is_of_cluster(v, c->id) ||
	    bootstrap_is_equal(v, c->origin))
		return true;
	if (!has_same_lineage(v, c->origin))
		return false;
	if (v->kind == LONE)
		return v->digest != 0 && (v->position < c->origin->position ||
					     v->digest == c->origin->digest);
	/* The best store of a majority has all that was acknowledged. */
	return (v->kind == REPMGR && !c->is_rebuilt) || c->origin->has_quorum ||
	       bootstrap_compare(v, c->origin) <= 0;
}

/* With seeds, every node that is heard counts. */
static bool
is_expected(const Pb__NodeStatus *node, const struct conf_cluster *conf)
{
	return conf->nseeds > 0 ||
	       conf_cluster_find(conf, node->listen) != NULL;
}

struct census {
	size_t nodes, voters;
	size_t upgraded; /* nodes that have an old cluster's whole store */
	size_t logs; /* voters with a log of the same KurrentDB as this node */
	bool has_repmgr, has_cluster, has_move, awaits_data;
};

static struct census
take_census(const struct cluster_view *s, const struct conf_cluster *conf)
{
	struct census c = {0};
	const Pb__NodeStatus *node;
	size_t i;

	for (i = 0; i < s->nheard; i++) {
		node = s->nodes[i].status;
		c.has_cluster |= node->cluster != NULL || node->was_member;
		c.awaits_data |= node->awaits_data != 0;
		if (!is_expected(node, conf))
			continue;
		/* With seeds, "size" counts only the nodes that vote. */
		c.nodes += conf->nseeds == 0 || node->votes;
		c.voters += node->votes != 0;
		c.has_repmgr |= node->store->kind == REPMGR;
		c.upgraded +=
		    node->store->kind == REPMGR && node->store->term > 0;
		c.has_move |= node->store->kind == KURRENTDB ||
			      node->move != PB__NODE_STATUS__MOVE__NONE;
		c.logs +=
		    node->store->kind == KURRENTDB && node->votes &&
		    has_same_lineage(node->store, cluster_view_self(s)->store);
	}
	return c;
}

/* The nodes that count towards a majority. */
static size_t
count_witnesses(const struct census *c)
{
	if (c->has_repmgr)
		return c->upgraded;
	return c->has_move ? c->logs : c->voters;
}

bool
bootstrap_has_log_quorum(
    const struct cluster_view *s, const struct conf_cluster *conf)
{
	return take_census(s, conf).logs > conf->size / 2;
}

bool
bootstrap_hears_of_move(
    const struct cluster_view *s, const struct conf_cluster *conf)
{
	const Pb__NodeStatus *node;
	const Pb__StoreVersion *v;
	size_t i;

	for (i = 0; i < s->nheard; i++) {
		node = s->nodes[i].status;
		v = node->cluster != NULL ? node->cluster->origin : node->store;
		if (v->kind == KURRENTDB && is_expected(node, conf))
			return true;
	}
	return false;
}

/*
 * A node that knows of events gives no vote to an empty cluster, which is about
 * to be given up.
 */
static int
rate_leader(const struct cluster_view *s, const Pb__NodeStatus *node)
{
	const Pb__NodeStatus *self = cluster_view_self(s);
	const bool is_own = self->was_member && node->is_leader &&
			    self->wants == node->cluster->id;

	if (!node->is_leader)
		return 0;
	if (!has_data(node) && !node->cluster->is_rebuilt && !is_own &&
	    is_blank(self->store) &&
	    (self->awaits_data || bootstrap_hears_of_data(s)))
		return 0;
	if (cluster_view_member(node->cluster, self->id) != NULL)
		return 3;
	return bootstrap_may_replace(self->store, node->cluster) ? 2 : 1;
}

static const Pb__NodeStatus *
choose_leader(const struct cluster_view *s)
{
	const Pb__NodeStatus *best = NULL, *node;
	int rate, best_rate = 0;
	size_t i;

	for (i = 1; i < s->nheard; i++) {
		rate = rate_leader(s, node = s->nodes[i].status);
		if (rate > best_rate || (rate == best_rate && best != NULL &&
					    node->term > best->term)) {
			best = node;
			best_rate = rate;
		}
	}
	return best;
}

enum bootstrap_step
bootstrap_decide(const struct cluster_view *s, const struct conf_cluster *conf,
    const Pb__NodeStatus **leader)
{
	const Pb__NodeStatus *self = cluster_view_self(s);
	const struct census c = take_census(s, conf);
	const bool has_all = c.nodes >= conf->size;

	if ((*leader = choose_leader(s)) != NULL) {
		if (!bootstrap_may_replace(self->store, (*leader)->cluster))
			return BOOTSTRAP_OWN_EVENTS;
		return cluster_view_member((*leader)->cluster, self->id) != NULL
			   ? BOOTSTRAP_JOIN
			   : BOOTSTRAP_NOT_ADMITTED;
	}
	if (c.has_cluster)
		return BOOTSTRAP_NO_LEADER;
	if (c.awaits_data && !bootstrap_hears_of_data(s))
		return BOOTSTRAP_NO_DATA;
	if (!has_all && count_witnesses(&c) <= conf->size / 2)
		return BOOTSTRAP_TOO_FEW;
	if (bootstrap_best(s) != self)
		return BOOTSTRAP_NOT_BEST;
	return has_all ? BOOTSTRAP_NOW : BOOTSTRAP_SOON;
}

bool
bootstrap_has_lost_all(
    const struct cluster_view *s, const struct conf_cluster *conf)
{
	size_t i;

	for (i = 0; i < s->nheard; i++)
		if (s->nodes[i].status->cluster != NULL)
			return false;
	return take_census(s, conf).nodes >= conf->size &&
	       !bootstrap_hears_of_data(s);
}

const Pb__NodeStatus *
bootstrap_find_rewound(const struct cluster_view *s)
{
	size_t i;

	for (i = 1; i < s->nheard; i++)
		if (s->nodes[i].status->is_rewound)
			return s->nodes[i].status;
	return NULL;
}

unsigned int
bootstrap_voters_needed(
    const struct cluster_view *s, const struct conf_cluster *conf)
{
	const struct census c = take_census(s, conf);
	const size_t voters = c.nodes >= conf->size && c.voters < conf->size
				  ? c.voters
				  : conf->size;

	return (unsigned int)(voters / 2 + 1);
}

/* Of two clusters that both could go, the same one wins for both. */
static bool
prevails(const Pb__NodeStatus *leader, const Pb__Cluster *ours)
{
	const Pb__Cluster *theirs = leader->cluster;
	const int by_store = bootstrap_compare(theirs->origin, ours->origin);

	if (!bootstrap_may_replace(ours->origin, theirs))
		return false;
	if (is_blank(ours->origin) && !leader->is_untouched)
		return true;
	if ((theirs->voters_needed == 0) != (ours->voters_needed == 0))
		return theirs->voters_needed == 0;
	return by_store != 0 ? by_store > 0 : theirs->id < ours->id;
}

static bool
is_fellow(const struct cluster_view *s, const Pb__NodeStatus *node)
{
	return node->cluster != NULL &&
	       node->cluster->id == cluster_view_self(s)->cluster->id;
}

/* This node's own tables may lag. */
static bool
is_unused(const struct cluster_view *s)
{
	const Pb__Cluster *ours = cluster_view_self(s)->cluster;
	const Pb__NodeStatus *node;
	size_t i;

	for (i = 0; i < s->nheard; i++) {
		node = s->nodes[i].status;
		if (has_data(node) && is_of_cluster(node->store, ours->id))
			return false;
	}
	return is_blank(ours->origin) && cluster_view_self(s)->is_untouched;
}

const Pb__NodeStatus *
bootstrap_find_rival(
    const struct cluster_view *s, const struct conf_cluster *conf)
{
	const Pb__NodeStatus *self = cluster_view_self(s), *node;
	const bool is_empty = self->is_untouched && is_unused(s);
	size_t i;

	if (self->cluster->voters_needed == 0 && !is_empty)
		return NULL;
	for (i = 1; i < s->nheard; i++) {
		node = s->nodes[i].status;
		if (!is_expected(node, conf) || is_fellow(s, node))
			continue;
		if ((is_empty && has_data(node)) ||
		    (node->is_leader && prevails(node, self->cluster)))
			return node;
	}
	return NULL;
}

const Pb__NodeStatus *
bootstrap_find_successor(const struct cluster_view *s)
{
	const Pb__Cluster *ours = cluster_view_self(s)->cluster, *theirs;
	size_t i;

	for (i = 1; i < s->nheard; i++)
		if ((theirs = s->nodes[i].status->cluster) != NULL &&
		    theirs->id != ours->id && theirs->voters_needed == 0 &&
		    bootstrap_descends_from(theirs, ours->id))
			return s->nodes[i].status;
	return NULL;
}

const Pb__NodeStatus *
bootstrap_find_replacement(const struct cluster_view *s)
{
	const Pb__Cluster *theirs;
	size_t i;

	for (i = 1; i < s->nheard; i++)
		if ((theirs = s->nodes[i].status->cluster) != NULL &&
		    theirs->replaces != 0 &&
		    is_of_cluster(
			cluster_view_self(s)->store, theirs->replaces))
			return s->nodes[i].status;
	return NULL;
}

const Pb__NodeStatus *
bootstrap_find_other_cluster(const struct cluster_view *s)
{
	const Pb__NodeStatus *best = NULL, *node;
	size_t i;

	for (i = 1; i < s->nheard; i++) {
		node = s->nodes[i].status;
		if (node->cluster != NULL &&
		    !is_of_cluster(
			cluster_view_self(s)->store, node->cluster->id) &&
		    (best == NULL || node->role > best->role))
			best = node;
	}
	return best;
}

const Pb__NodeStatus *
bootstrap_find_fork(const struct cluster_view *s)
{
	const Pb__NodeStatus *self = cluster_view_self(s), *node;
	size_t i;

	for (i = 1; self->cluster != NULL && i < s->nheard; i++) {
		node = s->nodes[i].status;
		if (node->role != ROLE_MASTER || !is_fellow(s, node))
			continue;
		if (self->role == ROLE_MASTER ||
		    (cluster_view_member(node->cluster, self->id) == NULL &&
			node->cluster->members_index <
			    self->cluster->members_index))
			return node;
	}
	return NULL;
}
