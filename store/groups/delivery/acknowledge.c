#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/events/page.h"
#include "store/groups/checkpoint.h"
#include "store/groups/delivery/ack.h"
#include "store/groups/delivery/acknowledge.h"
#include "store/groups/delivery/retry.h"
#include "store/groups/delivery/timeouts.h"
#include "store/groups/feed.h"
#include "store/groups/group.h"
#include "store/groups/parked/parked.h"

#define REFUSED "Client explicitly NAK'ed message.\n"

#define MAX_LOST 20000 /* messages in flight at a time */
#define BATCH    20

/* The least timeout by which messages with one id are spaced out. */
#define MIN_SPACING_MS 1000

/* The least time for which a late ack is expected. */
#define MIN_LATE_MS 60000

/* An ack that was found by its event's id, which others may have too. */
struct guess {
	struct ack *ack;
	enum message_state state; /* of its message */
};

struct ack_batch {
	struct open_group *g;
	struct ack *sought; /* those whose places are not known */
	size_t n;
	bool has_ack_ids;         /* some may be of group_feed_ack_id() */
	enum message_state state; /* of messages that are scanned */
	struct ack *found;
	size_t nfound;
	struct guess *guesses;
	size_t nguesses;
};

/* False: no ack has this id. */
static bool
match_id(struct ack_batch *a, struct guid id, int64_t place)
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
park(struct open_group *g, const struct message *m, struct slice reason)
{
	struct buf text = {0};
	enum err e = ERR_NO_MEMORY;

	buf_add_str(&text, REFUSED);
	buf_add_slice(&text, reason);
	if (!buf_failed(&text))
		e = parked_add(g, m, buf_slice(&text));
	buf_fini(&text);
	return e;
}

/* A connected consumer's late nack must not take it from its next one. */
static bool
may_nack(const struct open_group *g, const struct message *m)
{
	if (m->state != MESSAGE_IN_FLIGHT)
		return false;
	return g->task->kind == TASK_ACK ||
	       (g->slot != NULL && m->assignee == g->slot->number);
}

static int64_t
later(const struct open_group *g)
{
	const int64_t after = g->task->after_ms;

	return after > 0 ? g->now + after : MESSAGE_AT_ONCE;
}

/* What a worker has kept from its client counts as never delivered. */
static void
take_back(struct open_group *g, struct message *m)
{
	if (!may_nack(g, m))
		return;
	g->rec.delivered -= g->rec.delivered > 0;
	g->consumer.delivered -= g->consumer.delivered > 0;
	group_postpone(g, m, later(g));
}

/*
 * If messages with one id came again together, their acks would be ambiguous
 * until they are parked.  So this one waits until the other has had a turn.
 */
static void
space_out(struct open_group *g, struct message *m)
{
	if (m->state == MESSAGE_IN_FLIGHT)
		group_postpone(
		    g, m, g->now + 2 * MAX(timeouts_ms(g), MIN_SPACING_MS));
}

static enum err
apply_ack(
    struct open_group *g, const struct ack *a, struct message *m, bool *stays)
{
	*stays =
	    a->action == ACK_RETRY || a->action == ACK_LATER || a->is_ambiguous;
	if (a->is_ambiguous) {
		space_out(g, m);
		return ERR_OK;
	}
	if (a->action == ACK_LATER && g->task->kind != TASK_ACK) {
		take_back(g, m);
		return ERR_OK;
	}
	g->rec.acked++;
	if (!*stays)
		group_finish(g, m);
	if (a->action == ACK_PARK)
		return park(g, m, a->reason);
	if (a->action == ACK_LATER)
		group_postpone(g, m, later(g));
	if (a->action == ACK_RETRY && may_nack(g, m))
		return retry_or_park(g, m, a->reason, stays);
	return ERR_OK;
}

