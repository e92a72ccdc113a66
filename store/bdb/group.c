#include "config.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/log.h"
#include "store/bdb/group.h"
#include "store/bdb/handles.h"
#include "store/bdb/sockets.h"

#define MS 1000 /* the library counts microseconds */

/*
 * Threads that take what other nodes send; one is kept for the log.  A master
 * has more: each append that a replica passes on holds one.  The library wakes
 * all of them for every message (5.3.28: __repmgr_signal() is a broadcast).
 */
#define AGENT_THREADS  2
#define MASTER_THREADS 24

/*
 * A replica that hears nothing for so many heartbeats calls an election.  Where
 * all nodes answer promptly, it does so when the master's lease has ended.
 */
#define SILENT_HEARTBEATS 5

#define ACK_MS            200
#define CONNECT_AGAIN_MS  200
#define ELECTION_MS       200
#define ELECTION_AGAIN_MS 200
#define VOTE_MS           10000 /* at most, for who cannot vote yet */
#define START_MS          5000  /* at most, for a role to change */
#define LOOK_MS           2
#define PRIORITY          100
#define LAST_PRIORITY     50

static int
add_site(DB_ENV *h, const struct group_options *o, size_t node)
{
	const struct conf_node *n = &o->conf->nodes[node];
	DB_SITE *site;
	int r;

	if ((r = h->repmgr_site(h, n->host, n->port, &site, 0)) != 0)
		return r;
	if (node == o->conf->self) {
		r = site->set_config(site, DB_LOCAL_SITE, 1);
		if (r == 0 && o->may_create)
			r = site->set_config(site, DB_GROUP_CREATOR, 1);
	} else {
		r = site->set_config(site, DB_BOOTSTRAP_HELPER, 1);
	}
	site->close(site);
	return r;
}

struct timeout {
	int which;
	unsigned int ms;
};

static int
set_timeouts(DB_ENV *h, const struct timeout *t, size_t n)
{
	size_t i;
	int r = 0;

	for (i = 0; r == 0 && i < n; i++)
		r = h->rep_set_timeout(h, t[i].which, t[i].ms * MS);
	return r;
}

static unsigned int
larger(unsigned int a, unsigned int b)
{
	return a > b ? a : b;
}

/*
 * What depends on how fast the others are.  An acknowledgement that comes later
 * never counts: the next commit waits for its own.
 */
static int
keep_pace(DB_ENV *h, const struct conf_cluster *c, unsigned int ms, bool prompt)
{
	const struct timeout timeouts[] = {
	    {DB_REP_ACK_TIMEOUT, larger(ACK_MS, ms / 2)},
	    {DB_REP_ELECTION_TIMEOUT, larger(ELECTION_MS, ms / 2)},
	    {DB_REP_HEARTBEAT_MONITOR,
		prompt ? ms : larger(c->heartbeat_ms * SILENT_HEARTBEATS, ms)},
	};

	return set_timeouts(
	    h, timeouts, sizeof(timeouts) / sizeof(timeouts[0]));
}

/* Settings of the whole environment, which the agent makes for all. */
static int
configure_site(DB_ENV *h, const struct group_options *o)
{
	const struct timeout timeouts[] = {
	    {DB_REP_CHECKPOINT_DELAY, 0}, /* for weak machines: 30 s */
	    {DB_REP_CONNECTION_RETRY, CONNECT_AGAIN_MS},
	    {DB_REP_ELECTION_RETRY, ELECTION_AGAIN_MS},
	    {DB_REP_HEARTBEAT_SEND, o->conf->heartbeat_ms / 2},
	};
	const struct {
		uint32_t which;
		bool on;
	} ways[] = {
	    {DB_REP_CONF_BULK, true},
	    /* A call that must wait for a sync says so, and is made again. */
	    {DB_REP_CONF_NOWAIT, true},
	    {DB_REPMGR_CONF_ELECTIONS, o->may_elect},
	    /*
	     * A master that restarts while the first of the others joins is one
	     * of two in the group, and the other cannot vote before it has
	     * joined.  What is acked then is on both; and who rules is not the
	     * library's to say alone, see tenure.h.
	     */
	    {DB_REPMGR_CONF_2SITE_STRICT, o->conf->nnodes == 2},
	};
	int r = keep_pace(h, o->conf, 0, false);
	size_t i;

	if (r == 0)
		r = h->rep_set_priority(h, PRIORITY);
	if (r == 0)
		r = set_timeouts(
		    h, timeouts, sizeof(timeouts) / sizeof(timeouts[0]));
	for (i = 0; r == 0 && i < sizeof(ways) / sizeof(ways[0]); i++)
		r = h->rep_set_config(h, ways[i].which, ways[i].on);
	return r;
}

