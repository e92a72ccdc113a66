/*
 * background_task - work that a second processor may do while its owner goes
 * on.
 *
 * The process has one thread for it, which is made when it is first needed, and
 * takes one task at a time.  Nothing depends on that thread: a task that has
 * not begun when its result is needed runs on the spot.
 */
#ifndef LIB_BACKGROUND_TASK_H
#define LIB_BACKGROUND_TASK_H

#include <stdbool.h>

struct background_task {
	void (*run)(void *arg);
	void *arg;
};

/*
 * Have it run once.  It must stay valid until background_task_finish().  False:
 * it will not run, since the thread is busy or cannot be made.
 */
bool background_task_start(struct background_task *);

/*
 * Wait until the thread is done with it, or run it here if it has not begun.
 * Does nothing if it is not under way.
 */
void background_task_finish(struct background_task *);

/*
 * End the thread, once it has finished its task; fork() does so too.  The next
 * task makes a new one.
 */
void background_task_stop_thread(void);

#endif
