#include "config.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sysexits.h>

#include "gateway/protocol_detection.h"
#include "gateway/fastcgi.h"
#include "gateway/gateway.h"
#include "gateway/http1_proxy.h"
#include "gateway/http2/session.h"
#include "gateway/tcp/session.h"
#include "store/base/alloc.h"
#include "store/base/clock.h"

#define BACKLOG     4096
#define KEEPALIVE_S 60
#define OTHER_FILES \
	128 /* listeners, idle connections to workers and the like */

/* A connection that holds more of all room gets none of its last half. */
#define MODEST_SHARE 16 /* the 16th part */

/* Tickets are ids of transactions, too, which JavaScript must hold exactly. */
#define FIRST_TICKET_BITS 52

#define STOP_MS      3000 /* for calls under way when the gateway stops */
#define LAST_WORD_MS 1000 /* for clients to be told that they were ended */
/*
 * For connections that were handed on: lighttpd, which stops at the same time,
 * gives those that it has 5 s.
 */
#define STOP_PROXIES_MS 6000

void
gateway_give_room(uv_handle_t *h, size_t n, uv_buf_t *b)
{
	struct gateway *g = h->loop->data;

	(void)n;
	*b = uv_buf_init(g->room, sizeof(g->room));
}

struct endpoint
gateway_client(const uv_tcp_t *tcp)
{
	struct sockaddr_storage s = {0};
	int n = sizeof(s);

	uv_tcp_getpeername(tcp, (struct sockaddr *)&s, &n);
	return endpoint_of(&s);
}

struct endpoint
gateway_server(const uv_tcp_t *tcp)
{
	struct sockaddr_storage s = {0};
	int n = sizeof(s);

	uv_tcp_getsockname(tcp, (struct sockaddr *)&s, &n);
	return endpoint_of(&s);
}