static void
on_message(
    DB_ENV *h, DB_CHANNEL *channel, DBT *request, uint32_t n, uint32_t flags)
{
	const struct group_options *o = &((struct env *)h->app_private)->group;
	struct buf answer = {0};
	DBT out = {0};

	if (n == 1 && o->serve != NULL)
		o->serve(o->arg, slice(request->data, request->size), &answer);
	if ((flags & DB_REPMGR_NEED_RESPONSE) != 0) {
		out.data = answer.p;
		out.size = buf_failed(&answer) ? 0 : (uint32_t)answer.n;
		channel->send_msg(channel, &out, 1, 0);
	}
	buf_fini(&answer);
}

int
group_configure(DB_ENV *h, const struct group_options *o)
{
	const size_t self = o->conf->self;
	size_t i;
	int r;

	sockets_prepare();
	/*
	 * This node first.  The library takes what comes over a channel that
	 * was opened here as a sign of life of the first site that it was told
	 * of (5.3.28: establish_connection() leaves conn->eid 0).  Were that
	 * the master, nobody would notice when it stands still.
	 */
	r = add_site(h, o, self);
	for (i = 0; r == 0 && i < o->conf->nnodes; i++)
		if (i != self)
			r = add_site(h, o, i);
	if (r == 0 && o->is_agent)
		r = configure_site(h, o);
	if (r == 0)
		r = h->repmgr_msg_dispatch(h, on_message, 0);
	return r;
}

void
group_note_change(struct env *env)
{
	if (env->group.on_change != NULL)
		env->group.on_change(env->group.arg);
}

/*
 * Begin a transaction as soon as replication lets it.  None may begin while it
 * locks out who works on the tables, or waits for them to come out.  Returns 0,
 * or the library's error: DB_REP_LOCKOUT after so many ms.
 */
