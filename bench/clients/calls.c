/*
 * calls - gRPC calls, as many as a server answers.
 *
 *   calls [OPTION]... SERVER MODE CONNECTIONS CALLS SECONDS STREAMS COUNT
 * [BYTES]
 *
 * SERVER is [HOST:]PORT[,tls|,verify].  Both of these use TLS; verify checks
 * the certificate, against $SSL_CERT_FILE or the system's authorities.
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
 *   expect   an event of 256 bytes with an expected version; each writer has a
 *            stream to itself, and begins a new one after COUNT events
 *   bulk     COUNT such events in one append, each time to a new stream
 *   fill     COUNT such events in one append to each of the streams; it ends
 *            when all have them, whatever SECONDS is
 *
 * uma-expect, uma-bulk, uma-fill and uma-read do the same at UmaDB, with a tag
 * for each stream.
 *
 * Four modes append the events of workload.h by one BatchAppend, with CALLS in
 * flight, whatever SECONDS is.  COUNT may be FROM..TO, which leaves out TO:
 *
 *   shop       a business application's, with STREAMS streams open at a time
 *   scattered  the same events, each to a random one of STREAMS streams
 *   text       BYTES of JSON, to load-1 to load-STREAMS in turn
 *   random     BYTES random bytes, likewise
 *
 * SIGUSR1 ends them early, with their report.
 *
 * Four modes use what shop has written; reads resolve links:
 *
 *   shop-streams   a whole stream, at random among those that lie in FROM..TO
 *   shop-category  the first COUNT events of $ce-order
 *   shop-delete    deletes every tenth of the streams numbered FROM..TO
 *   shop-consume   as consume, from the group billing of $ce-order
 *
 * Options:
 *
 *   -a POSITION  all begins there
 *   -e N         shop-delete deletes every Nth stream
 *   -p PREFIX    goes before the names of all streams and categories
 *   -r RATE      a workload appends so many events a second, and times each
 *                from when it was due.  It prints one line, which also has the
 *                slowest append that was due in each second
 *
 * $RILL_AUTHORIZATION, if it is set, is sent with every call; if it is empty,
 * no call signs in.
 *
 * Prints what came of them as a JSON object, with times in microseconds as
 * times.h has them.  A workload gets a line for each million events.  The first
 * call that fails is the last: exit status 1.
 *
 *   calls 2113 shop 1 256 0 20000 0..3000000
 *   calls 2113 shop-streams 1 16 5 20000 2800000..3000000
 */
#include "config.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "bench/clients/calls.h"
#include "bench/clients/wire.h"

#define OUT_BYTES    ((size_t)256 << 10)
#define FRAME_BYTES  ((size_t)17 << 10) /* nghttp2 gives no more at once */
#define WINDOW_BYTES (1 << 20) /* unread, of a call and of a connection */
#define SILENCE_MS   60000

struct connection {
	struct wire wire;
	nghttp2_session *h2;
	uint8_t out[OUT_BYTES];
	size_t n, sent;
	bool is_full; /* the kernel has no space for the rest */
};

struct run run = {.delete_every = 10};

static struct {
	const char *host, *port;
	char authority[300];
	bool has_tls, is_verified;
} server;

/* The call that waits until its next request is due. */
static struct {
	int timer;
	struct call *call;
} pace;

void
calls_fail(const char *what, const char *why)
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

/* Copy the rest of the request, at most so many bytes. */
static size_t
copy_request(struct request *a, uint8_t *to, size_t size)
{
	size_t n = a->size - a->at;

	n = n < size ? n : size;
	memcpy(to, a->buf + a->at, n);
	a->at += n;
	return n;
}

/* If it is not, the timer is set. */
static bool
is_due(struct call *c)
{
	struct itimerspec when = {{0, 0}, {0, 0}};

	if (run.rate == 0 || times_now_us() >= run.due_us)
		return true;
	when.it_value.tv_sec = run.due_us / 1000000;
	when.it_value.tv_nsec = run.due_us % 1000000 * 1000;
	timerfd_settime(pace.timer, TFD_TIMER_ABSTIME, &when, NULL);
	pace.call = c;
	return false;
}

/* Whether a call has another request, which is then sent next. */
static bool
has_next_request(struct call *c)
{
	if (!c->mode->is_streaming || c->in_flight == run.at_once ||
	    times_now_us() >= run.end_us || !is_due(c))
		return false;
	c->mode->build(c);
	return true;
}

static ssize_t
on_send(nghttp2_session *h2, int32_t id, uint8_t *to, size_t size,
    uint32_t *flags, nghttp2_data_source *source, void *arg)
{
	struct call *c = source->ptr;
	size_t n = 0;

	(void)h2;
	(void)id;
	(void)arg;
	do
		n += copy_request(&c->request, to + n, size - n);
	while (n < size && has_next_request(c));
	if (c->request.at == c->request.size &&
	    (!c->mode->is_streaming ||
		(c->in_flight == 0 && times_now_us() >= run.end_us)))
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	else if (n == 0)
		return NGHTTP2_ERR_DEFERRED;
	return (ssize_t)n;
}

