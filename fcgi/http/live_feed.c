#include "config.h"

#include <stdio.h>

#include "fcgi/http/feed.h"
#include "fcgi/http/filtering.h"
#include "fcgi/http/json_line.h"
#include "fcgi/http/live_feed.h"
#include "fcgi/http/options.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/service/sending.h"
#include "fcgi/service/subscriber.h"
#include "store/base/clock.h"
#include "store/base/log.h"
#include "store/events/filter.h"
#include "store/streams/stream.h"

#define EVENTS 256 /* at a time */

/* And so much of them: a client that does not read holds it in memory. */
#define BYTES ((size_t)128 << 10)

/* Web servers end an answer that says nothing for 60 s. */
#define BEAT_MS 15000

/* So that clients come to other workers now and then, and not all at once. */
#define LONGEST_MS 900000
#define SPREAD_MS  300000

/* A client that reads nothing for so long is let go. */
#define UNREAD_MS 60000

/*
 * Pages that ?last= may look back before the reply starts, so that it also
 * works for a client that gets no place to wait in.
 */
#define FIRST_STEPS_BACK 16

/* One run of a request, from when it is due until it waits. */
struct feed_run {
	struct sending sending;
	struct options options;
	struct filter filter;
	struct following following;
};

static bool
refuse_place(struct request *r, struct slice text)
{
	char why[200], quoted[LOG_QUOTE_SIZE];

	snprintf(why, sizeof(why),
	    "%.80s is not a valid id for this feed. Use the id of an event you "
	    "received, or after=end.",
	    log_quote(quoted, text));
	return reply_refuse_why(&r->reply, 400, "Bad Request", why);
}

/*
 * What the client says of its place.  A polyfill of EventSource adds it to the
 * query, since a header would need a preflight, even if it did so before.
 */
static struct slice
told_place(struct request *r)
{
	struct slice text =
	    header_trim(request_header(r, HEADER_LAST_EVENT_ID));

	if (text.n == 0)
		uri_query_last(&r->uri, "lastEventId", &text);
	return text.n > 0 ? text : request_query(r, "after");
}

/* Where the client is, which has been here before or says so. */
static bool
find_place(struct request *r, int64_t *after)
{
	struct slice text;

	*after = r->pieces.next;
	if (r->pieces.has_begun)
		return true;
	text = told_place(r);
	*after = slice_is(text, "end") ? FOLLOWING_END : FOLLOWING_ALL;
	return text.n == 0 || slice_is(text, "end") || slice_is(text, "-1") ||
	       header_number(text, after) || refuse_place(r, text);
}

/*
 * How many of the newest events the feed starts with.  A client that reconnects
 * repeats its query, so the id that it sends wins.  False: the reply says what
 * is wrong.
 */
static bool
find_last(struct request *r, int64_t *after)
{
	struct slice text = request_query(r, "last");
	int64_t n;

	if (text.n == 0)
		return true;
	if (!header_number(text, &n) || n > PAGE_MAX_EVENTS)
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "\"last\" must be a number of events from 0 to 4096.");
	if (request_query(r, "after").n > 0)
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "Use either \"last\" or \"after\", not both.");
	if (told_place(r).n > 0)
		return true;
	r->live.wanted = n;
	r->live.next_back = *after = FOLLOWING_END;
	return true;
}

/* A message without data is none to a browser, but moves its place. */
static void
print_id(struct buf *b, int64_t id)
{
	buf_add_str(b, "id: ");
	buf_add_int(b, id);
	buf_add_char(b, '\n');
}

/* But for links that lead nowhere, or where the reader may not go. */
static void
print_events(struct feed_run *f)
{
	struct request *r = f->sending.request;
	struct buf *b = &r->reply.body;
	const struct entry *e;
	int64_t number;
	size_t i;

	for (i = 0; i < page_count(r->page); i++) {
		e = page_entry(r->page, i);
		if (e->link == LINK_BROKEN)
			continue;
		number = following_number(&f->following, e);
		print_id(b, number);
		buf_add_str(b, "data: ");
		json_line_print(b, e, number, false);
		buf_add_str(b, "\n\n");
		r->live.told = number;
	}
}

/* The client's place was behind all events: what it has is of another past. */
static void
print_start(struct feed_run *f)
{
	struct buf *b = &f->sending.request->reply.body;

	buf_add_str(b, "event: starts-over\n");
	print_id(b, FOLLOWING_ALL);
	buf_add_str(b, "data: {}\n\n");
	f->sending.request->live.told = FOLLOWING_ALL;
	f->sending.request->live.has_caught_up = false;
}

