/*
 * append - requests and responses of gRPC's Append, Delete and Tombstone.
 */
#ifndef FCGI_GRPC_MESSAGES_APPEND_H
#define FCGI_GRPC_MESSAGES_APPEND_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "protocol/streams.pb-c.h"

struct append;
struct new_events;
struct buf;

/* The expected version, as in append.h.  False: the options have none. */
bool append_read_expected(const Pb__WriteOptions *, int64_t *);

/*
 * "type" or "content-type", if an event lacks that; NULL if it has both, even
 * empty ones.
 */
const char *append_missing_property(const Pb__ProposedEvent *);

/* The bytes that count for max_event_bytes; a type's as UTF-16, if at all. */
size_t append_event_size(const struct new_events *, const Pb__ProposedEvent *);

/* Add an event that has both, as new_events_add_bytes() does. */
enum err append_add_event(struct new_events *, const Pb__ProposedEvent *);

/* What an append wrote, with the parts of its message. */
struct append_success {
	Pb__Appended message;
	Pb__Position position;
	Pb__Nothing nothing;
};
void append_set_success(struct append_success *, const struct append *);

/* The responses to an append, to one with a wrong version, to a deletion. */
void append_print_success(struct buf *, const struct append *);
void append_print_wrong_version(struct buf *, const struct append *);
void append_print_deleted(struct buf *, const struct append *);

#endif
