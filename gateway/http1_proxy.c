#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "gateway/gateway.h"
#include "gateway/http1_proxy.h"
#include "store/base/alloc.h"

/*
 * So many checks find nothing new if the web server has nothing to add: more
 * where it has not begun to answer.  Time alone would not tell: where the
 * machine stands still, the answer may be here and not be read yet.
 */
#define QUIET_CHECKS  2
#define SILENT_CHECKS 8
/* For a client to close what the web server has closed. */
#define LINGER_MS      10000
#define STOP_LINGER_MS 1000 /* when the gateway stops */

static void
on_closed(uv_handle_t *h)
{
	struct passage_side *side = h->data;
	struct passage *p = side->passage;

	outlet_fini(&side->outlet);
	if (--p->nopen > 0)
		return;
	free(p->client.stream);
	free(p);
}

void
passage_close(struct passage *p)
{
	if (uv_is_closing((uv_handle_t *)&p->pipe))
		return;
	LIST_REMOVE(p, link);
	p->gateway->counts.passages--;
	uv_close((uv_handle_t *)p->client.stream, on_closed);
	uv_close((uv_handle_t *)&p->pipe, on_closed);
}

static void
on_end_told(uv_shutdown_t *end, int status)
{
	struct passage_side *side = end->data;

	if (status != 0 || (side->has_ended && side->other->is_told))
		passage_close(side->passage);
}

/*
 * A client whose end has come may only have said all.  lighttpd 1.4.69 would
 * break an answer off that is on its way to it, and where that ends only the
 * two know.  So it hears of the end when it has said nothing for a moment:
 * then the client has its answer, or is taken to be gone, and what waits for it
 * ends.
 */
static bool
may_hear_of_end(const struct passage_side *side)
{
	const struct passage *p = side->passage;
	unsigned int checks = p->has_answer ? QUIET_CHECKS : SILENT_CHECKS;

	return side == &p->client || p->server.has_ended ||
	       (outlet_left(&p->client.outlet) == 0 && p->nquiet >= checks);
}

/* Once a side has all that the other has said, and it has ended, it is told. */
static void
pass_on_end(struct passage_side *side)
{
	if (!side->other->has_ended || side->is_told ||
	    outlet_left(&side->outlet) > 0 || !may_hear_of_end(side))
		return;
	side->is_told = true;
	side->passage->told_ms = (int64_t)uv_now(side->stream->loop);
	side->end.data = side;
	if (uv_shutdown(&side->end, side->stream, on_end_told) != 0)
		passage_close(side->passage);
}

/*
 * A web server that closes the connection before it has read all is an error to
 * the system, and has answered all the same.
 */
static void
on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *b)
{
	struct passage_side *side = stream->data, *other = side->other;

	if (n == UV_EOF || (n < 0 && side == &side->passage->server)) {
		side->has_ended = true;
		uv_read_stop(stream);
		pass_on_end(other);
		pass_on_end(side);
	} else if (n < 0) {
		passage_close(side->passage);
	} else if (n > 0 && !other->is_deaf) {
		side->passage->has_answer = side == &side->passage->server;
		buf_add(&other->outlet.out, b->base, (size_t)n);
		outlet_flush(&other->outlet);
		if (outlet_left(&other->outlet) >= OUTLET_FULL)
			uv_read_stop(stream);
	}
}

static struct passage_side *
side_of(struct outlet *o)
{
	return (struct passage_side *)((char *)o -
				       offsetof(struct passage_side, outlet));
}

static void
on_written(struct outlet *o)
{
	struct passage_side *side = side_of(o);

	side->passage->nquiet = 0;
	if (side->other->has_ended)
		pass_on_end(side);
	else
		uv_read_start(side->other->stream, gateway_give_room, on_read);
}

static void
on_broken(struct outlet *o)
{
	struct passage_side *side = side_of(o);

	if (side == &side->passage->client || buf_failed(&o->out)) {
		passage_close(side->passage);
		return;
	}
	/* The web server may have answered before it closed the connection. */
	side->is_deaf = true;
	buf_reset(&o->out);
	uv_read_start(side->other->stream, gateway_give_room, on_read);
}

static const struct outlet_events outlet_events = {
    .written = on_written, .broken = on_broken};

static void
set_up(struct passage_side *side, struct passage *p, uv_stream_t *stream)
{
	side->passage = p;
	side->stream = stream;
	side->other = side == &p->client ? &p->server : &p->client;
	stream->data = side;
	outlet_init(
	    &side->outlet, &p->gateway->outlets, stream, &outlet_events);
	p->nopen++;
}

bool
passage_begin(struct gateway *g, uv_tcp_t *tcp, struct slice first)
{
	struct endpoint client = gateway_client(tcp);
	struct endpoint server = gateway_server(tcp);
	struct passage *p;
	int fd;

	errno = 0;
	fd = workers_connect(g->options->http_socket);
	if (fd < 0 && (errno == EAGAIN || errno == EMFILE))
		return false;
	p = xcalloc(1, sizeof(*p));
	p->gateway = g;
	LIST_INSERT_HEAD(&g->passages, p, link);
	g->counts.passages++;
	uv_pipe_init(&g->loop, &p->pipe, 0);
	set_up(&p->client, p, (uv_stream_t *)tcp);
	set_up(&p->server, p, (uv_stream_t *)&p->pipe);
	if (fd < 0 || uv_pipe_open(&p->pipe, fd) != 0) {
		passage_close(p);
		return true;
	}
	endpoint_add_proxy_line(&p->server.outlet.out, &client, &server);
	buf_add_slice(&p->server.outlet.out, first);
	outlet_flush(&p->server.outlet);
	uv_read_start(p->client.stream, gateway_give_room, on_read);
	uv_read_start(p->server.stream, gateway_give_room, on_read);
	return true;
}

void
passage_check(struct passage *p, int64_t now)
{
	bool is_stopping = uv_is_active((uv_handle_t *)&p->gateway->stop);
	int64_t linger_ms = is_stopping ? STOP_LINGER_MS : LINGER_MS;

	p->nquiet++;
	if (p->client.is_told && now - p->told_ms >= linger_ms)
		passage_close(p);
	else
		pass_on_end(&p->server);
}
