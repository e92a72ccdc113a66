/*
 * node_socket - the Unix sockets by which the programs of a node find each
 * other.
 *
 * They are in the data folder, where another container finds them too.  If that
 * cannot hold sockets, they are in a private runtime folder, and the file
 * DATA_SOCKETS has its path.  That folder is named after its user and the data
 * folder's inode, so a copy of the file does not lead to the original's node.
 * projector/worker_requests.mjs follows the file as well.
 *
 * A name is a path from the data folder.  Errors are those of unix_socket.h.
 */
#ifndef LIB_NET_NODE_SOCKET_H
#define LIB_NET_NODE_SOCKET_H

#include <stdbool.h>

#include "lib/net/unix_socket.h"

/* Leaves room for "/worker.socket-NNNNN" in a socket's path. */
#define NODE_SOCKET_MAX_FOLDER 86

/* Try it.  A folder that is only full or closed to this user counts as fit. */
bool node_socket_fits_in(const char *folder);

/*
 * For whoever starts a node, before any of its programs listens: choose where
 * the sockets go.  A runtime folder that is in use stays.  A new one is made in
 * the first that will do of $RUNTIME_DIRECTORY, /run/rill, $TMPDIR, /tmp and
 * /dev/shm.  Returns 0 or an errno; NODE_SOCKET_NOWHERE explains the latter.
 */
int node_socket_place(const char *data);

#define NODE_SOCKET_NOWHERE                                                  \
	"%s cannot hold Unix sockets, and no folder can be set up for them " \
	"(%s); mount a tmpfs at /tmp, or set TMPDIR"

/* The runtime folder, for the caller to free.  NULL: there is none in reach. */
char *node_socket_runtime_folder(const char *data);

/* Whether the last node chose a runtime folder that this process cannot see. */
bool node_socket_is_out_of_reach(const char *data);

int node_socket_listen(const char *data, const char *name, int flags);
int node_socket_connect(const char *data, const char *name, int timeout_s);
void node_socket_remove(const char *data, const char *name);

#endif
