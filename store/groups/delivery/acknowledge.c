#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "store/bdb/tables/event_ids.h"
#include "store/events/page.h"
#include "store/groups/checkpoint.h"
#include "store/groups/delivery/ack.h"
#include "store/groups/delivery/acknowledge.h"
#include "store/groups/feed.h"
#include "store/groups/group.h"
#include "store/groups/parked/parked.h"

#define REFUSED "Client explicitly NAK'ed message.\n"

#define MOST_LOST 20000 /* messages that are out at a time */
#define AT_ONCE   20

struct answering {
	struct handling *h;
	struct verdict *sought; /* those whose places are not known */
	size_t n;
	bool has_given_ids;       /* some may be of origin_given_id() */
	enum message_state state; /* of messages that are looked at */
	struct verdict *found;
	size_t nfound;
};

/* False: no answer has this id. */
static bool
match_id(struct answering *a, struct guid id, int64_t place)
{
	size_t i = 0;

	while (i < a->n && memcmp(a->sought[i].id.b, id.b, sizeof(id.b)) != 0)
		i++;
	if (i == a->n)
		return false;
	a->found[a->nfound] = a->sought[i];
	a->found[a->nfound++].place = place;
	a->sought[i] = a->sought[--a->n];
	return true;
}

static enum err
park(struct handling *h, const struct message *m, struct slice reason)
{
	struct buf text = {0};
	enum err e = ERR_NO_MEMORY;

	buf_add_str(&text, REFUSED);
	buf_add_slice(&text, reason);
	if (!buf_failed(&text))
		e = parked_add(h, m, buf_slice(&text));
	buf_fini(&text);
	return e;
}

/* A connected consumer's late rejection must not take it from its next one. */
static bool
may_reject(const struct handling *h, const struct message *m)
{
	if (m->state != MESSAGE_OUT)
		return false;
	return h->task->kind == TASK_ANSWER ||
	       (h->seat != NULL && m->holder == h->seat->number);
}

static enum err
answer_for(
    struct handling *h, const struct verdict *a, struct message *m, bool *stays)
{
	int64_t after = h->task->after_ms;

	*stays = a->what == TASK_RETRY || a->what == TASK_LATER;
	if (!*stays)
		handling_finish(h, m);
	if (a->what == TASK_PARK)
		return park(h, m, a->reason);
	if (a->what == TASK_LATER)
		handling_postpone(
		    h, m, after > 0 ? h->now + after : MESSAGE_AT_ONCE);
	if (a->what == TASK_RETRY && may_reject(h, m))
		return handling_give_back(h, m, stays);
	return ERR_OK;
}

