/*
 * error_details - why appends to several streams were refused, as KurrentDB's
 * clients of AppendRecords and AppendSession are told.
 *
 * They look for details beside the status: the trailer grpc-status-details-bin.
 */
#ifndef FCGI_GRPC_ERROR_DETAILS_H
#define FCGI_GRPC_ERROR_DETAILS_H

#include <stddef.h>

#include "protocol/records.pb-c.h"
#include "store/base/err.h"
#include "store/streams/append.h"

struct request;

/* One of a call's appends.  The name of its stream stands behind it. */
struct recorded_append {
	struct append append;
	size_t check; /* the place of the one that says what is expected */
	char name[];
};
#define RECORDED_UNCHECKED SIZE_MAX /* none: the append itself says it */

/* For what came of the change that was left. */
void records_refuse(struct request *, enum err);

/* A record is too large, or one too many, as the reply says. */
void records_refuse_record(
    struct request *, const Pb__Record *, struct slice stream);

/* The call has this many bytes, which is too many, as the reply says. */
void records_refuse_call(struct request *, size_t size);

#endif
