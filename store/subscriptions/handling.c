#include "config.h"

#include <stdio.h>

#include "store/events/filter_json.h"
#include "store/events/page.h"
#include "store/subscriptions/handling.h"
#include "store/subscriptions/parked.h"

#define CLOCKS_DIFFER_MS 2000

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
	    .resolves_links =
		h->sub.settings.numbers[SUBSCRIPTION_RESOLVES_LINKS] != 0};
	return origin_open(&h->origin, h->tx, is_free);
}

void
handling_close(struct handling *h)
{
	filter_fini(&h->filter);
}

/*
 * One that would be out for too long was given out before a clock jumped. Those
 * of nodes differ a little, and who waited for the writer knows an earlier
 * time.
 */
bool
handling_is_late(const struct handling *h, const struct message *m)
{
	int64_t timeout = h->sub.settings.numbers[SUBSCRIPTION_TIMEOUT];

	return m->state == MESSAGE_OUT && timeout > 0 &&
	       (m->due <= h->now ||
		   m->due - h->now > timeout + CLOCKS_DIFFER_MS);
}

enum err
handling_give_back(struct handling *h, struct message *m, bool *stays)
{
	int64_t most = h->sub.settings.numbers[SUBSCRIPTION_RETRIES];
	char reason[64];

	h->sub.out--;
	*stays = m->retries < most;
	if (!*stays) {
		snprintf(reason, sizeof(reason), "Reached retry count of %d",
		    (int)most);
		return parked_add(h, m, reason);
	}
	h->sub.waiting++;
	m->state = MESSAGE_WAITS;
	m->retries++;
	m->due = 0;
	return ERR_OK;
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
	struct message m = {.place = place, .state = MESSAGE_WAITS};
	enum err e;

	page_reset(pg);
	if ((e = origin_read_one(&h->origin, place, pg)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	m.id = origin_id(&h->origin, page_entry(pg, 0));
	m.source = origin_number(page_entry(pg, 0));
	if ((e = handling_add(h, &m)) == ERR_OK)
		h->sub.waiting++;
	return e;
}
