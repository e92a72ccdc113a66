#include "config.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sysexits.h>

#include "gateway/gateway.h"
#include "gateway/listen_socket.h"
#include "gateway/listener.h"
#include "gateway/protocol_detection.h"
#include "gateway/tcp/session.h"
#include "gateway/tls/context.h"
#include "gateway/tls/handshake.h"
#include "gateway/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/net/unix_socket.h"

#define KEEPALIVE_S 60

/* Request ids are also transaction ids, which JavaScript must hold exactly. */
#define FIRST_TCP_ID_BITS 52

#define STOP_MS  3000 /* for calls under way when the gateway stops */
#define DRAIN_MS 1000 /* for clients to be told that they were ended */

static void
free_handle(uv_handle_t *h)
{
	transport_free(h);
}

static bool
has_space(const struct gateway *g)
{
	uint64_t n = g->metrics.connections + g->metrics.proxies;

	return n < g->options->max_connections && gateway_has_files(g);
}

/* The one that keeps a connection waiting. */
static enum limit
reached_limit(const struct gateway *g)
{
	if (!gateway_has_files(g))
		return LIMIT_FILES;
	return has_space(g) ? LIMIT_HANDSHAKES : LIMIT_CONNECTIONS;
}

static bool
uses_tls(const struct gateway *g, const struct port *port)
{
	return g->tls != NULL && !port->is_plain;
}

static bool
may_accept(const struct gateway *g, const uv_tcp_t *listener)
{
	return has_space(g) &&
	       (!uses_tls(g, &g->options->ports[listener - g->listeners]) ||
		   g->metrics.tls.handshakes < g->options->max_handshakes);
}

static void
begin_plain(struct gateway *g, uv_tcp_t *tcp, const struct port *port)
{
	struct connection_ends ends = connection_ends_of(tcp, port);

	if (port->is_tcp)
		tcp_session_begin(g, tcp, &ends, slice("", 0));
	else
		protocol_detection_begin(g, tcp, &ends, slice("", 0));
}

/* Accept a listener's pending connection, if any; the listener then resumes. */
static void
accept_connection(struct gateway *g, uv_tcp_t *listener)
{
	const struct port *port = &g->options->ports[listener - g->listeners];
	uv_tcp_t *tcp = transport_new(&g->loop);

	if (uv_accept((uv_stream_t *)listener, (uv_stream_t *)tcp) != 0) {
		uv_close((uv_handle_t *)tcp, free_handle);
		return;
	}
	uv_tcp_nodelay(tcp, 1);
	uv_tcp_keepalive(tcp, 1, KEEPALIVE_S);
	if (uses_tls(g, port))
		tls_handshake_begin(g, tcp, port);
	else
		begin_plain(g, tcp, port);
}

static void
resume_accepting(uv_prepare_t *full)
{
	struct gateway *g = full->loop->data;
	bool is_full = false;
	size_t i;

	for (i = 0; i < g->options->nports; i++) {
		if (may_accept(g, &g->listeners[i]))
			accept_connection(g, &g->listeners[i]);
		is_full = is_full || !may_accept(g, &g->listeners[i]);
	}
	if (!is_full)
		uv_prepare_stop(full);
}

/*
 * libuv listens no further until a connection that it has reported is accepted:
 * those that come meanwhile wait in the system's backlog.
 */
static void
on_connection(uv_stream_t *listener, int status)
{
	struct gateway *g = listener->data;

	if (status != 0)
		return;
	if (may_accept(g, (uv_tcp_t *)listener)) {
		accept_connection(g, (uv_tcp_t *)listener);
	} else if (!uv_is_active((uv_handle_t *)&g->full)) {
		gateway_record_limit(g, reached_limit(g));
		uv_prepare_start(&g->full, resume_accepting);
	}
}

static void
stop_connections(struct gateway *g, int64_t elapsed_ms)
{
	struct connection *c, *next;

	for (c = TAILQ_FIRST(&g->connections); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		c->ops->stop(c->owner, elapsed_ms);
	}
}

static void
on_stop_timer(uv_timer_t *stop)
{
	struct gateway *g = stop->loop->data;

	stop_connections(g, (int64_t)uv_now(stop->loop) - g->stopping_ms);
}

