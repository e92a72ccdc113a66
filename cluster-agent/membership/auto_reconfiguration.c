#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/affiliation.h"
#include "cluster-agent/membership/auto_reconfiguration.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/raft/consensus.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"

static size_t
count_voters(const Pb__Cluster *c, bool counts_future)
{
	size_t i, n = 0;

	for (i = 0; i < c->n_members; i++)
		n += c->members[i]->is_voter ||
		     (counts_future && c->members[i]->may_vote);
	return n;
}

bool
reconfiguration_is_full(const Pb__Cluster *c)
{
	return count_voters(c, false) >= CONF_MAX_NODES;
}

struct member_change
reconfiguration_add(const Pb__NodeStatus *node, bool may_vote)
{
	struct member_change change = {.member = PB__CLUSTER_MEMBER__INIT};

	change.member.id = node->id;
	change.member.listen = node->listen;
	change.member.may_vote = may_vote;
	return change;
}

static bool
plan_removal(const struct cluster_view *s, const struct conf_cluster *conf,
    struct member_change *change)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	const Pb__NodeStatus *there =
	    cluster_view_find_at(s, change->member.listen);
	const Pb__ClusterMember *heir =
	    there == NULL ? NULL : cluster_view_member(c, there->id);

	change->is_removed = true;
	if (heir == NULL || (conf->seeds_are_http &&
				!heir->may_vote != !change->member.may_vote))
		return false;
	return strcmp(heir->listen, there->listen) == 0 &&
	       cluster_view_has_majority(s, c, change->member.id);
}

static bool
plan_member(const struct cluster_view *s, const struct conf_cluster *conf,
    const Pb__ClusterMember *m, struct member_change *change)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	const Pb__NodeStatus *node = cluster_view_find(s, m->id);
	const Pb__ClusterMember *former;

	*change = (struct member_change){.member = *m};
	if (node == NULL)
		return plan_removal(s, conf, change);
	former = cluster_view_member_at(c, node->listen);
	/* A silent member at the same address may be on the move as well. */
	if (node->cluster != NULL && strcmp(node->listen, m->listen) != 0 &&
	    (former == NULL || cluster_view_find(s, former->id) != NULL)) {
		change->member.listen = node->listen;
		return true;
	}
	change->member.is_voter = m->may_vote && node->votes;
	if (m->is_voter)
		return !change->member.is_voter &&
		       cluster_view_has_majority(s, c, m->id);
	return change->member.is_voter && node->is_caught_up &&
	       !node->is_disk_full && !reconfiguration_is_full(c);
}

static bool
is_gone(const struct cluster_view *s, const Pb__ClusterMember *m)
{
	return cluster_view_silence_ms(s, m->id) >= RECONFIGURATION_GONE_MS;
}

static size_t
count_gone(const struct cluster_view *s, bool may_vote)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	size_t i, n = 0;

	for (i = 0; i < c->n_members; i++)
		n += !c->members[i]->may_vote == !may_vote &&
		     is_gone(s, c->members[i]);
	return n;
}

/* Whether a member of the node's kind is gone, and not yet being replaced. */
static bool
can_replace_gone(const struct cluster_view *s, const struct conf_cluster *conf,
    const Pb__NodeStatus *node)
{
	const size_t voters = count_voters(cluster_view_self(s)->cluster, true);
	const size_t gone = count_gone(s, node->votes);

	return conf->seeds_are_http && gone > 0 &&
	       (!node->votes || voters - gone < conf->size);
}

/* The member that a new node replaces because it has its address, or NULL. */
static const Pb__ClusterMember *
find_predecessor(const struct cluster_view *s, const struct conf_cluster *conf,
    const Pb__NodeStatus *node)
{
	const Pb__ClusterMember *m =
	    cluster_view_member_at(cluster_view_self(s)->cluster, node->listen);

	if (m == NULL || !conf->seeds_are_http)
		return m;
	return !m->may_vote == !node->votes &&
		       cluster_view_find(s, m->id) == NULL
		   ? m
		   : NULL;
}

static bool
hears_all_voters(const struct cluster_view *s)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	size_t i;

	for (i = 0; i < c->n_members; i++)
		if (c->members[i]->may_vote &&
		    cluster_view_find(s, c->members[i]->id) == NULL)
			return false;
	return true;
}

