/*
 * lone_start - a lone node's wait at start_gate.h.
 *
 * The agent's services need a store that serves.  So meanwhile the control
 * socket only lists problems, and takes a person's choice.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_LONE_START_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_LONE_START_H

#include "lib/err.h"

struct conf;
struct env;
struct start_gate;

/*
 * For both, the caller has blocked SIGTERM and SIGINT.  ERR_UNAVAILABLE: one of
 * them asks to stop.  ERR_INVALID: logged, and the agent must not go on.
 * ERR_IO: logged.
 */

/* Before store_copy_install(): restore the backup if there is no store. */
enum err lone_start_fill(struct start_gate *, const struct conf *);

/*
 * Wait until the recovered store may serve.  ERR_TAKEN: a restored one replaces
 * it when the agent restarts.  Also the errors of txn_run_once().
 */
enum err lone_start_await(
    struct start_gate *, const struct conf *, struct env *);

#endif
