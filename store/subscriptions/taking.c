#include "config.h"

#include "store/events/page.h"
#include "store/subscriptions/expiry.h"
#include "store/subscriptions/strategy.h"
#include "store/subscriptions/handling.h"
#include "store/subscriptions/source_set.h"
#include "store/subscriptions/taking.h"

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
 * others wait for the writer meanwhile, see seeking.h.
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

/* When to look again if a request had to stop before it found anything. */
#define SOON_MS 100

struct taking {
	struct handling *h;
	struct page *page;
	size_t wanted;
	bool is_pinned;
	bool knows_out;  /* held has all streams with messages in flight */
	bool is_blocked; /* all that follows is behind a held message */
	uint32_t holder;
	int64_t first_own;   /* the lowest place that may be pinned to it */
	int64_t look;        /* when the next message can be had, so far ... */
	int64_t next;        /* ... and the next that cannot be had already */
	unsigned int left;   /* messages, to others */
	unsigned int walks;  /* along the source */
	unsigned int denied; /* see MOST_DENIED */
	uint64_t begin;      /* the block to look for new streams from ... */
	uint64_t stopped;    /* ... and to go on from; 0: there are no more */
	struct source_set closed;   /* to who asks */
	struct source_set held;     /* Pinned: with a consumer, or there is a
				       message that comes first */
	struct message_block block; /* the newest */
	bool is_changed;
};

static bool
is_held(const struct taking *t, uint64_t source)
{
	return t->is_pinned && source_set_may_have(&t->held, source);
}

static bool
is_full(const struct taking *t)
{
	return t->wanted == 0 || page_count(t->page) >= t->wanted ||
	       page_bytes(t->page) >= PAGE_BYTES;
}

/* It comes again then, at the latest. */
static void
expect_at(struct taking *t, int64_t ms)
{
	if (ms < t->look)
		t->look = ms;
	if (ms < t->next && ms > t->h->now)
		t->next = ms;
}

/* There may be more, of which this request has not found any. */
static void
expect_soon(struct taking *t)
{
	if (t->next > t->h->now + SOON_MS)
		t->next = t->h->now + SOON_MS;
}

static void
hand_out(struct taking *t, struct message *m, struct entry *entry)
{
	struct handling *h = t->h;
	int64_t timeout = expiry_timeout(h);

	handling_release(h, m);
	m->state = MESSAGE_OUT;
	m->due = h->now + timeout;
	m->holder = t->holder;
	entry->retries = m->retries;
	entry->order_key = t->is_pinned && h->task->keeps_order ? m->source : 0;
	h->sub.out++;
	h->sub.delivered++;
	rate_add(&h->sub.rate, h->now);
	if (h->seat != NULL)
		h->seat->out++;
	if (timeout > 0) {
		handling_expire_at(h, m->due);
		expect_at(t, m->due);
	}
	if (t->is_pinned && !h->task->keeps_order)
		source_set_add(&t->held, m->source);
}

/* It is not for this consumer, or not yet. */
static void
leave_to_others(struct taking *t, const struct message *m)
{
	const struct handling *h = t->h;
	bool is_out = m->state == MESSAGE_OUT;

	if (t->is_pinned &&
	    !(is_out && h->origin.by_correlation && h->seat != NULL &&
		m->holder == t->holder && m->retries == 0))
		source_set_add(&t->held, m->source);
	if (is_out ? expiry_timeout(h) > 0 : m->holder == 0)
		expect_at(t, m->due);
}

/* The consumer may not read it, so it goes to the first that may. */
static void
leave_unreadable(struct taking *t, struct message *m)
{
	struct handling *h = t->h;

	if (h->seat != NULL && !m->is_restricted) {
		handling_postpone(h, m, m->due);
		m->is_restricted = true;
		h->sub.pin_epoch++;
	}
	if (h->origin.by_correlation)
		source_set_add(&t->held, m->source);
	expect_at(t, m->due);
}

