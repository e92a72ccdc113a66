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
#define MAX_UNSAVED 1024

static enum err
remove_slot(struct open_group *g, struct consumer_slot *slot, bool is_attempt)
{
	struct consumer_list *r = &g->list;
	size_t i = (size_t)(slot - r->slots);
	uint32_t number = slot->number;
	enum err e = timeouts_reclaim(g, slot, is_attempt);

	if (e != ERR_OK)
		return e;
	g->slot = NULL;
	group_wake(g, slot);
	memmove(slot, slot + 1, (--r->n - i) * sizeof(*slot));
	r->turn -= r->turn > i;
	strategy_unpin(g, number);
	g->is_changed = true;
	return tbl_consumers_put(g->tx, &g->key, number, NULL);
}

static uint32_t
find_free_number(const struct consumer_list *r)
{
	bool is_used[CONSUMERS_MAX + 1] = {true};
	uint32_t number = 0;
	size_t i;

	for (i = 0; i < r->n; i++)
		is_used[r->slots[i].number] = true;
	while (is_used[number])
		number++;
	return number;
}

static enum err
add_slot(struct open_group *g)
{
	struct task_consumer *c = &g->task->consumer;
	const struct consumer_record record = {
	    .profile = c->profile, .since = g->now};
	struct consumer_list *r = &g->list;
	struct consumer_slot *slots = xcalloc(r->n + 1, sizeof(*slots));

	c->slot = find_free_number(r);
	if (r->n > 0)
		memcpy(slots, r->slots, r->n * sizeof(*slots));
	free(r->slots);
	r->slots = slots;
	slots[r->n++] =
	    (struct consumer_slot){.number = c->slot, .buffer = c->buffer};
	strategy_share_pins(g, c->slot);
	g->is_changed = true;
	return tbl_consumers_put(g->tx, &g->key, c->slot, &record);
}

