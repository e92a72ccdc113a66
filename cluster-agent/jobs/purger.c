#include "config.h"

#include <assert.h>
#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/continuous.h"
#include "cluster-agent/jobs/purge_report.h"
#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "cluster-agent/mark.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/scratch_folder.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/purge.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/erasure/partition_sweep.h"
#include "store/maintenance/scavenge.h"
#include "store/process/job_progress.h"

#define WAIT_MS 100 /* between checks of a backup, or of the Raft log */

/* Of a part's time, about so much goes into segments. */
#define SEGMENTS_PERMILLE 950

#define JOURNAL_WAIT_MS 5000
#define SCRATCH_WAIT_MS 3000  /* in which a scheduled drill gives way */
#define RETRY_MS        60000 /* after a failure, if nothing has changed */

#define TICKS_PER_HOUR ((int64_t)3600 * 10000000)

/* What is next in a node's part. */
enum purge_step { PURGE_SEGMENTS, PURGE_TABLES, PURGE_RAFT_LOG, PURGE_JOURNAL };

struct purger {
	const struct conf *conf;
	struct env *env;
	struct store_renewal renewal;
	struct cluster *cluster;
	_Atomic int64_t purged; /* the request in the file */

	/* The part that this node has begun. */
	int64_t request;
	uint64_t applied; /* the Raft log's entries up to it have to go */
	struct purge_removal removal; /* the last that is due */
	enum purge_step step;
	int64_t begun_ms;
	struct job_progress *progress;
	bool has_scratch;       /* a scratch store is the obstacle */
	bool has_stuck_journal; /* the backup's part is */

	/* The master's. */
	struct purge_skips skips; /* of its last scavenge */
	bool has_looked;          /* for those of earlier ones */
	unsigned int looked_at;   /* reclaimer_count_mended() then */
	uint64_t held;            /* events that its last scavenge held back */

	/* The last failure. */
	struct purge_row failed_row;
	unsigned int mended;   /* reclaimer_count_mended() before that try */
	int64_t retry_ms;      /* in clock_mono_ms() */
	pthread_mutex_t mutex; /* of the obstacle */
	struct purge_obstacle obstacle;
};

static int64_t
read_purged(const char *dir)
{
	char *path = xasprintf("%s/" DATA_PURGED, dir);
	json_t *line = json_load_file(path, 0, NULL);
	const char *text =
	    json_string_value(json_object_get(line, "requested"));
	int64_t ticks;

	if (text == NULL || !clock_parse(&ticks, slice_str(text)))
		ticks = 0;
	json_decref(line);
	free(path);
	return ticks;
}

struct purger *
purger_new(const struct store_renewal *renewal, struct cluster *cluster)
{
	struct purger *p = xcalloc(1, sizeof(*p));

	p->conf = renewal->conf;
	p->env = renewal->env;
	p->renewal = *renewal;
	p->cluster = cluster;
	pthread_mutex_init(&p->mutex, NULL);
	p->purged = read_purged(p->conf->data);
	cluster_note_purged(cluster, p->purged);
	continuous_backup_note_purged(renewal->backup, p->purged);
	return p;
}

void
purger_free(struct purger **pp)
{
	if (*pp != NULL)
		pthread_mutex_destroy(&(*pp)->mutex);
	free(*pp);
	*pp = NULL;
}

/* The table has no snapshots: only under this lock is the row committed. */
static enum err
lock_row(struct txn *tx, struct purge_row *row)
{
	struct counters counters;
	enum err e = tbl_counters_get_for_update(tx, &counters);

	return e == ERR_OK ? tbl_purge_get(tx, row) : e;
}

static struct purge_removal
due_removal(const struct purge_removals *r, const struct purge_row *row)
{
	return r->waiting.request != 0 && r->waiting.request <= row->ready &&
		       row->ready <= r->carrier
		   ? r->waiting
		   : r->due;
}

