#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/shipper.h"
#include "cluster-agent/continuous_backup/task.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/continuous_backup/journal_reader.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/write_set.h"
#include "store/events/block.h"
#include "store/events/event_record.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/process/background_job.h"
#include "store/process/role.h"

#define INTERVAL_MS 1000
#define BATCH_BYTES ((size_t)8 << 20)
#define CONFLICTS   3 /* in a row, before one counts as a failure */

struct shipper {
	struct continuous_backup *backup;
	struct repository *repository;
	struct env *env;
	struct backup_state state;
	struct position_range lost; /* by the store's last restore */
	struct commit_mark mark;    /* the store's, committed and durable */
	struct batch head;          /* its number is 0 until it has attached */
	uint64_t tenure;            /* in which it has */
	int64_t due_ms;             /* of the next round */
	bool has_probed;
	struct journal_reader reader;
	struct buf rows;
	struct blob erasures;
};

static enum err
run_txn(struct shipper *s, enum txn_kind kind, txn_body_f *body, void *arg)
{
	return repository_blame_store(
	    s->repository, txn_run_once(s->env, kind, body, arg));
}

/* A commit that a power failure could undo must not be shipped. */
static enum err
read_mark(struct shipper *s)
{
	const enum err e =
	    run_txn(s, TXN_WRITE_LOCAL, commit_mark_get, &s->mark);

	return e != ERR_OK || s->backup->node.cluster != NULL
		   ? e
		   : repository_blame_store(s->repository, env_flush(s->env));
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

static void
count_restart(struct continuous_backup *b)
{
	mutex_lock(&b->mutex);
	b->status.restarts++;
	mutex_unlock(&b->mutex);
}

/* A txn_body_f. */
static enum err
claim_timeline(struct txn *tx, void *arg)
{
	struct backup_state *state = arg;
	const enum err e = tbl_backup_get(tx, state);

	if (e != ERR_OK || state->timeline != 0)
		return e;
	if (state->store == 0)
		state->store = catalog_new_id();
	state->timeline = catalog_new_id();
	commit_mark_touch(tx, NULL);
	return tbl_backup_put(tx, state);
}

/* A catalog_edit_f.  Other stores that still run hold their segments again. */
static enum err
add_timeline(struct catalog *c, void *arg)
{
	const struct shipper *s = arg;
	const struct timeline *parent = catalog_timeline(c, s->state.parent);
	struct timeline *own = catalog_timeline(c, s->state.timeline);
	const int64_t now = clock_now_ticks(),
		      purged = parent != NULL ? parent->purged : 0;
	size_t i;

	if (c->store != s->state.store)
		return bucket_fail(&s->repository->bucket, ERR_CONFLICT,
		    "%s holds the backup of another store: restore that, or "
		    "choose another \"backup_url\".",
		    s->repository->bucket.url);
	if (own != NULL && own->lost_end == 0) { /* 0.5 has written it */
		own->lost_first = s->lost.first;
		own->lost_end = s->lost.end;
	}
	if (own != NULL)
		return ERR_OK;
	for (i = 0; i < c->nholders; i++)
		if (!c->holders[i].offloads)
			expiry_release(c, i);
	*CATALOG_ADD(c, timelines) = (struct timeline){.id = s->state.timeline,
	    .parent = s->state.parent,
	    .number = ++c->last_timeline,
	    .began = now,
	    .active = now,
	    .since = s->mark.time,
	    .since_position = s->mark.position,
	    .purged = purged,
	    .lost_first = s->lost.first,
	    .lost_end = s->lost.end};
	return ERR_OK;
}

/* The store gets its ids first, so that a crash leaves no orphan. */
static enum err
find_timeline(struct shipper *s, struct catalog *c)
{
	struct repository *r = s->repository;
	enum err e = catalog_load(r, c);
	const bool is_new = e == ERR_NO_EVENT;

	if ((e != ERR_OK && !is_new) ||
	    (!s->has_probed && (e = repository_probe(r)) != ERR_OK) ||
	    (e = run_txn(s, TXN_WRITE_LOCAL, tbl_backup_get, &s->state)) !=
		ERR_OK)
		return e;
	s->has_probed = true;
	if (s->state.store == 0 &&
	    !cluster_is_upgraded(s->backup->node.cluster, RELEASE_0_5))
		return bucket_fail(&r->bucket, ERR_BUSY,
		    "The backup begins once all members are up, and run this "
		    "version.");
	if (s->state.timeline == 0 && (is_new || c->store == s->state.store))
		e = run_txn(s, TXN_WRITE, claim_timeline, &s->state);
	if (e == ERR_OK && is_new)
		e = catalog_create(r, c, s->state.store);
	if (e == ERR_OK && (e = run_txn(s, TXN_READ, tbl_backup_last_lost,
				&s->lost)) == ERR_OK)
		e = read_mark(s);
	return e == ERR_OK ? catalog_update(r, c, add_timeline, s) : e;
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
	    s->state.timeline, s->head.number + 1, chain, last};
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
 * The uploader hears of the head only once the store has proved to continue it.
 * An older copy would otherwise release what the timeline's own store holds.
 */
static enum err
attach(struct shipper *s)
{
	struct catalog c = {0};
	struct batch head;
	enum err e = find_timeline(s, &c);

	if (e == ERR_OK && (e = batch_get_newest(s->repository,
				s->state.timeline, &head)) == ERR_OK) {
		s->head = head;
		if (head.number == 0)
			e = begin_chain(s);
	}
	if (e == ERR_OK)
		log_info(BACKUP_TOPIC, "shipping timeline %" PRIu64 " to %s",
		    catalog_timeline(&c, s->state.timeline)->number,
		    s->repository->bucket.url);
	catalog_fini(&c);
	return e;
}

/* A catalog_edit_f. */
static enum err
add_erasures(struct catalog *c, void *arg)
{
	const struct shipper *s = arg;

	*CATALOG_ADD(c, erasures) =
	    (struct erasure_list){c->revision, s->erasures};
	return catalog_admit(s->repository, c, &s->erasures);
}

static enum err
upload_erasures(struct shipper *s)
{
	struct catalog c = {0};
	enum err e = catalog_load(s->repository, &c);

	blob_init(&s->erasures, c.epoch);
	if (e == ERR_OK && (e = blob_add(s->repository, &s->erasures,
				buf_slice(&s->rows), false)) == ERR_OK)
		e = catalog_update(s->repository, &c, add_erasures, s);
	catalog_fini(&c);
	return e == ERR_OK ? run_txn(s, TXN_WRITE_LATER,
				 tbl_backup_delete_erasures, &s->rows)
			   : e;
}

/* Before their commits, so that no restore has the one without the other. */
static enum err
ship_erasures(struct shipper *s)
{
	enum err e;

	while ((e = run_txn(s, TXN_WRITE_LOCAL, tbl_backup_list_erasures,
		    &s->rows)) == ERR_OK &&
	       s->rows.n > 0 && (e = upload_erasures(s)) == ERR_OK)
		continue;
	return e;
}

/* A txn_body_f.  A deposed master only seems to lack what was shipped. */
static enum err
leave_timeline(struct txn *tx, void *arg)
{
	const struct shipper *s = arg;
	struct backup_state state;
	const enum err e = tbl_backup_get(tx, &state);
	uint64_t tenure;

	if (e != ERR_OK)
		return e;
	if (!role_is_master(s->backup->node.role, &tenure) ||
	    tenure != s->tenure)
		return ERR_NOT_MASTER;
	state.parent = s->state.timeline;
	state.timeline = 0;
	return tbl_backup_put(tx, &state);
}

/* ERR_TAKEN: attach again. */
static enum err
fork_timeline(struct shipper *s)
{
	const enum err e = run_txn(s, TXN_WRITE, leave_timeline, s);

	if (e != ERR_OK)
		return e;
	log_warn(BACKUP_TOPIC, "the backup has commits that this store lacks, "
			       "so the store is an older copy, or another copy "
			       "ships too; starting anew on a new timeline");
	count_restart(s->backup);
	return bucket_fail(&s->repository->bucket, ERR_TAKEN,
	    "The store has diverged from its backup.");
}

/* The last commit before the store ran without a journal, or all zero. */
static struct commit_mark
read_gap(const char *dir)
{
	char *path = xasprintf("%s/" DATA_JOURNAL_GAP, dir);
	json_t *gap = json_load_file(path, 0, NULL);
	const struct commit_mark before = {
	    .sequence =
		(uint64_t)json_integer_value(json_object_get(gap, "after")),
	    .time = json_integer_value(json_object_get(gap, "time"))};

	json_decref(gap);
	free(path);
	return before;
}

/* The last event of some commits. */
struct shipped_event {
	struct id_row row; /* its stream_id is 0 if they have none */
	uint64_t position;
	int64_t created;
};

/* A write_set_event_f.  An erasure writes an old event again. */
static enum err
note_event(void *arg, const struct block_record *r)
{
	struct shipped_event *last = arg;
	struct event ev;
	const enum err e = event_decode(&ev, r->event);

	if (e == ERR_OK && ev.position >= last->position)
		*last = (struct shipped_event){
		    {r->stream_id, ev.id, r->number}, ev.position, ev.created};
	return e;
}

/*
 * Of the newest batch with events that the store does not remember shipping.
 * ERR_CORRUPT: a batch is gone, so the store is far behind.
 */
static enum err
find_shipped_event(struct shipper *s, struct shipped_event *last)
{
	struct batch b = s->head;
	struct buf contents = {0};
	enum err e = ERR_OK;

	while (e == ERR_OK && b.number > 0 && last->row.stream_id == 0 &&
	       b.last.sequence > s->mark.shipped) {
		buf_reset(&contents);
		if ((e = batch_get(s->repository, &b, &contents)) == ERR_OK &&
		    (e = buf_error(&contents)) == ERR_OK &&
		    b.last.sequence > s->mark.shipped)
			e = write_set_each_event(
			    slice_from(buf_slice(&contents), BATCH_HEAD_SIZE),
			    note_event, last);
		b.number--;
	}
	buf_fini(&contents);
	return e;
}

/* A txn_body_f.  ERR_WRONG_VERSION: the store never had the event. */
static enum err
check_event(struct txn *tx, void *arg)
{
	const struct shipped_event *shipped = arg;
	const struct id_row *row = &shipped->row;
	struct event_stamp own;
	int64_t number;
	enum err e = tbl_all_stamp_last(tx, shipped->position + 1, &own);

	if (e != ERR_OK && e != ERR_CORRUPT)
		return e;
	if (own.end == shipped->position + 1)
		return own.created == shipped->created &&
			       guid_cmp(&own.id, &row->id) == 0
			   ? ERR_OK
			   : ERR_WRONG_VERSION;
	/* A scavenge leaves its id. */
	e = tbl_event_ids_get(tx, row->stream_id, &row->id, &number);
	return e == ERR_NO_EVENT ? ERR_WRONG_VERSION : e;
}

/*
 * For a gap in the journal.  ERR_WRONG_VERSION: the last shipped commit is not
 * this store's.  If the gap begins with commits that were never shipped, that
 * shows only by a shipped event that the store does not know.
 */
static enum err
check_history(struct shipper *s)
{
	const struct commit_mark *shipped = &s->head.last;
	const struct commit_mark gap = read_gap(s->reader.dir);
	struct shipped_event last = {.position = 0};
	enum err e;

	if (s->mark.position < shipped->position)
		return ERR_WRONG_VERSION;
	if (gap.sequence > 0 && shipped->sequence >= gap.sequence)
		return shipped->sequence == gap.sequence &&
			       shipped->time == gap.time
			   ? ERR_OK
			   : ERR_WRONG_VERSION;
	if ((e = find_shipped_event(s, &last)) != ERR_OK ||
	    last.row.stream_id == 0)
		return e == ERR_CORRUPT ? ERR_WRONG_VERSION : e;
	e = txn_run_once(s->env, TXN_READ, check_event, &last);
	return e == ERR_WRONG_VERSION
		   ? e
		   : repository_blame_store(s->repository, e);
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
		return fork_timeline(s);
	if (e == ERR_OK)
		return put_batch(s, s->head.chain, s->reader.last);
	if (e != ERR_NO_EVENT)
		return repository_blame_store(s->repository, e);
	if ((e = check_history(s)) == ERR_WRONG_VERSION)
		return fork_timeline(s);
	if (e != ERR_OK || (e = begin_chain(s)) != ERR_OK)
		return e;
	log_warn(BACKUP_TOPIC,
	    "the journal lacks commit %" PRIu64
	    "; starting anew with a snapshot",
	    shipped + 1);
	count_restart(s->backup);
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

	if (e == ERR_OK && (e = read_mark(s)) == ERR_OK)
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

/* Nobody may take over, so a master that goes ships what it has. */
static void
detach(struct shipper *s)
{
	if (s->head.number > 0)
		catch_up(s);
	set_head(s, (struct batch){0}, 0);
	backup_task_conclude(s->backup, BACKUP_SHIP, ERR_OK, "");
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
		    .reader = {
			.dir = b->conf->data, .enough_bytes = BATCH_BYTES}};
	return s;
}

enum err
shipper_step(struct background_job *job)
{
	struct shipper *s = shipper_of(job);
	struct continuous_backup *b = s->backup;
	uint64_t tenure = s->tenure;
	const bool is_master = role_is_master(b->node.role, &tenure);
	int64_t now;

	if (!is_master || tenure != s->tenure ||
	    atomic_exchange(&b->must_attach, false))
		detach(s);
	s->tenure = tenure;
	now = clock_mono_ms();
	if (is_master && now >= s->due_ms &&
	    backup_task_is_due(b, BACKUP_SHIP) && ship_round(s))
		s->due_ms = now + INTERVAL_MS;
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
