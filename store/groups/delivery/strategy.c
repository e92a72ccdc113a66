#include "config.h"

#include <assert.h>

#include "store/groups/delivery/strategy.h"
#include "store/groups/delivery/stream_set.h"
#include "store/groups/group.h"

/* How long a reservation lasts.  A failover must fit into it. */
#define COLLECT_MS 10000

static_assert(STREAM_SET_OLD % PIN_BUCKETS == 0,
    "the order keys of older versions fall into the same buckets");

bool
strategy_has_capacity(const struct consumer_slot *s)
{
	return !s->is_stalled && s->in_flight + s->reserved < s->buffer;
}

struct consumer_slot *
strategy_next(struct open_group *g)
{
	struct consumer_list *r = &g->list;
	bool is_round_robin = g->rec.settings.strategy == GROUP_ROUND_ROBIN;
	size_t tried, i = is_round_robin ? r->turn : 0;

	for (tried = 0; tried < r->n; tried++, i++) {
		if (i >= r->n)
			i = 0;
		if (strategy_has_capacity(&r->slots[i])) {
			r->turn = i + 1;
			return &r->slots[i];
		}
	}
	return NULL;
}

void
strategy_reserve(
    struct open_group *g, struct message *m, struct consumer_slot *s)
{
	assert(m->state == MESSAGE_WAITING);
	m->assignee = s->number;
	if (s->reserved++ == 0)
		s->collect_by = g->now + COLLECT_MS;
	group_expire_at(g, s->collect_by);
	group_wake(g, s);
}

void
strategy_record_fetch(struct open_group *g)
{
	if (g->slot->is_stalled)
		g->is_changed = true;
	g->slot->is_stalled = false;
	if (g->slot->reserved > 0)
		g->slot->collect_by = g->now + COLLECT_MS;
}

static uint32_t
get_pin(const struct open_group *g, size_t bucket)
{
	const unsigned char *p = g->pins.slots[bucket];
	uint32_t slot = (uint32_t)p[0] << 8 | p[1];

	return slot <= CONSUMERS_MAX ? slot : 0;
}

static void
set_pin(struct open_group *g, size_t bucket, uint32_t slot)
{
	g->pins.slots[bucket][0] = (unsigned char)(slot >> 8);
	g->pins.slots[bucket][1] = (unsigned char)slot;
	g->has_new_pins = true;
}

/* The slots with the fewest and the most buckets, and the difference. */
struct spread {
	uint32_t min, max;
	int gap;
};

static struct spread
measure_spread(const struct open_group *g)
{
	uint16_t counts[CONSUMERS_MAX + 1] = {0};
	uint32_t slot = g->list.slots[0].number;
	struct spread s = {slot, slot, 0};
	size_t i;

	for (i = 0; i < PIN_BUCKETS; i++)
		counts[get_pin(g, i)]++;
	for (i = 1; i < g->list.n; i++) {
		slot = g->list.slots[i].number;
		if (counts[slot] < counts[s.min])
			s.min = slot;
		if (counts[slot] > counts[s.max])
			s.max = slot;
	}
	s.gap = counts[s.max] - counts[s.min];
	return s;
}

uint32_t
strategy_owner(struct open_group *g, uint64_t order_key)
{
	size_t bucket = order_key % PIN_BUCKETS;

	assert(g->list.n > 0);
	if (get_pin(g, bucket) == 0)
		set_pin(g, bucket, measure_spread(g).min);
	return get_pin(g, bucket);
}

/*
 * The others differ by one bucket at most, so any wider gap is the new one's.
 */
void
strategy_share_pins(struct open_group *g, uint32_t slot)
{
	struct spread s;
	size_t bucket;

	if (!group_settings_pin(&g->rec.settings))
		return;
	g->has_new_pins = true;
	while ((s = measure_spread(g)).gap > 1 && s.min == slot) {
		for (bucket = 0; get_pin(g, bucket) != s.max; bucket++)
			continue;
		set_pin(g, bucket, slot);
	}
}

void
strategy_unpin(struct open_group *g, uint32_t slot)
{
	size_t bucket;

	if (!group_settings_pin(&g->rec.settings))
		return;
	g->rec.pin_epoch++;
	g->task->wakes = true;
	for (bucket = 0; bucket < PIN_BUCKETS; bucket++)
		if (get_pin(g, bucket) == slot)
			set_pin(g, bucket, 0);
}
