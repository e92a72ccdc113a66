#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "store/base/alloc.h"
#include "store/bdb/tbl_event_ids.h"
#include "store/events/page.h"
#include "store/subscriptions/answering.h"
#include "store/subscriptions/handling.h"
#include "store/subscriptions/parked.h"

#define REFUSED "Client explicitly NAK'ed message.\nNacked from HTTP"

#define MOST_LOST 20000 /* messages that are out at a time */
#define AT_ONCE   20

/* A message that is answered for, and the id that it was called by. */
struct found {
	int64_t place;
	struct guid id;
};

struct answering {
	struct handling *h;
	struct guid *ids; /* those that have not been found */
	size_t n;
	bool has_given_ids;       /* some may be of origin_given_id() */
	enum message_state state; /* of messages that are looked at */
	struct found *found;
	size_t nfound;
};

static bool
take_id(struct answering *a, const struct guid *id)
{
	size_t i = 0;

	while (i < a->n && memcmp(a->ids[i].b, id->b, sizeof(id->b)) != 0)
		i++;
	if (i == a->n)
		return false;
	a->ids[i] = a->ids[--a->n];
	return true;
}

static bool
is_answered(struct answering *a, const struct message *m, struct guid *id)
{
	if (a->n > 0 && a->has_given_ids) {
		*id = origin_given_id(&a->h->origin, m->place);
		if (take_id(a, id))
			return true;
	}
	*id = m->id;
	return take_id(a, id);
}

/* Nothing is left of it. */
static void
forget(struct handling *h, const struct message *m)
{
	if (m->state == MESSAGE_OUT)
		h->sub.out--;
	else
		h->sub.waiting--;
}

/* Have it wait until then, whoever has it. */
static void
put_off(struct handling *h, struct message *m)
{
	if (m->state == MESSAGE_OUT) {
		h->sub.out--;
		h->sub.waiting++;
	}
	m->state = MESSAGE_WAITS;
	m->due = h->now + h->task->after_ms;
}

static enum err
answer_for(struct handling *h, struct message *m, bool *stays)
{
	enum err e = ERR_OK;

	*stays = false;
	switch (h->task->answer) {
	case TASK_LEAVE:
		*stays = true;
		if (m->state != MESSAGE_OUT || m->due != h->task->due)
			return ERR_OK; /* another consumer has it */
		put_off(h, m);
		break;
	case TASK_DONE:
		forget(h, m);
		return ERR_OK;
	case TASK_PARK:
		forget(h, m);
		return parked_add(h, m, REFUSED);
	case TASK_LATER:
		put_off(h, m);
		*stays = true;
		break;
	case TASK_RETRY:
		*stays = true;
		if (m->state == MESSAGE_OUT) /* else it was given back before */
			e = handling_give_back(h, m, stays);
		break;
	}
	if (*stays && m->due < h->sub.look)
		h->sub.look = m->due;
	return e;
}

/* A tbl_messages_picks_f: ends the search once all are found. */
static bool
look_at(void *arg, const struct message_block *b)
{
	struct answering *a = arg;
	const struct message *m;
	struct guid id;

	for (m = b->messages; m < b->messages + b->n; m++)
		if (m->state == a->state && is_answered(a, m, &id))
			a->found[a->nfound++] = (struct found){m->place, id};
	return a->n == 0;
}

