#include "config.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/gathering.h"
#include "cluster-agent/mark.h"
#include "cluster-agent/master_file.h"
#include "cluster-agent/mastership.h"
#include "cluster-agent/resignation.h"
#include "cluster-agent/tail.h"
#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/conf_cluster.h"
#include "store/base/log.h"
#include "store/bdb/env_log.h"
#include "store/bdb/env_room.h"
#include "store/bdb/group.h"
#include "store/node/beat.h"
#include "store/node/custody.h"
#include "store/node/pulse_msg.h"
#include "store/node/role.h"
#include "store/node/store.h"
#include "store/node/submit.h"

#define LOOK_MS       10
#define JOIN_AGAIN_MS 300
#define PATIENCE_MS   2000  /* of what other nodes send */
#define STAND_BACK_MS 1000  /* for an election */
#define LEAVE_MS      1000  /* at most, for others to ask */
#define SETTLE_MS     1000  /* at most, for its first role */
#define ROOM_MS       500   /* between two looks whether the disk is full */
#define FULL_MS       2000  /* then another node is better as master */
#define STUCK_MS      10000 /* to get a confirmation, or to follow */
#define HANGS_MS      10000 /* longer than a disk may take under load */

struct cluster {
	const struct conf *conf;
	const struct conf_cluster *cc;
	struct group_options group;
	struct env *env;
	struct custody *custody;
	struct store *store;
	struct role *role;
	struct peers *peers;
	struct mastership *mastership;
	struct tail *tail;
	struct resignation *resignation;
	pthread_t looker;
	bool begins_later;
	atomic_bool stopping, failed, stands_back;
	sem_t changes; /* posted when there is something new to look at */

	/* Of the looker's thread alone. */
	struct gathering *gathering;
	int64_t joined_ms;
	bool has_admitted;
	bool is_copying; /* a replica, and did not have all at the last look */
	int64_t room_due_ms;   /* when to look at the disk again */
	int64_t full_since_ms; /* 0: the disk has room */
	uint64_t confirmed;    /* the highest position, since it was elected */
	struct beat_watch confirming, following;

	/* How often that thread has looked, and what comes of it. */
	atomic_ullong looks;
	struct beat_watch of_looker, of_tail;
};

/* The library may hold a mutex of its own here, so no mutex of ours. */
static void
on_change(void *arg)
{
	struct cluster *c = arg;

	sem_post(&c->changes);
}

static void on_request(void *arg, struct slice request, struct buf *answer);

enum err
cluster_new(struct cluster **out, const struct conf *conf, struct role *role,
    bool begins_later)
{
	bool may_create = gathering_makes_group(conf->cluster, conf->data);
	struct cluster *c;

	if (!may_create && gathering_has_own_store(conf->data))
		return ERR_INVALID;
	c = xcalloc(1, sizeof(*c));
	c->conf = conf;
	c->cc = conf->cluster;
	c->role = role;
	c->begins_later = begins_later;
	c->group = (struct group_options){.conf = c->cc,
	    .is_agent = true,
	    .may_create = may_create,
	    .may_elect = may_create || mark_has_whole_store(conf->data),
	    .on_change = on_change,
	    .serve = on_request,
	    .arg = c};
	sem_init(&c->changes, 0, 0);
	c->peers = peers_new(c->cc);
	c->mastership = mastership_new(conf, c->peers);
	c->resignation = resignation_begin(c->cc, role);
	*out = c;
	return ERR_OK;
}

const struct group_options *
cluster_group(struct cluster *c)
{
	return &c->group;
}

/*
 * Open the tables, before replication does: it opens each as soon as a record
 * for it comes, and whoever opens a table first decides whether its pages have
 * versions, which only this function asks for.  So the tables that are there
 * are opened before replication starts, and the node that makes the group makes
 * them before.  If replication came first all the same, with a table that is
 * new here, the agent has to begin anew.
 */
