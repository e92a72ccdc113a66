#include "config.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/cluster_node.h"
#include "cluster-agent/continuous_backup/recency.h"
#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/copy/fetch.h"
#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/master_file.h"
#include "cluster-agent/membership/affiliation.h"
#include "cluster-agent/membership/ancestry.h"
#include "cluster-agent/membership/auto_reconfiguration.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/coordinator.h"
#include "cluster-agent/membership/disagreements.h"
#include "cluster-agent/membership/in_doubt.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/membership/make_room.h"
#include "cluster-agent/membership/member_releases.h"
#include "cluster-agent/membership/node_state.h"
#include "cluster-agent/membership/node_status.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/membership/progress.h"
#include "cluster-agent/membership/start_scene.h"
#include "cluster-agent/membership/store_copy.h"
#include "cluster-agent/raft/applier.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/trimmer.h"
#include "cluster-agent/transport/peer_request.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/process/custody.h"
#include "store/process/ipc/channel.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define POLL_MS       25
#define MAJORITY_MS   2000  /* for the rest, before a majority bootstraps */
#define ALL_LOGS_MS   10000 /* the same, before a majority begins a move */
#define LEADERLESS_MS 2000  /* then a node that lags serves reads anyway */
#define COMPLAIN_MS   1000  /* a reason to wait that lasts so long is logged */
#define COPY_RETRY_MS 1000
#define ROOM_RETRY_MS 2000 /* and ten times as long as the try took */
#define DUPLICATE_MS  2000
#define UNFORMED_MS   10000 /* without a leader, before the first write */
#define ELECTION_MS   10000 /* then a majority counts as unable to elect */
#define FILE_RETRY_MS 1000
#define ALONE_MS      5000  /* to hear of others, before it awaits them */
#define NEW_TERM_MS   1000  /* to catch up with a new leader */
#define CONFLICT_MS   2000  /* for the nodes to settle one by themselves */
#define REMIND_MS     60000 /* between two errors about a conflict */
#define ASIDE_MS      1000  /* between two looks for stores set aside */
#define REPLY_MS      100   /* for the command that asked for a rebuild */

struct coordinator {
	struct cluster_node *node;
	const struct conf_cluster *conf;
	struct custody *custody;
	struct start_gate *gate; /* may be NULL */
	struct loop loop;
	struct trimmer trimmer;

	enum node_state state;
	struct join join;
	struct cluster_view view;
	int64_t started_ms, polled_ms, copy_due_ms;
	uint64_t unproven; /* the cluster that could not prove its ancestry */
	bool lacks_room;   /* the last copy has filled the disk */
	int64_t room_due_ms;
	struct recipient replicas[CLUSTER_MAX_NODES]; /* that a copy may ask */

	/* While it is no member. */
	enum bootstrap_step step;
	bool is_rewound; /* see recency_is_rewound() */
	int64_t step_ms; /* since when it is the same */
	bool has_complained;
	uint64_t wants;
	uint64_t covering; /* the cluster that has all of its store */

	/* While it is one. */
	struct progress progress;
	struct consensus_advice advice; /* the latest */
	uint64_t applied;
	bool has_yielded; /* to a restore, at the last poll */
	int64_t led_ms;   /* when it last knew a leader, or became a member */
	int64_t member_ms;
	int64_t current_ms; /* when it last was not behind a leader */

	/* When it last did not await others, stall, or have a conflict. */
	int64_t able_ms, moved_ms, agreed_ms;
	int64_t election_ms; /* since when a majority is up without a master */
	unsigned int flags;  /* enum role_flag */
	int64_t reminder_due_ms, aside_due_ms;
	uint64_t foreign; /* the cluster that was last logged as such */
	bool has_conflict;
	struct purge_obstacle obstacle; /* as it is announced */
	struct aside_list aside;
	int64_t purged;           /* the node's, just before that was listed */
	struct role_view written; /* in the master file */
	int64_t file_due_ms;      /* 0: that is written */
};

static void
enter_state(struct coordinator *c, enum node_state next)
{
	assert(node_state_may_become(c->state, next));
	if (next != c->state)
		log_debug("cluster", "this node is %s", node_state_name(next));
	c->state = next;
}

/* Whether a node is a voter of the cluster that could be master. */
static bool
could_lead(const Pb__NodeStatus *node, const Pb__Cluster *c)
{
	const Pb__ClusterMember *m = cluster_view_member(c, node->id);

	return m != NULL && m->is_voter && node->cluster != NULL &&
	       node->is_caught_up && !node->is_disk_full && node->votes;
}

/* Room for appends counts for more than any priority. */
static bool
outranks(const Pb__NodeStatus *a, const Pb__NodeStatus *b)
{
	return a->is_in_reserve != b->is_in_reserve ? !a->is_in_reserve
						    : a->priority > b->priority;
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
		if (outranks(node, self) && !node->is_leader)
			a.is_outranked = true;
		if (self->is_in_reserve && !node->is_in_reserve)
			a.lacks_room = true;
		for (at = a.nsuccessors++;
		     at > 0 &&
		     outranks(node, cluster_view_find(s, a.successors[at - 1]));
		     at--)
			a.successors[at] = a.successors[at - 1];
		a.successors[at] = node->id;
	}
	return a;
}

