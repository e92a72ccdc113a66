/*
 * unix_socket - Unix stream sockets.
 *
 * A socket is named by a folder and a name in it, and then the folder's path
 * may have any length.  With a NULL folder, the name is a path of at most
 * UNIX_SOCKET_MAX_PATH bytes.  Descriptors are the caller's, and close on exec;
 * a negative result is minus the errno.
 */
#ifndef LIB_NET_UNIX_SOCKET_H
#define LIB_NET_UNIX_SOCKET_H

#include <stdbool.h>

#include "lib/slice.h"

#define UNIX_SOCKET_MAX_PATH 107

/* As a folder: the name is in Linux's abstract namespace. */
extern const char unix_socket_abstract[];

/* In place of a timeout. */
enum { UNIX_SOCKET_NONBLOCKING = -1, UNIX_SOCKET_NO_TIMEOUT };

/*
 * The timeout also applies to each later send and receive.  ENOENT and
 * ECONNREFUSED: nobody listens.  EAGAIN: the listener's backlog is full.
 */
int unix_socket_connect(const char *folder, const char *name, int timeout_s);

/*
 * Connect to a path without blocking, from a socket whose own name begins with
 * the label.  The kernel tells the listener that name, so bytes that a program
 * only relays cannot claim a label.  Errors as above.
 */
int unix_socket_connect_as(const char *label, const char *path);

/* Whether the other end has connected with this label. */
bool unix_socket_peer_is(int fd, const char *label);

/*
 * A socket in a folder replaces whatever has its name, and only this user may
 * open it.  flags: 0 or SOCK_NONBLOCK.
 */
int unix_socket_listen(const char *folder, const char *name, int flags);

/* Send all bytes.  False: the peer is gone, or the timeout has passed. */
bool unix_socket_send(int fd, struct slice);

/* Send one byte, with a copy of a descriptor.  False: as above. */
bool unix_socket_send_fd(int fd, char byte, int passed);

/* Receive one byte, and return the descriptor that came with it, or -1. */
int unix_socket_receive_fd(int fd);

/*
 * An abstract name that belongs to the socket at path, however a process
 * reaches its folder.  False: there is no such folder.
 */
bool unix_socket_companion(char name[UNIX_SOCKET_MAX_PATH], const char *path);

#endif
