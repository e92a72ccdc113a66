/*
 * shipper - the job that ships the master's journal, every
 * "backup_interval_s".
 *
 * It *attaches* first: it finds or begins the store's timeline (lookout.h), and
 * reads the newest batch.  If the journal lacks the next commit, it begins a
 * new chain. If the store lacks a commit that was shipped, it is an older copy
 * that has diverged, and gets a timeline of its own.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_SHIPPER_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_SHIPPER_H

#include "lib/err.h"

struct background_job;

/* The job's argument is the struct continuous_backup. */
enum err shipper_step(struct background_job *);
void shipper_finish(struct background_job *);

#endif