static void
print_place(struct feed_run *f)
{
	struct buf *b = &f->sending.request->reply.body;

	if (f->following.is_all)
		buf_add_str(b, "event: caught-up\n");
	print_id(b, f->following.after);
	if (f->following.is_all)
		buf_add_str(b, "data: {}\n");
	buf_add_char(b, '\n');
	f->sending.request->live.told = f->following.after;
}

/*
 * What was read, and when for the first time all is sent, that this is so.
 * Later a reader that would hear nothing is told so again if its place has
 * moved, past events that it is not shown.
 */
static void
print_news(struct sending *sending)
{
	struct feed_run *f = (struct feed_run *)sending;
	struct live *live = &f->sending.request->live;
	struct buf *b = &f->sending.request->reply.body;
	int64_t now = clock_mono_ms();
	bool is_silent;

	if (f->following.starts_over)
		print_start(f);
	print_events(f);
	is_silent = b->n == 0 && now >= live->beat_ms;
	if ((f->following.is_all && !live->has_caught_up) ||
	    (is_silent && live->wanted == 0 &&
		live->told != f->following.after))
		print_place(f);
	else if (is_silent)
		buf_add_str(b, ":\n\n");
	live->has_caught_up = live->has_caught_up || f->following.is_all;
	if (b->n > 0)
		live->beat_ms = now + BEAT_MS;
}

/* No id is sent meanwhile: a client that reconnected would resume after it. */
static bool
look_back(struct feed_run *f)
{
	struct request *r = f->sending.request;
	int steps = r->pieces.has_begun ? 1 : FIRST_STEPS_BACK;

	while (r->live.wanted > 0 && steps-- > 0)
		if (!following_step_back(
			r, &f->following, &r->live.wanted, &r->live.next_back))
			return false;
	return true;
}

static bool
read_on(struct sending *sending)
{
	struct feed_run *f = (struct feed_run *)sending;
	struct request *r = sending->request;

	if (!look_back(f) ||
	    (r->live.wanted == 0 && !following_read(r, &f->following)))
		return false;
	r->pieces.next = f->following.after;
	sending->is_all = f->following.is_all;
	sending->may_be_lost = f->following.may_be_lost;
	return true;
}

/*
 * For how long it stays open: until others should have its place, or for as
 * many milliseconds as the client wants.  False: the reply says what is wrong.
 */
static bool
find_end(struct request *r)
{
	int64_t now = clock_mono_ms(), ms = LONGEST_MS + now % SPREAD_MS;

	if (!following_read_timeout(r, &ms, ms))
		return false;
	r->live = (struct live){.end_ms = now + ms};
	return true;
}

/*
 * False: the reply is complete.  Who finds no place gets what there is, and
 * comes back for more.
 */
static bool
begin_reply(struct feed_run *f)
{
	struct request *r = f->sending.request;

	reply_header(&r->reply, "Cache-Control", "no-cache");
	reply_header(&r->reply, "X-Accel-Buffering", "no"); /* for nginx */
	if (r->reply.without_body) {
		r->reply.goes_on = true;
		return false;
	}
	buf_add_str(&r->reply.body, REPLY_COME_BACK);
	if (parking_may_wait(r) && parking_take_place(r, PARKING_LIVE))
		return true;
	print_news(&f->sending);
	return false;
}

void
live_serve(struct request *r, struct slice stream)
{
	struct feed_run f = {
	    .sending = {.request = r, .read = read_on, .print = print_news},
	    .following = {.stream = stream,
		.options = &f.options,
		.filter = &f.filter,
		.most = EVENTS,
		.most_bytes = BYTES}};

	if (!feed_check_name(r, stream) || !options_for_read(r, &f.options) ||
	    !filtering_read(r, &f.filter) ||
	    !find_place(r, &f.following.after) ||
	    !(r->pieces.has_begun ||
		(find_end(r) && find_last(r, &f.following.after))))
		return;
	f.options.min_position = -1; /* it waits for all that comes */
	r->answering_ms = UNREAD_MS;
	if (sending_read(&f.sending) &&
	    (r->pieces.has_begun || begin_reply(&f)))
		sending_go_on(&f.sending);
}

void
live_break_off(struct request *r)
{
	reply_come_back(&r->reply);
	pieces_send(r);
}