struct new_request {
	const struct purger *purger;
	enum purger_reach reach;
	int64_t now; /* in ticks */
	int64_t id;
};

/* The row is still that of the request before. */
static enum err
update_removals(struct txn *tx, const struct purge_row *row,
    const struct new_request *request)
{
	struct purge_removals r;
	enum err e = tbl_purge_get_removals(tx, &r);

	if (e != ERR_OK ||
	    (request->reach != PURGER_REMOVE_ASIDE && r.waiting.request == 0))
		return e;
	r.due = due_removal(&r, row);
	if (request->reach == PURGER_REMOVE_ASIDE)
		r.waiting = (struct purge_removal){request->id, request->now};
	else if (r.carrier != row->requested || row->requested == row->ready)
		r.waiting = (struct purge_removal){0};
	r.carrier = request->id;
	return tbl_purge_put_removals(tx, &r);
}

/*
 * A backup that is turned off is purged if it is turned on again.  So is one
 * that still has what an earlier purge of it has skipped.
 */
static enum err
request_of_backup(struct txn *tx, const struct new_request *request)
{
	struct backup_state state;
	struct purge_skips skips;
	enum err e;

	if ((e = tbl_backup_get(tx, &state)) != ERR_OK ||
	    (e = tbl_purge_get_skips(tx, &skips)) != ERR_OK ||
	    (request->reach == PURGER_KEEP_BACKUP && !skips.is_for_backup) ||
	    (state.store == 0 && request->purger->renewal.backup == NULL))
		return e;
	state.purge_requested = request->id;
	return tbl_backup_put(tx, &state);
}

/* A txn_body_f.  Requests rise, whatever the masters' clocks say. */
static enum err
put_request(struct txn *tx, void *arg)
{
	struct new_request *request = arg;
	const int64_t purged = request->purger->purged;
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e != ERR_OK)
		return e;
	request->id = MAX(request->now, MAX(purged, row.requested) + 1);
	if ((e = update_removals(tx, &row, request)) != ERR_OK ||
	    (e = request_of_backup(tx, request)) != ERR_OK)
		return e;
	if ((request->reach != PURGER_KEEP_BACKUP ||
		request->purger->renewal.backup == NULL) &&
	    (e = tbl_purge_put_time(tx, request->now)) != ERR_OK)
		return e;
	row.requested = request->id;
	return tbl_purge_put(tx, &row);
}

enum err
purger_request(struct purger *p, enum purger_reach reach)
{
	struct new_request request = {
	    .purger = p, .reach = reach, .now = clock_now_ticks()};
	enum err e = txn_run_once(p->env, TXN_WRITE, put_request, &request);

	if (e == ERR_OK && reach == PURGER_REMOVE_ASIDE)
		log_warn("purge", "on request, every node will remove the "
				  "stores that it has set aside by now");
	return e;
}

/* A txn_body_f. */
static enum err
put_withdrawal(struct txn *tx, void *request)
{
	struct backup_state state;
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e != ERR_OK || row.requested != *(int64_t *)request ||
	    (e = tbl_backup_get(tx, &state)) != ERR_OK)
		return e;
	if (state.purge_requested > row.ready) {
		state.purge_requested = state.purged;
		e = tbl_backup_put(tx, &state);
	}
	row.requested = row.ready;
	return e == ERR_OK ? tbl_purge_put(tx, &row) : e;
}

enum err
purger_withdraw(struct purger *p, int64_t request)
{
	return txn_run_once(p->env, TXN_WRITE, put_withdrawal, &request);
}

int64_t
purger_waiting(struct purger *p)
{
	struct purge_row row;

	return txn_run_once(p->env, TXN_READ, tbl_purge_get, &row) == ERR_OK &&
		       row.requested > row.ready
		   ? row.requested
		   : 0;
}