/* Find the messages, first among those that are out, which are few. */
static enum err
find_messages(struct answering *a)
{
	const struct messages_search search = {.picks = look_at, .arg = a};
	struct handling *h = a->h;
	struct message_block last;
	enum err e;

	a->state = MESSAGE_OUT;
	e = tbl_messages_find(h->tx, &h->key, &search, &last);
	if (e != ERR_NO_EVENT)
		return e;
	a->state = MESSAGE_WAITS;
	e = tbl_messages_find(h->tx, &h->key, &search, &last);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * ERR_DENIED: whoever answers may not read the message.  One whose event has
 * gone is anybody's.
 */
static enum err
check_right(struct handling *h, int64_t place, struct page *pg)
{
	enum err e;

	page_reset(pg);
	e = origin_read_one(&h->origin, place, pg);
	if (e == ERR_OK)
		e = origin_lets(&h->origin, page_entry(pg, 0));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* An unreadable message is treated as if no message had this id. */
static enum err
give_up_unreadable(struct answering *a)
{
	struct page *pg;
	size_t i = 0;
	enum err e = ERR_OK;

	if (a->nfound == 0 || !origin_may_lead_on(&a->h->origin))
		return ERR_OK;
	pg = page_new();
	while (e == ERR_OK && i < a->nfound) {
		e = check_right(a->h, a->found[i].place, pg);
		if (e == ERR_OK) {
			i++;
		} else if (e == ERR_DENIED) {
			a->ids[a->n++] = a->found[i].id;
			a->found[i] = a->found[--a->nfound];
			e = ERR_OK;
		}
	}
	page_free(&pg);
	return e;
}

/* Whether the message was found; it is forgotten then. */
static bool
take_found(struct answering *a, int64_t place)
{
	size_t i = 0;

	while (i < a->nfound && a->found[i].place != place)
		i++;
	if (i == a->nfound)
		return false;
	a->found[i] = a->found[--a->nfound];
	return true;
}

static enum err
answer_in_block(struct answering *a, struct message_block *b)
{
	unsigned int i, n = 0;
	bool stays;
	enum err e;

	for (i = 0; i < b->n; i++) {
		stays = true;
		if (take_found(a, b->messages[i].place)) {
			a->h->task->known++;
			e = answer_for(a->h, &b->messages[i], &stays);
			if (e != ERR_OK)
				return e;
		}
		if (stays)
			b->messages[n++] = b->messages[i];
	}
	b->n = n;
	return tbl_messages_put(a->h->tx, &a->h->key, b);
}

static enum err
answer_for_found(struct answering *a)
{
	struct handling *h = a->h;
	struct message_block b;
	enum err e = ERR_OK;

	while (e == ERR_OK && a->nfound > 0) {
		e = tbl_messages_next(h->tx, &h->key,
		    (uint64_t)a->found[0].place / MESSAGE_BLOCK, &b);
		if (e == ERR_OK)
			e = answer_in_block(a, &b);
	}
	return e;
}

/*
 * Find how far messages were handed out that the subscription knows nothing of:
 * the machine may have lost that, see TXN_WRITE_HELD.  next: there are none.
 */
static enum err
find_lost(struct answering *a, int64_t *end)
{
	const struct origin *s = &a->h->origin;
	int64_t number, next = a->h->sub.next;
	size_t i;
	enum err e;

	*end = next;
	for (i = 0; i < a->n; i++) {
		e = tbl_event_ids_get(
		    a->h->tx, s->source.stream.id, &a->ids[i], &number);
		if (e == ERR_OK && number >= *end && number <= s->last &&
		    number - next < MOST_LOST)
			*end = number + 1;
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

/* Have the others up to there wait, as if they had been given back. */
static enum err
pass_over(struct answering *a, struct page *pg)
{
	struct message m = {.state = MESSAGE_WAITS};
	struct handling *h = a->h;
	const struct entry *entry;
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < page_count(pg) && e == ERR_OK; i++) {
		entry = page_entry(pg, i);
		m.id = origin_id(&h->origin, entry);
		e = origin_lets(&h->origin, entry);
		if (e == ERR_OK && take_id(a, &m.id)) {
			h->task->known++;
			continue;
		}
		if (e != ERR_OK && e != ERR_DENIED)
			return e;
		m.place = origin_place(&h->origin, entry);
		m.source = origin_number(entry);
		h->sub.waiting++;
		h->sub.look = 0;
		e = handling_add(h, &m);
	}
	return e;
}

static enum err
answer_for_lost(struct answering *a)
{
	struct handling *h = a->h;
	struct page *pg;
	struct origin_walk w;
	int64_t end;
	enum err e = find_lost(a, &end);

	if (e != ERR_OK || end == h->sub.next)
		return e;
	pg = page_new();
	while (e == ERR_OK && h->sub.next < end) {
		page_reset(pg);
		w = (struct origin_walk){
		    .from = h->sub.next, .n = (size_t)(end - h->sub.next)};
		if (w.n > AT_ONCE)
			w.n = AT_ONCE;
		if ((e = origin_read(&h->origin, &w, pg)) == ERR_OK)
			e = pass_over(a, pg);
		h->sub.next = w.next;
	}
	page_free(&pg);
	return e;
}

/* Those have version 5, as few other ids do. */
static bool
may_be_given(const struct guid *id)
{
	return id->b[6] >> 4 == 5;
}

static enum err
carry_out(struct answering *a)
{
	struct handling *h = a->h;
	enum err e = find_messages(a);

	if (e == ERR_OK)
		e = give_up_unreadable(a);
	if (e == ERR_OK && h->is_only_judged && a->n > 0) {
		h->task->missing = a->ids[0];
		return ERR_TAKEN;
	}
	if (e != ERR_OK || h->is_only_judged)
		return e;
	if ((e = answer_for_found(a)) != ERR_OK)
		return e;
	if (a->n > 0 && h->task->answer == TASK_DONE &&
	    !origin_gives_ids(&h->origin) && h->origin.last >= h->sub.next)
		return answer_for_lost(a);
	return ERR_OK;
}

enum err
answering_run(struct handling *h)
{
	const struct task *t = h->task;
	int64_t next = h->sub.next;
	struct answering a = {.h = h, .n = t->nids};
	size_t i;
	enum err e;

	if (t->nids == 0)
		return ERR_OK;
	a.ids = xmalloc(t->nids * sizeof(*a.ids));
	a.found = xmalloc(t->nids * sizeof(*a.found));
	for (i = 0; i < t->nids; i++) {
		a.ids[i] = t->ids[i];
		if (origin_gives_ids(&h->origin) && may_be_given(&t->ids[i]))
			a.has_given_ids = true;
	}
	e = carry_out(&a);
	free(a.ids);
	free(a.found);
	if (e != ERR_OK || (t->known == 0 && h->sub.next == next))
		return e;
	h->sub.answered += t->known;
	h->task->wakes = t->answer != TASK_DONE ||
			 h->sub.settings.strategy == SUBSCRIPTION_PINNED;
	return tbl_subscriptions_put(h->tx, &h->key, &h->sub);
}
