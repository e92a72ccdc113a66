/*
 * continuous - the agent's continuous backup to "backup_url".
 *
 * Three jobs do the work, so that none waits for another's transfers.  One
 * ships commits (shipper.h).  One moves segments and snapshots (uploader.h).
 * One never calls the bucket: it bounds the journal, and writes the status.
 *
 * Without that setting the handle is NULL, which every function accepts.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_CONTINUOUS_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_CONTINUOUS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

#define BACKUP_POLL_MS 100
#define BACKUP_STOP_MS 5000 /* for a job that calls the bucket */

struct background_job;
struct cluster;
struct conf;
struct continuous_backup;
struct env;
struct json_t; /* jansson's */
struct keeper;
struct problems;
struct role;
struct store;

/*
 * Before the store is opened: make or remove the journal, and serve offloaded
 * chunks.  *out is never freed.  Errors are logged.  ERR_INVALID: the URL or
 * the key is unusable.  ERR_DISK_FULL, ERR_IO.
 */
enum err continuous_backup_prepare(
    struct continuous_backup **out, const struct conf *, bool was_copied);

/*
 * For a lone node, before anybody else writes.  Without a journal its commits
 * get no numbers, so it leaves a gap.  The errors of txn_run_once().
 */
enum err continuous_backup_mark_gap(struct continuous_backup *, struct env *);

/*
 * Before the jobs start.  All must stay.  The cluster is NULL for a lone node.
 */
struct backup_services {
	struct env *env;
	struct store *store;
	struct keeper *keeper;
	struct role *role;
	struct cluster *cluster;
	atomic_bool *is_kept; /* see struct start_memory */
};
void continuous_backup_attach(
    struct continuous_backup *, const struct backup_services *);

/* For the jobs, whose argument is the backup. */
enum err continuous_backup_status_step(struct background_job *);

/* The shipper then has a few seconds for what is left. */
void continuous_backup_interrupt(void *backup);

/* Once the jobs are stopped: log it if one of them hangs. */
void continuous_backup_detach(struct continuous_backup *);

/* Add the problems of a backup that is failing, or late. */
void continuous_backup_report_problems(
    struct continuous_backup *, struct problems *);

/*
 * The last step of this node's part in a purge: ship and drop the journal,
 * empty the cache, and release replaced segments.  It never waits; true: that
 * is done.
 */
bool continuous_backup_purge(struct continuous_backup *, int64_t request);

/* Before the start: this node did its part for that request earlier. */
void continuous_backup_note_purged(struct continuous_backup *, int64_t request);

/*
 * Why the backup has failed after a time, in ticks, in a way that waiting does
 * not seem to mend.  A string for the caller to drop, or NULL.
 */
struct json_t *continuous_backup_obstacle(
    struct continuous_backup *, int64_t since);

/*
 * The same for a replica's own part of a purge, of which the master knows
 * nothing.  False: there is none, and why is left alone.
 */
bool continuous_backup_replica_obstacle(
    struct continuous_backup *, char *why, size_t size);

/*
 * What its purge waits for, if that comes by itself within about a minute.  A
 * string for the caller to drop, or NULL.
 */
struct json_t *continuous_backup_purge_wait(struct continuous_backup *);

/*
 * On the master: have the store forget where its backup is, so that it may go
 * without one, or begin a new one there.  ERR_NO_EVENT: it remembers none.  The
 * errors of txn_run_once().
 */
enum err continuous_backup_give_up(struct env *);

/* "continuous" of GET /admin/backup, for the caller to drop; or NULL. */
struct json_t *continuous_backup_report(struct continuous_backup *);

#endif
