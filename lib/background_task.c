#include "config.h"

#include <pthread.h>
#include <signal.h>

#include "lib/background_task.h"
#include "lib/clock.h"
#include "lib/mutex.h"

#define IDLE_MS 1000

static struct mutex mutex = {.lock = PTHREAD_MUTEX_INITIALIZER};
static pthread_cond_t has_task, is_done = PTHREAD_COND_INITIALIZER;
static struct background_task *queued, *running; /* one of them at most */
static bool has_thread;

static void *
run_tasks(void *unused)
{
	struct background_task *task;

	(void)unused;
	mutex_lock(&mutex);
	while (queued != NULL ||
	       mutex_wait_until(&mutex, &has_task, clock_mono_ms() + IDLE_MS) ||
	       queued != NULL) {
		if ((task = running = queued) == NULL)
			continue;
		queued = NULL;
		mutex_unlock(&mutex);
		task->run(task->arg);
		mutex_lock(&mutex);
		running = NULL;
		pthread_cond_broadcast(&is_done);
	}
	pthread_cond_destroy(&has_task);
	has_thread = false;
	mutex_unlock(&mutex);
	return NULL;
}

/* It must not take the signals that other threads wait for. */
static bool
start_thread(void)
{
	sigset_t all, before;
	pthread_t thread;
	int r;

	clock_cond_init(&has_task);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(&thread, NULL, run_tasks, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (r == 0)
		pthread_detach(thread);
	else
		pthread_cond_destroy(&has_task);
	return r == 0;
}

bool
background_task_start(struct background_task *task)
{
	bool is_taken;

	mutex_lock(&mutex);
	if (!has_thread)
		has_thread = start_thread();
	is_taken = has_thread && queued == NULL && running == NULL;
	if (is_taken) {
		queued = task;
		pthread_cond_signal(&has_task);
	}
	mutex_unlock(&mutex);
	return is_taken;
}

void
background_task_finish(struct background_task *task)
{
	bool is_left;

	mutex_lock(&mutex);
	if ((is_left = queued == task))
		queued = NULL;
	while (running == task)
		mutex_wait(&mutex, &is_done);
	mutex_unlock(&mutex);
	if (is_left)
		task->run(task->arg);
}
