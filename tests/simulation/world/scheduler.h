/*
 * scheduler - simulated time, and threads that take turns in it.
 *
 * A *step* runs one thread until it waits, and takes no time.  A thread that is
 * woken runs after a random delay, so the seed decides every interleaving.
 */
#ifndef TESTS_SIMULATION_WORLD_SCHEDULER_H
#define TESTS_SIMULATION_WORLD_SCHEDULER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Times are in microseconds. */
#define MS      INT64_C(1000)
#define SECONDS (1000 * MS)
#define NEVER   INT64_MAX

#define THREAD_MAX_MUTEXES 8

struct machine;

/* All zero: empty. */
struct wait_queue {
	struct thread *first;
};

typedef void *thread_f(void *arg);

struct thread {
	uint64_t id;             /* 0: it has ended */
	struct machine *machine; /* NULL: it belongs to the scenario */
	struct wait_queue joiners;
	struct mutex *held[THREAD_MAX_MUTEXES];
	size_t nheld;

	/* Private. */
	thread_f *run;
	void *arg;
	struct coroutine *coroutine;
	int64_t due;
	size_t place; /* in the heap; 0: it is not there */
	struct wait_queue *queue;
	struct thread *next; /* in that queue */
};

/* Only the scheduler changes these.  Between steps there is no thread. */
extern int64_t now;
extern struct thread *this_thread;

/* Take a step, and return the machine on which it ran, or NULL. */
struct machine *scheduler_step(void);

struct thread *thread_start(struct machine *, thread_f *, void *arg);

/* NULL if it has ended. */
struct thread *thread_find(uint64_t id);

/* End all threads of a machine.  Does not return if the caller is one. */
void thread_kill_all(const struct machine *);

void thread_sleep(int64_t duration);

/* Wait until the queue is woken, or until the deadline. */
void thread_wait(struct wait_queue *, int64_t deadline);
void thread_wake_one(struct wait_queue *);
void thread_wake_all(struct wait_queue *);

/* Have those who wait now wake at that time, if nothing wakes them earlier. */
void thread_wake_at(struct wait_queue *, int64_t time);

#endif
