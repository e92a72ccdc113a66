/*
 * errors - a reply as gRPC has it.
 *
 * The client gets the messages in the reply's body, and how the call ended:
 * a status, and the sentence that a refusal has over HTTP as well.  Servers in
 * front take that for an answer in chunks with trailers; where there are no
 * messages, for one with headers alone.
 */
#ifndef FCGI_GRPC_ERRORS_H
#define FCGI_GRPC_ERRORS_H

#include "store/base/err.h"
#include "store/base/slice.h"

struct answer;
struct buf;
struct reply;

enum grpc_status {
	GRPC_OK,
	GRPC_CANCELLED = 1,
	GRPC_INVALID = 3,
	GRPC_NOT_FOUND = 5,
	GRPC_EXISTS = 6,
	GRPC_DENIED = 7,
	GRPC_EXHAUSTED = 8,
	GRPC_PRECONDITION = 9,
	GRPC_ABORTED = 10,
	GRPC_OUT_OF_RANGE = 11,
	GRPC_UNIMPLEMENTED = 12,
	GRPC_INTERNAL = 13,
	GRPC_UNAVAILABLE = 14,
	GRPC_UNAUTHENTICATED = 16
};

/*
 * Have a refusal, which the reply is, end the call with another status than
 * follows from that of HTTP, and with the name by which KurrentDB's clients
 * know it; static, or NULL: it has none.
 */
void grpc_refuse_as(struct reply *, enum grpc_status, const char *exception);

/*
 * Add a trailer, which only a refusal shows; bytes that cannot stand there are
 * escaped.
 */
void grpc_trailer(struct reply *, const char *name, struct slice value);

/* Make a refusal an answer again, without messages so far. */
void grpc_take_back(struct reply *);

/* What a refusal tells the client: its sentence, without a phrase of HTTP. */
struct slice grpc_message(const struct reply *);

/* For reply_error(): what follows from what the store said. */
void grpc_note_error(struct reply *, enum err);

/* For reply_print() and streaming.h. */
struct answer grpc_print(const struct reply *, struct buf *out);
void grpc_print_end(const struct reply *, struct buf *out);

#endif
