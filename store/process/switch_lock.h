/*
 * switch_lock - who on a node works on its switch: the service, or a command.
 *
 * A command first says that it wants the lock, at which the service ends, and
 * the agent starts none.  Closing the descriptor ends both the wish and the
 * lock, and so does the end of the process.
 */
#ifndef STORE_PROCESS_SWITCH_LOCK_H
#define STORE_PROCESS_SWITCH_LOCK_H

#include <stdbool.h>

#include "lib/err.h"

/* A descriptor for the others.  -1: errno says why. */
int switch_lock_open(const char *data);

/* Neither waits.  ERR_BUSY: somebody else has it.  ERR_IO: errno says why. */
enum err switch_lock_want(int fd);
enum err switch_lock_try(int fd);

/* Whether a command wants or has it. */
bool switch_lock_is_wanted(int fd);

#endif
