#include "config.h"

#include "lib/identity.h"
#include "store/events/page.h"
#include "store/groups/delivery/filter_skip.h"
#include "store/groups/group.h"

static enum err
seek_on(struct handling *h, struct seeking *s)
{
	bool goes_on = h->sub.next >= s->from && h->sub.next < s->to;
	struct origin_walk w = {.from = goes_on ? s->to : h->sub.next, .n = 1};
	struct page *pg = page_new();
	enum err e = origin_read(&h->origin, &w, pg);
	bool is_found = e == ERR_OK && page_count(pg) > 0;

	if (is_found)
		w.next = origin_place(&h->origin, page_entry(pg, 0));
	page_free(&pg);
	if (e != ERR_OK)
		return e;
	s->from = h->sub.next;
	s->to = w.next;
	s->is_done = is_found || w.next > h->origin.last;
	return ERR_OK;
}

enum err
seeking_run(struct txn *tx, void *seeking)
{
	struct seeking *s = seeking;
	struct handling h = {.tx = tx};
	enum err e;

	if (!subscription_key_make(&h.key, s->stream, s->name))
		return ERR_NO_EVENT;
	if ((e = tbl_subscriptions_get(tx, &h.key, &h.sub)) != ERR_OK)
		return e == ERR_TAKEN ? ERR_NO_EVENT : e;
	e = handling_open(&h, s->stream, identity_server(), true);
	if (e == ERR_OK)
		e = seek_on(&h, s);
	handling_close(&h);
	return e;
}
