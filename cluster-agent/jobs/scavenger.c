#include "config.h"

#include <assert.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/scavenge_history.h"
#include "cluster-agent/jobs/scavenge_report.h"
#include "cluster-agent/jobs/scavenger.h"
#include "cluster-agent/mark.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/switchover.h"
#include "store/index/user/failures.h"
#include "store/maintenance/erasure/index_sweep.h"
#include "store/maintenance/index_trim.h"
#include "store/maintenance/scavenge_schedule.h"
#include "store/maintenance/upgrade.h"
#include "store/maintenance/user_indexes/backfill.h"
#include "store/process/background_job.h"
#include "store/process/job_progress.h"
#include "store/process/role.h"

#define LOOK_EVERY_MS 1000 /* whether it is time for a pass */

#define MIN_WORK_US 10000 /* between two rests of a throttled pass */

/* About how the time of a large scavenge is divided; sweeping has the rest. */
#define REMOVING_PPM   450000
#define COMPACTING_PPM 450000
#define ALL_PPM        1000000

enum pass_kind {
	PASS_SCHEDULED, /* rewrites the segments with enough garbage */
	PASS_PURGE,     /* purges, which rewrites all that have any */
	PASS_SYNC       /* removes nothing, and only rewrites those */
};

struct scavenger {
	struct env *env;
	struct cluster *cluster;
	const char *dir; /* the data folder */
	unsigned int every_hours;
	bool yields_to_schedule;
	struct scavenge earlier;       /* what the pass did before this round */
	struct job_progress *progress; /* of the round, until it purges */
	int64_t resumed_us;            /* when a throttled pass last went on */
	int64_t first_ms;      /* no pass is due before, in clock_mono_ms() */
	struct role *role;     /* or NULL */
	struct store *history; /* or NULL */
	unsigned history_days;
	enum err recorded;           /* what the last write to it ended with */
	struct purger *purger;       /* or NULL */
	struct reclaimer *reclaimer; /* or NULL */
	enum err upgraded;           /* what the last upgrade ended with */
	struct index_failure_log index_failures;
	char why[JOB_WHY_SIZE]; /* of the job's failure */
	struct mutex mutex;     /* guards what follows */
	pthread_cond_t changed;
	bool is_running, is_stopping;
	unsigned int holds;  /* how many callers want nothing to be removed */
	unsigned int askers; /* how many are about to begin a pass */
	enum pass_kind kind; /* of the pass */
	struct scavenger_pass pass; /* if it is not over, it is to be made */
	struct scavenger_pass last;
	int64_t ended_ms; /* of the last, in clock_mono_ms() */
	/* The nodes that have asked for the pass. */
	uint64_t nodes[CLUSTER_MAX_MEMBERS];
	size_t nnodes;
	bool must_repeat; /* one has joined since its round began */
};

/* Only a master scavenges: its replicas get the changes from it. */
bool
scavenger_is_master(const struct scavenger *sc)
{
	return sc->role == NULL || role_is_master(sc->role, NULL);
}

/* The store of a node without a role may be about to be replaced. */
static bool
has_role(const struct scavenger *sc)
{
	struct role_view view = {.kind = ROLE_MASTER};

	if (sc->role != NULL)
		role_look(sc->role, &view);
	return view.kind != ROLE_NONE;
}

static bool
is_read_only(const struct scavenger *sc)
{
	return txn_run_once(sc->env, TXN_READ, tbl_switchover_require_open,
		   NULL) == ERR_READ_ONLY;
}

/*
 * Midway through a move, old metadata hides events that later metadata shows
 * again.  Moved projections also need hidden events until they have resumed.
 */
static bool
is_moving_in(const struct scavenger *sc)
{
	struct counters now;

	return is_read_only(sc) || (txn_run_once(sc->env, TXN_READ,
					tbl_counters_read, &now) == ERR_OK &&
				       now.floor != 0);
}

bool
scavenger_may_schedule(const struct scavenger *sc)
{
	return scavenger_is_master(sc) && !is_moving_in(sc);
}

