/*
 * checkpoint_keeper - writes checkpoints, removes old log files and makes new
 * ones.
 *
 * The work is done by two background jobs: a checkpoint may take seconds, and
 * the agent must notice meanwhile if a process dies.
 */
#ifndef STORE_MAINTENANCE_CHECKPOINT_KEEPER_H
#define STORE_MAINTENANCE_CHECKPOINT_KEEPER_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

/* Of both jobs: a busy store fills a log file in two seconds. */
#define KEEPER_PERIOD_MS 100

struct background_job;
struct env;
struct keeper;

/* backup_bytes of log are kept for incremental backups. */
struct keeper *keeper_new(struct env *, uint64_t backup_bytes);

/* For the jobs, whose argument is the keeper. */
enum err keeper_checkpoint_step(struct background_job *);
enum err keeper_prepare_step(struct background_job *);

/*
 * Keep all log and segment files until each hold is released.  If the disk has
 * no room, log files are removed all the same: see env_remove_logs().
 */
void keeper_hold_logs(struct keeper *);
void keeper_release_logs(struct keeper *);

/*
 * Call a function while nobody holds the logs, or can begin to, and return its
 * result.  ERR_TAKEN: they are held, and it was not called.
 */
enum err keeper_run_unless_held(
    struct keeper *, enum err (*run)(void *arg), void *arg);

/* As stray_segments_sweep().  ERR_TAKEN: they are held with the log. */
enum err keeper_delete_segments(struct keeper *);

/* Once its jobs are stopped: write a last checkpoint, and free the keeper. */
void keeper_close(struct keeper **);

/* What has happened since the last checkpoint. */
struct keeper_backlog {
	uint64_t log_bytes;
	uint64_t pages;      /* changed; one that was evicted counts again */
	int64_t age_ms;      /* since the checkpoint */
	int64_t idle_ms;     /* since the log last grew */
	uint64_t free_bytes; /* on the disk */
	bool is_cold;        /* the tables have outgrown memory */
};

/*
 * Whether the next one is due.  A page that changes many times between two
 * checkpoints is written once, so under load they are as rare as the bound on
 * recovery time allows.  Otherwise they come early, to free the log.
 */
bool keeper_is_due(const struct keeper_backlog *);

#endif
