#include "config.h"

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/membership/own_status.h"
#include "cluster-agent/membership/peers.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "store/process/role.h"
#include "store/process/store.h"

static void
describe_settings(Pb__NodeStatus *s, const struct conf *conf)
{
	const struct conf_node *self =
	    &conf->cluster->nodes[conf->cluster->self];

	s->listen = self->listen;
	s->url = self->url;
	if (self->tcp_host != NULL)
		s->tcp_host = self->tcp_host;
	s->tcp_port =
	    self->tcp_port == CONF_AS_HERE ? conf->tcp_port : self->tcp_port;
	s->secure_tcp_port = self->secure_tcp_port == CONF_AS_HERE
				 ? conf->secure_tcp_port
				 : self->secure_tcp_port;
	s->votes = conf->cluster->votes;
	s->order = (uint32_t)conf->cluster->self;
}

/* A member's store ranks by the end of its log, as in an election. */
static void
describe_member(Pb__NodeStatus *s, struct consensus *consensus, char *id)
{
	const struct consensus_status v = consensus_status(consensus);

	s->is_leader = v.is_leader;
	s->term = v.term;
	s->applied = v.applied;
	s->is_caught_up = v.is_caught_up;
	bootstrap_print_id(id, s->cluster->id);
	pb__store_version__init(s->store);
	s->store->kind = PB__STORE_VERSION__KIND__RAFT;
	s->store->id = id;
	s->store->term = v.last.term;
	s->store->commit = v.last.index;
}

void
own_status_announce(const struct cluster_node *node, const struct join *j,
    const struct cluster_view *view, bool is_disk_full)
{
	Pb__NodeStatus s = PB__NODE_STATUS__INIT;
	Pb__StoreVersion store = j->store;
	char *known[CLUSTER_MAX_NODES], id[BOOTSTRAP_ID_SIZE];
	struct role_view role;

	role_look(store_role(node->store), &role);
	describe_settings(&s, node->conf);
	s.id = j->state.id;
	s.priority = node->priority;
	s.known = known;
	for (; s.n_known + 1 < view->nheard; s.n_known++)
		known[s.n_known] = view->nodes[s.n_known + 1].status->listen;
	s.store = &store;
	s.is_disk_full = is_disk_full;
	s.role = role.kind;
	s.is_untouched = j->row.is_pristine;
	s.position = j->row.position;
	s.skipped = (int64_t)j->row.skipped;
	s.purged = node->purged;
	s.drops_log = cluster_node_drops_log(node);
	if (node->consensus == NULL) {
		s.was_member = j->state.cluster != 0;
		s.move = migrated_store_stage(j->dir);
	} else {
		s.cluster = j->row.cluster;
		describe_member(&s, node->consensus, id);
	}
	peers_announce(node->peers, &s);
}

/* Whether a node is a voter of the cluster that could be master. */
static bool
could_lead(const Pb__NodeStatus *node, const Pb__Cluster *c)
{
	const Pb__ClusterMember *m = cluster_view_member(c, node->id);

	return m != NULL && m->is_voter && node->cluster != NULL &&
	       node->is_caught_up && !node->is_disk_full && node->votes;
}

struct consensus_advice
own_status_advice(const struct cluster_view *s)
{
	const Pb__NodeStatus *self = cluster_view_self(s), *node;
	struct consensus_advice a = {.is_disk_full = self->is_disk_full};
	size_t i, at;

	for (i = 1; i < s->nheard; i++) {
		if (!could_lead(node = s->nodes[i].status, self->cluster))
			continue;
		/* The leader is the one that an election would replace. */
		if (node->priority > self->priority && !node->is_leader)
			a.is_outranked = true;
		for (at = a.nsuccessors++;
		     at > 0 &&
		     cluster_view_find(s, a.successors[at - 1])->priority <
			 node->priority;
		     at--)
			a.successors[at] = a.successors[at - 1];
		a.successors[at] = node->id;
	}
	return a;
}
