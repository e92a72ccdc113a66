#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/identity.h"
#include "store/events/filter_json.h"
#include "store/events/page.h"
#include "store/groups/group.h"
#include "store/groups/parked/parked.h"
#include "store/write/append.h"

enum err
handling_open(struct handling *h, struct slice stream,
    const struct identity *who, bool is_free)
{
	const struct subscription_settings *s = &h->sub.settings;
	char why[PATTERN_WHY_SIZE];

	filter_fini(&h->filter);
	if (s->filter_len > 0 &&
	    !filter_json_read(&h->filter, subscription_settings_filter(s), why))
		return ERR_CORRUPT;
	h->origin = (struct origin){.name = stream,
	    .who = who,
	    .filter = s->filter_len > 0 ? &h->filter : NULL,
	    .resolves_links = s->numbers[SUBSCRIPTION_RESOLVES_LINKS] != 0,
	    .as_kurrentdb = s->numbers[SUBSCRIPTION_AS_KURRENTDB] != 0,
	    .keeps_links = h->keeps_links,
	    .by_correlation = s->strategy == SUBSCRIPTION_BY_CORRELATION};
	return origin_open(&h->origin, h->tx, is_free);
}

enum err
handling_load(struct handling *h)
{
	enum err e;

	if (!h->sub.has_roster)
		return ERR_OK;
	e = tbl_roster_get(h->tx, &h->key, &h->roster);
	if (e == ERR_OK && subscription_settings_pin(&h->sub.settings))
		e = tbl_pins_get(h->tx, &h->key, &h->pins);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
handling_save(struct handling *h)
{
	enum err e = ERR_OK;

	if (h->has_new_pins)
		e = tbl_pins_put(h->tx, &h->key, &h->pins);
	if (e != ERR_OK || !h->is_changed)
		return e;
	if (handling_count_held(h) == 0)
		h->sub.expires = INT64_MAX;
	h->sub.has_roster = h->roster.n > 0;
	if (h->sub.has_roster)
		e = tbl_roster_put(h->tx, &h->key, &h->roster);
	return e == ERR_OK ? tbl_subscriptions_put(h->tx, &h->key, &h->sub) : e;
}

void
handling_close(struct handling *h)
{
	filter_fini(&h->filter);
	free(h->roster.seats);
	h->roster = (struct roster){.n = 0};
}

struct seat *
handling_seat(struct handling *h, uint32_t holder)
{
	size_t i;

	if (h->seat != NULL && h->seat->number == holder)
		return h->seat;
	for (i = 0; holder > 0 && i < h->roster.n; i++)
		if (h->roster.seats[i].number == holder)
			return &h->roster.seats[i];
	return NULL;
}

void
handling_wake(struct handling *h, const struct seat *s)
{
	if (s != h->seat)
		h->task->woken |= UINT64_C(1) << s->number % TASK_CHANNELS;
}

void
handling_expire_at(struct handling *h, int64_t ms)
{
	if (ms < h->sub.expires)
		h->sub.expires = ms;
	h->is_changed = true;
}

void
handling_release(struct handling *h, struct message *m)
{
	struct seat *s = handling_seat(h, m->holder);

	h->is_changed = true;
	m->holder = 0;
	if (m->state == MESSAGE_OUT)
		h->sub.out--;
	else
		h->sub.waiting--;
	if (s == NULL)
		return;
	if (m->state == MESSAGE_OUT)
		s->out--;
	else if (--s->reserved == 0)
		s->collect_by = 0;
	handling_wake(h, s);
}

void
handling_finish(struct handling *h, struct message *m)
{
	handling_release(h, m);
	h->sub.has_progress = true;
	h->sub.finished++;
}

void
handling_postpone(struct handling *h, struct message *m, int64_t due)
{
	handling_release(h, m);
	h->sub.waiting++;
	m->state = MESSAGE_WAITS;
	m->due = due;
	if (due < h->sub.look)
		h->sub.look = due;
	h->task->wakes = true;
}

/* In ms, for a message that has been retried so many times. */
static int64_t
back_off(const struct subscription_settings *s, uint32_t retries)
{
	int64_t first = s->numbers[SUBSCRIPTION_RETRY_DELAY],
		most = s->numbers[SUBSCRIPTION_MAX_RETRY_DELAY],
		delay = first << (MIN(retries, 31));

	if (most < first)
		return first;
	return MIN(delay, most);
}

enum err
handling_give_back(struct handling *h, struct message *m, bool *stays)
{
	int64_t most = h->sub.settings.numbers[SUBSCRIPTION_RETRIES], delay;
	char reason[64];

	*stays = m->retries < most;
	if (*stays) {
		delay = back_off(&h->sub.settings, m->retries++);
		handling_postpone(h, m, delay > 0 ? h->now + delay : 0);
		return ERR_OK;
	}
	handling_finish(h, m);
	snprintf(
	    reason, sizeof(reason), "Reached retry count of %d", (int)most);
	return parked_add(h, m, slice_str(reason));
}

static enum err
visit_block(struct handling *h, handling_visit_f *visit,
    struct message_block *b, uint64_t *met)
{
	bool stays, is_changed = false;
	unsigned int i, n = 0;
	struct message m;
	enum err e;

	for (i = 0; i < b->n; i++) {
		m = b->messages[i];
		*met += m.state == MESSAGE_OUT || m.holder > 0;
		if ((e = visit(h, &m, &stays)) != ERR_OK)
			return e;
		if (!stays || message_differs(&m, &b->messages[i]))
			is_changed = true;
		if (stays)
			b->messages[n++] = m;
	}
	b->n = n;
	return is_changed ? tbl_messages_put(h->tx, &h->key, b) : ERR_OK;
}

enum err
handling_visit(struct handling *h, handling_visit_f *visit, uint64_t held)
{
	struct message_block b;
	uint64_t number = 0, met = 0;
	enum err e = ERR_OK;

	while (e == ERR_OK && met < held) {
		e = tbl_messages_next(h->tx, &h->key, number, &b);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		number = b.number + 1;
		e = visit_block(h, visit, &b, &met);
	}
	return e;
}

uint64_t
handling_count_held(const struct handling *h)
{
	uint64_t n = h->sub.out;
	size_t i;

	for (i = 0; i < h->roster.n; i++)
		n += h->roster.seats[i].reserved;
	return n;
}

enum err
handling_append(struct handling *h, struct slice stream, const struct event *ev,
    enum err *outcome)
{
	struct new_event ne;
	struct append a = {.kind = APPEND_EVENTS,
	    .stream = stream,
	    .expected = EXPECT_ANY,
	    .who = identity_server(),
	    .events = &ne,
	    .n = 1};
	enum err e;

	if ((e = new_event_init(&ne, ev)) != ERR_OK)
		return e;
	e = append_apply(&a, h->batch);
	new_event_fini(&ne);
	*outcome = a.outcome;
	return e;
}

enum err
handling_delete_stream(struct handling *h, struct slice stream)
{
	struct append a = {.kind = APPEND_SOFT_DELETE,
	    .stream = stream,
	    .expected = EXPECT_ANY,
	    .who = identity_server()};

	guid_random(&a.deletion);
	return append_apply(&a, h->batch); /* whether or not it was there */
}

enum err
handling_add(struct handling *h, const struct message *m)
{
	uint64_t number = (uint64_t)m->place / MESSAGE_BLOCK;
	struct message_block b;
	unsigned int i;
	enum err e = tbl_messages_next(h->tx, &h->key, number, &b);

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
	return tbl_messages_put(h->tx, &h->key, &b);
}

enum err
handling_bring_back(struct handling *h, int64_t place, struct page *pg)
{
	struct message m = {
	    .place = place, .state = MESSAGE_WAITS, .due = MESSAGE_AT_ONCE};
	enum err e;

	page_reset(pg);
	if ((e = origin_read_one(&h->origin, place, pg)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	m.id = origin_id(&h->origin, page_entry(pg, 0));
	m.source = origin_order_key(&h->origin, page_entry(pg, 0));
	if ((e = handling_add(h, &m)) == ERR_OK)
		h->sub.waiting++;
	return e;
}
