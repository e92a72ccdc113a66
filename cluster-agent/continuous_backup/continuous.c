#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/continuous_backup/continuous.h"
#include "cluster-agent/continuous_backup/standing_problems.h"
#include "cluster-agent/continuous_backup/task.h"
#include "cluster-agent/mark.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lifespan.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/problems/problems.h"
#include "store/process/background_job.h"
#include "store/process/role.h"

#define SHIP_RETRIES   2
#define UPLOAD_RETRIES 6 /* a snapshot must survive thousands of requests */
#define LAST_BATCH_MS  3000
#define MAX_LAG_S      60
#define OBSTACLE_TICKS ((int64_t)30 * CLOCK_TICKS_PER_S)

/* A journal this small is not what fills a disk. */
#define HARMLESS_BYTES ((uint64_t)16 << 20)

#define GONE_ADVICE                                                            \
	"Mount the backup's disk, put the backup back, or correct "            \
	"backup_url. "                                                         \
	"If it is lost, run `rillctl backup detach`, and a new one begins as " \
	"soon as backup_url names an empty place."

#define CATALOG_ADVICE                                                         \
	"Put the catalog back. If it is lost, remove local_segments_mb, wait " \
	"until nothing is offloaded, and set backup_url to a new place."

static bool
may_upload(void *backup)
{
	return ((struct continuous_backup *)backup)->stop_ms == 0;
}

static bool
may_ship(void *backup)
{
	const int64_t stop_ms = ((struct continuous_backup *)backup)->stop_ms;

	return stop_ms == 0 || clock_mono_ms() < stop_ms + LAST_BATCH_MS;
}

/* A full disk must not keep the node from starting: it goes on as its last run.
 */
static void
begin_run(struct continuous_backup *b)
{
	const char *dir = b->conf->data, *period = getenv("RILL_WATCH_MS");
	struct run_ids last;
	int error;

	b->watch_ms = period != NULL ? strtol(period, NULL, 10) : 0;
	if (b->watch_ms <= 0 || b->watch_ms > WATCH_PERIOD_MS)
		b->watch_ms = WATCH_PERIOD_MS;
	run_ids_read(&last, dir);
	b->ids = last;
	run_ids_renew(&b->ids);
	if ((error = run_ids_write(&b->ids, dir)) == 0)
		return;
	log_warn(BACKUP_TOPIC, "%s/" DATA_RUN_IDS ": %s", dir, strerror(error));
	if (last.n > 0)
		b->ids = last;
}

static enum err
open_backup(struct continuous_backup *b)
{
	const char *dir = b->conf->data;
	char *journal = xasprintf("%s/" DATA_JOURNAL_FOLDER, dir);
	struct repository *r = &b->shipping;
	enum err e;

	b->had_journal = files_have(dir, DATA_JOURNAL_FOLDER);
	r->bucket = (struct bucket){.url = b->conf->backup_url,
	    .retries = SHIP_RETRIES,
	    .proceed = may_ship,
	    .arg = b};
	if ((e = repository_open(r, b->conf->backup_key_file)) == ERR_OK &&
	    (e = repository_blame_store(
		 r, repository_clone(&b->uploading, r))) == ERR_OK &&
	    (e = repository_blame_file(r, journal, files_make_dir(journal))) ==
		ERR_OK)
		e = fetcher_start(&b->fetcher, r, dir, b->conf);
	b->uploading.bucket.retries = UPLOAD_RETRIES;
	b->uploading.bucket.proceed = may_upload;
	free(journal);
	if (e != ERR_OK)
		log_error(BACKUP_TOPIC, "%s", r->bucket.why);
	return e;
}

enum err
continuous_backup_prepare(
    struct continuous_backup **out, const struct conf *conf, bool was_copied)
{
	const char *dir = conf->data;
	const char *shortfall = lifespan_shortfall(conf->backup_url, dir);
	struct continuous_backup *b;

