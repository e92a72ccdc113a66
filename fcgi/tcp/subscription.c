/*
 * subscription - a subscription of the TCP protocol: the events that come from
 * now on.  To catch up with older ones, clients read them by themselves.
 */
#include "config.h"

#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/read_request.h"
#include "fcgi/http/feed.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/sending.h"
#include "fcgi/service/subscriber.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/read.h"
#include "fcgi/tcp/relay.h"
#include "store/base/alloc.h"
#include "store/events/message.h"
#include "store/node/run.h"

/* At a time, at most: a client that does not read holds them in memory. */
#define EVENTS 256
#define BYTES  ((size_t)64 << 10)

/* One run of the call, from when it is due until it waits. */
struct run {
	struct sending sending;
	struct read_call *call;
	bool is_missing; /* the stream is not there */
};

/* A bookmark is one more than the place that comes next, so never 0. */
static struct relay
head_before(unsigned int command, int64_t next)
{
	return (struct relay){.command = command,
	    .flags = RELAY_MORE,
	    .note = (uint64_t)next + 1};
}

/* False: the reply says what is wrong. */
static bool
begin_call(struct request *r)
{
	char why[PATTERN_WHY_SIZE];
	const Pb__TcpSubscribe *m;
	struct read_call *c;
	struct relay request;

	if (!relayed_read(r, &request) ||
	    (m = relayed_message(
		 r, &request, &pb__tcp_subscribe__descriptor)) == NULL)
		return false;
	c = r->reading = xcalloc(1, sizeof(*c));
	buf_add_slice(&c->name,
	    m->stream.len > 0 ? message_text(m->stream) : slice_str("$all"));
	c->stream = buf_slice(&c->name);
	c->is_all = slice_is(c->stream, "$all");
	c->resolve_links = m->resolve_links;
	c->relay_flags = request.flags;
	c->has_begun = request.note != 0;
	c->at_end = !c->has_begun;
	c->from = c->at_end ? 0 : (int64_t)((request.note - 1) & INT64_MAX);
	c->checkpoint = c->from - 1;
	r->live = (struct live){.beat_ms = INT64_MAX, .end_ms = INT64_MAX};
	if (request.command != TCP_SUBSCRIBE_FILTERED)
		return feed_check_name(r, c->stream);
	if (c->is_all && m->checkpoint_interval > 0)
		c->window = (uint64_t)m->checkpoint_interval;
	return feed_check_name(r, c->stream) &&
	       (tcp_read_filter(m->filter, &c->filter, r->page, why) ||
		   reply_refuse_why(&r->reply, 400, "Bad Request", why));
}

/* A place that was lost is kept: the client has seen its number. */
static bool
read_news(struct sending *s)
{
	struct run *run = (struct run *)s;
	struct read_call *c = run->call;
	struct options o = {
	    .resolve_links = c->resolve_links, .min_position = -1};
	struct following f = {.stream = c->stream,
	    .options = &o,
	    .filter = &c->filter,
	    .most = EVENTS,
	    .most_bytes = BYTES,
	    .after = c->at_end ? FOLLOWING_END : c->from - 1};

	if (!following_read(s->request, &f))
		return false;
	if (f.starts_over)
		page_reset(s->request->page);
	else
		c->from = f.after + 1;
	c->at_end = false;
	run->is_missing = f.is_missing;
	s->is_all = f.starts_over || f.is_all;
	s->may_be_lost = f.may_be_lost;
	return true;
}

/*
 * A client that catches up reads on up to this number, so a stream that was
 * deleted, and cannot be read, has none.
 */
static void
confirm_at(struct request *r, struct relay head, int64_t last)
{
	Pb__TcpSubscribed m = PB__TCP_SUBSCRIBED__INIT;
	uint64_t end = (uint64_t)r->reading->from;

	m.has_last = !r->reading->is_all;
	m.last = tcp_answer_number(r->reading->relay_flags, last);
	if (m.has_last && run_read_end(r->server->store, &end) != ERR_OK)
		end = 0;
	m.last_position = (int64_t)end;
	tcp_answer_add(&r->reply.body, head, &m.base);
}