/* A purge is never announced together with the stores that it has removed. */
static void
describe_purge(Pb__NodeStatus *s, struct coordinator *c)
{
	const int64_t purged = cluster_node_purged(c->node);
	size_t i;

	if (c->polled_ms >= c->aside_due_ms || purged != c->purged) {
		c->purged = purged;
		aside_folder_list(c->join.dir, &c->aside);
		c->aside_due_ms = c->polled_ms + ASIDE_MS;
	}
	s->purged = purged;
	c->obstacle = cluster_node_obstacle(c->node);
	s->purge_blocked = c->obstacle.request;
	s->purge_obstacle = c->obstacle.why;
	s->set_aside_count = c->aside.count;
	s->n_set_aside_names = c->aside.nnames;
	for (i = 0; i < c->aside.nnames; i++)
		s->set_aside_names[i] = c->aside.names[i];
}

/* Then its store counts as empty, so a master of any release admits the node.
 */
static bool
is_covered(const struct coordinator *c)
{
	return c->covering != 0 &&
	       cluster_view_leader(&c->view, c->covering) != NULL;
}

static enum err
refresh_view(struct coordinator *c)
{
	char *names[SET_ASIDE_MAX_NAMES];
	Pb__NodeStatus s = PB__NODE_STATUS__INIT;
	Pb__StoreVersion blank = PB__STORE_VERSION__INIT;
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
	s.set_aside_names = names;
	describe_purge(&s, c);
	s.state = c->state;
	s.wants = c->wants;
	s.store = is_covered(c) ? &blank : NULL;
	s.has_backup = c->gate != NULL;
	s.is_rewound = c->is_rewound && j->log == NULL;
	s.is_stalled = (c->flags & ROLE_STALLED) != 0;
	s.has_conflict = c->has_conflict;
	node_status_announce(s, c->node, j, &c->view);
	cluster_view_fini(&c->view);
	peers_view(c->node->peers, &c->view);
	member_releases_publish(store_role(c->node->store), j->env, &c->view);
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

/* What operators and health checks are told. */

static const Pb__NodeStatus *
find_conflict(const struct coordinator *c)
{
	size_t i;

	for (i = 0; i < c->view.nheard; i++)
		if (c->view.nodes[i].status->has_conflict)
			return c->view.nodes[i].status;
	return NULL;
}

static void
report_foreign(struct coordinator *c)
{
	if (c->view.nforeign == 0 ||
	    affiliation_of(c->view.foreign[0]) == c->foreign)
		return;
	c->foreign = affiliation_of(c->view.foreign[0]);
	log_warn("cluster",
	    "ignoring the node at %s, which belongs to another cluster",
	    c->view.foreign[0]->listen);
}

/* A node that has served stays healthy through elections, unless it lags. */
static bool
awaits_others(const struct coordinator *c)
{
	if (c->state == NODE_SERVING &&
	    role_has_served(store_role(c->node->store)))
		return c->polled_ms - c->current_ms < NEW_TERM_MS;
	return c->polled_ms - c->able_ms >= ALONE_MS;
}

static void
publish_flags(struct coordinator *c)
{
	const Pb__NodeStatus *odd = find_conflict(c);
	const int64_t now = c->polled_ms;

	c->has_conflict = now - c->agreed_ms >= CONFLICT_MS;
	c->flags = c->progress.has_stalled ? ROLE_MEMBER_STALLED : 0;
	if (now - c->moved_ms >= PROGRESS_STALL_MS)
		c->flags |= ROLE_STALLED;
	if (disagreements_block_writes(c->node->peers, &c->view))
		c->flags |= ROLE_CANNOT_FORWARD;
	if (odd != NULL)
		c->flags |= ROLE_CONFLICT;
	else if (awaits_others(c))
		c->flags |= ROLE_AWAITS_OTHERS;
	role_set_flags(store_role(c->node->store), c->flags);
	if (odd == NULL || now < c->reminder_due_ms)
		return;
	c->reminder_due_ms = now + REMIND_MS;
	log_error("cluster",
	    "the node at %s holds events that the cluster may not have, and "
	    "nothing "
	    "changes until you choose. On that node, `rillctl rebuild-cluster "
	    "--force` "
	    "makes its store the cluster's, and `rillctl rejoin` keeps that of "
	    "the "
	    "others. The store that gives way is set aside",
	    odd->listen);
}

/* Voters may disagree about the members, or about their history. */
static void
watch_election(struct coordinator *c)
{
	const Pb__NodeStatus *leader = cluster_view_leader(&c->view, 0);

	if (c->election_ms == 0 ||
	    (leader != NULL && leader->role == ROLE_MASTER) ||
	    !cluster_view_has_any_majority(&c->view))
		c->election_ms = c->polled_ms;
	c->node->is_election_stuck =
	    c->polled_ms - c->election_ms >= ELECTION_MS;
}

/* Leaving.  ERR_RECOVERY: it has done so, and the agent has to restart. */

static enum err
restart_after(enum err e)
{
	return e == ERR_OK ? ERR_RECOVERY : e;
}

static enum err
give_way(struct coordinator *c, const Pb__NodeStatus *to)
{
	log_error("cluster",
	    "this node's history is not that of the cluster at %s; setting its "
	    "store aside, and joining as a new member",
	    to->listen);
	if (c->node->consensus != NULL)
		consensus_halt(c->node->consensus);
	return restart_after(join_give_way(&c->join));
}

static enum err
rebuild(struct coordinator *c)
{
	const Pb__NodeStatus *other = bootstrap_find_other_cluster(&c->view);
	struct join *j = &c->join;
	enum err e;

	j->replaces = c->node->rebuild_replaces;
	if (j->replaces == 0 && cluster_view_self(&c->view)->is_rewound &&
	    other != NULL)
		j->replaces = other->cluster->id;
	start_gate_close(c->gate);
	if (j->row.cluster == NULL || (j->log == NULL && j->row.is_pristine)) {
		j->is_rebuilding = true;
		return ERR_OK;
	}
	if (c->node->consensus != NULL)
		consensus_halt(c->node->consensus);
	e = join_depart(j, PB__CLUSTER__DEPARTURE__REBUILDING);
	clock_sleep_ms(REPLY_MS);
	return restart_after(e);
}

/* The restart applies all of a member's log, for compare_store(). */
static enum err
leave_outgrown(struct coordinator *c, const Pb__NodeStatus *other)
{
	if (c->join.log == NULL)
		return ERR_OK;
	log_warn("cluster",
	    "the cluster has caught up with its backup, as %s says; leaving "
	    "the old one",
	    other->listen);
	if (c->node->consensus != NULL)
		consensus_halt(c->node->consensus);
	return restart_after(
	    join_depart(&c->join, PB__CLUSTER__DEPARTURE__LEFT));
}

/* What an operator has asked for, at this node or at another. */
static enum err
obey_commands(struct coordinator *c)
{
	const Pb__NodeStatus *other = bootstrap_find_replacement(&c->view);

	if (join_is_giving_way(&c->join))
		return restart_after(join_give_way(&c->join));
	if (atomic_exchange(&c->node->wants_rebuild, false) &&
	    !move_state_has(c->join.dir, MOVE_PENDING))
		return rebuild(c);
	if (atomic_exchange(&c->node->wants_rejoin, false)) {
		clock_sleep_ms(REPLY_MS);
		if ((other = bootstrap_find_other_cluster(&c->view)) == NULL)
			other = bootstrap_find_fork(&c->view);
	} else if (other != NULL &&
		   join_is_outgrown(&c->join, other->cluster)) {
		return leave_outgrown(c, other);
	}
	return other == NULL ? ERR_OK : give_way(c, other);
}

/* The backup.  ERR_RECOVERY: it is restored, and the agent has to restart. */

/*
 * A leader has its majority set their stores aside.  A rebuilder cannot speak
 * for one, which may be serving behind a partition.
 */
static enum err
install_backup(struct coordinator *c, unsigned int voters_needed)
{
	struct join *j = &c->join;
	struct founding f = {voters_needed, j->replaces};
	enum err e;

	if (c->node->consensus != NULL && !j->row.is_pristine)
		f.replaces = j->row.cluster->id;
	if (c->node->consensus != NULL)
		consensus_halt(c->node->consensus);
	else if ((e = join_drop_log(j, 0)) != ERR_OK)
		return e;
	return restart_after(start_gate_install(c->gate, &f));
}

/* A log that is still there is a leader's, which had applied all of it. */
static enum err
found_on_backup(struct coordinator *c, const struct founding *f)
{
	struct join *j = &c->join;
	const enum err e = join_drop_log(j, j->state.cluster);

	j->replaces = f->replaces;
	return e == ERR_OK ? join_bootstrap(j, f->voters_needed) : e;
}

static enum start_step
ask_gate(struct coordinator *c, enum start_part part)
{
	const struct start_scene scene =
	    start_scene_make(&c->view, &c->join, part);

	return start_gate_poll(c->gate, &scene);
}

static enum err
give_rebuild_up(struct coordinator *c)
{
	struct join *j = &c->join;

	log_warn(
	    "cluster", "the cluster has a master again, and is not rebuilt");
	j->is_rebuilding = false;
	if (j->row.cluster == NULL ||
	    j->row.cluster->departure != PB__CLUSTER__DEPARTURE__REBUILDING)
		return ERR_OK;
	return join_depart(j, PB__CLUSTER__DEPARTURE__LEFT);
}

static enum err
poll_as_rebuilder(struct coordinator *c)
{
	const Pb__NodeStatus *leader = cluster_view_leader(&c->view, 0);
	enum start_step step;

	if (c->join.replaces == 0 && leader != NULL &&
	    leader->role == ROLE_MASTER)
		return give_rebuild_up(c);
	c->able_ms = c->agreed_ms = c->moved_ms = c->polled_ms;
	step = ask_gate(c, START_PART_REBUILDER);
	if (step == START_INSTALL)
		return install_backup(c, 0);
	return step == START_SERVE || step == START_KEEP
		   ? join_bootstrap(&c->join, 0)
		   : ERR_OK;
}

/* Copying the store. */

/* In place of the polls, while the coordinator waits for another node. */
static bool
keep_in_touch(struct coordinator *c)
{
	if (clock_mono_ms() - c->polled_ms < POLL_MS)
		return true;
	write_master_file(c);
	return loop_sleep(&c->loop, 0) && refresh_view(c) == ERR_OK;
}

/* A member may get its entries from a new leader. */
static bool
keep_copying(void *arg)
{
	struct coordinator *c = arg;
	struct consensus *consensus = c->node->consensus;

	if (consensus != NULL) {
		const struct consensus_status v = consensus_status(consensus);

		if (v.applied > c->applied || (v.is_verified && !v.needs_copy))
			return false;
	}
	return keep_in_touch(c);
}

static bool
is_still_full(void *arg)
{
	struct coordinator *c = arg;

	return keep_in_touch(c) && cluster_view_self(&c->view)->is_disk_full;
}

/* Those that do not vote may be far away. */
static size_t
list_replicas(struct coordinator *c, const Pb__NodeStatus *leader)
{
	const Pb__NodeStatus *node;
	size_t i, n = 0;

	for (i = 1; i < c->view.nheard; i++)
		if ((node = c->view.nodes[i].status) != leader &&
		    could_lead(node, leader->cluster))
			c->replicas[n++] =
			    (struct recipient){node->id, leader->cluster->id};
	return n;
}

static bool
dial_replica(void *arg, size_t i, struct channel *channel)
{
	const struct coordinator *c = arg;

	return peer_request_dial(c->node->peers, c->replicas[i], channel) ==
	       ERR_OK;
}

/* The view, and with it the leader, is replaced meanwhile. */
static enum err
copy_store(struct coordinator *c, const Pb__NodeStatus *leader,
    struct channel *channel)
{
	const enum node_state before = c->state;
	const struct copy_fetch fetch = {.dir = c->join.dir,
	    .own_end = c->join.row.is_pristine ? 0 : c->join.row.position,
	    .master = channel,
	    .nreplicas = list_replicas(c, leader),
	    .dial = dial_replica,
	    .proceed = keep_copying,
	    .arg = c};
	enum err e;

	if (c->join.log == NULL &&
	    (e = join_drop_log(&c->join, leader->cluster->id)) != ERR_OK)
		return e;
	log_info("copy", "copying the store from %s", leader->listen);
	enter_state(c, NODE_COPYING);
	if (c->node->consensus != NULL) {
		c->advice.is_copying = true;
		consensus_advise(c->node->consensus, &c->advice);
	}
	publish_flags(c);
	c->node->has_partial_copy = true;
	e = store_copy_fetch(&fetch);
	enter_state(c, before);
	c->able_ms = c->agreed_ms = c->polled_ms;
	c->lacks_room = e == ERR_DISK_FULL;
	return e == ERR_OK ? ERR_RECOVERY : ERR_OK;
}

/* Whether the master has a majority of current voters without this node. */
static bool
is_dispensable(void *arg)
{
	const struct coordinator *c = arg;
	const Pb__NodeStatus *leader =
	    cluster_view_leader(&c->view, c->join.row.cluster->id);
	size_t i, voters = 0, current = 0;

	if (leader == NULL || leader->role != ROLE_MASTER)
		return false;
	for (i = 0; i < leader->cluster->n_members; i++)
		voters += leader->cluster->members[i]->is_voter != 0;
	for (i = 1; i < c->view.nheard; i++)
		current += could_lead(c->view.nodes[i].status, leader->cluster);
	return 2 * current > voters;
}

/*
 * After a copy has filled the disk, or the node's own store has.  A failure may
 * have cost the master a reading of all its files, hence the pause.
 */
static enum err
make_room(struct coordinator *c, struct channel *channel)
{
	const int64_t start = clock_mono_ms();
	const struct room_request request = {.env = c->join.env,
	    .master = channel,
	    .needs_smaller = !c->lacks_room,
	    .proceed = c->lacks_room ? keep_copying : is_still_full,
	    .is_dispensable = is_dispensable,
	    .arg = c};
	const bool has_made =
	    c->join.store.kind == PB__STORE_VERSION__KIND__RAFT &&
	    make_room_request(&request);

	c->lacks_room = false;
	c->room_due_ms =
	    clock_mono_ms() + ROOM_RETRY_MS + 10 * (clock_mono_ms() - start);
	if (!has_made)
		return ERR_OK;
	if (c->node->consensus != NULL)
		consensus_halt(c->node->consensus);
	return ERR_RECOVERY;
}

/*
 * ERR_RECOVERY: the agent has to restart, with the copy or without its store.
 * A member gives way only to a master: a mere leader may be the odd one out.
 * One that is_full has no room for the entries that the leader still has.
 */
static enum err
fetch_store(struct coordinator *c, const Pb__NodeStatus *leader, bool is_full)
{
	struct join *j = &c->join;
	struct channel channel;
	enum err e, proof;

	if (leader == NULL ||
	    clock_mono_ms() < MAX(c->copy_due_ms, c->room_due_ms))
		return ERR_OK;
	if ((e = join_describe_store(j)) != ERR_OK ||
	    peer_request_dial(c->node->peers,
		(struct recipient){leader->id, leader->cluster->id},
		&channel) != ERR_OK)
		return e;
	proof = ancestry_prove(&channel, j, leader->cluster);
	if (proof == ERR_DENIED)
		c->covering = 0;
	c->unproven = proof == ERR_DENIED ? leader->cluster->id : 0;
	c->lacks_room = c->lacks_room && !is_full;
	if (proof == ERR_OK && (c->lacks_room || is_full))
		e = make_room(c, &channel);
	else if (proof == ERR_OK)
		e = copy_store(c, leader, &channel);
	else if (proof == ERR_DENIED && !is_full &&
		 (j->log != NULL
			 ? leader->role == ROLE_MASTER
			 : j->store.kind != PB__STORE_VERSION__KIND__LONE))
		e = give_way(c, leader);
	channel_close(&channel);
	c->copy_due_ms = clock_mono_ms() + COPY_RETRY_MS;
	return e;
}

/* A node that is no member. */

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
		    "this node does not join, and changes nothing; `rillctl "
		    "rejoin` sets them aside, and joins",
		    dir, leader->listen);
	else if (c->step == BOOTSTRAP_NO_DATA)
		log_warn("cluster",
		    "waiting for the node that has the events; if it is lost "
		    "for good, `rillctl rebuild-cluster` %s",
		    c->gate != NULL && c->node->conf->backup_restore
			? "restores the backup"
			: "starts an empty cluster");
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

