/*
 * members - the nodes of the cluster, as this node's agent knows them.
 *
 * Members come and go while the node runs, so rill.json may name other nodes
 * than the cluster has.
 */
#ifndef FCGI_SERVICE_MEMBERS_H
#define FCGI_SERVICE_MEMBERS_H

#include <jansson.h>
#include <stddef.h>

#include "lib/config/cluster.h"
#include "lib/config/text.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/process/role.h"

struct control_call;
struct request;

/* Where clients of the TCP protocol reach a node; a port of 0: they do not. */
struct member_tcp {
	struct slice host;
	int64_t port, secure_port;
};

enum member_state {
	MEMBER_UNKNOWN, /* it does not serve, as far as is known */
	MEMBER_MASTER,
	MEMBER_REPLICA,
	MEMBER_READ_ONLY /* a replica that does not vote */
};

struct member {
	struct slice listen; /* HOST:PORT; empty: the node is alone */
	struct slice url;    /* what clients call it; empty: not known */
	struct member_tcp tcp;
	enum member_state state;
	bool is_alive;
	int64_t seen;     /* when that was known, in ticks */
	int64_t position; /* of its last event, -1: none, or not known */
	int64_t skipped;  /* positions without events; only in a cluster */
	int64_t priority;
	int64_t term;      /* of Raft; 0: it is alone, or that is not known */
	int64_t silent_ms; /* if never heard, since this worker started */
};

/* The parts of a well-formed host[:port], or of a URL. */
struct host_port {
	struct slice host; /* without brackets */
	int64_t port;
};
struct host_port host_port_parse(struct slice, int64_t default_port);
struct host_port host_port_of_url(struct slice url);

/* That of its url; of a member without one, the host of listen and port 0. */
struct host_port host_port_of_member(const struct member *);

/* Those that rill.json names, the cluster's members, and this node. */
#define MEMBERS_MAX (3 * CONF_MAX_NODES)

/*
 * The nodes of the configuration in its order, then the other members; a node
 * that is alone is the only one.  *n gets how many they are.  Their texts are
 * in the request's page.  ERR_NO_MEMORY.
 */
enum err members_find(
    const struct request *, struct member members[MEMBERS_MAX], size_t *n);

/*
 * The same without those that have been dead for "gossip_expiry_seconds".
 * While there is no master all stay, since this node may be the one cut off.
 */
enum err members_in_gossip(
    const struct request *, struct member members[MEMBERS_MAX], size_t *n);

/*
 * Where a gRPC client reaches the node of this url: at the port by which it
 * came here, if the nodes' urls have the same port, since they will have the
 * same ports for gRPC as well.  One that is alone is reached as it just was.
 * With "strict_url", it is always the host and port of the url.
 */
struct host_port members_endpoint(const struct request *, struct slice url);

/*
 * The same for a client of the TCP protocol; host is a buffer for that text.
 * The agent is asked about a node that rill.json does not name.
 */
struct member_tcp members_tcp(
    const struct request *, struct slice url, char host[CONF_TEXT_MAX + 1]);

/*
 * Fail with ERR_CONFLICT unless every member runs this release or a later one.
 * action is as in store/process/release_check.h.
 */
bool members_check_release(struct request *, enum release, const char *action);

/* As control_ask(), with the call's timeout; frees the request. */
enum err members_ask(
    const struct request *, struct control_call *, json_t *request);

#endif
