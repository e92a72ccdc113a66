#include "config.h"

#include <stdlib.h>

#include "lib/identity.h"
#include "store/events/filter_json.h"
#include "store/events/page.h"
#include "store/groups/group.h"
#include "store/write/append.h"

enum err
group_open(struct open_group *g, struct slice stream,
    const struct identity *who, bool is_free)
{
	const struct group_settings *s = &g->rec.settings;
	char why[PATTERN_WHY_SIZE];

	filter_fini(&g->filter);
	if (s->filter_len > 0 &&
	    !filter_json_read(&g->filter, group_settings_filter(s), why))
		return ERR_CORRUPT;
	g->feed = (struct group_feed){.name = stream,
	    .who = who,
	    .filter = s->filter_len > 0 ? &g->filter : NULL,
	    .resolves_links = s->numbers[GROUP_RESOLVES_LINKS] != 0,
	    .as_kurrentdb = s->numbers[GROUP_AS_KURRENTDB] != 0,
	    .keeps_links = g->keeps_links,
	    .by_correlation = s->strategy == GROUP_BY_CORRELATION};
	return group_feed_open(&g->feed, g->tx, is_free);
}

enum err
group_load(struct open_group *g)
{
	enum err e;

	if (!g->rec.has_consumers)
		return ERR_OK;
	e = tbl_consumer_list_get(g->tx, &g->key, &g->list);
	if (e == ERR_OK && group_settings_pin(&g->rec.settings))
		e = tbl_pins_get(g->tx, &g->key, &g->pins);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
group_save(struct open_group *g)
{
	enum err e = ERR_OK;

	if (g->has_new_pins)
		e = tbl_pins_put(g->tx, &g->key, &g->pins);
	if (e != ERR_OK || !g->is_changed)
		return e;
	if (group_count_held(g) == 0)
		g->rec.expires = INT64_MAX;
	if (g->now / RATE_WINDOW_MS > g->rec.rate.window)
		rate_advance(&g->rec.rate, g->now); /* for timeouts.c */
	g->rec.has_consumers = g->list.n > 0;
	if (g->rec.has_consumers)
		e = tbl_consumer_list_put(g->tx, &g->key, &g->list);
	return e == ERR_OK ? tbl_groups_put(g->tx, &g->key, &g->rec) : e;
}

void
group_close(struct open_group *g)
{
	filter_fini(&g->filter);
	free(g->list.slots);
	g->list = (struct consumer_list){.n = 0};
}

struct consumer_slot *
group_slot(struct open_group *g, uint32_t assignee)
{
	size_t i;

	if (g->slot != NULL && g->slot->number == assignee)
		return g->slot;
	for (i = 0; assignee > 0 && i < g->list.n; i++)
		if (g->list.slots[i].number == assignee)
			return &g->list.slots[i];
	return NULL;
}

void
group_wake(struct open_group *g, const struct consumer_slot *s)
{
	if (s != g->slot)
		g->task->woken |= UINT64_C(1) << s->number % TASK_CHANNELS;
}

void
group_expire_at(struct open_group *g, int64_t ms)
{
	if (ms < g->rec.expires)
		g->rec.expires = ms;
	g->is_changed = true;
}

void
group_release(struct open_group *g, struct message *m)
{
	struct consumer_slot *s = group_slot(g, m->assignee);

	g->is_changed = true;
	m->assignee = 0;
	if (m->state == MESSAGE_IN_FLIGHT)
		g->rec.in_flight--;
	else
		g->rec.waiting--;
	if (s == NULL)
		return;
	if (m->state == MESSAGE_IN_FLIGHT)
		s->in_flight--;
	else if (--s->reserved == 0)
		s->collect_by = 0;
	group_wake(g, s);
}

void
group_finish(struct open_group *g, struct message *m)
{
	group_release(g, m);
	g->rec.has_progress = true;
	g->rec.finished++;
}

void
group_postpone(struct open_group *g, struct message *m, int64_t due)
{
	group_release(g, m);
	g->rec.waiting++;
	m->state = MESSAGE_WAITING;
	m->due = due;
	if (due < g->rec.scan_at)
		g->rec.scan_at = due;
	g->task->wakes = true;
}

static enum err
visit_block(struct open_group *g, group_visit_f *visit, struct message_block *b,
    uint64_t *met)
{
	bool stays, is_changed = false;
	unsigned int i, n = 0;
	struct message m;
	enum err e;

	for (i = 0; i < b->n; i++) {
		m = b->messages[i];
		*met += m.state == MESSAGE_IN_FLIGHT || m.assignee > 0;
		if ((e = visit(g, &m, &stays)) != ERR_OK)
			return e;
		if (!stays || message_differs(&m, &b->messages[i]))
			is_changed = true;
		if (stays)
			b->messages[n++] = m;
	}
	b->n = n;
	return is_changed ? tbl_messages_put(g->tx, &g->key, b) : ERR_OK;
}

enum err
group_visit(struct open_group *g, group_visit_f *visit, uint64_t held)
{
	struct message_block b;
	uint64_t number = 0, met = 0;
	enum err e = ERR_OK;

	while (e == ERR_OK && met < held) {
		e = tbl_messages_next(g->tx, &g->key, number, &b);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		number = b.number + 1;
		e = visit_block(g, visit, &b, &met);
	}
	return e;
}

uint64_t
group_count_held(const struct open_group *g)
{
	uint64_t n = g->rec.in_flight;
	size_t i;

	for (i = 0; i < g->list.n; i++)
		n += g->list.slots[i].reserved;
	return n;
}

enum err
group_delete_stream(struct open_group *g, struct slice stream)
{
	struct append a = {.kind = APPEND_SOFT_DELETE,
	    .stream = stream,
	    .expected = EXPECT_ANY,
	    .who = identity_server()};

	guid_random(&a.deletion);
	return append_apply(&a, g->batch); /* whether or not it was there */
}

enum err
group_add(struct open_group *g, const struct message *m)
{
	uint64_t number = (uint64_t)m->place / MESSAGE_BLOCK;
	struct message_block b;
	unsigned int i;
	enum err e = tbl_messages_next(g->tx, &g->key, number, &b);

	if (e == ERR_NO_EVENT || (e == ERR_OK && b.number != number))
		b.n = 0;
	else if (e != ERR_OK)
		return e;
	b.number = number;
	for (i = 0; i < b.n; i++)
		if (b.messages[i].place == m->place)
			return ERR_TAKEN;
	for (i = b.n; i > 0 && b.messages[i - 1].place > m->place; i--)
		b.messages[i] = b.messages[i - 1];
	b.messages[i] = *m;
	b.n++;
	return tbl_messages_put(g->tx, &g->key, &b);
}

enum err
group_requeue(struct open_group *g, int64_t place, struct page *pg)
{
	struct message m = {
	    .place = place, .state = MESSAGE_WAITING, .due = MESSAGE_AT_ONCE};
	enum err e;

	page_reset(pg);
	if ((e = group_feed_read_one(&g->feed, place, pg)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	m.id = group_feed_id(&g->feed, page_entry(pg, 0));
	m.source = group_feed_order_key(&g->feed, page_entry(pg, 0));
	if ((e = group_add(g, &m)) == ERR_OK)
		g->rec.waiting++;
	return e;
}
