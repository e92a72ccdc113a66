#include "config.h"

#include <assert.h>
#include <limits.h>
#include <linux/futex.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/thread_loop.h"
#include "store/groups/change.h"
#include "store/index/content_keys.h"
#include "store/index/indexing.h"
#include "store/process/role.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"
#include "store/process/writer/commit_group.h"
#include "store/process/writer/writer.h"

/*
 * A commit group begins while the one before it is flushed only if so many
 * events wait.  For fewer, the extra commit costs more than the wait.
 */
#define OVERLAP_EVENTS 32

/* A commit group may always have so many events: see share_of_load(). */
#define MIN_SHARE_EVENTS 64

#define MAX_RESUMED 4 /* deferred jobs that are requeued, or being written */

#define GROUPS_PER_COMMIT 10 /* that begin while one is replicated */
#define MAX_LANES         14 /* and so pipelined commit groups */
#define FUTEXES           16 /* more than the groups under way and the next */

/* How often, and how long, the writer leaves its processor to others. */
#define YIELDS   5
#define YIELD_US 100

struct writer {
	struct store *store;
	struct indexing *indexing;
	struct loop loop; /* the first lane; its mutex is of what follows */
	struct loop others[MAX_LANES - 1]; /* only for their threads */
	uint32_t nothers;
	pthread_cond_t group_finished;
	struct lane *handed; /* for an idle thread to flush; or NULL */
	unsigned int idle;   /* threads that wait for a commit group */
	struct job *first, **last;
	size_t queued;    /* events of those jobs */
	size_t under_way; /* events of the unfinished commit groups */
	struct job *deferred, **last_deferred; /* only at MAX_RESUMED */
	size_t resumed;
	uint32_t round;    /* of the next commit group */
	uint32_t finished; /* the oldest round under way */
	uint64_t opening;  /* of the group committed last */
	/*
	 * The futexes of threads that wait for the end of a commit group, by
	 * its round: a change wakes all of them at once, and no others.
	 */
	_Atomic uint32_t ended[FUTEXES];
	atomic_uint waiting; /* threads in writer_write() */
	atomic_bool is_cold; /* see struct commit_group */
	bool has_leader;  /* a caller's thread is carrying out its own change */
	bool is_applying; /* a group is uncommitted: no other may begin */
	bool is_pipelined; /* the latest group is */
};

/* A commit group that is under way, on one of the writer's threads. */
struct lane {
	struct writer *writer;
	struct commit_group group;
	uint32_t round;
	bool is_applying;
	enum err result; /* of its transaction */
	struct job *jobs[COMMIT_GROUP_MAX_JOBS];
};

static void
note_wait(struct writer *w, const struct job *j)
{
	int64_t now = clock_mono_us();

	tally_peak(store_tally(w->store), TALLY_PEAK_WRITER_WAIT_US,
	    (uint64_t)(now - j->queued_us), now);
}

static bool
may_begin(const struct writer *w)
{
	assert(mutex_is_held(&w->loop.mutex));
	return w->first != NULL && !w->has_leader && !w->is_applying &&
	       (w->finished == w->round || w->is_pipelined ||
		   w->queued >= OVERLAP_EVENTS);
}

/* Let another lane begin, if this one has not done so yet. */
static void
end_applying(void *arg)
{
	struct lane *l = arg;
	struct writer *w = l->writer;

	if (!l->is_applying)
		return;
	mutex_lock(&w->loop.mutex);
	l->is_applying = w->is_applying = false;
	w->opening = l->group.opening;
	if (may_begin(w))
		pthread_cond_signal(&w->loop.changed);
	mutex_unlock(&w->loop.mutex);
}

static void *run_lane(void *);

/*
 * The pause spreads the lanes over the time of a commit.  Without it they would
 * all begin at once, and later changes would wait for a whole round trip.
 */
