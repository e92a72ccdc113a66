/*
 * peer_request - what all requests between agents share: their recipient, and
 * how they fail.
 *
 * An address may have passed to another node, even of another cluster.  So a
 * connection for requests begins with a FRAME_RECIPIENT, which has no reply.
 */
#ifndef CLUSTER_AGENT_TRANSPORT_PEER_REQUEST_H
#define CLUSTER_AGENT_TRANSPORT_PEER_REQUEST_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdint.h>

#include "store/process/ipc/channel.h"
#include "store/process/ipc/control.h"

/* Of a message without events or files. */
#define PEER_REQUEST_MAX_BYTES ((size_t)64 << 10)

/* Why a FRAME_REFUSED came, or is sent. */
#define PEER_REQUEST_OTHER_VERSION \
	"The two nodes run different versions of Rill; finish the upgrade."

struct peers;

struct recipient {
	uint64_t node;
	uint64_t cluster; /* 0: the node is not a member of one */
};

static inline bool
recipient_eq(struct recipient a, struct recipient b)
{
	return a.node == b.node && a.cluster == b.cluster;
}

/*
 * Open a connection for requests, which can take TRANSPORT_DIAL_MS.  After an
 * error, which is one of transport_dial(), the channel is closed.
 */
enum err peer_request_dial(struct peers *, struct recipient, struct channel *);

/* As channel_send(), for a message.  Also ERR_NO_MEMORY. */
enum err peer_request_send(struct channel *, enum frame_kind,
    const ProtobufCMessage *, int64_t deadline);

/*
 * Unpack a message, which the caller frees with peer_request_free().  NULL: it
 * is malformed, or larger than PEER_REQUEST_MAX_BYTES.
 */
void *peer_request_unpack(const ProtobufCMessageDescriptor *, struct slice);
void peer_request_free(void *message);

/* Add a failure to an empty reply, and return the kind of its frame. */
enum frame_kind peer_request_fail(
    struct buf *reply, const char *reason, bool is_final);

/*
 * Get the sentence for a reply other than FRAME_REPLY.  True: the failure is
 * final.  The connection must be closed after a FRAME_REFUSED, since another
 * version refuses the FRAME_RECIPIENT too.
 */
bool peer_request_read_failure(struct frame, char why[CONTROL_WHY_SIZE]);

#endif
