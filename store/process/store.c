#include "config.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/thread.h"
#include "store/access/access.h"
#include "store/access/policies.h"
#include "store/audit/record.h"
#include "store/bdb/env.h"
#include "store/bdb/interrupt.h"
#include "store/bdb/regions.h"
#include "store/bdb/txn.h"
#include "store/process/custody.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/ipc/control.h"
#include "store/process/role.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"
#include "store/process/wakeup.h"
#include "store/process/writer/writer.h"

#define RETRY_MS        20 /* between two tries to get in */
#define RETRY_SOON_MS   2  /* instead, for the first few */
#define SOON_TRIES      100
#define RETRY_FAILED_MS 250 /* after an environment that would not open */
#define LOST_MS         150 /* inside, after the agent dismissed us */
#define LOOK_LOST_MS    50
#define LAST_WORD_MS    50   /* to answer who waits for an append */
#define DRAIN_MS        1000 /* for threads inside to come out */
#define HANGS_MS        350  /* instead, once a cluster's agent dismissed us */
#define FINISH_MS       10   /* of these, before a recovery interrupts them */
#define UNWIND_MS       100  /* of these, after all is interrupted */
#define REST_MS         1000 /* for those of other processes */
#define LOOK_REST_MS    2
#define NUDGE_EVERY_MS  2 /* until the resident thread has ended */

struct store {
	struct store_options options;
	struct custody *custody;
	struct wakeup *wakeup;
	struct role *role;
	struct tally *tally;
	struct writer *writer;
	struct agent_link *agent_link;
	pthread_t resident;
	bool has_resident;
	atomic_bool is_detached;
	bool is_adopted; /* env is the agent's */
	atomic_bool is_migrating;
	atomic_bool inside;
	atomic_llong lost_since; /* in clock_mono_ms(); 0: it is not */
	atomic_bool is_lost;     /* for good: this process is about to end */

	/* Held for reading by whoever works inside; env changes under it. */
	pthread_rwlock_t gate;
	atomic_uint holds; /* see store_hold() */
	struct env *env;
	atomic_bool shut;      /* nobody may come through the gate */
	atomic_bool is_paused; /* it was last shut for a reopening */

	struct mutex mutex; /* of the condition */
	pthread_cond_t opened;
	atomic_bool stopping;
};

int64_t
store_deadline(const struct store *st)
{
	return clock_mono_ms() + st->options.patience_ms;
}

int64_t
store_write_deadline(const struct store *st)
{
	return st->options.write_timeout_ms > 0
		   ? clock_mono_ms() + st->options.write_timeout_ms
		   : store_deadline(st);
}

void
store_set_migrating(struct store *st, bool is_migrating)
{
	atomic_store(&st->is_migrating, is_migrating);
}

bool
store_is_migrating(struct store *st)
{
	return atomic_load(&st->is_migrating);
}

static bool
is_reopening(struct store *st)
{
	return role_is_reopening(st->role) &&
	       custody_agent_in_office(st->custody);
}

/* A reopening may end between the first two questions. */
bool
store_vouched(struct store *st)
{
	return custody_vouched(st->custody) || is_reopening(st) ||
	       custody_vouched(st->custody);
}

struct writer *
store_writer(struct store *st)
{
	return st->writer;
}

struct wakeup *
store_wakeup(struct store *st)
{
	return st->wakeup;
}

struct tally *
store_tally(struct store *st)
{
	return st->tally;
}

struct role *
store_role(struct store *st)
{
	return st->role;
}

bool
store_is_copy(const struct store *st)
{
	return st->options.conf->copy;
}

const char *
store_dir(const struct store *st)
{
	return st->options.conf->data;
}

bool
store_confirms_reads(const struct store *st)
{
	const struct conf_cluster *cluster = st->options.conf->cluster;

	return cluster != NULL && cluster->confirm_reads &&
	       role_has_peers(st->role);
}

struct agent_link *
store_agent_link(struct store *st)
{
	return st->agent_link;
}

bool
store_is_current(struct store *st)
{
	return (st->is_adopted && !role_has_peers(st->role)) ||
	       store_vouched(st);
}

bool
store_is_open(struct store *st)
{
	return !atomic_load(&st->shut);
}

bool
store_is_in_service(struct store *st)
{
	return store_is_open(st) ||
	       (atomic_load(&st->is_paused) && store_vouched(st));
}

/*
 * Whether a thread hangs in the library, on a lock of a process that died.  The
 * agent is about to end this process then, so requests that can be answered are
 * answered before.
 */
