#include "config.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "store/bdb/sockets.h"

/* Two tries to connect, 1 s apart, then a wait of 2 s. */
#define SYN_RETRIES 1

#define SLEEP_NS 5000000

/* When a connection is silent for 2 s it is probed, and given up after 4 s. */
#define KEEP_IDLE_S  2
#define KEEP_EVERY_S 1
#define KEEP_TIMES   2

struct option {
	int level, name, value;
};

/* The library turns keepalive on, with the system's two hours. */
static const struct option options[] = {
    {IPPROTO_TCP, TCP_NODELAY, 1},
    {IPPROTO_TCP, TCP_SYNCNT, SYN_RETRIES},
    {IPPROTO_TCP, TCP_USER_TIMEOUT, SOCKETS_SILENT_MS},
    {IPPROTO_TCP, TCP_KEEPIDLE, KEEP_IDLE_S},
    {IPPROTO_TCP, TCP_KEEPINTVL, KEEP_EVERY_S},
    {IPPROTO_TCP, TCP_KEEPCNT, KEEP_TIMES},
};
#define OPTIONS (sizeof(options) / sizeof(options[0]))

static void
prepare_socket(int fd)
{
	/* A read that blocks is one of a greeting; see establish_connection()
	 * in the library's repmgr_method.c. */
	struct timeval patience = {SOCKETS_SILENT_MS / 1000, 0};
	int domain = 0, saved = errno;
	socklen_t n = sizeof(domain);
	size_t i;

	if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &n) == 0 &&
	    (domain == AF_INET || domain == AF_INET6)) {
		for (i = 0; i < OPTIONS; i++)
			setsockopt(fd, options[i].level, options[i].name,
			    &options[i].value, sizeof(options[i].value));
		setsockopt(
		    fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	}
	errno = saved;
}

int
connect(int fd, const struct sockaddr *address, socklen_t n)
{
	prepare_socket(fd);
	return (int)syscall(SYS_connect, fd, address, n);
}

int
listen(int fd, int backlog)
{
	prepare_socket(fd);
	return (int)syscall(SYS_listen, fd, backlog);
}

/*
 * With nothing to wait for it is the library's way to sleep, in loops that
 * look again afterwards (__os_yield).
 */
int
select(int n, fd_set *in, fd_set *out, fd_set *oob, struct timeval *t)
{
	struct timespec wait = {0, SLEEP_NS}, *until = NULL;

	if (t != NULL && (n > 0 || t->tv_sec == 0))
		wait = (struct timespec){t->tv_sec, t->tv_usec * 1000};
	if (t != NULL)
		until = &wait;
	return pselect(n, in, out, oob, until, NULL);
}

static _Thread_local struct {
	sockets_work_f *work;
	void *arg;
} next_wait;

void
sockets_use_next_wait(sockets_work_f *work, void *arg)
{
	next_wait.work = work;
	next_wait.arg = arg;
}

#ifdef SOCKETS_USES_WAITS
static int (*system_wait)(
    pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

static void
find_system_wait(void)
{
	*(void **)&system_wait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
}

int
pthread_cond_timedwait(
    pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *until)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	sockets_work_f *work = next_wait.work;

	if (work == NULL) {
		pthread_once(&once, find_system_wait);
		return system_wait(cond, mutex, until);
	}
	next_wait.work = NULL;
	pthread_mutex_unlock(mutex);
	work(next_wait.arg);
	return pthread_mutex_lock(mutex);
}
#endif

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

/* False: it is no socket that is connected to such a port. */
static bool
leads_to_port(int fd, uint16_t port, union address *a)
{
	socklen_t n = sizeof(*a);

	if (getpeername(fd, &a->any, &n) != 0)
		return false;
	if (a->any.sa_family == AF_INET)
		return ntohs(a->v4.sin_port) == port;
	return a->any.sa_family == AF_INET6 && ntohs(a->v6.sin6_port) == port;
}

static bool
is_among(const union address *a, const struct addrinfo *list)
{
	for (; list != NULL; list = list->ai_next)
		if (list->ai_addrlen <= sizeof(*a) &&
		    memcmp(list->ai_addr, a, list->ai_addrlen) == 0)
			return true;
	return false;
}

void
sockets_hang_up(uint16_t port, const char *host)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
			    .ai_flags = AI_NUMERICHOST},
			*list = NULL;
	union address a;
	char service[8];
	int fd;

	snprintf(service, sizeof(service), "%u", port);
	if (host != NULL && getaddrinfo(host, service, &hints, &list) != 0)
		list = NULL;
	/* Those with higher numbers are of no use to the library. */
	for (fd = 0; fd < FD_SETSIZE; fd++)
		if (leads_to_port(fd, port, &a) &&
		    (list == NULL || is_among(&a, list)))
			shutdown(fd, SHUT_RDWR);
	if (list != NULL)
		freeaddrinfo(list);
}

bool
sockets_were_left(uint16_t port)
{
	struct pollfd p = {.events = POLLRDHUP};
	union address a;

	for (p.fd = 0; p.fd < FD_SETSIZE; p.fd++)
		if (leads_to_port(p.fd, port, &a) && poll(&p, 1, 0) == 1)
			return true;
	return false;
}

int
sockets_step_aside(int fd)
{
	int high;

	if (fd < FD_SETSIZE - SOCKETS_FILES || fd >= FD_SETSIZE)
		return fd;
	high = fcntl(fd, F_DUPFD_CLOEXEC, FD_SETSIZE);
	/* Where nobody can have such a number, the library cannot either. */
	if (high < 0 && errno == EINVAL)
		return fd;
	close(fd);
	return high;
}

void
sockets_prepare(void)
{
}

static enum err
await_connection(int fd, int timeout_ms)
{
	struct pollfd ready = {.fd = fd, .events = POLLOUT};
	int error = 0;
	socklen_t n = sizeof(error);

	if (poll(&ready, 1, timeout_ms) != 1 ||
	    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &n) != 0)
		return ERR_UNAVAILABLE;
	if (error == ECONNREFUSED)
		return ERR_NO_EVENT;
	return error == 0 ? ERR_OK : ERR_UNAVAILABLE;
}

static enum err
probe_address(const struct addrinfo *ai, int timeout_ms)
{
	int fd = socket(
	    ai->ai_family, ai->ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	enum err e = ERR_UNAVAILABLE;

	if (fd < 0)
		return e;
	if (connect(fd, ai->ai_addr, ai->ai_addrlen) == 0)
		e = ERR_OK;
	else if (errno == ECONNREFUSED)
		e = ERR_NO_EVENT;
	else if (errno == EINPROGRESS)
		e = await_connection(fd, timeout_ms);
	close(fd);
	return e;
}

enum err
sockets_probe(const char *host, uint16_t port, int timeout_ms)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list;
	char service[8];
	enum err e;

	snprintf(service, sizeof(service), "%u", port);
	if (getaddrinfo(host, service, &hints, &list) != 0)
		return ERR_UNAVAILABLE;
	e = probe_address(list, timeout_ms);
	freeaddrinfo(list);
	return e;
}
