/*
 * open_files - how a worker divides its open files among those who wait.
 *
 * A request that waits without a thread still has a connection.  If the limit
 * of open files is too low for all that the settings allow, each use gets a
 * share, so that none can lock out another.
 */
#ifndef FCGI_SERVER_LIMITS_OPEN_FILES_H
#define FCGI_SERVER_LIMITS_OPEN_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/server/waiting/waiting.h"

struct conf;

#define FILE_LIMIT_HINT "ulimit -Hn, or LimitNOFILE for systemd"

/* Both count requests or connections. */
struct file_share {
	unsigned int wanted, granted;
};

struct file_shares {
	uint64_t max_files;
	struct file_share idle;   /* see connections.h */
	struct file_share queued; /* see queue.h */
	/* See struct parking_rules. */
	struct file_share places[PARKING_KINDS], reserves[PARKING_KINDS];
};

/* Logs a warning for each limit of the manual that max_files lowers. */
void file_shares_init(
    struct file_shares *, const struct conf *, uint64_t max_files);

static inline bool
file_share_is_reduced(struct file_share s)
{
	return s.granted < s.wanted;
}

#endif