static bool
seems_lost(struct store *st)
{
	int64_t now = clock_mono_ms(), since = atomic_load(&st->lost_since);

	if (store_is_lost(st))
		return true;
	if (!atomic_load(&st->inside) || store_vouched(st)) {
		atomic_store(&st->lost_since, 0);
		return false;
	}
	if (since == 0)
		atomic_store(&st->lost_since, since = now);
	return now - since >= LOST_MS;
}

enum err
store_await(struct store *st, int64_t deadline)
{
	int64_t look_ms;

	if (store_is_open(st))
		return ERR_OK;
	for (; atomic_load(&st->is_detached); deadline = store_deadline(st))
		clock_sleep_ms(RETRY_MS);
	mutex_lock(&st->mutex);
	while (!store_is_open(st) && !seems_lost(st) &&
	       clock_mono_ms() < deadline) {
		look_ms = clock_mono_ms() + LOOK_LOST_MS;
		mutex_wait_until(&st->mutex, &st->opened,
		    look_ms < deadline ? look_ms : deadline);
	}
	mutex_unlock(&st->mutex);
	return store_is_open(st) ? ERR_OK : ERR_UNAVAILABLE;
}

enum err
store_enter(struct store *st, int64_t deadline, struct env **env)
{
	enum err e;

	for (;;) {
		if ((e = store_await(st, deadline)) != ERR_OK)
			return e;
		pthread_rwlock_rdlock(&st->gate);
		if (!atomic_load(&st->shut)) {
			*env = st->env;
			return ERR_OK;
		}
		pthread_rwlock_unlock(&st->gate);
	}
}

static void
report_if_broken(struct store *st, enum err e)
{
	if (e == ERR_RECOVERY)
		atomic_store(&st->is_paused, false);
	if (e == ERR_RECOVERY && !atomic_exchange(&st->shut, true))
		custody_report(st->custody, env_panicked(st->env));
}

void
store_exit(struct store *st, enum err e)
{
	report_if_broken(st, e);
	pthread_rwlock_unlock(&st->gate);
}

void
store_hold(struct store *st)
{
	atomic_fetch_add(&st->holds, 1);
}

void
store_release(struct store *st, enum err e)
{
	report_if_broken(st, e);
	atomic_fetch_sub(&st->holds, 1);
}

static void
open_gate(struct store *st)
{
	mutex_lock(&st->mutex);
	/* An outage can end before seems_lost() has looked again. */
	atomic_store(&st->lost_since, 0);
	atomic_store(&st->shut, false);
	pthread_cond_broadcast(&st->opened);
	mutex_unlock(&st->mutex);
}

/* Whether all came out in time. */
static bool
drain(struct store *st, int64_t ms)
{
	const int64_t deadline = clock_mono_ms() + ms;
	struct timespec until = clock_mono_time(deadline);

	if (pthread_rwlock_clockwrlock(&st->gate, CLOCK_MONOTONIC, &until) != 0)
		return false;
	pthread_rwlock_unlock(&st->gate);
	while (atomic_load(&st->holds) > 0 && clock_mono_ms() < deadline)
		clock_sleep_ms(1);
	return atomic_load(&st->holds) == 0;
}

bool
store_is_lost(struct store *st)
{
	return atomic_load(&st->is_lost);
}

void
store_heed_loss(struct store *st)
{
	if (store_is_lost(st) && st->options.last_word != NULL)
		st->options.last_word();
}

void
store_stop_if_lost(struct store *st)
{
	while (store_is_lost(st))
		pause();
}

/* Those who wait, for an append or an event, are told before. */
static void
end_process(struct store *st)
{
	log_error("store",
	    "a thread is hung in Berkeley DB, exiting; it waits for "
	    "the disk, or for a process that died or failed");
	if (st->options.last_word != NULL) {
		kill(getpid(), SIGTERM);
		atomic_store(&st->is_lost, true);
		writer_wake(st->writer);
		wakeup_wake(st->wakeup);
		if (st->options.give_up != NULL)
			st->options.give_up(st->options.arg);
		clock_sleep_ms(LAST_WORD_MS);
	}
	_exit(EX_TEMPFAIL);
}

/*
 * Let nobody work on the environment any more; returns when all have come out.
 * Waits for the agent are interrupted, and so are those for a lock: early
 * before a recovery, since that is impossible after the panic.  A thread that
 * still hangs cannot be saved (see store/bdb/interrupt.h), and the agent would
 * end this process soon.  In a cluster it waits for the last word: see
 * cluster-agent/recovery_custodian.c.
 */
