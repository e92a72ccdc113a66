#include "config.h"

#include <assert.h>

#include "store/groups/delivery/strategy.h"
#include "store/groups/delivery/stream_set.h"
#include "store/groups/group.h"

/* How long a reservation lasts.  A failover must fit into it. */
#define COLLECT_MS 10000

static_assert(SOURCE_OLD % PIN_BUCKETS == 0,
    "the order keys of older versions fall into the same buckets");

bool
strategy_has_room(const struct seat *s)
{
	return !s->is_stalled && s->out + s->reserved < s->buffer;
}

struct seat *
strategy_next(struct handling *h)
{
	struct roster *r = &h->roster;
	bool by_turns = h->sub.settings.strategy == SUBSCRIPTION_BY_TURNS;
	size_t tried, i = by_turns ? r->turn : 0;

	for (tried = 0; tried < r->n; tried++, i++) {
		if (i >= r->n)
			i = 0;
		if (strategy_has_room(&r->seats[i])) {
			r->turn = i + 1;
			return &r->seats[i];
		}
	}
	return NULL;
}

void
strategy_reserve(struct handling *h, struct message *m, struct seat *s)
{
	assert(m->state == MESSAGE_WAITS);
	m->holder = s->number;
	if (s->reserved++ == 0)
		s->collect_by = h->now + COLLECT_MS;
	handling_expire_at(h, s->collect_by);
	handling_wake(h, s);
}

void
strategy_note_visit(struct handling *h)
{
	if (h->seat->is_stalled)
		h->is_changed = true;
	h->seat->is_stalled = false;
	if (h->seat->reserved > 0)
		h->seat->collect_by = h->now + COLLECT_MS;
}

static uint32_t
get_pin(const struct handling *h, size_t bucket)
{
	const unsigned char *p = h->pins.seats[bucket];
	uint32_t seat = (uint32_t)p[0] << 8 | p[1];

	return seat <= ROSTER_MOST ? seat : 0;
}

static void
set_pin(struct handling *h, size_t bucket, uint32_t seat)
{
	h->pins.seats[bucket][0] = (unsigned char)(seat >> 8);
	h->pins.seats[bucket][1] = (unsigned char)seat;
	h->has_new_pins = true;
}

/* The seats with the fewest and the most buckets, and the difference. */
struct spread {
	uint32_t fewest, most;
	int gap;
};

static struct spread
measure_spread(const struct handling *h)
{
	uint16_t counts[ROSTER_MOST + 1] = {0};
	uint32_t seat = h->roster.seats[0].number;
	struct spread s = {seat, seat, 0};
	size_t i;

	for (i = 0; i < PIN_BUCKETS; i++)
		counts[get_pin(h, i)]++;
	for (i = 1; i < h->roster.n; i++) {
		seat = h->roster.seats[i].number;
		if (counts[seat] < counts[s.fewest])
			s.fewest = seat;
		if (counts[seat] > counts[s.most])
			s.most = seat;
	}
	s.gap = counts[s.most] - counts[s.fewest];
	return s;
}

uint32_t
strategy_owner(struct handling *h, uint64_t order_key)
{
	size_t bucket = order_key % PIN_BUCKETS;

	assert(h->roster.n > 0);
	if (get_pin(h, bucket) == 0)
		set_pin(h, bucket, measure_spread(h).fewest);
	return get_pin(h, bucket);
}

/*
 * The others differ by one bucket at most, so any wider gap is the new one's.
 */
void
strategy_share_pins(struct handling *h, uint32_t seat)
{
	struct spread s;
	size_t bucket;

	if (!subscription_settings_pin(&h->sub.settings))
		return;
	h->has_new_pins = true;
	while ((s = measure_spread(h)).gap > 1 && s.fewest == seat) {
		for (bucket = 0; get_pin(h, bucket) != s.most; bucket++)
			continue;
		set_pin(h, bucket, seat);
	}
}

void
strategy_unpin(struct handling *h, uint32_t seat)
{
	size_t bucket;

	if (!subscription_settings_pin(&h->sub.settings))
		return;
	h->sub.pin_epoch++;
	h->task->wakes = true;
	for (bucket = 0; bucket < PIN_BUCKETS; bucket++)
		if (get_pin(h, bucket) == seat)
			set_pin(h, bucket, 0);
}
