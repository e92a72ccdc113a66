/*
 * log_fence - keeps a machine that has lost its lease away from the store.
 *
 * It may wake with a write to the log under way, which no check can stop.  So
 * its successor replaces the last log file by a copy, and that write goes to a
 * file without a name.  It is not acknowledged: env_io.c confirms the lease
 * after each flush.
 */
#ifndef STORE_BDB_LOG_FENCE_H
#define STORE_BDB_LOG_FENCE_H

/*
 * Before a recovery: make that copy, if the lease was taken from a machine that
 * had not released it.  A failure, as on a full disk, is only logged.  Returns
 * 0, or the errno of a flush after which the log must not be written.
 */
int log_fence_raise(const char *dir);

/*
 * Where there is a lease, have the library check it before the changes that
 * env_io.c does not see.  Returns 0, or the library's error.
 */
int log_fence_guard_library(void);

#endif