/*
 * ERR_RECOVERY: a move or a restore is done, and the agent has to restart.
 * Nodes that have lost their events found a cluster only on their backup.
 */
static enum err
bootstrap_cluster(struct coordinator *c)
{
	const bool may_found =
	    c->step == BOOTSTRAP_NOW || c->step == BOOTSTRAP_SOON;
	const enum start_step step =
	    ask_gate(c, c->step == BOOTSTRAP_SOON ? START_PART_EARLY_FOUNDER
						  : START_PART_FOUNDER);
	struct join *j = &c->join;

	if (step == START_INSTALL)
		return install_backup(
		    c, bootstrap_voters_needed(&c->view, c->conf));
	if ((step != START_SERVE && step != START_KEEP) || !may_found)
		return ERR_OK;
	if (!move_state_has(j->dir, MOVE_PENDING)) {
		j->store.has_quorum =
		    bootstrap_has_log_quorum(&c->view, c->conf);
		return join_bootstrap(
		    j, bootstrap_voters_needed(&c->view, c->conf));
	}
	if (move_state_has(j->dir, MOVE_STAGED))
		return restart_after(migrated_store_adopt(j->dir));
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

/* Its last member stays: a write in its log may have been acknowledged. */
static bool
is_blocked_by_empty_cluster(const struct coordinator *c)
{
	const Pb__NodeStatus *other = bootstrap_find_other_cluster(&c->view);

	return c->step == BOOTSTRAP_NO_LEADER && !c->join.row.is_pristine &&
	       other != NULL && other->is_untouched;
}

/* Set the step, and return the leader that it has to do with, or NULL. */
static const Pb__NodeStatus *
decide_step(struct coordinator *c)
{
	const Pb__NodeStatus *leader;
	enum bootstrap_step step = bootstrap_decide(&c->view, c->conf, &leader);

	c->wants = leader != NULL &&
			   affiliation_may_choose(&c->view, leader->cluster->id)
		       ? leader->cluster->id
		       : 0;
	if (c->wants != 0 && c->wants == c->unproven)
		step = BOOTSTRAP_OWN_EVENTS;
	if (step != c->step) {
		c->step = step;
		c->step_ms = c->polled_ms;
		c->has_complained = false;
		if (step == BOOTSTRAP_JOIN && leader != NULL)
			warn_of_tail(&c->join.store, leader->cluster->origin);
	}
	enter_state(
	    c, step == BOOTSTRAP_OWN_EVENTS ? NODE_OWN_EVENTS : NODE_WAITING);
	if (step != BOOTSTRAP_OWN_EVENTS && !is_blocked_by_empty_cluster(c))
		c->agreed_ms = c->polled_ms;
	if (step != BOOTSTRAP_JOIN)
		c->moved_ms = c->polled_ms;
	if (step != BOOTSTRAP_TOO_FEW &&
	    (step != BOOTSTRAP_NO_LEADER || c->join.row.is_pristine))
		c->able_ms = c->polled_ms;
	return leader;
}

/* A pristine cluster may yet be given up for another node's store. */
static enum err
remember_data(struct coordinator *c, const Pb__NodeStatus *leader)
{
	struct join *j = &c->join;
	enum err e = follow_move(c);

	if (e == ERR_OK && leader != NULL && c->wants != 0 &&
	    c->state == NODE_WAITING && !leader->is_untouched)
		e = join_expect(j, leader->cluster);
	if (e == ERR_OK && j->store.id[0] == '\0' &&
	    bootstrap_hears_of_data(&c->view))
		e = join_await_data(j);
	return e;
}

/* An id that already votes has made promises of which this folder has none. */
static enum err
join_leader(struct coordinator *c, const Pb__NodeStatus *leader)
{
	struct join *j = &c->join;

	if (cluster_view_member(leader->cluster, j->state.id)->is_voter)
		return join_start_over(j);
	return join_needs_copy(j, leader->cluster)
		   ? fetch_store(c, leader, false)
		   : join_cluster(j, leader->cluster);
}

/*
 * For a store whose description does not show that the leader has all of it.  A
 * leader that has just started may lack the proof, so a restored one asks
 * again.
 */
static enum err
compare_store(struct coordinator *c, const Pb__NodeStatus *leader)
{
	struct channel channel;
	enum err proof;

	if (c->polled_ms < c->copy_due_ms ||
	    peer_request_dial(c->node->peers,
		(struct recipient){leader->id, leader->cluster->id},
		&channel) != ERR_OK)
		return ERR_OK;
	proof = ancestry_prove(&channel, &c->join, leader->cluster);
	channel_close(&channel);
	if (proof != ERR_OK) {
		c->copy_due_ms = clock_mono_ms() + COPY_RETRY_MS;
		return proof == ERR_DENIED &&
			       join_is_outgrown(&c->join, leader->cluster)
			   ? give_way(c, leader)
			   : ERR_OK;
	}
	log_info("cluster",
	    "the cluster at %s has all events of this node's store, so the "
	    "node joins it",
	    leader->listen);
	c->covering = leader->cluster->id;
	c->unproven = 0;
	return ERR_OK;
}

static enum err
poll_as_nonmember(struct coordinator *c)
{
	const Pb__NodeStatus *leader = decide_step(c);
	const int64_t waited_ms = c->polled_ms - c->step_ms;
	enum err e = remember_data(c, leader);

	if (e != ERR_OK)
		return e;
	if (peers_twin(c->node->peers) != PEERS_NO_TWIN)
		return join_start_over(&c->join);
	if (leader != NULL ||
	    bootstrap_best(&c->view) != cluster_view_self(&c->view))
		start_gate_pause(c->gate);
	else if (!start_gate_is_open(c->gate) &&
		 bootstrap_has_lost_all(&c->view, c->conf))
		return bootstrap_cluster(c);
	if (c->step == BOOTSTRAP_NOW ||
	    (c->step == BOOTSTRAP_SOON && waited_ms >= MAJORITY_MS))
		return bootstrap_cluster(c);
	if (c->step == BOOTSTRAP_JOIN)
		return join_leader(c, leader);
	if (c->step == BOOTSTRAP_OWN_EVENTS &&
	    (join_is_restored(&c->join) ||
		join_is_outgrown(&c->join, leader->cluster)) &&
	    (e = compare_store(c, leader)) != ERR_OK)
		return e;
	if (!c->has_complained && waited_ms >= COMPLAIN_MS) {
		explain_wait(c, leader);
		c->has_complained = true;
	}
	return ERR_OK;
}

/* A member. */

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
	c->wants = c->unproven = c->covering = 0;
	enter_state(c, NODE_CATCHING_UP);
	loop_start(&c->trimmer.loop, trimmer_run, &c->trimmer, "raft-trimmer");
	return transport_spawn("raft-apply", applier_run, node) ? ERR_OK
								: ERR_IO;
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
	size_t i;

	for (i = 0; i < cluster->n_members; i++)
		peers_want(c->node->peers, cluster->members[i]->listen);
	progress_update(&c->progress, &c->view);
	c->trimmer.needed_nearby = c->progress.needed_nearby;
	c->trimmer.needed = c->progress.needed;
	c->trimmer.caught_up = c->progress.caught_up;
}

