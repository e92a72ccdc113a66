/*
 * modes - what the calls of the load generator do.  calls.c lists them.
 */
#include "config.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "bench/clients/calls.h"

#define READ   "/event_store.client.streams.Streams/Read"
#define APPEND "/event_store.client.streams.Streams/Append"
#define DELETE "/event_store.client.streams.Streams/Delete"
#define BATCH  "/event_store.client.streams.Streams/BatchAppend"

#define CONSUME                                         \
	"/event_store.client.persistent_subscriptions." \
	"PersistentSubscriptions/Read"

#define UMA_READ   "/umadb.v1.DCB/Read"
#define UMA_APPEND "/umadb.v1.DCB/Append"

/* The first byte of a message that came says which it is. */
enum { APPENDED = 0x0a, EVENT = 0x0a, CAUGHT_UP = 0x42 };

/* The same behind the id of a batch's append, which is a short text. */
#define BATCHED 0x1a

static long
choose_stream(void)
{
	return random() % run.streams + 1;
}

static void
build_append(struct call *c)
{
	request_append(&c->request, choose_stream(), run.id);
}

static void
build_batched(struct call *c)
{
	request_batched(&c->request, choose_stream());
	c->in_flight++;
}

static void
build_read(struct call *c)
{
	request_read(&c->request, choose_stream(), run.count);
}

static void
build_all(struct call *c)
{
	request_read_all(&c->request, run.position, run.count);
}

static void
build_subscription(struct call *c)
{
	request_subscription(&c->request);
}

static void
count_event(struct call *c)
{
	run.events += c->got[MESSAGE_HEAD] == EVENT;
}

static void
count_append(struct call *c)
{
	if (c->got[MESSAGE_HEAD] != APPENDED)
		calls_fail(c->mode->path, "the stream has another version");
	run.events++;
}

static void
count_batched(struct call *c)
{
	const uint8_t *id = c->got + MESSAGE_HEAD;

	if (id[2 + id[1]] != BATCHED)
		calls_fail(c->mode->path, "an append was refused");
	run.events++;
	c->in_flight--;
	call_resume(c);
}

/* The first request subscribes; later ones acknowledge all that is done. */
static void
build_messages(struct call *c, const char *stream)
{
	size_t n = run.at_once - c->in_flight;

	if (c->ids == NULL) {
		c->ids = calloc(run.at_once, sizeof(*c->ids));
		request_consumer(&c->request, stream, run.at_once);
		c->in_flight = run.at_once;
		return;
	}
	if (n > REQUEST_MAX_ACKS)
		n = REQUEST_MAX_ACKS;
	c->in_flight += n;
	request_ack(&c->request, c->ids + run.at_once - c->in_flight, n);
}

/* A negative number stands for the category. */
static void
build_consumer(struct call *c)
{
	request_name_stream(&c->stream, run.streams);
	build_messages(c, run.streams < 0 ? "$ce-load" : c->stream.name);
}

static void
build_shop_consumer(struct call *c)
{
	build_messages(c, "$ce-order");
}

/* The first text of that length is the event's id; before it one has begun. */
static void
count_message(struct call *c)
{
	const uint8_t id[] = {0x0a, REQUEST_ID_LEN + 2, 0x12, REQUEST_ID_LEN},
		      *found = memmem(c->got, sizeof(c->got), id, sizeof(id));

	if (found == NULL || c->got[MESSAGE_HEAD] != EVENT)
		return;
	memcpy(c->ids[run.at_once - c->in_flight], found + sizeof(id),
	    REQUEST_ID_LEN);
	c->in_flight--;
	run.events++;
	if (times_now_us() >= run.end_us)
		run.under_way = 0;
	call_resume(c);
}

static void
begin_again(struct call *c)
{
	if (times_now_us() < run.end_us)
		call_begin(c);
	else
		run.under_way--;
}

