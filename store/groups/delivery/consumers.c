#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/events/page.h"
#include "store/groups/delivery/acknowledge.h"
#include "store/groups/delivery/consumers.h"
#include "store/groups/delivery/fetch.h"
#include "store/groups/delivery/strategy.h"
#include "store/groups/delivery/timeouts.h"
#include "store/groups/group.h"

/* A scan_from that has moved less than this is not worth a commit. */
#define LITTLE 1024

static enum err
remove_seat(struct handling *h, struct seat *seat, bool is_a_try)
{
	struct roster *r = &h->roster;
	size_t i = (size_t)(seat - r->seats);
	uint32_t number = seat->number;
	enum err e = expiry_take_back(h, seat, is_a_try);

	if (e != ERR_OK)
		return e;
	h->seat = NULL;
	handling_wake(h, seat);
	memmove(seat, seat + 1, (--r->n - i) * sizeof(*seat));
	r->turn -= r->turn > i;
	strategy_unpin(h, number);
	h->is_changed = true;
	return tbl_consumers_put(h->tx, &h->key, number, NULL);
}

static uint32_t
find_free_number(const struct roster *r)
{
	bool is_used[ROSTER_MOST + 1] = {true};
	uint32_t number = 0;
	size_t i;

	for (i = 0; i < r->n; i++)
		is_used[r->seats[i].number] = true;
	while (is_used[number])
		number++;
	return number;
}

static enum err
add_seat(struct handling *h)
{
	struct task_consumer *c = &h->task->consumer;
	const struct consumer_record record = {
	    .profile = c->profile, .since = h->now};
	struct roster *r = &h->roster;
	struct seat *seats = xcalloc(r->n + 1, sizeof(*seats));

	c->seat = find_free_number(r);
	if (r->n > 0)
		memcpy(seats, r->seats, r->n * sizeof(*seats));
	free(r->seats);
	r->seats = seats;
	seats[r->n++] = (struct seat){.number = c->seat, .buffer = c->buffer};
	strategy_share_pins(h, c->seat);
	h->is_changed = true;
	return tbl_consumers_put(h->tx, &h->key, c->seat, &record);
}

