/*
 * threads - the simulated time, and what runs in it.
 *
 * A thread runs until it sleeps, which it does in each request to the bucket.
 * The scenario runs on the main stack, where no time passes unless it says so.
 */
#ifndef TESTS_SIMULATION_BACKUP_THREADS_H
#define TESTS_SIMULATION_BACKUP_THREADS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/clock.h"

#define HOUR_TICKS ((int64_t)3600 * CLOCK_TICKS_PER_S)
#define DAY_TICKS  (24 * HOUR_TICKS)

/* What the threads of one computer share. */
struct host {
	char name[16];
	int64_t skew; /* of its wall clock, in ticks */
	bool is_cut_off;
};

/* All zero at first. */
struct thread {
	struct host *host;
	void (*run)(void *);
	void *arg;
	int64_t wake_ms; /* 0: it does not run */
	struct coroutine *coroutine;
};

void thread_start(struct thread *, struct host *, void (*)(void *), void *arg);

/* Not for the current one.  Its memory leaks, until the seed's process ends. */
void thread_kill(struct thread *);

/* NULL on the main stack, and while the invariants are checked. */
struct host *threads_host(void);

/* Call a function without sleeping, and with a clock that is right. */
void threads_call_outside(void (*)(void *), void *arg);

/* From the main stack: let so much time pass. */
void threads_run(int64_t ms);

/* Advance all wall clocks, as if nothing had happened for so long. */
void threads_skip(int64_t ticks);

/* In ticks; never the same twice. */
int64_t threads_time_of(const struct host *);

#endif
