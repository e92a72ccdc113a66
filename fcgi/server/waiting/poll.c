#include "config.h"

#include <assert.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/poll.h"
#include "fcgi/server/waiting/suspension.h"
#include "lib/clock.h"
#include "store/process/store.h"

/*
 * A request that was woken in vain, by a stream that shares its group or by
 * events before those that it waits for, rests for 2, 4, ... ms before the next
 * time.
 */
#define LONGEST_REST_MS 128

void
poll_look(struct request *r, struct slice stream)
{
	r->wait.nmarks = 0;
	r->wait.has_urgent_mark = false;
	poll_look_also(r, stream);
}

void
poll_look_also(struct request *r, struct slice stream)
{
	assert(r->wait.nmarks < WAIT_MARKS);
	r->wait.marks[r->wait.nmarks++] =
	    wakeup_mark(store_wakeup(r->server->store), stream);
}

int64_t
poll_rest(unsigned int in_vain)
{
	int64_t ms = LONGEST_REST_MS;

	if (in_vain == 0)
		return 0;
	if (in_vain < 7)
		ms = INT64_C(1) << in_vain;
	return clock_mono_ms() + ms;
}

/* Whether the request may wait, be it for the first time or again. */
static bool
may_wait(struct request *r, int64_t ms)
{
	struct waiting *w = &r->wait;

	if (!suspension_may_wait(r))
		return false;
	if (w->has_slot)
		return clock_mono_ms() < w->deadline;
	if (!suspension_take_slot(r, WAIT_POLL))
		return false;
	w->deadline = clock_mono_ms() + ms;
	return true;
}

bool
poll_wait(struct request *r, int64_t seconds)
{
	return poll_wait_ms(r, seconds * 1000);
}

bool
poll_wait_ms(struct request *r, int64_t ms)
{
	if (ms == 0 || !may_wait(r, ms))
		return false;
	r->wait.rests_until = poll_rest(r->poll.waited++);
	request_step(r, REQUEST_WAITING);
	return true;
}

bool
poll_wait_or_look(struct request *r, int64_t seconds, int64_t look_ms)
{
	int64_t now = clock_mono_ms();

	if (r->poll.end_ms == 0)
		r->poll.end_ms = now + seconds * 1000;
	r->wait.deadline = r->poll.end_ms; /* it may have been a look's */
	if (now >= r->poll.end_ms || !poll_wait_ms(r, r->poll.end_ms - now))
		return false;
	if (look_ms < r->wait.deadline - now)
		r->wait.deadline = now + (look_ms > 0 ? look_ms : 1);
	return true;
}
