#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "gateway/http1_proxy.h"
#include "gateway/transport.h"
#include "lib/alloc.h"
#include "lib/net/unix_socket.h"

/*
 * So many checks find nothing new if the web server has nothing to add: more
 * where it has not begun to answer.  Time alone would not tell: where the
 * machine stands still, the response may be here and not be read yet.
 */
#define QUIET_CHECKS  2
#define SILENT_CHECKS 8
/* For a client to close what the web server has closed. */
#define LINGER_MS      10000
#define STOP_LINGER_MS 1000 /* when the gateway stops */
/* lighttpd stops together with the gateway, and gives its connections 5 s. */
#define STOP_MS 6000

/* One of the two connections of a proxy. */
struct proxy_side {
	uv_stream_t *stream;
	struct output_buffer output; /* what the other side has sent */
	struct http1_proxy *proxy;
	struct proxy_side *other;
	bool has_ended;    /* it sends nothing more */
	bool is_shut;      /* the other side's end was forwarded to it */
	bool write_failed; /* it takes nothing more */
	uv_shutdown_t end;
};

struct http1_proxy {
	struct connection connection;
	struct gateway *gateway;
	struct proxy_side client, server;
	uv_pipe_t pipe; /* to the web server */
	unsigned int nopen;
	unsigned int nquiet; /* checks since a side took something */
	bool has_response;   /* the web server was the last to send */
	int64_t shut_ms;     /* when one side's end was forwarded */
};

static void
on_closed(uv_handle_t *h)
{
	struct proxy_side *side = h->data;
	struct http1_proxy *p = side->proxy;

	output_buffer_fini(&side->output);
	if (--p->nopen > 0)
		return;
	transport_free(p->client.stream);
	free(p);
}

static void
close_proxy(struct http1_proxy *p)
{
	if (uv_is_closing((uv_handle_t *)&p->pipe))
		return;
	TAILQ_REMOVE(&p->gateway->connections, &p->connection, link);
	p->gateway->metrics.proxies--;
	uv_close((uv_handle_t *)p->client.stream, on_closed);
	uv_close((uv_handle_t *)&p->pipe, on_closed);
}

static void
on_shutdown(uv_shutdown_t *end, int status)
{
	struct proxy_side *side = end->data;

	if (status != 0 || (side->has_ended && side->other->is_shut))
		close_proxy(side->proxy);
}

/*
 * A client's EOF may be only a half-close.  lighttpd 1.4.69 would abort a
 * response in progress, and only those two know where that ends.  So the EOF is
 * forwarded when lighttpd has been silent for a moment: then the client has its
 * response, or is presumed gone, and what waits for it ends.
 */
static bool
may_forward_end(const struct proxy_side *side)
{
	const struct http1_proxy *p = side->proxy;
	unsigned int checks = p->has_response ? QUIET_CHECKS : SILENT_CHECKS;

	return side == &p->client || p->server.has_ended ||
	       (output_buffer_left(&p->client.output) == 0 &&
		   p->nquiet >= checks);
}

/* Forward a side's end once the other has all that it sent. */
static void
forward_end(struct proxy_side *side)
{
	if (!side->other->has_ended || side->is_shut ||
	    output_buffer_left(&side->output) > 0 || !may_forward_end(side))
		return;
	side->is_shut = true;
	side->proxy->shut_ms = (int64_t)uv_now(side->stream->loop);
	side->end.data = side;
	if (transport_shutdown(&side->end, side->stream, on_shutdown) != 0)
		close_proxy(side->proxy);
}

/*
 * A web server that closes the connection before it has read all is an error to
 * the system, and has answered all the same.
 */
static void
on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *b)
{
	struct proxy_side *side = stream->data, *other = side->other;

	if (n == UV_EOF || (n < 0 && side == &side->proxy->server)) {
		side->has_ended = true;
		uv_read_stop(stream);
		forward_end(other);
		forward_end(side);
	} else if (n < 0) {
		close_proxy(side->proxy);
	} else if (n > 0 && !other->write_failed) {
		side->proxy->has_response = side == &side->proxy->server;
		buf_add(&other->output.out, b->base, (size_t)n);
		output_buffer_flush(&other->output);
		if (output_buffer_is_full(&other->output))
			uv_read_stop(stream);
	}
}

static void
on_written(void *owner)
{
	struct proxy_side *side = owner;

	side->proxy->nquiet = 0;
	if (side->other->has_ended)
		forward_end(side);
	else
		transport_read_start(side->other->stream, on_read);
}

static void
on_broken(void *owner)
{
	struct proxy_side *side = owner;

	if (side == &side->proxy->client || buf_failed(&side->output.out)) {
		close_proxy(side->proxy);
		return;
	}
	/* The web server may have answered before it closed the connection. */
	side->write_failed = true;
	buf_reset(&side->output.out);
	transport_read_start(side->other->stream, on_read);
}

static const struct output_events output_events = {
    .written = on_written, .broken = on_broken};

/* End a connection that one side has closed, once the other is quiet. */
static void
on_check(void *owner, int64_t now)
{
	struct http1_proxy *p = owner;
	bool is_stopping = uv_is_active((uv_handle_t *)&p->gateway->stop);
	int64_t linger_ms = is_stopping ? STOP_LINGER_MS : LINGER_MS;

	p->nquiet++;
	if (p->client.is_shut && now - p->shut_ms >= linger_ms)
		close_proxy(p);
	else
		forward_end(&p->server);
}

static void
on_stop(void *owner, int64_t elapsed_ms)
{
	if (elapsed_ms >= STOP_MS)
		close_proxy(owner);
}

static const struct connection_ops ops = {
    CONNECTION_TICK_MS, on_check, on_stop, NULL};

static void
set_up(struct proxy_side *side, struct http1_proxy *p, uv_stream_t *stream)
{
	side->proxy = p;
	side->stream = stream;
	side->other = side == &p->client ? &p->server : &p->client;
	stream->data = side;
	output_buffer_init(
	    &side->output, &p->gateway->outputs, stream, &output_events);
	p->nopen++;
}

bool
http1_proxy_begin(struct gateway *g, uv_tcp_t *tcp,
    const struct connection_ends *ends, struct slice first)
{
	struct http1_proxy *p;
	int fd;

	fd = unix_socket_connect(
	    NULL, g->options->http_socket, UNIX_SOCKET_NONBLOCKING);
	if (fd == -EAGAIN || fd == -EMFILE)
		return false;
	p = xcalloc(1, sizeof(*p));
	p->gateway = g;
	p->connection = (struct connection){.ops = &ops, .owner = p};
	TAILQ_INSERT_TAIL(&g->connections, &p->connection, link);
	g->metrics.proxies++;
	uv_pipe_init(&g->loop, &p->pipe, 0);
	set_up(&p->client, p, (uv_stream_t *)tcp);
	set_up(&p->server, p, (uv_stream_t *)&p->pipe);
	if (fd < 0 || uv_pipe_open(&p->pipe, fd) != 0) {
		close_proxy(p);
		return true;
	}
	connection_add_proxy_header(&p->server.output.out, ends);
	buf_add_slice(&p->server.output.out, first);
	output_buffer_flush(&p->server.output);
	transport_read_start(p->client.stream, on_read);
	transport_read_start(p->server.stream, on_read);
	return true;
}
