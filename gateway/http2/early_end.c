#include "config.h"

#include "gateway/http2/call.h"
#include "gateway/http2/call_timer.h"
#include "gateway/http2/early_end.h"

#define FIRST_MESSAGE_MS 3000

/* After the message, for the client's write to return. */
#define WRITE_MS 20

static bool
has_first_message(const struct early_end *e)
{
	return e->received >= CALL_MESSAGE_HEAD + (uint64_t)e->length;
}

void
early_end_on_body(struct call *c, struct slice s)
{
	struct early_end *e = &c->early_end;
	size_t i;

	if (has_first_message(e))
		return;
	/* The flag in front of the length is shifted out. */
	for (i = 0; i < s.n && e->received + i < CALL_MESSAGE_HEAD; i++)
		e->length = e->length << 8 | (unsigned char)s.p[i];
	e->received += s.n;
	if (e->is_held && has_first_message(e))
		call_timer_start(c, WRITE_MS, early_end_release);
	else if (e->is_held)
		response_open_window(c, s.n);
}

void
early_end_hold(struct call *c)
{
	struct early_end *e = &c->early_end;

	/* Other calls are refused for what they have sent, if anything. */
	if (!c->request.is_grpc || c->is_whole || c->has_begun ||
	    (!c->request.is_duplex && e->received > 0))
		return;
	e->is_held = true;
	response_open_window(c, c->unconsumed - c->ahead);
	call_timer_start(c, has_first_message(e) ? WRITE_MS : FIRST_MESSAGE_MS,
	    early_end_release);
}

void
early_end_release(struct call *c)
{
	if (!c->early_end.is_held)
		return;
	c->early_end.is_held = false;
	response_schedule(c);
}