void
call_begin(struct call *c)
{
	const char *authorization = getenv("RILL_AUTHORIZATION");
	const nghttp2_nv headers[] = {header(":method", "POST"),
	    header(":scheme", server.has_tls ? "https" : "http"),
	    header(":path", c->mode->path),
	    header(":authority", server.authority),
	    header("content-type", "application/grpc"),
	    header("te", "trailers"),
	    header("authorization", authorization != NULL
					? authorization
					: "Basic YWRtaW46Y2hhbmdlaXQ=")};
	const nghttp2_data_provider body = {{.ptr = c}, on_send};
	size_t n = sizeof(headers) / sizeof(headers[0]);
	bool signs_in = authorization != NULL ? authorization[0] != '\0'
					      : c->mode->is_of_all;

	c->got_n = 0;
	c->is_ok = false;
	c->mode->build(c);
	c->began_us = times_now_us();
	c->id = nghttp2_submit_request(
	    c->connection->h2, NULL, headers, signs_in ? n : n - 1, &body, c);
	if (c->id < 0)
		abort();
}

void
call_resume(struct call *c)
{
	nghttp2_session_resume_data(c->connection->h2, c->id);
}

struct call *
call_new(const struct mode *mode, struct connection *to)
{
	size_t size = REQUEST_BYTES + WORKLOAD_SHOP_BYTES + run.event_bytes +
		      MIN(run.count, REQUEST_MAX_EVENTS) * REQUEST_EVENT_BYTES;
	struct call *c = calloc(1, sizeof(*c) + size);

	if (c == NULL)
		abort();
	c->request = (struct request){.buf = (uint8_t *)(c + 1), .size = size};
	c->mode = mode;
	c->connection = to;
	run.under_way++;
	return c;
}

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
	run.received_us = times_now_us();
	run.received_bytes += n;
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
		c->mode->on_message(c);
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
		calls_fail(c->mode->path, nghttp2_http2_strerror(error));
	if (!c->is_ok)
		calls_fail(c->mode->path, c->why);
	run.calls++;
	times_record(&run.answered, times_now_us() - c->began_us);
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
		calls_fail("sending", nghttp2_strerror((int)n));
	return to->n > 0;
}

static void
send_pending(struct connection *to)
{
	struct epoll_event e = {.events = EPOLLIN, .data.ptr = to};
	bool is_full = false;
	ssize_t n;

	while (!is_full && (to->sent < to->n || fill_out(to))) {
		n = wire_send(&to->wire, to->out + to->sent, to->n - to->sent);
		if (n < 0 && errno != EAGAIN)
			calls_fail("sending", strerror(errno));
		is_full = n < 0;
		to->sent += is_full ? 0 : (size_t)n;
	}
	if (is_full == to->is_full)
		return;
	to->is_full = is_full;
	e.events |= is_full ? EPOLLOUT : 0;
	epoll_ctl(run.epoll, EPOLL_CTL_MOD, to->wire.fd, &e);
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
			calls_fail("receiving",
			    n < 0 ? strerror(errno) : "it hung up");
		n = nghttp2_session_mem_recv(from->h2, bytes, (size_t)n);
		if (n < 0)
			calls_fail("receiving", nghttp2_strerror((int)n));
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

/* To the first of the server's addresses that answers. */
static int
connect_socket(void)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *all, *to;
	int fd, r = getaddrinfo(server.host, server.port, &hints, &all);

	if (r != 0)
		calls_fail(server.host, gai_strerror(r));
	for (to = all; to != NULL; to = to->ai_next) {
		fd = socket(to->ai_family, SOCK_STREAM, 0);
		if (fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0) {
			freeaddrinfo(all);
			return fd;
		}
		r = errno;
		if (fd >= 0)
			close(fd);
	}
	calls_fail("connecting", strerror(r));
}

static struct connection *
dial(void)
{
	struct connection *c = calloc(1, sizeof(*c));
	struct epoll_event e = {.events = EPOLLIN, .data.ptr = c};
	int yes = 1;

	if (c == NULL)
		abort();
	c->wire.fd = connect_socket();
	if (setsockopt(
		c->wire.fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)) != 0)
		calls_fail("connecting", strerror(errno));
	if (server.has_tls &&
	    !wire_begin_tls(&c->wire, server.host, server.is_verified))
		calls_fail("connecting", "the TLS handshake failed");
	c->h2 = new_session();
	epoll_ctl(run.epoll, EPOLL_CTL_ADD, c->wire.fd, &e);
	return c;
}

static void
send_due(void)
{
	uint64_t expirations;

	if (read(pace.timer, &expirations, sizeof(expirations)) < 0)
		return; /* it has been set again */
	call_resume(pace.call);
	send_pending(pace.call->connection);
}

