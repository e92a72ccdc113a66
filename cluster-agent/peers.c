#include "config.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/lifeline.h"
#include "cluster-agent/peers.h"
#include "cluster-agent/resignation.h"
#include "cluster-agent/tenure.h"
#include "store/base/alloc.h"
#include "store/base/buf.h"
#include "store/base/clock.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/bdb/group.h"
#include "store/bdb/sockets.h"

/* A node that was elected asks twice a beat; another once in so many beats. */
#define CALM 5

/* How soon an elected node asks again when the answer was not yes. */
#define SOON_MS 5

/*
 * A lease lasts for so many beats at least, and at most so long if more.  Where
 * all answer promptly it is half a beat shorter.
 */
#define LEASE_BEATS   3
#define MOST_LEASE_MS 3000

#define LEAST_PATIENCE_MS 200 /* with an answer; grows when none comes */

/*
 * A node counts as silent when nothing was heard of it for SILENT_MS, and for
 * the time in which MISSED pulses should have come.
 */
#define SILENT_MS 2000
#define MISSED    3

/* What a replica wants it repeats at least so often; an older pulse is void. */
#define WANTED_MS 1000

struct peer {
	struct peers *all;
	size_t node;
	pthread_t thread;
	struct group_line *line;
	struct pulse last;
	int64_t heard_ms;     /* 0: never */
	unsigned int version; /* of pulses that it understands; 0: unknown */
	int64_t lease_ms;     /* in its last question */

	/* Of its thread alone. */
	int64_t patience_ms; /* with an answer */
	bool follows;        /* as it said when it was last asked */
	struct lifeline lifeline;
};

struct peers {
	struct env *env;
	const struct conf_cluster *conf;
	peers_describe_f *describe;
	void *arg;
	/* By node.  This node's own entry has what it said last. */
	struct peer peers[CONF_MAX_NODES];
	struct mutex mutex;
	pthread_cond_t wake;
	bool takes_part;
	bool has_lifelines;

	/* Set when this node is elected. */
	bool is_elected;
	uint32_t gen;
	struct tenure tenure;
	int64_t renewed_ms; /* when the last yes that counts was asked for */
	struct tenure_lease lease;
};

int64_t
peers_least_lease_ms(const struct conf_cluster *conf)
{
	return LEASE_BEATS * (int64_t)conf->heartbeat_ms;
}

int64_t
peers_most_lease_ms(const struct conf_cluster *conf)
{
	int64_t least_ms = peers_least_lease_ms(conf);

	return least_ms > MOST_LEASE_MS ? least_ms : MOST_LEASE_MS;
}

static void
keep_pulse(struct peer *p, const struct pulse *heard)
{
	mutex_lock(&p->all->mutex);
	if (p->all->takes_part) {
		p->last = *heard;
		p->version = heard->version;
		if (heard->lease_ms != 0)
			p->lease_ms = heard->lease_ms;
		p->heard_ms = clock_mono_ms();
	}
	mutex_unlock(&p->all->mutex);
}

/* The node's answer, over a line that is open or can be. */
static enum err
exchange_pulses(struct peer *p, const struct pulse *mine, struct pulse *answer)
{
	struct buf request = {0}, came = {0};
	enum err e;

	pulse_msg_encode(&request, mine);
	e = ERR_NO_MEMORY;
	if (!buf_failed(&request))
		e = group_line_ask(
		    p->line, buf_slice(&request), p->patience_ms, &came);
	if (e == ERR_OK)
		e = pulse_msg_decode(answer, buf_slice(&came));
	buf_fini(&request);
	buf_fini(&came);
	return e;
}

/* As exchange_pulses(), in a version that the node understands. */
static enum err
converse(struct peer *p, struct pulse *mine, struct pulse *answer)
{
	bool is_old;
	enum err e;

	/* One that was away may be another version's when it comes back. */
	mutex_lock(&p->all->mutex);
	is_old = p->version == PULSE_MSG_FIRST;
	mutex_unlock(&p->all->mutex);
	mine->version = is_old && group_line_is_open(p->line)
			    ? PULSE_MSG_FIRST
			    : PULSE_MSG_LATEST;
	e = exchange_pulses(p, mine, answer);
	if (e != ERR_CORRUPT || mine->version == PULSE_MSG_FIRST)
		return e;
	mine->version = PULSE_MSG_FIRST;
	mine->lease_ms = (uint32_t)peers_least_lease_ms(p->all->conf);
	return exchange_pulses(p, mine, answer);
}

