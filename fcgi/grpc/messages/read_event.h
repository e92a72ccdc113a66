/*
 * read_event - the message that carries an event to a gRPC client.
 *
 * It is the one message that is not packed by protobuf-c, which takes longer
 * for it than the store takes to read the event.  The bytes are the same.
 */
#ifndef FCGI_GRPC_MESSAGES_READ_EVENT_H
#define FCGI_GRPC_MESSAGES_READ_EVENT_H

#include <stdbool.h>

struct buf;
struct entry;

struct read_event_form {
	bool id_as_bits;
	bool with_flags;   /* and with the type exactly as it is stored */
	bool with_retries; /* for a consumer of a group */
};

/*
 * Add a ReadResponse with a ReadEvent, or with retries a ConsumerResponse with
 * a GroupEvent.  Of a link that was followed the event is what it leads to.
 */
void read_event_add(struct buf *, const struct entry *, struct read_event_form);

#endif
