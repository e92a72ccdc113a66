/*
 * run_lock - one node at a time in a data folder.
 *
 * All of a node's processes inherit the lock, so it is held until the last has
 * exited.  Its file has the pid of the rill that took it.
 */
#ifndef LAUNCHER_RUN_LOCK_H
#define LAUNCHER_RUN_LOCK_H

#include <stdbool.h>

/*
 * Take the lock in this folder for good, and end what a killed rill has left
 * running.  False: another node has it.
 */
bool run_lock_take(const char *folder);

/* Whether a node has had the lock, and nobody has it now. */
bool run_lock_is_abandoned(const char *folder);

#endif
