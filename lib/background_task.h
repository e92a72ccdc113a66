/*
 * background_task - the process's thread pool: work that runs on another thread
 * while its owner goes on, until the owner waits for it.
 *
 * The pool keeps one thread, for short work that a second processor may take.
 * Any other task gets a thread that ends with it: such tasks wait for disks and
 * servers, and a thread costs less than one such wait.
 */
#ifndef LIB_BACKGROUND_TASK_H
#define LIB_BACKGROUND_TASK_H

#include <pthread.h>
#include <stdbool.h>

/* The owner keeps it valid until background_task_wait() has returned. */
struct background_task {
	void (*run)(void *arg);
	void *arg;

	/* Private, and zero at first. */
	pthread_t thread;
	bool has_thread;
};

/*
 * Offer the task to the thread that the pool keeps.  False: it will not run,
 * since that thread is busy or cannot be made.
 */
bool background_task_offer(struct background_task *);

/* Run it on a thread with this name.  False: none can be made. */
bool background_task_try_submit(struct background_task *, const char *name);

/* The same, but without a thread the task runs here and now. */
void background_task_submit(struct background_task *, const char *name);

/*
 * Wait until the task is done; one that was offered and has not begun runs
 * here.  Does nothing if the task is not under way.
 */
void background_task_wait(struct background_task *);

/*
 * End the thread that the pool keeps, once it has finished its task; fork()
 * does so too.  The next offer makes a new one.
 */
void background_task_stop_thread(void);

#endif
