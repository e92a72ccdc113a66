/*
 * thread_loop - a thread that does something again and again until it is
 * stopped.
 *
 * Its function ends when loop_sleep() says so.  The mutex also guards what the
 * thread shares with others, who signal `changed` when it has work to do.
 */
#ifndef LIB_THREAD_LOOP_H
#define LIB_THREAD_LOOP_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/mutex.h"
#include "lib/thread.h"

struct loop {
	pthread_t thread;
	struct mutex mutex;
	pthread_cond_t changed; /* one of clock_cond_init() */
	bool stopping;
};

/* Begin.  Returns 0, or the errno for which there is no thread. */
int loop_begin(struct loop *, thread_body_f *, void *arg, const char *name);

/* The same, but end the process if there is none; the log says so. */
void loop_start(struct loop *, thread_body_f *, void *arg, const char *name);

/* Sleep until something changes, or for ms.  False: it is time to stop. */
bool loop_sleep(struct loop *, int64_t ms);

/* Have it stop, and wait until it has. */
void loop_stop(struct loop *);

/* The same for at most ms.  False: it still runs, and the loop must stay. */
bool loop_stop_within(struct loop *, int64_t ms);

#endif