/* A tbl_messages_picks_f: ends the search once all are found. */
static bool
look_at(void *arg, const struct message_block *b)
{
	struct answering *a = arg;
	const struct message *m;

	for (m = b->messages; m < b->messages + b->n && a->n > 0; m++) {
		if (m->state != a->state)
			continue;
		if (!a->has_given_ids ||
		    !match_id(
			a, origin_given_id(&a->h->origin, m->place), m->place))
			match_id(a, m->id, m->place);
	}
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

/* From found[i] on: an unreadable message counts as if none had this id. */
static enum err
give_up_unreadable(struct answering *a, size_t i)
{
	struct page *pg;
	enum err e = ERR_OK;

	if (a->nfound == i || !origin_may_lead_on(&a->h->origin))
		return ERR_OK;
	pg = page_new();
	while (e == ERR_OK && i < a->nfound) {
		e = check_right(a->h, a->found[i].place, pg);
		if (e == ERR_OK) {
			i++;
		} else if (e == ERR_DENIED) {
			a->sought[a->n++] = a->found[i];
			a->found[i] = a->found[--a->nfound];
			e = ERR_OK;
		}
	}
	page_free(&pg);
	return e;
}

static enum err
answer_in_block(
    struct handling *h, const struct verdict *a, struct message_block *b)
{
	struct message *m = b->messages, *end = m + b->n;
	bool stays;
	enum err e;

	while (m < end && m->place != a->place)
		m++;
	if (m == end)
		return ERR_OK;
	h->task->known++;
	if ((e = answer_for(h, a, m, &stays)) != ERR_OK || stays)
		return e;
	memmove(m, m + 1, (size_t)(end - m - 1) * sizeof(*m));
	b->n--;
	return ERR_OK;
}

/* Carry out the next answers that share a block, and move *a past them. */
static enum err
answer_block(
    struct handling *h, const struct verdict **a, const struct verdict *end)
{
	int64_t number = (*a)->place / MESSAGE_BLOCK;
	size_t known = h->task->known;
	struct message_block b;
	enum err e = tbl_messages_next(h->tx, &h->key, (uint64_t)number, &b);

	if (e == ERR_NO_EVENT) {
		*a = end;
		return ERR_OK;
	}
	while (e == ERR_OK && *a < end && (*a)->place / MESSAGE_BLOCK == number)
		e = answer_in_block(h, (*a)++, &b);
	if (e != ERR_OK || h->task->known == known)
		return e;
	return tbl_messages_put(h->tx, &h->key, &b);
}

static enum err
answer_range(
    struct handling *h, const struct verdict *a, const struct verdict *end)
{
	enum err e = ERR_OK;

	while (e == ERR_OK && a < end)
		e = answer_block(h, &a, end);
	if (e != ERR_OK || checkpoint_remaining(h) > 0)
		return e;
	return checkpoint_write(h);
}

static int
compare_places(const void *a, const void *b)
{
	const struct verdict *one = a, *other = b;

	return (one->place > other->place) - (one->place < other->place);
}

/* A checkpoint comes at its count, even amid answers that share a commit. */
static enum err
answer_for_found(struct answering *a)
{
	const struct verdict *rest = a->found;
	int64_t first = checkpoint_remaining(a->h);
	enum err e = ERR_OK;

	qsort(a->found, a->nfound, sizeof(*a->found), compare_places);
	if (first > 0 && first < (int64_t)a->nfound) {
		rest += first;
		e = answer_range(a->h, a->found, rest);
	}
	return e == ERR_OK ? answer_range(a->h, rest, a->found + a->nfound) : e;
}

bool
answering_finds_lost(const struct handling *h)
{
	return !origin_gives_ids(&h->origin) && h->sub.next >= h->sub.rewound;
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
		if (a->sought[i].what != TASK_DONE)
			continue;
		e = tbl_event_ids_get(
		    a->h->tx, s->source.stream.id, &a->sought[i].id, &number);
		if (e == ERR_OK && number >= *end && number <= s->last &&
		    number - next < MOST_LOST)
			*end = number + 1;
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

/* Have the messages up to there wait, and find the answers to them. */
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
		m.place = origin_place(&h->origin, entry);
		m.source = origin_order_key(&h->origin, entry);
		match_id(a, m.id, m.place);
		h->is_changed = true;
		h->sub.waiting++;
		h->sub.look = 0;
		e = handling_add(h, &m);
	}
	return e;
}

static enum err
restore_lost(struct answering *a)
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
	size_t delivered = a->nfound;
	enum err e = a->n > 0 ? find_messages(a) : ERR_OK;

	if (e == ERR_OK && !h->is_only_judged && answering_finds_lost(h) &&
	    h->origin.last >= h->sub.next)
		e = restore_lost(a);
	if (e != ERR_OK || (e = give_up_unreadable(a, delivered)) != ERR_OK)
		return e;
	if (!h->is_only_judged)
		return answer_for_found(a);
	if (a->n == 0)
		return ERR_OK;
	h->task->missing = a->sought[0].id;
	return ERR_TAKEN;
}

static void
add_answer(struct answering *a, struct verdict answer)
{
	if (answer.place >= 0) {
		a->found[a->nfound++] = answer;
		return;
	}
	a->sought[a->n++] = answer;
	if (origin_gives_ids(&a->h->origin) && may_be_given(&answer.id))
		a->has_given_ids = true;
}

enum err
answering_run(struct handling *h)
{
	struct task *t = h->task;
	struct slice list = t->consumer.answers;
	size_t i, most = t->nids + list.n / sizeof(struct guid);
	struct answering a = {.h = h};
	struct verdict answer;
	enum err e;

	if (most == 0)
		return ERR_OK;
	if ((a.sought = calloc(2 * most, sizeof(answer))) == NULL)
		return ERR_NO_MEMORY;
	a.found = a.sought + most;
	for (i = 0; i < t->nids; i++)
		add_answer(
		    &a, (struct verdict){t->answer, t->ids[i], -1, t->reason});
	while (verdict_next(&list, &answer))
		add_answer(&a, answer);
	e = carry_out(&a);
	free(a.sought);
	h->sub.answered += t->known;
	if (t->known > 0 && subscription_settings_pin(&h->sub.settings))
		t->wakes = true;
	return e;
}