/* A tbl_messages_picks_f: ends the search once all are found. */
static bool
match_message(void *arg, const struct message_block *b)
{
	struct ack_batch *a = arg;
	const struct message *m;

	for (m = b->messages; m < b->messages + b->n && a->n > 0; m++) {
		if (m->state != a->state)
			continue;
		if (a->has_ack_ids &&
		    match_id(
			a, group_feed_ack_id(&a->g->feed, m->place), m->place))
			continue;
		if (match_id(a, m->id, m->place))
			a->guesses[a->nguesses++] = (struct guess){
			    .ack = &a->found[a->nfound - 1], .state = m->state};
	}
	return a->n == 0;
}

/* Find the messages, first among those in flight, which are few. */
static enum err
find_messages(struct ack_batch *a)
{
	const struct messages_search search = {
	    .picks = match_message, .arg = a};
	struct open_group *g = a->g;
	struct message_block last;
	enum err e;

	a->state = MESSAGE_IN_FLIGHT;
	e = tbl_messages_find(g->tx, &g->key, &search, &last);
	if (e != ERR_NO_EVENT)
		return e;
	a->state = MESSAGE_WAITING;
	e = tbl_messages_find(g->tx, &g->key, &search, &last);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Whether the batch has this action for the message, too. */
static bool
has_answer(const struct ack_batch *a, int64_t place, enum ack_action action)
{
	size_t i = 0;

	while (i < a->nfound && a->found[i].place != place)
		i++;
	return i < a->nfound && a->found[i].action == action;
}

/* A tbl_messages_picks_f, which picks none. */
static bool
find_ambiguous(void *arg, const struct message_block *b)
{
	struct ack_batch *a = arg;
	const struct message *m;
	struct guess *s;

	for (m = b->messages; m < b->messages + b->n; m++)
		for (s = a->guesses; s < a->guesses + a->nguesses; s++)
			if (m->state == s->state &&
			    guid_cmp(&m->id, &s->ack->id) == 0 &&
			    !has_answer(a, m->place, s->ack->action))
				s->ack->is_ambiguous = true;
	return false;
}

/*
 * Until its stream repeated the id, an earlier event's message was known by it.
 * So for a while this may be a late ack of that, even if it is done.  Later it
 * counts, or a program that acks by event id would never get past this event.
 */
static enum err
check_earlier_event(const struct ack_batch *a, struct ack *ack)
{
	const struct open_group *g = a->g;
	const uint64_t stream = g->feed.source.stream.id;
	int64_t first, created;
	enum err e = tbl_event_ids_get(g->tx, stream, &ack->id, &first);

	if (e != ERR_OK || first >= ack->place ||
	    has_answer(a, first, ack->action))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	e = tbl_events_created(g->tx, stream, ack->place, &created);
	if (e == ERR_OK &&
	    llabs(g->now - created / (CLOCK_TICKS_PER_S / 1000)) <
		MAX(2 * timeouts_ms(g), MIN_LATE_MS))
		ack->is_ambiguous = true;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Mark the acks that may mean another message.  Such a nack counts as not
 * found, and so does an ack in a dry run.
 */
static enum err
check_guesses(struct ack_batch *a)
{
	const struct messages_search search = {
	    .picks = find_ambiguous, .arg = a};
	struct open_group *g = a->g;
	struct message_block unused;
	struct ack *ack;
	size_t i;
	enum err e;

	if (a->nguesses == 0 || !group_feed_has_ack_ids(&g->feed))
		return ERR_OK;
	for (i = 0; g->feed.may_repeat_ids && i < a->nguesses; i++)
		if ((e = check_earlier_event(a, a->guesses[i].ack)) != ERR_OK)
			return e;
	e = tbl_messages_find(g->tx, &g->key, &search, &unused);
	while (a->nguesses > 0) {
		ack = a->guesses[--a->nguesses].ack;
		if (ack->is_ambiguous &&
		    (ack->action != ACK_DONE || g->is_dry_run)) {
			a->sought[a->n++] = *ack;
			*ack = a->found[--a->nfound];
		}
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * ERR_DENIED: the consumer may not read the message.  One whose event has gone
 * is anybody's.
 */
static enum err
check_right(struct open_group *g, int64_t place, struct page *pg)
{
	enum err e;

	page_reset(pg);
	e = group_feed_read_one(&g->feed, place, pg);
	if (e == ERR_OK)
		e = group_feed_check_right(&g->feed, page_entry(pg, 0));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* From found[i] on: an unreadable message counts as if none had this id. */
static enum err
drop_unreadable(struct ack_batch *a, size_t i)
{
	struct page *pg;
	enum err e = ERR_OK;

	if (a->nfound == i || !group_feed_may_link(&a->g->feed))
		return ERR_OK;
	pg = page_new();
	while (e == ERR_OK && i < a->nfound) {
		e = check_right(a->g, a->found[i].place, pg);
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
apply_in_block(
    struct open_group *g, const struct ack *a, struct message_block *b)
{
	struct message *m = b->messages, *end = m + b->n;
	bool stays;
	enum err e;

	while (m < end && m->place != a->place)
		m++;
	if (m == end)
		return ERR_OK;
	g->task->known++;
	if ((e = apply_ack(g, a, m, &stays)) != ERR_OK || stays)
		return e;
	memmove(m, m + 1, (size_t)(end - m - 1) * sizeof(*m));
	b->n--;
	return ERR_OK;
}

/* Apply the next acks that share a block, and move *a past them. */
static enum err
apply_block(struct open_group *g, const struct ack **a, const struct ack *end)
{
	int64_t number = (*a)->place / MESSAGE_BLOCK;
	size_t known = g->task->known;
	struct message_block b;
	enum err e = tbl_messages_next(g->tx, &g->key, (uint64_t)number, &b);

	if (e == ERR_NO_EVENT) {
		*a = end;
		return ERR_OK;
	}
	while (e == ERR_OK && *a < end && (*a)->place / MESSAGE_BLOCK == number)
		e = apply_in_block(g, (*a)++, &b);
	if (e != ERR_OK || g->task->known == known)
		return e;
	return tbl_messages_put(g->tx, &g->key, &b);
}

static enum err
apply_range(struct open_group *g, const struct ack *a, const struct ack *end)
{
	enum err e = ERR_OK;

	while (e == ERR_OK && a < end)
		e = apply_block(g, &a, end);
	if (e != ERR_OK || checkpoint_remaining(g) > 0)
		return e;
	return checkpoint_write(g);
}

static int
compare_places(const void *a, const void *b)
{
	const struct ack *one = a, *other = b;

	return (one->place > other->place) - (one->place < other->place);
}

/* A checkpoint comes at its count, even amid acks that share a commit. */
static enum err
apply_found(struct ack_batch *a)
{
	const struct ack *rest = a->found;
	int64_t first = checkpoint_remaining(a->g);
	enum err e = ERR_OK;

	qsort(a->found, a->nfound, sizeof(*a->found), compare_places);
	if (first > 0 && first < (int64_t)a->nfound) {
		rest += first;
		e = apply_range(a->g, a->found, rest);
	}
	return e == ERR_OK ? apply_range(a->g, rest, a->found + a->nfound) : e;
}

bool
acknowledge_finds_lost(const struct open_group *g)
{
	return !group_feed_has_ack_ids(&g->feed) &&
	       g->rec.next >= g->rec.rewound;
}

/*
 * Find how far messages were delivered that the group knows nothing of: the
 * machine may have lost that, see TXN_WRITE_HELD.  next: there are none.
 */
static enum err
find_lost(struct ack_batch *a, int64_t *end)
{
	const struct group_feed *s = &a->g->feed;
	int64_t number, next = a->g->rec.next;
	size_t i;
	enum err e;

	*end = next;
	for (i = 0; i < a->n; i++) {
		if (a->sought[i].action != ACK_DONE)
			continue;
		e = tbl_event_ids_get(
		    a->g->tx, s->source.stream.id, &a->sought[i].id, &number);
		if (e == ERR_OK && number >= *end && number <= s->last &&
		    number - next < MAX_LOST)
			*end = number + 1;
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

/* Enqueue the messages up to there, and find their acks. */
static enum err
enqueue_lost(struct ack_batch *a, struct page *pg)
{
	struct message m = {.state = MESSAGE_WAITING};
	struct open_group *g = a->g;
	const struct entry *entry;
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < page_count(pg) && e == ERR_OK; i++) {
		entry = page_entry(pg, i);
		m.id = group_feed_id(&g->feed, entry);
		m.place = group_feed_place(&g->feed, entry);
		m.source = group_feed_order_key(&g->feed, entry);
		match_id(a, m.id, m.place);
		g->is_changed = true;
		g->rec.waiting++;
		g->rec.scan_at = 0;
		e = group_add(g, &m);
	}
	return e;
}

static enum err
restore_lost(struct ack_batch *a)
{
	struct open_group *g = a->g;
	struct page *pg;
	struct group_feed_walk w;
	int64_t end;
	enum err e = find_lost(a, &end);

	if (e != ERR_OK || end == g->rec.next)
		return e;
	pg = page_new();
	while (e == ERR_OK && g->rec.next < end) {
		page_reset(pg);
		w = (struct group_feed_walk){
		    .from = g->rec.next, .n = (size_t)(end - g->rec.next)};
		if (w.n > BATCH)
			w.n = BATCH;
		if ((e = group_feed_read(&g->feed, &w, pg)) == ERR_OK)
			e = enqueue_lost(a, pg);
		g->rec.next = w.next;
	}
	page_free(&pg);
	return e;
}

/* Those have version 5, as few other ids do. */
static bool
may_be_ack_id(const struct guid *id)
{
	return id->b[6] >> 4 == 5;
}

static enum err
apply_batch(struct ack_batch *a)
{
	struct open_group *g = a->g;
	size_t delivered = a->nfound;
	enum err e = a->n > 0 ? find_messages(a) : ERR_OK;

	if (e == ERR_OK)
		e = check_guesses(a);
	if (e == ERR_OK && !g->is_dry_run && acknowledge_finds_lost(g) &&
	    g->feed.last >= g->rec.next)
		e = restore_lost(a);
	if (e != ERR_OK || (e = drop_unreadable(a, delivered)) != ERR_OK)
		return e;
	if (!g->is_dry_run)
		return apply_found(a);
	if (a->n == 0)
		return ERR_OK;
	g->task->missing = a->sought[0].id;
	return ERR_TAKEN;
}

static void
add_ack(struct ack_batch *a, struct ack ack)
{
	if (ack.place >= 0) {
		a->found[a->nfound++] = ack;
		return;
	}
	a->sought[a->n++] = ack;
	if (group_feed_has_ack_ids(&a->g->feed) && may_be_ack_id(&ack.id))
		a->has_ack_ids = true;
}

enum err
acknowledge_run(struct open_group *g)
{
	struct task *t = g->task;
	struct slice list = t->consumer.acks;
	size_t i, max = t->nids + list.n / sizeof(struct guid);
	struct ack_batch a = {.g = g};
	struct ack ack;
	enum err e;

	if (max == 0)
		return ERR_OK;
	a.sought = calloc(2 * max, sizeof(ack));
	a.guesses = calloc(max, sizeof(*a.guesses));
	if (a.sought == NULL || a.guesses == NULL) {
		free(a.sought);
		free(a.guesses);
		return ERR_NO_MEMORY;
	}
	a.found = a.sought + max;
	for (i = 0; i < t->nids; i++)
		add_ack(&a,
		    (struct ack){t->action, t->ids[i], -1, t->reason, false});
	while (ack_next(&list, &ack))
		add_ack(&a, ack);
	e = apply_batch(&a);
	free(a.sought);
	free(a.guesses);
	if (t->known > 0 && group_settings_pin(&g->rec.settings))
		t->wakes = true;
	return e;
}