static bool
goes_by_hours(const struct scavenger *sc)
{
	struct scavenge_schedule a;

	return !sc->yields_to_schedule ||
	       (txn_run_once(sc->env, TXN_READ, scavenge_schedule_read, &a) ==
		       ERR_OK &&
		   !a.has_schedule && a.step != SCHEDULE_PAUSED);
}

static bool
is_due(const struct scavenger *sc)
{
	char *path = xasprintf("%s/" DATA_SCAVENGED, sc->dir);
	int64_t age = 0, hours = (int64_t)sc->every_hours;
	struct stat st;

	/*
	 * A new store has none: the hours to the first pass count from when it
	 * is made.  A power failure may leave an empty one of an older version.
	 */
	if (stat(path, &st) == 0 && st.st_size > 0)
		age = (int64_t)time(NULL) - (int64_t)st.st_mtime;
	else
		mark_note(sc->dir, DATA_SCAVENGED, json_object(), "scavenge");
	free(path);
	/* After a wrong clock.  But a file server's may stay ahead. */
	if (age < 0 && clock_is_ahead(st.st_mtime * CLOCK_TICKS_PER_S))
		age = sc->last.is_over ? (clock_mono_ms() - sc->ended_ms) / 1000
				       : INT64_MAX;
	return hours > 0 && age >= hours * 3600 &&
	       clock_mono_ms() >= sc->first_ms && scavenger_may_schedule(sc) &&
	       goes_by_hours(sc);
}

static bool
has_waiting_purge(const struct scavenger *sc)
{
	return sc->purger != NULL && scavenger_is_master(sc) &&
	       purger_waiting(sc->purger) != 0 && purger_may_try(sc->purger);
}

static bool
is_wanted_by_purge(const struct scavenger *sc)
{
	return sc->purger != NULL &&
	       purger_wants_scavenge(sc->purger, scavenger_is_master(sc));
}

/* Work between passes makes way for one. */
static bool
is_between_passes(void *arg)
{
	struct scavenger *sc = arg;
	bool may;

	mutex_lock(&sc->mutex);
	may = !sc->is_stopping && sc->pass.is_over && sc->holds == 0;
	mutex_unlock(&sc->mutex);
	return may;
}

static bool
may_index(void *sc)
{
	return is_between_passes(sc) && scavenger_is_master(sc);
}

/* An upgrade_proceed_f. */
static bool
may_upgrade(void *arg, const struct upgrade *so_far)
{
	(void)so_far;
	return may_index(arg);
}

/* What keeps it from going on is told once. */
static void
upgrade(struct scavenger *sc)
{
	struct upgrade u = {.proceed = may_upgrade, .arg = sc};
	enum err e = upgrade_run(sc->env, &u);

	if (e == ERR_OK)
		e = user_index_backfill(sc->env,
		    cluster_is_upgraded(sc->cluster, RELEASE_0_5), may_index,
		    sc);
	if (e == ERR_OK)
		e = index_failures_log(sc->env, &sc->index_failures);
	if (e != sc->upgraded && e != ERR_OK && e != ERR_UNAVAILABLE &&
	    e != ERR_RECOVERY && e != ERR_NOT_MASTER && e != ERR_NOT_ACKED)
		log_warn("upgrade", "table=%s stopped at position %llu: %s",
		    tables_kind(u.table)->file, (unsigned long long)u.position,
		    err_text(e));
	sc->upgraded = e;
}

/*
 * Open or close the record of a pass.  What a node that stops or is deposed
 * leaves open, the next master closes between its passes.
 */
static void
record_pass(struct scavenger *sc,
    enum err (*record)(struct store *, const struct scavenger_pass *),
    const struct scavenger_pass *pass)
{
	enum err e;

	if (sc->history == NULL || !scavenger_is_master(sc))
		return;
	if ((e = record(sc->history, pass)) != ERR_OK && e != sc->recorded &&
	    e != ERR_UNAVAILABLE && e != ERR_READ_ONLY)
		log_warn(
		    "scavenge", "cannot update $scavenges: %s", err_text(e));
	sc->recorded = e;
}

/*
 * Between passes: request the purge that is scheduled, and do this node's part
 * of one that another master has begun, or an earlier agent.
 */