/*
 * Whether this node was elected, and has to wait until a former master cannot
 * believe in itself any more.
 */
static bool
is_waiting(struct peers *all)
{
	bool is;

	mutex_lock(&all->mutex);
	is =
	    all->is_elected && !tenure_may_begin(&all->tenure, clock_boot_ms());
	mutex_unlock(&all->mutex);
	return is;
}

/* No answer came in time: the next one may take longer. */
static void
be_patient(struct peer *p)
{
	if (p->patience_ms < MOST_LEASE_MS)
		p->patience_ms *= 2;
}

/* Whether it can be reached: to open a line to one that cannot takes long. */
static bool
can_be_reached(struct peer *p)
{
	const struct conf_cluster *c = p->all->conf;
	const struct conf_node *n = &c->nodes[p->node];
	enum err e;

	if (group_line_is_open(p->line))
		return true;
	e = sockets_probe(n->host, n->port, (int)p->patience_ms);
	if (e == ERR_UNAVAILABLE)
		be_patient(p);
	/* The machine answers, but no agent: one may be starting there. */
	if (e == ERR_NO_EVENT && is_waiting(p->all) &&
	    resignation_of(n, (int)c->heartbeat_ms)) {
		mutex_lock(&p->all->mutex);
		tenure_resigned(&p->all->tenure, p->node);
		mutex_unlock(&p->all->mutex);
		group_note_change(p->all->env);
	}
	return e == ERR_OK;
}

/* Count a yes, and see whether the lease that stood was long enough. */
static void
count_yes(struct peers *all, const struct tenure_yes *yes)
{
	int64_t before = tenure_until(&all->tenure), now_ms = clock_boot_ms();

	assert(mutex_is_held(&all->mutex));
	tenure_confirm(&all->tenure, yes, now_ms);
	if (tenure_until(&all->tenure) <= before)
		return;
	if (before != TENURE_NEVER)
		tenure_adapt(&all->lease, now_ms - all->renewed_ms, now_ms);
	all->renewed_ms = yes->asked_ms;
}

static void
note_yes(struct peer *p, uint32_t gen, const struct tenure_yes *yes)
{
	struct peers *all = p->all;
	bool counts;

	mutex_lock(&all->mutex);
	counts = all->is_elected && gen == all->gen;
	if (counts)
		count_yes(all, yes);
	mutex_unlock(&all->mutex);
	if (counts)
		group_note_change(all->env);
}

/* An answer came, or none in time, to what was asked at asked_ms. */
static void
note_pace(struct peer *p, enum err e, int64_t asked_ms)
{
	struct peers *all = p->all;
	int64_t now_ms = clock_boot_ms();

	if (e == ERR_NOT_ACKED)
		be_patient(p);
	if (e != ERR_OK)
		return;
	mutex_lock(&all->mutex);
	tenure_adapt(&all->lease, now_ms - asked_ms, now_ms);
	mutex_unlock(&all->mutex);
}

/* Whether it follows this node. */
static bool
agrees(struct peer *p, struct pulse *mine)
{
	struct tenure_yes yes = {.node = p->node, .asked_ms = clock_boot_ms()};
	bool was_open = group_line_is_open(p->line);
	struct pulse answer;
	enum err e = converse(p, mine, &answer);

	/* To open a line takes longer than to use it. */
	if (was_open)
		note_pace(p, e, yes.asked_ms);
	if (e != ERR_OK)
		return false;
	keep_pulse(p, &answer);
	yes.lease_ms = mine->lease_ms;
	yes.bound_ms = answer.version == PULSE_MSG_FIRST
			   ? peers_least_lease_ms(p->all->conf)
			   : answer.bound_ms;
	if (answer.follows)
		note_yes(p, answer.gen, &yes);
	return answer.follows;
}

/* For how long to rely on a yes: older nodes wait for the least lease alone. */
static int64_t
lease_ms(struct peers *all)
{
	const struct conf_cluster *c = all->conf;
	size_t i;

	assert(mutex_is_held(&all->mutex));
	for (i = 0; i < c->nnodes; i++)
		if (i != c->self && all->peers[i].version < PULSE_MSG_LATEST)
			return all->lease.least_ms;
	if (tenure_is_prompt(&all->lease, clock_boot_ms()))
		return all->lease.least_ms - (int64_t)c->heartbeat_ms / 2;
	return all->lease.ms;
}

