/*
 * call - the messages that a gRPC client sends.
 */
#ifndef FCGI_GRPC_CALL_H
#define FCGI_GRPC_CALL_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>

struct request;

enum call_read {
	CALL_MESSAGE,
	CALL_END,    /* there is no more */
	CALL_REFUSED /* the reply says why */
};

/*
 * Read the next message to the request's body, in place of the one before.
 * *left is how many bytes the client may still send, which goes down.  One that
 * is too long is refused before any of it is read; *left is then its length.
 */
enum call_read call_read(struct request *, size_t *left);

/*
 * The same of a call that has one message, of at most so many bytes.  False:
 * the reply says what is wrong.
 */
bool call_read_only(struct request *, size_t most);

/*
 * The same, taken apart as message_read() does.  NULL: the reply says what is
 * wrong.
 */
void *call_message(
    struct request *, const ProtobufCMessageDescriptor *, size_t most);

#endif
