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
	return d->is_pinned && stream_set_may_have(&d->held, source);
}

void
dispatch_expect_at(struct dispatch *d, int64_t ms)
{
	if (ms < d->scan_at)
		d->scan_at = ms;
	if (ms < d->next && ms > d->g->now)
		d->next = ms;
}

void
dispatch_expect_soon(struct dispatch *d)
{
	if (d->next > d->g->now + SOON_MS)
		d->next = d->g->now + SOON_MS;
}

static bool
is_in_own_buffer(const struct dispatch *d, const struct message *m)
{
	return m->state == MESSAGE_IN_FLIGHT && d->g->slot != NULL &&
	       m->assignee == d->assignee;
}

/*
 * If an earlier message was retried after this one was sent, the consumer is
 * likely to reject this one too, and nothing new may get ahead of it.
 */
static void
track_own(struct dispatch *d, const struct message *m)
{
	int64_t *retry_due = &d->retry_due[m->source % PIN_BUCKETS];

	if (m->place < d->tracked)
		return; /* a block is scanned twice */
	d->tracked = m->place + 1;
	if (m->due < *retry_due)
		stream_set_add(&d->held, m->source);
	else if (m->retries > 0)
		*retry_due = m->due;
}

/* track_own() needs a retry to be sent in a later millisecond. */
void
dispatch_track_later(struct dispatch *d, const struct message *m)
{
	int64_t sent = m->due - timeouts_ms(d->g);

	if (is_in_own_buffer(d, m)) {
		if (sent < d->g->now)
			return;
		dispatch_expect_at(d, sent + 1);
	}
	stream_set_add(&d->held, m->source);
}

void
dispatch_deliver(struct dispatch *d, struct message *m, struct entry *entry)
{
	struct open_group *g = d->g;
	int64_t timeout = timeouts_ms(g);

	group_release(g, m);
	m->state = MESSAGE_IN_FLIGHT;
	m->due = g->now + timeout;
	m->assignee = d->assignee;
	entry->retries = m->retries;
	entry->order_key = d->is_pinned && g->task->keeps_order ? m->source : 0;
	g->rec.in_flight++;
	g->rec.delivered++;
	rate_add(&g->rec.rate, g->now);
	if (g->slot != NULL)
		g->slot->in_flight++;
	if (timeout > 0) {
		group_expire_at(g, m->due);
		dispatch_expect_at(d, m->due);
	}
	if (d->is_pinned && !g->task->keeps_order)
		stream_set_add(&d->held, m->source);
	else if (d->is_pinned)
		track_own(d, m);
}

void
dispatch_leave(struct dispatch *d, const struct message *m)
{
	const struct open_group *g = d->g;
	bool is_in_flight = m->state == MESSAGE_IN_FLIGHT;

	if (d->is_pinned && is_in_own_buffer(d, m))
		track_own(d, m);
	else if (d->is_pinned)
		stream_set_add(&d->held, m->source);
	if (is_in_flight ? timeouts_ms(g) > 0 : m->assignee == 0)
		dispatch_expect_at(d, m->due);
}

void
dispatch_leave_unreadable(struct dispatch *d, struct message *m)
{
	struct open_group *g = d->g;

	if (g->slot != NULL && !m->is_restricted) {
		group_postpone(g, m, m->due);
		m->is_restricted = true;
		g->rec.pin_epoch++;
	}
	if (g->feed.by_correlation)
		stream_set_add(&d->held, m->source);
	dispatch_expect_at(d, m->due);
}

uint32_t
dispatch_other_owner(struct dispatch *d, const struct message *m)
{
	uint32_t owner;

	if (!d->is_pinned || d->g->slot == NULL)
		return 0;
	if (m->is_restricted) {
		d->first_own = 0; /* what holds it back may be anybody's */
		return 0;
	}
	if ((owner = strategy_owner(d->g, m->source)) != d->assignee)
		return owner;
	if (m->place < d->first_own)
		d->first_own = m->place;
	return 0;
}

bool
dispatch_claim(struct dispatch *d, struct message *m)
{
	struct open_group *g = d->g;
	struct consumer_slot *next;

	if (g->slot == NULL || d->is_pinned || m->assignee == d->assignee)
		return true;
	if (m->is_restricted)
		return strategy_has_capacity(g->slot);
	if ((next = strategy_next(g)) != NULL && next != g->slot)
		strategy_reserve(g, m, next);
	return next == g->slot;
}

enum err
dispatch_check_right(struct dispatch *d, struct entry *entry)
{
	struct group_feed *s = &d->g->feed;
	uint64_t number = group_feed_number(entry);
	enum err e;

	if (stream_set_has(&d->closed, number))
		return ERR_DENIED;
	if ((s->has_tombstone || group_feed_is_bare_link(s, entry)) &&
	    !consumers_want_links(d->g)) {
		stream_set_add(&d->held, group_feed_order_key(s, entry));
		return ERR_DENIED;
	}
	e = group_feed_check_right(s, entry);
	if (e == ERR_DENIED && group_feed_needs_one_right(s, entry))
		stream_set_add(&d->closed, number);
	return e;
}