/* The event was answered, and the subscriber has it, in whatever order. */
static void
append_next(struct call *c)
{
	if (run.answered_us == 0 || run.seen_us == 0)
		return;
	times_record(&run.after_sending, run.seen_us - c->began_us);
	times_record(&run.after_answer,
	    run.seen_us < run.answered_us ? 0 : run.seen_us - run.answered_us);
	run.answered_us = run.seen_us = 0;
	if (times_now_us() < run.end_us)
		call_begin(c);
	else
		run.under_way = 0;
}

static void
end_followed(struct call *c)
{
	run.answered_us = times_now_us();
	append_next(c);
}

static const struct mode followed = {
    "followed", APPEND, build_append, count_append, end_followed, false, false};

static void
follow(struct call *c)
{
	static struct call *writer;
	size_t n = c->got_n < sizeof(c->got) ? c->got_n : sizeof(c->got);

	if (c->got[MESSAGE_HEAD] == CAUGHT_UP && writer == NULL) {
		writer = call_new(&followed, run.writer);
		call_begin(writer);
	} else if (writer != NULL &&
		   memmem(c->got, n, run.id, REQUEST_ID_LEN) != NULL) {
		run.seen_us = times_now_us();
		append_next(writer);
	}
}

static void
end_subscription(struct call *c)
{
	calls_fail(c->mode->path, "the subscription ended");
}

/* The comparison with UmaDB. */

static void
choose_own_stream(struct call *c)
{
	if (c->stream.name[0] == '\0' || c->stream.events == run.count)
		request_new_stream(&c->stream);
}

static void
build_expecting(struct call *c)
{
	choose_own_stream(c);
	request_expecting(&c->request, &c->stream, 1);
	c->stream.events++;
}

static void
build_uma_expecting(struct call *c)
{
	choose_own_stream(c);
	request_uma_expecting(&c->request, &c->stream, 1);
	c->stream.events++;
}

static void
choose_bulk_stream(struct call *c)
{
	if (run.count < 1 || run.count > REQUEST_MAX_EVENTS)
		calls_fail(c->mode->name, "COUNT must be from 1 to 1024");
	request_new_stream(&c->stream);
}

static void
build_bulk(struct call *c)
{
	choose_bulk_stream(c);
	request_expecting(&c->request, &c->stream, run.count);
}

static void
build_uma_bulk(struct call *c)
{
	choose_bulk_stream(c);
	request_uma_expecting(&c->request, &c->stream, run.count);
}

/* The response has counted as one event. */
static void
end_bulk(struct call *c)
{
	run.events += run.count - 1;
	begin_again(c);
}

static void
build_filling(struct call *c)
{
	request_name_stream(&c->stream, ++run.filled);
	request_expecting(&c->request, &c->stream, run.count);
}

static void
build_uma_filling(struct call *c)
{
	request_name_stream(&c->stream, ++run.filled);
	request_uma_expecting(&c->request, &c->stream, run.count);
}

static void
build_uma_read(struct call *c)
{
	request_name_stream(&c->stream, choose_stream());
	request_uma_read(&c->request, &c->stream, run.count);
}

static uint64_t
read_varint(const uint8_t **p)
{
	uint64_t value = 0;
	unsigned int shift = 0;

	for (; **p > 0x7f; shift += 7)
		value |= (uint64_t)(*(*p)++ & 0x7f) << shift;
	return value | (uint64_t) * (*p)++ << shift;
}

/* The response's only field is the position. */
static void
count_uma_append(struct call *c)
{
	const uint8_t *p = c->got + MESSAGE_HEAD + 1;

	c->stream.position = read_varint(&p);
	run.events++;
}

/* One message has many events, and then the store's last position. */
static void
count_uma_events(struct call *c)
{
	size_t at = MESSAGE_HEAD;
	const uint8_t *p;
	uint64_t size;

	if (c->got_n > sizeof(c->got))
		calls_fail(c->mode->path, "too many events in one message");
	for (; at < c->got_n && c->got[at] == EVENT; run.events++) {
		p = c->got + at + 1;
		size = read_varint(&p);
		at = (size_t)(p - c->got) + size;
	}
}

