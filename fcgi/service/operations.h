/*
 * operations - what members of $admins and $ops have the node's agent do.
 */
#ifndef FCGI_SERVICE_OPERATIONS_H
#define FCGI_SERVICE_OPERATIONS_H

#include <stdbool.h>
#include <stdint.h>

struct request;

/* How long the agent may take to answer. */
#define OPERATING_PATIENCE_MS 5000

/* False: who asks is neither, and the reply says so. */
bool operating_may(struct request *);

/* The agent refused, for this reason: the log and the reply say so. */
void operating_refuse(struct request *, const char *why);

/*
 * Have what is hidden removed for good.  *pass is the number of the pass that
 * begins, or 0: one is under way already, which is as good.  False: the reply
 * says why not.
 */
bool operating_scavenge(struct request *, int64_t *pass);

/*
 * For who may: have the node hand over the master role, or set its priority.
 * As in KurrentDB, it succeeds where there is nothing to do: a replica does not
 * resign, and a node that is alone stays master.  False: the reply says why
 * not.
 */
bool operating_resign(struct request *);
bool operating_set_priority(struct request *, int32_t priority);

#endif