static void
attend_purge(struct scavenger *sc)
{
	enum err e;

	if (sc->purger == NULL)
		return;
	if (clock_mono_ms() >= sc->first_ms && scavenger_is_master(sc) &&
	    purger_is_due(sc->purger) && !is_moving_in(sc) &&
	    purger_may_try(sc->purger))
		e = purger_request(sc->purger, PURGER_KEEP_ASIDE);
	else
		e = purger_run(sc->purger, is_between_passes, sc);
	purger_note_failure(sc->purger, 0, e);
}

/* The mutex is unlocked meanwhile. */
static void
work_between_passes(struct scavenger *sc)
{
	assert(mutex_is_held(&sc->mutex));
	sc->is_running = true;
	mutex_unlock(&sc->mutex);
	record_pass(sc, scavenge_history_close, NULL);
	if (scavenger_is_master(sc))
		upgrade(sc);
	attend_purge(sc);
	mutex_lock(&sc->mutex);
	sc->is_running = false;
	pthread_cond_broadcast(&sc->changed);
}

static void
begin_pass(struct scavenger *sc, enum pass_kind kind, uint64_t asker)
{
	struct guid id;

	assert(mutex_is_held(&sc->mutex));
	sc->kind = kind;
	sc->nodes[0] = asker;
	sc->nnodes = 1;
	sc->must_repeat = false;
	sc->pass = (struct scavenger_pass){
	    .number = sc->pass.number + 1, .history_days = sc->history_days};
	guid_random(&id);
	guid_print(sc->pass.id, &id);
}

static void
begin_pass_if_due(struct scavenger *sc)
{
	assert(mutex_is_held(&sc->mutex));
	if (!sc->pass.is_over || sc->holds > 0 || sc->askers > 0)
		return;
	if (has_waiting_purge(sc))
		begin_pass(sc, PASS_PURGE, 0);
	else if (is_wanted_by_purge(sc) || is_due(sc))
		begin_pass(sc, PASS_SCHEDULED, 0);
}

/* Wait a while for a pass, and do other work if none comes. */
static bool
await_pass(struct scavenger *sc)
{
	bool has_pass;

	mutex_lock(&sc->mutex);
	if (!sc->is_stopping)
		begin_pass_if_due(sc);
	if (!sc->is_stopping && (sc->pass.is_over || sc->holds > 0)) {
		mutex_wait_until(
		    &sc->mutex, &sc->changed, clock_mono_ms() + LOOK_EVERY_MS);
		if (!sc->is_stopping && sc->pass.is_over && sc->holds == 0 &&
		    has_role(sc))
			work_between_passes(sc);
	}
	has_pass = sc->is_running =
	    !sc->is_stopping && !sc->pass.is_over && sc->holds == 0;
	mutex_unlock(&sc->mutex);
	return has_pass;
}

/* Rest in proportion to the work since the last rest. */
static void
throttle(struct scavenger *sc)
{
	const int percent = sc->pass.throttle_percent;
	const int64_t worked_us = clock_mono_us() - sc->resumed_us;
	int64_t end;

	assert(mutex_is_held(&sc->mutex));
	if (percent == 0 || worked_us < MIN_WORK_US)
		return;
	end = clock_mono_ms() + worked_us * (100 - percent) / percent / 1000;
	while (!sc->is_stopping && !sc->pass.is_cancelled &&
	       mutex_wait_until(&sc->mutex, &sc->changed, end))
		continue;
	sc->resumed_us = clock_mono_us();
}

static struct scavenge
add_rounds(const struct scavenge *earlier, const struct scavenge *round)
{
	struct scavenge sum = *round;

	sum.events += earlier->events;
	sum.bytes += earlier->bytes;
	sum.ids += earlier->ids;
	sum.ms += earlier->ms;
	if (earlier->bytes_before != 0)
		sum.bytes_before = earlier->bytes_before;
	return sum;
}

static double
count_ppm(struct scavenger *sc, const struct scavenge *s)
{
	if (s->phase == SCAVENGE_REMOVING)
		return REMOVING_PPM * s->ratio;
	if (s->phase == SCAVENGE_COMPACTING)
		return REMOVING_PPM +
		       COMPACTING_PPM * reclaimer_ratio(sc->reclaimer);
	return REMOVING_PPM + COMPACTING_PPM;
}

