/*
 * subscription - a TCP client's subscription: the events from now on.  To catch
 * up with older ones, clients read them separately.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/subscriber.h"
#include "fcgi/tcp/commands.h"
#include "fcgi/tcp/errors.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/read.h"
#include "fcgi/tcp/relay.h"
#include "lib/alloc.h"
#include "store/events/filter.h"
#include "store/events/protobuf.h"

/* Of a page: a client that does not read holds it in the worker's memory. */
#define PAGE_BYTES ((size_t)64 << 10)

struct tcp_subscription {
	struct subscriber subscriber; /* first, so each leads to the other */
	struct filter filter;
	unsigned int flags;  /* of the relayed request */
	int64_t window;      /* events between checkpoints; 0: it wants none */
	int64_t counted;     /* the place up to which events are counted */
	uint64_t unreported; /* how many they are since the last checkpoint */
	char stream[STREAM_MAX_META_NAME];
};

/*
 * The head of a message after which the gateway would resume past this place.
 * Its resume point is the place plus 2, so that it is never 0.
 */
static struct relay
head_at(unsigned int command, int64_t place)
{
	return (struct relay){.command = command,
	    .flags = RELAY_MORE,
	    .token = (uint64_t)place + 2};
}

/*
 * A client that catches up reads up to the last number, so a stream that cannot
 * be read has none.
 */
static void
print_confirmation(struct request *r, struct relay head, int64_t last)
{
	const struct tcp_subscription *t = r->context;
	Pb__TcpSubscribed m = PB__TCP_SUBSCRIBED__INIT;
	uint64_t end = (uint64_t)t->subscriber.after + 1;

	m.has_last = !slice_is(t->subscriber.stream, "$all");
	m.last = tcp_message_number(t->flags, last);
	if (m.has_last &&
	    transaction_read_end(r->server->store, &end) != ERR_OK)
		end = 0;
	m.last_position = (int64_t)end;
	tcp_message_add(&r->reply.body, head, &m.base);
}

static void
print_event(struct request *r, struct relay head, const struct entry *e)
{
	const struct tcp_subscription *t = r->context;
	Pb__TcpAppeared m = PB__TCP_APPEARED__INIT;
	struct tcp_event event;

	tcp_message_set_event(&event, t->flags, e);
	tcp_message_set_position(&event, e);
	m.event = &event.message;
	tcp_message_add(&r->reply.body, head, &m.base);
	tcp_event_fini(&event, &r->reply.body);
}

static void
print_checkpoint(struct buf *b, struct tcp_subscription *t, size_t seen)
{
	Pb__TcpCheckpoint m = PB__TCP_CHECKPOINT__INIT;
	int64_t place = t->subscriber.after;

	t->unreported +=
	    subscriber_distance(&t->subscriber, t->counted, place, seen);
	t->counted = place;
	if (t->window == 0 || t->unreported < (uint64_t)t->window)
		return;
	t->unreported = 0;
	m.commit = m.prepare = (int64_t)WIRE_POSITION(place);
	tcp_message_add(b, head_at(TCP_CHECKPOINT, place), &m.base);
}

static void
print_page(struct request *r, struct subscriber *s)
{
	struct tcp_subscription *t = r->context;
	struct relay resume_point = head_at(TCP_NOTHING, s->after);
	const struct entry *e;
	size_t i;

	if (!s->is_confirmed) {
		print_confirmation(r, head_at(TCP_SUBSCRIBED, s->after),
		    s->is_missing ? EVENT_NUMBER_NONE : s->after);
		t->counted = s->after;
	}
	s->is_confirmed = true;
	for (i = 0; i < page_count(r->page); i++) {
		e = page_entry(r->page, i);
		print_event(r, head_at(TCP_EVENT, subscriber_place(s, e)), e);
	}
	callers_move(r, page_count(r->page), 0);
	print_checkpoint(&r->reply.body, t, page_count(r->page) + s->passed);
	/* The gateway must learn that a resumed subscription has a worker. */
	if (!r->streaming.has_begun && r->reply.body.n == 0)
		relay_add(&r->reply.body, &resume_point);
}

static void
free_subscription(void *subscription)
{
	filter_fini(&((struct tcp_subscription *)subscription)->filter);
	free(subscription);
}

static bool
begin_subscription(struct request *r)
{
	char why[PATTERN_WHY_SIZE];
	const Pb__TcpSubscribe *m;
	struct tcp_subscription *t;
	struct relay request;
	struct slice name;

	if (!relay_receive(r, &request) ||
	    (m = relay_decode(r, &request, &pb__tcp_subscribe__descriptor)) ==
		NULL)
		return false;
	name = m->stream.len > 0 ? protobuf_text(m->stream) : slice_str("$all");
	if (!read_check_name(r, name))
		return false;
	t = r->context = xcalloc(1, sizeof(*t));
	r->free_context = free_subscription;
	assert(name.n <= sizeof(t->stream));
	t->flags = request.flags;
	t->counted = (int64_t)((request.token - 1) & INT64_MAX) - 1;
	t->subscriber = (struct subscriber){
	    .stream = slice(memcpy(t->stream, name.p, name.n), name.n),
	    .filter = &t->filter,
	    .options = {.resolve_links = m->resolve_links, .min_position = -1},
	    .max_events = SUBSCRIBER_PAGE,
	    .max_bytes = PAGE_BYTES,
	    .as_kurrentdb = r->as_kurrentdb,
	    .after = request.token != 0 ? t->counted : SUBSCRIBER_END,
	    .is_confirmed = request.token != 0,
	    .print = print_page};
	if (request.command != TCP_SUBSCRIBE_FILTERED)
		return true;
	if (slice_is(name, "$all") && m->checkpoint_interval > 0)
		t->window = m->checkpoint_interval;
	return tcp_read_filter(m->filter, &t->filter, r->page, why) ||
	       fail_because(r, ERR_INVALID, why);
}

/*
 * Report ERR_DELETED: the stream ends with its tombstone.  As in Event Store
 * the client stays subscribed, but nothing more can come, so the call ends.
 */
static void
report_deleted(struct request *r, const struct subscriber *s)
{
	struct relay end = {.command = TCP_NOTHING};
	enum err e;

	r->failure.is_reported = true;
	if (!s->is_confirmed)
		print_confirmation(r, (struct relay){.command = TCP_SUBSCRIBED},
		    EVENT_NUMBER_TOMB);
	else if ((e = subscriber_read_tombstone(r, s)) == ERR_OK)
		print_event(r, (struct relay){.command = TCP_EVENT},
		    page_entry(r->page, 0));
	else if (e == ERR_NO_EVENT) /* the metadata of such a stream has none */
		relay_add(&r->reply.body, &end);
	else
		fail_with(r, e);
}

void
tcp_serve_subscription(struct request *r)
{
	struct subscriber *s;

	if (r->context == NULL && !begin_subscription(r))
		return;
	s = r->context;
	if (subscriber_read(r, s) && streaming_take_slot(r, WAIT_LIVE)) {
		callers_begin(r, &(struct clients_about){.stream = s->stream});
		subscriber_send(r, s);
	}
	if (r->state != REQUEST_RUNNING)
		return;
	if (r->failure.err == ERR_OK)
		fail_because(r, ERR_UNAVAILABLE, "The worker is restarting.");
	else if (r->failure.err == ERR_DELETED)
		report_deleted(r, s);
	else
		tcp_report_dropped(r, false);
	if (r->streaming.has_begun && r->failure.is_reported)
		streaming_send(r);
}
