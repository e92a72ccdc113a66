#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/subscriber.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/mutex.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"
#include "store/read/feed_read.h"

/*
 * How long a subscriber waits for its place before the master is asked.  Most
 * places arrive by then, and this wait holds no thread.
 */
#define CATCHING_UP_US 2000000

/* Pages per turn; a new request gets one. */
#define TURN_PAGES 8

/*
 * Pages that the search for the newest events may read before the reply starts,
 * so that it also works for a client that gets no slot to wait in.
 */
#define FIRST_STEPS_BACK 16

/* The worker's last submit_confirm_end() that succeeded. */
static struct {
	struct mutex mutex;
	bool is_asking; /* a thread is in the next one */
	int64_t asked_us;
	uint64_t tenure; /* in a later one, the store may have been replaced */
} confirmed = {.mutex.lock = PTHREAD_MUTEX_INITIALIZER};

/*
 * One thread asks for all subscribers.  The others do not wait for it, since
 * an unreachable master would then take up every thread.
 */
static bool
confirm_end(struct request *r, uint64_t tenure)
{
	const int64_t now_us = clock_mono_us();
	bool is_confirmed, asks;

	mutex_lock(&confirmed.mutex);
	is_confirmed =
	    confirmed.tenure == tenure && confirmed.asked_us > r->came_us;
	asks = !is_confirmed && !confirmed.is_asking;
	if (asks)
		confirmed.is_asking = true;
	mutex_unlock(&confirmed.mutex);
	if (!asks)
		return is_confirmed;
	is_confirmed = submit_confirm_end(r->server->store) == ERR_OK;
	mutex_lock(&confirmed.mutex);
	confirmed.is_asking = false;
	if (is_confirmed) {
		confirmed.asked_us = now_us;
		confirmed.tenure = tenure;
	}
	mutex_unlock(&confirmed.mutex);
	return is_confirmed;
}

/*
 * Whether the next read sees every event that any node had shown when the
 * request came.  A node that knows that it lags does not ask.
 */
static bool
knows_end(struct request *r)
{
	struct role *role = store_role(r->server->store);
	struct role_view v;

	if (!role_has_peers(role))
		return true;
	role_look(role, &v);
	return clock_mono_us() - r->came_us >= CATCHING_UP_US &&
	       (v.kind == ROLE_MASTER ||
		   (v.kind == ROLE_REPLICA &&
		       v.position >= v.master_position)) &&
	       confirm_end(r, v.tenure);
}

int64_t
subscriber_place(const struct subscriber *s, const struct entry *e)
{
	return s->by_position ? (int64_t)e->event.position : e->event.number;
}

uint64_t
subscriber_distance(
    const struct subscriber *s, int64_t from, int64_t to, size_t seen)
{
	if (to >= (int64_t)s->offsets_end)
		return to > from ? (uint64_t)to - (uint64_t)from : 0;
	return seen > 0 ? seen : to > from;
}

static struct feed_read
feed_read_of(struct request *r, const struct subscriber *s)
{
	return (struct feed_read){.source = {.name = s->stream,
				      .who = r->who,
				      .filter = s->filter,
				      .follows_links = s->options.resolve_links,
				      .follows_any_link = s->as_kurrentdb,
				      .is_live = s->is_live},
	    .from = s->after < INT64_MAX ? s->after + 1 : s->after,
	    .at_end = s->after == SUBSCRIBER_END,
	    .n = s->max_events,
	    .resumes = true,
	    .page = r->page};
}

static bool
is_past_end(const struct subscriber *s, const struct source *source)
{
	if (s->is_from_atom && source->offsets_end > 0)
		return s->after > source->beyond;
	return s->after >= 0 && s->after >= source->beyond;
}

bool
subscriber_is_past_end(struct request *r, const struct subscriber *s)
{
	struct source source = {
	    .name = s->stream, .who = r->who, .filter = s->filter};

	return read_source(r, &source) == ERR_OK && is_past_end(s, &source);
}

bool
subscriber_is_lost(struct request *r, const struct subscriber *s)
{
	return knows_end(r) && subscriber_is_past_end(r, s);
}

static bool
read_page(struct request *r, struct subscriber *s, struct feed_read *rd)
{
	struct consistent_read read = {.options = &s->options, .arg = rd};

	if (!read_page_within(r, &read, s->max_bytes))
		return false;
	s->is_missing = read.outcome == ERR_NO_STREAM;
	if (!s->is_missing)
		return read.outcome == ERR_OK || fail_with(r, read.outcome);
	rd->walk.next = rd->at_end ? rd->source.stream.last + 1 : rd->from;
	/* What was deleted before the subscriber is live stays hidden. */
	if (s->as_kurrentdb && rd->walk.next <= rd->source.stream.last)
		rd->walk.next = rd->source.stream.last + 1;
	rd->source.stream.last = rd->walk.next - 1;
	return true;
}

/*
 * Move the place back by one page of the newest events.  They may lie far
 * apart, and links that lead nowhere do not count.
 */
static bool
step_back(struct request *r, struct subscriber *s)
{
	struct feed_read rd = feed_read_of(r, s);
	size_t i;

	rd.is_back = true;
	rd.from = rd.at_end ? SUBSCRIBER_END : s->next_back;
	if ((uint64_t)s->newest < rd.n)
		rd.n = (size_t)s->newest;
	if (!read_page(r, s, &rd))
		return false;
	if (page_count(r->page) > 0)
		s->after = source_place(&rd.source, page_entry(r->page, 0)) - 1;
	else if (rd.at_end)
		s->after = rd.source.stream.last;
	for (i = 0; i < page_count(r->page); i++)
		s->newest -= page_entry(r->page, i)->link != LINK_BROKEN;
	s->next_back = rd.walk.next;
	if (s->is_missing || s->next_back < rd.begin)
		s->newest = 0;
	page_reset(r->page);
	return true;
}

