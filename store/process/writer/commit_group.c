#include "config.h"

#include "lib/clock.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env_io.h"
#include "store/bdb/overlay.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/txn.h"
#include "store/groups/change.h"
#include "store/index/indexing.h"
#include "store/process/role.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/wakeup.h"
#include "store/process/writer/commit_group.h"
#include "store/process/writer/prefetch.h"
#include "store/write/condition.h"
#include "store/write/erasure.h"
#include "store/write/rows.h"

#define MAX_BYTES      ((size_t)16 << 20) /* a cluster holds it all in memory */
#define MAX_EVENTS     4096 /* unless one request alone has more */
#define MAX_CONDITIONS 128

struct job
commit_group_job(const struct change *c)
{
	struct job j = {
	    .change = c, .bytes = sizeof(j) + change_record_bytes(c)};
	const struct append *a;
	const struct task *t;

	for (a = c->appends; a != NULL; a = a->next)
		j.events += a->n > 0 ? a->n : 1;
	for (t = c->tasks; t != NULL; t = t->next)
		j.events++;
	if (c->erasure != NULL)
		j.events += c->erasure->n;
	return j;
}

bool
commit_group_add(struct commit_group *g, struct job *j)
{
	if (g->n > 0 &&
	    (g->n == COMMIT_GROUP_MAX_JOBS || g->conditions == MAX_CONDITIONS ||
		g->events + j->events > MAX_EVENTS ||
		g->bytes + j->bytes > MAX_BYTES))
		return false;
	g->jobs[g->n++] = j;
	g->events += j->events;
	g->bytes += j->bytes;
	g->conditions += j->change->condition != NULL;
	return true;
}

/* Add what the commit group wrote to the tally. */
static void
count_written(const struct commit_group *g)
{
	const int64_t since_us = g->began_us;
	struct tally *t = store_tally(g->store);
	uint64_t bytes = 0, granted = 0;
	int64_t now = clock_mono_us();
	size_t i;

	for (i = 0; i < g->n; i++) {
		if (g->jobs[i]->change->appends == NULL ||
		    change_outcome(g->jobs[i]->change) != ERR_OK)
			continue;
		granted++;
		bytes += change_record_bytes(g->jobs[i]->change);
	}
	tally_add(t, TALLY_APPENDS, granted);
	tally_add(t, TALLY_EVENT_BYTES, bytes);
	tally_add(t, TALLY_EVENTS, g->end - g->begin - g->skipped);
	tally_add(t, TALLY_COMMITS, 1);
	tally_add(t, TALLY_COMMIT_US, (uint64_t)(now - since_us));
	tally_peak(t, TALLY_PEAK_COMMIT_US, (uint64_t)(now - since_us), now);
	tally_peak(t, TALLY_PEAK_COMMIT_BYTES, bytes, now);
	tally_peak(t, TALLY_PEAK_COMMIT_APPENDS, granted, now);
	tally_last_commit(t, granted, bytes, (uint64_t)(now - since_us));
}

static void
note_erasures(const struct commit_group *g)
{
	const struct erasure *er;
	size_t i, k;

	for (i = 0; i < g->n; i++) {
		er = g->jobs[i]->change->erasure;
		for (k = 0; er != NULL && k < er->n; k++)
			wakeup_note_erasure(
			    store_wakeup(g->store), er->items[k].stream);
	}
}

/* A change_stream_f. */
static void
announce_stream(void *arg, struct slice stream)
{
	const struct commit_group *g = arg;

	wakeup_announce(store_wakeup(g->store), stream, g->end);
}

static void
announce(struct commit_group *g)
{
	size_t i;

	for (i = 0; i < g->n; i++)
		if (change_outcome(g->jobs[i]->change) == ERR_OK)
			change_each_stream(
			    g->jobs[i]->change, announce_stream, g);
	note_erasures(g);
}

/*
 * Whether it only delivers messages, and so need not wait for the disk: if the
 * machine loses it, they are delivered again, and their acks count all the
 * same.  That holds for streams alone, see store/groups/delivery/acknowledge.c.
 */
