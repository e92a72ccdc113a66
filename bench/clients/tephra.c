/*
 * tephra - the modes expect, bulk, fill and read of calls.c, for Tephra.
 *
 *   tephra PORT MODE CONNECTIONS SECONDS STREAMS COUNT
 *
 * Its messages are not gRPC's: each has its length in four bytes before it.  A
 * connection has one request under way.  Prints calls, events and seconds as a
 * JSON object.  The first request that fails is the last: exit status 1.
 */
#include "config.h"

#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "bench/clients/request.h"
#include "bench/clients/times.h"

#define HEAD_BYTES     4
#define RESPONSE_BYTES ((size_t)64 << 10)
#define SILENCE_MS     60000
#define MAX_READY      256

enum mode { EXPECT, BULK, FILL, READ, MODES };

/* The fields of a response. */
enum { REQUEST_ID = 1, APPENDED, EVENTS, READ_END, HELLO = 8 };

struct connection {
	int fd;
	struct request_stream stream;
	uint8_t got[RESPONSE_BYTES];
	size_t n;
};

/* What is left of a message. */
struct bytes {
	const uint8_t *p, *end;
};

struct field {
	uint64_t number, value;
	struct bytes message;
};

static struct {
	enum mode mode;
	long streams, filled, under_way;
	uint64_t count;
	int64_t end_us;
	unsigned long calls, events;
	struct request request;
} run;

static uint64_t
take_varint(struct bytes *b)
{
	uint64_t value = 0;
	unsigned int shift;

	for (shift = 0; b->p < b->end && shift < 64; shift += 7) {
		value |= (uint64_t)(*b->p & 0x7f) << shift;
		if (*b->p++ <= 0x7f)
			return value;
	}
	errx(1, "a response ends within a number");
}

static struct field
take_field(struct bytes *b)
{
	const uint64_t key = take_varint(b);
	struct field f = {.number = key >> 3, .value = take_varint(b)};
	const uint64_t length = (key & 7) == 2 ? f.value : 0;

	if (length > (uint64_t)(b->end - b->p))
		errx(1, "a response ends within a field");
	f.message = (struct bytes){b->p, b->p + length};
	b->p += length;
	return f;
}

static void
send_request(const struct connection *c)
{
	const struct request *r = &run.request;
	const size_t n = r->size - r->at;

	if (send(c->fd, r->buf + r->at, n, MSG_NOSIGNAL) != (ssize_t)n)
		err(1, "sending");
	run.under_way++;
}

static void
begin_call(struct connection *c)
{
	struct request_stream *s = &c->stream;
	const uint64_t count = run.mode == EXPECT ? 1 : run.count;

	if (run.mode == READ)
		request_name_stream(s, random() % run.streams + 1);
	else if (run.mode == FILL)
		request_name_stream(s, ++run.filled);
	else if (s->name[0] == '\0' || s->events == run.count)
		request_new_stream(s);
	if (run.mode == READ)
		request_tephra_read(&run.request, s, count);
	else
		request_tephra_expecting(&run.request, s, count);
	s->events += count;
	send_request(c);
}

static void
end_call(struct connection *c)
{
	run.calls++;
	run.under_way--;
	if (run.mode == FILL ? run.filled < run.streams
			     : times_now_us() < run.end_us)
		begin_call(c);
}

static void
on_response(struct connection *c, struct bytes response)
{
	struct field f = take_field(&response);
	uint64_t first;

	if (f.number == REQUEST_ID)
		f = take_field(&response);
	switch (f.number) {
	case HELLO:
		run.under_way--;
		break;
	case APPENDED:
		first = take_field(&f.message).value;
		c->stream.position = take_field(&f.message).value;
		run.events += c->stream.position - first + 1;
		end_call(c);
		break;
	case EVENTS:
		for (; f.message.p < f.message.end; run.events++)
			take_field(&f.message);
		break;
	case READ_END:
		end_call(c);
		break;
	default:
		errx(1, "refused: %.*s", (int)(f.message.end - f.message.p),
		    f.message.p);
	}
}