	*out = NULL;
	segment_transfer_clear(dir);
	if (conf->backup_url == NULL || was_copied)
		journal_remove(dir);
	if (conf->cluster != NULL || was_copied)
		files_remove(dir, DATA_JOURNAL_GAP);
	if (conf->backup_url == NULL) {
		fetcher_remove_cache(dir);
		files_remove(dir, DATA_BACKUP_STATUS);
		return ERR_OK;
	}
	if (shortfall != NULL)
		log_warn(BACKUP_TOPIC,
		    "%s is %s; the backup will not last, and nothing is "
		    "offloaded to it",
		    conf->backup_url, shortfall);
	*out = b = xcalloc(1, sizeof(*b));
	b->conf = conf;
	mutex_init(&b->mutex);
	if (!backup_status_read(dir, &b->status) || b->status.lag_start == 0)
		b->status.lag_start = clock_now_ticks();
	begin_run(b);
	return open_backup(b);
}

enum err
continuous_backup_mark_gap(struct continuous_backup *b, struct env *env)
{
	struct commit_mark last;
	enum err e;

	if (b != NULL && b->had_journal)
		return ERR_OK;
	if ((e = txn_run_once(env, TXN_READ, commit_mark_get, &last)) != ERR_OK)
		return e;
	/* For the shipper: this store has shipped no later commit. */
	if (last.sequence > 0 && !files_have(env_dir(env), DATA_JOURNAL_GAP))
		mark_note(env_dir(env), DATA_JOURNAL_GAP,
		    json_pack("{s:I, s:I}", "after", (json_int_t)last.sequence,
			"time", (json_int_t)last.time),
		    BACKUP_TOPIC);
	return txn_run_once(env, TXN_WRITE_LOCAL, commit_mark_advance, NULL);
}

static bool
is_too_large(const struct continuous_backup *b, uint64_t bytes)
{
	return bytes > (uint64_t)b->conf->backup_journal_mb << 20 ||
	       (bytes > HARMLESS_BYTES &&
		   (!disk_space_has(b->node.env, 2 * bytes) ||
		       disk_space_is_in_reserve(b->node.env)));
}

/* Returns the bytes that are left. */
static uint64_t
bound_journal(struct continuous_backup *b, struct commit_mark mark)
{
	static struct log_burst drops = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = BACKUP_TOPIC,
	    .what = "overflows of the journal",
	    .period_ms = 600000,
	    .most = 1};
	const uint64_t shipped = backup_task_head(b).last.sequence;
	uint64_t bytes, left;

	journal_trim(b->conf->data, MAX(mark.shipped, shipped), &bytes);
	b->is_journal_filling = is_too_large(b, 4 * bytes);
	if (!is_too_large(b, bytes))
		return bytes;
	journal_trim(b->conf->data, mark.sequence, &left);
	if (left < bytes && log_burst_admit(&drops, clock_mono_ms()))
		log_warn(BACKUP_TOPIC,
		    "dropping %" PRIu64
		    " MiB of unshipped commits, which exceed "
		    "\"backup_journal_mb\" or the free disk space; the backup "
		    "will have to start anew with a snapshot",
		    bytes >> 20);
	return left;
}

/* Of the first task that has failed twice in a row; or NULL. */
static const struct backup_failure *
find_failure(const struct continuous_backup *b)
{
	enum backup_task t;

	assert(mutex_is_held(&b->mutex));
	for (t = 0; t < BACKUP_TASKS; t++)
		if (b->failures[t].count > 1)
			return &b->failures[t];
	return NULL;
}

/* Whether its place is empty, or has the backup of another store. */
static bool
is_gone(const struct continuous_backup *b)
{
	assert(mutex_is_held(&b->mutex));
	return b->failures[BACKUP_SHIP].error == ERR_CONFLICT;
}

/* Whether the bucket is known to lack what a restore needs, or its catalog. */
static bool
is_unsafe(const struct continuous_backup *b)
{
	const enum err watched = b->failures[BACKUP_WATCH].error;

	assert(mutex_is_held(&b->mutex));
	return b->verdict.is_unsafe || is_gone(b) || watched == ERR_CORRUPT ||
	       watched == ERR_NO_EVENT ||
	       b->failures[BACKUP_SHIP].error == ERR_CORRUPT;
}

