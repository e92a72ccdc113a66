#include "config.h"

#include <inttypes.h>

#include "cluster-agent/continuous_backup/history.h"
#include "cluster-agent/continuous_backup/lookout.h"
#include "cluster-agent/continuous_backup/shipper.h"
#include "cluster-agent/continuous_backup/task.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/continuous_backup/journal_reader.h"
#include "store/process/background_job.h"
#include "store/process/role.h"

#define BATCH_BYTES ((size_t)8 << 20)
#define CONFLICTS   3 /* in a row, before one counts as a failure */

struct shipper {
	struct continuous_backup *backup;
	struct repository *repository;
	struct env *env;
	struct lookout lookout;
	struct commit_mark mark; /* the store's, committed and durable */
	struct batch head;       /* its number is 0 until it has attached */
	int64_t shipped_ms;      /* when the last round with work began */
	struct journal_reader reader;
	struct buf rows;
	struct erasure_list list; /* that is being shipped */
};

static enum err
run_txn(struct shipper *s, enum txn_kind kind, txn_body_f *body, void *arg)
{
	return repository_blame_store(
	    s->repository, txn_run_once(s->env, kind, body, arg));
}

static void
set_head(struct shipper *s, struct batch head, size_t bytes)
{
	struct continuous_backup *b = s->backup;

	s->head = head;
	mutex_lock(&b->mutex);
	b->head = head;
	b->shipped_bytes += bytes;
	if (head.number == 0)
		b->caught_up = 0;
	mutex_unlock(&b->mutex);
}

static enum err
begin_batch(struct shipper *s)
{
	static const char head[BATCH_HEAD_SIZE];

	if (s->rows.size > 4 * BATCH_BYTES)
		buf_fini(&s->rows);
	buf_reset(&s->rows);
	buf_add(&s->rows, head, sizeof(head));
	return repository_blame_store(s->repository, buf_error(&s->rows));
}

static enum err
put_batch(struct shipper *s, uint64_t chain, struct commit_mark last)
{
	const struct batch next = {
	    s->lookout.state.timeline, s->head.number + 1, chain, last};
	const enum err e = batch_put(s->repository, &next, &s->rows);

	if (e == ERR_OK)
		set_head(s, next, s->rows.n);
	return e;
}

static enum err
begin_chain(struct shipper *s)
{
	const enum err e = begin_batch(s);

	files_remove(s->reader.dir, DATA_JOURNAL_GAP);
	return e == ERR_OK ? put_batch(s, s->mark.sequence, s->mark) : e;
}

/*
 * The timeline has no batches, or has lost them.  A restore reads only those
 * that follow its snapshot's, so their numbers must not start over.
 */
static enum err
begin_anew(struct shipper *s)
{
	const struct standing *is = &s->lookout.watch.standing;

	if (s->mark.sequence < is->snapshot_sequence)
		return lookout_diverge(&s->lookout);
	s->head.number = is->snapshot_batch;
	return begin_chain(s);
}

/*
 * The uploader hears of the head only once the store has proved to continue it.
 * An older copy would otherwise release what the timeline's own store holds.
 */
static enum err
attach(struct shipper *s)
{
	struct batch head;
	enum err e = lookout_attach(&s->lookout);

	if (e == ERR_OK &&
	    (e = lookout_read_mark(&s->lookout, &s->mark)) == ERR_OK &&
	    (e = batch_get_newest(
		 s->repository, s->lookout.state.timeline, &head)) == ERR_OK) {
		s->head = head;
		if (head.number == 0 ||
		    head.number < s->lookout.watch.standing.snapshot_batch)
			e = begin_anew(s);
	}
	if (e == ERR_OK)
		log_info(BACKUP_TOPIC, "shipping timeline %" PRIu64 " to %s",
		    s->lookout.watch.standing.number,
		    s->repository->bucket.url);
	return e;
}

/* A catalog_edit_f. */
static enum err
add_erasures(struct catalog *c, void *arg)
{
	struct shipper *s = arg;

	if (catalog_timeline(c, s->lookout.state.timeline) == NULL)
		return bucket_fail(&s->repository->bucket, ERR_TAKEN,
		    "This store's timeline was deleted.");
	s->list.revision = c->revision;
	s->list.timeline = s->lookout.state.timeline;
	s->list.sequence = s->mark.sequence;
	*CATALOG_ADD(c, erasures) = s->list;
	return catalog_admit(s->repository, c, &s->list.blob);
}