static void
shut_gate(struct store *st)
{
	const bool recovers = !role_is_closing(st->role) && !store_vouched(st);
	const int64_t total_ms =
	    recovers && role_has_peers(st->role) ? HANGS_MS : DRAIN_MS;
	const int64_t finish_ms = recovers ? FINISH_MS : total_ms - UNWIND_MS;

	atomic_store(&st->is_paused, is_reopening(st));
	atomic_store(&st->shut, true);
	if (drain(st, finish_ms))
		return;
	if (!interrupt_transactions(st->env, total_ms - finish_ms))
		end_process(st);
	if (drain(st, total_ms - finish_ms - UNWIND_MS))
		return;
	agent_link_interrupt(st->agent_link);
	if (!drain(st, UNWIND_MS))
		end_process(st);
}

static void
leave_custody(struct store *st)
{
	atomic_store(&st->inside, false);
	custody_leave(st->custody);
}

/* Only in custody, so that no recovery replaces the regions meanwhile. */
static enum err
join_environment(struct store *st, const struct env_options *o)
{
	int fds[REGIONS_MAX];
	size_t n;
	enum err e;

	if (!regions_are_out_of_reach(o->dir))
		return env_open(&st->env, o);
	if ((n = control_get_regions(o->dir, fds, REGIONS_MAX)) == 0)
		return ERR_UNAVAILABLE;
	regions_borrow(fds, n);
	e = env_open(&st->env, o);
	regions_borrow(NULL, 0);
	while (n-- > 0)
		close(fds[n]);
	return e;
}

static enum err
go_inside(struct store *st)
{
	const struct conf *conf = st->options.conf;
	struct env_options o = {.dir = conf->data,
	    .cache_bytes = (size_t)conf->cache_mb << 20,
	    .sync = conf->durability == CONF_DISK};
	enum err e;

	if ((e = custody_enter(st->custody, st->options.program)) != ERR_OK)
		return e;
	atomic_store(&st->inside, true);
	if ((e = join_environment(st, &o)) != ERR_OK) {
		atomic_store(&st->is_paused, false);
		leave_custody(st);
		return e;
	}
	if (role_has_peers(st->role))
		txn_replicate(st->env, agent_link_propose, st->agent_link);
	/* Who committed last may have died before telling of it. */
	wakeup_bump_all(st->wakeup);
	return ERR_OK;
}

static bool
may_stay(struct store *st)
{
	return !atomic_load(&st->stopping) && custody_vouched(st->custody);
}

static bool
is_dismissed(struct store *st)
{
	return !custody_vouched(st->custody) || env_panicked(st->env);
}

/* Whether the agent is there, and closes the environment as well. */
static bool
may_close(struct store *st)
{
	return (role_is_closing(st->role) || is_reopening(st)) &&
	       !env_panicked(st->env) && custody_agent_alive(st->custody);
}

/*
 * The agent recovers what is left.  This panics the environment, so others are
 * given time to finish what they do there.
 */
