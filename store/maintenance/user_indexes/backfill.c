#include "config.h"

#include <sys/param.h>

#include "lib/memory_limit.h"
#include "store/bdb/disk_space.h"
#include "store/index/user/screen.h"
#include "store/maintenance/pace.h"
#include "store/maintenance/user_indexes/backfill.h"
#include "store/maintenance/user_indexes/scanner.h"
#include "store/process/job_progress.h"

#define SCANNERS 4

/* The limits of a batch, which is also what an interruption loses. */
#define MAX_EVENT_BYTES   ((uint64_t)1 << 30)
#define MAX_POSTING_BYTES ((uint64_t)32 << 20)
#define MEMORY_SHARE      128

/* Those of one that is made under the write lock. */
#define LOCKED_BYTES    ((uint64_t)1 << 20)
#define LOCKED_POSTINGS 4000

/* Positions are no count, so ranges adapt until they nearly fill a batch. */
#define FIRST_RANGE 4096
#define WANTED_LOAD 0.8
#define MAX_GROWTH  8

#define DELETED_AT_ONCE 1000

/* Positions that a limited index may lag between two calls, which is no job. */
#define ROUTINE_BACKLOG 100000

struct backfill {
	struct pace pace;
	bool with_tag_keys;
	struct job_progress *job;

	struct user_index_state state;
	struct index_slot *obsolete; /* in the state; NULL: there is none */
	struct scan_plan plan;
	struct scanner scanners[SCANNERS]; /* in turn */
	uint64_t next;        /* the first position that none of them has */
	uint64_t bytes;       /* of the events that were read for the plan */
	bool has_live;        /* appends can take over one of its indexes */
	bool is_handing_over; /* the plan has only such */
};

static enum err
add_if_behind(struct backfill *b, struct txn *tx, const struct user_index *x)
{
	const uint64_t position = index_progress_of(&b->state.progress, x->id);
	struct index_progress *from = &b->plan.from;
	bool is_waiting;
	enum err e;

	if (!x->is_compiled || !x->is_started || position >= b->state.end ||
	    (b->is_handing_over && !user_index_is_live(x)))
		return ERR_OK;
	e = index_screen_is_waiting(tx, &b->state, x, &is_waiting);
	if (e != ERR_OK || is_waiting)
		return e;
	b->has_live |= user_index_is_live(x);
	b->plan.indexes[from->n] = x;
	from->slots[from->n++] = (struct index_slot){x->id, position};
	b->next = MIN(b->next, position);
	return ERR_OK;
}

static struct index_slot *
find_obsolete(struct user_index_state *s)
{
	struct index_slot *slot = s->progress.slots;

	for (; slot < s->progress.slots + s->progress.n; slot++)
		if (slot->position == INDEX_PROGRESS_DROPPING ||
		    user_indexes_find_id(s->indexes, slot->id) == NULL)
			return slot;
	return NULL;
}

