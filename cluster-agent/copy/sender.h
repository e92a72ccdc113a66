/*
 * sender - a member's answers to a node that copies the store.
 *
 * Any member lists and sends its segments.  Only the leader sends the tables,
 * since it must keep the Raft entries that follow them.  It also checks all of
 * its store for a node that has to make room.  A node that could not open this
 * version's store is refused.
 */
#ifndef CLUSTER_AGENT_COPY_SENDER_H
#define CLUSTER_AGENT_COPY_SENDER_H

#include "lib/err.h"
#include "lib/slice.h"

#define COPY_PIECE_BYTES ((size_t)512 << 10)
#define COPY_SILENT_MS   30000 /* then either side gives up */

struct channel;
struct cluster_node;

/*
 * Answer a FRAME_COPY, on a node that has a consensus.  After an error the
 * channel must be closed.  ERR_INVALID: the request is malformed.
 */
enum err copy_sender_serve(
    struct cluster_node *, struct channel *, struct slice request);

#endif