static void
abandon(struct store *st)
{
	int64_t deadline = clock_mono_ms() + REST_MS;

	while (!env_panicked(st->env) && custody_others_work(st->custody) &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(LOOK_REST_MS);
	if (!env_panicked(st->env))
		custody_await_survivors(st->custody);
	log_info("store", "detaching so that the agent can recover the store");
	env_abandon(&st->env);
}

/*
 * The resident thread takes nudges only while it waits.  On 9p and FUSE they
 * would also interrupt its writes, and it would seem to have died inside.
 */
static void
take_nudges(bool takes)
{
	sigset_t nudge;

	sigemptyset(&nudge);
	sigaddset(&nudge, SIGUSR2);
	pthread_sigmask(takes ? SIG_UNBLOCK : SIG_BLOCK, &nudge, NULL);
}

/* Be inside until the agent dismisses us or the process stops. */
static void
stay_inside(struct store *st)
{
	open_gate(st);
	while (may_stay(st)) {
		take_nudges(true);
		custody_await_dismissal(st->custody);
		take_nudges(false);
	}
	shut_gate(st);
	custody_rest(st->custody);
	if (is_dismissed(st) && !may_close(st))
		abandon(st);
	else
		env_close(&st->env);
	leave_custody(st);
}

static void *
reside(void *arg)
{
	struct store *st = arg;
	enum err e, last = ERR_OK;
	int64_t tries = 0;

	take_nudges(false);
	while (!atomic_load(&st->stopping)) {
		if ((e = go_inside(st)) == ERR_OK) {
			log_info("store", "open: %s", st->options.conf->data);
			stay_inside(st);
		} else {
			if (e != last)
				log_info("store", "waiting: %s", err_text(e));
			take_nudges(true);
			clock_sleep_ms(e != ERR_UNAVAILABLE   ? RETRY_FAILED_MS
				       : tries++ < SOON_TRIES ? RETRY_SOON_MS
							      : RETRY_MS);
			take_nudges(false);
		}
		last = e;
	}
	return NULL;
}

static void
on_nudge(int sig)
{
	(void)sig; /* it only interrupts a blocking call */
}

static void
free_store(struct store *st)
{
	agent_link_free(&st->agent_link);
	wakeup_close(&st->wakeup);
	role_close(&st->role);
	tally_close(&st->tally);
	custody_close(&st->custody);
	pthread_rwlock_destroy(&st->gate);
	pthread_cond_destroy(&st->opened);
	mutex_fini(&st->mutex);
	free(st);
}

/* ERR_IO: logged. */
static enum err
make_store(struct store **out, const struct store_options *o)
{
	struct sigaction nudge = {.sa_handler = on_nudge};
	struct store *st = xcalloc(1, sizeof(*st));
	const char *dir = o->conf->data;
	enum err e;

	st->options = *o;
	access_follow_kurrentdb(
	    o->conf->permissions == CONF_PERMISSIONS_KURRENTDB);
	policies_set_default(o->conf->default_policy_type);
	audit_enable(o->conf->audit);
	st->agent_link = agent_link_new(dir);
	sigaction(SIGUSR2, &nudge, NULL);
	/* A write beyond the limit on a file's size fails, and kills nobody. */
	signal(SIGXFSZ, SIG_IGN);
	pthread_rwlock_init(&st->gate, NULL);
	mutex_init(&st->mutex);
	clock_cond_init(&st->opened);
	atomic_store(&st->shut, true);
	if ((e = custody_open(&st->custody, dir)) == ERR_OK &&
	    (e = role_open(&st->role, dir)) == ERR_OK &&
	    (e = tally_open(&st->tally, dir)) == ERR_OK)
		e = wakeup_open(&st->wakeup, dir);
	if (e == ERR_OK) {
		*out = st;
		return ERR_OK;
	}
	log_error("store", "%s: %s", dir, strerror(errno));
	free_store(st);
	return e;
}

bool
store_attach(struct store *st)
{
	assert(!st->has_resident && !st->is_adopted);
	atomic_store(&st->stopping, false);
	atomic_store(&st->is_detached, false);
	st->has_resident =
	    thread_create(&st->resident, "store", reside, st) == 0;
	if (!st->has_resident)
		log_error("store", "cannot start a thread");
	return st->has_resident;
}

enum err
store_open(struct store **out, const struct store_options *o)
{
	struct store *st;
	enum err e;

	if ((e = make_store(&st, o)) != ERR_OK)
		return e;
	st->writer = writer_new(st);
	if (store_attach(st)) {
		*out = st;
		return ERR_OK;
	}
	writer_free(&st->writer);
	free_store(st);
	return ERR_IO;
}

enum err
store_adopt(struct store **out, const struct store_options *o, struct env *env)
{
	enum err e;

	if ((e = make_store(out, o)) != ERR_OK)
		return e;
	(*out)->is_adopted = true;
	(*out)->env = env;
	(*out)->writer = writer_new(*out);
	open_gate(*out);
	return ERR_OK;
}

bool
store_shut(struct store *st, int64_t ms)
{
	assert(st->is_adopted);
	atomic_store(&st->shut, true);
	return drain(st, ms);
}

/*
 * The thread may not have been blocked yet when the signal came, so it is sent
 * until it has ended.
 */
static void
end_resident(struct store *st)
{
	if (!st->has_resident)
		return;
	st->has_resident = false;
	atomic_store(&st->stopping, true);
	while (pthread_tryjoin_np(st->resident, NULL) == EBUSY) {
		pthread_kill(st->resident, SIGUSR2);
		clock_sleep_ms(NUDGE_EVERY_MS);
	}
}

/* Unlike shut_gate(), it lets long transactions finish. */
void
store_detach(struct store *st)
{
	atomic_store(&st->is_detached, true);
	atomic_store(&st->shut, true);
	drain(st, st->options.patience_ms);
	end_resident(st);
}

void
store_close(struct store **stp)
{
	struct store *st = *stp;

	if (st == NULL)
		return;
	writer_free(&st->writer);
	end_resident(st);
	free_store(st);
	*stp = NULL;
}