/* Whether its cluster has no leader, and too few voters to elect one. */
static bool
is_in_minority(const struct coordinator *c)
{
	const Pb__Cluster *ours = cluster_view_self(&c->view)->cluster;

	return c->polled_ms - c->led_ms >= LEADERLESS_MS &&
	       cluster_view_leader(&c->view, ours->id) == NULL &&
	       !cluster_view_has_majority(&c->view, ours, 0);
}

/* Whether a master serves, and has long sent nothing to this node. */
static bool
is_ignored_by(const struct coordinator *c, const Pb__NodeStatus *leader)
{
	return leader != NULL && leader->role == ROLE_MASTER &&
	       c->polled_ms - c->led_ms >= LEADERLESS_MS;
}

/* Whether the master has another, silent member at this node's address. */
static bool
is_superseded(const struct coordinator *c)
{
	const Pb__NodeStatus *leader =
	    cluster_view_leader(&c->view, c->join.state.cluster);
	const Pb__ClusterMember *m;

	if (!is_ignored_by(c, leader) ||
	    cluster_view_member(leader->cluster, c->join.state.id) != NULL)
		return false;
	m = cluster_view_member_at(leader->cluster, c->join.listen);
	return m != NULL && cluster_view_find(&c->view, m->id) == NULL;
}

