#include "config.h"

#include <stdlib.h>

#include "gateway/tcp/send.h"
#include "gateway/tcp/session.h"
#include "gateway/transport.h"
#include "lib/alloc.h"
#include "lib/net/fastcgi.h"
#include "protocol/relay.h"

/* Beyond these nothing is read: bytes of requests, and packages not taken. */
#define MAX_BACKLOG         ((size_t)4 << 20)
#define MAX_UNREAD_PACKAGES 50000
#define MAX_UNREAD          PACKAGE_MAX

/*
 * Clients give up when they have received nothing for 1.5 s after a heartbeat.
 * While theirs cannot be read, they are sent one after so long.
 */
#define QUIET_MS 500

#define ENDING_MS 2000 /* for a client to read the last words, and close */

#define MAX_NAME 200 /* bytes of a connection's name that are kept */

static const struct correlation nobody;

static int64_t
now_ms(const struct tcp_session *s)
{
	return (int64_t)uv_now(&s->gateway->loop);
}

static void
on_closed(uv_handle_t *tcp)
{
	struct tcp_session *s = tcp->data;

	output_buffer_fini(&s->output);
	buf_fini(&s->in);
	buf_fini(&s->parameters);
	buf_fini(&s->name);
	free(s);
	transport_free(tcp);
}

static void
close_session(void *owner)
{
	struct tcp_session *s = owner;

	if (uv_is_closing((uv_handle_t *)s->tcp))
		return;
	s->state = TCP_SESSION_ENDING;
	tcp_requests_fini(&s->requests);
	tcp_calls_release(s);
	tcp_calls_admit(s->gateway);
	s->gateway->metrics.request_bytes -= s->request_bytes;
	s->gateway->metrics.tcp_request_bytes -= s->request_bytes;
	s->gateway->metrics.response_bytes -= s->response_bytes;
	s->gateway->metrics.tcp_response_bytes -= s->response_bytes;
	TAILQ_REMOVE(&s->gateway->connections, &s->connection, link);
	s->gateway->metrics.connections--;
	s->gateway->metrics.tcp_connections--;
	uv_close((uv_handle_t *)s->tcp, on_closed);
}

/* Nothing more is sent, and further input is ignored. */
static void
begin_ending(struct tcp_session *s)
{
	tcp_requests_fini(&s->requests);
	s->state = TCP_SESSION_ENDING;
	s->ending_ms = now_ms(s);
	output_buffer_flush(&s->output);
}

static void
end_with(struct tcp_session *s, const struct correlation *id, struct slice why)
{
	tcp_send_bad_request(s, id, why);
	begin_ending(s);
}

/* Drop subscriptions, take no more requests, and end after the last one. */
static void
drain_session(struct tcp_session *s)
{
	if (s->state >= TCP_SESSION_LEAVING)
		return;
	s->state = TCP_SESSION_LEAVING;
	tcp_requests_unsubscribe_all(&s->requests);
	output_buffer_flush(&s->output);
}

/* The name becomes a header's value, in which a NUL cannot stand. */
static void
identify_client(struct tcp_session *s, const struct package *p)
{
	Pb__TcpClientVersion *v = package_unpack_field(
	    &pb__tcp_client_version__descriptor, p->payload);
	Pb__TcpClientName *m =
	    package_unpack_field(&pb__tcp_client_name__descriptor, p->payload);
	struct slice name =
	    m == NULL ? slice("", 0) : slice(m->name.data, m->name.len);

	s->is_narrow = v == NULL || v->version == 0;
	if (name.n > MAX_NAME)
		name.n = MAX_NAME;
	buf_reset(&s->name);
	buf_add_slice(&s->name, slice_take(&name, '\0'));
	pb__tcp_client_version__free_unpacked(v, NULL);
	pb__tcp_client_name__free_unpacked(m, NULL);
	tcp_send(s, TCP_IDENTIFIED, &p->id, slice("", 0));
}

static void
handle_package(struct tcp_session *s, const struct package *p)
{
	switch (p->command) {
	case TCP_HEARTBEAT:
		tcp_send(s, TCP_HEARTBEAT_REPLY, &p->id, slice("", 0));
		break;
	case TCP_HEARTBEAT_REPLY:
		break;
	case TCP_PING:
		tcp_send(s, TCP_PONG, &p->id, p->payload);
		break;
	case TCP_IDENTIFY:
		identify_client(s, p);
		break;
	default:
		/* A client retries on its next connection what is left here. */
		if (s->state == TCP_SESSION_OPEN)
			tcp_requests_handle(&s->requests, p);
	}
}