static enum err
read_seated(struct handling *h, const struct seat *s, struct consumer_record *c)
{
	enum err e = tbl_consumers_get(h->tx, &h->key, s->number, c);

	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

/* Find the consumer's seat, if the task is a repeat, and the last anonymous. */
static enum err
search_roster(struct handling *h, struct seat **anonymous)
{
	struct consumer_record other;
	size_t i;
	enum err e;

	for (i = 0; i < h->roster.n; i++) {
		if ((e = read_seated(h, &h->roster.seats[i], &other)) != ERR_OK)
			return e;
		if (other.profile.token == h->task->consumer.profile.token)
			h->seat = &h->roster.seats[i];
		else if (other.profile.login[0] == '\0')
			*anonymous = &h->roster.seats[i];
	}
	return ERR_OK;
}

enum err
consumers_join(struct handling *h)
{
	struct task_consumer *c = &h->task->consumer;
	size_t limit = (size_t)h->sub.settings.numbers[SUBSCRIPTION_CONSUMERS];
	struct seat *anonymous = NULL;
	enum err e = search_roster(h, &anonymous);

	c->made = h->sub.made;
	c->changes = h->sub.changes;
	c->seat = h->seat == NULL ? 0 : h->seat->number;
	if (e != ERR_OK || h->seat != NULL)
		return e;
	if (h->roster.n < ROSTER_MOST && (limit == 0 || h->roster.n < limit))
		return add_seat(h);
	if (anonymous == NULL || c->profile.login[0] == '\0')
		return ERR_GROUP_FULL;
	e = remove_seat(h, anonymous, false);
	return e == ERR_OK ? add_seat(h) : e;
}

/* Set the consumer's state, and its seat and record if it still has them. */
static enum err
identify(struct handling *h)
{
	struct task_consumer *c = &h->task->consumer;
	struct seat *seat = handling_seat(h, c->seat);
	enum err e = seat == NULL ? ERR_OK : read_seated(h, seat, &h->consumer);

	if (e != ERR_OK)
		return e;
	if (seat != NULL && h->consumer.profile.token == c->profile.token)
		h->seat = seat;
	if (c->made != h->sub.made || c->changes != h->sub.changes)
		c->state = CONSUMER_DROPPED;
	else
		c->state = h->seat == NULL ? CONSUMER_EVICTED : CONSUMER_SEATED;
	return ERR_OK;
}

/* A handling_visit_f, for the messages of a delivery that never arrived. */
static enum err
recall(struct handling *h, struct message *m, bool *stays)
{
	int64_t i;

	*stays = true;
	if (m->state != MESSAGE_OUT || m->holder != h->seat->number)
		return ERR_OK;
	for (i = 0; i < h->consumer.nplaces; i++)
		if (h->consumer.places[i] == m->place)
			handling_postpone(h, m, MESSAGE_AT_ONCE);
	return ERR_OK;
}

/*
 * Take back what the consumer never got, and carry out its answers.  In that
 * order: a rejection that is sent again must not count against a redelivery.
 */
static enum err
catch_up(struct handling *h)
{
	const struct task_consumer *c = &h->task->consumer;
	enum err e = ERR_OK;

	if (h->seat != NULL && h->consumer.sequence != c->received &&
	    h->consumer.nplaces > 0) {
		e = handling_visit(h, recall, handling_count_held(h));
		h->consumer.nplaces = 0;
	}
	return e == ERR_OK && c->made == h->sub.made ? answering_run(h) : e;
}

static void
note_delivery(struct handling *h)
{
	struct consumer_record *record = &h->consumer;
	struct page *pg = h->task->page;
	size_t i;

	record->sequence = h->task->consumer.sequence;
	record->nplaces = (int64_t)page_count(pg);
	record->delivered += record->nplaces;
	for (i = 0; i < page_count(pg); i++) {
		record->places[i] = origin_place(&h->origin, page_entry(pg, i));
		rate_add(&record->rate, h->now);
	}
}

static enum err
take_seated(struct handling *h)
{
	struct task_consumer *c = &h->task->consumer;
	int64_t scan_from;
	enum err e;

	if (h->consumer.pin_epoch != h->sub.pin_epoch)
		h->consumer.scan_from = 0;
	h->consumer.pin_epoch = h->sub.pin_epoch;
	scan_from = h->consumer.scan_from;
	if ((e = taking_run(h, c->seat)) != ERR_OK)
		return e;
	if (page_count(h->task->page) > 0)
		note_delivery(h);
	c->out = h->seat->out;
	c->wants_timings =
	    h->sub.settings.numbers[SUBSCRIPTION_STATISTICS] != 0;
	if (c->profile.has_timings)
		h->consumer.profile = c->profile;
	else if (!h->is_changed && h->consumer.scan_from >= scan_from &&
		 h->consumer.scan_from < scan_from + LITTLE)
		return ERR_OK;
	return tbl_consumers_put(h->tx, &h->key, c->seat, &h->consumer);
}

/* A fetcher gets a row only so that its messages can be listed with it. */
static enum err
fetch(struct handling *h)
{
	struct consumer_record record = {.profile = h->task->consumer.profile};
	unsigned char raw[CONSUMER_PROFILE_SIZE];
	size_t n = consumer_profile_encode(raw, &record.profile);
	uint32_t holder = ROSTER_MOST + 1 +
			  (uint32_t)(origin_hash(slice(raw, n)) %
				     (MESSAGE_HOLDERS - ROSTER_MOST - 1));
	enum err e = taking_run(h, holder);

	if (e != ERR_OK || page_count(h->task->page) == 0)
		return e;
	record.profile.token = holder;
	e = tbl_consumers_get(h->tx, &h->key, holder, &h->consumer);
	return e == ERR_NO_EVENT
		   ? tbl_consumers_put(h->tx, &h->key, holder, &record)
		   : e;
}

bool
consumers_want_links(const struct handling *h)
{
	if ((h->task->named & 1u << SUBSCRIPTION_AS_KURRENTDB) != 0)
		return true;
	/* An older worker's consumer could not acknowledge a tombstone. */
	if (h->task->consumer.seat != 0)
		return !h->origin.has_tombstone;
	return h->sub.settings.numbers[SUBSCRIPTION_AS_KURRENTDB] != 0;
}

enum err
consumers_take(struct handling *h)
{
	const struct task_consumer *c = &h->task->consumer;
	enum err e;

	page_reset(h->task->page);
	h->task->may_be_lost = c->answers.n == 0 && answering_finds_lost(h);
	if (c->seat == 0)
		return fetch(h);
	if ((e = identify(h)) != ERR_OK ||
	    (h->seat != NULL && c->sequence < h->consumer.sequence))
		return e;
	e = catch_up(h);
	return e == ERR_OK && c->state == CONSUMER_SEATED ? take_seated(h) : e;
}

enum err
consumers_leave(struct handling *h)
{
	enum err e = identify(h);

	if (e != ERR_OK || (e = catch_up(h)) != ERR_OK || h->seat == NULL)
		return e;
	return remove_seat(h, h->seat, h->task->kind == TASK_LEAVE);
}

enum err
consumers_drop(struct handling *h)
{
	while (h->roster.n > 0)
		handling_wake(h, &h->roster.seats[--h->roster.n]);
	h->is_changed = true;
	return tbl_consumers_clear(h->tx, &h->key);
}
