#include "config.h"

#include <assert.h>
#include <limits.h>
#include <linux/futex.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/loop.h"
#include "store/node/batch.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/node/tally.h"
#include "store/node/wakeup.h"
#include "store/node/writer.h"
#include "store/streams/erasure.h"
#include "store/streams/indexing.h"
#include "store/subscriptions/change.h"

#define BATCH_MAX_JOBS 1024 /* a tenth faster for BatchAppend than 256 */
#define BATCH_MAX_BYTES \
	((size_t)16 << 20)    /* a cluster holds a batch in memory */
#define BATCH_MAX_EVENTS 4096 /* unless one request alone has more */

/* How often, and how long, the writer leaves its processor to others. */
#define YIELDS   5
#define YIELD_US 100

struct job {
	const struct change *change;
	struct job *next;
	size_t bytes;
	size_t events; /* and conditions, tasks, and those erased */
	int64_t queued_us;
	enum err result;
	/* Called with the result; NULL: a thread waits for it. */
	writer_done_f *done;
	void *arg;
	_Atomic uint32_t
	    round; /* the round of its batch; may grow while it is queued */
	atomic_bool is_done;
};

/* Jobs that share a transaction. */
struct lot {
	struct job *jobs[BATCH_MAX_JOBS];
	size_t n;
	size_t events, bytes;
	uint32_t round;
};

struct writer {
	struct store *store;
	struct indexing *indexing;
	struct loop loop; /* its mutex is of what follows */
	struct job *first, **last;
	uint32_t round; /* of the next batch */
	/*
	 * The futexes of threads that wait for the end of a batch, one for even
	 * rounds and one for odd: its change wakes all of them at once, and no
	 * others.
	 */
	_Atomic uint32_t ended[2];
	atomic_uint waiting; /* threads in writer_write() */
	bool has_leader; /* a caller's thread is carrying out its own change */
	bool is_idle;    /* the writer's thread has nothing in hand */
};

static bool
may_join(const struct lot *lot, const struct job *j)
{
	return lot->n == 0 || (lot->n < BATCH_MAX_JOBS &&
				  lot->events + j->events <= BATCH_MAX_EVENTS &&
				  lot->bytes + j->bytes <= BATCH_MAX_BYTES);
}

static void
note_wait(struct writer *w, const struct job *j)
{
	int64_t now = clock_mono_us();

	tally_peak(store_tally(w->store), TALLY_PEAK_WRITER_WAIT_US,
	    (uint64_t)(now - j->queued_us), now);
}

/*
 * Wait for jobs and take as many as fit into a batch.  False: the queue is
 * empty and the writer is to stop.
 */
static bool
take_lot(struct writer *w, struct lot *lot)
{
	struct job *j;

	lot->n = 0;
	lot->events = lot->bytes = 0;
	mutex_lock(&w->loop.mutex);
	w->is_idle = true;
	while (w->has_leader || (w->first == NULL && !w->loop.stopping))
		mutex_wait(&w->loop.mutex, &w->loop.changed);
	w->is_idle = false;
	while ((j = w->first) != NULL && may_join(lot, j)) {
		lot->jobs[lot->n++] = j;
		lot->events += j->events;
		lot->bytes += j->bytes;
		if ((w->first = j->next) == NULL)
			w->last = &w->first;
	}
	lot->round = w->round++;
	for (; j != NULL; j = j->next)
		atomic_store(&j->round, w->round);
	tally_move(store_tally(w->store), TALLY_QUEUED, -(int64_t)lot->n);
	mutex_unlock(&w->loop.mutex);
	if (lot->n > 0)
		note_wait(w, lot->jobs[0]);
	return lot->n > 0;
}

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

