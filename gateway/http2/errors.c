#include "config.h"

#include "gateway/http2/errors.h"
#include "lib/clock.h"

bool
http2_succeeded(
    struct session *s, int32_t stream, ssize_t result, const char *action)
{
	if (result >= 0 || s->has_failed)
		return !s->has_failed;
	s->has_failed = stream == 0 || nghttp2_is_fatal((int)result) ||
			nghttp2_submit_rst_stream(s->h2, NGHTTP2_FLAG_NONE,
			    stream, NGHTTP2_INTERNAL_ERROR) != 0;
	if (log_burst_admit(&s->gateway->failures, clock_mono_ms()))
		log_warn("http2", "%s: %s; %s", action,
		    nghttp2_strerror((int)result),
		    s->has_failed ? "closing the connection"
				  : "resetting the stream");
	output_buffer_flush(&s->output);
	return false;
}

bool
http2_call_succeeded(struct call *c, int result, const char *action)
{
	if (http2_succeeded(c->session, c->id, result, action))
		return true;
	c->outcome = OUTCOME_FAILED;
	return false;
}