static bool
plan_admission(const struct cluster_view *s, const struct conf_cluster *conf,
    const Pb__NodeStatus *node, struct member_change *change)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	const Pb__ClusterMember *former = find_predecessor(s, conf, node);

	if (cluster_view_member(c, node->id) != NULL ||
	    (node->state != 0 && affiliation_of(node) != c->id) ||
	    c->n_members == CLUSTER_MAX_MEMBERS ||
	    !bootstrap_may_replace(node->store, c))
		return false;
	*change = reconfiguration_add(node, conf->nseeds == 0 || node->votes);
	/* It may have been replaced because it was late, in another's stead. */
	if (node->cluster != NULL)
		return node->cluster->id == c->id &&
		       can_replace_gone(s, conf, node);
	if (former != NULL) {
		change->member.may_vote = former->may_vote;
		return true;
	}
	if (conf->nseeds == 0)
		return conf_cluster_find(conf, node->listen) != NULL;
	if (!node->votes || count_voters(c, true) < conf->size ||
	    can_replace_gone(s, conf, node))
		return true;
	/* While a voter is silent, this node may be its replacement. */
	change->member.may_vote = false;
	return conf->admits_surplus && hears_all_voters(s);
}

static bool
has_voter_to_be(const struct cluster_view *s)
{
	const Pb__ClusterMember *m;
	const Pb__NodeStatus *node;
	size_t i;

	for (i = 1; i < s->nheard; i++) {
		node = s->nodes[i].status;
		m = cluster_view_member(
		    cluster_view_self(s)->cluster, node->id);
		if (m != NULL && m->may_vote && !m->is_voter && node->votes &&
		    node->is_caught_up && !node->is_disk_full)
			return true;
	}
	return false;
}

/* A member that is gone makes way for its replacement, or frees a full list. */
static bool
plan_eviction(const struct cluster_view *s, const struct conf_cluster *conf,
    const Pb__ClusterMember *m, struct member_change *change)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;

	if (!conf->seeds_are_http || !is_gone(s, m) ||
	    !cluster_view_has_majority(s, c, m->id))
		return false;
	*change = (struct member_change){.member = *m, .is_removed = true};
	if (!m->is_voter && c->n_members == CLUSTER_MAX_MEMBERS)
		return true;
	return m->may_vote && count_voters(c, true) > conf->size &&
	       has_voter_to_be(s);
}

bool
reconfiguration_plan(const struct cluster_view *s,
    const struct conf_cluster *conf, struct member_change *change)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	size_t i;

	for (i = 1; i < s->nheard; i++)
		if (plan_admission(s, conf, s->nodes[i].status, change))
			return true;
	for (i = 0; i < c->n_members; i++)
		if (plan_eviction(s, conf, c->members[i], change))
			return true;
	for (i = 0; i < c->n_members; i++)
		if (plan_member(s, conf, c->members[i], change))
			return true;
	return false;
}

static const char *
describe_change(const Pb__Cluster *c, const struct member_change *change)
{
	const Pb__ClusterMember *now =
	    cluster_view_member(c, change->member.id);

	if (change->is_removed)
		return "removing";
	if (now == NULL)
		return "adding";
	if (!now->is_voter == !change->member.is_voter)
		return "updating";
	return now->is_voter ? "taking the vote from" : "giving a vote to";
}

bool
reconfiguration_begin(struct cluster_node *node, const struct cluster_view *s,
    const struct member_change *change)
{
	const Pb__NodeStatus *self = cluster_view_self(s);
	const Pb__ClusterMember *m = &change->member;

	if (m->id == self->id && (change->is_removed || !m->is_voter)) {
		consensus_resign(node->consensus);
		return false;
	}
	if (consensus_change_member(node->consensus,
		self->cluster->members_index, m, change->is_removed) != ERR_OK)
		return false;
	log_info("cluster", "%s the member %016" PRIx64 " at %s",
	    describe_change(self->cluster, change), m->id, m->listen);
	if (node->conf->audit)
		audit_spool_add(node->conf->data, "MemberChanged",
		    slice_str(AUDIT_NODE),
		    json_pack("{ss sb sb}", "member", m->listen, "removed",
			change->is_removed, "votes",
			m->is_voter && !change->is_removed));
	return true;
}