/* Carry out jobs in one transaction. */
static enum err
write_jobs(struct writer *w, struct job **jobs, size_t n)
{
	const struct change *changes[BATCH_MAX_JOBS];
	struct batch b = {.store = w->store,
	    .indexing = w->indexing,
	    .changes = changes,
	    .n = n};
	struct role *role = store_role(w->store);
	int64_t since_us = clock_mono_us();
	size_t i;
	enum err e;

	if (role_has_peers(role) && !role_is_master(role, NULL))
		return ERR_NOT_MASTER;
	for (i = 0; i < n; i++)
		changes[i] = jobs[i]->change;
	e = run_write(w->store, batch_apply, &b);
	store_stop_if_lost(w->store);
	if (e != ERR_OK)
		return e;
	indexing_confirm(w->indexing);
	role_raise_acked(role, b.end);
	count_written(&b, since_us);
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
	struct slice streams[BATCH_MAX_JOBS];
	size_t n;
};

static void
wake_noted(struct woken *wk)
{
	if (wk->n > 0)
		wakeup_bump(wk->wakeup, wk->streams, wk->n);
	wk->n = 0;
}

/* A change_stream_f. */
static void
note_woken(void *arg, struct slice stream)
{
	struct woken *wk = arg;

	if (wk->n == BATCH_MAX_JOBS)
		wake_noted(wk);
	wk->streams[wk->n++] = stream;
}

/*
 * Wake the readers who wait for these streams.  If the outcome of a write is
 * not known, its readers are woken too.
 */
static void
wake_readers(struct writer *w, struct job **jobs, size_t n)
{
	struct woken wk;
	size_t i;

	wk.wakeup = store_wakeup(w->store);
	wk.n = 0;
	for (i = 0; i < n; i++)
		if (jobs[i]->result != ERR_OK ||
		    change_outcome(jobs[i]->change) == ERR_OK)
			change_each_stream(jobs[i]->change, note_woken, &wk);
	wake_noted(&wk);
}

/* Carry out jobs, together if that can be; each one's result is set. */
static void
carry_out(struct writer *w, struct job **jobs, size_t n)
{
	enum err e = write_jobs(w, jobs, n);
	bool is_split = n > 1 && worth_splitting(e);
	size_t i;

	for (i = 0; i < n; i++)
		jobs[i]->result = is_split ? write_jobs(w, &jobs[i], 1) : e;
	wake_readers(w, jobs, n);
	for (i = 0; i < n; i++)
		if (jobs[i]->result == ERR_OK)
			jobs[i]->result = change_outcome(jobs[i]->change);
}

static void
tell_of(struct job *j)
{
	if (j->done == NULL) {
		atomic_store(&j->is_done, true); /* the job may be gone now */
		return;
	}
	j->done(j->arg, j->result); /* the append may be gone now */
	free(j);
}

static void
end_round(struct writer *w, uint32_t round)
{
	atomic_fetch_add(&w->ended[round % 2], 1);
	syscall(SYS_futex, &w->ended[round % 2], FUTEX_WAKE_PRIVATE, INT_MAX,
	    NULL, NULL, 0);
}

void
writer_wake(struct writer *w)
{
	end_round(w, 0);
	end_round(w, 1);
}

/*
 * Wait until the job is done.  A job that did not fit into its batch gets the
 * next round; its thread is then woken once too often.
 */
static void
await_done(struct writer *w, struct job *j)
{
	_Atomic uint32_t *ended;
	uint32_t seen;

	for (;;) {
		ended = &w->ended[atomic_load(&j->round) % 2];
		seen = atomic_load(ended);
		if (atomic_load(&j->is_done))
			return;
		store_heed_loss(w->store);
		syscall(
		    SYS_futex, ended, FUTEX_WAIT_PRIVATE, seen, NULL, NULL, 0);
	}
}

/*
 * Those who were just answered send more, but on a busy machine they have to
 * wait for a processor.  What they bring now shares the next commit.  If nobody
 * waits for a processor, this takes no time.
 */
static void
let_more_come(void)
{
	int64_t until = clock_mono_us() + YIELD_US;
	int i;

	for (i = 0; i < YIELDS && clock_mono_us() < until; i++)
		sched_yield();
}

