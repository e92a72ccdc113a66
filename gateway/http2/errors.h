/*
 * errors - what the gateway does when a function of nghttp2 fails.
 */
#ifndef GATEWAY_HTTP2_ERRORS_H
#define GATEWAY_HTTP2_ERRORS_H

#include "gateway/http2/call.h"
#include "gateway/http2/session.h"

/*
 * Whether nghttp2's result is a success.  An error is logged with the action
 * that failed, and resets the stream.  If the stream is 0 or the error is
 * fatal, it sets has_failed instead.  Nothing is freed here, so this is safe in
 * nghttp2's callbacks.
 */
bool http2_succeeded(
    struct session *, int32_t stream, ssize_t result, const char *action);

/* The same for a call's stream; the metrics then count the call as failed. */
bool http2_call_succeeded(struct call *, int result, const char *action);

#endif
