#include "config.h"

#include <stdio.h>

#include "cluster-agent/continuous_backup/task.h"
#include "lib/backoff.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"

#define FIRST_RETRY_MS  100
#define MAX_RETRY_MS    51200
#define BUSY_RETRY_MS   3200 /* for commits, if the bucket may soon be back */
#define LOGGED_FAILURE  2
#define LOG_AGAIN_EVERY 200

static const char *const titles[BACKUP_TASKS] = {
    [BACKUP_SHIP] = "shipping commits",
    [BACKUP_WATCH] = "reading the catalog",
    [BACKUP_SYNC] = "updating the catalog",
    [BACKUP_REPAIR] = "replacing a damaged segment",
    [BACKUP_UPLOAD] = "uploading a segment",
    [BACKUP_SNAPSHOT] = "taking a snapshot",
    [BACKUP_SCRUB] = "checking and mending the backup",
    [BACKUP_OFFLOAD] = "offloading or recalling a segment",
    [BACKUP_INHERIT] = "erasing what the former main line had erased",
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

struct standing
backup_task_standing(struct continuous_backup *b)
{
	struct standing standing;

	mutex_lock(&b->mutex);
	standing = b->standing;
	mutex_unlock(&b->mutex);
	return standing;
}

struct claimant
backup_task_claimant(
    struct continuous_backup *b, const struct backup_state *state)
{
	return (struct claimant){.ids = &b->ids,
	    .state = state,
	    .url = b->conf->url,
	    .is_member = b->node.cluster != NULL,
	    .has_held = b->held_timeline == state->timeline};
}

/* If the file cannot be written, it only has more ids than it needs. */
void
backup_task_note_held(struct continuous_backup *b, uint64_t timeline)
{
	struct run_ids confirmed = b->ids;

	b->held_timeline = timeline;
	if (timeline == 0 || atomic_exchange(&b->has_confirmed, true))
		return;
	run_ids_confirm(&confirmed, b->conf->backup_url);
	run_ids_write(&confirmed, b->conf->data);
}

void
backup_task_count_restart(struct continuous_backup *b)
{
	mutex_lock(&b->mutex);
	b->status.restarts++;
	mutex_unlock(&b->mutex);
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
