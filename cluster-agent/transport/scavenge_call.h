/*
 * scavenge_call - passes a command about scavenging from a replica's control
 * socket to the master's.
 *
 * The master puts the command to its own socket, so the same code checks and
 * answers it as if it had been given there.  Each line of the answer comes back
 * in a FRAME_REPLY.
 */
#ifndef CLUSTER_AGENT_TRANSPORT_SCAVENGE_CALL_H
#define CLUSTER_AGENT_TRANSPORT_SCAVENGE_CALL_H

#include "cluster-agent/cluster.h"
#include "lib/err.h"
#include "lib/slice.h"

struct channel;
struct cluster_node;

/* As cluster_ask_master(). */
enum err scavenge_call_ask(struct cluster_node *, struct master_call *);

/*
 * Answer a FRAME_SCAVENGE.  After an error the channel can only be closed.
 * ERR_INVALID: the request is malformed.  ERR_UNAVAILABLE: this agent is
 * starting or stopping.  The errors of channel_send().
 */
enum err scavenge_call_serve(
    const struct cluster_node *, struct channel *, struct slice request);

#endif