static enum err
consider_leaving(struct coordinator *c, const struct consensus_status *v)
{
	struct consensus *consensus = c->node->consensus;
	const Pb__NodeStatus *other =
	    cluster_view_find(&c->view, v->contradicted_by);
	struct join *j = &c->join;

	if (other != NULL && other->role == ROLE_MASTER &&
	    other->term >= v->term &&
	    (v->leader == 0 || (v->is_leader && c->state != NODE_SERVING)))
		return give_way(c, other);
	if ((other = bootstrap_find_successor(&c->view)) != NULL &&
	    (is_in_minority(c) || other->cluster->replaces != 0)) {
		log_warn("cluster",
		    "the cluster was rebuilt, as %s says; leaving the old one",
		    other->listen);
		consensus_halt(consensus);
		return restart_after(
		    join_depart(j, PB__CLUSTER__DEPARTURE__LEFT));
	}
	if (is_superseded(c)) {
		log_warn("cluster",
		    "the cluster knows this node by another id, so a data "
		    "folder has gone back in time; rejoining as a new member");
		consensus_halt(consensus);
		return restart_after(term_and_vote_renew(&j->state));
	}
	/* A leader gives no votes, and its cluster may need it to go on. */
	if (peers_twin(c->node->peers) == PEERS_TWIN_IS_MEMBER &&
	    !v->is_leader) {
		log_error("cluster",
		    "another node runs on a copy of this data folder; "
		    "rejoining as a new member");
		consensus_halt(consensus);
		return restart_after(term_and_vote_renew(&j->state));
	}
	other = bootstrap_find_rival(&c->view, c->conf);
	if ((other == NULL && (j->row.cluster->voters_needed == 0 ||
				  c->polled_ms - c->led_ms < UNFORMED_MS)) ||
	    !consensus_halt_at(consensus, j->row.applied.index))
		return ERR_OK;
	if (other != NULL)
		log_info("cluster",
		    "giving up this unused cluster for that of %s",
		    other->listen);
	else
		log_info("cluster",
		    "the founder is gone; giving up its unused cluster");
	return restart_after(
	    join_give_up(j, bootstrap_hears_of_data(&c->view)));
}

