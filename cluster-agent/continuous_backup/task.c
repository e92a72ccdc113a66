#include "config.h"

#include <stdio.h>

#include "cluster-agent/continuous_backup/task.h"
#include "lib/backoff.h"
#include "lib/clock.h"
#include "lib/logging/log.h"

#define FIRST_RETRY_MS  100
#define MAX_RETRY_MS    51200
#define BUSY_RETRY_MS   3200 /* for commits, if the bucket may soon be back */
#define LOGGED_FAILURE  2
#define LOG_AGAIN_EVERY 200

static const char *const titles[BACKUP_TASKS] = {
    [BACKUP_SHIP] = "shipping commits",
    [BACKUP_SYNC] = "updating the catalog",
    [BACKUP_REPAIR] = "replacing a damaged segment",
    [BACKUP_UPLOAD] = "uploading a segment",
    [BACKUP_SNAPSHOT] = "taking a snapshot",
    [BACKUP_OFFLOAD] = "offloading or recalling a segment",
    [BACKUP_PURGE_NODE] = "purging the journal",
    [BACKUP_PURGE] = "purging the backup",
    [BACKUP_SWEEP] = "deleting expired objects",
};

struct batch
backup_task_head(struct continuous_backup *b)
{
	struct batch head;

	mutex_lock(&b->mutex);
	head = b->head;
	mutex_unlock(&b->mutex);
	return head;
}

/* Only the task's own thread changes its failure. */
bool
backup_task_is_due(struct continuous_backup *b, enum backup_task task)
{
	return clock_mono_ms() >= b->failures[task].retry_ms;
}

void
backup_task_conclude(struct continuous_backup *b, enum backup_task task,
    enum err e, const char *why)
{
	const int64_t max_ms =
	    task == BACKUP_SHIP && e == ERR_BUSY ? BUSY_RETRY_MS : MAX_RETRY_MS;
	struct backup_failure f = b->failures[task];

	if (e == ERR_OK && f.count >= LOGGED_FAILURE)
		log_info(BACKUP_TOPIC, "%s no longer fails", titles[task]);
	if (e == ERR_OK) {
		f = (struct backup_failure){0};
	} else {
		f.retry_ms = clock_mono_ms() +
			     backoff_ms(f.count + 1, FIRST_RETRY_MS, max_ms);
		f.last = clock_now_ticks();
		if (f.count++ == 0)
			f.first = f.last;
		if (f.count % LOG_AGAIN_EVERY == LOGGED_FAILURE ||
		    (f.count > LOGGED_FAILURE && e != f.error))
			log_warn(BACKUP_TOPIC, "%s fails, and is retried: %s",
			    titles[task], why);
		f.error = e;
		snprintf(f.why, sizeof(f.why), "%s", why);
	}
	mutex_lock(&b->mutex);
	b->failures[task] = f;
	mutex_unlock(&b->mutex);
}
