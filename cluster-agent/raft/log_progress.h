/*
 * log_progress - how far the Raft log was flushed and committed, in the file
 * DATA/raft/progress.
 *
 *   checksum 4 | flushed 8 | commit 8
 *
 * Each record says that of the ones before it.  This file says it of the last,
 * and so shows that a log has lost its end.  It may lag or be missing, but must
 * never be ahead: remove it before entries are removed from the log's end.
 */
#ifndef CLUSTER_AGENT_RAFT_LOG_PROGRESS_H
#define CLUSTER_AGENT_RAFT_LOG_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct log_progress {
	uint64_t flushed, commit; /* indexes */
};

/* All zero if the file is missing or damaged. */
struct log_progress log_progress_read(const char *folder);

/* These return 0 or an errno.  Removing waits for the disk. */
int log_progress_write(const char *folder, struct log_progress, bool flushes);
int log_progress_remove(const char *folder);

#endif