/* The seat that a message is pinned to, if that is another consumer's; else 0.
 */
static uint32_t
find_other_owner(struct taking *t, const struct message *m)
{
	uint32_t owner;

	if (!t->is_pinned || t->h->seat == NULL)
		return 0;
	if (m->is_restricted) {
		t->first_own = 0; /* what holds it back may be anybody's */
		return 0;
	}
	if ((owner = strategy_owner(t->h, m->source)) != t->holder)
		return owner;
	if (m->place < t->first_own)
		t->first_own = m->place;
	return 0;
}

/* Whether it is this consumer's turn.  If it is another's, reserve the message.
 */
static bool
claim(struct taking *t, struct message *m)
{
	struct handling *h = t->h;
	struct seat *next;

	if (h->seat == NULL || t->is_pinned || m->holder == t->holder)
		return true;
	if (m->is_restricted)
		return strategy_has_room(h->seat);
	if ((next = strategy_next(h)) != NULL && next != h->seat)
		strategy_reserve(h, m, next);
	return next == h->seat;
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
is_for_later(struct taking *t, const struct message *m)
{
	uint64_t block = (uint64_t)m->place / MESSAGE_BLOCK;

	if (was_delivered(m) || m->holder > 0)
		return false;
	/* Consumers that take turns must not always find the same half. */
	if (t->denied + t->h->now % 64 >= MOST_DENIED && t->stopped == 0 &&
	    block < SUBSCRIPTION_LOOK_IS_TIME) {
		t->stopped = block;
		expect_soon(t);
	}
	return t->stopped > 0 || block < t->begin;
}

/*
 * ERR_DENIED: the consumer may not have it, nor any other of its stream, unless
 * it is only the link to it that they may not read.
 */
static enum err
check_entry(struct taking *t, const struct entry *entry)
{
	struct origin *s = &t->h->origin;
	uint64_t number = origin_number(entry);
	enum err e;

	if (source_set_has(&t->closed, number))
		return ERR_DENIED;
	e = origin_lets(s, entry);
	if (e == ERR_DENIED && !origin_is_linked(s, entry))
		source_set_add(&t->closed, number);
	return e;
}

/*
 * Hand out a message that waits.  ERR_NO_EVENT: its event has gone.
 * ERR_DENIED: who asks may not have it.
 */
static enum err
try_waiting(struct taking *t, struct message *m)
{
	struct handling *h = t->h;
	size_t n = page_count(t->page);
	enum err e = origin_read_one(&h->origin, m->place, t->page);

	if (e != ERR_OK)
		return e;
	if (m->source < SOURCE_OLD)
		m->source = origin_number(page_entry(t->page, n));
	if ((e = check_entry(t, page_entry(t->page, n))) != ERR_OK) {
		page_drop_last(t->page, 1);
		return e;
	}
	hand_out(t, m, page_entry(t->page, n));
	return ERR_OK;
}

static bool
is_available(const struct taking *t, const struct message *m)
{
	if (m->state != MESSAGE_WAITS || m->due > t->h->now ||
	    (m->holder != 0 && m->holder != t->holder))
		return false;
	if ((t->h->seat == NULL || m->is_restricted) &&
	    source_set_has(&t->closed, m->source))
		return false;
	return !is_full(t) && !is_held(t, m->source);
}

/*
 * Whether a message stays as it is.  Those pinned to others matter only if they
 * hold back a restricted one, so only a scan from the start notes them.
 */
static bool
is_left(struct taking *t, const struct message *m)
{
	bool is_partial = t->h->consumer.scan_from > 0;

	if (find_other_owner(t, m) != 0) {
		if (is_partial)
			return true;
	} else if (m->is_restricted && is_partial) {
		expect_soon(t);
	} else if (is_available(t, m) && !is_for_later(t, m)) {
		return false;
	}
	leave_to_others(t, m);
	return true;
}

/* Note the streams that have messages out; a tbl_messages_picks_f. */
static bool
note_held(void *arg, const struct message_block *b)
{
	struct taking *t = arg;
	unsigned int i;

	for (i = 0; i < b->n; i++)
		if (b->messages[i].state == MESSAGE_OUT)
			source_set_add(&t->held, b->messages[i].source);
	return false;
}

/* Only behind a redelivery can later messages of its stream be in flight. */
static enum err
look_behind(struct taking *t, const struct message *m)
{
	const struct messages_search search = {
	    (uint64_t)m->place / MESSAGE_BLOCK, note_held, t};
	struct message_block unused;
	enum err e;

	if (!t->is_pinned || t->knows_out || !was_delivered(m))
		return ERR_OK;
	t->knows_out = true;
	e = tbl_messages_find(t->h->tx, &t->h->key, &search, &unused);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Look at a message that has no answer; *stays becomes false if it is done. */
static enum err
look_at(struct taking *t, struct message *m, bool *stays)
{
	enum err e = ERR_OK;

	*stays = true;
	if (is_left(t, m) || (e = look_behind(t, m)) != ERR_OK)
		return e;
	if (is_held(t, m->source) || !claim(t, m)) {
		leave_to_others(t, m);
		return ERR_OK;
	}
	e = try_waiting(t, m);
	if (e == ERR_DENIED) {
		t->denied++;
		leave_unreadable(t, m);
	}
	if (e == ERR_NO_EVENT) {
		handling_release(t->h, m);
		*stays = false;
	}
	return e == ERR_DENIED || e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
look_at_block(struct taking *t, struct message_block *b)
{
	struct message before;
	bool stays, is_changed = false;
	unsigned int i, n = 0;
	enum err e;

	for (i = 0; i < b->n; i++) {
		before = b->messages[i];
		if ((e = look_at(t, &b->messages[i], &stays)) != ERR_OK)
			return e;
		if (!stays || message_differs(&b->messages[i], &before))
			is_changed = true;
		if (stays)
			b->messages[n++] = b->messages[i];
	}
	b->n = n;
	return is_changed ? tbl_messages_put(t->h->tx, &t->h->key, b) : ERR_OK;
}

/* A tbl_messages_picks_f: a block in which a message does not stay as it is. */
static bool
has_work(void *arg, const struct message_block *b)
{
	struct taking *t = arg;
	unsigned int i;

	for (i = 0; i < b->n; i++)
		if (!is_left(t, &b->messages[i]))
			return true;
	return false;
}

/* Whether a message that has no answer may be had, or holds others back. */
static bool
is_worth_a_look(const struct taking *t)
{
	const struct handling *h = t->h;

	if (h->sub.out + h->sub.waiting == 0)
		return false;
	return t->is_pinned || h->now >= h->sub.look ||
	       (h->seat != NULL && h->seat->reserved > 0);
}

static enum err
take_waiting(struct taking *t)
{
	struct handling *h = t->h;
	struct messages_search search = {
	    (uint64_t)h->consumer.scan_from / MESSAGE_BLOCK, has_work, t};
	struct message_block b;
	enum err e = ERR_OK;

	if (!is_worth_a_look(t)) {
		if (h->sub.out + h->sub.waiting > 0)
			expect_at(t, h->sub.look);
		return ERR_OK;
	}
	while (e == ERR_OK && !is_full(t)) {
		e = tbl_messages_find(h->tx, &h->key, &search, &b);
		if (e != ERR_OK)
			break;
		search.from = b.number + 1;
		e = look_at_block(t, &b);
	}
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	t->look = 0; /* the others were not looked at */
	if (t->begin > 0 && t->stopped == 0)
		t->stopped = search.from;
	return ERR_OK;
}

static enum err
write_block(struct taking *t)
{
	enum err e = ERR_OK;

	if (t->is_changed)
		e = tbl_messages_put(t->h->tx, &t->h->key, &t->block);
	t->is_changed = false;
	return e;
}

/* Add a message behind all others. */
static enum err
add_message(struct taking *t, const struct message *m)
{
	uint64_t number = (uint64_t)m->place / MESSAGE_BLOCK;
	struct handling *h = t->h;
	enum err e;

	if (t->block.number != number) {
		if ((e = write_block(t)) != ERR_OK)
			return e;
		e = tbl_messages_next(h->tx, &h->key, number, &t->block);
		if (e == ERR_NO_EVENT)
			t->block.n = 0;
		else if (e != ERR_OK)
			return e;
		t->block.number = number;
	}
	t->block.messages[t->block.n++] = *m;
	t->is_changed = true;
	return ERR_OK;
}

/* Hand out what was never handed out, or have it wait. */
static enum err
take_entry(struct taking *t, struct entry *entry, struct message *m)
{
	struct seat *owner = handling_seat(t->h, find_other_owner(t, m));
	enum err e;

	t->h->sub.waiting++;
	t->h->is_changed = true;
	if (owner != NULL && strategy_has_room(owner))
		handling_wake(t->h, owner);
	if (owner != NULL || is_held(t, m->source) || !claim(t, m))
		leave_to_others(t, m);
	else if ((e = check_entry(t, entry)) == ERR_OK)
		hand_out(t, m, entry);
	else if (e == ERR_DENIED)
		leave_unreadable(t, m);
	else
		return e;
	t->left += m->state == MESSAGE_WAITS;
	return add_message(t, m);
}

/*
 * All events of a plain stream have the same order key, so there is no point in
 * reading past one that is held back, or another consumer's.
 */
static bool
blocks_stream(
    struct taking *t, const struct entry *entry, const struct message *m)
{
	const struct origin *o = &t->h->origin;

	if (!t->is_pinned || origin_may_lead_on(o) || o->by_correlation)
		return false;
	return (is_held(t, m->source) || find_other_owner(t, m) != 0) &&
	       m->source == origin_number(entry);
}

/*
 * Sift the page's entries from this one on, until there are enough: the next
 * request goes on with the rest.
 */
static enum err
take_entries(struct taking *t, size_t from)
{
	const struct origin *o = &t->h->origin;
	size_t i, n = from, count = page_count(t->page);
	struct entry *entry;
	struct message m;
	enum err e;

	for (i = from; i < count && n < t->wanted; i++) {
		entry = page_entry(t->page, i);
		m = (struct message){.place = origin_place(o, entry),
		    .state = MESSAGE_WAITS,
		    .source = origin_order_key(o, entry),
		    .id = origin_id(o, entry)};
		if ((t->is_blocked = blocks_stream(t, entry, &m)))
			break;
		if ((e = take_entry(t, entry, &m)) != ERR_OK)
			return e;
		if (m.state == MESSAGE_OUT)
			*page_entry(t->page, n++) = *entry;
	}
	if (i < count)
		t->h->sub.next =
		    origin_place(&t->h->origin, page_entry(t->page, i));
	page_drop_last(t->page, count - n);
	if (n == 0)
		page_reset(t->page); /* what was left takes no room */
	return ERR_OK;
}

static bool
may_take_new(const struct taking *t)
{
	const struct subscription *s = &t->h->sub;

	/* With few streams, it would read the whole backlog to fill its page.
	 */
	if (t->is_pinned && !t->h->task->keeps_order &&
	    page_count(t->page) > 0 && s->waiting >= MOST_LEFT)
		return false;
	return !is_full(t) && !t->is_blocked && s->next <= t->h->origin.last &&
	       s->out < (t->is_pinned ? MOST_PINNED : MOST_OUT) &&
	       s->waiting < MOST_WAITING;
}

/* What the group's filter leaves out, as its consumer has found. */
static void
pass_over(struct taking *t)
{
	const struct task *task = t->h->task;
	struct subscription *s = &t->h->sub;

	if (t->h->origin.filter != NULL && s->next >= task->passed_from &&
	    s->next < task->passed_to &&
	    task->passed_to <= t->h->origin.last + 1)
		s->next = task->passed_to;
}

/*
 * Read on.  If the events are too large to be read together, one is read; or
 * none, if there are messages on the page to hand out first.
 */
static enum err
read_new(struct taking *t, struct origin_walk *w)
{
	size_t before = page_count(t->page);
	enum err e = origin_read(&t->h->origin, w, t->page);

	if (e != ERR_TOO_LARGE)
		return e;
	if (before > 0) {
		page_drop_last(t->page, page_count(t->page) - before);
		w->next = w->from;
		t->walks = MOST_WALKS;
		return ERR_OK;
	}
	page_reset(t->page);
	w->n = 1;
	return origin_read(&t->h->origin, w, t->page);
}

static enum err
take_new(struct taking *t)
{
	struct subscription *s = &t->h->sub;
	bool is_filtered = t->h->origin.filter != NULL;
	struct origin_walk w;
	size_t before;
	enum err e = ERR_OK;

	pass_over(t);
	while (e == ERR_OK && may_take_new(t) && t->left < MOST_LEFT &&
	       t->walks < MOST_WALKS) {
		before = page_count(t->page);
		w = (struct origin_walk){.from = s->next,
		    .n = t->wanted - before,
		    .most_hidden = is_filtered ? FILTERED_HIDDEN : 0};
		if (w.n > AT_ONCE || t->left > 0)
			w.n = AT_ONCE;
		if ((e = read_new(t, &w)) != ERR_OK)
			return e;
		s->next = w.next;
		t->walks += is_filtered && page_count(t->page) < before + w.n
				? MOST_WALKS / FILTERED_WALKS
				: 1;
		e = take_entries(t, before);
	}
	if (may_take_new(t))
		expect_soon(t);
	return e == ERR_OK ? write_block(t) : e;
}

/* Whether the same consumer may get more at once, which is not for others. */
static bool
has_more(const struct taking *t)
{
	const struct subscription *s = &t->h->sub;
	bool has_new = s->next <= t->h->origin.last;

	if (t->is_blocked)
		return false;
	if (page_count(t->page) == 0)
		return may_take_new(t) && t->h->origin.filter != NULL;
	return has_new || (is_full(t) && s->waiting > 0);
}

/* Note where the next request starts to look.  before: where this one read. */
static void
note_progress(struct taking *t, int64_t before)
{
	struct handling *h = t->h;
	struct subscription *s = &h->sub;
	bool may_forget = h->origin.filter != NULL && !h->task->goes_on;
	int64_t look =
	    t->stopped > 0 || t->is_pinned ? (int64_t)t->stopped : t->look;

	if (look != s->look || s->next > before + (may_forget ? LITTLE : 0))
		h->is_changed = true;
	s->look = look;
	if (t->is_pinned)
		h->consumer.scan_from =
		    t->first_own < before ? t->first_own : before;
}

static enum err
take_messages(struct taking *t)
{
	struct handling *h = t->h;
	int64_t before = h->sub.next;
	enum err e;

	if (h->sub.look < SUBSCRIPTION_LOOK_IS_TIME)
		t->begin = (uint64_t)h->sub.look;
	if ((e = take_waiting(t)) != ERR_OK || (e = take_new(t)) != ERR_OK)
		return e;
	if (origin_is_index(&h->origin) && !h->origin.resolves_links)
		source_unfollow(t->page, 0);
	h->task->goes_on = has_more(t);
	note_progress(t, before);
	return ERR_OK;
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
	struct taking t = {.h = h,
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
	if ((t.wanted = choose_count(h)) > 0)
		e = take_messages(&t);
	expect_at(&t, h->sub.expires);
	h->task->wait_ms = t.next == INT64_MAX ? t.next : t.next - h->now;
	source_set_fini(&t.closed);
	source_set_fini(&t.held);
	return e;
}
