/*
 * append_messages - what gRPC's Append, Delete and Tombstone ask for, and their
 * answers.
 */
#ifndef FCGI_GRPC_APPEND_MESSAGES_H
#define FCGI_GRPC_APPEND_MESSAGES_H

#include <stdbool.h>
#include <stdint.h>

#include "protocol/streams.pb-c.h"
#include "store/base/err.h"

struct append;
struct body;
struct body_event;
struct buf;

/* The expected version, as in append.h.  False: the options have none. */
bool proposed_expected(const Pb__WriteOptions *, int64_t *);

/* Whether an event says of what type it is, and its data. */
bool proposed_has_type(const Pb__ProposedEvent *);

/*
 * Add such an event to a body, byte for byte.  Data that is called JSON and is
 * not counts as bytes.  Fails as body_add_event().
 */
enum err proposed_add(struct body *, const Pb__ProposedEvent *);

/* The same of one of any protocol; its flags are found here. */
enum err proposed_add_bytes(struct body *, struct body_event *, bool is_json);

/* What an append wrote, with the parts of its message. */
struct proposed_done {
	Pb__Appended message;
	Pb__Position position;
	Pb__Nothing nothing;
};
void proposed_set_done(struct proposed_done *, const struct append *);

/* Messages that answer: of an append, of one that met another version, and of
 * a deletion. */
void proposed_answer(struct buf *, const struct append *);
void proposed_answer_wrong(struct buf *, const struct append *);
void proposed_answer_deletion(struct buf *, const struct append *);

#endif