/* TLS would pass for the beginning of a long package, and both would wait. */
static void
check_first_bytes(struct tcp_session *s, struct slice *rest)
{
	enum proxy_found found = connection_parse_header(&s->ends, rest);

	if (found == PROXY_MALFORMED)
		end_with(s, &nobody,
		    slice_str("The connection must begin with a valid header "
			      "of the PROXY protocol."));
	if (found == PROXY_MALFORMED || found == PROXY_PART || rest->n < 4)
		return;
	s->state = TCP_SESSION_OPEN;
	connection_add_parameters(&s->parameters, &s->ends);
	if (slice_starts(*rest, "PROX") || slice_starts(*rest, "\r\n\r\n"))
		end_with(s, &nobody,
		    slice_str("This port takes no PROXY header from this "
			      "address: see proxy= in rill-gateway(8)."));
	if (slice_starts(*rest, "\x16\x03\x01") ||
	    slice_starts(*rest, "\x16\x03\x03"))
		end_with(s, &nobody,
		    slice_str("The client uses TLS, but this port does not: "
			      "connect with UseSslConnection=false, or give "
			      "the node a certificate."));
}

/* Returns what is left of the bytes: a part of a package. */
static struct slice
handle_packages(struct tcp_session *s, struct slice rest)
{
	enum package_found found = PACKAGE_WHOLE;
	struct package p;

	if (s->state == TCP_SESSION_NEW)
		check_first_bytes(s, &rest);
	while (s->state != TCP_SESSION_NEW && s->state != TCP_SESSION_ENDING &&
	       (found = package_parse(&p, &rest)) == PACKAGE_WHOLE)
		handle_package(s, &p);
	if (found == PACKAGE_BROKEN)
		end_with(s, &p.id, p.payload);
	return s->state == TCP_SESSION_ENDING ? slice("", 0) : rest;
}

/* Most packages come whole, and are read where they are. */
static void
handle_bytes(struct tcp_session *s, struct slice bytes)
{
	struct slice rest;

	if (s->in.n > 0) {
		buf_add_slice(&s->in, bytes);
		bytes = buf_slice(&s->in);
	}
	rest = handle_packages(s, bytes);
	s->part_ms = now_ms(s);
	package_keep_rest(&s->in, rest);
}

/* The client sends nothing more, but may still read. */
static void
handle_end(struct tcp_session *s)
{
	s->has_eof = true;
	s->is_reading = false;
	if (s->in.n > 0 && s->state != TCP_SESSION_ENDING)
		end_with(s, &nobody,
		    slice_str(
			"The connection ended in the middle of a package."));
	drain_session(s);
	if (s->is_shut)
		close_session(s);
}

static void on_read(uv_stream_t *, ssize_t, const uv_buf_t *);

static void
update_reading(struct tcp_session *s)
{
	bool reads = s->state == TCP_SESSION_ENDING ||
		     (s->requests.backlog <= MAX_BACKLOG &&
			 s->unread < MAX_UNREAD_PACKAGES &&
			 output_buffer_left(&s->output) < MAX_UNREAD);

	if (s->has_eof || reads == s->is_reading)
		return;
	s->is_reading = reads;
	s->part_ms = now_ms(s);
	if (reads)
		transport_read_start((uv_stream_t *)s->tcp, on_read);
	else
		uv_read_stop((uv_stream_t *)s->tcp);
}

static void
handle_input(struct tcp_session *s, struct slice bytes)
{
	keep_alive_reset(&s->keep_alive, now_ms(s));
	handle_bytes(s, bytes);
	tcp_requests_resume(&s->requests);
	/* Not with BadRequest, after which a client never comes back. */
	if (buf_failed(&s->in) || s->requests.is_broken || !tcp_has_space(s))
		close_session(s);
	else
		update_reading(s);
}

static void
on_read(uv_stream_t *tcp, ssize_t n, const uv_buf_t *b)
{
	struct tcp_session *s = tcp->data;

	if (n > 0)
		s->gateway->metrics.tcp_received += (uint64_t)n;
	if (n == UV_EOF)
		handle_end(s);
	else if (n < 0)
		close_session(s);
	else if (n > 0)
		handle_input(s, slice(b->base, (size_t)n));
}

/*
 * The client closes the connection; to do so first would lose what it has not
 * read yet, if it has sent something meanwhile.
 */
static void
shut_connection(struct tcp_session *s)
{
	s->is_shut = true;
	if (transport_shutdown(&s->end, (uv_stream_t *)s->tcp,
		transport_ignore_shutdown) != 0 ||
	    s->has_eof)
		close_session(s);
}

/* Before anything is written, and again when all has been. */
static void
resume_session(void *owner)
{
	struct tcp_session *s = owner;

	tcp_requests_resume(&s->requests);
	tcp_calls_admit(s->gateway);
	if (s->state == TCP_SESSION_LEAVING && s->requests.backlog == 0)
		begin_ending(s);
	update_reading(s);
	tcp_count_unread(s);
	if (s->state == TCP_SESSION_ENDING && s->output.out.n == 0 &&
	    !s->is_shut)
		shut_connection(s);
}

