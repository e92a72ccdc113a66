/*
 * transport - TCP connections between agents.
 *
 * A connection begins with TLS, if the cluster has a secret or certificates,
 * and then with FRAME_HELLO in both directions.  Nothing else is read from a
 * connection before that has succeeded.  Deadlines are in clock_mono_ms().
 */
#ifndef CLUSTER_AGENT_TRANSPORT_TRANSPORT_H
#define CLUSTER_AGENT_TRANSPORT_TRANSPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

#include "lib/err.h"
#include "store/process/ipc/channel.h"

#define TRANSPORT_TEXT_SIZE 80 /* of a numeric HOST:PORT */

/* Enough for the three round trips of a handshake, on any link. */
#define TRANSPORT_DIAL_MS 5000

struct tls;

struct peer_address {
	struct sockaddr_storage socket;
	socklen_t len;
};

/*
 * Look up HOST:PORT, and return how many addresses were stored, at most max.
 * Only with may_block are names looked up, which can take many seconds.
 */
size_t transport_resolve(
    const char *text, struct peer_address *, size_t max, bool may_block);

void transport_print(
    char out[TRANSPORT_TEXT_SIZE], const struct peer_address *);

/*
 * Connect to an agent; tls may be NULL.  ERR_UNAVAILABLE: nobody answers.
 * ERR_DENIED: what answers hangs up, or is not a node of this cluster, which
 * is logged.  While the address is silent, is_wanted is asked whether to go on;
 * it may be NULL.
 */
struct dial {
	struct peer_address to;
	struct tls *tls;
	int64_t deadline;
	bool (*is_wanted)(const struct dial *);
	void *arg;
};
enum err transport_dial(struct channel *, const struct dial *);

/* Serves one connection in a thread of its own, and need not close it. */
typedef void transport_serve_f(void *arg, struct channel *);

struct listener {
	struct tls *tls; /* or NULL */
	transport_serve_f *serve;
	void *arg;
};

/*
 * Accept connections until the process ends: of other agents at HOST:PORT, or
 * of this node's processes at the socket of agent_link.h.  ERR_IO: logged.
 */
enum err transport_listen(struct listener, const char *address);
enum err transport_listen_locally(struct listener, const char *dir);

/* Start a thread that nobody joins.  False: there is none to be had. */
bool transport_spawn(const char *name, void *(*run)(void *), void *arg);

#endif
