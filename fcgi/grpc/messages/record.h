/*
 * record - a record of AppendRecords or AppendSession, as an event.
 *
 * The name of its schema is the event's type.  Its properties become JSON
 * metadata, together with $schema.name, $schema.format and $schema.id, by which
 * readers choose a deserializer.
 */
#ifndef FCGI_GRPC_MESSAGES_RECORD_H
#define FCGI_GRPC_MESSAGES_RECORD_H

#include <stdbool.h>

#include "lib/slice.h"
#include "protocol/records.pb-c.h"

struct request;

/*
 * Add a record for this stream to the events of the request's pending write.
 * It gets the next ordinal, and an id if it has none.  The request's page is
 * scratch memory.  False: the request has failed, with ERR_INVALID,
 * ERR_EVENT_TOO_LARGE, ERR_TOO_LARGE or ERR_NO_MEMORY.
 */
bool record_add(struct request *, const Pb__Record *, struct slice stream);

#endif
