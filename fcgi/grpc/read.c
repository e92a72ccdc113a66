/*
 * read - Streams.Read: a feed's events, and those that come then.
 *
 * What fits into a page is answered at once; else the request goes on as
 * sending.h says.
 */
#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/read_request.h"
#include "fcgi/grpc/read_response.h"
#include "fcgi/http/feed.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/service/export.h"
#include "fcgi/service/read.h"
#include "fcgi/service/sending.h"
#include "fcgi/service/subscriber.h"
#include "store/streams/reading.h"

#define EVENTS 256 /* at a time, at most */

/* And so much of them: a client that does not read holds it in memory. */
#define BYTES ((size_t)64 << 10)

/* Of an answer that a worker's socket has room for. */
#define AT_ONCE ((size_t)96 << 10)

/* One run of a call, from when it is due until it waits. */
struct run {
	struct sending sending;
	struct read_call *call;
	struct options options;
	struct stream stream; /* as it was read; its last place is that */
	bool is_missing;      /* it is not there */
	bool is_own;          /* its events are its own: see source.h */
	bool is_undecided;    /* the subscriber's place may be lost */
};

/* Who wants none still hears where the stream ends, or why not. */
static size_t
choose_count(const struct read_call *c)
{
	size_t n = c->at_once > 0 ? c->at_once : EVENTS;

	if (!c->subscribes && c->count < n)
		n = (size_t)c->count;
	return n + (n == 0);
}

/*
 * What turns out not to fit has been read in vain.  So as many are read next as
 * fit well if they are as large as these.
 */
static void
note_size(struct read_call *c, const struct page *pg)
{
	size_t n = page_count(pg) * (BYTES / 4 * 3) / (page_bytes(pg) + 1);

	if (page_count(pg) > 0)
		c->at_once = n > EVENTS ? EVENTS : n + (n == 0);
}

/*
 * What comes behind a subscriber's place.  One that lies behind all that is
 * there would miss what comes up to it, as after a backup was restored; but of
 * a feed without events, somebody may subscribe to what it will have.
 */
static bool
follow_feed(struct sending *s)
{
	struct run *run = (struct run *)s;
	struct read_call *c = run->call;
	struct following f = {.stream = c->stream,
	    .options = &run->options,
	    .filter = &c->filter,
	    .most = choose_count(c),
	    .most_bytes = BYTES,
	    .after = c->at_end ? FOLLOWING_END : c->from - 1};

	if (!following_read(s->request, &f))
		return false;
	run->is_undecided = f.may_be_lost && f.beyond > 0 && !c->has_begun;
	if (f.starts_over && f.beyond > 0 && !c->has_begun) {
		reply_refuse_why(&s->request->reply, 400, "Bad Request",
		    "This position is past the end of the feed, which can "
		    "happen after a backup is restored. Subscribe again from "
		    "the start.");
		grpc_refuse_as(&s->request->reply, GRPC_OUT_OF_RANGE, NULL);
		return false;
	}
	note_size(c, s->request->page);
	if (f.starts_over)
		page_reset(s->request->page);
	else
		c->from = f.after + 1;
	c->at_end = false;
	s->is_all = f.starts_over || f.is_all;
	s->may_be_lost = f.may_be_lost;
	return true;
}

/* Where a read ends: what is written from its beginning on is not in it. */
static void
find_end(struct read_call *c, const struct reading *rd)
{
	if (!c->has_begun)
		c->end = rd->source.stream.last;
	if (c->is_back)
		c->end = rd->begin;
}

static bool
read_events(struct sending *s)
{
	struct run *run = (struct run *)s;
	struct read_call *c = run->call;
	struct request *r = s->request;
	struct reading rd = {.source = {.name = c->stream,
				 .who = r->who,
				 .filter = &c->filter,
				 .follows_links = c->resolve_links},
	    .from = c->from,
	    .at_end = c->at_end,
	    .is_back = c->is_back,
	    .n = choose_count(c),
	    .goes_on = true,
	    .page = r->page};
	struct consistent_read read = {.options = &run->options, .arg = &rd};

	if (!consistent_read_fitting(r, &read, BYTES))
		return false;
	run->is_missing = read.outcome == ERR_NO_STREAM;
	s->is_all = run->is_missing;
	if (run->is_missing)
		return true;
	if (read.outcome != ERR_OK) {
		consistent_read_refuse(r, read.outcome);
		return false;
	}
	note_size(c, r->page);
	find_end(c, &rd);
	run->stream = rd.source.stream;
	run->is_own = rd.source.is_own;
	c->from = rd.walk.next;
	c->at_end = false;
	s->is_all = c->is_back ? c->from < c->end : c->from > c->end;
	return true;
}

/* Checkpoints are told as often as the client wants, and no place twice. */
static void
print_checkpoint(struct run *run, int64_t place, uint64_t least)
{
	struct read_call *c = run->call;

	if (c->window == 0 || place <= c->checkpoint ||
	    (uint64_t)(place - c->checkpoint) < least)
		return;
	read_answer_checkpoint(&run->sending.request->reply.body, place);
	c->checkpoint = place;
}