static int
begin_when_let_in(DB_ENV *h, int64_t ms, DB_TXN **txn)
{
	int64_t deadline = clock_mono_ms() + ms;
	int r;

	while ((r = h->txn_begin(h, NULL, txn, 0)) == DB_REP_LOCKOUT &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(LOOK_MS);
	return r;
}

void
group_prepare_vote(struct env *env)
{
	DB_TXN *txn;

	if (begin_when_let_in(env->handle, VOTE_MS, &txn) == 0)
		txn->abort(txn);
	if (env->group.may_elect && !atomic_load(&env->was_synced)) {
		log_info("group", "the master was lost before this node had "
				  "joined it, restarting");
		env_panic(env);
	}
}

/* Whether nobody could be asked, or nobody agreed, or the connection ended. */
static bool
was_refused(int r)
{
	return r == DB_REP_UNAVAIL || r == EAGAIN || r == ECONNRESET ||
	       r == EPIPE || r == ETIMEDOUT || r == EHOSTUNREACH ||
	       r == ENETUNREACH;
}

static enum err
start_agent(DB_ENV *h, bool may_elect)
{
	/* At the start this flag decides, not DB_REPMGR_CONF_ELECTIONS. */
	int r = h->repmgr_start(
	    h, AGENT_THREADS, may_elect ? DB_REP_ELECTION : DB_REP_CLIENT);

	if (r == 0)
		return ERR_OK;
	if (was_refused(r))
		return ERR_NO_MASTER;
	log_error("group", "starting replication: %s",
	    r == DB_REP_IGNORE ? "another process is already running it"
			       : db_strerror(r));
	return env_err(r);
}

/*
 * repmgr_start() where the agent has called it before.
 *
 * Each time it opens the library's own tables, which a master logs.  At first a
 * new master logs under ids of transactions that the last one may have used,
 * too, until a record says that ids begin anew (5.3.28: __rep_start_int()).
 * With anything of ours before that record, no node can recover the log.  No
 * role changes while a transaction is open.
 */
static int
start_again(DB_ENV *h, int threads, uint32_t flags)
{
	DB_TXN *txn;
	int r;

	if ((r = begin_when_let_in(h, START_MS, &txn)) != 0)
		return r;
	r = h->repmgr_start(h, threads, flags);
	txn->abort(txn);
	return r;
}

/*
 * The library has to say DB_REP_IGNORE: the agent does it.  0 means that there
 * is no agent, and that this process now does what an agent should.
 */
static enum err
start_worker(DB_ENV *h)
{
	int r = start_again(h, 0, DB_REP_ELECTION);

	if (r == DB_REP_IGNORE)
		return ERR_OK;
	if (was_refused(r))
		return ERR_UNAVAILABLE;
	if (r != DB_RUNRECOVERY) /* the agent is about to do so */
		log_error("group", "joining the agent's replication: %s",
		    r == 0 ? "there is no agent" : db_strerror(r));
	return r == 0 ? ERR_UNAVAILABLE : env_err(r);
}

enum err
group_start(struct env *env, const struct group_options *o)
{
	DB_ENV *h = env->handle;

	return o->is_agent ? start_agent(h, o->may_elect) : start_worker(h);
}

/* That of an environment which an agent has opened. */
static DB_ENV *
handle_of_agent(struct env *env)
{
	assert(env->group.is_agent);
	return env->handle;
}

enum err
group_rule(struct env *env)
{
	DB_ENV *h = handle_of_agent(env);
	int r, again;

	/* The library makes no node master while it holds elections. */
	if ((r = h->rep_set_config(h, DB_REPMGR_CONF_ELECTIONS, 0)) != 0)
		return env_err(r);
	if ((r = h->repmgr_start(h, MASTER_THREADS, DB_REP_MASTER)) != 0)
		log_error("group", "becoming master: %s", db_strerror(r));
	again = h->rep_set_config(h, DB_REPMGR_CONF_ELECTIONS, 1);
	return env_err(r != 0 ? r : again);
}

void
group_let_elect(struct env *env)
{
	DB_ENV *h = handle_of_agent(env);
	int r;

	if ((r = h->rep_set_config(h, DB_REPMGR_CONF_ELECTIONS, 1)) != 0)
		log_warn("group", "cannot enable elections on this node: %s",
		    db_strerror(r));
}

void
group_expect_requests(struct env *env)
{
	DB_ENV *h = handle_of_agent(env);
	int r;

	/* With flags of 0 only the number of threads changes. */
	if ((r = start_again(h, MASTER_THREADS, 0)) != 0)
		log_warn("group",
		    "cannot add threads, so few requests are served at a time: "
		    "%s",
		    db_strerror(r));
}

void
group_hang_up(const struct group_options *o)
{
	size_t i;

	for (i = 0; i < o->conf->nnodes; i++)
		if (i != o->conf->self)
			sockets_hang_up(o->conf->nodes[i].port, NULL);
}

/* The index of the node at an address, or GROUP_NOBODY. */
static int
node_at(const struct conf_cluster *c, const char *host, unsigned int port)
{
	size_t i;

	for (i = 0; i < c->nnodes; i++)
		if (c->nodes[i].port == port &&
		    strcmp(c->nodes[i].host, host) == 0)
			return (int)i;
	return GROUP_NOBODY;
}

static int
node_of(struct env *env, int eid)
{
	DB_ENV *h = env->handle;
	int node = GROUP_NOBODY;
	const char *host;
	unsigned int port;
	DB_SITE *site;

	if (eid < 0 || h->repmgr_site_by_eid(h, eid, &site) != 0)
		return GROUP_NOBODY;
	if (site->get_address(site, &host, &port) == 0)
		node = node_at(env->group.conf, host, port);
	site->close(site);
	return node;
}

/* -1: the library does not know the node yet. */
static int
eid_of(struct env *env, int node)
{
	const struct conf_node *n = &env->group.conf->nodes[node];
	DB_ENV *h = env->handle;
	DB_SITE *site;
	int eid = -1;

	if (h->repmgr_site(h, n->host, n->port, &site, 0) != 0)
		return -1;
	if (site->get_eid(site, &eid) != 0)
		eid = -1;
	site->close(site);
	return eid;
}

enum err
group_look(struct env *env, struct group_state *s)
{
	DB_ENV *h = env->handle;
	/* Before the role, or it may be of a mastership that began after. */
	unsigned int masterships = env->masterships;
	DB_REP_STAT *stat;
	int r;

	if ((r = h->rep_stat(h, &stat, 0)) != 0)
		return env_err(r);
	*s = (struct group_state){.gen = stat->st_gen,
	    .is_synced = stat->st_startup_complete != 0,
	    .is_out = env->is_out,
	    .log_file = stat->st_next_lsn.file};
	s->master = node_of(env, (int)stat->st_master);
	/*
	 * It calls itself master some time before it is done with becoming one,
	 * which is when it tells of a mastership.
	 */
	if (stat->st_status == DB_REP_MASTER && masterships > 0)
		s->role = GROUP_IS_MASTER;
	else if (stat->st_status == DB_REP_CLIENT)
		s->role = GROUP_CLIENT;
	s->was_master = masterships > (s->role == GROUP_IS_MASTER ? 1 : 0);
	free(stat);
	return ERR_OK;
}

bool
group_is_locked_out(struct env *env)
{
	DB_ENV *h = env->handle;

	/* Of all calls that a lockout refuses, one that costs little. */
	return h->lock_detect(h, 0, DB_LOCK_DEFAULT, NULL) != 0;
}

/* The library's list of the other nodes; the caller frees it. */
static DB_REPMGR_SITE *
list_others(struct env *env, unsigned int *n)
{
	DB_ENV *h = env->handle;
	DB_REPMGR_SITE *list = NULL;

	*n = 0;
	if (h->repmgr_site_list(h, n, &list) != 0)
		*n = 0;
	return list;
}

void
group_list(struct env *env, struct group_members *m)
{
	const struct conf_cluster *c = env->group.conf;
	unsigned int i, n;
	DB_REPMGR_SITE *list = list_others(env, &n);
	int node;

	*m = (struct group_members){.n = n + 1};
	for (i = 0; i < n; i++) {
		node = node_at(c, list[i].host, list[i].port);
		if (node == GROUP_NOBODY)
			m->has_strangers = true;
		else
			m->is_connected[node] =
			    list[i].status == DB_REPMGR_CONNECTED;
	}
	free(list);
}

void
group_hang_up_on(struct env *env, const char *url)
{
	const struct conf_cluster *c = env->group.conf;
	const struct conf_node *n;
	struct group_members m;

	group_list(env, &m);
	for (n = c->nodes; n < c->nodes + c->nnodes; n++)
		if (strcmp(n->url, url) == 0 && m.is_connected[n - c->nodes] &&
		    !sockets_were_left(n->port))
			sockets_hang_up(n->port, n->host);
}

static void
print_address(struct group_address *out, const DB_REPMGR_SITE *s)
{
	const bool is_ipv6 = strchr(s->host, ':') != NULL;

	snprintf(out->text, sizeof(out->text), is_ipv6 ? "[%s]:%u" : "%s:%u",
	    s->host, s->port);
}

size_t
group_strangers(struct env *env, struct group_address *out, size_t max)
{
	const struct conf_cluster *c = env->group.conf;
	unsigned int i, n;
	DB_REPMGR_SITE *list = list_others(env, &n);
	size_t found = 0;

	for (i = 0; i < n && found < max; i++)
		if (node_at(c, list[i].host, list[i].port) == GROUP_NOBODY)
			print_address(&out[found++], &list[i]);
	free(list);
	return found;
}

/* The library asks the master, wherever that is. */
static enum err
expel(DB_ENV *h, const DB_REPMGR_SITE *s)
{
	DB_SITE *site;
	int r;

	if ((r = h->repmgr_site(h, s->host, s->port, &site, 0)) == 0)
		r = site->remove(site); /* and closes it */
	if (r == 0)
		return ERR_OK;
	return was_refused(r) ? ERR_NO_MASTER : env_err(r);
}

enum err
group_forget(struct env *env, const char *address)
{
	const struct conf_cluster *c = env->group.conf;
	unsigned int i, n;
	DB_REPMGR_SITE *list = list_others(env, &n);
	struct group_address found;
	enum err e = ERR_INVALID;

	for (i = 0; e == ERR_INVALID && i < n; i++) {
		print_address(&found, &list[i]);
		if (strcmp(found.text, address) == 0 &&
		    node_at(c, list[i].host, list[i].port) == GROUP_NOBODY)
			e = expel(env->handle, &list[i]);
	}
	free(list);
	if (e == ERR_OK)
		log_info("group", "%s was removed from the group", address);
	return e;
}

enum err
group_set_acks(struct env *env, enum conf_acks acks)
{
	DB_ENV *h = env->handle;

	return env_err(h->repmgr_set_ack_policy(
	    h, acks == CONF_ACKS_ALL ? DB_REPMGR_ACKS_ALL
				     : DB_REPMGR_ACKS_QUORUM));
}

void
group_set_sync(struct env *env, bool sync)
{
	DB_ENV *h = handle_of_agent(env);

	h->set_flags(h, DB_TXN_NOSYNC, !sync);
}

void
group_set_pace(struct env *env, int64_t ms, bool prompt)
{
	keep_pace(env->handle, env->group.conf, (unsigned int)ms, prompt);
}

void
group_stand_last(struct env *env, bool last)
{
	DB_ENV *h = env->handle;

	h->rep_set_priority(h, last ? LAST_PRIORITY : PRIORITY);
}

struct group_line {
	struct env *env;
	int node;
	pthread_rwlock_t lock; /* shared by who asks */
	DB_CHANNEL *channel;   /* NULL: to be opened */
};

struct group_line *
group_line_new(struct env *env, int node)
{
	struct group_line *l = xcalloc(1, sizeof(*l));

	l->env = env;
	l->node = node;
	pthread_rwlock_init(&l->lock, NULL);
	return l;
}

void
group_line_free(struct group_line **lp)
{
	struct group_line *l = *lp;

	if (l == NULL)
		return;
	if (l->channel != NULL)
		l->channel->close(l->channel, 0);
	pthread_rwlock_destroy(&l->lock);
	free(l);
	*lp = NULL;
}

bool
group_line_is_open(struct group_line *l)
{
	bool is_open;

	pthread_rwlock_rdlock(&l->lock);
	is_open = l->channel != NULL;
	pthread_rwlock_unlock(&l->lock);
	return is_open;
}

/* Connecting blocks, up to SOCKETS_SILENT_MS. */
static void
open_channel(struct group_line *l)
{
	DB_ENV *h = l->env->handle;
	int eid = DB_EID_MASTER;

	if (l->node != GROUP_MASTER && (eid = eid_of(l->env, l->node)) < 0)
		return;
	pthread_rwlock_wrlock(&l->lock);
	if (l->channel == NULL &&
	    h->repmgr_channel(h, eid, &l->channel, 0) != 0)
		l->channel = NULL;
	pthread_rwlock_unlock(&l->lock);
}

/* It is of no more use; whoever asks next opens another. */
static void
drop_channel(struct group_line *l, const DB_CHANNEL *failed)
{
	pthread_rwlock_wrlock(&l->lock);
	if (l->channel != NULL && l->channel == failed) {
		l->channel->close(l->channel, 0);
		l->channel = NULL;
	}
	pthread_rwlock_unlock(&l->lock);
}

static enum err
take_answer(int r, const DBT *answer, struct buf *out)
{
	if (r != 0) /* if the connection broke, who knows when */
		return r == ENOMEM ? ERR_NO_MEMORY : ERR_NOT_ACKED;
	buf_add(out, answer->data, answer->size);
	return buf_failed(out) ? ERR_NO_MEMORY : ERR_OK;
}

enum err
group_line_ask(struct group_line *l, struct slice request, int64_t timeout_ms,
    struct buf *answer)
{
	DBT in = {
	    .data = (void *)(uintptr_t)request.p, .size = (uint32_t)request.n};
	DBT out = {.flags = DB_DBT_MALLOC};
	DB_CHANNEL *channel;
	enum err e;
	int r;

	if (!group_line_is_open(l))
		open_channel(l);
	pthread_rwlock_rdlock(&l->lock);
	if ((channel = l->channel) == NULL) {
		pthread_rwlock_unlock(&l->lock);
		return ERR_NO_MASTER;
	}
	r = channel->send_request(
	    channel, &in, 1, &out, (db_timeout_t)(timeout_ms * MS), 0);
	e = take_answer(r, &out, answer);
	free(out.data);
	pthread_rwlock_unlock(&l->lock);
	if (r != 0 && r != DB_TIMEOUT)
		drop_channel(l, channel);
	return e;
}
