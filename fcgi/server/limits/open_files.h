/*
 * open_files - how a worker divides its open files among waiting requests.
 *
 * A request that waits without a thread still has a connection.  If the limit
 * of open files is too low for all that the settings allow, each use gets a
 * quota, so that none can lock out another.
 */
#ifndef FCGI_SERVER_LIMITS_OPEN_FILES_H
#define FCGI_SERVER_LIMITS_OPEN_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/server/waiting/waiting.h"

struct conf;

#define FILE_LIMIT_HINT "ulimit -Hn, or LimitNOFILE for systemd"

/* Both count requests or connections. */
struct file_quota {
	unsigned int wanted, granted;
};

struct open_files {
	uint64_t max_files;
	struct file_quota idle;   /* see connections.h */
	struct file_quota queued; /* see queue.h */
	/* See struct suspension_rules. */
	struct file_quota slots[WAIT_KINDS], reserves[WAIT_KINDS];
};

/* Logs a warning for each limit of the manual that max_files lowers. */
void open_files_init(
    struct open_files *, const struct conf *, uint64_t max_files);

static inline bool
file_quota_is_reduced(struct file_quota s)
{
	return s.granted < s.wanted;
}

#endif
