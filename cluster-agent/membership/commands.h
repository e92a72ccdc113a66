/*
 * commands - the commands of commands.h that are about the cluster.
 *
 * Any node takes them, and passes a change of members on to the leader.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_COMMANDS_H
#define CLUSTER_AGENT_MEMBERSHIP_COMMANDS_H

#include "cluster-agent/cluster.h"
#include "store/process/ipc/channel.h"

struct cluster_node;

/* As cluster_command(). */
enum err cluster_commands_run(struct cluster_node *, struct cluster_call *);

/*
 * Execute a FRAME_COMMAND of another node.  Returns FRAME_REPLY, or
 * FRAME_FAILURE with its message in the buf.
 */
enum frame_kind cluster_commands_serve(
    struct cluster_node *, struct slice request, struct buf *reply);

#endif