static void
fill_next(struct call *c)
{
	if (run.filled < run.streams)
		call_begin(c);
	else
		run.under_way--;
}

/* Workloads. */

#define REPORT_EVENTS 1000000

static struct {
	struct workload workload;
	struct workload_event event;
	uint64_t next, answered; /* numbers of events */

	/* A ring of the appends in flight, which are answered in order. */
	struct sent {
		int64_t at_us;
		size_t bytes;
	} * sent;
} fill;

static volatile sig_atomic_t ends_early;

static void
end_early(int number)
{
	(void)number;
	ends_early = 1;
}

static void
begin_fill(const struct call *c)
{
	if (run.streams < 1 || run.at_once < 1 || run.from >= run.count)
		calls_fail(
		    c->mode->name, "CALLS, STREAMS and COUNT must be above 0");
	fill.workload =
	    (struct workload){(uint64_t)run.streams, run.event_bytes};
	fill.next = fill.answered = run.from;
	fill.event.data = malloc(WORKLOAD_SHOP_BYTES + run.event_bytes);
	fill.sent = calloc(run.at_once, sizeof(*fill.sent));
	if (fill.event.data == NULL || fill.sent == NULL)
		abort();
	signal(SIGUSR1, end_early);
}

static void
build_next_event(struct call *c, workload_f *make)
{
	struct workload_event *e = &fill.event;

	if (run.under_way > 1)
		calls_fail(c->mode->name, "CONNECTIONS must be 1");
	if (fill.sent == NULL)
		begin_fill(c);
	make(&fill.workload, fill.next, e);
	request_batched_event(&c->request, e);
	fill.sent[fill.next % run.at_once] =
	    (struct sent){run.rate > 0 ? run.due_us : times_now_us(),
		e->data_len + strlen(e->metadata)};
	if (run.rate > 0)
		run.due_us =
		    run.began_us +
		    (int64_t)((fill.next + 1 - run.from) * 1000000 / run.rate);
	c->in_flight++;
	if (ends_early)
		run.count = fill.next + 1;
	/* The last event ends the run, and the clock does not. */
	run.end_us = ++fill.next < run.count ? INT64_MAX : 0;
}

static void
build_shop(struct call *c)
{
	build_next_event(c, workload_shop);
}

static void
build_scattered(struct call *c)
{
	build_next_event(c, workload_scattered);
}

static void
build_sized(struct call *c)
{
	bool is_text = strcmp(c->mode->name, "text") == 0;

	if (run.event_bytes < WORKLOAD_MIN_BYTES)
		calls_fail(c->mode->name, "BYTES is missing or too small");
	build_next_event(c, is_text ? workload_text : workload_random);
}

/* Sorting a million times takes a while, which is not the server's delay. */
static void
report_million(void)
{
	int64_t before_us = run.received_us;
	unsigned long i;

	calls_report();
	run.received_us = run.began_us;
	for (i = 0; i < run.at_once; i++)
		fill.sent[i].at_us += run.received_us - before_us;
}

/* Of the append of event n. */
static void
record_by_second(uint64_t n, int64_t us)
{
	struct times *t = &run.slowest_each_second;

	if ((n - run.from) % run.rate == 0)
		times_record(t, us);
	else if (us > t->us[t->n - 1])
		t->us[t->n - 1] = (uint32_t)us;
}

static void
count_filled(struct call *c)
{
	const struct sent *sent = &fill.sent[fill.answered++ % run.at_once];

	count_batched(c);
	times_record(&run.appended, run.received_us - sent->at_us);
	run.sent_bytes += sent->bytes;
	if (run.rate > 0)
		record_by_second(
		    fill.answered - 1, run.received_us - sent->at_us);
	else if (fill.answered % REPORT_EVENTS == 0 &&
		 fill.answered < run.count)
		report_million();
}

static void
end_fill(struct call *c)
{
	if (fill.answered < run.count)
		calls_fail(
		    c->mode->path, "the call ended before the last event");
	run.under_way--;
}

