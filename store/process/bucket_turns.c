#include "config.h"

#include <stdatomic.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "lib/clock.h"
#include "lib/mutex.h"
#include "store/bdb/segments/chunk_cache.h"
#include "store/process/bucket_turns.h"

struct sleeper {
	TAILQ_ENTRY(sleeper) in_line;
	pthread_cond_t called;
	bool has_turn;
};

static struct mutex mutex = {.lock = PTHREAD_MUTEX_INITIALIZER};
TAILQ_HEAD(sleepers, sleeper);
static struct sleepers line = TAILQ_HEAD_INITIALIZER(line);
static atomic_uint threads; /* changed under the mutex */
static _Atomic int64_t progress_ms;

static bool
wait_in_line(void)
{
	const int64_t came_ms = clock_mono_ms();
	struct sleeper self = {.has_turn = false};
	int64_t until_ms;

	assert(mutex_is_held(&mutex));
	clock_cond_init(&self.called);
	TAILQ_INSERT_TAIL(&line, &self, in_line);
	while (!self.has_turn &&
	       (until_ms = MAX(came_ms, progress_ms) + CHUNK_CACHE_TIMEOUT_MS) >
		   clock_mono_ms())
		mutex_wait_until(&mutex, &self.called, until_ms);
	if (!self.has_turn)
		TAILQ_REMOVE(&line, &self, in_line);
	pthread_cond_destroy(&self.called);
	return self.has_turn;
}

bool
bucket_turns_take(void)
{
	bool has_turn;

	mutex_lock(&mutex);
	threads++;
	has_turn = threads <= BUCKET_TURNS ||
		   (threads <= BUCKET_TURNS_MAX_THREADS && wait_in_line());
	if (!has_turn)
		threads--;
	mutex_unlock(&mutex);
	return has_turn;
}

void
bucket_turns_give(void)
{
	struct sleeper *next;

	mutex_lock(&mutex);
	assert(threads > 0);
	threads--;
	if ((next = TAILQ_FIRST(&line)) != NULL) {
		TAILQ_REMOVE(&line, next, in_line);
		next->has_turn = true;
		pthread_cond_signal(&next->called);
	}
	mutex_unlock(&mutex);
}

void
bucket_turns_note_progress(void)
{
	progress_ms = clock_mono_ms();
}

unsigned int
bucket_turns_count(void)
{
	return threads;
}