static bool
show_progress(void *arg, const struct scavenge *so_far)
{
	struct scavenger *sc = arg;
	bool go_on;

	job_progress_update(
	    sc->progress, (uint64_t)count_ppm(sc, so_far), ALL_PPM);
	mutex_lock(&sc->mutex);
	sc->pass.did = add_rounds(&sc->earlier, so_far);
	throttle(sc);
	go_on =
	    !sc->is_stopping && !sc->pass.is_cancelled &&
	    (sc->kind == PASS_SYNC ? has_role(sc) : scavenger_is_master(sc));
	mutex_unlock(&sc->mutex);
	return go_on;
}

static void
log_pass(const struct scavenge *s, enum err e)
{
	if (e == ERR_UNAVAILABLE || e == ERR_RECOVERY)
		return; /* the agent stops, or says so itself */
	if (e != ERR_OK)
		log_warn("scavenge", "aborted: %s", err_text(e));
	else if (s->damaged > 0 || s->has_skipped_indexes)
		log_error("scavenge", SCAVENGE_SKIPPED_TEXT);
	if (s->held > 0)
		log_info("scavenge", "%llu " SCAVENGE_HELD_TEXT,
		    (unsigned long long)s->held);
	log_info("scavenge",
	    "events=%llu bytes=%llu streams=%llu files=%llu->%llu ms=%lld",
	    (unsigned long long)s->events, (unsigned long long)s->bytes,
	    (unsigned long long)s->streams, (unsigned long long)s->bytes_before,
	    (unsigned long long)s->bytes_after, (long long)s->ms);
}

/* Whether it ended because the agent stops, or the node is no longer master. */
static bool
was_interrupted(enum err e, bool is_cancelled)
{
	return !is_cancelled && (e == ERR_UNAVAILABLE || e == ERR_NOT_MASTER ||
				    e == ERR_NOT_ACKED);
}

/* For the later phases; arg is the pass's struct scavenge. */
static bool
show_phase(void *arg)
{
	const struct scavenge *s = arg;

	return show_progress(s->arg, s);
}

/* A scavenge_go_on_f, for the phases that remove rows. */
static bool
keep_room(void *arg, const struct scavenge *so_far)
{
	struct scavenger *sc = arg;
	struct scavenge copy = *so_far;

	if (sc->reclaimer != NULL)
		reclaimer_keep_room(sc->reclaimer, show_phase, &copy);
	return show_progress(sc, so_far);
}

static bool
keep_room_in_phase(void *arg)
{
	const struct scavenge *s = arg;

	return keep_room(s->arg, s);
}

static enum err
compact_segments(struct scavenger *sc, struct scavenge *s)
{
	s->phase = SCAVENGE_COMPACTING;
	if (sc->reclaimer == NULL)
		return ERR_OK;
	return reclaimer_run(sc->reclaimer,
	    sc->kind == PASS_SCHEDULED ? RECLAIM_WORTHWHILE
				       : RECLAIM_EVERYTHING,
	    show_phase, s);
}

/* Their damage must not keep the events from being purged. */
static enum err
sweep_indexes(struct scavenger *sc, struct scavenge *s)
{
	enum err trimmed, e;

	s->phase = SCAVENGE_SWEEPING;
	e = trimmed = index_trim_run(sc->env,
	    cluster_is_upgraded(sc->cluster, RELEASE_0_5), keep_room_in_phase,
	    s);
	if (e == ERR_OK || e == ERR_CORRUPT)
		e = index_sweep_run(sc->env, keep_room_in_phase, s);
	s->has_skipped_indexes = e == ERR_CORRUPT || trimmed == ERR_CORRUPT;
	return e == ERR_CORRUPT ? ERR_OK : e;
}

static enum err
purge(struct scavenger *sc, struct scavenge *s, int64_t request)
{
	enum err e;

	if ((e = purger_prepare(sc->purger, request, show_phase, s)) != ERR_OK)
		return e;
	s->phase = SCAVENGE_PURGING;
	return purger_run(sc->purger, show_phase, s);
}