/* A leader sends nothing to a node that it has removed. */
static bool
is_removed(const struct coordinator *c, const Pb__NodeStatus *leader)
{
	const Pb__NodeStatus *self = cluster_view_self(&c->view);

	if (leader == NULL ||
	    (leader->cluster->members_index < self->cluster->members_index &&
		leader->term < self->term && !is_ignored_by(c, leader)))
		return c->state == NODE_REMOVED;
	return cluster_view_member(leader->cluster, self->id) == NULL &&
	       (leader->is_caught_up || c->state == NODE_REMOVED);
}

static bool
hears_other_cluster_serve(const struct coordinator *c)
{
	const Pb__NodeStatus *other = bootstrap_find_other_cluster(&c->view);

	return other != NULL && other->role != ROLE_NONE;
}

/*
 * Workers come in when the tables are current, or when they will not be soon.
 * Then the leader must have vouched for them; without one, an earlier leader.
 */
static bool
may_serve(const struct coordinator *c, const struct consensus_status *v)
{
	const Pb__NodeStatus *self = cluster_view_self(&c->view);

	if (cluster_view_member(self->cluster, self->id) == NULL ||
	    self->cluster->voters_needed > 0)
		return false;
	if (v->is_caught_up)
		return true;
	if (c->join.state.is_joining || v->needs_copy ||
	    v->contradicted_by != 0 ||
	    c->polled_ms - c->member_ms < LEADERLESS_MS)
		return false;
	return v->is_verified || v->is_leader ||
	       cluster_view_leader(&c->view, self->cluster->id) == NULL;
}

