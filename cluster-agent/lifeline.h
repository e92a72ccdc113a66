/*
 * lifeline - a replica learns from the master's kernel that its agent is dead.
 *
 * A connection that is refused or reset proves nothing: a firewall may do that,
 * while the master lives on.  So a master opens one more connection to each
 * replica, sends nothing over it, and never closes it in good order.  Only the
 * end of its process does, and by then nobody there is master any more (see
 * role_tie_to_process()).  A replica that gets this FIN need not wait for the
 * lease to end.
 *
 * The line goes to the port where the library listens, which accepts it and
 * waits for a greeting for ever.  The master names its own end in each pulse,
 * and the replica looks for a connection from that very address and port.  So
 * it finds none behind a proxy, whose FIN would prove nothing either.
 *
 * Nothing here waits for the network.
 */
#ifndef CLUSTER_AGENT_LIFELINE_H
#define CLUSTER_AGENT_LIFELINE_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/conf_cluster.h"
#include "store/node/pulse_msg.h"

/* Either end of one.  All zero: there is none. */
struct lifeline {
	int fd;
	struct pulse_end master;
};

/*
 * For a master: open the line to a node, or open it again if it is broken.
 * Afterwards master is what to tell that node; all zero if that failed.
 */
void lifeline_hold(struct lifeline *, const struct conf_node *);

/*
 * For a replica that listens at port: watch the line from that end, in place of
 * any other.  If there is no such connection, none is watched.
 */
void lifeline_watch(struct lifeline *, const struct pulse_end *, uint16_t port);

/* For a replica: whether the master's agent is dead.  True once for a line. */
bool lifeline_has_ended(struct lifeline *);

#endif