/* Frequent scavenges must not keep the backup from ever being purged. */
bool
purger_is_due(struct purger *p)
{
	const int64_t hours = p->conf->purge_hours;
	struct purge_requests r;
	int64_t last;

	if (hours == 0 ||
	    txn_run_once(p->env, TXN_READ, purge_report_read, &r) != ERR_OK)
		return false;
	last = p->renewal.backup != NULL ? r.backup.purge_requested
					 : r.row.requested;
	return r.row.requested == r.row.ready &&
	       clock_has_elapsed(clock_is_ahead(last) ? r.time : last,
		   hours * TICKS_PER_HOUR);
}

bool
purger_wants_scavenge(struct purger *p, bool is_master)
{
	const unsigned int mended =
	    reclaimer_count_mended(p->renewal.reclaimer);
	struct purge_skips skips;

	if (!is_master)
		p->has_looked = false;
	if (!is_master || (p->has_looked && mended == p->looked_at) ||
	    txn_run_once(p->env, TXN_READ, tbl_purge_get_skips, &skips) !=
		ERR_OK)
		return false;
	p->has_looked = true;
	p->looked_at = mended;
	return purge_has_skips(&skips);
}

enum err
purger_note_scavenge(struct purger *p, const struct scavenge *s)
{
	struct purge_requests r;
	enum err e = txn_run_once(p->env, TXN_READ, purge_report_read, &r);

	static_assert(sizeof(p->skips.ids) == sizeof(s->damaged_ids), "");
	p->skips = (struct purge_skips){
	    .streams = s->damaged, .has_indexes = s->has_skipped_indexes};
	p->held = s->held;
	memcpy(p->skips.ids, s->damaged_ids, sizeof(p->skips.ids));
	if (e != ERR_OK || purge_has_skips(&p->skips) ||
	    !purge_has_skips(&r.skips) || r.row.requested > r.row.ready)
		return e;
	log_info("purge", "what was skipped has been removed; purging again");
	return purger_request(p, PURGER_KEEP_BACKUP);
}

static void
set_obstacle(struct purger *p, const struct purge_obstacle *obstacle)
{
	pthread_mutex_lock(&p->mutex);
	p->obstacle = *obstacle;
	pthread_mutex_unlock(&p->mutex);
	cluster_note_obstacle(p->cluster, obstacle);
}

struct readiness {
	int64_t request; /* 0: write the row as it is */
	struct purge_skips skips;
	uint64_t held;
};

/* A txn_body_f. */
static enum err
put_ready(struct txn *tx, void *arg)
{
	struct readiness *r = arg;
	struct backup_state backup;
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e == ERR_OK && r->request > row.ready &&
	    r->request <= row.requested &&
	    (e = tbl_backup_get(tx, &backup)) == ERR_OK) {
		r->skips.is_for_backup = backup.purge_requested > row.ready;
		row.ready = r->request;
		if ((e = tbl_purge_put_skips(tx, &r->skips)) == ERR_OK)
			e = tbl_purge_put_held(tx, r->held);
	}
	return e == ERR_OK ? tbl_purge_put(tx, &row) : e;
}

enum err
purger_prepare(
    struct purger *p, int64_t request, purger_proceed_f *proceed, void *arg)
{
	enum err e = partition_sweep_run(p->env, proceed, arg);

	if (e == ERR_OK)
		e = txn_run_once(p->env, TXN_WRITE, put_ready,
		    &(struct readiness){request, p->skips, p->held});
	if (e == ERR_OK)
		set_obstacle(p, &(struct purge_obstacle){0});
	return e;
}

bool
purger_is_blocked(struct purger *p, char *why, size_t size)
{
	bool is_blocked;

	pthread_mutex_lock(&p->mutex);
	is_blocked = p->obstacle.request != 0;
	snprintf(why, size, "%s", p->obstacle.why);
	pthread_mutex_unlock(&p->mutex);
	return is_blocked;
}

