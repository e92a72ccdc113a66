#include "config.h"

#include <stdatomic.h>
#include <string.h>

#include "cluster-agent/lifeline.h"
#include "cluster-agent/master_file.h"
#include "cluster-agent/mastership.h"
#include "cluster-agent/tail.h"
#include "cluster-agent/tenure.h"
#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/bdb/env.h"
#include "store/bdb/group.h"
#include "store/node/role.h"

/*
 * A master that no majority has confirmed in time is none at once, as every
 * process knows by itself.  It is told, and begins a new tenure, only after so
 * long: the nodes may just be slow.
 */
#define LAPSE_MS 1000

#define FILE_AGAIN_MS 1000 /* to the next try, if a write failed */
#define NEVER         INT64_MAX

struct mastership {
	struct env *env;
	struct role *role;
	struct tail *tail;
	const char *dir; /* the data folder */
	bool syncs;      /* as a replica, before it acknowledges */
	const struct conf_cluster *conf;
	struct peers *peers;

	/* These change under the mutex; anybody may look. */
	atomic_bool is_elected; /* by the library */
	atomic_bool is_master;
	_Atomic enum role_kind told; /* to all who have to know: tell_role() */
	atomic_bool is_able;         /* to be master; see struct pulse */

	struct mutex mutex; /* of all below */
	struct group_state state;
	struct tenure_bond bond;
	struct lifeline lifeline; /* of the master that it follows, or did */
	uint32_t lifeline_gen;
	const char *told_url; /* the master's, "" when nobody is */
	int64_t file_due_ms;  /* when the master file is written once more */
	int acks;             /* told the library, or -1 */
	int64_t pace_ms;      /* likewise */
};

struct mastership *
mastership_new(const struct conf *conf, struct peers *peers)
{
	struct mastership *m = xcalloc(1, sizeof(*m));

	m->dir = conf->data;
	m->conf = conf->cluster;
	m->peers = peers;
	m->syncs = conf->durability == CONF_DISK &&
		   m->conf->replica_durability == CONF_REPLICA_DISK;
	m->acks = -1;
	mutex_init(&m->mutex);
	return m;
}

void
mastership_begin(
    struct mastership *m, struct env *env, struct role *role, struct tail *tail)
{
	/* Nobody is bound for longer: the file is of before a reboot. */
	int64_t most = clock_boot_ms() + peers_most_lease_ms(m->conf);
	int64_t bound = role_bound_until(role);

	m->env = env;
	m->role = role;
	m->tail = tail;
	m->bond.earlier_until = bound < most ? bound : most;
	m->told_url = "";
	m->file_due_ms = NEVER;
	if (role_tie_to_process(role))
		peers_allow_lifelines(m->peers);
}

/* Until when another master than that of gen may rely on this node. */
static int64_t
bound_until(struct mastership *m, uint32_t gen)
{
	assert(mutex_is_held(&m->mutex));
	if (lifeline_has_ended(&m->lifeline)) {
		log_info("cluster", "the master's agent has exited");
		tenure_release(&m->bond, m->lifeline_gen);
	}
	return tenure_bound_until(&m->bond, gen);
}

/*
 * Say what this node is, and who is master, if it is a change.  The node's
 * processes look into the mapped file (store/node/role.h), others into the
 * master file; the log says it as well.
 */
static void
tell_role(struct mastership *m, enum role_kind kind, int master)
{
	const char *url = kind == ROLE_NONE ? "" : m->conf->nodes[master].url;
	int64_t now = clock_mono_ms();
	enum err e;

	assert(mutex_is_held(&m->mutex));
	if (kind != m->told || strcmp(url, m->told_url) != 0) {
		role_assume(m->role, kind, url);
		m->told = kind;
		m->told_url = url;
		m->file_due_ms = now;
		log_info("cluster", "%s, master: %s", role_text(kind),
		    url[0] == '\0' ? "unknown" : url);
	}
	if (now < m->file_due_ms)
		return;
	e = master_file_write(m->dir, kind, url);
	m->file_due_ms = e == ERR_OK ? NEVER : now + FILE_AGAIN_MS;
}

/*
 * A quorum is one of the group's members.  Until all nodes have joined, that
 * would be fewer than a quorum of the configured nodes, so all must confirm.
 */
static void
choose_acks(struct mastership *m, const struct group_members *members)
{
	enum conf_acks acks = m->conf->acks;

	if (members->n < m->conf->nnodes || m->conf->nnodes == 2)
		acks = CONF_ACKS_ALL;
	if ((int)acks != m->acks && group_set_acks(m->env, acks) == ERR_OK)
		m->acks = (int)acks;
}

