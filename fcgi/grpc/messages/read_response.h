/*
 * read_response - gRPC's responses to Streams.Read, and to consumers.
 *
 * Each is added to the buf.  Places are those of source.h.
 */
#ifndef FCGI_GRPC_MESSAGES_READ_RESPONSE_H
#define FCGI_GRPC_MESSAGES_READ_RESPONSE_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct entry;
struct read_call;

void read_response_event(
    struct buf *, const struct read_call *, const struct entry *);

/* One of a group, and that its consumer is one from now on. */
void read_response_message(
    struct buf *, unsigned int id_as_bits, const struct entry *);
void read_response_consumer(struct buf *, const char *id);

/* That a subscription has begun; the id is any text. */
void read_response_confirmation(struct buf *, const char *id);
void read_response_not_found(struct buf *, const struct read_call *);

/* A stream's first number that is there, and its last. */
void read_response_first(struct buf *, int64_t number);
void read_response_last(struct buf *, int64_t number);

/* These name the place up to which all was sent. */
void read_response_checkpoint(struct buf *, int64_t place);
void read_response_caught_up(
    struct buf *, const struct read_call *, int64_t place);
void read_response_fell_behind(
    struct buf *, const struct read_call *, int64_t place);

#endif
