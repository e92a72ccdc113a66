/*
 * snapshot - how the node does at a moment, for /stats and /metrics.
 *
 * Numbers only: nothing in it names a stream, a user or a file.
 */
#ifndef FCGI_SERVICE_SNAPSHOT_H
#define FCGI_SERVICE_SNAPSHOT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "store/node/role.h"
#include "store/node/tally.h"
#include "store/node/usage.h"

struct server;

/* Of all consumer groups. */
struct group_sums {
	uint64_t n;
	uint64_t most_behind; /* messages that one has yet to hand out */
	uint64_t out, waiting, parked;
	uint64_t delivered, answered;
};

struct snapshot {
	struct tally_sums sums;
	struct tally_living living;
	struct usage usage;
	bool is_open; /* else usage and position are not known */
	struct role_view role;
	uint64_t end; /* the next event's position */
	struct group_sums groups;

	/* Of all the node's processes that may be looked at. */
	uint64_t resident_bytes;
	uint64_t threads;
	uint64_t open_files;

	/* Of the process that answers, and of the machine. */
	pid_t pid;
	int64_t started; /* ticks since 1970 */
	uint64_t free_memory_bytes;
	double load[3];
};

void snapshot_take(struct snapshot *, struct server *);

#endif
