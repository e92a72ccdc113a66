/*
 * trace_context - the header traceparent of W3C Trace Context.
 */
#ifndef LIB_LOGGING_TRACE_CONTEXT_H
#define LIB_LOGGING_TRACE_CONTEXT_H

#include <stdbool.h>

#include "lib/slice.h"

#define TRACE_ID_BYTES 16
#define SPAN_ID_BYTES  8

/* The ids are in lower-case hexadecimal. */
struct trace_context {
	char trace_id[2 * TRACE_ID_BYTES + 1];
	char parent_id[2 * SPAN_ID_BYTES + 1];
	bool is_sampled;
};

/* An invalid header counts as none, and leaves the ids empty. */
struct trace_context trace_context_parse(struct slice traceparent);

#endif
