/*
 * snapshot - how the node does at a moment, for /stats and /metrics.
 *
 * Numbers only: nothing in it names a stream, a user or a file.
 */
#ifndef FCGI_SERVICE_STATS_SNAPSHOT_H
#define FCGI_SERVICE_STATS_SNAPSHOT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "fcgi/service/stats/procfs.h"
#include "store/process/role.h"
#include "store/process/stats/tally.h"
#include "store/process/stats/usage.h"

struct server;

/*
 * A worker measures these when asked, but at most once a second.  Rates are
 * averages since its previous measurement.
 */
struct snapshot_sampled {
	double cpu; /* of the node's processes, in percent of one processor */
	double machine_cpu; /* in percent of all processors */
	double appends_per_s, waits_per_s;
	double seconds;                  /* since then */
	uint64_t tcp_received, tcp_sent; /* bytes in that time */
	double writer_busy;              /* percent of the time */
	uint64_t http_connections, tcp_connections;
};

/* Empty unless a trusted gateway in this network namespace has answered. */
struct gateway_metrics {
	char text[8192]; /* in the format of Prometheus */

	/* Bytes of the TCP protocol. */
	uint64_t received, sent, unanswered, unsent;
};

struct snapshot {
	struct tally_sums sums;
	struct tally_living living;
	struct usage usage;
	bool is_open; /* else usage and position are not known */
	struct role_view role;
	uint64_t end;                      /* the next event's position */
	struct procfs_processes processes; /* the agent and the workers */
	struct procfs_machine machine;
	struct gateway_metrics gateway;
	struct snapshot_sampled sampled;

	/* Of the process that answers. */
	pid_t pid;
	int64_t started; /* ticks since 1970 */
};

void snapshot_take(struct snapshot *, struct server *);

#endif
