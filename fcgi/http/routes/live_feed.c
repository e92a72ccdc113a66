#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/projector.h"
#include "fcgi/http/filtering.h"
#include "fcgi/http/formats/json_line.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/live_feed.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/service/subscriber.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/events/filter.h"
#include "store/events/name.h"

/* Of a page: a client that does not read holds it in the worker's memory. */
#define PAGE_BYTES ((size_t)128 << 10)

/* Web servers end a response that is silent for 60 s. */
#define HEARTBEAT_MS 15000

/*
 * A feed ends after 15 to 20 minutes, so that clients spread over the workers.
 */
#define MAX_MS    900000
#define SPREAD_MS 300000

/* A client that reads nothing for this long is cut off. */
#define UNREAD_MS 60000

/* An eager feed rests as if it had been woken in vain only so often: 8 ms. */
#define EAGER_IDLE_READS 3

struct live_feed {
	struct subscriber subscriber; /* first, so each leads to the other */
	int64_t reported;             /* the place that the client knows */
	bool has_caught_up;           /* that has been reported */
	bool is_eager;
	bool omits_system; /* streams, and their metadata */
};

/*
 * The place that the client sends.  A polyfill of EventSource adds it to the
 * query, since a header would need a preflight, even if it did so before.
 */
static struct slice
client_place(struct request *r)
{
	struct slice text =
	    header_trim(request_header(r, HEADER_LAST_EVENT_ID));

	if (text.n == 0)
		uri_query_last(&r->uri, "lastEventId", &text);
	return text.n > 0 ? text : request_query(r, "after");
}

/* A message without data is none to a browser, but moves its place. */
static void
print_id(struct buf *b, int64_t id)
{
	buf_add_str(b, "id: ");
	buf_add_int(b, id);
	buf_add_char(b, '\n');
}

static bool
read_place(struct request *r, struct subscriber *s)
{
	struct slice text = client_place(r);
	char quoted[LOG_QUOTE_SIZE];

	s->after = slice_is(text, "end") ? SUBSCRIBER_END : SUBSCRIBER_START;
	return text.n == 0 || slice_is(text, "end") || slice_is(text, "-1") ||
	       header_number(text, &s->after) ||
	       fail_format(r, ERR_INVALID,
		   "%.80s is not a valid id for this feed. Use the id of an "
		   "event you received, or after=end.",
		   log_quote(quoted, text));
}

static bool
read_end(struct request *r, struct subscriber *s)
{
	int64_t now = clock_mono_ms(), ms = MAX_MS + now % SPREAD_MS;

	if (!options_read_timeout(r, &ms, ms))
		return false;
	s->end_ms = now + ms;
	return true;
}

/*
 * ?last is how many of the newest events the feed starts with.  A client that
 * reconnects repeats its query, so the id that it sends wins.
 */
static bool
read_last(struct request *r, struct subscriber *s)
{
	struct slice text = request_query(r, "last");
	int64_t n;

	if (text.n == 0)
		return true;
	if (!header_number(text, &n) || n > PAGE_MAX_EVENTS)
		return fail_because(r, ERR_INVALID,
		    "\"last\" must be a number of events from 0 to 4096.");
	if (request_query(r, "after").n > 0)
		return fail_because(r, ERR_INVALID,
		    "Use either \"last\" or \"after\", not both.");
	if (client_place(r).n == 0) {
		s->newest = n;
		s->after = SUBSCRIBER_END;
	}
	return true;
}

/* Only rill-projector can ask for these. */
static void
read_projector_options(struct request *r, struct live_feed *f)
{
	if (!projector_is_caller(r))
		return;
	f->is_eager = header_is(request_query(r, "eager"), "true");
	f->omits_system = header_is(request_query(r, "withoutSystem"), "true");
}

static bool
is_of_system(struct slice stream)
{
	return name_is_system(
	    name_is_meta(stream) ? name_base(stream) : stream);
}

