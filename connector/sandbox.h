/*
 * sandbox - the Node.js process that runs sandbox.mjs.
 *
 * Its flags and limits are the projector's: projector/engine/sandbox.json.
 */
#ifndef CONNECTOR_SANDBOX_H
#define CONNECTOR_SANDBOX_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* The exit status of a Node.js that does not know one of its flags. */
#define SANDBOX_BAD_FLAG 9

/*
 * Start it with a socket as its input and output.  The flag for permissions has
 * had several names, so after SANDBOX_BAD_FLAG, count the attempt up and call
 * again; the last attempt has no such flag, for Node.js before 20.  Without
 * Node.js, it exits with SPAWN_FAILED.  -1: errno says why.
 */
pid_t sandbox_start(int socket, size_t attempt);
bool sandbox_is_last_attempt(size_t attempt);

/*
 * Once it has started up, take away files, processes and most memory.  Sets
 * errno.
 */
bool sandbox_confine(pid_t);

#endif
