#include "config.h"

#include "store/events/page.h"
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
	bool looks_at_all;   /* messages that have no answer */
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
hand_out(struct taking *t, struct message *m)
{
	struct handling *h = t->h;

	m->state = MESSAGE_OUT;
	m->due = h->task->due;
	h->sub.out++;
	h->sub.delivered++;
	expect_at(t, m->due);
}

/* It is not for this consumer, or not yet. */
static void
leave_to_others(struct taking *t, const struct message *m)
{
	if (t->is_pinned)
		source_set_add(&t->held, m->source);
	expect_at(t, m->due);
}

/*
 * Whether a message must be left unread, since enough was read in vain.  What
 * was handed out before is not: it is soon to come again.
 */
static bool
is_for_later(struct taking *t, const struct message *m)
{
	uint64_t block = (uint64_t)m->place / MESSAGE_BLOCK;

	if (m->retries > 0 || m->due > 0)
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
	m->source = origin_number(page_entry(t->page, n));
	if ((e = check_entry(t, page_entry(t->page, n))) != ERR_OK) {
		page_drop_last(t->page, 1);
		return e;
	}
	page_entry(t->page, n)->retries = m->retries;
	h->sub.waiting--;
	hand_out(t, m);
	return ERR_OK;
}

/* Whether a message that is not late stays as it is. */
static bool
is_left(struct taking *t, const struct message *m)
{
	if (source_set_has(&t->closed, m->source)) {
		expect_at(t, m->due);
		return true;
	}
	if (m->state == MESSAGE_WAITS && m->due <= t->h->now && !is_full(t) &&
	    !is_held(t, m->source) && !is_for_later(t, m))
		return false;
	leave_to_others(t, m);
	return true;
}

