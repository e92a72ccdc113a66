#include "config.h"

#include <sys/param.h>

#include "lib/mutex.h"
#include "tests/simulation/world/coroutine.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/scheduler.h"
#include "tests/simulation/world/trace.h"

#define MAX_THREADS    2048
#define MAX_WAKE_DELAY 100

int64_t now;
struct thread *this_thread;

static struct thread threads[MAX_THREADS];
static size_t nthreads;
static uint64_t last_id;

/* The threads that are due at some time; the earliest is at index 1. */
static struct thread *heap[MAX_THREADS + 1];
static size_t nheap;

static void
put_in_heap(struct thread *t, size_t place)
{
	heap[place] = t;
	t->place = place;
}

static void
sift(struct thread *t, size_t place)
{
	size_t child;

	for (; place > 1 && heap[place / 2]->due > t->due; place /= 2)
		put_in_heap(heap[place / 2], place);
	for (; (child = 2 * place) <= nheap; place = child) {
		child +=
		    child < nheap && heap[child + 1]->due < heap[child]->due;
		if (heap[child]->due >= t->due)
			break;
		put_in_heap(heap[child], place);
	}
	put_in_heap(t, place);
}

static void
schedule(struct thread *t, int64_t time)
{
	t->due = MAX(time, now) + random_between(1, MAX_WAKE_DELAY);
	sift(t, t->place != 0 ? t->place : ++nheap);
}

static void
unschedule(struct thread *t)
{
	if (t->place != 0 && heap[nheap--] != t)
		sift(heap[nheap + 1], t->place);
	t->place = 0;
}

static void
leave_queue(struct thread *t)
{
	struct thread **link;

	if (t->queue == NULL)
		return;
	for (link = &t->queue->first; *link != t; link = &(*link)->next)
		continue;
	*link = t->next;
	t->queue = NULL;
}

/* lib/mutex.h knows a thread by an address that all coroutines share. */
static void
set_mutex_owner(const struct thread *t, const char *owner)
{
	for (size_t i = 0; i < t->nheld; i++)
		t->held[i]->owner = owner;
}

struct machine *
scheduler_step(void)
{
	struct thread *t = heap[1];

	assert(nheap > 0);
	now = t->due;
	if (t->machine != NULL && now < t->machine->paused_until) {
		schedule(t, t->machine->paused_until);
		return NULL;
	}
	unschedule(t);
	leave_queue(t);
	trace_add_to_hash((uint64_t)now ^ t->id << 40);
	this_thread = t;
	coroutine_resume(t->coroutine);
	this_thread = NULL;
	return t->machine;
}

static void
run_thread(void)
{
	this_thread->run(this_thread->arg);
	thread_wake_all(&this_thread->joiners);
	this_thread->id = 0;
	coroutine_yield();
}

struct thread *
thread_find(uint64_t id)
{
	for (size_t i = 0; i < nthreads; i++)
		if (threads[i].id == id)
			return &threads[i];
	return NULL;
}

struct thread *
thread_start(struct machine *m, thread_f *run, void *arg)
{
	struct thread *t = thread_find(0);

	if (t == NULL) {
		assert(nthreads < MAX_THREADS);
		t = &threads[nthreads++];
		t->coroutine = coroutine_new(run_thread);
	}
	*t = (struct thread){.id = ++last_id,
	    .machine = m,
	    .run = run,
	    .arg = arg,
	    .coroutine = t->coroutine};
	coroutine_rewind(t->coroutine);
	schedule(t, now);
	return t;
}

void
thread_kill_all(const struct machine *m)
{
	for (struct thread *t = threads; t < threads + nthreads; t++)
		if (t->machine == m) {
			unschedule(t);
			leave_queue(t);
			t->id = 0;
		}
	if (this_machine() == m)
		coroutine_yield();
}

void
thread_wait(struct wait_queue *q, int64_t deadline)
{
	struct thread *t = this_thread, **link = &q->first;

	while (*link != NULL)
		link = &(*link)->next;
	*link = t;
	t->next = NULL;
	t->queue = q;
	if (deadline != NEVER)
		schedule(t, deadline);
	set_mutex_owner(t, NULL);
	coroutine_yield();
	set_mutex_owner(t, &mutex_thread);
}

void
thread_sleep(int64_t duration)
{
	static struct wait_queue unused[MAX_THREADS];

	thread_wait(&unused[this_thread - threads], now + duration);
}

void
thread_wake_one(struct wait_queue *q)
{
	if (q->first == NULL)
		return;
	schedule(q->first, now);
	leave_queue(q->first);
}

void
thread_wake_all(struct wait_queue *q)
{
	while (q->first != NULL)
		thread_wake_one(q);
}

void
thread_wake_at(struct wait_queue *q, int64_t time)
{
	for (struct thread *t = q->first; t != NULL; t = t->next)
		if (t->place == 0 || time < t->due)
			schedule(t, time);
}