static enum err
read_consumer(struct open_group *g, const struct consumer_slot *s,
    struct consumer_record *c)
{
	enum err e = tbl_consumers_get(g->tx, &g->key, s->number, c);

	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

/* Find the consumer's slot, if the task is a retry, and the last anonymous. */
static enum err
search_list(struct open_group *g, struct consumer_slot **anonymous)
{
	struct consumer_record other;
	size_t i;
	enum err e;

	for (i = 0; i < g->list.n; i++) {
		if ((e = read_consumer(g, &g->list.slots[i], &other)) != ERR_OK)
			return e;
		if (other.profile.token == g->task->consumer.profile.token)
			g->slot = &g->list.slots[i];
		else if (other.profile.login[0] == '\0')
			*anonymous = &g->list.slots[i];
	}
	return ERR_OK;
}

enum err
consumers_join(struct open_group *g)
{
	struct task_consumer *c = &g->task->consumer;
	size_t limit = (size_t)g->rec.settings.numbers[GROUP_CONSUMERS];
	struct consumer_slot *anonymous = NULL;
	enum err e = search_list(g, &anonymous);

	c->created = g->rec.created;
	c->changes = g->rec.changes;
	c->slot = g->slot == NULL ? 0 : g->slot->number;
	if (e != ERR_OK || g->slot != NULL)
		return e;
	if (g->list.n < CONSUMERS_MAX && (limit == 0 || g->list.n < limit))
		return add_slot(g);
	if (anonymous == NULL || c->profile.login[0] == '\0')
		return ERR_GROUP_FULL;
	e = remove_slot(g, anonymous, false);
	return e == ERR_OK ? add_slot(g) : e;
}

/* Set the consumer's state, and its slot and record if it still has them. */
static enum err
identify(struct open_group *g)
{
	struct task_consumer *c = &g->task->consumer;
	struct consumer_slot *slot = group_slot(g, c->slot);
	enum err e =
	    slot == NULL ? ERR_OK : read_consumer(g, slot, &g->consumer);

	if (e != ERR_OK)
		return e;
	if (slot != NULL && g->consumer.profile.token == c->profile.token)
		g->slot = slot;
	if (c->created != g->rec.created || c->changes != g->rec.changes)
		c->state = CONSUMER_DROPPED;
	else
		c->state = g->slot == NULL ? CONSUMER_EVICTED : CONSUMER_JOINED;
	return ERR_OK;
}

/* A group_visit_f, for the messages of a delivery that never arrived. */
static enum err
recall(struct open_group *g, struct message *m, bool *stays)
{
	int64_t i;

	*stays = true;
	if (m->state != MESSAGE_IN_FLIGHT || m->assignee != g->slot->number)
		return ERR_OK;
	for (i = 0; i < g->consumer.nplaces; i++)
		if (g->consumer.places[i] == m->place)
			group_postpone(g, m, MESSAGE_AT_ONCE);
	return ERR_OK;
}

/*
 * Reclaim what the consumer never got, and apply its acks.  In that order: a
 * rejection that is sent again must not count against a redelivery.
 */
static enum err
catch_up(struct open_group *g)
{
	const struct task_consumer *c = &g->task->consumer;
	enum err e = ERR_OK;

	if (g->slot != NULL && g->consumer.sequence != c->received &&
	    g->consumer.nplaces > 0) {
		e = group_visit(g, recall, group_count_held(g));
		g->consumer.nplaces = 0;
	}
	return e == ERR_OK && c->created == g->rec.created ? acknowledge_run(g)
							   : e;
}

static void
record_delivery(struct open_group *g)
{
	struct consumer_record *record = &g->consumer;
	struct page *pg = g->task->page;
	size_t i;

	record->sequence = g->task->consumer.sequence;
	record->nplaces = (int64_t)page_count(pg);
	record->delivered += record->nplaces;
	for (i = 0; i < page_count(pg); i++) {
		record->places[i] =
		    group_feed_place(&g->feed, page_entry(pg, i));
		rate_add(&record->rate, g->now);
	}
}

static enum err
fetch_connected(struct open_group *g)
{
	struct task_consumer *c = &g->task->consumer;
	int64_t scan_from;
	enum err e;

	if (g->consumer.pin_epoch != g->rec.pin_epoch)
		g->consumer.scan_from = 0;
	g->consumer.pin_epoch = g->rec.pin_epoch;
	scan_from = g->consumer.scan_from;
	if ((e = fetch_run(g, c->slot)) != ERR_OK)
		return e;
	if (page_count(g->task->page) > 0)
		record_delivery(g);
	c->in_flight = g->slot->in_flight;
	c->wants_timings = g->rec.settings.numbers[GROUP_STATISTICS] != 0;
	if (c->profile.has_timings)
		g->consumer.profile = c->profile;
	else if (!g->is_changed && g->consumer.scan_from >= scan_from &&
		 g->consumer.scan_from < scan_from + MAX_UNSAVED)
		return ERR_OK;
	return tbl_consumers_put(g->tx, &g->key, c->slot, &g->consumer);
}

/*
 * An HTTP consumer gets a row only to be listed with its messages.  If two hash
 * to the same row, the later one takes it: the other has probably gone.
 */
static enum err
fetch_by_http(struct open_group *g)
{
	struct consumer_record record = {.profile = g->task->consumer.profile};
	unsigned char raw[CONSUMER_PROFILE_SIZE];
	size_t n = consumer_profile_encode(raw, &record.profile);
	uint32_t assignee = CONSUMERS_MAX + 1 +
			    (uint32_t)(group_feed_hash(slice(raw, n)) %
				       (MESSAGE_ASSIGNEES - CONSUMERS_MAX - 1));
	enum err e = fetch_run(g, assignee);

	if (e != ERR_OK || page_count(g->task->page) == 0)
		return e;
	record.profile.token = assignee;
	e = tbl_consumers_get(g->tx, &g->key, assignee, &g->consumer);
	if (e == ERR_NO_EVENT ||
	    (e == ERR_OK &&
		strcmp(g->consumer.profile.name, record.profile.name) != 0))
		e = tbl_consumers_put(g->tx, &g->key, assignee, &record);
	return e;
}

bool
consumers_want_links(const struct open_group *g)
{
	if ((g->task->named & 1u << GROUP_AS_KURRENTDB) != 0)
		return true;
	/* An older worker's consumer could not acknowledge a tombstone. */
	if (g->task->consumer.slot != 0)
		return !g->feed.has_tombstone;
	return g->rec.settings.numbers[GROUP_AS_KURRENTDB] != 0;
}

enum err
consumers_fetch(struct open_group *g)
{
	const struct task_consumer *c = &g->task->consumer;
	enum err e;

	page_reset(g->task->page);
	g->task->may_be_lost = c->acks.n == 0 && acknowledge_finds_lost(g);
	if (c->slot == 0)
		return fetch_by_http(g);
	if ((e = identify(g)) != ERR_OK ||
	    (g->slot != NULL && c->sequence < g->consumer.sequence))
		return e;
	e = catch_up(g);
	return e == ERR_OK && c->state == CONSUMER_JOINED ? fetch_connected(g)
							  : e;
}

enum err
consumers_leave(struct open_group *g)
{
	enum err e = identify(g);

	if (e != ERR_OK || (e = catch_up(g)) != ERR_OK || g->slot == NULL)
		return e;
	return remove_slot(g, g->slot, g->task->kind == TASK_LEAVE);
}

enum err
consumers_drop(struct open_group *g)
{
	while (g->list.n > 0)
		group_wake(g, &g->list.slots[--g->list.n]);
	g->is_changed = true;
	return tbl_consumers_clear(g->tx, &g->key);
}