static void
receive(struct connection *c)
{
	const ssize_t n = recv(c->fd, c->got + c->n, sizeof(c->got) - c->n, 0);
	uint32_t head;
	size_t size;

	if (n <= 0)
		errx(1, "the server hung up");
	for (c->n += (size_t)n; c->n >= HEAD_BYTES; c->n -= size) {
		memcpy(&head, c->got, sizeof(head));
		if ((size = HEAD_BYTES + (size_t)ntohl(head)) > sizeof(c->got))
			errx(1, "a response is too large: lower COUNT");
		if (size > c->n)
			break;
		on_response(
		    c, (struct bytes){c->got + HEAD_BYTES, c->got + size});
		memmove(c->got, c->got + size, c->n - size);
	}
}

static void
await_responses(int epoll)
{
	struct epoll_event ready[MAX_READY];
	int i, n;

	while (run.under_way > 0) {
		if ((n = epoll_wait(epoll, ready, MAX_READY, SILENCE_MS)) == 0)
			errx(1, "nothing came for a minute");
		for (i = 0; i < n; i++)
			receive(ready[i].data.ptr);
	}
}

static void
dial(struct connection *c, int epoll, const char *port)
{
	struct sockaddr_in to = {.sin_family = AF_INET,
	    .sin_port = htons((uint16_t)strtol(port, NULL, 10)),
	    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct epoll_event e = {.events = EPOLLIN, .data.ptr = c};
	int yes = 1;

	if ((c->fd = socket(AF_INET, SOCK_STREAM, 0)) < 0 ||
	    connect(c->fd, (struct sockaddr *)&to, sizeof(to)) != 0 ||
	    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)) !=
		0 ||
	    epoll_ctl(epoll, EPOLL_CTL_ADD, c->fd, &e) != 0)
		err(1, "connecting");
	request_tephra_hello(&run.request);
	send_request(c);
	await_responses(epoll);
}

/* Returns the number of connections, or 0 if an argument is wrong. */
static long
parse_arguments(char **argv)
{
	static const char *const names[] = {"expect", "bulk", "fill", "read"};

	while (run.mode < MODES && strcmp(names[run.mode], argv[2]) != 0)
		run.mode++;
	run.streams = strtol(argv[5], NULL, 10);
	run.count = strtoull(argv[6], NULL, 10);
	if (run.mode == MODES || run.streams < 1 ||
	    run.count > REQUEST_MAX_EVENTS)
		return 0;
	return strtol(argv[3], NULL, 10);
}

int
main(int argc, char **argv)
{
	static uint8_t
	    buf[REQUEST_BYTES + REQUEST_MAX_EVENTS * REQUEST_EVENT_BYTES];
	const long n = argc == 7 ? parse_arguments(argv) : 0;
	const int epoll = epoll_create1(0);
	struct connection *all;
	int64_t began_us;
	long i;

	if (n < 1)
		errx(2, "usage: tephra PORT MODE CONNECTIONS SECONDS STREAMS "
			"COUNT");
	if ((all = calloc((size_t)n, sizeof(*all))) == NULL)
		abort();
	run.request = (struct request){.buf = buf, .size = sizeof(buf)};
	srandom((unsigned int)times_now_us());
	for (i = 0; i < n; i++)
		dial(&all[i], epoll, argv[1]);
	began_us = times_now_us();
	run.end_us = began_us + (int64_t)(1e6 * strtod(argv[4], NULL));
	for (i = 0; i < n; i++)
		begin_call(&all[i]);
	await_responses(epoll);
	printf("{\"calls\": %lu, \"events\": %lu, \"seconds\": %.6f}\n",
	    run.calls, run.events, (double)(times_now_us() - began_us) / 1e6);
	free(all);
	return 0;
}