static void *
write_on(void *arg)
{
	struct writer *w = arg;
	struct lot *lot = xcalloc(1, sizeof(*lot));
	size_t i;

	while (take_lot(w, lot)) {
		carry_out(w, lot->jobs, lot->n);
		for (i = 0; i < lot->n; i++)
			tell_of(lot->jobs[i]);
		/*
		 * Ended even if nobody waits for this lot: a job that did not
		 * fit into it waits with its old round.
		 */
		if (atomic_load(&w->waiting) > 0)
			end_round(w, lot->round);
		if (lot->n > 1)
			let_more_come();
	}
	free(lot);
	return NULL;
}

struct writer *
writer_new(struct store *st)
{
	struct writer *w = xcalloc(1, sizeof(*w));

	w->store = st;
	w->indexing = indexing_new();
	w->last = &w->first;
	w->is_idle = true;
	loop_start(&w->loop, write_on, w, "writer");
	return w;
}

void
writer_free(struct writer **wp)
{
	struct writer *w = *wp;

	if (w == NULL)
		return;
	loop_stop(&w->loop);
	while (atomic_load(&w->waiting) > 0)
		clock_sleep_ms(1); /* threads that were woken still use w */
	indexing_free(&w->indexing);
	free(w);
	*wp = NULL;
}

static struct job
job_of(const struct change *c)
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

static void
enqueue(struct writer *w, struct job *j)
{
	j->queued_us = clock_mono_us();
	mutex_lock(&w->loop.mutex);
	atomic_store(&j->round, w->round);
	if (j->done == NULL)
		atomic_fetch_add(&w->waiting, 1);
	*w->last = j;
	w->last = &j->next;
	tally_move(store_tally(w->store), TALLY_QUEUED, 1);
	if (!w->has_leader)
		pthread_cond_signal(&w->loop.changed);
	mutex_unlock(&w->loop.mutex);
}

static bool
has_nothing_under_way(const struct writer *w)
{
	assert(mutex_is_held(&w->loop.mutex));
	return w->is_idle && w->first == NULL && !w->has_leader;
}

/*
 * Whether the caller may carry out its append itself.  Never in a cluster: the
 * agent may die with the lock that the append waits for, and a thread that
 * hangs cannot answer its client.
 */
static bool
may_lead(struct writer *w)
{
	bool may;

	if (role_has_peers(store_role(w->store)))
		return false;
	mutex_lock(&w->loop.mutex);
	may = has_nothing_under_way(w);
	if (may)
		w->has_leader = true;
	mutex_unlock(&w->loop.mutex);
	return may;
}

/*
 * Leave the queue to the writer's thread, which carries out what came
 * meanwhile.
 */
static void
stop_leading(struct writer *w)
{
	mutex_lock(&w->loop.mutex);
	w->has_leader = false;
	if (w->first != NULL || w->loop.stopping)
		pthread_cond_signal(&w->loop.changed);
	mutex_unlock(&w->loop.mutex);
}

/*
 * If nothing is being written, the caller's thread does the work itself.  To
 * wake the writer's thread and to be woken by it would take as long as half a
 * flush of the disk.
 */
enum err
writer_write(struct writer *w, const struct change *c)
{
	struct job j = job_of(c), *alone = &j;

	if (may_lead(w)) {
		carry_out(w, &alone, 1);
		stop_leading(w);
		return j.result;
	}
	enqueue(w, &j);
	await_done(w, &j);
	atomic_fetch_sub(&w->waiting, 1); /* and it may be gone */
	return j.result;
}

bool
writer_is_busy(struct writer *w)
{
	bool is_busy;

	mutex_lock(&w->loop.mutex);
	is_busy = !has_nothing_under_way(w);
	mutex_unlock(&w->loop.mutex);
	return is_busy;
}

void
writer_write_later(
    struct writer *w, const struct change *c, writer_done_f *done, void *arg)
{
	struct job *j = xmalloc(sizeof(*j));

	*j = job_of(c);
	j->done = done;
	j->arg = arg;
	enqueue(w, j);
}
