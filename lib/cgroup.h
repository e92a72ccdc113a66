/*
 * cgroup - the limits of a container or a systemd unit, in version 1 or 2.
 */
#ifndef LIB_CGROUP_H
#define LIB_CGROUP_H

#include <stdint.h>

#define CGROUP_UNLIMITED UINT64_MAX

enum cgroup_value {
	CGROUP_MEMORY, /* bytes */
	CGROUP_TASKS,  /* processes and threads */
	CGROUP_CPUS,   /* its quota, rounded up */

	/* These are no limits, and are those of this process's own group. */
	CGROUP_OOM_KILLS, /* so far */
	CGROUP_ANONYMOUS, /* bytes of private memory */
	CGROUP_SHARED     /* bytes of shared memory and of tmpfs */
};

/*
 * A limit is the least from this process's group up to the top.  proc and sys
 * are below root, which is "" outside of tests.  CGROUP_UNLIMITED: there is
 * none, or it cannot be read.
 */
uint64_t cgroup_read(const char *root, enum cgroup_value);

/* How many processors this process can keep busy; at least 1. */
unsigned int cgroup_processors(void);

#endif