static void
print_news(struct sending *s)
{
	struct run *run = (struct run *)s;
	struct read_call *c = run->call;
	struct request *r = s->request;
	struct buf *b = &r->reply.body;
	const struct entry *e;
	size_t i;

	if (run->is_undecided)
		return;
	if (!c->has_begun)
		read_answer_confirmation(b, r->id);
	c->has_begun = true;
	for (i = 0; i < page_count(r->page); i++) {
		e = page_entry(r->page, i);
		read_answer_event(b, c, e);
		print_checkpoint(run, (int64_t)e->event.position, c->window);
	}
	callers_move(r, page_count(r->page), 0);
	print_checkpoint(
	    run, c->from - 1, s->is_all && !c->has_caught_up ? 1 : c->window);
	if (s->is_all && !c->has_caught_up)
		read_answer_caught_up(b, c, c->from - 1);
	c->has_caught_up = s->is_all;
}

/* Behind the last event: which numbers the stream has. */
static void
print_numbers(struct run *run)
{
	struct read_call *c = run->call;
	struct buf *b = &run->sending.request->reply.body;
	const struct stream *st = &run->stream;

	if (run->is_missing) {
		read_answer_not_found(b, c);
		return;
	}
	if (!c->tells_last || c->is_all)
		return;
	if (b->n == 0 && !c->has_begun && st->first > 0)
		read_answer_first(b, st->first);
	read_answer_last(b, st->last);
}

static void
print_events(struct sending *s)
{
	struct run *run = (struct run *)s;
	struct read_call *c = run->call;
	struct request *r = s->request;
	size_t i, n = page_count(r->page);

	if (n > c->count)
		n = (size_t)c->count;
	for (i = 0; i < n; i++)
		read_answer_event(&r->reply.body, c,
		    page_entry(r->page, c->is_back ? n - 1 - i : i));
	c->count -= n;
	s->is_all = s->is_all || c->count == 0;
	if (s->is_all)
		print_numbers(run);
	c->has_begun = true;
}

/* False: the reply says what is wrong. */
static bool
begin_call(struct request *r)
{
	char why[READ_CALL_WHY];

	if (!call_read_only(r, READ_CALL_MOST))
		return false;
	r->reading = read_call_new(buf_slice(&r->body), r->page, why);
	if (r->reading == NULL)
		return why[0] == '\0'
			   ? (reply_error(&r->reply, ERR_NO_MEMORY), false)
			   : reply_refuse_why(
				 &r->reply, 400, "Bad Request", why);
	r->live = (struct live){.beat_ms = INT64_MAX, .end_ms = INT64_MAX};
	/* Others who may read $all get it without the accounts. */
	if (r->reading->tells_flags && !exporting_may(r))
		return false;
	return feed_check_name(r, r->reading->stream);
}

/* The worker stops, or its web server is about to go. */
static void
say_good_bye(struct request *r)
{
	if (r->state == REQUEST_RUNNING && r->reply.status == 200)
		reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
		    "The node is restarting. Subscribe again, after the last "
		    "event you received.");
}

/* False: the reply says why not. */
static bool
begin_run(struct run *run)
{
	struct request *r = run->sending.request;

	if (r->reading == NULL && !begin_call(r))
		return false;
	run->call = r->reading;
	grpc_trailer(&r->reply, "stream-name", run->call->stream);
	run->options = (struct options){
	    .resolve_links = run->call->resolve_links, .min_position = -1};
	return true;
}

static bool
is_one_page(const struct run *run)
{
	struct request *r = run->sending.request;

	return !r->pieces.has_begun &&
	       (run->sending.is_all || run->call->count <= page_count(r->page));
}

/* No thread waits for a client that takes more than a socket does. */
static void
answer_with_page(struct run *run)
{
	struct request *r = run->sending.request;

	print_events(&run->sending);
	if (run->is_own)
		answer_cache_keep(r, &run->stream, NULL);
	if (r->reply.body.n > AT_ONCE && sending_has_place(r, PARKING_READ))
		pieces_send(r);
}

static void
read_feed(struct run *run)
{
	struct request *r = run->sending.request;

	run->sending.ends = true;
	run->sending.read = read_events;
	run->sending.print = print_events;
	if (r->poll.waited == 0) {
		if (!options_for_call(r, &run->options))
			return;
		run->sending.is_all =
		    answer_cache_repeat_call(r, run->call->stream);
		if (run->sending.is_all)
			return;
	}
	if (!sending_read(&run->sending))
		return;
	if (is_one_page(run))
		answer_with_page(run);
	else if (sending_has_place(r, PARKING_READ))
		sending_go_on(&run->sending);
}

static void
subscribe(struct run *run)
{
	struct request *r = run->sending.request;

	run->sending.read = follow_feed;
	run->sending.print = print_news;
	if (!sending_read(&run->sending) || !sending_has_place(r, PARKING_LIVE))
		return;
	callers_begin(r, &(struct clients_about){.stream = run->call->stream});
	sending_go_on(&run->sending);
}

static void
serve_read(struct request *r)
{
	struct run run = {.sending = {.request = r}};

	if (!begin_run(&run))
		return;
	(run.call->subscribes ? subscribe : read_feed)(&run);
	if (!run.sending.is_all || run.call->subscribes)
		say_good_bye(r);
}

const struct resource h_grpc_read_resources[] = {
    {"/event_store.client.streams.Streams/Read",
	CALL(RESOURCE_READS, serve_read)},
    {.path = NULL},
};
