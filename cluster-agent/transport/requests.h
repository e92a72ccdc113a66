/*
 * requests - serves what comes over the agent's connections in a cluster.
 *
 * Both are a transport_serve_f, whose arg is the struct cluster_node.
 */
#ifndef CLUSTER_AGENT_TRANSPORT_REQUESTS_H
#define CLUSTER_AGENT_TRANSPORT_REQUESTS_H

struct channel;

/* A connection of another node's agent. */
void requests_serve_peer(void *node, struct channel *);

/* One of this node's own processes: see store/process/ipc/agent_link.h. */
void requests_serve_worker(void *node, struct channel *);

#endif
