/*
 * task - what the jobs of continuous.h share, and how they retry.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_TASK_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_TASK_H

#include <stdatomic.h>

#include "cluster-agent/continuous_backup/continuous.h"
#include "lib/mutex.h"
#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/watch.h"
#include "store/process/stats/backup_status.h"

#define BACKUP_TOPIC "backup"

/* Each fails and backs off by itself.  The first one's failure is shown. */
enum backup_task {
	BACKUP_SHIP,
	BACKUP_WATCH,
	BACKUP_SYNC,
	BACKUP_REPAIR,
	BACKUP_UPLOAD,
	BACKUP_SNAPSHOT,
	BACKUP_SCRUB,
	BACKUP_OFFLOAD,
	BACKUP_INHERIT,
	BACKUP_PURGE_NODE,
	BACKUP_PURGE,
	BACKUP_SWEEP,
	BACKUP_TASKS
};

/* All zero while the task succeeds. */
struct backup_failure {
	enum err error;
	unsigned int count;
	int64_t first, last; /* in ticks */
	int64_t retry_ms;
	char why[BUCKET_WHY_SIZE];
};

/* What the comparison of the bucket with its catalog has found. */
struct backup_verdict {
	uint64_t timeline; /* that was compared; 0: none yet */
	bool is_unsafe;    /* the store, as it is now, cannot be restored */
	char loss[BUCKET_WHY_SIZE]; /* what this node cannot mend; or empty */
};

struct continuous_backup {
	const struct conf *conf;
	struct backup_services node;
	struct repository shipping, uploading; /* each of its thread */
	struct fetcher *fetcher;
	bool had_journal;
	struct run_ids ids;
	int64_t watch_ms;               /* the period of watch.h */
	_Atomic uint64_t held_timeline; /* on which this run has a hold */
	atomic_bool has_confirmed;      /* the catalog has had this run's id */
	atomic_bool must_sync;          /* the standing has changed */
	/* With any of these, the shipper must not wait. */
	atomic_bool awaits_batch, is_purging, is_journal_filling;
	atomic_uint finished_jobs; /* of the two that call the bucket */
	_Atomic int64_t stop_ms;   /* when it was told to stop; 0: it was not */
	atomic_bool must_attach;   /* the catalog has lost the timeline */
	_Atomic int64_t purge_wanted, purged; /* requests: this node's part */

	struct mutex mutex; /* guards the rest */
	struct batch
	    head; /* the newest; its number is 0 unless this node ships */
	int64_t caught_up;      /* all that was committed by then is shipped */
	uint64_t shipped_bytes; /* since the last snapshot, uncompressed */
	uint64_t snapshot_timeline, snapshot_sequence; /* of the newest one */
	uint64_t snapshot_revision; /* of the catalog that says so */
	struct backup_status status;
	struct standing standing; /* all zero unless this node is master */
	char purge_wait[BUCKET_WHY_SIZE]; /* for what it waits; or empty */
	struct backup_verdict verdict;
	struct backup_failure failures[BACKUP_TASKS];
};

struct batch backup_task_head(struct continuous_backup *);

struct standing backup_task_standing(struct continuous_backup *);

/* This node.  It borrows the state. */
struct claimant backup_task_claimant(
    struct continuous_backup *, const struct backup_state *);

/* The catalog has this run's hold on that timeline; 0: it has none. */
void backup_task_note_held(struct continuous_backup *, uint64_t timeline);

/* A gap or a fork makes the backup start anew. */
void backup_task_count_restart(struct continuous_backup *);

/* False while it backs off. */
bool backup_task_is_due(struct continuous_backup *, enum backup_task);

/* Record an outcome.  A failure that repeats is logged, and so is its end. */
void backup_task_conclude(
    struct continuous_backup *, enum backup_task, enum err, const char *why);

#endif