/* A replica keeps track too, or a failover would hide the lag. */
static void
write_status(
    struct continuous_backup *b, uint64_t journal_bytes, int64_t shipped_time)
{
	struct backup_status *s = &b->status, copy;
	struct role_view role;

	role_look(b->node.role, &role);
	mutex_lock(&b->mutex);
	s->journal_bytes = journal_bytes;
	s->is_failing = find_failure(b) != NULL || b->verdict.loss[0] != '\0';
	s->is_shipper = role.kind == ROLE_MASTER;
	if (role.kind == ROLE_REPLICA)
		s->lag_start = MAX(s->lag_start, shipped_time);
	if (clock_is_ahead(s->lag_start))
		s->lag_start = clock_now_ticks();
	if (b->head.number > 0)
		s->commit_time = b->head.last.time;
	if (b->caught_up > 0 && b->snapshot_timeline == b->head.timeline &&
	    b->snapshot_sequence >= b->head.chain &&
	    b->snapshot_revision > b->standing.bare_revision && !is_unsafe(b)) {
		s->lag_start = b->caught_up;
		if (b->verdict.timeline == b->head.timeline)
			s->safe_time = b->caught_up;
	}
	if (is_unsafe(b))
		s->safe_time = 0;
	copy = *s;
	mutex_unlock(&b->mutex);
	backup_status_write(b->conf->data, &copy);
}

enum err
continuous_backup_status_step(struct background_job *job)
{
	struct {
		struct commit_mark newest, awaited, shipped;
	} *marks = background_job_state(job, sizeof(*marks));
	struct continuous_backup *b = job->arg;

	txn_run_once(b->node.env, TXN_READ, commit_mark_get, &marks->newest);
	if (marks->newest.shipped >= marks->awaited.sequence) {
		marks->shipped = marks->awaited;
		marks->awaited = marks->newest;
	}
	write_status(b, bound_journal(b, marks->newest), marks->shipped.time);
	return ERR_OK;
}

void
continuous_backup_attach(
    struct continuous_backup *b, const struct backup_services *node)
{
	if (b == NULL)
		return;
	b->node = *node;
	fetcher_attach(b->fetcher, node->env, node->keeper);
}

void
continuous_backup_interrupt(void *backup)
{
	struct continuous_backup *b = backup;

	if (b->stop_ms == 0)
		b->stop_ms = clock_mono_ms();
}

void
continuous_backup_detach(struct continuous_backup *b)
{
	if (b != NULL && b->finished_jobs < 2)
		log_warn(BACKUP_TOPIC, "%s is not responding; stopping anyway",
		    b->conf->backup_url);
}

/* NULL: the problem's usual advice. */
static const char *
advise(const struct continuous_backup *b)
{
	const struct backup_failure *f = &b->failures[BACKUP_SHIP];

	if (is_gone(b))
		return GONE_ADVICE;
	return f->error == ERR_CORRUPT &&
		       strstr(f->why, REPOSITORY_CATALOG) != NULL
		   ? CATALOG_ADVICE
		   : NULL;
}

void
continuous_backup_report_problems(
    struct continuous_backup *b, struct problems *list)
{
	const struct backup_failure *f;
	const struct backup_status *s;

	if (b == NULL)
		return;
	mutex_lock(&b->mutex);
	s = &b->status;
	if ((f = find_failure(b)) != NULL)
		problems_add(list,
		    &(struct problem){.kind = is_gone(b)
						  ? PROBLEM_BACKUP_INCOMPLETE
						  : PROBLEM_BACKUP_FAILING,
			.advice = advise(b),
			.since = f->first,
			.cause = slice_str(f->why)});
	if (b->verdict.loss[0] != '\0' && !is_gone(b))
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_BACKUP_INCOMPLETE,
			      .cause = slice_str(b->verdict.loss)});
	if (s->is_shipper && s->lag_start > 0 &&
	    !(b->verdict.is_unsafe && b->verdict.loss[0] != '\0') &&
	    backup_status_age(s->lag_start) >
		MAX_LAG_S - 1 + b->conf->backup_interval_s)
		problems_add(list,
		    &(struct problem){.kind = PROBLEM_BACKUP_LATE,
			.since = s->lag_start,
			.cause = slice_str(
			    f != NULL ? f->why
				      : "An upload is slow or hangs; a new "
					"backup needs its first snapshot.")});
	standing_problems_add(list, &b->standing);
	mutex_unlock(&b->mutex);
}

