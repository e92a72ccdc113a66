/*
 * resources - fits a node into its container's limits on memory and tasks.
 *
 * Caches and buffers follow the memory by themselves: see lib/memory_limit.h.
 */
#ifndef LAUNCHER_RESOURCES_H
#define LAUNCHER_RESOURCES_H

#include <stdint.h>

struct plan;

/* Choose the workers' threads.  Dies if a limit is below what the node needs.
 */
void resources_fit(struct plan *);

/* Zeroed at first. */
struct oom_watch {
	int64_t checked_ms;
	uint64_t kills;
};

/* Log it if the kernel has killed a process since the last call. */
void resources_report_kills(struct oom_watch *);

#endif
