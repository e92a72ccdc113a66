/*
 * batch_error - how BatchAppend reports that one append has failed.
 */
#ifndef FCGI_GRPC_MESSAGES_BATCH_ERROR_H
#define FCGI_GRPC_MESSAGES_BATCH_ERROR_H

#include "fcgi/service/append/batch.h"
#include "protocol/batches.pb-c.h"

/* An append of the call, with what its response needs. */
struct batched {
	struct batch_append base;
	bool id_as_bits;   /* the client's form of the correlation id */
	size_t event_size; /* these two with ERR_EVENT_TOO_LARGE */
	char event_id[GUID_TEXT_LEN + 1];
};

/* Complete the append's response with its error, and add it to the reply. */
void batch_error_print(
    struct request *, const struct batched *, Pb__BatchResponse);

#endif