bool
purger_may_try(struct purger *p)
{
	const unsigned int mended =
	    reclaimer_count_mended(p->renewal.reclaimer);
	struct purge_row row;

	if (clock_mono_ms() < p->retry_ms && mended == p->mended &&
	    (txn_run_once(p->env, TXN_READ, tbl_purge_get, &row) != ERR_OK ||
		(row.requested == p->failed_row.requested &&
		    row.ready == p->failed_row.ready)))
		return false;
	p->mended = mended;
	p->retry_ms = 0;
	return true;
}

/* A txn_body_f: the segment with the position that is its first. */
static enum err
find_segment(struct txn *tx, void *arg)
{
	struct segment *s = arg;

	return tbl_segments_find(tx, s->first, s);
}

static void
explain_failure(struct purger *p, struct purge_obstacle *o, enum err e)
{
	struct segment s = {
	    .first = reclaimer_damaged_at(p->renewal.reclaimer)};
	char name[SEGMENT_NAME_SIZE] = "a record";

	if (e == ERR_CORRUPT && o->request == p->request &&
	    p->step == PURGE_SEGMENTS &&
	    txn_run_once(p->env, TXN_READ, find_segment, &s) == ERR_OK)
		segment_file_name(name, &s);
	if (e == ERR_CORRUPT)
		snprintf(o->why, sizeof(o->why),
		    "%s is damaged; " SCAVENGE_REPAIR_TEXT, name);
	else if (e == ERR_DISK_FULL)
		snprintf(o->why, sizeof(o->why),
		    "its disk has too little room; free some");
	else
		snprintf(
		    o->why, sizeof(o->why), "%s; see its log", err_text(e));
}

/* A worker that is slow to leave is an obstacle only if it stays so. */
void
purger_note_failure(struct purger *p, int64_t request, enum err e)
{
	struct purge_obstacle obstacle;
	struct purge_row row = {0};
	bool is_first;

	if (e == ERR_OK || e == ERR_UNAVAILABLE || e == ERR_RECOVERY ||
	    e == ERR_NOT_MASTER || e == ERR_NOT_ACKED)
		return;
	txn_run_once(p->env, TXN_READ, tbl_purge_get, &row);
	is_first = row.requested != p->failed_row.requested;
	p->failed_row = row;
	p->retry_ms = clock_mono_ms() + RETRY_MS;
	obstacle = (struct purge_obstacle){
	    .request = request != 0 ? request : row.ready};
	explain_failure(p, &obstacle, e);
	log_error("purge",
	    "the purge cannot complete on this node, and is tried again in a "
	    "minute: %s",
	    obstacle.why);
	if (e != ERR_BUSY || !is_first)
		set_obstacle(p, &obstacle);
}

/*
 * A node drops whole files of its Raft log, and begins a new one only for a new
 * entry.  So an idle master writes one.  If that fails, it is tried again.
 */
static void
supply_entry(struct purger *p)
{
	if (cluster_is_asked_for_entry(p->cluster))
		txn_run_once(
		    p->env, TXN_WRITE, put_ready, &(struct readiness){0});
}

/* A txn_body_f: begin this node's part, unless it has for this request. */
static enum err
begin_part(struct txn *tx, void *arg)
{
	struct purger *p = arg;
	struct purge_removals removals;
	struct log_point applied;
	struct purge_row row;
	enum err e;

	if ((e = lock_row(tx, &row)) != ERR_OK || row.ready == p->request ||
	    (e = tbl_cluster_get_applied(tx, &applied)) != ERR_OK ||
	    (e = tbl_purge_get_removals(tx, &removals)) != ERR_OK)
		return e;
	p->request = row.ready;
	p->applied = applied.index;
	p->removal = due_removal(&removals, &row);
	p->step = PURGE_SEGMENTS;
	p->begun_ms = clock_mono_ms();
	return ERR_OK;
}

struct rewriting {
	const struct purger *purger;
	purger_proceed_f *proceed;
	void *arg;
};