/* The shop's streams open and close together, a generation at a time. */
static uint64_t
choose_shop_stream(const struct call *c)
{
	uint64_t open = (uint64_t)run.streams, first, end;
	uint64_t generation = open * WORKLOAD_STREAM_EVENTS;

	if (run.streams < 1)
		calls_fail(c->mode->name, "STREAMS must be above 0");
	first = (run.from + generation - 1) / generation * open;
	end = run.count / generation * open;
	if (first >= end)
		calls_fail(
		    c->mode->name, "FROM..TO is too short for whole streams");
	return first + (uint64_t)random() % (end - first);
}

/* An application does not know how long the stream is. */
static void
build_shop_stream(struct call *c)
{
	workload_shop_stream(c->stream.name, choose_shop_stream(c));
	c->stream.events = 0;
	request_read_resolved(&c->request, c->stream.name, INT64_MAX);
}

static void
count_stream_event(struct call *c)
{
	c->stream.events += c->got[MESSAGE_HEAD] == EVENT;
}

static void
end_shop_stream(struct call *c)
{
	if (c->stream.events != WORKLOAD_STREAM_EVENTS)
		calls_fail(c->stream.name, "it does not have ten events");
	run.events += c->stream.events;
	begin_again(c);
}

static void
build_category(struct call *c)
{
	request_read_resolved(&c->request, "$ce-order", run.count);
}

static void
build_delete(struct call *c)
{
	if (run.from >= run.count)
		calls_fail(c->mode->name, "there are more CALLS than streams");
	workload_shop_stream(c->stream.name, run.from);
	request_delete(&c->request, c->stream.name);
	run.from += run.delete_every;
}

static void
delete_next(struct call *c)
{
	if (run.from < run.count)
		call_begin(c);
	else
		run.under_way--;
}

static const struct mode modes[] = {
    {"append", APPEND, build_append, count_append, begin_again, false, false},
    {"batch", BATCH, build_batched, count_batched, begin_again, false, true},
    {"read", READ, build_read, count_event, begin_again, false, false},
    {"all", READ, build_all, count_event, begin_again, true, false},
    {"consume", CONSUME, build_consumer, count_message, end_subscription, false,
	true},
    {"follow", READ, build_subscription, follow, end_subscription, true, false},
    {"expect", APPEND, build_expecting, count_append, begin_again, false,
	false},
    {"bulk", APPEND, build_bulk, count_append, end_bulk, false, false},
    {"fill", APPEND, build_filling, count_append, fill_next, false, false},
    {"shop", BATCH, build_shop, count_filled, end_fill, false, true},
    {"scattered", BATCH, build_scattered, count_filled, end_fill, false, true},
    {"text", BATCH, build_sized, count_filled, end_fill, false, true},
    {"random", BATCH, build_sized, count_filled, end_fill, false, true},
    {"shop-streams", READ, build_shop_stream, count_stream_event,
	end_shop_stream, false, false},
    {"shop-category", READ, build_category, count_event, begin_again, true,
	false},
    {"shop-delete", DELETE, build_delete, count_event, delete_next, false,
	false},
    {"shop-consume", CONSUME, build_shop_consumer, count_message,
	end_subscription, true, true},
    {"uma-bulk", UMA_APPEND, build_uma_bulk, count_uma_append, end_bulk, false,
	false},
    {"uma-expect", UMA_APPEND, build_uma_expecting, count_uma_append,
	begin_again, false, false},
    {"uma-fill", UMA_APPEND, build_uma_filling, count_uma_append, fill_next,
	false, false},
    {"uma-read", UMA_READ, build_uma_read, count_uma_events, begin_again, false,
	false},
};

const struct mode *
mode_find(const char *name)
{
	size_t i, n = sizeof(modes) / sizeof(modes[0]);

	for (i = 0; i < n; i++)
		if (strcmp(modes[i].name, name) == 0)
			return &modes[i];
	return NULL;
}
