/*
 * admission - what an append is checked for while it is still arriving.
 *
 * The writer checks every append when it is complete.  These checks only keep
 * the worker from holding one that is going to be refused.
 */
#ifndef FCGI_SERVICE_APPEND_ADMISSION_H
#define FCGI_SERVICE_APPEND_ADMISSION_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/slice.h"

struct conf;
struct request;

/* An append that is larger has its caller's right checked in advance. */
#define ADMISSION_BYTES ((size_t)1 << 20)

/* Takes max_append_bytes.  Clients of KurrentDB know the first sentence. */
#define ADMISSION_TOO_LARGE                                                   \
	"Maximum Append Size of %zu Exceeded. The limit is max_append_bytes " \
	"in rill.json, or else max_body_bytes."

/*
 * The limits for this request, in bytes.  With kurrentdb_limits, those of TCP
 * clients and of projections are never below the defaults.
 */
size_t admission_max_event(const struct request *);
size_t admission_max_append(const struct request *);

/*
 * The maximum size of an append's message, in bytes.  It leaves space for what
 * surrounds the events, and for naming an event that is too large.
 */
size_t admission_max_message(const struct conf *);

/*
 * Whether the caller lacks the right to append to a stream.  False also if the
 * store cannot tell at the moment.
 */
bool admission_is_denied(struct request *, struct slice stream);

#endif