bool
continuous_backup_purge(struct continuous_backup *b, int64_t request)
{
	if (b == NULL)
		return true;
	b->purge_wanted = request;
	return b->purged == request;
}

void
continuous_backup_note_purged(struct continuous_backup *b, int64_t request)
{
	if (b != NULL)
		b->purged = b->purge_wanted = request;
}

static bool
is_obstacle(const struct backup_failure *f)
{
	return f->error == ERR_DENIED || f->error == ERR_CONFLICT ||
	       f->error == ERR_UNSUPPORTED ||
	       f->last - f->first >= OBSTACLE_TICKS;
}

json_t *
continuous_backup_obstacle(struct continuous_backup *b, int64_t since)
{
	json_t *why = NULL;
	enum backup_task t;

	if (b == NULL)
		return NULL;
	mutex_lock(&b->mutex);
	for (t = 0; t < BACKUP_TASKS && why == NULL; t++)
		if (b->failures[t].last > since && is_obstacle(&b->failures[t]))
			why = json_string(b->failures[t].why);
	mutex_unlock(&b->mutex);
	return why;
}

bool
continuous_backup_replica_obstacle(
    struct continuous_backup *b, char *why, size_t size)
{
	const struct backup_failure *f = &b->failures[BACKUP_PURGE_NODE];
	bool has_one;

	mutex_lock(&b->mutex);
	if (!is_obstacle(f)) /* that task does not run without a catalog */
		f = &b->failures[BACKUP_SYNC];
	if ((has_one = !b->status.is_shipper && is_obstacle(f)))
		snprintf(why, size, "%s",
		    strlen(f->why) < size
			? f->why
			: "its backup is failing; run `rillctl status` there");
	mutex_unlock(&b->mutex);
	return has_one;
}

json_t *
continuous_backup_purge_wait(struct continuous_backup *b)
{
	json_t *what;

	if (b == NULL)
		return NULL;
	mutex_lock(&b->mutex);
	what = b->purge_wait[0] != '\0' ? json_string(b->purge_wait) : NULL;
	mutex_unlock(&b->mutex);
	return what;
}

/* A txn_body_f. */
static enum err
forget_location(struct txn *tx, void *unused)
{
	struct backup_state state;
	const enum err e = tbl_backup_get(tx, &state);

	(void)unused;
	if (e != ERR_OK || state.location == 0)
		return e == ERR_OK ? ERR_NO_EVENT : e;
	state.location = 0;
	return tbl_backup_put(tx, &state);
}

enum err
continuous_backup_give_up(struct env *env)
{
	return txn_run_once(env, TXN_WRITE, forget_location, NULL);
}

json_t *
continuous_backup_report(struct continuous_backup *b)
{
	const struct backup_failure *f;
	const struct backup_status *s;
	const char *error;
	json_t *report;

	if (b == NULL)
		return NULL;
	mutex_lock(&b->mutex);
	s = &b->status;
	f = find_failure(b);
	error = f != NULL ? f->why : b->verdict.loss;
	report = json_pack("{s:s, s:b, s:b, s:I, s:o, s:o, s:o, s:o?, s:s?}",
	    "url", b->conf->backup_url, "isEncrypted",
	    b->conf->backup_key_file != NULL, "isShipper", s->is_shipper != 0,
	    "timeline", (json_int_t)s->timeline, "since",
	    object_pack_time(s->since), "safeUntil",
	    object_pack_time(s->is_shipper && s->since > 0 ? s->safe_time : 0),
	    "lastCommitAt",
	    object_pack_time(s->is_shipper ? s->commit_time : 0), "error",
	    error[0] != '\0' ? json_string(error) : NULL, "line",
	    main_line_name(b->standing.state));
	mutex_unlock(&b->mutex);
	return report;
}
