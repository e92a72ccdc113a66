/*
 * consumer_locks - which consumers are still connected to this node.
 *
 * For each, its worker locks one byte of the empty file consumers.lock in the
 * data folder.  The byte's offset is random, and is the consumer's token.  The
 * kernel releases the lock however the worker dies.
 */
#ifndef STORE_PROCESS_CONSUMER_LOCKS_H
#define STORE_PROCESS_CONSUMER_LOCKS_H

#include <stdbool.h>
#include <stdint.h>

/* The file, the caller's to close.  -1: errno says why. */
int consumer_locks_open(const char *dir);

/* Returns a new token.  0: errno says why there is none. */
int64_t consumer_locks_acquire(int fd);
void consumer_locks_release(int fd, int64_t token);

/* Whether a token is certainly free.  Not for an fd that acquires tokens. */
bool consumer_locks_is_free(int fd, int64_t token);

#endif