/*
 * Mark what can change the result: the stream, and whatever decides the
 * client's rights.  The marks must be taken before the read.
 */
static void
watch_changes(struct request *r, const struct subscriber *s)
{
	struct slice login = identity_login(r->who);
	char name[NAME_MAX_ACCOUNT];

	poll_look(r, source_wakes(s->stream));
	poll_look_also(r, slice_str("$settings"));
	if (login.n > 0 && login.n <= NAME_MAX_LOGIN)
		poll_look_also(r, account_stream(name, login));
}

/* Deal with a place beyond the last event. */
static bool
handle_past_end(struct request *r, struct subscriber *s, struct feed_read *rd)
{
	bool is_new =
	    !s->may_start_over && !s->is_confirmed &&
	    ((rd->source.is_all && rd->source.beyond > 0) || rd->may_be_lost);

	if (!is_new && !s->may_start_over) {
		rd->walk.next = rd->from; /* the client has seen that number */
		return true;
	}
	s->may_be_lost = !knows_end(r);
	s->is_doubtful = s->may_be_lost && is_new;
	if (s->may_be_lost)
		return true;
	if (!read_page(r, s, rd))
		return false;
	if (!is_past_end(s, &rd->source))
		return true;
	if (is_new && rd->may_be_lost)
		return fail_because(r, ERR_PAST_END, READ_NUMBER_IS_LOST);
	if (is_new)
		return fail_because(r, ERR_PAST_END,
		    "This position is past the end of $all: it comes from "
		    "another server, or a backup was restored. Subscribe again "
		    "from the start, or translate the position with rillctl "
		    "migrate --reader.");
	s->starts_over = true;
	rd->from = 0;
	return read_page(r, s, rd);
}

static bool
read_forward(struct request *r, struct subscriber *s)
{
	struct feed_read rd = feed_read_of(r, s);

	watch_changes(r, s);
	if (!read_page(r, s, &rd) ||
	    (is_past_end(s, &rd.source) && !handle_past_end(r, s, &rd)))
		return false;
	s->by_position = rd.source.is_all;
	s->offsets_end = rd.source.offsets_end;
	s->passed = rd.walk.passed;
	s->page_from = rd.from;
	s->after = rd.walk.next - 1;
	s->is_caught_up = s->after >= rd.source.stream.last;
	if (!rd.source.is_deleted || !s->is_caught_up)
		return true;
	s->is_caught_up = false; /* the tombstone follows these events */
	return page_count(r->page) > 0 || fail_with(r, ERR_DELETED);
}

bool
subscriber_read(struct request *r, struct subscriber *s)
{
	int steps = r->streaming.has_begun ? 1 : FIRST_STEPS_BACK;
	bool was_woken = r->wait.due == DUE_MOVED;

	if (s->as_kurrentdb && s->is_caught_up && s->is_confirmed)
		s->is_live = true;
	s->is_caught_up = s->starts_over = s->may_be_lost = s->is_doubtful =
	    false;
	while (s->newest > 0 && steps-- > 0)
		if (!step_back(r, s))
			return false;
	if (s->newest == 0 && !read_forward(r, s))
		return false;
	if (page_count(r->page) == 0 && (was_woken || s->may_be_lost))
		s->idle_reads++;
	else
		s->idle_reads = 0;
	return true;
}

struct tombstone {
	struct slice stream;
	struct page *page;
};

static enum err
find_tombstone(struct txn *tx, void *arg)
{
	const struct tombstone *t = arg;

	page_reset(t->page);
	return stream_tombstone(tx, t->stream, t->page);
}

enum err
subscriber_read_tombstone(struct request *r, const struct subscriber *s)
{
	struct tombstone t = {s->stream, r->page};

	return transaction_read(r->server->store, find_tombstone, &t);
}

static int64_t
earlier(int64_t deadline, int64_t other)
{
	return other != 0 && other < deadline ? other : deadline;
}

static void
await_events(struct request *r, const struct subscriber *s)
{
	int64_t end = earlier(INT64_MAX, s->end_ms),
		deadline = earlier(end, s->wake_ms);

	if (clock_mono_ms() >= end)
		return;
	if (s->may_be_lost) /* only time will tell */
		deadline = earlier(deadline, poll_rest(s->idle_reads + 1));
	r->wait.rests_until = poll_rest(s->idle_reads);
	streaming_wait(r, deadline);
}

/* False: there is no memory to send the page yet, so it is to be read again. */
static bool
reserve_page(struct request *r, struct subscriber *s)
{
	if (page_count(r->page) == 0 ||
	    streaming_reserve(r, page_bytes(r->page)))
		return true;
	page_reset(r->page);
	s->after = s->page_from - 1;
	s->passed = 0;
	s->is_caught_up = false;
	return false;
}

void
subscriber_send(struct request *r, struct subscriber *s)
{
	unsigned int pages = r->streaming.has_begun ? TURN_PAGES : 1;
	bool has_space;

	do {
		has_space = reserve_page(r, s);
		s->print(r, s);
		if (r->reply.body.n > 0 && !streaming_send(r))
			has_space = false;
		r->wait.gives_way = --pages == 0 && !s->is_caught_up;
		if (!has_space || pages == 0 || s->is_caught_up) {
			await_events(r, s);
			return;
		}
	} while (subscriber_read(r, s));
}
