#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "cluster-agent/membership/affiliation.h"
#include "cluster-agent/membership/bootstrap.h"

#define BEST_FIT  2
#define CHOOSE_MS 2000

uint64_t
affiliation_of(const Pb__NodeStatus *node)
{
	return node->cluster != NULL ? node->cluster->id : node->wants;
}

bool
affiliation_has_seed(const Pb__NodeStatus *node, const char *address)
{
	size_t i;

	for (i = 0; i < node->n_seeds; i++)
		if (strcmp(node->seeds[i], address) == 0)
			return true;
	return false;
}

/* Whether they were set up to be one cluster.  Older releases do not say. */
static bool
share_settings(const Pb__NodeStatus *self, const Pb__NodeStatus *node)
{
	size_t i;

	for (i = 0; i < self->n_seeds; i++)
		if (affiliation_has_seed(node, self->seeds[i]))
			return true;
	return node->state == 0 ||
	       (affiliation_has_seed(self, node->listen) &&
		   affiliation_has_seed(node, self->listen));
}

/* The seed itself may be down. */
static bool
is_behind_seed(const Pb__NodeStatus *self, const struct known_node *node)
{
	const Pb__Cluster *c = node->status->cluster;
	size_t i;

	for (i = 0; c != NULL && i < c->n_members; i++)
		if (strcmp(c->members[i]->listen, self->listen) != 0 &&
		    affiliation_has_seed(self, c->members[i]->listen))
			return true;
	return node->is_seed ||
	       affiliation_has_seed(self, node->status->listen);
}

static bool
has_admitted(const Pb__NodeStatus *member, const Pb__NodeStatus *node)
{
	return member->cluster != NULL &&
	       cluster_view_member(member->cluster, node->id) != NULL;
}

/* Whether a node's cluster was made, by command, to take the other's place. */
static bool
succeeds(const Pb__NodeStatus *node, const Pb__NodeStatus *other)
{
	const Pb__Cluster *c = node->cluster;
	const uint64_t id = affiliation_of(other);

	return c != NULL && id != 0 &&
	       (c->replaces == id || (c->is_rebuilt && !c->is_restored &&
					 bootstrap_descends_from(c, id)));
}

/* How well a cluster fits a node that has none: from 0 to BEST_FIT. */
static int
rate_cluster(const struct cluster_view *s, uint64_t cluster)
{
	const Pb__NodeStatus *self = cluster_view_self(s);
	bool is_seeded = false, is_alike = false;
	const struct known_node *node;

	for (node = s->nodes + 1; node < s->nodes + s->nheard; node++) {
		if (affiliation_of(node->status) != cluster)
			continue;
		if (has_admitted(node->status, self))
			return BEST_FIT;
		is_seeded |= is_behind_seed(self, node);
		is_alike |= share_settings(self, node->status);
	}
	return is_seeded + is_alike;
}

/* For a node that is or was in a cluster. */
static bool
is_related(const Pb__NodeStatus *self, const struct known_node *known)
{
	const Pb__NodeStatus *node = known->status;

	return share_settings(self, node) || has_admitted(self, node) ||
	       has_admitted(node, self) || succeeds(self, node) ||
	       (succeeds(node, self) && is_behind_seed(self, known));
}

/* Such a node can only wait to be found. */
static bool
is_its_only_seed(const struct cluster_view *s)
{
	size_t i;

	for (i = 1; i < s->n; i++)
		if (s->nodes[i].is_seed)
			return false;
	return s->nodes[0].is_seed && cluster_view_self(s)->n_seeds == 1;
}

static bool
is_foreign(const struct cluster_view *s, const struct known_node *node)
{
	const Pb__NodeStatus *self = cluster_view_self(s);
	const uint64_t cluster = affiliation_of(node->status);
	int best;
	size_t i;

	if (cluster == 0)
		return false;
	if (self->cluster != NULL || self->was_member)
		return cluster != affiliation_of(self) &&
		       !is_related(self, node);
	best = is_its_only_seed(s) ? 0 : 1;
	for (i = 1; i < s->nheard; i++)
		if (s->nodes[i].status->cluster != NULL)
			best = MAX(best,
			    rate_cluster(s, s->nodes[i].status->cluster->id));
	return rate_cluster(s, cluster) < best;
}

void
affiliation_filter(struct cluster_view *s)
{
	bool leaves[CLUSTER_MAX_NODES + 1];
	size_t i, n = 0;

	for (i = 0; i < s->n; i++)
		leaves[i] =
		    i > 0 && i < s->nheard && is_foreign(s, &s->nodes[i]);
	for (i = 0; i < s->n; i++)
		if (leaves[i])
			s->foreign[s->nforeign++] = s->nodes[i].status;
		else
			s->nodes[n++] = s->nodes[i];
	s->nheard -= s->n - n;
	s->n = n;
}

bool
affiliation_may_choose(const struct cluster_view *s, uint64_t cluster)
{
	return s->uptime_ms >= CHOOSE_MS ||
	       rate_cluster(s, cluster) == BEST_FIT;
}

/* A member may have moved to an address that another one had. */
static bool
is_at_recorded_address(const Pb__NodeStatus *node)
{
	const Pb__ClusterMember *m =
	    cluster_view_member(node->cluster, node->id);

	return m != NULL && strcmp(m->listen, node->listen) == 0;
}

bool
affiliation_is_cloned_cluster(
    const Pb__NodeStatus *self, const Pb__NodeStatus *node)
{
	const Pb__Cluster *ours = self->cluster, *theirs = node->cluster;

	return ours != NULL && theirs != NULL && ours->id == theirs->id &&
	       is_at_recorded_address(self) &&
	       cluster_view_member_at(ours, node->listen) == NULL &&
	       is_at_recorded_address(node) &&
	       cluster_view_member_at(theirs, self->listen) == NULL &&
	       !share_settings(self, node);
}