/* The library has made this node master just now. */
static void
begin_tenure(struct mastership *m)
{
	log_info("cluster", "elected, generation %u", m->state.gen);
	atomic_store(&m->is_elected, true);
	/* Each commit says by itself when it need not wait for the disk. */
	group_set_sync(m->env, true);
	peers_elected(m->peers, m->state.gen, bound_until(m, m->state.gen));
}

static void
rule(struct mastership *m)
{
	bool was_told = m->told == ROLE_MASTER, may_begin;
	struct env *env = m->env;
	struct group_members members;
	int64_t until_ms;

	group_list(env, &members);
	choose_acks(m, &members);
	if (!m->is_master)
		peers_free_self(m->peers, bound_until(m, m->state.gen));
	until_ms = peers_support(m->peers, members.is_connected, &may_begin);
	if (!m->is_master)
		m->is_master =
		    may_begin && members.n >= conf_cluster_quorum(m->conf);
	else if (until_ms <= clock_boot_ms() - LAPSE_MS)
		m->is_master = false;
	if (!m->is_master) {
		tell_role(m, ROLE_NONE, GROUP_NOBODY);
		return;
	}
	env_use_snapshots(env, true);
	tell_role(m, ROLE_MASTER, (int)m->conf->self);
	role_prolong(m->role, until_ms);
	if (peers_survey(m->peers).wants_word)
		tail_speak(m->tail);
	if (!was_told)
		group_expect_requests(env);
}

static void
follow(struct mastership *m)
{
	int master = m->state.master;
	struct group_members members;

	group_list(m->env, &members);
	env_use_snapshots(m->env, false);
	group_set_sync(m->env, m->syncs);
	if (master == GROUP_NOBODY || master == (int)m->conf->self ||
	    !members.is_connected[master])
		tell_role(m, ROLE_NONE, GROUP_NOBODY);
	else
		tell_role(m, ROLE_REPLICA, master);
}

/* Have the library wait for other nodes as long as they need. */
static void
keep_pace(struct mastership *m)
{
	int64_t least_ms = peers_least_lease_ms(m->conf);
	int64_t ms = peers_pace_ms(m->peers);

	if (ms == m->pace_ms)
		return;
	if (m->pace_ms <= least_ms && ms > least_ms)
		log_info("cluster", "the other nodes are responding slowly");
	if (m->pace_ms > least_ms && ms <= least_ms)
		log_info(
		    "cluster", "the other nodes are responding quickly again");
	m->pace_ms = ms;
	group_set_pace(m->env, ms, ms < least_ms);
}

/* As mastership_decide(), from m->state. */
static bool
decide(struct mastership *m)
{
	bool was_elected = atomic_load(&m->is_elected);

	keep_pace(m);
	if (m->state.role == GROUP_IS_MASTER && !m->state.was_master) {
		if (!was_elected)
			begin_tenure(m);
		rule(m);
		return true;
	}
	if (!was_elected && !m->state.was_master) {
		follow(m);
		return true;
	}
	tell_role(m, ROLE_NONE, GROUP_NOBODY);
	log_info("cluster", "no longer master, restarting");
	return false;
}

bool
mastership_decide(
    struct mastership *m, const struct group_state *s, bool has_tables)
{
	bool goes_on = true;

	mutex_lock(&m->mutex);
	m->state = *s;
	if (has_tables || s->role != GROUP_IS_MASTER || s->was_master)
		goes_on = decide(m);
	mutex_unlock(&m->mutex);
	return goes_on;
}

/*
 * What this node tells the others of itself.  A master that knows what is acked
 * tells how far that is, for there may always be appends that are not yet.
 */
static void
describe_self(struct mastership *m, struct pulse *p)
{
	const char *listen = m->conf->nodes[m->conf->self].listen;
	struct role *role = m->role;
	uint64_t acked = role_acked(role);
	struct role_view view;

	assert(mutex_is_held(&m->mutex));
	role_look(role, &view);
	*p = (struct pulse){.role = view.kind,
	    .is_acked = acked > 0,
	    .gen = m->state.gen,
	    .wants_word = m->state.role == GROUP_CLIENT && !m->state.is_synced,
	    .version = PULSE_MSG_LATEST,
	    .is_able = m->is_able,
	    .position = acked > 0 ? acked : view.position,
	    .log_file = m->state.log_file};
	memcpy(p->listen, listen, strlen(listen) + 1);
}

