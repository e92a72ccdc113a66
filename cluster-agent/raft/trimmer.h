/*
 * trimmer - the thread that removes the entries that no member needs any more.
 */
#ifndef CLUSTER_AGENT_RAFT_TRIMMER_H
#define CLUSTER_AGENT_RAFT_TRIMMER_H

#include <stdint.h>

#include "lib/thread_loop.h"

struct trimmer {
	struct cluster_node *node; /* which has a consensus */
	struct env *env;
	_Atomic uint64_t needed; /* the first entry that a member may lack */
	_Atomic uint64_t needed_nearby; /* the same, of those not away */
	_Atomic uint64_t caught_up;     /* `needed`, or 0 while a member lags */
	struct loop loop;
};

/* The body of that loop, whose arg is the struct trimmer. */
void *trimmer_run(void *trimmer);

#endif
