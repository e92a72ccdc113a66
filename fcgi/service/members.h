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

#include "fcgi/http/gossip.h"
#include "store/base/conf_cluster.h"
#include "store/base/conf_text.h"
#include "store/base/err.h"

struct control_call;
struct request;

/* Those that rill.json names, the cluster's members, and this node. */
#define MEMBERS_MOST (3 * CONF_MAX_NODES)

/*
 * The nodes of the configuration in its order, then the other members; a node
 * that is alone is the only one.  *n gets how many they are.  Their texts are
 * in the request's page.  ERR_NO_MEMORY.
 */
enum err members_find(const struct request *,
    struct gossip_member members[MEMBERS_MOST], size_t *n);

/*
 * Where a gRPC client reaches the node of this url: at the port by which it
 * came here, if the nodes' urls have the same port, since they will have the
 * same ports for gRPC as well.  One that is alone is reached as it just was.
 */
struct gossip_endpoint members_endpoint(
    const struct request *, struct slice url);

/*
 * The same for a client of the TCP protocol; host is room for that text.  The
 * agent is asked about a node that rill.json does not name.
 */
struct gossip_tcp members_tcp(
    const struct request *, struct slice url, char host[CONF_TEXT_MAX + 1]);

/*
 * Ask the agent, see control_ask(), and free the request.  The call has its
 * patience.
 */
enum err members_ask(
    const struct request *, struct control_call *, json_t *request);

#endif
