/*
 * checkpoint_keeper - writes checkpoints, removes old log files and makes new
 * ones.
 *
 * The work is done by threads of its own: a checkpoint may take seconds, and
 * the agent must notice meanwhile if a process dies.
 */
#ifndef STORE_MAINTENANCE_CHECKPOINT_KEEPER_H
#define STORE_MAINTENANCE_CHECKPOINT_KEEPER_H

#include <stdint.h>

#include "lib/err.h"

struct env;
struct keeper;

/* Start the threads.  backup_bytes of log are kept for incremental backups. */
struct keeper *keeper_start(struct env *, uint64_t backup_bytes);

/*
 * Keep all log files until each hold is released.  If the disk has no room,
 * they are removed all the same: see env_remove_logs().
 */
void keeper_hold_logs(struct keeper *);
void keeper_release_logs(struct keeper *);

/*
 * As env_renew_log(); the next backup is then a full one.  ERR_TAKEN: the log
 * is held, and nothing was done.
 */
enum err keeper_renew_log(struct keeper *);

/* Write a last checkpoint and end the threads. */
void keeper_stop(struct keeper **);

/*
 * How much log to wait for until the next checkpoint, if the last one waited
 * for kbytes and wrote so many pages; 0: there was none.
 *
 * Recovery goes back to where the last checkpoint began, and reads and writes
 * each page that has changed since.  Where appends change the same pages again
 * and again, rare checkpoints save writes.  Where each changes other pages,
 * they save none, and only make recovery long.
 */
uint32_t keeper_next_kbytes(uint32_t kbytes, uint64_t pages);

#endif
