/*
 * migrated_store - the agent's part in a move from KurrentDB's data folder.
 *
 * See store/process/move_state.h.  On a node that has no part in such a move,
 * these functions do nothing.  They log their errors.
 */
#ifndef CLUSTER_AGENT_JOBS_MIGRATED_STORE_H
#define CLUSTER_AGENT_JOBS_MIGRATED_STORE_H

#include "lib/err.h"
#include "protocol/cluster.pb-c.h"
#include "store/process/move_state.h"

struct conf;
struct env;

/* move_state_set().  ERR_IO. */
enum err migrated_store_flag(const char *dir, enum move_flag, bool is_set);

Pb__NodeStatus__Move migrated_store_stage(const char *dir);

/* Whether a data folder is the staging store of another. */
bool migrated_store_is_staging(const char *dir);

/* Hand the staging store, which is complete, to store_copy_install(). */
enum err migrated_store_adopt(const char *dir);

/*
 * store_copy_install(), which ends a pending move.  A lone node adopts its
 * staging store first.  ERR_INVALID: that is not complete.
 */
enum err migrated_store_install(const struct conf *, bool *is_copy);

/*
 * ERR_INVALID: KurrentDB's log is no longer the one that was moved in, so the
 * store must not be served.  The log says what to do.
 */
enum err migrated_store_check(const struct conf *, struct env *);

/*
 * If the store stands for KurrentDB's log and nothing else, describe that log.
 * The id needs space for a GUID.
 */
enum err migrated_store_describe(
    const char *dir, bool is_pristine, Pb__StoreVersion *);

/* Call this before the node serves. */
enum err migrated_store_finish(const struct conf *);

#endif