static bool
open_tables(struct cluster *c, bool create)
{
	enum err e;

	/* A copy of the store that is not complete can be opened, too. */
	if (c->is_copying)
		return false;
	/* To close a table while locked out takes 5 s. */
	if (group_is_locked_out(c->env))
		return false;
	e = store_open_tables(c->store, create);
	if (e == ERR_CORRUPT)
		atomic_store(&c->stands_back, true);
	if (e != ERR_OK && e != ERR_UNAVAILABLE)
		atomic_store(&c->failed, true);
	return e == ERR_OK;
}

/*
 * Note which members of the group are connected.  One that is only being let in
 * is on the library's list, too, but is not connected.
 */
static void
tell_members(struct cluster *c)
{
	uint64_t members = role_members(c->role);
	struct group_members m;
	size_t i;

	group_list(c->env, &m);
	for (i = 0; i < c->cc->nnodes; i++)
		if (m.is_connected[i])
			members |= (uint64_t)1 << i;
	role_set_members(c->role, members);
	gathering_note(c->gathering, &m, mastership_knows_master(c->mastership),
	    clock_mono_ms());
}

/* Do what gathering.h advises. */
static void
take_advice(struct cluster *c, const struct group_state *s)
{
	switch (gathering_advise(c->gathering, s, clock_mono_ms())) {
	case GATHERING_GO_ON:
		return;
	case GATHERING_RULE:
		if (!store_is_open(c->store))
			return;
		log_warn(
		    "cluster", "all other nodes are empty, becoming master");
		if (group_rule(c->env) == ERR_OK)
			return;
		break;
	case GATHERING_JOIN:
		log_warn("cluster", "removed from the group, rejoining");
		break;
	}
	atomic_store(&c->failed, true);
}

/* With a full disk it stands for election last: others may be worse off. */
static void
look_for_room(struct cluster *c, int64_t now_ms)
{
	bool is_full;

	if (now_ms < c->room_due_ms)
		return;
	c->room_due_ms = now_ms + ROOM_MS;
	is_full = env_disk_is_full(c->env);
	mastership_note_able(
	    c->mastership, !is_full && mark_has_whole_store(c->conf->data));
	if (is_full == (c->full_since_ms != 0))
		return;
	c->full_since_ms = is_full ? now_ms : 0;
	group_stand_last(c->env, is_full);
}

/*
 * For how long a node that was elected has been no master, or one to whom a
 * quorum confirms nothing, though there is something to confirm.  Who loses its
 * lease for a moment begins a new tenure, in which nothing is acked yet; that
 * is no progress.
 */
static int64_t
unconfirmed_ms(struct cluster *c, int64_t now_ms)
{
	uint64_t acked = role_acked(c->role);
	struct role_view view;

	role_look(c->role, &view);
	if (acked > c->confirmed)
		c->confirmed = acked;
	if (view.kind != ROLE_MASTER || c->confirmed < view.position)
		return beat_still_ms(&c->confirming, c->confirmed, now_ms);
	c->confirming = (struct beat_watch){0};
	return 0;
}

/* Whether another node says that it is master, and this one does not notice. */
static bool
is_left_out(struct cluster *c, int64_t now_ms)
{
	if (mastership_knows_master(c->mastership) ||
	    !peers_survey(c->peers).has_master) {
		c->following = (struct beat_watch){0};
		return false;
	}
	return beat_still_ms(&c->following, 1, now_ms) >= STUCK_MS;
}

static bool
may_rule(struct cluster *c, int64_t now_ms)
{
	const char *why = NULL;

	if (c->full_since_ms != 0 && now_ms - c->full_since_ms >= FULL_MS)
		why = "the disk is full";
	if (unconfirmed_ms(c, now_ms) >= STUCK_MS)
		why = "writes are not being confirmed by a quorum";
	if (why == NULL || !peers_survey(c->peers).can_write)
		return true;
	log_warn("cluster", "%s, stepping down as master", why);
	return false;
}

/*
 * Whether this node can do its work, or has to leave the group for a moment, as
 * the log says.  The library replaces a master that nobody hears.  One that is
 * heard, but cannot write since its disk is full, or gets nothing confirmed
 * since the network to it is too narrow, would stay; and so would one that was
 * elected, and that no majority follows.  It gives its role away if a quorum of
 * the others could go on; a cluster where nobody could do better keeps its
 * master.
 *
 * And the library may never notice who is master, after a node has joined; that
 * node then begins anew.
 */
