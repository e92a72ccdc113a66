#include "config.h"

#include "store/events/page.h"
#include "store/groups/delivery/dispatch.h"
#include "store/groups/delivery/strategy.h"
#include "store/groups/delivery/timeouts.h"

/* When to look again if a request had to stop before it found anything. */
#define SOON_MS 100

bool
dispatch_is_held(const struct dispatch *d, uint64_t source)
{
	return d->is_pinned && source_set_may_have(&d->held, source);
}

void
dispatch_expect_at(struct dispatch *d, int64_t ms)
{
	if (ms < d->look)
		d->look = ms;
	if (ms < d->next && ms > d->h->now)
		d->next = ms;
}

void
dispatch_expect_soon(struct dispatch *d)
{
	if (d->next > d->h->now + SOON_MS)
		d->next = d->h->now + SOON_MS;
}

static bool
is_in_own_buffer(const struct dispatch *d, const struct message *m)
{
	return m->state == MESSAGE_OUT && d->h->seat != NULL &&
	       m->holder == d->holder;
}

/*
 * If an earlier message was retried after this one was sent, the consumer is
 * likely to reject this one too, and nothing new may get ahead of it.
 */
static void
note_own(struct dispatch *d, const struct message *m)
{
	int64_t *retry_due = &d->retry_due[m->source % PIN_BUCKETS];

	if (m->place < d->noted)
		return; /* a block is scanned twice */
	d->noted = m->place + 1;
	if (m->due < *retry_due)
		source_set_add(&d->held, m->source);
	else if (m->retries > 0)
		*retry_due = m->due;
}

/* note_own() needs a retry to be sent in a later millisecond. */
void
dispatch_note_later(struct dispatch *d, const struct message *m)
{
	int64_t sent = m->due - expiry_timeout(d->h);

	if (is_in_own_buffer(d, m)) {
		if (sent < d->h->now)
			return;
		dispatch_expect_at(d, sent + 1);
	}
	source_set_add(&d->held, m->source);
}

void
dispatch_hand_out(struct dispatch *d, struct message *m, struct entry *entry)
{
	struct handling *h = d->h;
	int64_t timeout = expiry_timeout(h);

	handling_release(h, m);
	m->state = MESSAGE_OUT;
	m->due = h->now + timeout;
	m->holder = d->holder;
	entry->retries = m->retries;
	entry->order_key = d->is_pinned && h->task->keeps_order ? m->source : 0;
	h->sub.out++;
	h->sub.delivered++;
	rate_add(&h->sub.rate, h->now);
	if (h->seat != NULL)
		h->seat->out++;
	if (timeout > 0) {
		handling_expire_at(h, m->due);
		dispatch_expect_at(d, m->due);
	}
	if (d->is_pinned && !h->task->keeps_order)
		source_set_add(&d->held, m->source);
	else if (d->is_pinned)
		note_own(d, m);
}

void
dispatch_leave(struct dispatch *d, const struct message *m)
{
	const struct handling *h = d->h;
	bool is_out = m->state == MESSAGE_OUT;

	if (d->is_pinned && is_in_own_buffer(d, m))
		note_own(d, m);
	else if (d->is_pinned)
		source_set_add(&d->held, m->source);
	if (is_out ? expiry_timeout(h) > 0 : m->holder == 0)
		dispatch_expect_at(d, m->due);
}

void
dispatch_leave_unreadable(struct dispatch *d, struct message *m)
{
	struct handling *h = d->h;

	if (h->seat != NULL && !m->is_restricted) {
		handling_postpone(h, m, m->due);
		m->is_restricted = true;
		h->sub.pin_epoch++;
	}
	if (h->origin.by_correlation)
		source_set_add(&d->held, m->source);
	dispatch_expect_at(d, m->due);
}

uint32_t
dispatch_other_owner(struct dispatch *d, const struct message *m)
{
	uint32_t owner;

	if (!d->is_pinned || d->h->seat == NULL)
		return 0;
	if (m->is_restricted) {
		d->first_own = 0; /* what holds it back may be anybody's */
		return 0;
	}
	if ((owner = strategy_owner(d->h, m->source)) != d->holder)
		return owner;
	if (m->place < d->first_own)
		d->first_own = m->place;
	return 0;
}

bool
dispatch_claim(struct dispatch *d, struct message *m)
{
	struct handling *h = d->h;
	struct seat *next;

	if (h->seat == NULL || d->is_pinned || m->holder == d->holder)
		return true;
	if (m->is_restricted)
		return strategy_has_room(h->seat);
	if ((next = strategy_next(h)) != NULL && next != h->seat)
		strategy_reserve(h, m, next);
	return next == h->seat;
}

enum err
dispatch_check_right(struct dispatch *d, struct entry *entry)
{
	struct origin *s = &d->h->origin;
	uint64_t number = origin_number(entry);
	enum err e;

	if (source_set_has(&d->closed, number))
		return ERR_DENIED;
	if ((s->has_tombstone || origin_is_bare_link(s, entry)) &&
	    !consumers_want_links(d->h)) {
		source_set_add(&d->held, origin_order_key(s, entry));
		return ERR_DENIED;
	}
	e = origin_lets(s, entry);
	if (e == ERR_DENIED && origin_needs_one_right(s, entry))
		source_set_add(&d->closed, number);
	return e;
}
