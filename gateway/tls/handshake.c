#include "config.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>

#include "gateway/protocol_detection.h"
#include "gateway/tcp/session.h"
#include "gateway/tls/context.h"
#include "gateway/tls/handshake.h"
#include "gateway/tls/user_certificate.h"
#include "gateway/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "protocol/relay.h"

/* The timeout while other clients wait to be accepted. */
#define CROWDED_MS 2000

#define DETECT_BYTES 4 /* show which protocol a client speaks */

struct handshake {
	struct connection connection;
	struct gateway *gateway;
	const struct port *port;
	uv_stream_t *stream;
	struct connection_ends ends;
	struct buf received; /* before TLS has begun */
	SSL *ssl;            /* from then on; the transport owns it */
	uint64_t age_ms;     /* in ticks, so a busy gateway blames no client */
	bool is_refused; /* the client is expected to close the connection */
	uv_shutdown_t end;
};

static void
free_handshake(struct handshake *h)
{
	TAILQ_REMOVE(&h->gateway->connections, &h->connection, link);
	h->gateway->metrics.connections--;
	h->gateway->metrics.tls.handshakes--;
	buf_fini(&h->received);
	free(h);
}

static void
on_closed(uv_handle_t *tcp)
{
	free_handshake(tcp->data);
	transport_free(tcp);
}

static void
close_handshake(struct handshake *h)
{
	if (!uv_is_closing((uv_handle_t *)h->stream))
		uv_close((uv_handle_t *)h->stream, on_closed);
}

static void
log_client(const struct handshake *h, const char *what, const char *cause)
{
	char where[ENDPOINT_TEXT_SIZE];

	if (!log_burst_admit(&h->gateway->tls_failures, clock_mono_ms()))
		return;
	endpoint_print(where, &h->ends.client);
	log_warn("tls", "client=%s %s: %s", where, what, cause);
}

/* Closing with unread input would reset the connection, and lose the reason. */
static void
fail_handshake(struct handshake *h, const char *cause)
{
	h->gateway->metrics.tls.failed++;
	log_client(h, "handshake failed", cause);
	h->is_refused = true;
	if (uv_shutdown(&h->end, h->stream, transport_ignore_shutdown) != 0)
		close_handshake(h);
}

/* Empty SETTINGS, and GOAWAY with INADEQUATE_SECURITY and the text. */
static void
add_http2_refusal(struct buf *b, const char *text)
{
	const unsigned char settings[9] = {[3] = 0x04};
	const unsigned char goaway[17] = {
	    [2] = (unsigned char)(8 + strlen(text)), [3] = 0x07, [16] = 0x0c};

	buf_add(b, settings, sizeof(settings));
	buf_add(b, goaway, sizeof(goaway));
	buf_add_str(b, text);
}

static void
add_http1_refusal(struct buf *b, const char *text)
{
	buf_printf(b,
	    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\n"
	    "Content-Length: %zu\r\nConnection: close\r\n\r\n%s\n",
	    strlen(text) + 1, text);
}

/* A new socket always has space for these few bytes. */
static void
refuse_plain(struct handshake *h, struct slice received)
{
	struct buf b = {0};
	uv_buf_t all;

	if (h->port->is_tcp)
		package_add(&b, TCP_BAD_REQUEST, &(struct correlation){0},
		    slice_str("This port requires TLS: connect with "
			      "UseSslConnection=true."));
	else if (slice_starts(received, "PRI "))
		add_http2_refusal(
		    &b, "This port requires TLS: connect with tls=true.");
	else
		add_http1_refusal(&b, "This port requires TLS: use https://.");
	all = uv_buf_init(b.p, (unsigned int)b.n);
	if (!buf_failed(&b))
		uv_try_write(h->stream, &all, 1);
	buf_fini(&b);
	fail_handshake(
	    h, "this port requires TLS, and the client does not use it");
}

static enum tls_offer
offer_of(const struct handshake *h)
{
	const struct options *o = h->gateway->options;
	size_t i;

	if (h->port->is_tcp)
		return TLS_OFFER_TCP;
	for (i = 0; i < o->nports; i++)
		if (o->ports[i].is_tcp)
			return TLS_OFFER_BOTH;
	return TLS_OFFER_HTTP;
}

