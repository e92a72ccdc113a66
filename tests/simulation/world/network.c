#include "config.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

#define MAX_SOCKETS  256
#define SYN_TIMEOUT  (1 * SECONDS)
#define USER_TIMEOUT (2 * SECONDS) /* as transport.c sets it */

struct packet {
	struct packet *next;
	int64_t arrival;
	size_t n, nread;
	char bytes[];
};

struct endpoint {
	const struct machine *machine; /* NULL: it is closed */
	struct endpoint *peer;         /* NULL: what it sends is lost */
	bool awaits_accept;
	struct packet *first, *last; /* on their way here */
	int64_t ends_at;             /* what would arrive later is lost */
	struct wait_queue readers;
};

static struct endpoint endpoints[MAX_MACHINES + 1][MAX_SOCKETS];
static size_t nendpoints[MAX_MACHINES + 1]; /* that were ever used */

/* These are indexed by address. */
static struct endpoint *listeners[MAX_MACHINES + 1];
static bool has_vanished[MAX_MACHINES + 1];
static struct network_link links[MAX_MACHINES + 1][MAX_MACHINES + 1];

struct network_link *
network_link(int from, int to)
{
	return &links[from][to];
}

static struct endpoint *
endpoint_of(int fd)
{
	return &endpoints[this_machine()->number][fd - NETWORK_FIRST_FD];
}

static int
fd_of(const struct endpoint *e)
{
	return NETWORK_FIRST_FD + (int)(e - endpoints[e->machine->number]);
}

static struct endpoint *
end_of(const struct machine *m)
{
	return endpoints[m->number] + nendpoints[m->number];
}

static struct endpoint *
open_endpoint(const struct machine *m)
{
	struct endpoint *e = endpoints[m->number];

	while (e->machine != NULL)
		e++;
	if (e == end_of(m) && ++nendpoints[m->number] == MAX_SOCKETS)
		trace_fail("node %d has too many connections", m->number);
	*e = (struct endpoint){.machine = m, .ends_at = NEVER};
	return e;
}

static const struct network_link *
link_from(const struct endpoint *e)
{
	return &links[e->machine->address][e->peer->machine->address];
}

/* When what is sent now reaches the peer. */
static int64_t
arrival_from(const struct endpoint *e)
{
	const struct network_link *link = link_from(e);
	const int64_t delay = e->machine->network_delay +
			      (now < link->slow_until ? link->extra_delay : 0);
	const int64_t time =
	    MAX(now, link->cut_until) + random_between(delay / 2, delay);

	return e->peer->first == NULL ? time
				      : MAX(time, e->peer->last->arrival);
}

/* Ending connections. */

static void
end_at(struct endpoint *e, int64_t time)
{
	e->peer = NULL;
	e->ends_at = time;
	thread_wake_at(&e->readers, time);
}

/* Each side notices it at its own time. */
static void
disconnect(struct endpoint *e, int64_t here, int64_t there)
{
	end_at(e->peer, there);
	end_at(e, here);
}

static void
drop_packet(struct endpoint *e)
{
	struct packet *p = e->first;

	e->first = p->next;
	free(p);
}

static void
close_endpoint(struct endpoint *e)
{
	if (e->peer != NULL)
		disconnect(e, now, arrival_from(e));
	while (e->first != NULL)
		drop_packet(e);
	if (listeners[e->machine->address] == e)
		listeners[e->machine->address] = NULL;
	e->machine = NULL;
	e->awaits_accept = false;
}

void
network_close(int fd)
{
	close_endpoint(endpoint_of(fd));
}

void
network_close_all(const struct machine *m)
{
	for (struct endpoint *e = endpoints[m->number]; e < end_of(m); e++)
		if (e->machine != NULL)
			close_endpoint(e);
}

void
network_vanish(const struct machine *m)
{
	has_vanished[m->address] = random_one_in(2); /* or a router says so */
	for (struct endpoint *e = endpoints[m->number]; e < end_of(m); e++)
		if (e->peer != NULL)
			disconnect(
			    e, now, now + random_magnitude(MS, USER_TIMEOUT));
}

bool
network_reset(const struct machine *m)
{
	struct endpoint *chosen = NULL;
	size_t n = 0;

	for (struct endpoint *e = endpoints[m->number]; e < end_of(m); e++)
		if (e->peer != NULL && random_one_in(++n))
			chosen = e;
	if (chosen != NULL)
		disconnect(chosen, now, now + random_magnitude(100, 200 * MS));
	return chosen != NULL;
}

