/*
 * packages - appends by the TCP protocol, and heartbeats beside them.
 *
 *   packages PORT BUSY AT_ONCE RESTING STREAMS SECONDS
 *
 * Each of BUSY connections keeps AT_ONCE appends under way, each of one event
 * of 300 bytes to one of STREAMS streams.  These and RESTING others send a
 * heartbeat every 750 ms.  Prints what came of it as a JSON object; times are
 * in microseconds.  It fails when a connection ends, or a heartbeat has no
 * answer.
 */
#include "config.h"

#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <unistd.h>

#include "bench/clients/times.h"
#include "protocol/relay.h"

#define EVENT_BYTES   300
#define HEARTBEAT_US  750000
#define AFTERWARDS_US 30000000 /* for responses that are late */
#define HEAD          22       /* length, command, flags, correlation id */
#define MAX_AT_ONCE   1000

struct connection {
	int fd;
	int64_t heartbeat_us; /* when the next heartbeat is due */
	unsigned char in[4096];
	size_t nin;
};

static struct {
	long busy, at_once, all, streams;
	struct connection *connections;
	unsigned char out[MAX_AT_ONCE * 512], *at;
	uint64_t id[2];
	bool is_over;
	unsigned long appends, failed, in_flight;
	struct times waits, heartbeats;
} self;

static void
put(const void *p, size_t n)
{
	memcpy(self.at, p, n);
	self.at += n;
}

/* A field of protobuf whose length takes two bytes, whatever it is. */
static void
put_field(unsigned int tag, size_t n)
{
	*self.at++ = (unsigned char)(tag << 3 | 2);
	*self.at++ = (unsigned char)(n | 0x80);
	*self.at++ = (unsigned char)(n >> 7);
}

/* The correlation id is the time, which comes back with the response. */
static void
put_head(unsigned int command, size_t payload)
{
	uint32_t n = htole32((uint32_t)(HEAD - 4 + payload));
	int64_t id[2] = {times_now_us(), 0};

	put(&n, sizeof(n));
	*self.at++ = (unsigned char)command;
	*self.at++ = 0;
	put(id, sizeof(id));
	self.in_flight++;
}

static void
put_append(void)
{
	static const char any[] =
	    "\x10\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01",
			  json[] = "\x12\x06tested\x18\x01";
	const size_t event = 3 + 16 + sizeof(json) - 1 + 3 + EVENT_BYTES;
	char name[32], data[EVENT_BYTES + 1];
	size_t n = (size_t)snprintf(
	    name, sizeof(name), "load-%ld", 1 + random() % self.streams);

	snprintf(data, sizeof(data), "{\"p\":\"%0*d\"}", EVENT_BYTES - 8, 0);
	self.id[0] = self.id[0] * 6364136223846793005U + 1; /* never the same */
	put_head(TCP_APPEND, 3 + n + sizeof(any) - 1 + 3 + event);
	put_field(1, n);
	put(name, n);
	put(any, sizeof(any) - 1);
	put_field(3, event);
	put_field(1, sizeof(self.id));
	put(self.id, sizeof(self.id));
	put(json, sizeof(json) - 1);
	put_field(5, EVENT_BYTES);
	put(data, EVENT_BYTES);
}

static void
send_all(const struct connection *c)
{
	ssize_t n = self.at - self.out;

	if (n > 0 && write(c->fd, self.out, (size_t)n) != n)
		err(1, "write");
	self.at = self.out;
}

static void
handle_reply(const unsigned char *p, size_t n)
{
	int64_t sent;

	if (p[4] == TCP_HEARTBEAT)
		return;
	memcpy(&sent, p + 6, sizeof(sent));
	self.in_flight--;
	if (p[4] == TCP_HEARTBEAT_REPLY) {
		times_record(&self.heartbeats, times_now_us() - sent);
		return;
	}
	times_record(&self.waits, times_now_us() - sent);
	if (p[4] != TCP_APPEND + 1 || n < HEAD + 2 || p[HEAD + 1] != 0)
		self.failed++;
	else if (!self.is_over)
		self.appends++;
	if (!self.is_over)
		put_append();
}

