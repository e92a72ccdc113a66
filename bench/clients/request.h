/*
 * asked - what gRPC clients send: the messages of protocol/ that a load
 * generator needs, by their numbers.
 */
#ifndef BENCH_CLIENTS_ASKED_H
#define BENCH_CLIENTS_ASKED_H

#include <stddef.h>
#include <stdint.h>

#define ASKED_BYTES  4096
#define ASKED_ID_LEN 36

/*
 * The body of a call.  It stands from at on, up to the end: what has its length
 * in front is written from its end to its beginning.
 */
struct asked {
	uint8_t room[ASKED_BYTES];
	size_t at;
};

/* An event of 300 bytes with a new id, to the stream load-N. */
void asked_append(struct asked *, long n, char id[ASKED_ID_LEN + 1]);

/* The same as a message of BatchAppend. */
void asked_batched(struct asked *, long n);

/*
 * So many events of the stream load-N from its first on, or of $all if n is 0.
 */
void asked_read(struct asked *, long n, uint64_t count);

/* What comes to $all from now on. */
void asked_subscription(struct asked *);

/*
 * Messages of the group billing of the stream load-N, or of $ce-load if n is
 * negative, so many at a time.
 */
void asked_consumer(struct asked *, long n, uint64_t at_once);

/* That the last n of these messages are done. */
#define ASKED_MOST_DONE 20
void asked_done(struct asked *, char (*ids)[ASKED_ID_LEN], size_t n);

/* A stream that one writer has to itself; at UmaDB, a tag. */
struct asked_stream {
	char name[48];
	uint64_t events;   /* that it has */
	uint64_t position; /* of the writer's last event at UmaDB */
};

/* Make it an empty stream: one with a random name, or load-N. */
void asked_new_stream(struct asked_stream *);
void asked_name_stream(struct asked_stream *, long n);

/*
 * So many events of 256 bytes, at most ten, provided that nobody else has
 * appended to the stream.  An event's type tells its number.
 */
void asked_expecting(
    struct asked *, const struct asked_stream *, uint64_t count);
void asked_uma_expecting(
    struct asked *, const struct asked_stream *, uint64_t count);

/* The stream's first so many events. */
void asked_uma_read(
    struct asked *, const struct asked_stream *, uint64_t count);

#endif