static void
print_event(struct request *r, struct relay head, const struct entry *e)
{
	Pb__TcpAppeared m = PB__TCP_APPEARED__INIT;
	struct tcp_event event;

	tcp_answer_set_event(&event, r->reading->relay_flags, e);
	tcp_answer_set_position(&event, e);
	m.event = &event.message;
	tcp_answer_add(&r->reply.body, head, &m.base);
}

static void
print_checkpoint(struct request *r, struct read_call *c)
{
	Pb__TcpCheckpoint m = PB__TCP_CHECKPOINT__INIT;
	int64_t place = c->from - 1;

	if (c->window == 0 || place - c->checkpoint < (int64_t)c->window)
		return;
	c->checkpoint = place;
	m.commit = m.prepare = (int64_t)MESSAGE_POSITION(place);
	tcp_answer_add(
	    &r->reply.body, head_before(TCP_CHECKPOINT, c->from), &m.base);
}

static void
print_news(struct sending *s)
{
	struct run *run = (struct run *)s;
	struct read_call *c = run->call;
	struct request *r = s->request;
	struct relay head = head_before(TCP_NOTHING, c->from);
	const struct entry *e;
	size_t i;

	if (!c->has_begun) {
		confirm_at(r, head_before(TCP_SUBSCRIBED, c->from),
		    run->is_missing ? EVENT_NUMBER_NONE : c->from - 1);
		c->checkpoint = c->from - 1;
	}
	c->has_begun = true;
	for (i = 0; i < page_count(r->page); i++) {
		e = page_entry(r->page, i);
		print_event(r,
		    head_before(
			TCP_EVENT, 1 + (c->is_all ? (int64_t)e->event.position
						  : e->event.number)),
		    e);
	}
	callers_move(r, page_count(r->page), 0);
	print_checkpoint(r, c);
	/* So the gateway knows that one which goes on here has a worker. */
	if (!r->pieces.has_begun && r->reply.body.n == 0)
		relay_add(&r->reply.body, &head);
}

/* A run_body_f, with the request. */
static enum err
find_tombstone(struct txn *tx, void *request)
{
	struct request *r = request;

	page_reset(r->page);
	return stream_tombstone(tx, r->reading->stream, r->page);
}

/*
 * A stream that is deleted for good ends with its tombstone.  The subscription
 * stays, as Event Store's does, but nothing will come, so the call ends.
 */
static void
print_last(struct request *r)
{
	struct relay end = {.command = TCP_NOTHING};
	enum err e;

	if (!r->reading->has_begun)
		confirm_at(r, (struct relay){.command = TCP_SUBSCRIBED},
		    EVENT_NUMBER_TOMB);
	else if ((e = run_read(r->server->store, find_tombstone, r)) == ERR_OK)
		print_event(r, (struct relay){.command = TCP_EVENT},
		    page_entry(r->page, 0));
	else if (e == ERR_NO_EVENT) /* as of the metadata of such a stream */
		relay_add(&r->reply.body, &end);
	else
		reply_error(&r->reply, e);
}

/* For some refusals the protocol has a message. */
static void
end_subscription(struct request *r)
{
	bool is_deleted = r->reply.status == 410;

	if (r->reply.status == 200)
		reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
		    "The worker is restarting.");
	if (!is_deleted && r->reply.grpc_status != GRPC_DENIED)
		return;
	grpc_take_back(&r->reply);
	if (is_deleted)
		print_last(r);
	else
		tcp_answer_dropped(
		    &r->reply.body, PB__TCP_DROPPED__REASON__DENIED);
	if (r->pieces.has_begun && r->reply.status == 200)
		pieces_send(r);
}

static void
follow_feed(struct request *r)
{
	struct run run = {
	    .sending = {.request = r, .read = read_news, .print = print_news}};

	if (r->reading == NULL && !begin_call(r))
		return;
	run.call = r->reading;
	if (sending_read(&run.sending) && sending_has_place(r, PARKING_LIVE)) {
		callers_begin(
		    r, &(struct clients_about){.stream = run.call->stream});
		sending_go_on(&run.sending);
	}
	if (r->state == REQUEST_RUNNING)
		end_subscription(r);
}

const struct resource h_tcp_follow_resources[] = {
    {RELAY_FOLLOW, CALL(RESOURCE_READS, follow_feed)},
    {.path = NULL},
};
