#include "config.h"

#include <pthread.h>
#include <signal.h>

#include "lib/background_task.h"
#include "lib/mutex.h"

static struct mutex mutex = {.lock = PTHREAD_MUTEX_INITIALIZER};
static pthread_cond_t has_task = PTHREAD_COND_INITIALIZER;
static pthread_cond_t is_done = PTHREAD_COND_INITIALIZER;
static struct background_task *queued, *running; /* one of them at most */
static enum { THREAD_ABSENT, THREAD_READY, THREAD_STOPPING } state;
static pthread_t thread;

static void *
run_tasks(void *unused)
{
	struct background_task *task;

	(void)unused;
	mutex_lock(&mutex);
	while (queued != NULL || state != THREAD_STOPPING) {
		if ((task = running = queued) == NULL) {
			mutex_wait(&mutex, &has_task);
			continue;
		}
		queued = NULL;
		mutex_unlock(&mutex);
		task->run(task->arg);
		mutex_lock(&mutex);
		running = NULL;
		pthread_cond_broadcast(&is_done);
	}
	mutex_unlock(&mutex);
	return NULL;
}

static void
lock_without_thread(void)
{
	mutex_lock(&mutex);
	while (state == THREAD_STOPPING)
		mutex_wait(&mutex, &is_done);
	if (state == THREAD_ABSENT)
		return;
	state = THREAD_STOPPING;
	pthread_cond_signal(&has_task);
	mutex_unlock(&mutex);
	pthread_join(thread, NULL);
	mutex_lock(&mutex);
	state = THREAD_ABSENT;
	pthread_cond_broadcast(&is_done);
}

static void
unlock_tasks(void)
{
	mutex_unlock(&mutex);
}

static void
add_fork_handlers(void)
{
	pthread_atfork(lock_without_thread, unlock_tasks, unlock_tasks);
}

/*
 * A child would otherwise wait for a thread that only its parent has.  This is
 * no constructor, since tests/simulation forks before it can lock a mutex.
 */
static void
stop_before_forks(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, add_fork_handlers);
}

/* It must not take the signals that other threads wait for. */
static void
start_thread(void)
{
	sigset_t all, before;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&thread, NULL, run_tasks, NULL) == 0)
		state = THREAD_READY;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

bool
background_task_start(struct background_task *task)
{
	bool is_taken;

	stop_before_forks();
	mutex_lock(&mutex);
	if (state == THREAD_ABSENT)
		start_thread();
	is_taken = state == THREAD_READY && queued == NULL && running == NULL;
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

void
background_task_stop_thread(void)
{
	stop_before_forks();
	lock_without_thread();
	unlock_tasks();
}