static bool
show_rewriting(void *arg)
{
	const struct rewriting *r = arg;
	const double ratio = reclaimer_ratio(r->purger->renewal.reclaimer);

	job_progress_update(
	    r->purger->progress, (uint64_t)(SEGMENTS_PERMILLE * ratio), 1000);
	return r->proceed(r->arg);
}

static enum err
purge_segments(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	return reclaimer_run(p->renewal.reclaimer, RECLAIM_EVERYTHING,
	    show_rewriting, &(struct rewriting){p, proceed, arg});
}

static enum err
purge_tables(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	bool has_logged = false;
	enum err e;

	while ((e = store_renewal_run(&p->renewal)) == ERR_TAKEN) {
		if (!has_logged)
			log_info("purge", "waiting for a backup or a copy of "
					  "the store to end");
		has_logged = true;
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		supply_entry(p);
		clock_sleep_ms(WAIT_MS);
	}
	return e;
}

static enum err
purge_raft_log(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	while (!cluster_drop_log(p->cluster, p->applied)) {
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		supply_entry(p);
		clock_sleep_ms(WAIT_MS);
	}
	return ERR_OK;
}

/* A bucket that is away must not keep a scavenge from ending. */
static enum err
await_journal(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	const int64_t deadline = clock_mono_ms() + JOURNAL_WAIT_MS;

	if (p->renewal.fetcher != NULL)
		fetcher_clear(p->renewal.fetcher);
	while (!continuous_backup_purge(p->renewal.backup, p->request) &&
	       clock_mono_ms() < deadline && proceed(arg)) {
		supply_entry(p);
		clock_sleep_ms(WAIT_MS);
	}
	return ERR_OK;
}

/*
 * A node makes each removal once.  By a clock that is behind the master's, a
 * store that was set aside after the request could pass for an earlier one.
 */
static void
remove_set_aside(const struct purger *p)
{
	if (p->removal.request <= p->purged)
		return;
	if (clock_now_ticks() >= p->removal.before)
		aside_folder_remove_before(p->conf->data, p->removal.before);
	else if (aside_folder_count(p->conf->data) > 0)
		log_error("purge",
		    "not removing the stores that are set aside, because this "
		    "node's clock is behind the master's; set it, and purge "
		    "again");
}

/* Remove scratch stores.  False: one stays, and is this node's obstacle. */
static bool
sweep_scratch(struct purger *p, int64_t request, int64_t wait_ms)
{
	struct purge_obstacle obstacle = {0};
	char why[SCRATCH_WHY_SIZE];
	const bool stays =
	    scratch_folder_sweep(p->conf->data, wait_ms, why) != ERR_OK;

	if (stays) {
		obstacle.request = request;
		snprintf(obstacle.why, sizeof(obstacle.why), "%.*s",
		    (int)sizeof(obstacle.why) - 1, why);
	}
	if (stays && !p->has_scratch)
		log_warn("purge", "waiting: %s", why);
	if (stays || p->has_scratch)
		set_obstacle(p, &obstacle);
	p->has_scratch = stays;
	return !stays;
}

/* Whether the backup has done its part here.  If it cannot, note why. */
static bool
check_journal(struct purger *p)
{
	struct continuous_backup *b = p->renewal.backup;
	const bool is_done = continuous_backup_purge(b, p->request);
	struct purge_obstacle obstacle = {0};

	if (!is_done && continuous_backup_replica_obstacle(
			    b, obstacle.why, sizeof(obstacle.why)))
		obstacle.request = p->request;
	if (obstacle.request != 0 || p->has_stuck_journal)
		set_obstacle(p, &obstacle);
	p->has_stuck_journal = obstacle.request != 0;
	return is_done;
}

