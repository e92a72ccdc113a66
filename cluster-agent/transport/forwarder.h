/*
 * forwarder - passes the requests of a replica's workers on to the leader.
 *
 * A handshake takes three round trips, so the process keeps a pool of
 * connections, each for one request at a time.  They are opened in the
 * background: a distant leader gets the time that it needs, and a dead one
 * holds up no request once the next is elected.
 */
#ifndef CLUSTER_AGENT_TRANSPORT_FORWARDER_H
#define CLUSTER_AGENT_TRANSPORT_FORWARDER_H

#include <stdint.h>

#include "store/process/ipc/channel.h"

struct cluster_node;

/*
 * Send a FRAME_FORWARD, and wait while that node leads.  Returns FRAME_REPLY,
 * whose bytes are added to the buf, FRAME_REFUSED or FRAME_UNKNOWN.  Any thread
 * may call it, once the node has its consensus.
 */
enum frame_kind forwarder_ask(struct cluster_node *, uint64_t leader,
    struct slice request, struct buf *reply);

#endif
