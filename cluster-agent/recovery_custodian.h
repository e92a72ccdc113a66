/*
 * recovery_custodian - the agent's work: recover the environment, let the
 * workers in, watch over them, and begin anew when one dies.
 *
 * Runs in a process of its own below the supervisor, so that beginning anew
 * means a fresh process.  When a process has died inside, this one unlocks
 * "ready" (see custody.h), panics the environment and ends.  Its successor
 * waits until everybody is out, or ends them, recovers the environment and
 * locks "ready" again.
 */
#ifndef CLUSTER_AGENT_RECOVERY_CUSTODIAN_H
#define CLUSTER_AGENT_RECOVERY_CUSTODIAN_H

struct conf;
struct start_memory;

/*
 * Look after the store until SIGTERM or SIGINT, both of which the caller has
 * blocked.  Returns an exit status: 0 after a stop; EX_TEMPFAIL when the
 * environment needs recovery, to be started again at once; EX_UNAVAILABLE
 * when it could not be recovered or opened, to be tried again later;
 * EX_CONFIG when the "cluster" section cannot be used, as the log says.
 *
 * After all but 0 its threads may still run, and use the conf: the caller ends
 * the process, with _exit(2).
 */
int custodian_run(const struct conf *, struct start_memory *);

#endif