static void
continue_pipeline(void *arg, unsigned int commit_ms)
{
	struct lane *l = arg;
	struct writer *w = l->writer;

	clock_sleep_ms(commit_ms / GROUPS_PER_COMMIT);
	mutex_lock(&w->loop.mutex);
	w->is_pipelined = true;
	if (w->round - w->finished > w->nothers && w->nothers < MAX_LANES - 1 &&
	    !w->loop.stopping &&
	    loop_begin(&w->others[w->nothers], run_lane, w, "writer") == 0)
		w->nothers++;
	mutex_unlock(&w->loop.mutex);
	end_applying(l);
}

/*
 * How many events the next commit group takes: half of those that the writer
 * has.  Clients send more only when they are answered.  So if one group had
 * nearly all, they would be idle while it is written, and the writer
 * afterwards.  In a cluster it takes all: each commit waits for a majority,
 * and a replica sends nothing more until its whole batch is answered.
 */
static size_t
share_of_load(const struct writer *w)
{
	if (role_has_peers(store_role(w->store)))
		return SIZE_MAX;
	return MAX(MIN_SHARE_EVENTS, (w->queued + w->under_way) / 2);
}

static struct lane *
new_lane(struct writer *w)
{
	struct lane *l = xmalloc(sizeof(*l));
	const size_t share = share_of_load(w);
	struct job *j;

	l->writer = w;
	l->group = (struct commit_group){.store = w->store,
	    .indexing = w->indexing,
	    .jobs = l->jobs,
	    .is_cold = &w->is_cold,
	    .committed = end_applying,
	    .submitted = continue_pipeline,
	    .arg = l,
	    .follows = w->finished == w->round ? 0 : w->opening};
	while ((j = w->first) != NULL && l->group.events < share &&
	       commit_group_add(&l->group, j))
		if ((w->first = j->next) == NULL)
			w->last = &w->first;
	w->queued -= l->group.events;
	w->under_way += l->group.events;
	l->is_applying = w->is_applying = true;
	w->is_pipelined = false;
	l->round = w->round++;
	for (; j != NULL; j = j->next)
		atomic_store(&j->round, w->round);
	tally_move(store_tally(w->store), TALLY_QUEUED, -(int64_t)l->group.n);
	return l;
}

static void
finish_group(struct lane *l)
{
	struct writer *w = l->writer;

	if (l->is_applying)
		w->is_applying = false;
	w->under_way -= l->group.events;
	if (++w->finished != w->round)
		pthread_cond_broadcast(&w->group_finished);
	free(l);
}

static bool
may_stop(const struct writer *w)
{
	return w->loop.stopping && w->first == NULL && !w->has_leader;
}

/*
 * Wait for a commit group to begin, or to flush.  NULL: the queue is empty and
 * the writer is to stop.
 */
static struct lane *
take_group(struct writer *w, bool may_flush)
{
	struct lane *l;

	assert(mutex_is_held(&w->loop.mutex));
	while (!(may_flush && w->handed != NULL) && !may_begin(w) &&
	       !may_stop(w)) {
		w->idle++;
		mutex_wait(&w->loop.mutex, &w->loop.changed);
		w->idle--;
		may_flush = true;
	}
	if (may_flush && (l = w->handed) != NULL) {
		w->handed = NULL;
		/* The signal that woke this thread may have been for those. */
		if (may_begin(w) || may_stop(w))
			pthread_cond_signal(&w->loop.changed);
		return l;
	}
	if (may_begin(w))
		return new_lane(w);
	pthread_cond_signal(&w->loop.changed);
	return NULL;
}

/* Wait for the previous commit group.  Returns whether the next has begun. */
static bool
await_earlier(struct lane *l)
{
	struct writer *w = l->writer;
	bool is_followed;

	mutex_lock(&w->loop.mutex);
	while (w->finished != l->round)
		mutex_wait(&w->loop.mutex, &w->group_finished);
	is_followed = w->round != l->round + 1;
	mutex_unlock(&w->loop.mutex);
	l->group.follows = 0;
	return is_followed;
}

static _Thread_local bool tells_more;

bool
writer_tells_more(void)
{
	return tells_more;
}

/* next: the job that is told of after it, or NULL. */
static void
tell_of(struct job *j, const struct job *next)
{
	tells_more = next != NULL && next->done == j->done;
	if (j->done == NULL) {
		atomic_store(&j->is_done, true); /* the job may be gone now */
		return;
	}
	content_keys_detach(j->change->appends);
	j->done(j->arg, j->result); /* the append may be gone now */
	free(j);
}

