/*
 * members - the nodes of the cluster, as this node's agent knows them.
 */
#ifndef FCGI_RESOURCES_MEMBERS_H
#define FCGI_RESOURCES_MEMBERS_H

#include <jansson.h>
#include <stddef.h>

#include "fcgi/formats/gossip.h"
#include "store/base/conf_cluster.h"
#include "store/base/err.h"

struct control_call;
struct request;

/*
 * All nodes, in the order of the configuration; a node that is alone is the
 * only one.  *n gets how many they are.  ERR_NO_MEMORY.
 */
enum err members_find(const struct request *,
    struct gossip_member members[CONF_MAX_NODES], size_t *n);

/*
 * Where a gRPC client reaches the node of this url: at the port by which it
 * came here, if the nodes' urls have the same port, since they will have the
 * same ports for gRPC as well.  One that is alone is reached as it just was.
 */
struct gossip_endpoint members_endpoint(
    const struct request *, struct slice url);

/* The same for a client of the TCP protocol, as rill.json says. */
struct gossip_tcp members_tcp(const struct request *, struct slice url);

/*
 * Ask the agent, see control_ask(), and free the request.  The call has its
 * patience.
 */
enum err members_ask(
    const struct request *, struct control_call *, json_t *request);

#endif