static bool
can_work(struct cluster *c)
{
	int64_t now_ms = clock_mono_ms();

	look_for_room(c, now_ms);
	if (mastership_is_elected(c->mastership))
		return may_rule(c, now_ms);
	if (!is_left_out(c, now_ms))
		return true;
	log_warn("cluster", "not following the master, restarting");
	return false;
}

/*
 * Replication locks everybody out while a node takes its first role.  A worker
 * that opens the environment just then spoils it (see env_close()), and the
 * agent has to begin anew.  But a node that finds no master serves reads.
 */
static bool
has_settled(const struct cluster *c, const struct group_state *s)
{
	return s->role == GROUP_IS_MASTER || s->is_synced ||
	       clock_mono_ms() - c->joined_ms >= SETTLE_MS;
}

static void
look_at_group(struct cluster *c)
{
	struct group_state s;
	bool is_ready, is_master;

	atomic_fetch_add(&c->looks, 1);
	if (group_look(c->env, &s) != ERR_OK)
		return;
	tell_members(c);
	if (!can_work(c)) {
		atomic_store(&c->stands_back, true);
		atomic_store(&c->failed, true);
	}
	take_advice(c, &s);
	is_master = s.role == GROUP_IS_MASTER;
	if (is_master || s.is_synced)
		gathering_note_copy(c->gathering, c->env, clock_mono_ms());
	is_ready = store_is_open(c->store) || open_tables(c, is_master);
	/* The workers have nothing to do here before there are tables. */
	if (is_ready && !c->has_admitted && has_settled(c, &s)) {
		c->has_admitted = true;
		if (custody_admit(c->custody) != ERR_OK)
			atomic_store(&c->failed, true);
	}
	if (!mastership_decide(c->mastership, &s, is_ready))
		atomic_store(&c->failed, true);
	c->is_copying = s.role == GROUP_CLIENT && !s.is_synced;
}

/* Rest for ms, or until something changes.  False: it is time to stop. */
static bool
rest_until_change(struct cluster *c, int64_t ms)
{
	struct timespec until = clock_mono_time(clock_mono_ms() + ms);

	sem_clockwait(&c->changes, CLOCK_MONOTONIC, &until);
	while (sem_trywait(&c->changes) == 0)
		continue;
	return !atomic_load(&c->stopping) && !atomic_load(&c->failed);
}

/* A node that is not in the group yet asks until somebody lets it in. */
static enum err
join_group(struct cluster *c)
{
	int64_t until_ms = clock_mono_ms() + STAND_BACK_MS;
	bool was_told = false;
	enum err e;

	/* Let the others elect one of them. */
	while (c->begins_later && clock_mono_ms() < until_ms &&
	       rest_until_change(c, LOOK_MS))
		continue;
	resignation_end(&c->resignation);
	if (!open_tables(c, c->group.may_create) && atomic_load(&c->failed))
		return ERR_RECOVERY;
	while ((e = group_start(c->env, &c->group)) == ERR_NO_MASTER) {
		if (!was_told)
			log_info("cluster", "waiting for the other nodes");
		was_told = true;
		gathering_call(c->cc, c->conf->data);
		/* There may be no group to wait for. */
		if (c->cc->self == 0 && !gathering_others_take_part(c->cc))
			return ERR_RECOVERY;
		if (!rest_until_change(c, JOIN_AGAIN_MS))
			return ERR_UNAVAILABLE;
	}
	return e;
}

static void
on_request(void *arg, struct slice request, struct buf *answer)
{
	struct cluster *c = arg;

	if (pulse_msg_is(request))
		mastership_answer(c->mastership, request, answer);
	else
		submit_serve(c->store, request, answer);
}