static enum err
run_phases(struct scavenger *sc, struct scavenge *s, int64_t request)
{
	const int64_t start = clock_mono_ms();
	enum err e = ERR_OK;

	sc->progress = job_progress_begin(sc->dir, JOB_SCAVENGE);
	if (sc->kind == PASS_SYNC)
		s->bytes_before = scavenge_count_bytes(sc->env);
	else
		e = scavenge_run(sc->env, s);
	/* A damaged segment must not keep the other nodes from purging. */
	if (e == ERR_OK && (e = compact_segments(sc, s)) == ERR_CORRUPT &&
	    sc->kind == PASS_PURGE && sc->purger != NULL)
		e = ERR_OK;
	if (e == ERR_OK && sc->kind != PASS_SYNC)
		e = sweep_indexes(sc, s);
	job_progress_end(&sc->progress);
	s->bytes_after = scavenge_count_bytes(sc->env);
	if (e == ERR_OK && sc->kind != PASS_SYNC && sc->purger != NULL)
		e = purger_note_scavenge(sc->purger, s);
	if (e == ERR_OK && sc->kind == PASS_PURGE && sc->purger != NULL)
		e = purge(sc, s, request);
	s->ms = clock_mono_ms() - start;
	return e;
}

/* Go over the store once, and add what that did to sc->earlier. */
static enum err
make_round(struct scavenger *sc)
{
	const bool purges = sc->kind == PASS_PURGE && sc->purger != NULL;
	const int64_t request = purges ? purger_waiting(sc->purger) : 0;
	struct scavenge s = {.go_on = keep_room,
	    .arg = sc,
	    .visits_all = sc->kind == PASS_SCHEDULED};
	const enum err e = run_phases(sc, &s, request);
	bool is_cancelled;

	mutex_lock(&sc->mutex);
	is_cancelled = sc->pass.is_cancelled;
	mutex_unlock(&sc->mutex);
	if (purges && is_cancelled)
		purger_withdraw(sc->purger, request);
	else if (purges)
		purger_note_failure(sc->purger, request, e);
	log_pass(&s, is_cancelled ? ERR_OK : e);
	sc->earlier = add_rounds(&sc->earlier, &s);
	/* After a failure, too, or it would be tried again and again. */
	if (!was_interrupted(e, is_cancelled) && sc->kind != PASS_SYNC)
		mark_note(sc->dir, DATA_SCAVENGED,
		    scavenge_report(&sc->earlier), "scavenge");
	return e;
}

/* For the nodes that have joined.  The mutex is unlocked meanwhile. */
static enum err
repeat_round(struct scavenger *sc)
{
	enum err e = ERR_OK;

	sc->must_repeat = false;
	if (sc->pass.is_cancelled)
		return ERR_UNAVAILABLE;
	sc->kind = PASS_PURGE;
	sc->pass.is_sync_only = false;
	mutex_unlock(&sc->mutex);
	if (sc->purger != NULL)
		e = purger_request(sc->purger, PURGER_KEEP_BACKUP);
	if (e == ERR_OK)
		e = make_round(sc);
	mutex_lock(&sc->mutex);
	return e;
}

static void
make_pass(struct scavenger *sc)
{
	enum err e;

	sc->earlier = (struct scavenge){0};
	e = make_round(sc);
	mutex_lock(&sc->mutex);
	while (e == ERR_OK && sc->must_repeat)
		e = repeat_round(sc);
	sc->is_running = false;
	sc->ended_ms = clock_mono_ms();
	sc->pass.did = sc->earlier;
	sc->pass.outcome = e;
	sc->pass.was_interrupted = was_interrupted(e, sc->pass.is_cancelled);
	sc->pass.is_over = true;
	sc->last = sc->pass;
	pthread_cond_broadcast(&sc->changed);
	mutex_unlock(&sc->mutex);
}

/*
 * A client may ask for the record while the pass runs.  It is closed once the
 * pass is over, so that whoever sees the end can start the next.
 */