/* A txn_body_f. */
static enum err
make_plan(struct txn *tx, void *arg)
{
	struct index_key first_tag = {.n = 0};
	struct backfill *b = arg;
	size_t i;
	enum err e = user_index_state_read(tx, &b->state);

	if (e != ERR_OK)
		return e;
	b->obsolete = find_obsolete(&b->state);
	b->bytes = b->plan.from.n = 0;
	b->next = b->state.end;
	b->has_live = false;
	for (i = 0; i < b->state.indexes->n && e == ERR_OK; i++)
		e = add_if_behind(b, tx, &b->state.indexes->all[i]);
	if (e == ERR_OK && b->with_tag_keys &&
	    (e = tbl_indexes_next(tx, &(struct index_rule){.kind = INDEX_TAG},
		 &first_tag)) == ERR_OK)
		e = add_if_behind(b, tx, &tag_key_index);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
check_may_proceed(const struct backfill *b)
{
	if (!disk_space_allows_routine(b->pace.env))
		return ERR_DISK_FULL;
	return b->plan.proceed(b->plan.arg) ? ERR_OK : ERR_UNAVAILABLE;
}

static void
start_next_range(struct backfill *b, struct scanner *s, uint64_t length)
{
	scanner_assign(s, b->next, MIN(b->next + length, b->state.end));
	b->next = s->end;
	scanner_start(s);
}

static uint64_t
adapt_range(const struct scanner *s)
{
	const double load = MAX((double)s->bytes / (double)s->plan->max_bytes,
	    (double)postings_count(&s->batch.postings) /
		(double)s->plan->max_postings);

	return FIRST_RANGE +
	       (uint64_t)((double)(s->batch.end - s->begin) /
			  MAX(load / WANTED_LOAD, 1.0 / MAX_GROWTH));
}

static enum err
write_batch(struct backfill *b, struct posting_batch *batch)
{
	enum err e;

	while (
	    (e = check_may_proceed(b)) == ERR_OK &&
	    (e = pace_write(&b->pace, posting_batch_write, batch)) == ERR_OK &&
	    batch->reached < postings_count(&batch->postings))
		batch->written = batch->reached;
	if (b->job == NULL && batch->end < b->state.end &&
	    (b->has_live || b->state.end - batch->end > ROUTINE_BACKLOG))
		b->job = job_progress_begin(env_dir(b->pace.env), JOB_INDEX);
	job_progress_update(b->job, batch->end, b->state.end);
	return e;
}

static enum err
write_range(struct backfill *b, struct scanner *s)
{
	enum err e;

	while ((e = scanner_await(s)) == ERR_OK &&
	       (e = write_batch(b, &s->batch)) == ERR_OK) {
		b->bytes += s->bytes;
		if (s->is_cut)
			return ERR_CONFLICT; /* the next plan leaves it out */
		if (s->batch.end == s->end)
			break;
		scanner_assign(s, s->batch.end, s->end);
		scanner_start(s);
	}
	return e;
}

/* Up to the end that $all had when the plan was made. */
static enum err
run_plan(struct backfill *b)
{
	struct scanner *s;
	size_t turn = 0;
	enum err e;

	b->plan.max_bytes = MAX_EVENT_BYTES;
	b->plan.max_postings =
	    MIN(memory_limit() / MEMORY_SHARE, MAX_POSTING_BYTES) /
	    sizeof(struct posting);
	for (s = b->scanners; s < b->scanners + SCANNERS; s++) {
		s->plan = &b->plan;
		start_next_range(b, s, FIRST_RANGE);
	}
	while ((e = write_range(b, s = &b->scanners[turn++ % SCANNERS])) ==
		   ERR_OK &&
	       s->end < b->state.end)
		start_next_range(b, s, adapt_range(s));
	b->plan.is_cancelled = e != ERR_OK;
	for (s = b->scanners; s < b->scanners + SCANNERS; s++)
		scanner_await(s);
	return e;
}

/* A txn_body_f: a small batch, from its plan to its last part. */
static enum err
fill_locked(struct txn *tx, void *arg)
{
	struct backfill *b = arg;
	struct posting_batch *batch = &b->scanners->batch;
	enum err e = make_plan(tx, b);

	scanner_assign(b->scanners, b->next, b->state.end);
	if (e != ERR_OK || b->plan.from.n == 0 ||
	    (e = scanner_run_in(tx, b->scanners)) != ERR_OK)
		return e;
	while ((e = posting_batch_write(tx, batch)) == ERR_OK &&
	       batch->reached < postings_count(&batch->postings))
		batch->written = batch->reached;
	b->next = batch->end;
	return e;
}

/* Without pauses, or appends could stay ahead.  A new index ends it early. */
static enum err
hand_over(struct backfill *b)
{
	uint64_t before;
	enum err e;

	b->is_handing_over = true;
	b->plan.max_bytes = LOCKED_BYTES;
	b->plan.max_postings = LOCKED_POSTINGS;
	do {
		before = b->next;
		if ((e = check_may_proceed(b)) == ERR_OK)
			e = txn_run_once(
			    b->pace.env, TXN_WRITE_LATER, fill_locked, b);
	} while (e == ERR_OK && b->next > before && b->next < b->state.end);
	return e;
}

struct row_deletion {
	struct txn *tx;
	uint64_t id; /* of the index */
	size_t n;
};

/* A tbl_indexes_each_f.  ERR_NO_EVENT ends the walk. */
static enum err
delete_row(void *arg, const struct index_key *k, const struct index_block *b)
{
	const uint64_t id = index_key_user_id(k);
	struct row_deletion *d = arg;

	if ((id != d->id && id != d->id + INDEX_FAILURES_OFFSET) ||
	    d->n++ == DELETED_AT_ONCE)
		return ERR_NO_EVENT;
	return tbl_indexes_delete(d->tx, k, b->number);
}

/*
 * A txn_body_f.  A restore to an earlier time may bring the index back halfway,
 * so its slot says that the rest of its rows must go as well.
 */
static enum err
delete_obsolete(struct txn *tx, void *arg)
{
	static const unsigned char lowest[INDEX_DIGEST_SIZE];
	struct backfill *b = arg;
	struct index_progress *p = &b->state.progress;
	struct row_deletion d = {.tx = tx};
	struct tbl_indexes_walk walk = {
	    .number = UINT64_MAX, .each = delete_row, .arg = &d};
	enum err e = make_plan(tx, b);

	if (e != ERR_OK || b->obsolete == NULL)
		return e;
	index_key_make_user(&walk.key, d.id = b->obsolete->id, lowest);
	if ((e = tbl_indexes_each(tx, &walk)) != ERR_OK)
		return e;
	if (d.n > DELETED_AT_ONCE)
		b->obsolete->position = INDEX_PROGRESS_DROPPING;
	else
		*b->obsolete = p->slots[--p->n];
	return tbl_index_progress_put(tx, p);
}

/* Appends take over once the backlog is small, or has stopped shrinking. */
static enum err
catch_up_all(struct backfill *b)
{
	uint64_t backlog = UINT64_MAX;
	bool has_shrunk;
	enum err e;

	while (
	    (e = txn_run_once(b->pace.env, TXN_READ, make_plan, b)) == ERR_OK &&
	    (b->obsolete != NULL || b->plan.from.n > 0)) {
		if (b->obsolete != NULL) {
			e = b->plan.proceed(b->plan.arg)
				? pace_write(&b->pace, delete_obsolete, b)
				: ERR_UNAVAILABLE;
		} else if ((e = run_plan(b)) == ERR_OK) {
			has_shrunk = b->bytes < backlog;
			backlog = b->bytes;
			if (!has_shrunk || backlog < LOCKED_BYTES)
				return b->has_live ? hand_over(b) : ERR_OK;
		}
		if (e != ERR_OK)
			break;
	}
	return e;
}

enum err
user_index_backfill(
    struct env *env, bool with_tag_keys, bool (*proceed)(void *), void *arg)
{
	struct backfill b = {.pace.env = env,
	    .plan = {.env = env, .proceed = proceed, .arg = arg},
	    .with_tag_keys = with_tag_keys};
	const enum err e = catch_up_all(&b);
	size_t i;

	job_progress_end(&b.job);
	user_indexes_release(&b.state.indexes);
	for (i = 0; i < SCANNERS; i++)
		buf_fini(&b.scanners[i].batch.postings);
	return e == ERR_CONFLICT || e == ERR_BEHIND ? ERR_OK : e;
}