/* The question for a node. */
static void
prepare_question(struct peer *p, struct pulse *mine)
{
	struct peers *all = p->all;
	bool may_hold;

	all->describe(all->arg, mine);
	mutex_lock(&all->mutex);
	mine->lease_ms = (uint32_t)lease_ms(all);
	may_hold = all->has_lifelines && p->version == PULSE_MSG_LATEST;
	mutex_unlock(&all->mutex);
	keep_pulse(&all->peers[all->conf->self], mine);
	/* Not before it is master: the node may still watch the last one's. */
	if (may_hold && p->follows && mine->role == ROLE_MASTER)
		lifeline_hold(&p->lifeline, &all->conf->nodes[p->node]);
	mine->lifeline = p->lifeline.master;
}

/*
 * Returns when to ask again, in ms.  A node that was just elected asks again at
 * once if the other one has not turned to it yet, has just died, or is still
 * bound to the last master.
 */
static int64_t
ask_peer(struct peer *p, bool in_a_hurry)
{
	int64_t beat_ms = (int64_t)p->all->conf->heartbeat_ms;
	struct pulse mine;
	bool is_there;

	prepare_question(p, &mine);
	is_there = can_be_reached(p);
	p->follows = is_there && agrees(p, &mine);
	if (!in_a_hurry)
		return beat_ms * CALM;
	if (is_there && (!p->follows || is_waiting(p->all)))
		return SOON_MS;
	return beat_ms / 2;
}

/* Rest for ms, or until it is urgent.  False: it is time to stop. */
static bool
rest_until_hurry(struct peers *all, int64_t ms, bool *in_a_hurry)
{
	int64_t until_ms = clock_mono_ms() + ms;
	bool go_on;

	mutex_lock(&all->mutex);
	while (all->takes_part && all->is_elected == *in_a_hurry &&
	       mutex_wait_until(&all->mutex, &all->wake, until_ms))
		continue;
	*in_a_hurry = all->is_elected;
	go_on = all->takes_part;
	mutex_unlock(&all->mutex);
	return go_on;
}

static void *
keep_asking(void *arg)
{
	struct peer *p = arg;
	bool in_a_hurry = false;
	int64_t ms;

	do
		ms = ask_peer(p, in_a_hurry);
	while (rest_until_hurry(p->all, ms, &in_a_hurry));
	return NULL;
}

static void
start_peer(struct peers *all, size_t node)
{
	struct peer *p = &all->peers[node];

	p->node = node;
	p->line = group_line_new(all->env, (int)node);
	p->patience_ms = all->lease.least_ms < LEAST_PATIENCE_MS
			     ? LEAST_PATIENCE_MS
			     : all->lease.least_ms;
	if (pthread_create(&p->thread, NULL, keep_asking, p) != 0) {
		log_error("peers", "cannot start a thread");
		abort();
	}
}

struct peers *
peers_new(const struct conf_cluster *conf)
{
	const int64_t least_ms = peers_least_lease_ms(conf);
	struct peers *all = xcalloc(1, sizeof(*all));
	size_t i;

	all->conf = conf;
	all->lease = (struct tenure_lease){.least_ms = least_ms,
	    .most_ms = peers_most_lease_ms(conf),
	    .ms = least_ms,
	    .late_ms = clock_boot_ms()};
	mutex_init(&all->mutex);
	clock_cond_init(&all->wake);
	for (i = 0; i < conf->nnodes; i++)
		all->peers[i].all = all;
	return all;
}

static void
take_part(struct peers *all, bool does)
{
	mutex_lock(&all->mutex);
	all->takes_part = does;
	pthread_cond_broadcast(&all->wake);
	mutex_unlock(&all->mutex);
}

void
peers_start(
    struct peers *all, struct env *env, peers_describe_f *describe, void *arg)
{
	size_t i;

	all->env = env;
	all->describe = describe;
	all->arg = arg;
	take_part(all, true);
	for (i = 0; i < all->conf->nnodes; i++)
		if (i != all->conf->self)
			start_peer(all, i);
}