/* The loop ends with the last connection. */
static void
on_signal(uv_signal_t *signal, int number)
{
	struct gateway *g = signal->loop->data;
	size_t i;

	(void)number;
	if (uv_is_active((uv_handle_t *)&g->stop))
		return;
	log_info("stop", "calls=%" PRIu64, g->metrics.calls);
	uv_prepare_stop(&g->full);
	for (i = 0; i < g->options->nports; i++)
		uv_close((uv_handle_t *)&g->listeners[i], NULL);
	stop_connections(g, 0);
	g->stopping_ms = (int64_t)uv_now(signal->loop);
	uv_timer_start(&g->stop, on_stop_timer, STOP_MS, DRAIN_MS);
}

static void
on_hangup(uv_signal_t *signal, int number)
{
	struct gateway *g = signal->loop->data;

	(void)number;
	if (g->tls != NULL)
		tls_context_reload(g->tls);
	else
		log_info("tls", "there is no certificate to reload");
}

static void
on_reset(uv_signal_t *signal, int number)
{
	struct gateway *g = signal->loop->data;
	struct connection *c, *next;

	(void)number;
	for (c = TAILQ_FIRST(&g->connections); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		if (c->ops->reset != NULL)
			c->ops->reset(c->owner);
	}
}

static void
on_tick(uv_timer_t *tick)
{
	struct gateway *g = tick->loop->data;
	int64_t now = (int64_t)uv_now(tick->loop);
	struct connection *c, *next;

	g->ticked_ms += CONNECTION_TICK_MS;
	for (c = TAILQ_FIRST(&g->connections); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		if (g->ticked_ms % c->ops->check_ms == 0)
			c->ops->check(c->owner, now);
	}
	if (g->ticked_ms % 1000 != 0)
		return;
	worker_pool_check(&g->workers, now);
	log_burst_settle(&g->failures, clock_mono_ms());
	log_burst_settle(&g->limits, clock_mono_ms());
	log_burst_settle(&g->tls_failures, clock_mono_ms());
	if (g->tls != NULL)
		tls_context_check(g->tls);
}

/*
 * Each call takes a descriptor of its own.  And no core file is written:
 * passwords pass through here, and nghttp2 keeps headers for as long as a
 * connection lives.
 */
static void
set_process_limits(struct gateway *g)
{
	const struct rlimit none = {0, 0};
	struct rlimit max;

	setrlimit(RLIMIT_CORE, &none);
	if (getrlimit(RLIMIT_NOFILE, &max) == 0) {
		max.rlim_cur = max.rlim_max;
		setrlimit(RLIMIT_NOFILE, &max);
		g->max_files = max.rlim_max;
	}
}

/* These do not keep the loop alive. */
static void
start_in_background(struct gateway *g)
{
	uv_prepare_init(&g->loop, &g->full);
	uv_timer_init(&g->loop, &g->stop);
	uv_timer_init(&g->loop, &g->tick);
	uv_timer_start(
	    &g->tick, on_tick, CONNECTION_TICK_MS, CONNECTION_TICK_MS);
	uv_signal_init(&g->loop, &g->signals[0]);
	uv_signal_start(&g->signals[0], on_signal, SIGTERM);
	uv_signal_init(&g->loop, &g->signals[1]);
	uv_signal_start(&g->signals[1], on_signal, SIGINT);
	uv_signal_init(&g->loop, &g->signals[2]);
	uv_signal_start(&g->signals[2], on_hangup, SIGHUP);
	uv_signal_init(&g->loop, &g->signals[3]);
	uv_signal_start(&g->signals[3], on_reset, SIGUSR1);
	uv_unref((uv_handle_t *)&g->full);
	uv_unref((uv_handle_t *)&g->stop);
	uv_unref((uv_handle_t *)&g->tick);
	uv_unref((uv_handle_t *)&g->signals[0]);
	uv_unref((uv_handle_t *)&g->signals[1]);
	uv_unref((uv_handle_t *)&g->signals[2]);
	uv_unref((uv_handle_t *)&g->signals[3]);
}

static void
free_pipe(uv_handle_t *pipe)
{
	free(pipe);
}

/* The text fits into the socket's buffer. */
static void
send_metrics(uv_stream_t *listener, int status)
{
	const struct gateway *g = listener->loop->data;
	struct buf text = {0};
	uv_pipe_t *client;
	uv_buf_t whole;

	if (status != 0)
		return;
	client = xmalloc(sizeof(*client));
	uv_pipe_init(listener->loop, client, 0);
	metrics_print(&text, &g->metrics);
	whole = uv_buf_init(text.p, (unsigned int)text.n);
	if (uv_accept(listener, (uv_stream_t *)client) == 0 &&
	    !buf_failed(&text))
		uv_try_write((uv_stream_t *)client, &whole, 1);
	uv_close((uv_handle_t *)client, free_pipe);
	buf_fini(&text);
}