static void
make_recorded_pass(struct scavenger *sc)
{
	const struct scavenger_pass *done = &sc->last;
	struct scavenger_pass begun;

	mutex_lock(&sc->mutex);
	begun = sc->pass;
	mutex_unlock(&sc->mutex);
	if (begun.is_recorded)
		record_pass(sc, scavenge_history_open, &begun);
	sc->resumed_us = clock_mono_us();
	make_pass(sc);
	if (done->is_recorded && !begun.is_recorded)
		record_pass(sc, scavenge_history_open, done);
	if (done->is_recorded && !done->was_interrupted)
		record_pass(sc, scavenge_history_close, done);
}

/*
 * A failure lasts until that work has succeeded, or is another node's.  Only
 * this thread sets the last pass, so it reads that without the mutex.
 */
enum err
scavenger_step(struct background_job *job)
{
	struct scavenger *sc = job->arg;
	const struct scavenger_pass *last = &sc->last;

	if (await_pass(sc))
		make_recorded_pass(sc);
	if (sc->purger != NULL &&
	    purger_is_blocked(sc->purger, sc->why, sizeof(sc->why))) {
		job->why = sc->why;
		return ERR_IO;
	}
	if (!scavenger_is_master(sc))
		return ERR_OK;
	if (last->is_over && !last->is_cancelled && !last->was_interrupted &&
	    (job->why = scavenge_report_error(last)) != NULL)
		return last->outcome != ERR_OK ? last->outcome : ERR_CORRUPT;
	return sc->upgraded;
}

void
scavenger_interrupt(void *scavenger)
{
	struct scavenger *sc = scavenger;

	mutex_lock(&sc->mutex);
	sc->is_stopping = true;
	pthread_cond_broadcast(&sc->changed);
	mutex_unlock(&sc->mutex);
}

struct scavenger *
scavenger_new(struct env *env, const char *dir, struct scavenger_plan plan,
    struct role *role)
{
	struct scavenger *sc = xcalloc(1, sizeof(*sc));

	sc->env = env;
	sc->dir = dir;
	sc->every_hours = plan.every_hours;
	sc->yields_to_schedule = plan.yields_to_schedule;
	sc->first_ms = clock_mono_ms() + plan.grace_ms;
	sc->role = role;
	sc->history = plan.history;
	sc->cluster = plan.cluster;
	sc->history_days = plan.history_days;
	sc->purger = plan.purger;
	sc->reclaimer = plan.reclaimer;
	sc->pass.is_over = true;
	mutex_init(&sc->mutex);
	clock_cond_init(&sc->changed);
	return sc;
}

void
scavenger_free(struct scavenger **scp)
{
	struct scavenger *sc = *scp;

	if (sc == NULL)
		return;
	pthread_cond_destroy(&sc->changed);
	mutex_fini(&sc->mutex);
	free(sc);
	*scp = NULL;
}

/*
 * Store the request before anybody is told that the pass has begun, so that it
 * outlives this agent.  The mutex is unlocked meanwhile.
 */
static enum err
request_purge(struct scavenger *sc, const struct scavenger_pass *pass)
{
	enum err e;

	if (sc->purger == NULL)
		return ERR_OK;
	sc->askers++;
	mutex_unlock(&sc->mutex);
	e = purger_request(sc->purger, pass->removes_aside ? PURGER_REMOVE_ASIDE
				       : pass->must_purge  ? PURGER_KEEP_ASIDE
							  : PURGER_KEEP_BACKUP);
	mutex_lock(&sc->mutex);
	sc->askers--;
	return e;
}

static bool
is_joinable(const struct scavenger *sc, uint64_t asker)
{
	size_t i;

	assert(mutex_is_held(&sc->mutex));
	for (i = 0; i < sc->nnodes; i++)
		if (sc->nodes[i] == asker)
			return false;
	return !sc->pass.is_over && !sc->pass.is_cancelled &&
	       sc->nnodes < CLUSTER_MAX_MEMBERS;
}