void
peers_stop(struct peers *all)
{
	size_t i;

	if (!all->takes_part)
		return;
	take_part(all, false);
	for (i = 0; i < all->conf->nnodes; i++)
		if (i != all->conf->self) {
			pthread_join(all->peers[i].thread, NULL);
			group_line_free(&all->peers[i].line);
		}
}

void
peers_elected(struct peers *all, uint32_t gen, int64_t bound_until)
{
	mutex_lock(&all->mutex);
	all->is_elected = true;
	all->gen = gen;
	tenure_begin(&all->tenure, all->conf, bound_until);
	pthread_cond_broadcast(&all->wake);
	mutex_unlock(&all->mutex);
}

void
peers_allow_lifelines(struct peers *all)
{
	mutex_lock(&all->mutex);
	all->has_lifelines = true;
	mutex_unlock(&all->mutex);
}

void
peers_free_self(struct peers *all, int64_t bound_until)
{
	mutex_lock(&all->mutex);
	tenure_free_self(&all->tenure, bound_until);
	mutex_unlock(&all->mutex);
}

int64_t
peers_support(
    struct peers *all, const bool is_connected[CONF_MAX_NODES], bool *may_begin)
{
	const struct conf_cluster *c = all->conf;
	int64_t now_ms = clock_boot_ms(), until_ms;
	size_t i;

	mutex_lock(&all->mutex);
	assert(all->is_elected);
	for (i = 0; i < c->nnodes; i++)
		if (i != c->self && !is_connected[i])
			tenure_lose(&all->tenure, i);
	until_ms = tenure_until(&all->tenure);
	*may_begin = tenure_may_begin(&all->tenure, now_ms);
	mutex_unlock(&all->mutex);
	return until_ms;
}

void
peers_note(struct peers *all, const struct pulse *heard)
{
	const struct conf_cluster *c = all->conf;
	size_t i;

	for (i = 0; i < c->nnodes; i++)
		if (i != c->self &&
		    strcmp(c->nodes[i].listen, heard->listen) == 0)
			keep_pulse(&all->peers[i], heard);
}

static bool
is_silent(const struct peer *p)
{
	int64_t ms = clock_mono_ms() - p->heard_ms;

	return ms > SILENT_MS &&
	       ms > MISSED * CALM * p->all->conf->heartbeat_ms;
}

int64_t
peers_pace_ms(struct peers *all)
{
	const struct peer *p;
	int64_t ms;

	mutex_lock(&all->mutex);
	ms = lease_ms(all);
	for (p = all->peers; p < all->peers + all->conf->nnodes; p++)
		if (p->lease_ms > ms && !is_silent(p))
			ms = p->lease_ms;
	mutex_unlock(&all->mutex);
	return ms;
}

static uint32_t
newest_gen(const struct peers *all)
{
	uint32_t gen = 0;
	size_t i;

	assert(mutex_is_held(&all->mutex));
	for (i = 0; i < all->conf->nnodes; i++)
		if (all->peers[i].last.gen > gen)
			gen = all->peers[i].last.gen;
	return gen;
}

bool
peers_look(struct peers *all, size_t node, struct peer_view *v)
{
	const struct peer *p = &all->peers[node];
	bool is_known;

	mutex_lock(&all->mutex);
	is_known = all->takes_part && p->heard_ms != 0;
	*v = (struct peer_view){
	    .last = p->last, .age_ms = clock_mono_ms() - p->heard_ms};
	if (p->last.gen < newest_gen(all) && v->last.role == ROLE_MASTER)
		v->last.role = ROLE_NONE;
	v->is_silent = is_silent(p);
	mutex_unlock(&all->mutex);
	return is_known;
}

struct peers_survey
peers_survey(struct peers *all)
{
	const struct conf_cluster *c = all->conf;
	struct peers_survey s = {.oldest_log = UINT32_MAX};
	struct peer_view v;
	size_t i, able = 0;

	for (i = 0; i < c->nnodes; i++) {
		if (i == c->self)
			continue;
		if (!peers_look(all, i, &v)) {
			s.oldest_log = 0;
			continue;
		}
		if (v.last.log_file < s.oldest_log)
			s.oldest_log = v.last.log_file;
		s.wants_word |= v.last.wants_word && v.age_ms < WANTED_MS;
		s.has_master |= !v.is_silent && v.last.role == ROLE_MASTER;
		able += !v.is_silent && v.last.is_able;
	}
	s.can_write = able >= conf_cluster_quorum(c);
	return s;
}
