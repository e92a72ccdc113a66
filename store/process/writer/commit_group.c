#include "config.h"

#include "lib/clock.h"
#include "store/bdb/txn.h"
#include "store/groups/change.h"
#include "store/index/indexing.h"
#include "store/process/role.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/wakeup.h"
#include "store/process/writer/batch.h"
#include "store/process/writer/commit_group.h"
#include "store/write/condition.h"
#include "store/write/erasure.h"

#define MAX_BYTES      ((size_t)16 << 20) /* a cluster holds it all in memory */
#define MAX_EVENTS     4096 /* unless one request alone has more */
#define MAX_CONDITIONS 128

/* What the records of a change take. */
static size_t
record_bytes(const struct change *c)
{
	const struct append *a;
	size_t i, n = 0;

	for (a = c->appends; a != NULL; a = a->next)
		for (i = 0; i < a->n; i++)
			n += a->events[i].record_len;
	return n;
}

struct job
commit_group_job(const struct change *c)
{
	struct job j = {.change = c, .bytes = sizeof(j) + record_bytes(c)};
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
commit_group_add(struct commit_group *group, struct job *j)
{
	if (group->n > 0 && (group->n == COMMIT_GROUP_MAX_JOBS ||
				group->conditions == MAX_CONDITIONS ||
				group->events + j->events > MAX_EVENTS ||
				group->bytes + j->bytes > MAX_BYTES))
		return false;
	group->jobs[group->n++] = j;
	group->events += j->events;
	group->bytes += j->bytes;
	group->conditions += j->change->condition != NULL;
	return true;
}

/* Add what the batch wrote to the tally. */
static void
count_written(const struct batch *b, int64_t since_us)
{
	struct tally *t = store_tally(b->store);
	uint64_t bytes = 0, granted = 0;
	int64_t now = clock_mono_us();
	size_t i;

	for (i = 0; i < b->n; i++) {
		if (b->changes[i]->appends == NULL ||
		    change_outcome(b->changes[i]) != ERR_OK)
			continue;
		granted++;
		bytes += record_bytes(b->changes[i]);
	}
	tally_add(t, TALLY_APPENDS, granted);
	tally_add(t, TALLY_EVENT_BYTES, bytes);
	tally_add(t, TALLY_EVENTS, b->end - b->begin - b->skipped);
	tally_add(t, TALLY_COMMITS, 1);
	tally_add(t, TALLY_COMMIT_US, (uint64_t)(now - since_us));
	tally_peak(t, TALLY_PEAK_COMMIT_US, (uint64_t)(now - since_us), now);
	tally_peak(t, TALLY_PEAK_COMMIT_BYTES, bytes, now);
	tally_peak(t, TALLY_PEAK_COMMIT_APPENDS, granted, now);
}

/* What a commit group's transaction works on. */
struct attempt {
	struct commit_group *group;
	struct batch batch;
};

static void
on_commit(void *arg)
{
	struct commit_group *group = ((struct attempt *)arg)->group;

	indexing_confirm(group->indexing);
	if (group->committed != NULL)
		group->committed(group->arg);
}

static enum err
apply_in_order(struct txn *tx, void *arg)
{
	struct attempt *a = arg;
	struct commit_group *group = a->group;

	group->opening = env_opening(tx->env);
	group->is_early =
	    group->follows != 0 && group->follows != group->opening;
	if (group->is_early)
		return ERR_BEHIND;
	tx->committed = on_commit;
	return batch_apply(tx, &a->batch);
}

enum err
commit_group_write(struct commit_group *group)
{
	const struct change *changes[COMMIT_GROUP_MAX_JOBS];
	struct attempt a = {group, {.store = group->store,
				       .indexing = group->indexing,
				       .changes = changes,
				       .n = group->n}};
	struct role *role = store_role(group->store);
	int64_t since_us = clock_mono_us();
	size_t i;
	enum err e;

	group->is_early = false;
	if (role_has_peers(role) && !role_is_master(role, NULL))
		return ERR_NOT_MASTER;
	for (i = 0; i < group->n; i++)
		changes[i] = group->jobs[i]->change;
	e = transaction_write(group->store, apply_in_order, &a);
	store_stop_if_lost(group->store);
	if (e != ERR_OK)
		return e;
	role_raise_acked(role, a.batch.end);
	count_written(&a.batch, since_us);
	return ERR_OK;
}

/*
 * Whether the requests are to be tried one by one: a single one may have made
 * the whole batch fail.
 */
static bool
worth_splitting(enum err e)
{
	return e == ERR_NO_MEMORY || e == ERR_CORRUPT || e == ERR_BUSY ||
	       e == ERR_IO || e == ERR_DISK_FULL || e == ERR_TAKEN ||
	       e == ERR_TOO_LARGE || e == ERR_TOO_COMPLEX;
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
wake_readers(const struct commit_group *group)
{
	struct job **j;
	struct woken wk;

	wk.wakeup = store_wakeup(group->store);
	wk.n = 0;
	for (j = group->jobs; j < group->jobs + group->n; j++)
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

void
commit_group_complete(struct commit_group *group, enum err e)
{
	struct commit_group alone = {
	    .store = group->store, .indexing = group->indexing, .n = 1};
	bool is_split = group->n > 1 && worth_splitting(e);
	struct job **j, **end = group->jobs + group->n;

	for (j = group->jobs; j < end; j++) {
		alone.jobs = j;
		(*j)->result = is_split ? commit_group_write(&alone) : e;
	}
	wake_readers(group);
	for (j = group->jobs; j < end; j++)
		complete_job(*j);
}