/*
 * A majority with the old stores must not undo a restore to an earlier moment.
 * The node that has it reports the conflict, and may not have been heard yet.
 */
static bool
yields_to_restore(struct coordinator *c)
{
	const Pb__NodeStatus *node = bootstrap_find_rewound(&c->view);

	if (node != NULL && !c->has_yielded)
		log_warn("cluster",
		    "the node at %s has a store that was restored to an "
		    "earlier moment, so this one does not serve; on that node, "
		    "`rillctl rebuild-cluster --force` takes the restore, and "
		    "`rillctl rejoin` gives it up",
		    node->listen);
	c->has_yielded = node != NULL;
	return node != NULL || (c->view.nheard < c->conf->size &&
				   c->view.uptime_ms < CLUSTER_SILENT_MS);
}

/* A store that is kept is rebuilt, so that its positions jump. */
static enum err
decide_as_leader(struct coordinator *c)
{
	const enum start_step step = ask_gate(c, START_PART_LEADER);

	if (step == START_INSTALL)
		return install_backup(
		    c, start_scene_count_voters(&c->view) / 2 + 1);
	if (step != START_KEEP)
		return ERR_OK;
	c->node->rebuild_replaces = c->join.row.cluster->id;
	return rebuild(c);
}

/* A master has been compared with the backup, and vouches for its members. */
static enum err
consult_backup(struct coordinator *c, const struct consensus_status *v,
    const Pb__NodeStatus *leader)
{
	if (c->state != NODE_CATCHING_UP || !may_serve(c, v))
		return ERR_OK;
	if (!v->is_leader && leader != NULL && leader->role == ROLE_MASTER)
		start_gate_open(c->gate);
	if (start_gate_is_open(c->gate) || yields_to_restore(c))
		return ERR_OK;
	if (v->is_leader)
		return v->is_caught_up ? decide_as_leader(c) : ERR_OK;
	ask_gate(c, START_PART_FOLLOWER);
	return ERR_OK;
}

static enum node_state
next_state(const struct coordinator *c, const struct consensus_status *v,
    const Pb__NodeStatus *leader)
{
	if (is_removed(c, leader))
		return NODE_REMOVED;
	if ((c->state == NODE_DISPLACED || hears_other_cluster_serve(c)) &&
	    is_in_minority(c))
		return NODE_DISPLACED;
	if (c->state == NODE_SERVING ||
	    (c->state == NODE_CATCHING_UP && may_serve(c, v) &&
		start_gate_is_open(c->gate)))
		return NODE_SERVING;
	return NODE_CATCHING_UP;
}

static enum err
move_on(struct coordinator *c, enum node_state next)
{
	enum err e;

	if (next == c->state)
		return ERR_OK;
	if (next == NODE_REMOVED)
		log_warn("cluster",
		    "this node was removed from the cluster; `rillctl add-node "
		    "%s` on a member adds it again",
		    c->join.listen);
	if (c->state == NODE_SERVING)
		return ERR_RECOVERY; /* or its store would go stale unnoticed */
	enter_state(c, next);
	if (next != NODE_SERVING)
		return ERR_OK;
	e = migrated_store_finish(c->node->conf);
	return e == ERR_OK ? custody_admit(c->custody) : e;
}

/* The node is listed as a replica only when it has the vote that it is due. */
static bool
may_take_role(const struct coordinator *c)
{
	const Pb__NodeStatus *self = cluster_view_self(&c->view);
	const Pb__ClusterMember *m =
	    cluster_view_member(self->cluster, self->id);

	return c->state == NODE_SERVING && m != NULL &&
	       (m->is_voter || !m->may_vote || !self->votes ||
		   (reconfiguration_is_full(self->cluster) &&
		       cluster_view_member_at(self->cluster, m->listen) == m));
}

