/*
 * channel - frames over a stream socket, between a worker and its agent or
 * between two agents.
 *
 * A frame is length 4 | kind 1 | so many bytes.  One thread at a time uses a
 * channel.  Deadlines are in clock_mono_ms().
 */
#ifndef STORE_PROCESS_IPC_CHANNEL_H
#define STORE_PROCESS_IPC_CHANNEL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

#define CHANNEL_NO_DEADLINE INT64_MAX

/*
 * The numbers are on the wire.  A request whose encoding changes gets a new
 * one, so that other versions refuse it; 4 to 8 were used before.
 */
enum frame_kind {
	FRAME_HELLO = 1, /* opens a connection between agents, and answers */
	FRAME_STATUS,    /* protocol/cluster.proto: NodeStatus; no reply */
	FRAME_RAFT,      /* protocol/cluster.proto: RaftMessage; no reply */
	FRAME_REPLY = 9,
	FRAME_REFUSED, /* not executed; between agents: its kind is unknown */
	FRAME_UNKNOWN, /* the request may have been executed */
	FRAME_PROPOSE, /* see agent_link.h */
	FRAME_FORWARD, /* see forward_msg.h */
	/* These carry messages of protocol/requests.proto. */
	FRAME_RECIPIENT, /* Recipient; no reply */
	FRAME_FAILURE,   /* RequestFailure */
	FRAME_COMMAND,   /* ClusterCommand */
	FRAME_COPY,      /* CopyRequest */
	FRAME_FILE,      /* CopyPiece */
	FRAME_ANCESTRY,  /* protocol/cluster.proto: StoreVersion */
	FRAME_EVENTS,    /* EventsRequest */
	FRAME_SCAVENGE   /* ScavengeCall */
};

struct frame {
	enum frame_kind kind;
	struct slice bytes;
};

/*
 * Encryption between the frames and the socket.  read and write behave like
 * recv(2) and send(2) on a socket that does not block.
 */
struct channel_layer {
	ssize_t (*read)(void *session, void *, size_t);
	ssize_t (*write)(void *session, const void *, size_t);
	void (*free)(void *session);
};

struct channel {
	int fd;                            /* does not block; -1: closed */
	const struct channel_layer *layer; /* or NULL */
	void *session;
	size_t max_bytes; /* of a frame that is received */
	struct buf in;
	size_t used; /* of in, by frames that were returned */
};

/* Close the socket and free the rest.  It may be closed already. */
void channel_close(struct channel *);

/* Add a frame's head to bytes that channel_write() is to send. */
void channel_add_head(struct buf *, enum frame_kind, size_t n);

/*
 * ERR_UNAVAILABLE: the connection has ended.  ERR_BUSY: the deadline came
 * first.  After either, the channel can only be closed.
 */
enum err channel_write(struct channel *, struct slice, int64_t deadline);
enum err channel_send(struct channel *, struct frame, int64_t deadline);

/*
 * Send what the socket takes without waiting, and remove it from the buf.  The
 * next channel_write() must begin with the rest, and reports any error.
 */
void channel_write_now(struct channel *, struct buf *);

/*
 * Receive the next frame, whose bytes are borrowed until the next call.  After
 * ERR_BUSY the call may be repeated.  ERR_UNAVAILABLE: the connection has
 * ended.  ERR_TOO_LARGE, ERR_NO_MEMORY.
 */
enum err channel_receive(struct channel *, struct frame *, int64_t deadline);

/* The same, but the frame stays unread: its bytes have only a length. */
enum err channel_peek(struct channel *, struct frame *, int64_t deadline);

/* The last frame is no longer needed: free its memory now if it was large. */
void channel_release(struct channel *);

/* Whether a channel on which nothing is expected is still connected. */
bool channel_is_idle(const struct channel *);

/* Wait for poll(2) events.  ERR_BUSY: the deadline came first. */
enum err channel_await(const struct channel *, short events, int64_t deadline);

#endif
