#include "config.h"

#include <assert.h>
#include <pthread.h>
#include <signal.h>

#include "lib/background_task.h"
#include "lib/mutex.h"
#include "lib/thread.h"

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
	if (thread_create(&thread, "task", run_tasks, NULL) == 0)
		state = THREAD_READY;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

bool
background_task_offer(struct background_task *task)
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

static void *
run_submitted(void *arg)
{
	const struct background_task *task = arg;

	task->run(task->arg);
	return NULL;
}

bool
background_task_try_submit(struct background_task *task, const char *name)
{
	assert(!task->has_thread);
	task->has_thread =
	    thread_create(&task->thread, name, run_submitted, task) == 0;
	return task->has_thread;
}

void
background_task_submit(struct background_task *task, const char *name)
{
	if (!background_task_try_submit(task, name))
		task->run(task->arg);
}

void
background_task_wait(struct background_task *task)
{
	bool is_left;

	if (task->has_thread) {
		pthread_join(task->thread, NULL);
		task->has_thread = false;
		return;
	}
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