static void
receive(struct connection *c)
{
	ssize_t got = read(c->fd, c->in + c->nin, sizeof(c->in) - c->nin);
	size_t at = 0;
	uint32_t n;

	if (got <= 0)
		errx(1, "a connection has ended");
	for (c->nin += (size_t)got; c->nin - at >= sizeof(n); at += 4 + n) {
		memcpy(&n, c->in + at, sizeof(n));
		if ((n = le32toh(n)) > c->nin - at - 4)
			break;
		handle_reply(c->in + at, 4 + n);
	}
	memmove(c->in, c->in + at, c->nin -= at);
	send_all(c);
}

static void
connect_all(int epoll, uint16_t port)
{
	struct sockaddr_in a = {.sin_family = AF_INET,
	    .sin_port = htons(port),
	    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct connection *c = self.connections;
	int on = 1;

	for (; c < self.connections + self.all; c++) {
		c->fd = socket(AF_INET, SOCK_STREAM, 0);
		if (connect(c->fd, (struct sockaddr *)&a, sizeof(a)) != 0)
			err(1, "connect");
		setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
		epoll_ctl(epoll, EPOLL_CTL_ADD, c->fd,
		    &(struct epoll_event){EPOLLIN, {.ptr = c}});
		c->heartbeat_us = times_now_us() + random() % HEARTBEAT_US;
	}
}

static void
send_heartbeats(int64_t now)
{
	struct connection *c = self.connections;

	for (; c < self.connections + self.all; c++)
		if (now >= c->heartbeat_us) {
			c->heartbeat_us = now + HEARTBEAT_US;
			put_head(TCP_HEARTBEAT, 0);
			send_all(c);
		}
}

static void
run_until(int epoll, int64_t end)
{
	struct epoll_event ready[256];
	int64_t now;
	int n;

	while (!(self.is_over = (now = times_now_us()) >= end) ||
	       self.in_flight > 0) {
		if (now > end + AFTERWARDS_US)
			errx(1, "%lu have no answer", self.in_flight);
		if (!self.is_over)
			send_heartbeats(now);
		for (n = epoll_wait(epoll, ready, 256, 10); n > 0; n--)
			receive(ready[n - 1].data.ptr);
	}
}

int
main(int argc, char **argv)
{
	int epoll = epoll_create1(0);
	struct rlimit files;
	double seconds;
	long i;

	if (argc != 7 || strtol(argv[3], NULL, 10) > MAX_AT_ONCE)
		errx(2, "usage: PORT BUSY AT_ONCE RESTING STREAMS SECONDS");
	self.busy = strtol(argv[2], NULL, 10);
	self.at_once = strtol(argv[3], NULL, 10);
	self.all = self.busy + strtol(argv[4], NULL, 10);
	self.streams = strtol(argv[5], NULL, 10);
	seconds = strtod(argv[6], NULL);
	self.at = self.out;
	self.connections = calloc((size_t)self.all, sizeof(*self.connections));
	if (self.connections == NULL || getrlimit(RLIMIT_NOFILE, &files) != 0 ||
	    getrandom(self.id, sizeof(self.id), 0) < 0)
		err(1, "starting");
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	connect_all(epoll, (uint16_t)strtol(argv[1], NULL, 10));
	for (i = 0; i < self.busy * self.at_once; i++) {
		put_append();
		send_all(&self.connections[i % self.busy]);
	}
	run_until(epoll, times_now_us() + (int64_t)(seconds * 1e6));
	printf("{\"appends\": %lu, \"failed\": %lu, \"seconds\": %f",
	    self.appends, self.failed, seconds);
	times_print("waits", &self.waits);
	times_print("heartbeats", &self.heartbeats);
	puts("}");
	return 0;
}
