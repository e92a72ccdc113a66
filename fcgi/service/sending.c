#include "config.h"

#include <limits.h>

#include "fcgi/server/request.h"
#include "fcgi/service/sending.h"
#include "store/base/clock.h"

/* Before others have their turn; a request that comes fresh has one. */
#define PAGES 8

bool
sending_has_place(struct request *r, enum parking_kind kind)
{
	if (!r->wait.has_place &&
	    !(parking_may_wait(r) && parking_take_place(r, kind)))
		return reply_refuse_why(&r->reply, 503, "Server Is Too Busy",
		    kind == PARKING_LIVE
			? "The worker has reached its limit of live feeds "
			  "(max_feeds in rill.json)."
			: "Too many clients are reading slowly.");
	r->answering_ms = INT_MAX;
	return true;
}

/* The reply ends if the request does not wait. */
static void
wait_on(struct sending *s)
{
	struct request *r = s->request;
	struct live *live = &r->live;
	struct waiting *w = &r->wait;
	int64_t again = poll_rest(live->in_vain + 1);

	if (!parking_may_wait(r) || clock_mono_ms() >= live->end_ms)
		return;
	w->rests_until = poll_rest(live->in_vain);
	w->deadline =
	    live->beat_ms < live->end_ms ? live->beat_ms : live->end_ms;
	if (s->may_be_lost && again < w->deadline)
		w->deadline = again; /* only time tells whether it is */
	r->poll.waited++;
	request_step(r, REQUEST_WAITING);
}

bool
sending_read(struct sending *s)
{
	struct request *r = s->request;
	bool was_woken = r->wait.due == DUE_MOVED;

	if (!s->read(s))
		return false;
	if (page_count(r->page) == 0 && (was_woken || s->may_be_lost))
		r->live.in_vain++;
	else
		r->live.in_vain = 0;
	return true;
}

void
sending_go_on(struct sending *s)
{
	struct request *r = s->request;
	unsigned int pages = r->pieces.has_begun ? PAGES : 1;
	bool has_room = true;

	do {
		s->print(s);
		if (r->reply.body.n > 0)
			has_room = pieces_send(r);
		if (s->is_all && s->ends)
			return;
		r->wait.gives_way = --pages == 0 && !s->is_all;
		if (!has_room || pages == 0 || s->is_all) {
			wait_on(s);
			return;
		}
	} while (sending_read(s));
}