static bool
may_be_lost(const struct commit_group *g)
{
	struct role *role = store_role(g->store);
	const struct task *t;
	size_t i;

	/* An event that it delivers may still be on its way to the disk. */
	if (role_has_peers(role) || role_acked(role) < g->end)
		return false;
	for (i = 0; i < g->n; i++) {
		t = g->jobs[i]->change->tasks;
		if (t == NULL || !t->may_be_lost)
			return false;
	}
	return g->n > 0;
}

static void
on_commit(const struct txn *tx, void *arg)
{
	struct commit_group *g = arg;

	indexing_confirm(g->indexing);
	if (g->committed != NULL && !tx->lacks_flush)
		g->committed(g->arg);
}

/* The indexing is not confirmed: another master may write other events. */
static void
on_submit(void *arg, unsigned int commit_ms)
{
	struct commit_group *g = arg;

	if (g->submitted != NULL)
		g->submitted(g->arg, commit_ms);
}

/*
 * The transaction still commits, with no rows.  So a refusal is the current
 * master's, and serves submit_confirm_end() like any other outcome.
 */
static enum err
refuse_changes(struct commit_group *g, const struct rows *rows)
{
	size_t i;

	for (i = 0; i < g->n; i++)
		change_refuse(g->jobs[i]->change);
	g->begin = g->end = rows->next.position;
	g->skipped = 0;
	return ERR_OK;
}

/*
 * A transaction_f that executes the changes.  Before the commit, it announces
 * the streams that are written to: see wakeup.h.
 */
static enum err
apply_changes(struct txn *tx, void *arg)
{
	struct commit_group *g = arg;
	struct rows rows = {.indexing = g->indexing};
	struct append_batch shared = {.rows = &rows};
	size_t i;
	enum err e;

	g->opening = env_opening(tx->env);
	g->is_early = g->follows != 0 && g->follows != g->opening;
	if (g->is_early)
		return ERR_BEHIND;
	tx->committed = on_commit;
	tx->submitted = on_submit;
	if ((e = rows_begin(&rows, tx)) != ERR_OK)
		return e == ERR_READ_ONLY ? refuse_changes(g, &rows) : e;
	/* Another process may have written while this one waited. */
	tx->time = shared.now = clock_now_ticks();
	g->begin = rows.next.position;
	if (g->events > 1)
		overlay_begin_group(tx);
	for (i = 0; i < g->n; i++)
		if ((e = change_apply(g->jobs[i]->change, &shared)) != ERR_OK)
			return e;
	store_stop_if_lost(g->store);
	g->end = rows.next.position;
	g->skipped = rows.skipped;
	tx->kind =
	    g->end == g->begin && may_be_lost(g) ? TXN_WRITE_HELD : TXN_WRITE;
	if (g->end == g->begin)
		return ERR_OK;
	if ((e = event_log_begin_flush(tx)) != ERR_OK)
		return e;
	announce(g);
	/* Another thread packs the events meanwhile. */
	if ((e = rows_end(&rows)) != ERR_OK || !overlay_is_group(tx))
		return e;
	return overlay_flush_all(tx);
}

/* Returns how many pages came from the disk. */
static uint64_t
prefetch_if_cold(const struct commit_group *g)
{
	struct env *env;
	uint64_t pages;

	if (!atomic_load(g->is_cold) || !store_is_open(g->store) ||
	    store_enter(g->store, clock_mono_ms(), &env) != ERR_OK)
		return 0;
	pages = prefetch_rows(env, g);
	store_exit(g->store, ERR_OK);
	return pages;
}

static enum err
run_transaction(struct commit_group *g)
{
	uint64_t pages, before;
	enum err e;

	if (g->is_cold == NULL || g->events < PREFETCH_MIN_EVENTS)
		return transaction_commit(
		    g->store, apply_changes, g, &g->unflushed);
	pages = prefetch_if_cold(g);
	before = env_io_own_pages();
	e = transaction_commit(g->store, apply_changes, g, &g->unflushed);
	pages += env_io_own_pages() - before;
	atomic_store(g->is_cold, prefetch_pays(g->events, pages));
	return e;
}

enum err
commit_group_commit(struct commit_group *g)
{
	struct role *role = store_role(g->store);

	g->is_early = false;
	g->has_begun = !role_has_peers(role) || role_is_master(role, NULL);
	if (!g->has_begun)
		return ERR_NOT_MASTER;
	g->began_us = clock_mono_us();
	tally_begin_commit(store_tally(g->store), g->began_us);
	return run_transaction(g);
}

