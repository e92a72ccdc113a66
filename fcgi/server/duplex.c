#include "config.h"

#include <limits.h>

#include "fcgi/server/duplex.h"
#include "fcgi/server/request.h"

bool
duplex_begin(struct request *r, void *state, duplex_end_f *end)
{
	if (!slice_is(request_header(r, HEADER_TWO_WAY), "1"))
		return fail_titled(r, ERR_UNSUPPORTED, NULL,
		    "This is a bidirectional streaming call, which only "
		    "rill-gateway supports: connect to its port.");
	if (!streaming_take_place(r, PARKING_DUPLEX))
		return false;
	r->duplex =
	    (struct duplex){.is_open = true, .state = state, .end = end};
	streaming_send(r);
	return true;
}

void
duplex_fill(struct request *r, size_t max)
{
	struct duplex *d = &r->duplex;

	d->input.n -= d->taken;
	if (d->taken > 0 && d->input.n > 0)
		memmove(d->input.p, d->input.p + d->taken, d->input.n);
	d->taken = 0;
	if (!records_hear(&r->fcgx, &d->body, &d->input, max)) {
		r->streaming.is_broken = true;
		d->body.has_ended = true;
		d->input.n = 0;
	}
}

bool
duplex_wait(struct request *r, int64_t deadline)
{
	r->wait.hears = true;
	r->answering_ms = INT_MAX;
	return streaming_wait(r, deadline);
}

void
duplex_fini(struct request *r)
{
	struct duplex *d = &r->duplex;

	if (!d->is_open)
		return;
	d->end(r);
	/* Whatever the client still sends would count as the next request. */
	if (!d->body.has_ended)
		r->fcgx.keepConnection = false;
	buf_fini(&d->input);
	*d = (struct duplex){0};
}