static void
make_calls(void)
{
	struct epoll_event events[256];
	int i, n;

	while (run.under_way > 0) {
		n = epoll_wait(run.epoll, events, 256, SILENCE_MS);
		/* A server that has nothing to send still sends PINGs. */
		if (n == 0 ||
		    times_now_us() - run.received_us > SILENCE_MS * 1000)
			calls_fail("receiving", "nothing came for a minute");
		for (i = 0; i < n; i++) {
			if (events[i].data.ptr == &pace) {
				send_due();
				continue;
			}
			receive(events[i].data.ptr);
			send_pending(events[i].data.ptr);
		}
		if (run.writer != NULL)
			send_pending(run.writer);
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
		run.writer = dial();
		connections = calls = 1;
	}
	run.at_once = (unsigned long)calls;
	if (mode->is_streaming)
		calls = 1;
	for (k = 0; k < connections; k++)
		all[k] = dial();
	run.began_us = run.received_us = run.due_us = times_now_us();
	run.end_us = run.began_us + run.length_us;
	for (k = 0; k < connections; k++) {
		for (i = 0; i < calls; i++)
			call_begin(call_new(mode, all[k]));
		send_pending(all[k]);
	}
	free(all);
}

void
calls_report(void)
{
	double seconds = (double)(times_now_us() - run.began_us) / 1e6;

	printf("{\"calls\": %lu, \"events\": %lu, \"seconds\": %.6f", run.calls,
	    run.events, seconds);
	printf(", \"events_per_second\": %.1f", (double)run.events / seconds);
	printf(", \"sent_bytes\": %" PRIu64, run.sent_bytes);
	printf(", \"received_bytes\": %" PRIu64, run.received_bytes);
	times_print("answered_us", &run.answered);
	times_print("appended_us", &run.appended);
	times_print("after_sending_us", &run.after_sending);
	times_print("after_answer_us", &run.after_answer);
	times_print_all("slowest_each_second_us", &run.slowest_each_second);
	printf("}\n");
	fflush(stdout);
	run.began_us = times_now_us();
	run.events = run.sent_bytes = run.received_bytes = run.appended.n = 0;
}

/* COUNT or FROM..TO.  False: it is neither. */
static bool
parse_range(const char *text)
{
	char *end;

	run.count = strtoull(text, &end, 10);
	if (strncmp(end, "..", 2) == 0) {
		run.from = run.count;
		run.count = strtoull(end + 2, &end, 10);
	}
	return *end == '\0';
}

/* It cuts the text up. */
static void
parse_server(char *text)
{
	char *colon, *comma = strchr(text, ',');

	if (comma != NULL) {
		server.has_tls = true;
		server.is_verified = strcmp(comma, ",tls") != 0;
		*comma = '\0';
	}
	colon = strrchr(text, ':');
	snprintf(server.authority, sizeof(server.authority), "%s",
	    colon != NULL ? text : "localhost");
	server.host = "127.0.0.1";
	server.port = text;
	if (colon == NULL)
		return;
	*colon = '\0';
	server.port = colon + 1;
	server.host = text;
	if (text[0] == '[') { /* IPv6 */
		server.host++;
		colon[-1] = '\0';
	}
}

/* False: one is not known, or has no sense. */
static bool
parse_options(int argc, char **argv)
{
	int option;

	while ((option = getopt(argc, argv, "+a:e:p:r:")) != -1)
		if (option == 'a')
			run.position = strtoull(optarg, NULL, 10);
		else if (option == 'e')
			run.delete_every = strtoull(optarg, NULL, 10);
		else if (option == 'p' && strlen(optarg) <= REQUEST_MAX_PREFIX)
			request_set_prefix(optarg);
		else if (option == 'r')
			run.rate = strtoull(optarg, NULL, 10);
		else
			return false;
	return run.delete_every > 0;
}

int
main(int argc, char **argv)
{
	struct epoll_event e = {.events = EPOLLIN, .data.ptr = &pace};
	const struct mode *mode = NULL;

	if (parse_options(argc, argv)) {
		argc -= optind;
		argv += optind;
		mode = argc == 7 || argc == 8 ? mode_find(argv[1]) : NULL;
	}
	if (mode == NULL || !parse_range(argv[6])) {
		fputs("usage: calls [-a POSITION] [-e N] [-p PREFIX] [-r RATE] "
		      "[HOST:]PORT[,tls|,verify] MODE CONNECTIONS CALLS "
		      "SECONDS STREAMS COUNT|FROM..TO [BYTES]\n",
		    stderr);
		return 2;
	}
	parse_server(argv[0]);
	run.length_us = (int64_t)(1e6 * strtod(argv[4], NULL));
	run.streams = strtol(argv[5], NULL, 10);
	run.event_bytes = argc == 8 ? strtoul(argv[7], NULL, 10) : 0;
	run.epoll = epoll_create1(0);
	pace.timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK);
	if (epoll_ctl(run.epoll, EPOLL_CTL_ADD, pace.timer, &e) != 0)
		calls_fail("making a timer", strerror(errno));
	srandom((unsigned int)times_now_us());
	start(mode, strtol(argv[2], NULL, 10), strtol(argv[3], NULL, 10));
	make_calls();
	calls_report();
	return 0;
}
