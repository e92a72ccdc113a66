/*
 * request - what gRPC clients send: the messages of protocol/ that a load
 * generator needs, by their numbers.
 */
#ifndef BENCH_CLIENTS_REQUEST_H
#define BENCH_CLIENTS_REQUEST_H

#include <stddef.h>
#include <stdint.h>

#include "bench/clients/workload.h"

/* Enough for any request, apart from the data of a workload's event. */
#define REQUEST_BYTES 4096

/* What each event of request_expecting() and its like adds, at most. */
#define REQUEST_EVENT_BYTES 400
#define REQUEST_MAX_EVENTS  1024

#define REQUEST_ID_LEN 36

/*
 * The body of a call.  It stands from at on, up to the end: what has its length
 * in front is written from its end to its beginning.
 */
struct request {
	uint8_t *buf; /* the caller's */
	size_t size, at;
};

/*
 * From now on it goes before the name of every stream, and of the category in
 * $ce-NAME.  The text is not copied.
 */
#define REQUEST_MAX_PREFIX 100
void request_set_prefix(const char *);

/* An event of 300 bytes with a new id, to the stream load-N. */
void request_append(struct request *, long n, char id[REQUEST_ID_LEN + 1]);

/* The same as a message of BatchAppend. */
void request_batched(struct request *, long n);

/* A message of BatchAppend with this event, which expects its revision. */
void request_batched_event(struct request *, const struct workload_event *);

/* So many events of a stream from its first on, with links resolved. */
void request_read_resolved(struct request *, const char *name, uint64_t count);

/* So many events of the stream load-N from its first on. */
void request_read(struct request *, long n, uint64_t count);

/* So many events of $all from a position on; 0 is the start. */
void request_read_all(struct request *, uint64_t position, uint64_t count);

/* A soft delete, whatever version the stream has. */
void request_delete(struct request *, const char *name);

/* What comes to $all from now on. */
void request_subscription(struct request *);

/* Messages of a stream's group billing, so many at a time. */
void request_consumer(struct request *, const char *name, uint64_t at_once);

/* Acknowledge the last n of these messages. */
#define REQUEST_MAX_ACKS 20
void request_ack(struct request *, char (*ids)[REQUEST_ID_LEN], size_t n);

/* A stream that one writer has to itself; at UmaDB, a tag. */
struct request_stream {
	char name[WORKLOAD_NAME_BYTES];
	uint64_t events;   /* that it has */
	uint64_t position; /* of the writer's last event at UmaDB */
};

/* Make it an empty stream: one with a random name, or load-N. */
void request_new_stream(struct request_stream *);
void request_name_stream(struct request_stream *, long n);

/*
 * So many events of 256 bytes, provided that nobody else has
 * appended to the stream.  An event's type tells the last digit of its number.
 */
void request_expecting(
    struct request *, const struct request_stream *, uint64_t count);
void request_uma_expecting(
    struct request *, const struct request_stream *, uint64_t count);

/* The stream's first so many events. */
void request_uma_read(
    struct request *, const struct request_stream *, uint64_t count);

/* The first message of a connection to Tephra, and the last two above for it.
 */
void request_tephra_hello(struct request *);
void request_tephra_expecting(
    struct request *, const struct request_stream *, uint64_t count);
void request_tephra_read(
    struct request *, const struct request_stream *, uint64_t count);

#endif
