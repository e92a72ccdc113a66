/*
 * errors - from a request's failure to what gRPC clients expect.
 *
 * KurrentDB has three conventions.  Most calls end with a status code, and
 * trailers that name an exception and its facts.  The calls of protocol v2 add
 * typed details to the status; one table covers both.  BatchAppend has an error
 * in each append's response: see batch_error.h.
 */
#ifndef FCGI_GRPC_ERRORS_H
#define FCGI_GRPC_ERRORS_H

#include <protobuf-c/protobuf-c.h>

#include "lib/err.h"

struct buf;
struct request;

/*
 * Turn the request's failure into the call's trailers.  Does nothing if there
 * is none, or if it is already reported.  This happens by itself when the
 * handler returns; call it earlier only if the facts do not live that long.
 */
void grpc_report(struct request *);

/*
 * The same for a call of protocol v2, with the details that belong to the
 * error.  They are ignored for an error that the streams service does not
 * define, and NULL for one that it defines without any.
 */
void grpc_report_details(struct request *, const ProtobufCMessage *details);

/* Append the text of grpc-message for the request's failure, unescaped. */
void grpc_print_message(struct buf *, const struct request *);

#endif