static void
describe_for_peers(void *arg, struct pulse *mine)
{
	struct mastership *m = arg;

	mutex_lock(&m->mutex);
	describe_self(m, mine);
	mutex_unlock(&m->mutex);
}

void
mastership_meet_peers(struct mastership *m)
{
	peers_start(m->peers, m->env, describe_for_peers, m);
}

/* Looked up anew: this node may have turned to another since. */
static bool
has_as_master(
    struct mastership *m, const struct pulse *asks, struct group_state *s)
{
	return group_look(m->env, s) == ERR_OK && s->role == GROUP_CLIENT &&
	       s->master >= 0 && s->gen == asks->gen &&
	       strcmp(m->conf->nodes[s->master].listen, asks->listen) == 0;
}

/* Who asks relies on a yes from now on. */
static void
bind_to(struct mastership *m, const struct pulse *asks)
{
	int64_t lease_ms = asks->version == PULSE_MSG_FIRST
			       ? peers_least_lease_ms(m->conf)
			       : asks->lease_ms;

	mutex_lock(&m->mutex);
	tenure_bind(&m->bond, asks->gen, lease_ms, clock_boot_ms());
	role_bind(m->role, tenure_bound_until(&m->bond, 0));
	if (asks->lifeline.port != 0 && asks->gen != 0) {
		lifeline_watch(&m->lifeline, &asks->lifeline,
		    m->conf->nodes[m->conf->self].port);
		m->lifeline_gen = asks->gen;
	}
	mutex_unlock(&m->mutex);
}

/*
 * Whether this node follows who asks.  It is bound before it looks for the last
 * time, so that no other master can hear that it is free once that has said
 * yes.  What it has is then what the master has, once it is synced.
 */
static bool
follows(struct mastership *m, const struct pulse *asks)
{
	struct group_state s;
	bool yes;

	if (!has_as_master(m, asks, &s))
		return false;
	bind_to(m, asks);
	if (!has_as_master(m, asks, &s))
		return false;
	mutex_lock(&m->mutex);
	yes = !atomic_load(&m->is_elected);
	mutex_unlock(&m->mutex);
	if (yes && s.is_synced && asks->is_acked)
		role_raise_kept(m->role, asks->position);
	return yes;
}

/* For how long another master than that of gen may rely on this node. */
static uint32_t
bound_ms(struct mastership *m, uint32_t gen)
{
	int64_t ms = bound_until(m, gen) - clock_boot_ms();

	if (ms <= 0)
		return 0;
	return ms < PULSE_MSG_MOST_MS ? (uint32_t)ms : PULSE_MSG_MOST_MS;
}

void
mastership_answer(
    struct mastership *m, struct slice request, struct buf *answer)
{
	struct pulse asks, mine;
	bool yes;

	if (pulse_msg_decode(&asks, request) != ERR_OK)
		return;
	yes = follows(m, &asks);
	mutex_lock(&m->mutex);
	describe_self(m, &mine);
	mine.version = asks.version;
	mine.bound_ms = bound_ms(m, asks.gen);
	peers_note(m->peers, &asks);
	mutex_unlock(&m->mutex);
	if (asks.role == ROLE_MASTER)
		role_set_master_position(m->role, asks.position);
	mine.follows = yes;
	mine.is_acked = false;
	mine.gen = yes ? asks.gen : mine.gen; /* that may be an older one */
	pulse_msg_encode(answer, &mine);
}

bool
mastership_is_elected(struct mastership *m)
{
	return atomic_load(&m->is_elected);
}

bool
mastership_is_master(struct mastership *m)
{
	return atomic_load(&m->is_master);
}

bool
mastership_knows_master(struct mastership *m)
{
	return atomic_load(&m->told) != ROLE_NONE;
}

bool
mastership_look(struct mastership *m, size_t node, struct peer_view *v)
{
	if (node != m->conf->self)
		return peers_look(m->peers, node, v);
	*v = (struct peer_view){.age_ms = 0};
	describe_for_peers(m, &v->last);
	return true;
}

void
mastership_note_able(struct mastership *m, bool is_able)
{
	atomic_store(&m->is_able, is_able);
}

void
mastership_end(struct mastership *m)
{
	mutex_lock(&m->mutex);
	tell_role(m, ROLE_NONE, GROUP_NOBODY);
	mutex_unlock(&m->mutex);
	peers_stop(m->peers);
}