static void
assess_member(struct coordinator *c, const struct consensus_status *v,
    const Pb__NodeStatus *leader)
{
	const Pb__Cluster *ours = cluster_view_self(&c->view)->cluster;
	const bool lacks_voters =
	    ours->voters_needed > 0
		? c->view.nheard < ours->voters_needed
		: c->state == NODE_SERVING && !c->join.state.is_joining &&
		      v->leader == 0 &&
		      !cluster_view_has_majority(&c->view, ours, 0);

	if (v->is_caught_up || v->is_leader || leader == NULL)
		c->current_ms = c->polled_ms;
	if (!lacks_voters)
		c->able_ms = c->polled_ms;
	if (leader == NULL || c->state == NODE_REMOVED ||
	    c->applied != c->join.row.applied.index || v->is_caught_up)
		c->moved_ms = c->polled_ms;
	c->applied = c->join.row.applied.index;
	if (c->state != NODE_DISPLACED && !hears_other_cluster_serve(c) &&
	    bootstrap_find_fork(&c->view) == NULL &&
	    (v->is_caught_up || (v->contradicted_by == 0 &&
				    !(v->needs_copy && c->unproven != 0))))
		c->agreed_ms = c->polled_ms;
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
	struct consensus_advice advice = make_advice(&c->view);
	struct member_change change;
	enum err e;

	if (v.leader != 0)
		c->led_ms = c->polled_ms;
	track_members(c);
	if (leader != NULL)
		role_set_master_position(store_role(c->node->store),
		    leader->position, count_lag(self, leader));
	if ((e = consider_leaving(c, &v)) != ERR_OK ||
	    (e = consult_backup(c, &v, leader)) != ERR_OK ||
	    (e = move_on(c, next_state(c, &v, leader))) != ERR_OK)
		return e;
	advice.serves = may_take_role(c);
	c->advice = advice;
	consensus_advise(c->node->consensus, &advice);
	assess_member(c, &v, leader);
	if (v.is_leader && reconfiguration_plan(&c->view, c->conf, &change))
		reconfiguration_begin(c->node, &c->view, &change);
	if ((v.needs_copy || (self->is_disk_full && self->is_stalled)) &&
	    leader != NULL && leader->term == v.term &&
	    leader->id == v.leader &&
	    node_state_may_become(c->state, NODE_COPYING))
		return fetch_store(c, leader, !v.needs_copy);
	if (!c->node->has_partial_copy || !v.is_caught_up || v.needs_copy)
		return ERR_OK;
	if ((e = store_copy_cancel(c->join.dir)) == ERR_OK)
		c->node->has_partial_copy = false;
	return e;
}

/* Before the view is refreshed: a purge counts what this sets aside. */
static enum err
settle_doubts(struct coordinator *c)
{
	struct consensus *consensus = c->node->consensus;
	const struct join *j = &c->join;
	struct in_doubt d = {.dir = j->dir,
	    .env = j->env,
	    .cluster = j->row.cluster != NULL ? j->row.cluster->id : 0};
	enum err e;

	if (!c->node->has_events_in_doubt)
		return ERR_OK;
	d.is_current =
	    consensus != NULL && consensus_status(consensus).is_caught_up;
	if ((e = in_doubt_settle(&d)) == ERR_OK && !d.has_more) {
		c->aside_due_ms = 0;
		c->node->has_events_in_doubt = false;
	}
	return e;
}

static enum err
poll_cluster(struct coordinator *c)
{
	enum err e = start_if_member(c);

	if (c->state == NODE_STARTING && c->join.log == NULL)
		enter_state(c, NODE_WAITING);
	if (e != ERR_OK || (e = settle_doubts(c)) != ERR_OK ||
	    (e = refresh_view(c)) != ERR_OK || (e = obey_commands(c)) != ERR_OK)
		return e;
	if (c->node->consensus != NULL)
		e = poll_as_member(c);
	else if (c->join.is_rebuilding)
		e = poll_as_rebuilder(c);
	else if (c->join.log == NULL)
		e = poll_as_nonmember(c);
	else
		c->able_ms = c->agreed_ms = c->polled_ms;
	if (e != ERR_OK)
		return e;
	report_foreign(c);
	watch_election(c);
	publish_flags(c);
	write_master_file(c);
	return ERR_OK;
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
	enter_state(c, NODE_RESTARTING);
	if (e != ERR_OK)
		atomic_store(&c->node->has_failed, true);
	return NULL;
}

/* What the last agent has begun: a founding on the backup, or a rebuild. */
static enum err
resume_founding(struct coordinator *c, bool was_copied)
{
	struct join *j = &c->join;
	struct recency_store store;
	struct founding f;
	enum err e;

	if (j->log != NULL)
		return ERR_OK;
	if (was_copied && store_copy_read_founding(j->dir, &f))
		return found_on_backup(c, &f);
	if (c->gate == NULL)
		return j->is_rebuilding ? join_bootstrap(j, 0) : ERR_OK;
	start_gate_close(c->gate);
	e = txn_run_once(j->env, TXN_READ, recency_read_store, &store);
	c->is_rewound =
	    e == ERR_OK && j->row.cluster == NULL && recency_is_rewound(&store);
	return e;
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
	c->gate = o->gate;
	c->join = (struct join){.dir = node->conf->data,
	    .listen = c->conf->nodes[c->conf->self].listen,
	    .env = o->env,
	    .skips_flushes = node->conf->durability != CONF_DISK};
	c->state = NODE_STARTING;
	node->has_partial_copy =
	    !o->was_copied && files_have(c->join.dir, DATA_COPY_FOLDER);
	node->has_events_in_doubt = true; /* until it has looked */
	c->trimmer.node = node;
	c->trimmer.env = o->env;
	c->started_ms = c->able_ms = c->moved_ms = c->agreed_ms =
	    clock_mono_ms();
	/* Until the log fits the copy, the next agent must know of it too. */
	if ((e = join_open(&c->join, o->was_copied)) == ERR_OK &&
	    (e = resume_founding(c, o->was_copied)) == ERR_OK &&
	    (!o->was_copied ||
		(e = store_copy_finish(node->conf->data)) == ERR_OK) &&
	    (e = settle_doubts(c)) == ERR_OK &&
	    (e = start_if_member(c)) == ERR_OK)
		e = refresh_view(c);
	if (e != ERR_OK)
		log_error("cluster", "cannot take part: %s", err_text(e));
	return e;
}

void
coordinator_start(struct coordinator *c)
{
	loop_start(&c->loop, coordinate, c, "coordinator");
}

void
coordinator_stop(struct coordinator *c)
{
	loop_stop(&c->loop);
	if (c->node->consensus != NULL)
		loop_stop(&c->trimmer.loop);
}