enum err
commit_group_flush(struct commit_group *g, enum err e)
{
	if (!g->has_begun)
		return e;
	if (g->unflushed != NULL &&
	    (e = transaction_flush(g->store, g->unflushed)) == ERR_RECOVERY)
		e = transaction_write(g->store, apply_changes, g);
	g->unflushed = NULL;
	tally_end_commit(store_tally(g->store), clock_mono_us());
	store_stop_if_lost(g->store);
	if (e != ERR_OK)
		return e;
	role_raise_acked(store_role(g->store), g->end);
	count_written(g);
	return ERR_OK;
}

enum err
commit_group_write(struct commit_group *g)
{
	return commit_group_flush(g, commit_group_commit(g));
}

/*
 * Whether the requests are to be tried one by one: a single one may have made
 * the whole commit group fail.
 */
static bool
worth_splitting(enum err e)
{
	return e == ERR_NO_MEMORY || e == ERR_CORRUPT || e == ERR_BUSY ||
	       e == ERR_IO || e == ERR_DISK_FULL || e == ERR_TAKEN ||
	       e == ERR_TOO_LARGE || e == ERR_TOO_COMPLEX || e == ERR_OFFLOADED;
}

/* Streams whose readers are to be woken, as many at a time. */
struct woken {
	struct wakeup *wakeup;
	struct slice streams[COMMIT_GROUP_MAX_JOBS];
	size_t n;
};

static void
flush_woken(struct woken *wk)
{
	if (wk->n > 0)
		wakeup_bump(wk->wakeup, wk->streams, wk->n);
	wk->n = 0;
}

/* A change_stream_f. */
static void
add_woken(void *arg, struct slice stream)
{
	struct woken *wk = arg;

	if (wk->n == COMMIT_GROUP_MAX_JOBS)
		flush_woken(wk);
	wk->streams[wk->n++] = stream;
}

/*
 * Wake the readers who wait for these streams.  If the outcome of a write is
 * not known, its readers are woken too.
 */
static void
wake_readers(const struct commit_group *g)
{
	struct job **j;
	struct woken wk;

	wk.wakeup = store_wakeup(g->store);
	wk.n = 0;
	for (j = g->jobs; j < g->jobs + g->n; j++)
		if ((*j)->result != ERR_OK ||
		    change_outcome((*j)->change) == ERR_OK)
			change_each_stream((*j)->change, add_woken, &wk);
	flush_woken(&wk);
}

/* j->result is that of its transaction so far. */
static void
complete_job(struct job *j)
{
	const struct change *c = j->change;
	struct append *a;

	j->is_unfinished = j->result == ERR_OK && c->condition != NULL &&
			   c->condition->outcome == ERR_BUSY;
	if (j->is_unfinished) {
		condition_resume(c->condition);
		/* Nothing was written, so its next turn is no retry. */
		for (a = c->appends; a != NULL; a = a->next)
			a->was_allowed = false;
	} else if (j->result == ERR_OK) {
		j->result = change_outcome(c);
	}
}

/* Whether a change that found the disk full may try again, on the ballast. */
static bool
gets_room(struct store *st, const struct change *c)
{
	struct env *env;
	bool has_room;

	if (!change_frees_space(c) ||
	    store_enter(st, store_deadline(st), &env) != ERR_OK)
		return false;
	has_room = disk_space_make_room_to_delete(env);
	store_exit(st, ERR_OK);
	return has_room;
}

void
commit_group_complete(struct commit_group *g, enum err e)
{
	struct commit_group alone = {
	    .store = g->store, .indexing = g->indexing, .n = 1};
	bool is_split = g->n > 1 && worth_splitting(e);
	struct job **j, **end = g->jobs + g->n;

	for (j = g->jobs; j < end; j++) {
		alone.jobs = j;
		(*j)->result = is_split ? commit_group_write(&alone) : e;
		if ((*j)->result == ERR_DISK_FULL &&
		    gets_room(g->store, (*j)->change))
			(*j)->result = commit_group_write(&alone);
	}
	note_erasures(g);
	wake_readers(g);
	for (j = g->jobs; j < end; j++)
		complete_job(*j);
}
