#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/entropy.h"
#include "tests/simulation/backup/threads.h"
#include "tests/simulation/world/coroutine.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"

#define MAX_THREADS  64
#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

static struct thread *threads[MAX_THREADS], *current;
static size_t nthreads;
static int64_t now_ms = 1000;
static int64_t epoch = (int64_t)1800000000 * CLOCK_TICKS_PER_S;

static void
enter_thread(void)
{
	current->run(current->arg);
	current->wake_ms = 0;
	coroutine_yield();
}

void
thread_start(struct thread *t, struct host *h, void (*run)(void *), void *arg)
{
	if (t->coroutine == NULL) {
		assert(nthreads < MAX_THREADS);
		t->coroutine = coroutine_new(enter_thread);
		threads[nthreads++] = t;
	}
	coroutine_rewind(t->coroutine);
	*t = (struct thread){h, run, arg, now_ms + 1, t->coroutine};
}

void
thread_kill(struct thread *t)
{
	assert(t != current);
	t->wake_ms = 0;
}

struct host *
threads_host(void)
{
	return current != NULL ? current->host : NULL;
}

void
threads_call_outside(void (*call)(void *), void *arg)
{
	struct thread *caller = current;

	current = NULL;
	call(arg);
	current = caller;
}

static struct thread *
find_due(int64_t end_ms)
{
	struct thread *next = NULL;

	for (size_t i = 0; i < nthreads; i++)
		if (threads[i]->wake_ms != 0 && threads[i]->wake_ms < end_ms)
			end_ms = (next = threads[i])->wake_ms;
	return next;
}

void
threads_run(int64_t ms)
{
	const int64_t end_ms = now_ms + ms;

	while ((current = find_due(end_ms)) != NULL) {
		now_ms = current->wake_ms;
		coroutine_resume(current->coroutine);
	}
	now_ms = end_ms;
}

void
threads_skip(int64_t ticks)
{
	epoch += ticks;
}

static int64_t
read_clock(const struct host *h)
{
	return epoch + now_ms * TICKS_PER_MS + (h != NULL ? h->skew : 0);
}

int64_t
threads_time_of(const struct host *h)
{
	epoch++;
	return read_clock(h);
}

static int
sim_clock_gettime(clockid_t clock, struct timespec *out)
{
	const int64_t ticks =
	    clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE
		? read_clock(threads_host())
		: now_ms * TICKS_PER_MS;

	*out = (struct timespec){.tv_sec = ticks / CLOCK_TICKS_PER_S,
	    .tv_nsec = ticks % CLOCK_TICKS_PER_S * 100};
	return 0;
}
REPLACE_SYMBOL(clock_gettime, sim_clock_gettime);

static void
sim_sleep(int64_t ms)
{
	if (current == NULL)
		return;
	current->wake_ms = now_ms + ms;
	coroutine_yield();
}
REPLACE(clock_sleep_ms, sim_sleep);

static void
sim_random_buf(void *out, size_t n)
{
	for (size_t i = 0; i < n; i++)
		((unsigned char *)out)[i] = (unsigned char)random_next();
}
REPLACE(entropy_fill, sim_random_buf);

static uint32_t
sim_random_uniform(uint32_t n)
{
	return (uint32_t)random_below(n);
}
REPLACE(entropy_below, sim_random_uniform);