static void
begin_tls(struct handshake *h, struct slice first)
{
	h->ends.rule = PROXY_NEVER;
	h->ssl = tls_context_accept(h->gateway->tls, offer_of(h));
	if (h->ssl == NULL)
		fail_handshake(h, "out of memory");
	else
		transport_begin_tls(h->stream, h->ssl, first);
}

static void
handle_first_bytes(struct handshake *h, struct slice bytes)
{
	struct connection_ends ends = h->ends;
	enum proxy_found found;
	struct slice rest;

	buf_add_slice(&h->received, bytes);
	if (buf_failed(&h->received)) {
		fail_handshake(h, "out of memory");
		return;
	}
	rest = buf_slice(&h->received);
	found = connection_parse_header(&ends, &rest);
	if (found == PROXY_MALFORMED) {
		fail_handshake(h, "it sent no valid PROXY header");
		return;
	}
	if (found == PROXY_PART || rest.n < DETECT_BYTES)
		return;
	h->ends = ends;
	if (slice_starts(rest, "\x16\x03"))
		begin_tls(h, rest);
	else if (slice_starts(rest, "PROX") || slice_starts(rest, "\r\n\r\n"))
		fail_handshake(
		    h, "it sent a PROXY header, but proxy= does not name it");
	else
		refuse_plain(h, rest);
}

static void
identify_user(struct handshake *h)
{
	const X509 *certificate = SSL_get0_peer_certificate(h->ssl);
	const char *cause;

	if (certificate == NULL)
		return;
	if ((cause = user_certificate_login(h->ssl, h->ends.login)) != NULL)
		log_client(h, "certificate ignored", cause);
	else
		transport_expire_at(h->stream, tls_context_expiry(certificate));
	ERR_clear_error();
}

static void
hand_over(struct handshake *h, struct slice first)
{
	uv_tcp_t *tcp = (uv_tcp_t *)h->stream;

	h->gateway->metrics.tls.completed++;
	h->ends.has_tls = true;
	identify_user(h);
	uv_read_stop(h->stream);
	if (h->port->is_tcp || tls_context_chose_tcp(h->ssl))
		tcp_session_begin(h->gateway, tcp, &h->ends, first);
	else
		protocol_detection_begin(h->gateway, tcp, &h->ends, first);
	free_handshake(h);
}

/* One that ends before TLS has begun is a probe of the port, and no failure. */
static void
on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *b)
{
	struct handshake *h = stream->data;

	if (n < 0 && (n != UV_EPROTO || transport_failure(stream) == NULL)) {
		if (h->ssl != NULL && !h->is_refused)
			fail_handshake(h, "the client hung up");
		close_handshake(h);
	} else if (h->is_refused) {
		return;
	} else if (n < 0) {
		fail_handshake(h, transport_failure(stream));
	} else if (h->ssl == NULL) {
		handle_first_bytes(h, slice(b->base, (size_t)n));
	} else if (n > 0 || SSL_is_init_finished(h->ssl)) {
		hand_over(h, slice(b->base, (size_t)n));
	}
}

static void
on_check(void *owner, int64_t now)
{
	struct handshake *h = owner;
	struct gateway *g = h->gateway;
	bool is_crowded = uv_is_active((uv_handle_t *)&g->full);

	(void)now;
	h->age_ms += CONNECTION_TICK_MS;
	if (h->age_ms <= g->options->handshake_ms &&
	    (!is_crowded || h->age_ms <= CROWDED_MS))
		return;
	if (!h->is_refused)
		gateway_record_limit(g, LIMIT_HANDSHAKE_TIME);
	close_handshake(h);
}

static void
on_stop(void *owner, int64_t elapsed_ms)
{
	/* A client that has just connected gets the grace period too. */
	if (elapsed_ms > 0)
		close_handshake(owner);
}

static const struct connection_ops ops = {
    CONNECTION_TICK_MS, on_check, on_stop, NULL};

void
tls_handshake_begin(struct gateway *g, uv_tcp_t *tcp, const struct port *port)
{
	struct handshake *h = xcalloc(1, sizeof(*h));

	h->gateway = g;
	h->port = port;
	h->stream = (uv_stream_t *)tcp;
	h->ends = connection_ends_of(tcp, port);
	tcp->data = h;
	h->connection = (struct connection){.ops = &ops, .owner = h};
	TAILQ_INSERT_TAIL(&g->connections, &h->connection, link);
	g->metrics.connections++;
	g->metrics.tls.handshakes++;
	transport_read_start(h->stream, on_read);
}
