#include "config.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/cluster_node.h"
#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/master_file.h"
#include "cluster-agent/membership/auto_reconfiguration.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/coordinator.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/membership/store_copy.h"
#include "cluster-agent/raft/applier.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/log.h"
#include "lib/thread_loop.h"
#include "store/bdb/disk_space.h"
#include "store/process/custody.h"
#include "store/process/ipc/channel.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define POLL_MS       25
#define TRIM_MS       100   /* between two trims of the Raft log */
#define MAJORITY_MS   2000  /* for the rest, before a majority bootstraps */
#define ALL_LOGS_MS   10000 /* the same, before a majority begins a move */
#define LEADERLESS_MS 2000  /* then a node that lags serves reads anyway */
#define COMPLAIN_MS   1000  /* a reason to wait that lasts so long is logged */
#define COPY_RETRY_MS 1000
#define DUPLICATE_MS  2000
#define UNFORMED_MS   10000       /* without a leader, before the first write */
#define SPARE_BYTES   (256 << 20) /* free, to keep the log for a copy */
#define DIAL_MS       4000
#define FILE_RETRY_MS 1000
#define AWAY_MS       10000 /* of silence, then a purge keeps no entry for it */
#define LAGGING_MS    60000 /* that a purge waits for members that are heard */
#define REPLY_MS      100   /* for the command that asked for a rebuild */

struct coordinator {
	struct cluster_node *node;
	const struct conf_cluster *conf;
	struct custody *custody;
	struct loop loop, trimmer;
	_Atomic uint64_t needed; /* the first entry that a member may lack */
	_Atomic uint64_t needed_nearby; /* the same, of those not away */

	struct join join;
	struct cluster_view view;
	int64_t polled_ms;
	enum bootstrap_step step;
	int64_t step_ms; /* since when it is the same */
	bool has_complained, has_admitted, is_removed;
	int64_t started_ms, member_ms, led_ms, copy_due_ms;
	uint64_t applied_before_copy;
	struct role_view written; /* in the master file */
	int64_t file_due_ms;      /* 0: that is written */
};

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