/* Making connections. */

static int
sim_socket(int family, int type, int protocol)
{
	return fd_of(open_endpoint(this_machine()));
}
REPLACE(socket, sim_socket);

static int
sim_setsockopt(int fd, int level, int name, const void *value, socklen_t n)
{
	return 0;
}
REPLACE(setsockopt, sim_setsockopt);

static int
sim_bind(int fd, const struct sockaddr_in *address, socklen_t n)
{
	return 0;
}
REPLACE_SYMBOL(bind, sim_bind);

static int
sim_listen(int fd, int backlog)
{
	const int address = this_machine()->address;

	assert(listeners[address] == NULL);
	listeners[address] = endpoint_of(fd);
	has_vanished[address] = false;
	return 0;
}
REPLACE(listen, sim_listen);

/* The handshake takes no time.  If it is lost, the caller's greeting is. */
static int
sim_connect(int fd, const struct sockaddr_in *address, socklen_t n)
{
	const int to = ntohl(address->sin_addr.s_addr) & 0xff;
	struct endpoint *e = endpoint_of(fd), *listener = listeners[to];

	if (listener == NULL) {
		e->ends_at = now + SYN_TIMEOUT;
		errno = ECONNREFUSED;
		return has_vanished[to] ? 0 : -1;
	}
	e->peer = open_endpoint(listener->machine);
	e->peer->peer = e;
	e->peer->awaits_accept = true;
	thread_wake_all(&listener->readers);
	return 0;
}
REPLACE_SYMBOL(connect, sim_connect);

static int
sim_accept(int fd, struct sockaddr_in *from, socklen_t *n, int flags)
{
	const struct machine *m = this_machine();

	for (;;) {
		for (struct endpoint *e = endpoints[m->number]; e < end_of(m);
		     e++)
			if (e->awaits_accept) {
				e->awaits_accept = false;
				return fd_of(e);
			}
		thread_wait(&endpoint_of(fd)->readers, NEVER);
	}
}
REPLACE_SYMBOL(accept4, sim_accept);

/* Sending and receiving. */

static ssize_t
sim_send(int fd, const void *bytes, size_t n, int flags)
{
	struct endpoint *e = endpoint_of(fd), *to;
	struct packet *p;

	if (now >= e->ends_at) {
		errno = EPIPE;
		return -1;
	}
	if (e->peer != NULL && link_from(e)->cut_until > now + USER_TIMEOUT)
		disconnect(e, now + USER_TIMEOUT, link_from(e)->cut_until);
	if ((to = e->peer) == NULL)
		return (ssize_t)n;
	p = xmalloc(sizeof(*p) + n);
	*p = (struct packet){.arrival = arrival_from(e), .n = n};
	memcpy(p->bytes, bytes, n);
	*(to->first == NULL ? &to->first : &to->last->next) = p;
	to->last = p;
	thread_wake_at(&to->readers, p->arrival);
	return (ssize_t)n;
}
REPLACE(send, sim_send);

static ssize_t
sim_recv(int fd, void *out, size_t n, int flags)
{
	struct endpoint *e = endpoint_of(fd);
	struct packet *p = e->first;

	if (p == NULL || p->arrival > MIN(now, e->ends_at)) {
		errno = EAGAIN;
		return now >= e->ends_at ? 0 : -1;
	}
	n = MIN(n, p->n - p->nread);
	memcpy(out, p->bytes + p->nread, n);
	if ((p->nread += n) == p->n)
		drop_packet(e);
	return (ssize_t)n;
}
REPLACE(recv, sim_recv);
REPLACE_SYMBOL(__recv_chk, sim_recv);

static int64_t
readable_at(const struct endpoint *e)
{
	return e->first == NULL ? e->ends_at
				: MIN(e->first->arrival, e->ends_at);
}

static int
sim_poll(struct pollfd *p, nfds_t n, int ms)
{
	struct endpoint *e = endpoint_of(p->fd);

	assert(n == 1 && p->events == POLLIN && ms >= 0);
	if (ms > 0 && now < readable_at(e))
		thread_wait(&e->readers, MIN(now + ms * MS, readable_at(e)));
	p->revents = now >= readable_at(e) ? POLLIN : 0;
	return p->revents != 0;
}
REPLACE(poll, sim_poll);
REPLACE_SYMBOL(__poll_chk, sim_poll);