/* Links that lead nowhere, or where the client may not go, are left out. */
static void
print_events(struct buf *b, struct live_feed *f, struct page *pg)
{
	const struct entry *e;
	bool is_omitted = false;
	size_t i;

	for (i = 0; i < page_count(pg); i++) {
		e = page_entry(pg, i);
		if (e->link == LINK_BROKEN)
			continue;
		f->reported = subscriber_place(&f->subscriber, e);
		is_omitted = f->omits_system && is_of_system(e->stream);
		if (is_omitted)
			continue;
		print_id(b, f->reported);
		buf_add_str(b, "data: ");
		json_line_print(b, e, f->reported, false);
		buf_add_str(b, "\n\n");
	}
	if (is_omitted) {
		print_id(b, f->reported);
		buf_add_char(b, '\n');
	}
}

/*
 * The client's place was lost: the events that it has are of another history.
 */
static void
print_start_over(struct buf *b, struct live_feed *f)
{
	f->reported = SUBSCRIBER_START;
	f->has_caught_up = false;
	buf_add_str(b, "event: starts-over\n");
	print_id(b, f->reported);
	buf_add_str(b, "data: {}\n\n");
}

static void
print_place(struct buf *b, struct live_feed *f)
{
	f->reported = f->subscriber.after;
	if (f->subscriber.is_caught_up)
		buf_add_str(b, "event: caught-up\n");
	print_id(b, f->reported);
	buf_add_str(b, f->subscriber.is_caught_up ? "data: {}\n\n" : "\n");
}

/*
 * A heartbeat carries the place if that has moved past hidden events.  It does
 * not during the search for ?last: a client that reconnected would resume
 * there.
 */
static void
print_page(struct request *r, struct subscriber *s)
{
	struct live_feed *f = (struct live_feed *)s;
	struct buf *b = &r->reply.body;
	int64_t now = clock_mono_ms();
	bool needs_heartbeat;

	if (s->starts_over)
		print_start_over(b, f);
	print_events(b, f, r->page);
	needs_heartbeat = b->n == 0 && now >= s->wake_ms;
	if ((s->is_caught_up && !f->has_caught_up) ||
	    (needs_heartbeat && s->newest == 0 && f->reported != s->after))
		print_place(b, f);
	else if (needs_heartbeat)
		buf_add_str(b, ":\n\n");
	f->has_caught_up = f->has_caught_up || s->is_caught_up;
	if (b->n > 0)
		s->wake_ms = now + HEARTBEAT_MS;
	if (f->is_eager && s->idle_reads > EAGER_IDLE_READS)
		s->idle_reads = EAGER_IDLE_READS;
}

/*
 * False: the response is complete.  A client that gets no slot to wait in is
 * sent the first page, and reconnects for more.
 */
static bool
begin_response(struct request *r, struct subscriber *s)
{
	reply_header(&r->reply, "Cache-Control", "no-cache");
	reply_header(&r->reply, "X-Accel-Buffering", "no"); /* for nginx */
	if (http_is_head(r)) {
		r->reply.is_streamed = true;
		return false;
	}
	buf_add_str(&r->reply.body, HTTP_RECONNECT);
	if (suspension_may_wait(r) && suspension_take_slot(r, WAIT_LIVE))
		return true;
	print_page(r, s);
	return false;
}

static void
serve_feed(struct request *r, struct subscriber *s)
{
	bool is_new = !r->streaming.has_begun;

	if (is_new && !(read_place(r, s) && read_end(r, s) && read_last(r, s)))
		return;
	s->options.min_position = -1; /* it waits for all that comes anyway */
	s->as_kurrentdb = r->as_kurrentdb;
	s->is_confirmed = !is_new;
	r->answering_ms = UNREAD_MS;
	if (subscriber_read(r, s) && (!is_new || begin_response(r, s)))
		subscriber_send(r, s);
}

void
live_feed_serve(struct request *r, struct slice stream)
{
	struct subscriber *s = r->context;
	struct filter filter; /* too large to keep for every idle feed */

	if (s == NULL) {
		s = r->context = xcalloc(1, sizeof(struct live_feed));
		r->free_context = free;
		*s = (struct subscriber){.max_events = SUBSCRIBER_PAGE,
		    .max_bytes = PAGE_BYTES,
		    .may_start_over = true,
		    .print = print_page};
		read_projector_options(r, r->context);
	}
	s->stream = stream;
	s->filter = &filter;
	if (read_check_name(r, stream) && options_for_read(r, &s->options) &&
	    filtering_read(r, &filter)) {
		serve_feed(r, s);
		filter_fini(&filter);
	}
	s->filter = NULL;
}
