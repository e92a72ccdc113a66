/*
 * calls - gRPC calls, as many as a server answers.
 *
 *   calls PORT[,tls] MODE CONNECTIONS CALLS SECONDS STREAMS COUNT
 *
 * Each of CONNECTIONS connections has CALLS calls under way, and begins another
 * when one has ended, for SECONDS; 0: each is made once.  MODE is what they do:
 *
 *   append   an event of 300 bytes to one of the streams load-1 to load-STREAMS
 *   batch    as many such appends under way as CALLS, but by one BatchAppend
 *   read     the first COUNT events of one of them
 *   all      the first COUNT events of $all
 *   consume  messages of the group billing of load-STREAMS, and acknowledge
 *            them; each connection has up to CALLS in flight
 *   follow   one subscribes to $all, and another connection appends an event
 *            whenever the one before has been both answered and seen
 *
 * Prints what came of them as a JSON object, with times in microseconds as
 * times.h has them.  The first call that fails is the last: exit status 1.
 */
#include "config.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/bench/asked.h"
#include "tests/bench/times.h"
#include "tests/bench/wire.h"

#define OUT_BYTES    ((size_t)256 << 10)
#define FRAME_BYTES  ((size_t)17 << 10) /* nghttp2 gives no more at once */
#define WINDOW_BYTES (1 << 20) /* unread, of a call and of a connection */
#define SILENCE_MS   60000

#define READ   "/event_store.client.streams.Streams/Read"
#define APPEND "/event_store.client.streams.Streams/Append"
#define BATCH  "/event_store.client.streams.Streams/BatchAppend"

#define CONSUME                                         \
	"/event_store.client.persistent_subscriptions." \
	"PersistentSubscriptions/Read"

#define MESSAGE_HEAD 5
#define ANSWER_BYTES 1024

/* The first byte of a message that came says which it is. */
enum { APPENDED = 0x0a, EVENT = 0x0a, CAUGHT_UP = 0x42 };

/* The same behind the id of a batch's append, which is a short text. */
#define BATCHED 0x1a

struct connection {
	struct wire wire;
	nghttp2_session *h2;
	uint8_t out[OUT_BYTES];
	size_t n, sent;
	bool is_full; /* the kernel has no room for the rest */
};

struct call {
	const struct mode *mode;
	struct connection *connection;
	struct asked asked;
	int64_t began_us;
	int32_t id;
	unsigned long unanswered;  /* appends of a batch, messages of a group */
	char (*ids)[ASKED_ID_LEN]; /* of messages that are done */
	uint8_t got[ANSWER_BYTES]; /* a message, or its beginning */
	size_t got_n;              /* how much of all of it came */
	bool is_ok;
	char why[200];
};

struct mode {
	const char *name, *path;
	void (*ask)(struct call *);
	void (*take)(struct call *); /* a message that came */
	void (*end)(struct call *);
	bool is_of_all; /* which only the first account may read */
	bool goes_on;   /* it asks again and again, while the call goes on */
};

static struct {
	int epoll, port;
	bool has_tls;
	long streams;
	uint64_t count;
	int64_t began_us, length_us, end_us, heard_us;
	unsigned long under_way, at_once, calls, events;
	struct times answered;

	/* Of mode follow; 0: that is to come. */
	struct connection *writer;
	char id[ASKED_ID_LEN + 1]; /* of the newest event */
	int64_t answered_us, seen_us;
	struct times after_sending, after_answer;
} self;

static void
fail(const char *what, const char *why)
{
	fprintf(stderr, "calls: %s: %s\n", what, why);
	exit(1);
}