/* A txn_body_f. */
static enum err
begin_list(struct txn *tx, void *arg)
{
	struct shipper *s = arg;
	struct backup_state state;
	const enum err e = tbl_backup_get(tx, &state);

	s->list.previous = state.last_list;
	return e == ERR_OK ? tbl_backup_list_erasures(tx, &s->rows) : e;
}

/* A txn_body_f.  If another master has shipped a list since, that one counts.
 */
static enum err
end_list(struct txn *tx, void *arg)
{
	struct shipper *s = arg;
	struct backup_state state;
	enum err e = tbl_backup_get(tx, &state);

	if (e != ERR_OK || state.last_list != s->list.previous)
		return e;
	state.last_list = s->list.revision;
	e = tbl_backup_put(tx, &state);
	return e == ERR_OK ? tbl_backup_retire_erasures(tx, &s->rows) : e;
}

static enum err
upload_erasures(struct shipper *s)
{
	struct catalog c = {0};
	enum err e = catalog_load(s->repository, &c);

	blob_init(&s->list.blob, c.epoch);
	if (e == ERR_OK && (e = blob_add(s->repository, &s->list.blob,
				buf_slice(&s->rows), false)) == ERR_OK)
		e = catalog_update(s->repository, &c, add_erasures, s);
	catalog_fini(&c);
	return e == ERR_OK ? run_txn(s, TXN_WRITE_LATER, end_list, s) : e;
}

/*
 * Before their commits, so that no restore has the one without the other.  But
 * 0.5 forgets whose a list is, and would apply a copy's to the original.
 */
static enum err
ship_erasures(struct shipper *s)
{
	enum err e;

	if (s->lookout.watch.standing.is_beside_0_5)
		return ERR_OK;
	while ((e = run_txn(s, TXN_WRITE_LOCAL, begin_list, s)) == ERR_OK &&
	       s->rows.n > 0 &&
	       (e = lookout_read_mark(&s->lookout, &s->mark)) == ERR_OK &&
	       (e = upload_erasures(s)) == ERR_OK)
		continue;
	return e;
}

static enum err
ship_batch(struct shipper *s)
{
	const uint64_t shipped = s->head.last.sequence;
	enum err e = begin_batch(s);

	if (e != ERR_OK)
		return e;
	s->reader.last = s->head.last;
	if (s->mark.sequence <= shipped ||
	    (e = journal_read(&s->reader, &s->mark, &s->rows)) ==
		ERR_WRONG_VERSION)
		return lookout_diverge(&s->lookout);
	if (e == ERR_OK)
		return put_batch(s, s->head.chain, s->reader.last);
	if (e != ERR_NO_EVENT)
		return repository_blame_store(s->repository, e);
	if ((e = history_check(&(struct history){s->repository, s->env, s->mark,
		 s->head})) == ERR_WRONG_VERSION)
		return lookout_diverge(&s->lookout);
	if (e != ERR_OK || (e = begin_chain(s)) != ERR_OK)
		return e;
	log_warn(BACKUP_TOPIC,
	    "the journal lacks commit %" PRIu64
	    "; starting anew with a snapshot",
	    shipped + 1);
	backup_task_count_restart(s->backup);
	return ERR_OK;
}

static bool
is_shipped(const struct shipper *s, const struct commit_mark *mark)
{
	return s->head.number > 0 && mark->sequence == s->head.last.sequence &&
	       mark->time == s->head.last.time;
}

static enum err
catch_up(struct shipper *s)
{
	enum err e = s->head.number > 0 ? ERR_OK : attach(s);

	if (e == ERR_OK &&
	    (e = lookout_read_mark(&s->lookout, &s->mark)) == ERR_OK)
		e = ship_erasures(s);
	while (e == ERR_OK && !is_shipped(s, &s->mark) &&
	       (e = ship_batch(s)) == ERR_OK)
		journal_note_shipped(s->env, s->head.last.sequence);
	if (e == ERR_OK || e == ERR_TAKEN)
		set_head(s, e == ERR_OK ? s->head : (struct batch){0}, 0);
	return e;
}