/* Send this node's status; the view is that of the previous poll. */
static void
announce_status(const struct cluster_node *node, const struct join *j,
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

/* For a member: all of the advice but whether it serves. */
static struct consensus_advice
make_advice(const struct cluster_view *s)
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

static enum err
refresh_view(struct coordinator *c)
{
	struct join *j = &c->join;
	enum err e = ERR_OK;

	atomic_fetch_add(&c->node->polls, 1);
	c->polled_ms = clock_mono_ms();
	if (c->node->consensus != NULL)
		e = txn_run_once(j->env, TXN_READ, cluster_row_read, &j->row);
	if (e != ERR_OK)
		return e;
	c->node->id = j->state.id;
	c->node->cluster_id = c->node->consensus == NULL ? 0 : j->state.cluster;
	announce_status(c->node, j, &c->view, disk_space_is_low(j->env));
	cluster_view_fini(&c->view);
	peers_view(c->node->peers, &c->view);
	return ERR_OK;
}

static void
write_master_file(struct coordinator *c)
{
	const int64_t now = clock_mono_ms();
	struct role_view role;

	role_look(store_role(c->node->store), &role);
	if (role.kind != c->written.kind ||
	    strcmp(role.url, c->written.url) != 0) {
		log_info("cluster", "%s, master: %s", role_text(role.kind),
		    role.url[0] == '\0' ? "unknown" : role.url);
		c->written = role;
		c->file_due_ms = now;
	}
	if (c->file_due_ms != 0 && now >= c->file_due_ms)
		c->file_due_ms = master_file_write(
				     c->join.dir, role.kind, role.url) == ERR_OK
				     ? 0
				     : now + FILE_RETRY_MS;
}

/* A store_copy_proceed_f.  A member may get its entries from a new leader. */
static bool
keep_copying(void *arg)
{
	struct coordinator *c = arg;
	struct consensus *consensus = c->node->consensus;

	if (clock_mono_ms() - c->polled_ms < POLL_MS)
		return true;
	write_master_file(c);
	return loop_sleep(&c->loop, 0) && refresh_view(c) == ERR_OK &&
	       (consensus == NULL || consensus_status(consensus).applied ==
					 c->applied_before_copy);
}

/* ERR_RECOVERY: the copy is there, and the agent has to restart. */
static enum err
fetch_store(struct coordinator *c, const Pb__NodeStatus *leader)
{
	struct channel channel;
	enum err e;

	if (leader == NULL || clock_mono_ms() < c->copy_due_ms)
		return ERR_OK;
	if ((e = peers_dial(c->node->peers, leader->id, &channel,
		 clock_mono_ms() + DIAL_MS)) != ERR_OK)
		return ERR_OK;
	log_info("copy", "copying the store from %s", leader->listen);
	e = store_copy_fetch(c->join.dir, &channel, keep_copying, c);
	channel_close(&channel);
	c->copy_due_ms = clock_mono_ms() + COPY_RETRY_MS;
	return e == ERR_OK ? ERR_RECOVERY : ERR_OK;
}

static void
explain_wait(const struct coordinator *c, const Pb__NodeStatus *leader)
{
	const char *dir = c->join.dir;

	if (c->step == BOOTSTRAP_OWN_EVENTS &&
	    c->join.store.kind == PB__STORE_VERSION__KIND__KURRENTDB)
		log_error("cluster",
		    "KurrentDB's log beside %s holds events that the cluster "
		    "at "
		    "%s may not have, so this node does not join. To join "
		    "without them, start it on an empty volume; to move in "
		    "again, stop all nodes, rename that folder on each, and "
		    "start them together",
		    dir, leader->listen);
	else if (c->step == BOOTSTRAP_OWN_EVENTS)
		log_error("cluster",
		    "%s holds events that the cluster at %s may not have, so "
		    "this node does not join, and changes nothing; to join, "
		    "stop it, run `mv %s %s.old`, and start it again; to save "
		    "the events, run the old folder without a \"cluster\" "
		    "section and use `rillctl export`",
		    dir, leader->listen, dir, dir);
	else if (c->step == BOOTSTRAP_NOT_ADMITTED)
		log_info("cluster",
		    "waiting to be admitted; on a member such as %s, run "
		    "`rillctl add-node %s`, or `rillctl replace-node OLD %s` "
		    "if this node replaces one",
		    leader->listen, c->join.listen, c->join.listen);
	else if (c->step == BOOTSTRAP_NO_LEADER)
		log_info("cluster",
		    "waiting for the cluster to elect a master; if most of its "
		    "nodes are lost for good, run `rillctl rebuild-cluster`");
	else if (c->join.store.kind == PB__STORE_VERSION__KIND__REPMGR)
		log_info("cluster", "waiting for the other nodes: a majority "
				    "must be upgraded before this one serves");
	else if (!move_state_has(dir, MOVE_UNREADY))
		log_info("cluster", "waiting for the other nodes");
	else if (c->step == BOOTSTRAP_NOT_BEST)
		log_info("cluster", "waiting for the node at %s to move in",
		    bootstrap_best(&c->view)->listen);
	else
		log_info("cluster",
		    "waiting for the other nodes: a move needs a majority "
		    "that has KurrentDB's data, or else all nodes");
}

/* ERR_RECOVERY: the move is done, and the agent has to restart. */
static enum err
bootstrap_cluster(struct coordinator *c)
{
	struct join *j = &c->join;
	enum err e;

	if (!move_state_has(j->dir, MOVE_PENDING)) {
		j->store.has_quorum =
		    bootstrap_has_log_quorum(&c->view, c->conf);
		return join_bootstrap(
		    j, bootstrap_voters_needed(&c->view, c->conf));
	}
	if (move_state_has(j->dir, MOVE_STAGED))
		return (e = migrated_store_adopt(j->dir)) == ERR_OK
			   ? ERR_RECOVERY
			   : e;
	if (c->step == BOOTSTRAP_SOON &&
	    clock_mono_ms() - c->step_ms < ALL_LOGS_MS)
		return ERR_OK;
	return migrated_store_flag(j->dir, MOVE_CHOSEN, true);
}

/*
 * An empty node remembers that there is data to wait for, in case its source
 * restarts.  A source keeps copying while others restart.
 */
static enum err
follow_move(struct coordinator *c)
{
	const struct join *j = &c->join;

	if (j->store.kind == PB__STORE_VERSION__KIND__UNTOUCHED &&
	    bootstrap_hears_of_move(&c->view, c->conf))
		return migrated_store_flag(j->dir, MOVE_UNREADY, true);
	if (c->step == BOOTSTRAP_NOT_BEST || c->step == BOOTSTRAP_JOIN)
		return migrated_store_flag(j->dir, MOVE_CHOSEN, false);
	return ERR_OK;
}

static void
warn_of_tail(const Pb__StoreVersion *own, const Pb__StoreVersion *origin)
{
	if (own->kind == PB__STORE_VERSION__KIND__KURRENTDB &&
	    (own->position > origin->position || own->term > origin->term))
		log_warn("cluster",
		    "KurrentDB's log here ends at %" PRIu64
		    ", and the one that "
		    "was moved in at %" PRIu64 "; what only this node has "
		    "never reached a majority, and stays in its chunks",
		    own->position, origin->position);
}

/* One poll by a node that is no member. */
static enum err
poll_as_nonmember(struct coordinator *c)
{
	struct join *j = &c->join;
	const Pb__NodeStatus *leader;
	const enum bootstrap_step step =
	    bootstrap_decide(&c->view, c->conf, &leader);
	const int64_t now = clock_mono_ms();
	enum err e;

	if (atomic_exchange(&c->node->wants_rebuild, false) &&
	    !move_state_has(j->dir, MOVE_PENDING))
		return join_bootstrap(j, 0);
	if (step != c->step) {
		c->step = step;
		c->step_ms = now;
		c->has_complained = false;
		if (step == BOOTSTRAP_JOIN)
			warn_of_tail(&j->store, leader->cluster->origin);
	}
	if ((e = follow_move(c)) != ERR_OK)
		return e;
	if (step == BOOTSTRAP_NOW ||
	    (step == BOOTSTRAP_SOON && now - c->step_ms >= MAJORITY_MS))
		return bootstrap_cluster(c);
	if (step == BOOTSTRAP_JOIN && !join_needs_copy(j, leader->cluster))
		return join_cluster(j, leader->cluster);
	/* A pristine cluster may yet be given up for another node's store. */
	if ((step == BOOTSTRAP_JOIN || step == BOOTSTRAP_NOT_ADMITTED) &&
	    !leader->is_untouched &&
	    (e = join_expect(j, leader->cluster)) != ERR_OK)
		return e;
	if (step == BOOTSTRAP_JOIN)
		return fetch_store(c, leader);
	if (!c->has_complained && now - c->step_ms >= COMPLAIN_MS) {
		explain_wait(c, leader);
		c->has_complained = true;
	}
	return ERR_OK;
}

/* A consensus_flush_f. */
static bool
flush_tables(void *env)
{
	return env_flush(env) == ERR_OK;
}

/* The entries behind a copy are kept until its node has caught up. */
static uint64_t
index_behind_copy(struct coordinator *c)
{
	struct cluster_node *node = c->node;

	if (c->needed > node->copied_index)
		node->copy_kept_ms = 0;
	return clock_mono_ms() < node->copy_kept_ms &&
		       disk_space_has(c->join.env, SPARE_BYTES)
		   ? node->copied_index
		   : UINT64_MAX;
}

/* A purge waits only so long; a node that still lags must fetch a copy. */
static uint64_t
first_needed(const struct coordinator *c, uint64_t pinned)
{
	const uint64_t by_all = c->needed;
	uint64_t needed = c->needed_nearby;

	if (!cluster_node_drops_log(c->node))
		return by_all;
	if (clock_mono_ms() - c->node->drop_ms >= LAGGING_MS)
		needed = UINT64_MAX;
	if (needed > pinned)
		needed = pinned;
	return MAX(needed, by_all);
}

static void *
trim_loop(void *arg)
{
	struct coordinator *c = arg;
	struct cluster_node *node = c->node;
	uint64_t pinned;

	while (loop_sleep(&c->trimmer, TRIM_MS)) {
		pinned = index_behind_copy(c);
		consensus_pin(node->consensus, pinned);
		node->log_first = consensus_trim_log(node->consensus,
		    first_needed(c, pinned), flush_tables, c->join.env);
	}
	return NULL;
}

static enum err
start_consensus(struct coordinator *c)
{
	struct cluster_node *node = c->node;
	struct join *j = &c->join;
	struct consensus *consensus;
	enum err e = consensus_start(
	    &consensus, &(struct consensus_options){.conf = node->conf,
			    .peers = node->peers,
			    .role = store_role(node->store),
			    .state = &j->state,
			    .log = j->log,
			    .cluster = j->row.cluster,
			    .applied = j->row.applied});

	if (e != ERR_OK)
		return e;
	role_raise_acked(store_role(node->store), j->row.position);
	node->consensus = consensus;
	c->member_ms = c->led_ms = clock_mono_ms();
	loop_start(&c->trimmer, trim_loop, c, "cluster");
	return transport_spawn(applier_run, node) ? ERR_OK : ERR_IO;
}

/*
 * A member at a new address may be a copy of another's data folder.  It gives
 * that one time to be heard: two nodes with one id would break Raft.
 */
static enum err
start_if_member(struct coordinator *c)
{
	struct join *j = &c->join;
	const Pb__ClusterMember *m;

	if (j->log == NULL || c->node->consensus != NULL)
		return ERR_OK;
	m = cluster_view_member(j->row.cluster, j->state.id);
	if (m == NULL || strcmp(m->listen, j->listen) == 0)
		return start_consensus(c);
	if (peers_twin(c->node->peers) != PEERS_NO_TWIN) {
		log_warn("cluster",
		    "the data folder is a copy of that of the member at %s; "
		    "joining as a new member",
		    m->listen);
		return join_start_over(j);
	}
	peers_want(c->node->peers, m->listen);
	return clock_mono_ms() - c->started_ms < DUPLICATE_MS
		   ? ERR_OK
		   : start_consensus(c);
}

/* Keep in touch with all members, and keep the entries that they lack. */
static void
track_members(struct coordinator *c)
{
	const Pb__Cluster *cluster = cluster_view_self(&c->view)->cluster;
	const Pb__NodeStatus *node;
	uint64_t needed = UINT64_MAX, nearby = UINT64_MAX, last;
	size_t i, k;

	for (i = 0; i < cluster->n_members; i++) {
		peers_want(c->node->peers, cluster->members[i]->listen);
		for (k = 0, last = 0; k < c->view.n; k++)
			if ((node = c->view.nodes[k].status)->id ==
				cluster->members[i]->id &&
			    node->cluster != NULL)
				last = node->applied;
		needed = MIN(last, needed);
		if (last < nearby && cluster_view_silence_ms(&c->view,
					 cluster->members[i]->id) < AWAY_MS)
			nearby = last;
	}
	c->needed_nearby = nearby;
	c->needed = needed;
}

/* ERR_RECOVERY: it has left the cluster, and the agent has to restart. */
static enum err
consider_leaving(struct coordinator *c)
{
	struct consensus *consensus = c->node->consensus;
	const Pb__NodeStatus *other;
	enum err e;

	if (atomic_load(&c->node->wants_rebuild)) {
		consensus_halt(consensus);
		e = join_depart(&c->join, PB__CLUSTER__DEPARTURE__REBUILDING);
		clock_sleep_ms(REPLY_MS);
	} else if ((other = bootstrap_find_successor(&c->view)) != NULL) {
		log_warn("cluster",
		    "the cluster was rebuilt, as %s says; leaving "
		    "the old one",
		    other->listen);
		consensus_halt(consensus);
		e = join_depart(&c->join, PB__CLUSTER__DEPARTURE__LEFT);
	} else if ((other = bootstrap_find_rival(&c->view, c->conf)) != NULL &&
		   consensus_halt_at(consensus, c->join.row.applied.index)) {
		log_info("cluster",
		    "giving up this unused cluster for that of %s",
		    other->listen);
		e = join_give_up(&c->join);
	} else if (peers_twin(c->node->peers) == PEERS_TWIN_IS_MEMBER) {
		log_error("cluster",
		    "another node runs on a copy of this data folder; "
		    "rejoining as a new member");
		consensus_halt(consensus);
		e = term_and_vote_renew(&c->join.state);
	} else if (c->join.row.cluster->voters_needed > 0 &&
		   clock_mono_ms() - c->led_ms >= UNFORMED_MS &&
		   consensus_halt_at(consensus, c->join.row.applied.index)) {
		log_info("cluster",
		    "the founder is gone; giving up its unused cluster");
		e = join_give_up(&c->join);
	} else {
		return ERR_OK;
	}
	return e == ERR_OK ? ERR_RECOVERY : e;
}

/* A leader sends nothing to a node that it has removed. */
static void
detect_removal(struct coordinator *c, const Pb__NodeStatus *leader)
{
	const Pb__NodeStatus *self = cluster_view_self(&c->view);
	const bool was_removed = c->is_removed;

	if (leader == NULL ||
	    leader->cluster->members_index < self->cluster->members_index)
		return;
	c->is_removed = cluster_view_member(leader->cluster, self->id) == NULL;
	if (c->is_removed && !was_removed)
		log_warn("cluster",
		    "this node was removed from the cluster; `rillctl add-node "
		    "%s` on a member adds it again",
		    self->listen);
}

/*
 * Workers come in when the tables are current, or when they will not be soon.
 * The node is listed as a replica only when it also has its vote.
 */
static enum err
serve_clients(struct coordinator *c, const struct consensus_status *v)
{
	const Pb__NodeStatus *self = cluster_view_self(&c->view);
	const Pb__ClusterMember *m =
	    cluster_view_member(self->cluster, self->id);
	struct consensus_advice advice = make_advice(&c->view);
	const bool has_store =
	    m != NULL && self->cluster->voters_needed == 0 && !c->is_removed;
	enum err e = ERR_OK;

	if (c->is_removed && c->has_admitted)
		return ERR_RECOVERY; /* or its store would go stale unnoticed */
	if (!c->has_admitted && has_store &&
	    (v->is_caught_up ||
		(!v->needs_copy &&
		    clock_mono_ms() - c->member_ms >= LEADERLESS_MS))) {
		if ((e = migrated_store_finish(c->node->conf)) == ERR_OK)
			e = custody_admit(c->custody);
		c->has_admitted = true;
	}
	advice.serves = c->has_admitted && has_store &&
			(m->is_voter || !m->may_vote || !self->votes ||
			    reconfiguration_is_full(self->cluster));
	consensus_advise(c->node->consensus, &advice);
	return e;
}

/* In events, which may be many positions apart. */
static uint64_t
count_lag(const Pb__NodeStatus *self, const Pb__NodeStatus *leader)
{
	uint64_t here = self->position - (uint64_t)self->skipped,
		 there = leader->position - (uint64_t)leader->skipped;

	return there > here ? there - here : 0;
}

/* One poll by a member. */
static enum err
poll_as_member(struct coordinator *c)
{
	const Pb__NodeStatus *self = cluster_view_self(&c->view);
	const Pb__NodeStatus *leader =
	    cluster_view_leader(&c->view, self->cluster->id);
	const struct consensus_status v = consensus_status(c->node->consensus);
	struct member_change change;
	enum err e;

	if (v.leader != 0)
		c->led_ms = clock_mono_ms();
	track_members(c);
	detect_removal(c, leader);
	if (leader != NULL)
		role_set_master_position(store_role(c->node->store),
		    leader->position, count_lag(self, leader));
	if ((e = consider_leaving(c)) != ERR_OK ||
	    (e = serve_clients(c, &v)) != ERR_OK)
		return e;
	if (v.is_leader && reconfiguration_plan(&c->view, c->conf, &change))
		reconfiguration_begin(c->node, &c->view, &change);
	c->applied_before_copy = v.applied;
	return v.needs_copy ? fetch_store(c, leader) : ERR_OK;
}

static enum err
poll_cluster(struct coordinator *c)
{
	enum err e;

	if ((e = start_if_member(c)) != ERR_OK ||
	    (e = refresh_view(c)) != ERR_OK)
		return e;
	if (c->node->consensus != NULL)
		e = poll_as_member(c);
	else if (c->join.log == NULL)
		e = poll_as_nonmember(c);
	write_master_file(c);
	return e;
}

static void *
coordinate(void *arg)
{
	struct coordinator *c = arg;
	enum err e;

	do
		e = poll_cluster(c);
	while (e == ERR_OK && loop_sleep(&c->loop, POLL_MS));
	if (e != ERR_OK && e != ERR_RECOVERY)
		log_error("cluster", "cannot go on: %s", err_text(e));
	if (e != ERR_OK)
		atomic_store(&c->node->has_failed, true);
	return NULL;
}

enum err
coordinator_new(struct coordinator **out, struct cluster_node *node,
    const struct cluster_options *o)
{
	struct coordinator *c = xcalloc(1, sizeof(*c));
	enum err e;

	*out = c;
	c->node = node;
	c->conf = node->conf->cluster;
	c->custody = o->custody;
	c->join = (struct join){.dir = node->conf->data,
	    .listen = c->conf->nodes[c->conf->self].listen,
	    .env = o->env,
	    .skips_flushes = node->conf->durability != CONF_DISK};
	c->started_ms = clock_mono_ms();
	/* Until the log fits the copy, the next agent must know of it too. */
	if ((e = join_open(&c->join, o->was_copied)) == ERR_OK &&
	    (!o->was_copied ||
		(e = store_copy_finish(node->conf->data)) == ERR_OK) &&
	    (e = start_if_member(c)) == ERR_OK)
		e = refresh_view(c);
	if (e != ERR_OK)
		log_error("cluster", "cannot take part: %s", err_text(e));
	return e;
}

void
coordinator_start(struct coordinator *c)
{
	loop_start(&c->loop, coordinate, c, "cluster");
}

void
coordinator_stop(struct coordinator *c)
{
	loop_stop(&c->loop);
	if (c->node->consensus != NULL)
		loop_stop(&c->trimmer);
}
