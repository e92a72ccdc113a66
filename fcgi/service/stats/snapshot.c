#include "config.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fcgi/server/fastcgi/front_trust.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/stats/snapshot.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/mutex.h"
#include "lib/net/unix_socket.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define GATEWAY_TIMEOUT_S 1
#define SERIES(name)      "\nrill_gateway_tcp_" name " "

#define SAMPLE_MS 1000

#define USUAL_HTTP_PORT 2113
#define USUAL_TCP_PORT  1113

/* This process's last sample, from which the next one's rates are found. */
static struct {
	struct mutex mutex;
	int64_t at_ms; /* 0: there is none */
	struct procfs_processes processes;
	struct procfs_machine machine;
	struct tally_sums sums;
	uint64_t tcp_received, tcp_sent, waits_ended;
	struct snapshot_sampled result;
} last = {.mutex.lock = PTHREAD_MUTEX_INITIALIZER};

/* Sums over processes go back when one of them ends. */
static double
rate_of(double now, double before, double span)
{
	return now > before && span > 0 ? (now - before) / span : 0;
}

static void
find_rates(const struct snapshot *s, int64_t now_ms)
{
	const struct procfs_machine *m = &s->machine, *old = &last.machine;
	const uint64_t *n = s->sums.counts, *old_n = last.sums.counts;
	double seconds = last.at_ms == 0 ? s->processes.age_s
					 : (double)(now_ms - last.at_ms) / 1000;
	struct snapshot_sampled *out = &last.result;

	out->cpu =
	    100 * rate_of(s->processes.cpu_s, last.processes.cpu_s, seconds);
	out->machine_cpu =
	    100 * rate_of((double)(m->cpu_ticks - m->idle_ticks),
		      (double)(old->cpu_ticks - old->idle_ticks),
		      (double)m->cpu_ticks - (double)old->cpu_ticks);
	out->seconds = seconds;
	out->tcp_received =
	    s->gateway.received - MIN(s->gateway.received, last.tcp_received);
	out->tcp_sent = s->gateway.sent - MIN(s->gateway.sent, last.tcp_sent);
	if (last.at_ms == 0)
		return; /* the tally is older than the processes */
	out->appends_per_s = rate_of(
	    (double)n[TALLY_APPENDS], (double)old_n[TALLY_APPENDS], seconds);
	out->waits_per_s = rate_of(
	    (double)s->living.waits_ended, (double)last.waits_ended, seconds);
	out->writer_busy =
	    100 * rate_of((double)n[TALLY_COMMIT_US],
		      (double)old_n[TALLY_COMMIT_US], seconds * 1e6);
	if (out->writer_busy > 100) /* each worker has a writer */
		out->writer_busy = 100;
}

/*
 * The gateway or a web server holds the connections, and a worker knows only
 * the advertised ports.  If nothing listens on one, it is taken to be mapped to
 * the usual port.
 */
static void
count_connections(const struct conf *c)
{
	enum { HTTP, USUAL_HTTP, TCP, SECURE_TCP, USUAL_TCP, PORTS };
	struct procfs_port p[PORTS] = {
	    [HTTP].number =
		(unsigned int)host_port_of_url(slice_str(c->url)).port,
	    [USUAL_HTTP].number = USUAL_HTTP_PORT,
	    [TCP].number = c->tcp_port,
	    [SECURE_TCP].number =
		c->secure_tcp_port == c->tcp_port ? 0 : c->secure_tcp_port,
	    [USUAL_TCP].number =
		c->tcp_port + c->secure_tcp_port > 0 ? USUAL_TCP_PORT : 0,
	};

	procfs_count_sockets(p, PORTS);
	last.result.http_connections =
	    p[p[HTTP].listeners > 0 ? HTTP : USUAL_HTTP].connections;
	last.result.tcp_connections =
	    p[TCP].listeners + p[SECURE_TCP].listeners > 0
		? p[TCP].connections + p[SECURE_TCP].connections
		: p[USUAL_TCP].connections;
}

static void
take_sample(struct snapshot *s, const struct conf *c)
{
	int64_t now_ms = clock_mono_ms();

	mutex_lock(&last.mutex);
	if (last.at_ms == 0 || now_ms - last.at_ms >= SAMPLE_MS) {
		find_rates(s, now_ms);
		count_connections(c);
		last.at_ms = now_ms;
		last.processes = s->processes;
		last.machine = s->machine;
		last.sums = s->sums;
		last.tcp_received = s->gateway.received;
		last.tcp_sent = s->gateway.sent;
		last.waits_ended = s->living.waits_ended;
	}
	s->sampled = last.result;
	mutex_unlock(&last.mutex);
}

static int
connect_gateway(int listen_fd)
{
	struct sockaddr_un own = {0};
	socklen_t size = sizeof(own) - 1;
	char name[UNIX_SOCKET_MAX_PATH];

	if (getsockname(listen_fd, (struct sockaddr *)&own, &size) != 0 ||
	    own.sun_family != AF_UNIX ||
	    !unix_socket_companion(name, own.sun_path))
		return -1;
	return unix_socket_connect(
	    unix_socket_abstract, name, GATEWAY_TIMEOUT_S);
}

static uint64_t
find_value(const char *text, const char *series)
{
	const char *at = strstr(text, series);

	return at != NULL ? strtoull(at + strlen(series), NULL, 10) : 0;
}

/* Any user could have taken the socket's name. */
static void
read_gateway(struct gateway_metrics *m, const struct server *server)
{
	const int fd = connect_gateway(server->listen_fd);
	ssize_t n = 0;

	if (fd >= 0 && front_trust_is_gateway(server->front_trust, fd))
		n = recv(fd, m->text, sizeof(m->text) - 1, MSG_WAITALL);
	if (fd >= 0)
		close(fd);
	m->text[n > 0 && m->text[n - 1] == '\n' ? n : 0] = '\0';
	m->received = find_value(m->text, SERIES("received_bytes_total"));
	m->sent = find_value(m->text, SERIES("sent_bytes_total"));
	m->unanswered = find_value(m->text, SERIES("pending_request_bytes"));
	m->unsent = find_value(m->text, SERIES("pending_response_bytes"));
}

void
snapshot_take(struct snapshot *s, struct server *server)
{
	struct store *st = server->store;
	size_t i;

	*s = (struct snapshot){.pid = getpid(), .started = server->started};
	tally_sum(store_tally(st), &s->sums);
	tally_look(store_tally(st), &s->living);
	role_look(store_role(st), &s->role);
	s->is_open = usage_read(st, server->conf->data, &s->usage) == ERR_OK &&
		     transaction_read_end(st, &s->end) == ERR_OK;
	for (i = 0; i < s->living.npids; i++)
		procfs_add_process(&s->processes, s->living.pids[i]);
	procfs_read_machine(&s->machine);
	read_gateway(&s->gateway, server);
	take_sample(s, server->conf);
}