/* Returns whether there was anything to do. */
static bool
ship_round(struct shipper *s)
{
	struct continuous_backup *b = s->backup;
	const int64_t now = clock_now_ticks();
	struct commit_mark mark;
	enum err e = run_txn(s, TXN_READ, commit_mark_get, &mark);
	const bool has_work =
	    e == ERR_OK &&
	    (!is_shipped(s, &mark) || backup_task_head(b).number == 0);
	int conflicts = 0;

	while (has_work && (e = catch_up(s)) == ERR_TAKEN &&
	       ++conflicts < CONFLICTS)
		continue;
	backup_task_conclude(b, BACKUP_SHIP, e, s->repository->bucket.why);
	mutex_lock(&b->mutex);
	if (e == ERR_OK)
		b->caught_up = now;
	mutex_unlock(&b->mutex);
	return has_work && e == ERR_OK;
}

/* What it finds may mean that nothing is safe, which attaching then tells. */
static void
look_round(struct shipper *s)
{
	const enum err e = lookout_look(&s->lookout, &s->head);
	const bool must_attach = e == ERR_TAKEN || e == ERR_NO_EVENT ||
				 e == ERR_CORRUPT || e == ERR_CONFLICT ||
				 e == ERR_TOO_LARGE;

	if (must_attach)
		set_head(s, (struct batch){0}, 0);
	backup_task_conclude(s->backup, BACKUP_WATCH, must_attach ? ERR_OK : e,
	    s->repository->bucket.why);
}

/* Whether something cannot wait for "backup_interval_s". */
static bool
is_urgent(struct shipper *s)
{
	const struct continuous_backup *b = s->backup;

	return b->awaits_batch || b->is_purging || b->is_journal_filling ||
	       s->head.number == 0 ||
	       (run_txn(s, TXN_READ, tbl_backup_list_erasures, &s->rows) ==
		       ERR_OK &&
		   s->rows.n > 0);
}

static bool
is_round_due(struct shipper *s, int64_t now)
{
	const int64_t seconds = (now - s->shipped_ms) / 1000;

	return s->shipped_ms == 0 ||
	       seconds >= s->backup->conf->backup_interval_s ||
	       (seconds >= 1 && is_urgent(s));
}

/* Nobody may take over, so a master that goes ships what it has. */
static void
detach(struct shipper *s)
{
	if (s->head.number > 0)
		catch_up(s);
	set_head(s, (struct batch){0}, 0);
	backup_task_conclude(s->backup, BACKUP_SHIP, ERR_OK, "");
	backup_task_conclude(s->backup, BACKUP_WATCH, ERR_OK, "");
}

static struct shipper *
shipper_of(struct background_job *job)
{
	struct shipper *s = background_job_state(job, sizeof(*s));
	struct continuous_backup *b = job->arg;

	if (s->backup == NULL)
		*s = (struct shipper){.backup = b,
		    .repository = &b->shipping,
		    .env = b->node.env,
		    .lookout.backup = b,
		    .reader = {
			.dir = b->conf->data, .enough_bytes = BATCH_BYTES}};
	return s;
}

enum err
shipper_step(struct background_job *job)
{
	struct shipper *s = shipper_of(job);
	struct continuous_backup *b = s->backup;
	uint64_t tenure = s->lookout.tenure;
	const bool is_asked = files_have(b->conf->data, DATA_SHIP_REQUEST);
	const bool is_master = role_is_master(b->node.role, &tenure);
	int64_t now;

	if (!is_master || tenure != s->lookout.tenure ||
	    atomic_exchange(&b->must_attach, false))
		detach(s);
	if (!is_master || tenure != s->lookout.tenure)
		lookout_stop(&s->lookout);
	s->lookout.tenure = tenure;
	if (is_asked)
		s->shipped_ms = 0;
	now = clock_mono_ms();
	if (s->head.number > 0 && now >= s->lookout.due_ms)
		look_round(s);
	if (is_master && is_round_due(s, now) &&
	    backup_task_is_due(b, BACKUP_SHIP) && ship_round(s))
		s->shipped_ms = now;
	/* Removing the request answers it; one failure is retried first. */
	if (is_asked && b->failures[BACKUP_SHIP].count != 1)
		files_remove(b->conf->data, DATA_SHIP_REQUEST);
	return ERR_OK;
}

void
shipper_finish(struct background_job *job)
{
	struct shipper *s = shipper_of(job);

	if (s->head.number > 0 && catch_up(s) != ERR_OK &&
	    s->backup->node.cluster == NULL)
		log_warn(BACKUP_TOPIC,
		    "the last commits will be shipped after the next start");
	buf_fini(&s->rows);
	s->backup->finished_jobs++;
}
