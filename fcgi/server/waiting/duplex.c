#include "config.h"

#include <limits.h>

#include "fcgi/server/waiting/duplex.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/clock.h"
#include "store/process/role.h"
#include "store/process/store.h"

/* How much is read at a time, and how large an input buffer is kept. */
#define STEP_BYTES ((size_t)256 << 10)

bool
duplex_begin(struct request *r, void *state, duplex_end_f *end)
{
	if (!slice_is(request_header(r, HEADER_TWO_WAY), "1"))
		return fail_titled(r, ERR_UNSUPPORTED, NULL,
		    "This is a bidirectional streaming call, which only "
		    "rill-gateway supports: connect to its port.");
	if (!streaming_take_slot(r, WAIT_DUPLEX))
		return false;
	r->duplex = (struct duplex){
	    .is_open = true, .state = state, .end = end, .cost.request = r};
	streaming_send(r);
	return true;
}

/* A buffer that grew for a long message is not kept for the short ones. */
static void
drop_consumed(struct duplex *d)
{
	struct buf old = d->input;
	struct slice rest;

	if (d->consumed == 0)
		return;
	rest = slice_from(buf_slice(&old), d->consumed);
	d->consumed = 0;
	if (old.size > STEP_BYTES || rest.n == 0) {
		d->input = (struct buf){0};
		if (rest.n > 0 && buf_reserve(&d->input, rest.n))
			buf_add_slice(&d->input, rest);
		buf_fini_part(&old, &d->input);
	} else {
		memmove(d->input.p, rest.p, rest.n);
		d->input.n = rest.n;
	}
}

void
duplex_skip(struct request *r, size_t n)
{
	struct duplex *d = &r->duplex;
	size_t here = d->input.n - d->consumed;

	d->skipping = n > here ? n - here : 0;
	d->consumed += n - d->skipping;
}

bool
duplex_fill(struct request *r)
{
	struct duplex *d = &r->duplex;
	size_t before, max = DUPLEX_HEAD_BYTES;

	drop_consumed(d);
	before = d->input.n;
	if (input_budget_charge(&d->cost, before + STEP_BYTES))
		max = before + STEP_BYTES;
	if (!records_hear(&r->fcgx, &d->body, &d->input, max)) {
		r->streaming.is_broken = true;
		d->body.has_ended = true;
		d->input.n = 0;
	}
	if (d->input.n > before)
		d->received_ms = clock_mono_ms();
	duplex_skip(r, d->skipping);
	drop_consumed(d);
	/* Only the last read can be beyond the budget; it is kept anyway. */
	input_budget_charge(&d->cost, d->input.n);
	return before < max;
}

bool
duplex_wait(struct request *r, int64_t deadline)
{
	r->wait.hears = !r->duplex.body.has_ended;
	r->answering_ms = INT_MAX;
	return streaming_wait(r, deadline);
}

bool
duplex_must_report_stop(const struct request *r)
{
	return r->duplex.reports_stop &&
	       (r->duplex.body.is_aborted ||
		   atomic_load(&r->server->stopping) ||
		   role_is_closing(store_role(r->server->store)));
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
	input_budget_charge(&d->cost, 0);
	*d = (struct duplex){0};
}