/*
 * Workers fetch the gateway's metrics, which are public, from the companions of
 * their sockets.  Of two gateways, the first gets the name.
 */
static uv_pipe_t *
open_metrics_sockets(struct gateway *g)
{
	uv_pipe_t *all = xcalloc(g->options->nworkers, sizeof(*all));
	char name[UNIX_SOCKET_MAX_PATH];
	size_t i;
	int fd;

	for (i = 0; i < g->options->nworkers; i++) {
		if (!unix_socket_companion(name, g->options->workers[i]) ||
		    (fd = unix_socket_listen(
			 unix_socket_abstract, name, SOCK_NONBLOCK)) < 0)
			continue;
		uv_pipe_init(&g->loop, &all[i], 0);
		uv_pipe_open(&all[i], fd);
		uv_listen((uv_stream_t *)&all[i], SOMAXCONN, send_metrics);
		uv_unref((uv_handle_t *)&all[i]);
	}
	return all;
}

static struct gateway *
make_gateway(const struct options *o)
{
	struct gateway *g = xcalloc(1, sizeof(*g));

	g->options = o;
	g->max_unread = (uint64_t)o->max_unread_mib << 20;
	g->failures = (struct log_burst){.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "call",
	    .what = "failed calls",
	    .period_ms = 10000,
	    .most = 20};
	g->limits = (struct log_burst){.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "limit",
	    .what = "limits reached",
	    .period_ms = 10000,
	    .most = 5};
	g->tls_failures = (struct log_burst){.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "tls",
	    .what = "failed handshakes and ignored certificates",
	    .period_ms = 60000,
	    .most = 10};
	TAILQ_INIT(&g->connections);
	TAILQ_INIT(&g->reservations.queue);
	getrandom(&g->first_id, sizeof(g->first_id), 0);
	getrandom(&g->last_tcp_id, sizeof(g->last_tcp_id), 0);
	g->last_tcp_id >>= 64 - FIRST_TCP_ID_BITS;
	g->listeners = xcalloc(o->nports, sizeof(*g->listeners));
	uv_loop_init(&g->loop);
	g->loop.data = g;
	output_queue_init(&g->outputs, &g->loop);
	worker_pool_init(&g->workers, &g->outputs, o->workers, o->nworkers);
	/* It is only used if there is a socket. */
	worker_pool_init(&g->web_server, &g->outputs,
	    (char *const *)(uintptr_t)&o->http_socket, 1);
	g->web_server.speaks_http = true;
	start_in_background(g);
	return g;
}

static void
close_handle(uv_handle_t *h, void *data)
{
	(void)data;
	if (!uv_is_closing(h))
		uv_close(h, NULL);
}

static void
free_gateway(struct gateway *g)
{
	sigset_t all;

	/* A second request to stop must not make this look like a crash. */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, NULL);
	worker_pool_close(&g->workers);
	uv_walk(&g->loop, close_handle, NULL);
	uv_run(&g->loop, UV_RUN_DEFAULT);
	uv_loop_close(&g->loop);
	worker_pool_fini(&g->workers);
	worker_pool_fini(&g->web_server);
	output_queue_fini(&g->outputs);
	tls_context_free(g->tls);
	buf_fini(&g->message);
	free(g->listeners);
	free(g->metrics_sockets);
	free(g);
}

int
listener_run(const struct options *o)
{
	struct gateway *g = make_gateway(o);
	bool listens;

	signal(SIGPIPE, SIG_IGN);
	set_process_limits(g);
	if (o->config != NULL &&
	    !tls_context_new(&g->tls, o->config, &g->metrics.tls)) {
		free_gateway(g);
		return EX_CONFIG;
	}
	if (o->is_dry_run) {
		free_gateway(g);
		return EX_OK;
	}
	listens = listen_socket_open_all(g, on_connection);
	if (listens) {
		g->metrics_sockets = open_metrics_sockets(g);
		log_info("start", "version=" PACKAGE_VERSION " workers=%zu",
		    o->nworkers);
		if (o->is_insecure)
			log_warn("start", "--insecure: anyone on this machine "
					  "has full access over gRPC and TCP");
		do
			uv_run(&g->loop, UV_RUN_DEFAULT);
		while (output_queue_write(&g->outputs));
	}
	free_gateway(g);
	return listens ? EX_OK : EX_UNAVAILABLE;
}
