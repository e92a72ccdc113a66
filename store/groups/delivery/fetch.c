#include "config.h"

#include <sys/param.h>

#include "store/events/page.h"
#include "store/groups/delivery/dispatch.h"
#include "store/groups/delivery/fetch.h"
#include "store/groups/delivery/strategy.h"
#include "store/groups/delivery/stream_set.h"
#include "store/groups/delivery/timeouts.h"

/* A page may have more, by one message. */
#define PAGE_BYTES ((size_t)4 << 20)

/* Events that are read at once. */
#define AT_ONCE 20

/*
 * So many messages may be out, and so many wait beside them; then nothing new
 * is handed out before somebody answers.
 */
#define MOST_OUT     20000
#define MOST_PINNED  5000
#define MOST_WAITING 100000

/* What one request may leave to others, and how often it may read on. */
#define MOST_LEFT  1000
#define MOST_WALKS 64

/*
 * How often it may where a filter leaves out so many events that a walk ends:
 * others wait for the writer meanwhile, see filter_skip.h.
 */
#define FILTERED_WALKS  2
#define FILTERED_HIDDEN 256

/* So few that a filter leaves out at the end are soon passed over again. */
#define LITTLE 256

/*
 * How many streams of waiting messages one request may find that the consumer
 * may not read.  The next request goes on behind them.
 */
#define MOST_DENIED 250

static bool
is_full(const struct dispatch *d)
{
	return d->wanted == 0 || page_count(d->page) >= d->wanted ||
	       page_bytes(d->page) >= PAGE_BYTES;
}

static bool
was_delivered(const struct message *m)
{
	return m->retries > 0 || m->due > 0;
}

/*
 * Whether a message must be left unread, since enough was read in vain.  What
 * was handed out before is not: it is soon to come again.
 */
static bool
is_for_later(struct dispatch *d, const struct message *m)
{
	uint64_t block = (uint64_t)m->place / MESSAGE_BLOCK;

	if (was_delivered(m) || m->holder > 0)
		return false;
	/* Consumers that take turns must not always find the same half. */
	if (d->denied + d->h->now % 64 >= MOST_DENIED && d->stopped == 0 &&
	    block < SUBSCRIPTION_LOOK_IS_TIME) {
		d->stopped = block;
		dispatch_expect_soon(d);
	}
	return d->stopped > 0 || block < d->begin;
}

/*
 * Hand out a message that waits.  ERR_NO_EVENT: its event has gone.
 * ERR_DENIED: who asks may not have it.
 */
static enum err
try_waiting(struct dispatch *d, struct message *m)
{
	struct handling *h = d->h;
	size_t n = page_count(d->page);
	enum err e = origin_read_one(&h->origin, m->place, d->page);

	if (e != ERR_OK)
		return e;
	if (m->source < SOURCE_OLD)
		m->source = origin_number(page_entry(d->page, n));
	if ((e = dispatch_check_right(d, page_entry(d->page, n))) != ERR_OK) {
		page_drop_last(d->page, 1);
		return e;
	}
	dispatch_hand_out(d, m, page_entry(d->page, n));
	return ERR_OK;
}

static bool
is_available(const struct dispatch *d, const struct message *m)
{
	if (m->state != MESSAGE_WAITS || m->due > d->h->now ||
	    (m->holder != 0 && m->holder != d->holder))
		return false;
	if ((d->h->seat == NULL || m->is_restricted) &&
	    source_set_has(&d->closed, m->source))
		return false;
	return !is_full(d) && !dispatch_is_held(d, m->source);
}

/*
 * Whether a message stays as it is.  Those pinned to others matter only if they
 * hold back a restricted one, so only a scan from the start notes them.
 */
static bool
is_left(struct dispatch *d, const struct message *m)
{
	bool is_partial = d->h->consumer.scan_from > 0;

	if (dispatch_other_owner(d, m) != 0) {
		if (is_partial)
			return true;
	} else if (m->is_restricted && is_partial) {
		dispatch_expect_soon(d);
	} else if (is_available(d, m) && !is_for_later(d, m)) {
		return false;
	}
	dispatch_leave(d, m);
	return true;
}

