#include "config.h"

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/membership/node_status.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/consensus.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "store/bdb/disk_space.h"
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

static void
list_seeds(Pb__NodeStatus *s, const struct conf_cluster *conf)
{
	size_t i;

	s->lists_nodes = conf->nseeds == 0;
	for (i = 0; i < conf->nseeds; i++)
		s->seeds[s->n_seeds++] = conf->seeds[i];
	for (i = 0; conf->nseeds == 0 && i < conf->nnodes; i++)
		if (i != conf->self)
			s->seeds[s->n_seeds++] = conf->nodes[i].listen;
}

void
node_status_announce(Pb__NodeStatus s, const struct cluster_node *node,
    const struct join *j, const struct cluster_view *view)
{
	char *seeds[CONF_MAX_NODES];
	struct shared_settings settings = node->settings;
	Pb__StoreVersion store = s.store != NULL ? *s.store : j->store;
	char *known[CLUSTER_MAX_NODES], id[BOOTSTRAP_ID_SIZE];
	struct role_view role;

	role_look(store_role(node->store), &role);
	describe_settings(&s, node->conf);
	s.id = j->state.id;
	s.release = RELEASE_CURRENT;
	s.settings = settings.digests;
	s.n_settings = settings.n;
	s.priority = node->priority;
	s.seeds = seeds;
	list_seeds(&s, node->conf->cluster);
	s.known = known;
	for (; s.n_known + 1 < view->nheard; s.n_known++)
		known[s.n_known] = view->nodes[s.n_known + 1].status->listen;
	s.store = &store;
	s.is_disk_full = disk_space_is_full_for_member(j->env);
	s.is_in_reserve = disk_space_is_in_reserve(j->env);
	s.role = role.kind;
	s.is_untouched = j->row.is_pristine;
	s.position = j->row.position;
	s.skipped = (int64_t)j->row.skipped;
	s.drops_log = cluster_node_drops_log(node);
	if (node->consensus == NULL) {
		s.was_member = join_was_member(j);
		s.awaits_data = j->state.cluster == JOIN_ANY_DATA;
		if (s.wants == 0 && s.was_member)
			s.wants = j->state.cluster;
		s.move = migrated_store_stage(j->dir);
	} else {
		s.cluster = j->row.cluster;
		describe_member(&s, node->consensus, id);
	}
	peers_announce(node->peers, &s);
}