/* That a heartbeat was written is no sign of life. */
static void
on_written(void *owner)
{
	struct tcp_session *s = owner;

	s->unread = s->forwarded = 0;
	tcp_calls_release(s);
	if (!s->is_reading)
		s->keep_alive.alive_ms = now_ms(s);
}

static const struct output_events output_events = {
    .fill = resume_session, .written = on_written, .broken = close_session};

/* False: the client has been silent for too long. */
static bool
send_ping(struct tcp_session *s, int64_t now)
{
	const struct keep_alive_limits *limits =
	    &s->gateway->options->heartbeat;
	enum keep_alive_action action =
	    keep_alive_check(&s->keep_alive, limits, now);
	bool is_unheard = !s->is_reading || s->in.n > 0;

	if (action == KEEP_ALIVE_CLOSE) {
		gateway_record_limit(s->gateway, LIMIT_SILENCE);
		return false;
	}
	/* Proxies close idle connections, even while a reply is awaited. */
	if (action == KEEP_ALIVE_PING ||
	    now - s->sent_ms >= (is_unheard ? QUIET_MS : limits->interval_ms))
		tcp_send(s, TCP_HEARTBEAT, &nobody, slice("", 0));
	return true;
}

/* Whether others have waited too long for memory that this client holds. */
static bool
keeps_others_waiting(struct tcp_session *s, int64_t now)
{
	size_t unwritten =
	    uv_stream_get_write_queue_size((uv_stream_t *)s->tcp);
	struct gateway *g = s->gateway;
	char where[ENDPOINT_TEXT_SIZE];

	if (unwritten == 0 || unwritten != s->unwritten)
		s->stalled_ms = now;
	s->unwritten = unwritten;
	if (s->reserved == 0 || now - s->stalled_ms < g->options->stall_ms ||
	    !tcp_calls_are_stalled(g, now))
		return false;
	g->metrics.refused[LIMIT_STALL]++;
	endpoint_print(where, &s->ends.client);
	log_warn("tcp",
	    "client=%s closed: it has read nothing for too long while others "
	    "wait for memory (--stall-timeout, --max-unread)",
	    where);
	return true;
}

static void
on_check(void *owner, int64_t now)
{
	struct tcp_session *s = owner;
	const struct options *o = s->gateway->options;
	const int64_t max_silence_ms =
	    (int64_t)o->heartbeat.interval_ms + o->heartbeat.timeout_ms;
	bool has_part = s->in.n > 0 && s->is_reading;

	if (output_buffer_is_draining(&s->output))
		s->keep_alive.alive_ms = now;
	tcp_calls_admit(s->gateway);
	if (s->state == TCP_SESSION_ENDING) {
		if (now - s->ending_ms >= ENDING_MS)
			close_session(s);
	} else if (has_part &&
		   (now - s->part_ms >= o->request_ms ||
		       now - s->keep_alive.alive_ms >= max_silence_ms)) {
		gateway_record_limit(s->gateway, LIMIT_REQUEST_TIME);
		end_with(s, &nobody,
		    slice_str("Timed out waiting for the rest of a package."));
	} else if (!send_ping(s, now) || keeps_others_waiting(s, now) ||
		   !tcp_requests_check(&s->requests, now)) {
		close_session(s);
	}
}

static void
on_stop(void *owner, int64_t elapsed_ms)
{
	if (elapsed_ms == 0)
		drain_session(owner);
	else
		close_session(owner);
}

static const struct connection_ops ops = {
    CONNECTION_TICK_MS, on_check, on_stop, close_session};

void
tcp_session_begin(struct gateway *g, uv_tcp_t *tcp,
    const struct connection_ends *ends, struct slice first)
{
	struct tcp_session *s = xcalloc(1, sizeof(*s));
	char host[ENDPOINT_TEXT_SIZE];

	s->gateway = g;
	s->tcp = tcp;
	s->ends = *ends;
	s->is_narrow = true;
	s->sent_ms = now_ms(s);
	keep_alive_reset(&s->keep_alive, s->sent_ms);
	tcp->data = s;
	s->connection = (struct connection){.ops = &ops, .owner = s};
	TAILQ_INSERT_TAIL(&g->connections, &s->connection, link);
	g->metrics.connections++;
	g->metrics.tcp_connections++;
	output_buffer_init(
	    &s->output, &g->outputs, (uv_stream_t *)tcp, &output_events);
	s->output.counter = &g->metrics.tcp_sent;
	g->metrics.tcp_received += first.n;
	tcp_requests_init(&s->requests, s);
	endpoint_print(host, &s->ends.server);
	fastcgi_add_string(&s->parameters, "HTTP_HOST", host);
	update_reading(s);
	if (first.n > 0)
		handle_input(s, first);
}