static void
end_round(struct writer *w, uint32_t round)
{
	atomic_fetch_add(&w->ended[round % FUTEXES], 1);
	syscall(SYS_futex, &w->ended[round % FUTEXES], FUTEX_WAKE_PRIVATE,
	    INT_MAX, NULL, NULL, 0);
}

void
writer_wake(struct writer *w)
{
	uint32_t round;

	for (round = 0; round < FUTEXES; round++)
		end_round(w, round);
}

/*
 * Wait until the job is done.  A job that did not fit into its commit group
 * gets the next round; its thread is then woken once too often.
 */
static void
await_done(struct writer *w, struct job *j)
{
	_Atomic uint32_t *ended;
	uint32_t seen;

	for (;;) {
		ended = &w->ended[atomic_load(&j->round) % FUTEXES];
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

static void
push_job(struct writer *w, struct job *j)
{
	assert(mutex_is_held(&w->loop.mutex));
	atomic_store(&j->round, w->round);
	j->next = NULL;
	*w->last = j;
	w->last = &j->next;
	tally_move(store_tally(w->store), TALLY_QUEUED, 1);
	w->queued += j->events;
}

/* After its turn, a job goes behind the deferred ones or gives up its place. */
static void
rotate_deferred(struct writer *w, struct job *j)
{
	mutex_lock(&w->loop.mutex);
	w->resumed -= j->was_deferred;
	if (j->is_unfinished) {
		j->was_deferred = true;
		j->next = NULL;
		*w->last_deferred = j;
		w->last_deferred = &j->next;
	}
	if (w->resumed < MAX_RESUMED && (j = w->deferred) != NULL) {
		if ((w->deferred = j->next) == NULL)
			w->last_deferred = &w->deferred;
		w->resumed++;
		j->queued_us = clock_mono_us();
		push_job(w, j);
	}
	mutex_unlock(&w->loop.mutex);
}

/* Tell the results of the lane's jobs, and defer those that have none yet. */
static void
dispose_of_jobs(struct lane *l)
{
	bool ends_deferred = false;
	struct job *j;
	size_t i, n = 0;

	for (i = 0; i < l->group.n; i++) {
		j = l->jobs[i];
		if (!j->is_unfinished) {
			l->jobs[n++] = j;
			ends_deferred = ends_deferred || j->was_deferred;
		}
		if (j->is_unfinished || j->was_deferred)
			rotate_deferred(l->writer, j);
	}
	for (i = 0; i < n; i++)
		tell_of(l->jobs[i], i + 1 < n ? l->jobs[i + 1] : NULL);
	if (ends_deferred) /* its thread may wait with any earlier round */
		writer_wake(l->writer);
}

/*
 * Under load, leave the flush of a committed group to an idle thread, and go on
 * with the next.  If that thread began the next one instead, nothing would be
 * written until it has a processor, and it would find that one's caches cold.
 */
static bool
hand_over(struct lane *l)
{
	struct writer *w = l->writer;
	bool is_handed;

	mutex_lock(&w->loop.mutex);
	l->is_applying = w->is_applying = false;
	w->opening = l->group.opening;
	is_handed = w->idle > 0 && w->handed == NULL &&
		    (may_begin(w) || l->group.events >= OVERLAP_EVENTS);
	if (is_handed)
		w->handed = l;
	if (is_handed || may_begin(w))
		pthread_cond_signal(&w->loop.changed);
	mutex_unlock(&w->loop.mutex);
	return is_handed;
}

/* True: another thread has the lane now. */
static bool
commit_lane(struct lane *l)
{
	note_wait(l->writer, l->jobs[0]);
	l->result = commit_group_commit(&l->group);
	return l->group.unflushed != NULL && hand_over(l);
}

static void
complete_lane(struct lane *l)
{
	struct writer *w = l->writer;
	enum err e = commit_group_flush(&l->group, l->result);
	bool is_followed = await_earlier(l);

	commit_group_complete(
	    &l->group, l->group.is_early ? commit_group_write(&l->group) : e);
	dispose_of_jobs(l);
	/*
	 * Ended even if nobody waits for this commit group: a job that did not
	 * fit into it waits with its old round.
	 */
	if (atomic_load(&w->waiting) > 0)
		end_round(w, l->round);
	if (l->group.n > 1 && !is_followed)
		let_more_come();
}

static void *
run_lane(void *arg)
{
	struct writer *w = arg;
	bool has_handed = false;
	struct lane *l;

	mutex_lock(&w->loop.mutex);
	while ((l = take_group(w, !has_handed)) != NULL) {
		mutex_unlock(&w->loop.mutex);
		has_handed = l->is_applying && commit_lane(l);
		if (!has_handed)
			complete_lane(l);
		mutex_lock(&w->loop.mutex);
		if (!has_handed)
			finish_group(l);
	}
	mutex_unlock(&w->loop.mutex);
	return NULL;
}

/* All lanes use this thread's mutex, which is freed when it has ended. */
static void *
run_first_lane(void *arg)
{
	struct writer *w = arg;
	uint32_t i;

	run_lane(w);
	for (i = 0; i < w->nothers; i++)
		loop_stop(&w->others[i]);
	return NULL;
}

struct writer *
writer_new(struct store *st)
{
	struct writer *w = xcalloc(1, sizeof(*w));

	w->store = st;
	w->indexing = indexing_new();
	w->last = &w->first;
	w->last_deferred = &w->deferred;
	w->nothers = 1;
	clock_cond_init(&w->group_finished);
	loop_start(&w->loop, run_first_lane, w, "writer");
	loop_start(&w->others[0], run_lane, w, "writer");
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
	pthread_cond_destroy(&w->group_finished);
	indexing_free(&w->indexing);
	free(w);
	*wp = NULL;
}

static void
enqueue(struct writer *w, struct job *j)
{
	j->queued_us = clock_mono_us();
	mutex_lock(&w->loop.mutex);
	if (j->done == NULL)
		atomic_fetch_add(&w->waiting, 1);
	push_job(w, j);
	if (may_begin(w))
		pthread_cond_signal(&w->loop.changed);
	mutex_unlock(&w->loop.mutex);
}

static bool
has_nothing_under_way(const struct writer *w)
{
	assert(mutex_is_held(&w->loop.mutex));
	return w->finished == w->round && w->first == NULL && !w->has_leader;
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
	struct job j = commit_group_job(c), *alone = &j;
	struct commit_group group = {.store = w->store,
	    .indexing = w->indexing,
	    .jobs = &alone,
	    .n = 1,
	    .events = j.events,
	    .is_cold = &w->is_cold};
	struct buf keys = {0};

	if (may_lead(w)) {
		commit_group_complete(&group, commit_group_write(&group));
		if (!j.is_unfinished) {
			stop_leading(w);
			return j.result;
		}
		enqueue(w, &j); /* first, or the writer might stop without it */
		stop_leading(w);
	} else {
		content_keys_find(
		    indexing_content_rules(w->indexing), c->appends, &keys);
		content_keys_attach(c->appends, buf_slice(&keys));
		enqueue(w, &j);
	}
	await_done(w, &j);
	content_keys_detach(c->appends);
	buf_fini(&keys);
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

/* The keys of its events lie behind it, and are freed with it. */
static struct job *
new_job(struct writer *w, const struct change *c)
{
	struct buf keys = {0};
	struct job *j;

	content_keys_find(
	    indexing_content_rules(w->indexing), c->appends, &keys);
	if (keys.n > 0 && (j = malloc(sizeof(*j) + keys.n)) != NULL)
		content_keys_attach(
		    c->appends, slice(memcpy(j + 1, keys.p, keys.n), keys.n));
	else
		j = xmalloc(sizeof(*j));
	buf_fini(&keys);
	*j = commit_group_job(c);
	return j;
}

void
writer_write_later(
    struct writer *w, const struct change *c, writer_done_f *done, void *arg)
{
	struct job *j = new_job(w, c);

	j->done = done;
	j->arg = arg;
	enqueue(w, j);
}