static void *
look_on(void *arg)
{
	struct cluster *c = arg;
	enum err e;

	/* In this order: what is marked as the group's is not made anew. */
	if ((e = join_group(c)) == ERR_OK && c->group.may_create)
		e = mark_make(c->conf->data, MARK_WHOLE);
	if (e == ERR_OK)
		e = mark_make(c->conf->data, MARK_GROUP);
	if (e != ERR_OK) {
		if (!atomic_load(&c->stopping))
			atomic_store(&c->failed, true);
		return NULL;
	}
	log_info("cluster", "joined the group, listening on %s",
	    c->cc->nodes[c->cc->self].listen);
	c->joined_ms = clock_mono_ms();
	c->gathering = gathering_new(c->cc, c->conf->data);
	mastership_meet_peers(c->mastership);
	do
		look_at_group(c);
	while (rest_until_change(c, LOOK_MS));
	gathering_free(&c->gathering);
	return NULL;
}

enum err
cluster_start(struct cluster *c, struct env *env, struct custody *custody)
{
	struct store_options o = {.program = "rill-agent",
	    .conf = c->conf,
	    .patience_ms = PATIENCE_MS};
	enum err e;

	c->env = env;
	c->custody = custody;
	role_reset(c->role, true);
	e = master_file_write(c->conf->data, ROLE_NONE, "");
	if (e != ERR_OK || (e = store_adopt(&c->store, &o, env)) != ERR_OK)
		return e;
	c->tail = tail_start(env, c->store, c->role);
	mastership_begin(c->mastership, env, c->role, c->tail);
	if (pthread_create(&c->looker, NULL, look_on, c) != 0) {
		log_error("cluster", "cannot start a thread");
		return ERR_IO;
	}
	return ERR_OK;
}

struct store *
cluster_store(struct cluster *c)
{
	return c->store;
}

struct mastership *
cluster_mastership(struct cluster *c)
{
	return c->mastership;
}

/*
 * Whether this node's store hangs, for its disk does, or a lock is never given
 * back.  If it is master, no node can write, while the library goes on telling
 * the others that this one is there.  If it is none, it follows nobody again,
 * and elects nobody.
 */
static bool
store_hangs(struct cluster *c)
{
	bool is_elected = mastership_is_elected(c->mastership);
	uint64_t looks = atomic_load(&c->looks); /* 0: not in the group yet */
	int64_t now_ms = clock_mono_ms(), looker, tail;

	looker = beat_still_ms(&c->of_looker, looks, now_ms);
	tail = beat_still_ms(&c->of_tail, tail_looks(c->tail), now_ms);
	if ((looks == 0 || looker < HANGS_MS) &&
	    (!is_elected || tail < HANGS_MS))
		return false;
	log_warn("cluster", "the store is hung, %s",
	    is_elected ? "stepping down as master" : "restarting");
	if (is_elected)
		atomic_store(&c->stands_back, true);
	return true;
}

bool
cluster_has_failed(struct cluster *c)
{
	return c != NULL && (atomic_load(&c->failed) ||
				tail_has_failed(c->tail) || store_hangs(c));
}

void
cluster_stop(struct cluster *c)
{
	if (c == NULL)
		return;
	atomic_store(&c->stopping, true);
	on_change(c);
	pthread_join(c->looker, NULL);
	tail_stop(&c->tail);
	mastership_end(c->mastership);
}

void
cluster_take_leave(struct cluster *c)
{
	int64_t ms;

	if (c == NULL || !mastership_is_elected(c->mastership))
		return;
	ms = peers_least_lease_ms(c->cc);
	c->resignation = resignation_begin(c->cc, c->role);
	clock_sleep_ms(ms < LEAVE_MS ? ms : LEAVE_MS);
	resignation_end(&c->resignation);
}

void
cluster_need_logs(struct cluster *c, struct env_log_need *need)
{
	need->keep_bytes = (uint64_t)c->cc->log_keep_mb << 20;
	need->from_file = peers_survey(c->peers).oldest_log;
}

void
cluster_refuse(struct cluster *c)
{
	if (c == NULL)
		return;
	atomic_store(&c->failed, true); /* or look_at_group() opens it again */
	store_shut(c->store);
}

bool
cluster_stands_back(struct cluster *c)
{
	return c != NULL && atomic_load(&c->stands_back);
}

enum err
cluster_step_down(struct cluster *c)
{
	if (!mastership_is_master(c->mastership))
		return ERR_NOT_MASTER;
	log_info("cluster", "stepping down on request");
	atomic_store(&c->stands_back, true);
	atomic_store(&c->failed, true);
	return ERR_OK;
}