/* Note the streams that have messages out; a tbl_messages_picks_f. */
static bool
note_held(void *arg, const struct message_block *b)
{
	struct dispatch *d = arg;
	unsigned int i;

	for (i = 0; i < b->n; i++)
		if (b->messages[i].state == MESSAGE_OUT)
			dispatch_note_later(d, &b->messages[i]);
	return false;
}

/* Only behind a redelivery can later messages of its stream be in flight. */
static enum err
look_behind(struct dispatch *d, const struct message *m)
{
	const struct messages_search search = {
	    (uint64_t)m->place / MESSAGE_BLOCK, note_held, d};
	struct message_block unused;
	enum err e;

	if (!d->is_pinned || d->knows_out || !was_delivered(m))
		return ERR_OK;
	d->knows_out = true;
	e = tbl_messages_find(d->h->tx, &d->h->key, &search, &unused);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Look at a message that has no answer; *stays becomes false if it is done. */
static enum err
look_at(struct dispatch *d, struct message *m, bool *stays)
{
	enum err e = ERR_OK;

	*stays = true;
	if (is_left(d, m) || (e = look_behind(d, m)) != ERR_OK)
		return e;
	if (dispatch_is_held(d, m->source) || !dispatch_claim(d, m)) {
		dispatch_leave(d, m);
		return ERR_OK;
	}
	e = try_waiting(d, m);
	if (e == ERR_DENIED) {
		d->denied++;
		dispatch_leave_unreadable(d, m);
	}
	if (e == ERR_NO_EVENT) {
		handling_release(d->h, m);
		*stays = false;
	}
	return e == ERR_DENIED || e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
look_at_block(struct dispatch *d, struct message_block *b)
{
	struct message before;
	bool stays, is_changed = false;
	unsigned int i, n = 0;
	enum err e;

	for (i = 0; i < b->n; i++) {
		before = b->messages[i];
		if ((e = look_at(d, &b->messages[i], &stays)) != ERR_OK)
			return e;
		if (!stays || message_differs(&b->messages[i], &before))
			is_changed = true;
		if (stays)
			b->messages[n++] = b->messages[i];
	}
	b->n = n;
	return is_changed ? tbl_messages_put(d->h->tx, &d->h->key, b) : ERR_OK;
}

/* A tbl_messages_picks_f: a block in which a message does not stay as it is. */
static bool
has_work(void *arg, const struct message_block *b)
{
	struct dispatch *d = arg;
	unsigned int i;

	for (i = 0; i < b->n; i++)
		if (!is_left(d, &b->messages[i]))
			return true;
	return false;
}

/* Whether a message that has no answer may be had, or holds others back. */
static bool
is_worth_a_look(const struct dispatch *d)
{
	const struct handling *h = d->h;

	if (h->sub.out + h->sub.waiting == 0)
		return false;
	return d->is_pinned || h->now >= h->sub.look ||
	       (h->seat != NULL && h->seat->reserved > 0);
}

static enum err
take_waiting(struct dispatch *d)
{
	struct handling *h = d->h;
	struct messages_search search = {
	    (uint64_t)h->consumer.scan_from / MESSAGE_BLOCK, has_work, d};
	struct message_block b;
	enum err e = ERR_OK;

	if (!is_worth_a_look(d)) {
		if (h->sub.out + h->sub.waiting > 0)
			dispatch_expect_at(d, h->sub.look);
		return ERR_OK;
	}
	while (e == ERR_OK && !is_full(d)) {
		e = tbl_messages_find(h->tx, &h->key, &search, &b);
		if (e != ERR_OK)
			break;
		search.from = b.number + 1;
		e = look_at_block(d, &b);
	}
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	d->look = 0; /* the others were not looked at */
	if (d->begin > 0 && d->stopped == 0)
		d->stopped = search.from;
	return ERR_OK;
}

static enum err
write_block(struct dispatch *d)
{
	enum err e = ERR_OK;

	if (d->is_changed)
		e = tbl_messages_put(d->h->tx, &d->h->key, &d->block);
	d->is_changed = false;
	return e;
}

/* Add a message behind all others. */
static enum err
add_message(struct dispatch *d, const struct message *m)
{
	uint64_t number = (uint64_t)m->place / MESSAGE_BLOCK;
	struct handling *h = d->h;
	enum err e;

	if (d->block.number != number) {
		if ((e = write_block(d)) != ERR_OK)
			return e;
		e = tbl_messages_next(h->tx, &h->key, number, &d->block);
		if (e == ERR_NO_EVENT)
			d->block.n = 0;
		else if (e != ERR_OK)
			return e;
		d->block.number = number;
	}
	d->block.messages[d->block.n++] = *m;
	d->is_changed = true;
	return ERR_OK;
}

/* Hand out what was never handed out, or have it wait. */
static enum err
take_entry(struct dispatch *d, struct entry *entry, struct message *m)
{
	struct seat *owner = handling_seat(d->h, dispatch_other_owner(d, m));
	enum err e;

	d->h->sub.waiting++;
	d->h->is_changed = true;
	if (owner != NULL && strategy_has_room(owner))
		handling_wake(d->h, owner);
	if (owner != NULL || dispatch_is_held(d, m->source) ||
	    !dispatch_claim(d, m))
		dispatch_leave(d, m);
	else if ((e = dispatch_check_right(d, entry)) == ERR_OK)
		dispatch_hand_out(d, m, entry);
	else if (e == ERR_DENIED)
		dispatch_leave_unreadable(d, m);
	else
		return e;
	d->left += m->state == MESSAGE_WAITS;
	return add_message(d, m);
}

/*
 * All events of a plain stream have the same order key, so there is no point in
 * reading past one that is held back, or another consumer's.
 */
static bool
blocks_stream(
    struct dispatch *d, const struct entry *entry, const struct message *m)
{
	const struct origin *o = &d->h->origin;

	if (!d->is_pinned || origin_may_lead_on(o) || o->by_correlation)
		return false;
	return (dispatch_is_held(d, m->source) ||
		   dispatch_other_owner(d, m) != 0) &&
	       m->source == origin_number(entry);
}

/*
 * Sift the page's entries from this one on, until there are enough: the next
 * request goes on with the rest.
 */
static enum err
take_entries(struct dispatch *d, size_t from)
{
	const struct origin *o = &d->h->origin;
	size_t i, n = from, count = page_count(d->page);
	struct entry *entry;
	struct message m;
	enum err e;

	for (i = from; i < count && n < d->wanted; i++) {
		entry = page_entry(d->page, i);
		m = (struct message){.place = origin_place(o, entry),
		    .state = MESSAGE_WAITS,
		    .source = origin_order_key(o, entry),
		    .id = origin_id(o, entry)};
		if ((d->is_blocked = blocks_stream(d, entry, &m)))
			break;
		if ((e = take_entry(d, entry, &m)) != ERR_OK)
			return e;
		if (m.state == MESSAGE_OUT)
			*page_entry(d->page, n++) = *entry;
	}
	if (i < count)
		d->h->sub.next =
		    origin_place(&d->h->origin, page_entry(d->page, i));
	page_drop_last(d->page, count - n);
	if (n == 0)
		page_reset(d->page); /* what was left takes no room */
	return ERR_OK;
}

static bool
may_take_new(const struct dispatch *d)
{
	const struct subscription *s = &d->h->sub;

	/*
	 * With few streams, it would read the whole backlog to fill its page.
	 */
	if (d->is_pinned && !d->h->task->keeps_order &&
	    page_count(d->page) > 0 && s->waiting >= MOST_LEFT)
		return false;
	return !is_full(d) && !d->is_blocked && s->next <= d->h->origin.last &&
	       s->out < (d->is_pinned ? MOST_PINNED : MOST_OUT) &&
	       s->waiting < MOST_WAITING;
}

/* What the group's filter leaves out, as its consumer has found. */
static void
pass_over(struct dispatch *d)
{
	const struct task *task = d->h->task;
	struct subscription *s = &d->h->sub;

	if (d->h->origin.filter != NULL && s->next >= task->passed_from &&
	    s->next < task->passed_to &&
	    task->passed_to <= d->h->origin.last + 1)
		s->next = task->passed_to;
}

/*
 * Read on.  If the events are too large to be read together, one is read; or
 * none, if there are messages on the page to hand out first.
 */
static enum err
read_new(struct dispatch *d, struct origin_walk *w)
{
	size_t before = page_count(d->page);
	enum err e = origin_read(&d->h->origin, w, d->page);

	if (e != ERR_TOO_LARGE)
		return e;
	if (before > 0) {
		page_drop_last(d->page, page_count(d->page) - before);
		w->next = w->from;
		d->walks = MOST_WALKS;
		return ERR_OK;
	}
	page_reset(d->page);
	w->n = 1;
	return origin_read(&d->h->origin, w, d->page);
}

static enum err
take_new(struct dispatch *d)
{
	struct subscription *s = &d->h->sub;
	bool is_filtered = d->h->origin.filter != NULL;
	struct origin_walk w;
	size_t before;
	enum err e = ERR_OK;

	pass_over(d);
	while (e == ERR_OK && may_take_new(d) && d->left < MOST_LEFT &&
	       d->walks < MOST_WALKS) {
		before = page_count(d->page);
		w = (struct origin_walk){.from = s->next,
		    .n = d->wanted - before,
		    .most_hidden = is_filtered ? FILTERED_HIDDEN : 0};
		if (w.n > AT_ONCE || d->left > 0)
			w.n = AT_ONCE;
		if ((e = read_new(d, &w)) != ERR_OK)
			return e;
		s->next = w.next;
		d->walks += is_filtered && page_count(d->page) < before + w.n
				? MOST_WALKS / FILTERED_WALKS
				: 1;
		e = take_entries(d, before);
	}
	if (may_take_new(d))
		dispatch_expect_soon(d);
	return e == ERR_OK ? write_block(d) : e;
}

/* Whether the same consumer may get more at once, which is not for others. */
static bool
has_more(const struct dispatch *d)
{
	const struct subscription *s = &d->h->sub;
	bool has_new = s->next <= d->h->origin.last;

	if (d->is_blocked)
		return false;
	if (page_count(d->page) == 0)
		return may_take_new(d) && d->h->origin.filter != NULL;
	return has_new || (is_full(d) && s->waiting > 0);
}

/* Note where the next request starts to look.  before: where this one read. */
static void
note_progress(struct dispatch *d, int64_t before)
{
	struct handling *h = d->h;
	struct subscription *s = &h->sub;
	bool may_forget = h->origin.filter != NULL && !h->task->goes_on;
	int64_t look =
	    d->stopped > 0 || d->is_pinned ? (int64_t)d->stopped : d->look;

	if (look != s->look || s->next > before + (may_forget ? LITTLE : 0))
		h->is_changed = true;
	s->look = look;
	if (d->is_pinned)
		h->consumer.scan_from = MIN(d->first_own, before);
}

static enum err
take_messages(struct dispatch *d)
{
	struct handling *h = d->h;
	int64_t before = h->sub.next;
	enum err e;

	if (h->sub.look < SUBSCRIPTION_LOOK_IS_TIME)
		d->begin = (uint64_t)h->sub.look;
	if ((e = take_waiting(d)) != ERR_OK || (e = take_new(d)) != ERR_OK)
		return e;
	if (origin_is_index(&h->origin) && !h->origin.resolves_links)
		source_unfollow(d->page, 0);
	if (h->origin.resolves_links && consumers_want_links(h))
		e = origin_resolve_remaining(&h->origin, d->page);
	h->task->goes_on = has_more(d);
	note_progress(d, before);
	return e;
}

static size_t
choose_count(const struct handling *h)
{
	const struct seat *s = h->seat;

	if (h->sub.is_paused || (s != NULL && s->out >= s->buffer))
		return 0;
	if (s != NULL && s->buffer - s->out < h->task->n)
		return s->buffer - s->out;
	return h->task->n;
}

enum err
taking_run(struct handling *h, uint32_t holder)
{
	struct dispatch d = {.h = h,
	    .page = h->task->page,
	    .holder = holder,
	    .is_pinned = subscription_settings_pin(&h->sub.settings),
	    .first_own = INT64_MAX,
	    .look = INT64_MAX,
	    .next = INT64_MAX,
	    .block = {.number = UINT64_MAX}};
	enum err e;

	if (h->seat != NULL && h->task->n > 0)
		strategy_note_visit(h);
	if ((e = expiry_run(h)) != ERR_OK)
		return e;
	if (handling_count_held(h) == 0)
		h->sub.expires = INT64_MAX;
	if ((d.wanted = choose_count(h)) > 0)
		e = take_messages(&d);
	dispatch_expect_at(&d, h->sub.expires);
	h->task->wait_ms = d.next == INT64_MAX ? d.next : d.next - h->now;
	source_set_fini(&d.closed);
	source_set_fini(&d.held);
	return e;
}