/* Look at a message that has no answer; *stays becomes false if it is done. */
static enum err
look_at(struct taking *t, struct message *m, bool *stays)
{
	struct handling *h = t->h;
	enum err e = ERR_OK;

	*stays = true;
	if (handling_is_late(h, m))
		e = handling_give_back(h, m, stays);
	if (e != ERR_OK || !*stays)
		return e;
	if (is_left(t, m))
		return ERR_OK;
	e = try_waiting(t, m);
	if (e == ERR_DENIED) {
		t->denied++;
		expect_at(t, m->due);
	}
	if (e == ERR_NO_EVENT) {
		h->sub.waiting--;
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
		is_changed = is_changed || !stays ||
			     before.state != b->messages[i].state ||
			     before.due != b->messages[i].due ||
			     before.source != b->messages[i].source;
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
		if (handling_is_late(t->h, &b->messages[i]) ||
		    !is_left(t, &b->messages[i]))
			return true;
	return false;
}

/* Note the streams that have messages out; a tbl_messages_picks_f. */
static bool
note_held(void *arg, const struct message_block *b)
{
	struct taking *t = arg;
	unsigned int i;

	for (i = 0; i < b->n; i++)
		if (b->messages[i].state == MESSAGE_OUT &&
		    !handling_is_late(t->h, &b->messages[i]))
			source_set_add(&t->held, b->messages[i].source);
	return false;
}

/*
 * Whether a message that has no answer may be had.  After a clock was set back
 * the time to look may be far away.
 */
static bool
is_worth_a_look(const struct taking *t)
{
	const struct subscription *s = &t->h->sub;
	int64_t timeout = s->settings.numbers[SUBSCRIPTION_TIMEOUT];

	if (s->out + s->waiting == 0)
		return false;
	return t->is_pinned || t->h->now >= s->look ||
	       (s->out > 0 && timeout > 0 && s->look - t->h->now > timeout);
}

static enum err
take_waiting(struct taking *t)
{
	struct handling *h = t->h;
	struct messages_search search = {.picks = note_held, .arg = t};
	struct message_block b;
	enum err e = ERR_NO_EVENT;

	if (!is_worth_a_look(t)) {
		if (h->sub.out + h->sub.waiting > 0)
			expect_at(t, h->sub.look);
		return ERR_OK;
	}
	if (t->is_pinned)
		e = tbl_messages_find(h->tx, &h->key, &search, &b);
	search.picks = has_work;
	if (e == ERR_NO_EVENT)
		e = ERR_OK;
	while (e == ERR_OK && (t->looks_at_all || !is_full(t))) {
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

/* Hand out what was never handed out; *is_given tells if it was. */
static enum err
take_entry(struct taking *t, const struct entry *entry, bool *is_given)
{
	struct handling *h = t->h;
	struct message m = {.place = origin_place(&h->origin, entry),
	    .state = MESSAGE_WAITS,
	    .source = origin_number(entry),
	    .id = origin_id(&h->origin, entry)};
	enum err e = check_entry(t, entry);

	if (e != ERR_OK && e != ERR_DENIED)
		return e;
	*is_given = e == ERR_OK && !is_held(t, m.source);
	if (*is_given) {
		hand_out(t, &m);
	} else {
		h->sub.waiting++;
		t->left++;
		if (e == ERR_OK)
			leave_to_others(t, &m);
		else
			expect_at(t, m.due);
	}
	return add_message(t, &m);
}

/*
 * Sift the page's entries from this one on, until there are enough: the next
 * request goes on with the rest.
 */
static enum err
take_entries(struct taking *t, size_t from)
{
	size_t i, n = from, count = page_count(t->page);
	bool is_given;
	enum err e;

	for (i = from; i < count && n < t->wanted; i++) {
		e = take_entry(t, page_entry(t->page, i), &is_given);
		if (e != ERR_OK)
			return e;
		if (is_given)
			*page_entry(t->page, n++) = *page_entry(t->page, i);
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

	return !is_full(t) && s->next <= t->h->origin.last &&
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

	if (t->wanted < t->h->task->n)
		return false;
	if (page_count(t->page) == 0)
		return may_take_new(t) && t->h->origin.filter != NULL;
	return has_new || (is_full(t) && s->waiting > 0);
}

static bool
has_gone_on(const struct handling *h, const struct subscription *before)
{
	bool may_forget = h->origin.filter != NULL && !h->task->goes_on;

	return h->sub.next > before->next + (may_forget ? LITTLE : 0);
}

static enum err
take_messages(struct taking *t)
{
	struct handling *h = t->h;
	struct subscription before = h->sub;
	enum err e;

	if ((e = take_waiting(t)) != ERR_OK || (e = take_new(t)) != ERR_OK)
		return e;
	/* Those whose share it is may have gone. */
	if (t->wanted < h->task->n &&
	    ((h->sub.waiting > 0 && t->look <= h->now) ||
		h->origin.last >= h->sub.next))
		expect_soon(t);
	if (origin_is_index(&h->origin) && !h->origin.resolves_links)
		source_unfollow(t->page, 0);
	h->sub.look = t->stopped > 0 ? (int64_t)t->stopped : t->look;
	h->task->next_ms = t->next;
	h->task->goes_on = has_more(t);
	if (!has_gone_on(h, &before) && before.look == h->sub.look &&
	    before.delivered == h->sub.delivered && before.out == h->sub.out &&
	    before.waiting == h->sub.waiting)
		return ERR_OK;
	return tbl_subscriptions_put(h->tx, &h->key, &h->sub);
}

/* What every consumer is told, whether or not there is a message. */
static void
tell_of_group(struct handling *h)
{
	const struct subscription *s = &h->sub;
	int64_t timeout = s->settings.numbers[SUBSCRIPTION_TIMEOUT];

	h->task->due = timeout == 0 ? INT64_MAX : h->now + timeout;
	h->task->mark = subscription_mark(s);
}

/*
 * With the strategy "by turns" nobody has more than his share of all messages
 * that nobody has answered for.  Who has answered for what he has can always
 * have one.
 */
static size_t
choose_count(const struct handling *h)
{
	const struct task *task = h->task;
	const struct subscription *s = &h->sub;
	uint64_t all = (uint64_t)s->out + s->waiting, share;

	if (task->sharers < 2 || s->settings.strategy != SUBSCRIPTION_BY_TURNS)
		return task->n;
	if (h->origin.last >= s->next)
		all += (uint64_t)(h->origin.last - s->next) + 1;
	share = (all + task->sharers - 1) / task->sharers;
	if (share <= task->held)
		return 0;
	return share - task->held < task->n ? share - task->held : task->n;
}

enum err
taking_run(struct handling *h)
{
	struct taking t = {.h = h,
	    .page = h->task->page,
	    .wanted = choose_count(h),
	    .is_pinned = h->sub.settings.strategy == SUBSCRIPTION_PINNED,
	    .look = INT64_MAX,
	    .next = INT64_MAX,
	    .block = {.number = UINT64_MAX}};
	enum err e;

	if (h->sub.look < SUBSCRIPTION_LOOK_IS_TIME)
		t.begin = (uint64_t)h->sub.look;
	page_reset(t.page);
	tell_of_group(h);
	e = take_messages(&t);
	source_set_fini(&t.closed);
	source_set_fini(&t.held);
	return e;
}

enum err
taking_settle(struct handling *h)
{
	struct taking t = {
	    .h = h, .looks_at_all = true, .look = INT64_MAX, .next = INT64_MAX};
	enum err e = take_waiting(&t);

	h->sub.look = t.look;
	return e == ERR_OK ? tbl_subscriptions_put(h->tx, &h->key, &h->sub) : e;
}