void
gateway_add_parameters(struct buf *b, const uv_tcp_t *tcp)
{
	struct endpoint client = gateway_client(tcp);
	char address[ADDRESS_TEXT_SIZE], port[BUF_INT_SIZE];
	const struct {
		const char *name;
		struct slice value;
	} pairs[] = {
	    {"REMOTE_PORT", slice(port, buf_print_int(port, client.port))},
	    {"SERVER_PROTOCOL", slice_str("HTTP/2.0")},
	    {"SERVER_SOFTWARE", slice_str("rill-gateway")},
	    {"GATEWAY_INTERFACE", slice_str("CGI/1.1")},
	};
	size_t i;

	address_print(address, &client.address);
	fastcgi_add_pair(b, slice_str("REMOTE_ADDR"), slice_str(address));
	for (i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
		fastcgi_add_pair(b, slice_str(pairs[i].name), pairs[i].value);
}

static void
free_handle(uv_handle_t *h)
{
	free(h);
}

/*
 * Each connection takes a descriptor for itself, and one for the web server or
 * its first call.
 */
static bool
has_room(const struct gateway *g)
{
	uint64_t n = g->metrics.connections + g->metrics.proxies;

	return n < g->options->max_connections &&
	       2 * n + g->metrics.calls + OTHER_FILES < g->max_files;
}

/* The next that waits at a listener, if one does; the listener then goes on. */
static void
take_connection(struct gateway *g, uv_tcp_t *listener)
{
	uv_tcp_t *tcp = xcalloc(1, sizeof(*tcp));

	uv_tcp_init(&g->loop, tcp);
	if (uv_accept((uv_stream_t *)listener, (uv_stream_t *)tcp) != 0) {
		uv_close((uv_handle_t *)tcp, free_handle);
		return;
	}
	uv_tcp_nodelay(tcp, 1);
	uv_tcp_keepalive(tcp, 1, KEEPALIVE_S);
	if (g->options->ports[listener - g->listeners].is_tcp)
		tcp_session_begin(g, tcp);
	else
		door_open(g, tcp);
}

static void
go_on_if_there_is_room(uv_prepare_t *full)
{
	struct gateway *g = full->loop->data;
	size_t i;

	for (i = 0; i < g->options->nports && has_room(g); i++)
		take_connection(g, &g->listeners[i]);
	if (has_room(g))
		uv_prepare_stop(full);
}

/*
 * libuv listens no further until a connection that it has told of is taken:
 * those that come meanwhile wait in the system's backlog.
 */
static void
on_connection(uv_stream_t *listener, int status)
{
	struct gateway *g = listener->data;

	if (status != 0)
		return;
	if (has_room(g)) {
		take_connection(g, (uv_tcp_t *)listener);
	} else if (!uv_is_active((uv_handle_t *)&g->full)) {
		gateway_note_limit(g, LIMIT_CONNECTIONS);
		uv_prepare_start(&g->full, go_on_if_there_is_room);
	}
}

/* False: it cannot, and the gateway cannot do without. */
static bool
listen_at(struct gateway *g, uv_tcp_t *listener, const struct port *port)
{
	struct sockaddr_storage s = endpoint_socket_address(&port->at);
	const char *topic = port->is_tcp ? "tcp" : "listen";
	char where[ENDPOINT_TEXT_SIZE];
	int error;

	endpoint_print(where, &port->at);
	uv_tcp_init(&g->loop, listener);
	listener->data = g;
	error = uv_tcp_bind(listener, (struct sockaddr *)&s, 0);
	if (error == 0)
		error =
		    uv_listen((uv_stream_t *)listener, BACKLOG, on_connection);
	if (error == 0)
		log_info(topic, "address=%s", where);
	else if (port->is_optional)
		log_warn(topic,
		    "address=%s error=\"%s\"; the TCP protocol is disabled; "
		    "use --tcp to choose another address",
		    where, uv_strerror(error));
	else
		log_error(topic, "address=%s error=\"%s\"", where,
		    uv_strerror(error));
	return error == 0 || port->is_optional;
}

/*
 * Each second once calls have had their time; what clients then do not take is
 * lost.
 */
static void
on_stop_timer(uv_timer_t *stop)
{
	struct gateway *g = stop->loop->data;
	int64_t now = (int64_t)uv_now(stop->loop);
	struct http1_proxy *p;
	struct tcp_session *t;
	struct session *s;

	while ((t = LIST_FIRST(&g->tcp_sessions)) != NULL)
		tcp_session_close(t);
	for (p = LIST_FIRST(&g->proxies); p != NULL; p = LIST_NEXT(p, link))
		if (now - g->stopping_ms >= STOP_PROXIES_MS)
			http1_proxy_close(p);
	for (s = LIST_FIRST(&g->sessions); s != NULL; s = LIST_NEXT(s, link))
		if (g->has_ended_calls)
			session_close(s);
		else
			session_end_calls(s);
	g->has_ended_calls = true;
}

/* The loop ends with the last connection. */
static void
on_signal(uv_signal_t *signal, int number)
{
	struct gateway *g = signal->loop->data;
	struct tcp_session *t;
	struct session *s;
	struct door *d;
	size_t i;

	(void)number;
	if (uv_is_active((uv_handle_t *)&g->stop))
		return;
	log_info("stop", "calls=%" PRIu64, g->metrics.calls);
	uv_prepare_stop(&g->full);
	for (i = 0; i < g->options->nports; i++)
		uv_close((uv_handle_t *)&g->listeners[i], NULL);
	for (d = TAILQ_FIRST(&g->doors); d != NULL; d = TAILQ_NEXT(d, link))
		door_close(d);
	for (s = LIST_FIRST(&g->sessions); s != NULL; s = LIST_NEXT(s, link))
		session_take_leave(s);
	for (t = LIST_FIRST(&g->tcp_sessions); t != NULL;
	     t = LIST_NEXT(t, link))
		tcp_session_take_leave(t);
	g->stopping_ms = (int64_t)uv_now(signal->loop);
	uv_timer_start(&g->stop, on_stop_timer, STOP_MS, LAST_WORD_MS);
}

static void
on_moment(uv_timer_t *each_moment)
{
	struct gateway *g = each_moment->loop->data;
	int64_t now = (int64_t)uv_now(&g->loop);
	struct tcp_session *t;
	struct http1_proxy *p;

	for (p = LIST_FIRST(&g->proxies); p != NULL; p = LIST_NEXT(p, link))
		http1_proxy_check(p, now);
	for (t = LIST_FIRST(&g->tcp_sessions); t != NULL;
	     t = LIST_NEXT(t, link))
		tcp_session_check(t, now);
}

static void
on_second(uv_timer_t *each_second)
{
	struct gateway *g = each_second->loop->data;
	int64_t now = (int64_t)uv_now(each_second->loop);
	struct session *s;
	struct door *d, *next;

	for (d = TAILQ_FIRST(&g->doors); d != NULL; d = next) {
		next = TAILQ_NEXT(d, link);
		door_check(d, now);
	}
	for (s = LIST_FIRST(&g->sessions); s != NULL; s = LIST_NEXT(s, link))
		session_check(s, now);
	worker_pool_check(&g->workers, now);
	log_burst_settle(&g->failures, clock_mono_ms());
	log_burst_settle(&g->limits, clock_mono_ms());
}

void
gateway_note_limit(struct gateway *g, enum limit limit)
{
	g->metrics.refused[limit]++;
	if (log_burst_admit(&g->limits, clock_mono_ms()))
		log_warn("limit", "reached: %s", metrics_limit_name(limit));
}

bool
gateway_has_room(struct gateway *g, size_t held, size_t more)
{
	bool is_modest = held <= g->max_unread / MODEST_SHARE;
	size_t most = is_modest ? g->max_unread : g->max_unread / 2;

	if (g->metrics.unread_bytes + more <= most)
		return true;
	gateway_note_limit(g, LIMIT_BYTES);
	return false;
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
	struct rlimit most;

	setrlimit(RLIMIT_CORE, &none);
	if (getrlimit(RLIMIT_NOFILE, &most) == 0) {
		most.rlim_cur = most.rlim_max;
		setrlimit(RLIMIT_NOFILE, &most);
		g->max_files = most.rlim_max;
	}
}

/* The loop does not go on for these. */
static void
start_in_background(struct gateway *g)
{
	uv_prepare_init(&g->loop, &g->full);
	uv_timer_init(&g->loop, &g->stop);
	uv_timer_init(&g->loop, &g->each_second);
	uv_timer_start(&g->each_second, on_second, 1000, 1000);
	uv_timer_init(&g->loop, &g->each_moment);
	uv_timer_start(
	    &g->each_moment, on_moment, PROXY_CHECK_MS, PROXY_CHECK_MS);
	uv_signal_init(&g->loop, &g->signals[0]);
	uv_signal_start(&g->signals[0], on_signal, SIGTERM);
	uv_signal_init(&g->loop, &g->signals[1]);
	uv_signal_start(&g->signals[1], on_signal, SIGINT);
	uv_unref((uv_handle_t *)&g->full);
	uv_unref((uv_handle_t *)&g->stop);
	uv_unref((uv_handle_t *)&g->each_second);
	uv_unref((uv_handle_t *)&g->each_moment);
	uv_unref((uv_handle_t *)&g->signals[0]);
	uv_unref((uv_handle_t *)&g->signals[1]);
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
	TAILQ_INIT(&g->doors);
	getrandom(&g->first_id, sizeof(g->first_id), 0);
	getrandom(&g->last_ticket, sizeof(g->last_ticket), 0);
	g->last_ticket >>= 64 - FIRST_TICKET_BITS;
	g->listeners = xcalloc(o->nports, sizeof(*g->listeners));
	uv_loop_init(&g->loop);
	g->loop.data = g;
	output_queue_init(&g->outputs, &g->loop);
	worker_pool_init(&g->workers, g, o->workers, o->nworkers);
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

	/* Who asks again for what is done must not make it look like a death.
	 */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, NULL);
	worker_pool_close(&g->workers);
	uv_walk(&g->loop, close_handle, NULL);
	uv_run(&g->loop, UV_RUN_DEFAULT);
	uv_loop_close(&g->loop);
	worker_pool_fini(&g->workers);
	buf_fini(&g->message);
	free(g->listeners);
	free(g);
}

int
gateway_run(const struct options *o)
{
	struct gateway *g = make_gateway(o);
	bool listens = true;
	size_t i;

	signal(SIGPIPE, SIG_IGN);
	set_process_limits(g);
	for (i = 0; i < o->nports && listens; i++)
		listens = listen_at(g, &g->listeners[i], &o->ports[i]);
	if (listens) {
		log_info("start", "version=" PACKAGE_VERSION " workers=%zu",
		    o->nworkers);
		if (o->is_insecure)
			log_warn("start", "--insecure: anyone on this machine "
					  "has full access over gRPC and TCP");
		uv_run(&g->loop, UV_RUN_DEFAULT);
	}
	free_gateway(g);
	return listens ? EX_OK : EX_UNAVAILABLE;
}