/* Until the backup is purged too, a new scratch store gets the old data. */
static void
watch_scratch(struct purger *p)
{
	struct backup_state backup;

	if (p->has_scratch || (p->renewal.backup != NULL &&
				  txn_run_once(p->env, TXN_READ, tbl_backup_get,
				      &backup) == ERR_OK &&
				  backup.purge_requested > backup.purged))
		sweep_scratch(p, p->purged, 0);
}

static void
end_part(struct purger *p)
{
	const int64_t ms = clock_mono_ms() - p->begun_ms;
	struct purge_skips skips = {0};

	txn_run_once(p->env, TXN_READ, tbl_purge_get_skips, &skips);
	mark_note(p->conf->data, DATA_PURGED,
	    json_pack("{s:o, s:I}", "requested", purge_report_time(p->request),
		"milliseconds", (json_int_t)ms),
	    "purge");
	p->purged = p->request;
	cluster_note_purged(p->cluster, p->purged);
	if (purge_has_skips(&skips))
		log_error("purge", "not complete: " SCAVENGE_SKIPPED_TEXT);
	else if (aside_folder_count(p->conf->data) > 0)
		log_warn("purge", "a store that is set aside may still hold "
				  "the data; see `rillctl set-aside`");
	else
		log_info(
		    "purge", "complete on this node, ms=%lld", (long long)ms);
}

enum err
purger_run(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	static enum err (*const steps[])(struct purger *, purger_proceed_f *,
	    void *) = {[PURGE_SEGMENTS] = purge_segments,
	    [PURGE_TABLES] = purge_tables,
	    [PURGE_RAFT_LOG] = purge_raft_log,
	    [PURGE_JOURNAL] = await_journal};
	struct purge_row row;
	enum err e = txn_run_once(p->env, TXN_READ, tbl_purge_get, &row);

	supply_entry(p);
	if (e == ERR_OK && row.ready == p->purged)
		watch_scratch(p);
	if (e != ERR_OK || row.ready == 0 || row.ready == p->purged ||
	    !purger_may_try(p))
		return e;
	if (!disk_space_allows_upkeep(p->env, 0))
		return ERR_DISK_FULL;
	e = txn_run_once(p->env, TXN_WRITE_LOCAL, begin_part, p);
	if (e != ERR_OK || p->request == 0 || p->request == p->purged)
		return e;
	/* Asked for now, the Raft log is usually gone when its turn comes. */
	cluster_drop_log(p->cluster, p->applied);
	p->progress = job_progress_begin(p->conf->data, JOB_PURGE);
	while (p->step <= PURGE_JOURNAL &&
	       (e = steps[p->step](p, proceed, arg)) == ERR_OK) {
		p->step++;
		if (p->obstacle.request <= p->request)
			set_obstacle(p, &(struct purge_obstacle){0});
	}
	job_progress_end(&p->progress);
	if (e != ERR_OK || !check_journal(p) ||
	    !sweep_scratch(p, p->request, p->has_scratch ? 0 : SCRATCH_WAIT_MS))
		return e;
	remove_set_aside(p);
	end_part(p);
	return ERR_OK;
}

static size_t
list_nodes(struct purger *p, struct cluster_purge nodes[CLUSTER_MAX_MEMBERS])
{
	if (p->cluster != NULL)
		return cluster_list_purges(p->cluster, nodes);
	nodes[0].purged = p->purged;
	nodes[0].is_heard = true;
	pthread_mutex_lock(&p->mutex);
	nodes[0].obstacle = p->obstacle;
	pthread_mutex_unlock(&p->mutex);
	snprintf(nodes[0].url, sizeof(nodes[0].url), "%s", p->conf->url);
	aside_folder_list(p->conf->data, &nodes[0].aside);
	return 1;
}

enum err
purger_report(struct purger *p, json_t **out)
{
	struct cluster_purge *nodes =
	    xcalloc(CLUSTER_MAX_MEMBERS, sizeof(*nodes));
	const enum err e =
	    purge_report_make(&p->renewal, nodes, list_nodes(p, nodes), out);

	free(nodes);
	return e;
}