static nghttp2_nv
header(const char *name, const char *value)
{
	return (nghttp2_nv){(uint8_t *)(uintptr_t)name,
	    (uint8_t *)(uintptr_t)value, strlen(name), strlen(value),
	    NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

/* Take what there is to say, at most so many bytes. */
static size_t
take_asked(struct asked *a, uint8_t *to, size_t room)
{
	size_t n = sizeof(a->room) - a->at;

	n = n < room ? n : room;
	memcpy(to, a->room + a->at, n);
	a->at += n;
	return n;
}

/* Whether a call has more to ask, which is said next then. */
static bool
asks_more(struct call *c)
{
	if (!c->mode->goes_on || c->unanswered == self.at_once ||
	    times_now_us() >= self.end_us)
		return false;
	c->mode->ask(c);
	return true;
}

static ssize_t
on_send(nghttp2_session *h2, int32_t id, uint8_t *to, size_t room,
    uint32_t *flags, nghttp2_data_source *source, void *arg)
{
	struct call *c = source->ptr;
	size_t n = 0;

	(void)h2;
	(void)id;
	(void)arg;
	do
		n += take_asked(&c->asked, to + n, room - n);
	while (n < room && asks_more(c));
	if (c->asked.at == sizeof(c->asked.room) &&
	    (!c->mode->goes_on ||
		(c->unanswered == 0 && times_now_us() >= self.end_us)))
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	else if (n == 0)
		return NGHTTP2_ERR_DEFERRED;
	return (ssize_t)n;
}

static void
begin(struct call *c)
{
	const nghttp2_nv headers[] = {header(":method", "POST"),
	    header(":scheme", "http"), header(":path", c->mode->path),
	    header(":authority", "localhost"),
	    header("content-type", "application/grpc"),
	    header("te", "trailers"),
	    header("authorization", "Basic YWRtaW46Y2hhbmdlaXQ=")};
	const nghttp2_data_provider body = {{.ptr = c}, on_send};
	size_t n = sizeof(headers) / sizeof(headers[0]);

	c->got_n = 0;
	c->is_ok = false;
	c->mode->ask(c);
	c->began_us = times_now_us();
	c->id = nghttp2_submit_request(c->connection->h2, NULL, headers,
	    c->mode->is_of_all ? n : n - 1, &body, c);
	if (c->id < 0)
		abort();
}

static struct call *
new_call(const struct mode *mode, struct connection *to)
{
	struct call *c = calloc(1, sizeof(*c));

	if (c == NULL)
		abort();
	c->mode = mode;
	c->connection = to;
	self.under_way++;
	return c;
}

/* The modes. */

static long
choose_stream(void)
{
	return random() % self.streams + 1;
}

static void
ask_append(struct call *c)
{
	asked_append(&c->asked, choose_stream(), self.id);
}

static void
ask_batched(struct call *c)
{
	asked_batched(&c->asked, choose_stream());
	c->unanswered++;
}

static void
ask_read(struct call *c)
{
	asked_read(&c->asked, choose_stream(), self.count);
}

static void
ask_all(struct call *c)
{
	asked_read(&c->asked, 0, self.count);
}

static void
ask_subscription(struct call *c)
{
	asked_subscription(&c->asked);
}

static void
count_event(struct call *c)
{
	self.events += c->got[MESSAGE_HEAD] == EVENT;
}

static void
count_append(struct call *c)
{
	if (c->got[MESSAGE_HEAD] != APPENDED)
		fail(c->mode->path, "the stream has another version");
	self.events++;
}

static void
count_batched(struct call *c)
{
	const uint8_t *id = c->got + MESSAGE_HEAD;

	if (id[2 + id[1]] != BATCHED)
		fail(c->mode->path, "an append was refused");
	self.events++;
	c->unanswered--;
	nghttp2_session_resume_data(c->connection->h2, c->id);
}

/* All that is done is said at once; nothing is at first. */
static void
ask_messages(struct call *c)
{
	size_t n = self.at_once - c->unanswered;

	if (c->ids == NULL) {
		c->ids = calloc(self.at_once, sizeof(*c->ids));
		asked_consumer(&c->asked, self.streams, self.at_once);
		c->unanswered = self.at_once;
		return;
	}
	if (n > ASKED_MOST_DONE)
		n = ASKED_MOST_DONE;
	c->unanswered += n;
	asked_done(&c->asked, c->ids + self.at_once - c->unanswered, n);
}

/* The first text of that length is the event's id; before it one has begun. */
static void
take_message(struct call *c)
{
	const uint8_t id[] = {0x0a, ASKED_ID_LEN + 2, 0x12, ASKED_ID_LEN},
		      *found = memmem(c->got, sizeof(c->got), id, sizeof(id));

	if (found == NULL || c->got[MESSAGE_HEAD] != EVENT)
		return;
	memcpy(c->ids[self.at_once - c->unanswered], found + sizeof(id),
	    ASKED_ID_LEN);
	c->unanswered--;
	self.events++;
	if (times_now_us() >= self.end_us)
		self.under_way = 0;
	nghttp2_session_resume_data(c->connection->h2, c->id);
}

static void
begin_again(struct call *c)
{
	if (times_now_us() < self.end_us)
		begin(c);
	else
		self.under_way--;
}

/* The event was answered, and the subscriber has it, in whatever order. */
static void
append_next(struct call *c)
{
	if (self.answered_us == 0 || self.seen_us == 0)
		return;
	times_note(&self.after_sending, self.seen_us - c->began_us);
	times_note(&self.after_answer, self.seen_us < self.answered_us
					   ? 0
					   : self.seen_us - self.answered_us);
	self.answered_us = self.seen_us = 0;
	if (times_now_us() < self.end_us)
		begin(c);
	else
		self.under_way = 0;
}

static void
end_followed(struct call *c)
{
	self.answered_us = times_now_us();
	append_next(c);
}

static const struct mode followed = {
    "followed", APPEND, ask_append, count_append, end_followed, false, false};

static void
follow(struct call *c)
{
	static struct call *writer;
	size_t n = c->got_n < sizeof(c->got) ? c->got_n : sizeof(c->got);

	if (c->got[MESSAGE_HEAD] == CAUGHT_UP && writer == NULL) {
		writer = new_call(&followed, self.writer);
		begin(writer);
	} else if (writer != NULL &&
		   memmem(c->got, n, self.id, ASKED_ID_LEN) != NULL) {
		self.seen_us = times_now_us();
		append_next(writer);
	}
}

static void
end_subscription(struct call *c)
{
	fail(c->mode->path, "the subscription ended");
}

static const struct mode modes[] = {
    {"append", APPEND, ask_append, count_append, begin_again, false, false},
    {"batch", BATCH, ask_batched, count_batched, begin_again, false, true},
    {"read", READ, ask_read, count_event, begin_again, false, false},
    {"all", READ, ask_all, count_event, begin_again, true, false},
    {"consume", CONSUME, ask_messages, take_message, end_subscription, false,
	true},
    {"follow", READ, ask_subscription, follow, end_subscription, true, false},
};

/* What nghttp2 has found in the bytes that came. */

static int
on_header(nghttp2_session *h2, const nghttp2_frame *f, const uint8_t *name,
    size_t name_n, const uint8_t *value, size_t n, uint8_t flags, void *arg)
{
	struct call *c =
	    nghttp2_session_get_stream_user_data(h2, f->hd.stream_id);

	(void)name_n;
	(void)flags;
	(void)arg;
	if (strcmp((const char *)name, "grpc-status") == 0)
		c->is_ok = strcmp((const char *)value, "0") == 0;
	else if (strcmp((const char *)name, "grpc-message") == 0)
		snprintf(c->why, sizeof(c->why), "%.*s", (int)n, value);
	return 0;
}

static size_t
message_size(const struct call *c)
{
	uint32_t n;

	if (c->got_n < MESSAGE_HEAD)
		return MESSAGE_HEAD;
	memcpy(&n, c->got + 1, sizeof(n));
	return MESSAGE_HEAD + ntohl(n);
}

static int
on_data(nghttp2_session *h2, uint8_t flags, int32_t id, const uint8_t *p,
    size_t n, void *arg)
{
	struct call *c = nghttp2_session_get_stream_user_data(h2, id);
	size_t part, kept;

	(void)flags;
	(void)arg;
	self.heard_us = times_now_us();
	for (; n > 0; p += part, n -= part) {
		part = message_size(c) - c->got_n;
		part = part < n ? part : n;
		if (c->got_n < sizeof(c->got)) {
			kept = sizeof(c->got) - c->got_n;
			memcpy(c->got + c->got_n, p, part < kept ? part : kept);
		}
		c->got_n += part;
		if (c->got_n < message_size(c))
			continue;
		c->mode->take(c);
		c->got_n = 0;
	}
	return 0;
}

static int
on_end(nghttp2_session *h2, int32_t id, uint32_t error, void *arg)
{
	struct call *c = nghttp2_session_get_stream_user_data(h2, id);

	(void)arg;
	if (error != 0)
		fail(c->mode->path, nghttp2_http2_strerror(error));
	if (!c->is_ok)
		fail(c->mode->path, c->why);
	self.calls++;
	times_note(&self.answered, times_now_us() - c->began_us);
	c->mode->end(c);
	return 0;
}

/* Connections. */

/* Take what nghttp2 has to send.  False: nothing. */
static bool
fill_out(struct connection *to)
{
	const uint8_t *p;
	ssize_t n = 0;

	to->n = to->sent = 0;
	while (to->n + FRAME_BYTES <= sizeof(to->out) &&
	       (n = nghttp2_session_mem_send(to->h2, &p)) > 0) {
		memcpy(to->out + to->n, p, (size_t)n);
		to->n += (size_t)n;
	}
	if (n < 0)
		fail("sending", nghttp2_strerror((int)n));
	return to->n > 0;
}

static void
send_news(struct connection *to)
{
	struct epoll_event e = {.events = EPOLLIN, .data.ptr = to};
	bool is_full = false;
	ssize_t n;

	while (!is_full && (to->sent < to->n || fill_out(to))) {
		n = wire_send(&to->wire, to->out + to->sent, to->n - to->sent);
		if (n < 0 && errno != EAGAIN)
			fail("sending", strerror(errno));
		is_full = n < 0;
		to->sent += is_full ? 0 : (size_t)n;
	}
	if (is_full == to->is_full)
		return;
	to->is_full = is_full;
	e.events |= is_full ? EPOLLOUT : 0;
	epoll_ctl(self.epoll, EPOLL_CTL_MOD, to->wire.fd, &e);
}

static void
receive(struct connection *from)
{
	static uint8_t bytes[OUT_BYTES];
	ssize_t n;

	do {
		n = wire_receive(&from->wire, bytes, sizeof(bytes));
		if (n < 0 && errno == EAGAIN)
			return;
		if (n <= 0)
			fail("receiving",
			    n < 0 ? strerror(errno) : "it hung up");
		n = nghttp2_session_mem_recv(from->h2, bytes, (size_t)n);
		if (n < 0)
			fail("receiving", nghttp2_strerror((int)n));
	} while (wire_has_more(&from->wire));
}

static nghttp2_session *
new_session(void)
{
	const nghttp2_settings_entry settings[] = {
	    {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
	    {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES}};
	nghttp2_session_callbacks *on;
	nghttp2_session *h2;

	if (nghttp2_session_callbacks_new(&on) != 0)
		abort();
	nghttp2_session_callbacks_set_on_header_callback(on, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(on, on_data);
	nghttp2_session_callbacks_set_on_stream_close_callback(on, on_end);
	if (nghttp2_session_client_new(&h2, on, NULL) != 0 ||
	    nghttp2_submit_settings(h2, NGHTTP2_FLAG_NONE, settings, 2) != 0 ||
	    nghttp2_session_set_local_window_size(
		h2, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES) != 0)
		abort();
	nghttp2_session_callbacks_del(on);
	return h2;
}

static struct connection *
dial(void)
{
	struct sockaddr_in to = {.sin_family = AF_INET,
	    .sin_port = htons((uint16_t)self.port),
	    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct connection *c = calloc(1, sizeof(*c));
	struct epoll_event e = {.events = EPOLLIN, .data.ptr = c};
	int yes = 1;

	if (c == NULL)
		abort();
	c->wire.fd = socket(AF_INET, SOCK_STREAM, 0);
	if (connect(c->wire.fd, (struct sockaddr *)&to, sizeof(to)) != 0 ||
	    setsockopt(
		c->wire.fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)) != 0)
		fail("connecting", strerror(errno));
	if (self.has_tls && !wire_begin_tls(&c->wire))
		fail("connecting", "the TLS handshake failed");
	c->h2 = new_session();
	epoll_ctl(self.epoll, EPOLL_CTL_ADD, c->wire.fd, &e);
	return c;
}

static void
make_calls(void)
{
	struct epoll_event events[256];
	int i, n;

	while (self.under_way > 0) {
		n = epoll_wait(self.epoll, events, 256, SILENCE_MS);
		/* A server that has nothing to say still sends PINGs. */
		if (n == 0 ||
		    times_now_us() - self.heard_us > SILENCE_MS * 1000)
			fail("receiving", "nothing came for a minute");
		for (i = 0; i < n; i++) {
			receive(events[i].data.ptr);
			send_news(events[i].data.ptr);
		}
		if (self.writer != NULL)
			send_news(self.writer);
	}
}

/* The clock starts when all are connected, so handshakes do not count. */
static void
start(const struct mode *mode, long connections, long calls)
{
	struct connection **all = calloc((size_t)connections + 1, sizeof(*all));
	long i, k;

	if (all == NULL)
		abort();
	if (strcmp(mode->name, "follow") == 0) {
		self.writer = dial();
		connections = calls = 1;
	}
	self.at_once = (unsigned long)calls;
	if (mode->goes_on)
		calls = 1;
	for (k = 0; k < connections; k++)
		all[k] = dial();
	self.began_us = self.heard_us = times_now_us();
	self.end_us = self.began_us + self.length_us;
	for (k = 0; k < connections; k++) {
		for (i = 0; i < calls; i++)
			begin(new_call(mode, all[k]));
		send_news(all[k]);
	}
	free(all);
}

static void
report(int64_t took_us)
{
	printf("{\"calls\": %lu, \"events\": %lu, \"seconds\": %.6f",
	    self.calls, self.events, (double)took_us / 1e6);
	times_print("answered_us", &self.answered);
	times_print("after_sending_us", &self.after_sending);
	times_print("after_answer_us", &self.after_answer);
	printf("}\n");
}

static const struct mode *
find_mode(const char *name)
{
	size_t i, n = sizeof(modes) / sizeof(modes[0]);

	for (i = 0; i < n; i++)
		if (strcmp(modes[i].name, name) == 0)
			return &modes[i];
	return NULL;
}

int
main(int argc, char **argv)
{
	const struct mode *mode = argc == 8 ? find_mode(argv[2]) : NULL;

	if (mode == NULL) {
		fputs("usage: calls PORT[,tls] "
		      "append|batch|read|all|consume|follow "
		      "CONNECTIONS "
		      "CALLS SECONDS STREAMS COUNT\n",
		    stderr);
		return 2;
	}
	self.port = (int)strtol(argv[1], NULL, 10);
	self.has_tls = strstr(argv[1], ",tls") != NULL;
	self.length_us = (int64_t)(1e6 * strtod(argv[5], NULL));
	self.streams = strtol(argv[6], NULL, 10);
	self.count = strtoul(argv[7], NULL, 10);
	self.epoll = epoll_create1(0);
	srandom((unsigned int)times_now_us());
	start(mode, strtol(argv[3], NULL, 10), strtol(argv[4], NULL, 10));
	make_calls();
	report(times_now_us() - self.began_us);
	return 0;
}