enum err
scavenger_ask(struct scavenger *sc, struct scavenger_pass *pass)
{
	const bool may_join = !pass->must_purge && !pass->is_sync_only;
	bool joins;
	enum err e = ERR_OK;

	if (!(pass->is_sync_only ? has_role(sc) : scavenger_is_master(sc)))
		return ERR_NOT_MASTER;
	if (may_join && is_read_only(sc))
		return ERR_READ_ONLY;
	if (!disk_space_allows_upkeep(sc->env, 0))
		return ERR_DISK_FULL;
	mutex_lock(&sc->mutex);
	if (sc->pass.is_over && sc->holds > 0)
		e = ERR_BUSY;
	else if (!pass->is_sync_only &&
		 !(may_join && is_joinable(sc, pass->asker)) &&
		 (sc->pass.is_over || sc->kind != PASS_PURGE ||
		     pass->must_purge))
		e = request_purge(sc, pass);
	if (e == ERR_OK && !sc->pass.is_over)
		e = ERR_TAKEN;
	joins = e == ERR_TAKEN && may_join && is_joinable(sc, pass->asker);
	if (joins) {
		sc->nodes[sc->nnodes++] = pass->asker;
		sc->must_repeat = true;
	}
	if (e == ERR_OK) {
		begin_pass(sc, pass->is_sync_only ? PASS_SYNC : PASS_PURGE,
		    pass->asker);
		sc->pass.is_sync_only = pass->is_sync_only;
		sc->pass.throttle_percent = pass->throttle_percent;
		pthread_cond_broadcast(&sc->changed);
	}
	if (!sc->pass.is_over)
		sc->pass.is_recorded |= pass->is_recorded;
	*pass = sc->pass;
	pass->is_joined = joins;
	mutex_unlock(&sc->mutex);
	return e;
}

bool
scavenger_cancel(
    struct scavenger *sc, const char *id, struct scavenger_pass *pass)
{
	bool is_running;

	mutex_lock(&sc->mutex);
	is_running =
	    !sc->pass.is_over && (id == NULL || strcmp(id, sc->pass.id) == 0);
	if (is_running) {
		sc->pass.is_cancelled = true;
		pthread_cond_broadcast(&sc->changed);
		*pass = sc->pass;
	}
	mutex_unlock(&sc->mutex);
	return is_running;
}

void
scavenger_look(struct scavenger *sc, struct scavenger_pass *pass, int64_t ms)
{
	uint64_t number = pass->number;
	int64_t end = clock_mono_ms() + ms;

	mutex_lock(&sc->mutex);
	while (sc->pass.number == number && !sc->pass.is_over &&
	       mutex_wait_until(&sc->mutex, &sc->changed, end))
		continue;
	*pass = sc->last.number == number ? sc->last : sc->pass;
	mutex_unlock(&sc->mutex);
}

json_t *
scavenger_status(struct scavenger *sc, uint64_t asker)
{
	json_t *status;

	mutex_lock(&sc->mutex);
	status = json_pack("{s:o?, s:o?}", "running",
	    sc->pass.is_over ? NULL : scavenge_report_pass(&sc->pass), "last",
	    sc->last.is_over ? scavenge_report_pass(&sc->last) : NULL);
	if (is_joinable(sc, asker))
		json_object_set_new(json_object_get(status, "running"),
		    "isJoinable", json_true());
	mutex_unlock(&sc->mutex);
	return status;
}

int64_t
scavenger_last_age_ms(struct scavenger *sc)
{
	int64_t ms;

	mutex_lock(&sc->mutex);
	ms = sc->last.is_over ? clock_mono_ms() - sc->ended_ms : INT64_MAX;
	mutex_unlock(&sc->mutex);
	return ms;
}

void
scavenger_hold(struct scavenger *sc)
{
	mutex_lock(&sc->mutex);
	sc->holds++;
	mutex_unlock(&sc->mutex);
}

void
scavenger_release(struct scavenger *sc)
{
	mutex_lock(&sc->mutex);
	assert(sc->holds > 0);
	sc->holds--;
	pthread_cond_broadcast(&sc->changed);
	mutex_unlock(&sc->mutex);
}

bool
scavenger_rests(struct scavenger *sc, int64_t ms)
{
	int64_t end = clock_mono_ms() + ms;
	bool rests;

	mutex_lock(&sc->mutex);
	while (
	    sc->is_running && mutex_wait_until(&sc->mutex, &sc->changed, end))
		continue;
	rests = !sc->is_running;
	mutex_unlock(&sc->mutex);
	return rests;
}
