#include "config.h"

#include <stdlib.h>
#include <unistd.h>

#include "gateway/connection.h"
#include "gateway/upstream/mux.h"
#include "gateway/upstream/request.h"
#include "lib/alloc.h"
#include "lib/net/fastcgi.h"
#include "protocol/mux.h"

/* A request id.  It stays in use until the worker has ended the request. */
struct slot {
	bool is_used;
	struct upstream_request *request; /* NULL: it has left */
	uint64_t ends_at; /* its request, among all bytes that were added */
};

struct mux {
	uv_pipe_t pipe;
	struct mux **home; /* NULL: it takes no more calls */
	struct output_buffer output;
	struct fastcgi_reader reader;
	bool is_greeted;
	uint64_t added; /* bytes of all requests so far */
	size_t nrequests;
	struct slot slots[MUX_MAX_CALLS + 1]; /* by id */
	unsigned int free_ids[MUX_MAX_CALLS];
	size_t nfree;
};

static void
on_closed(uv_handle_t *h)
{
	struct mux *m = h->data;

	output_buffer_fini(&m->output);
	free(m);
}

static void
retire(struct mux *m)
{
	if (m->home != NULL)
		*m->home = NULL;
	m->home = NULL;
}

void
mux_close(struct mux *m)
{
	if (m == NULL || uv_is_closing((uv_handle_t *)&m->pipe))
		return;
	retire(m);
	uv_close((uv_handle_t *)&m->pipe, on_closed);
}

/* Only pending requests keep the loop alive. */
void
mux_cancel(struct upstream_request *a)
{
	struct mux *m = a->mux;

	m->slots[a->mux_id].request = NULL;
	a->mux = NULL;
	if (--m->nrequests > 0)
		return;
	uv_unref((uv_handle_t *)&m->pipe);
	if (m->home == NULL)
		mux_close(m);
}

static void
fail_request(struct upstream_request *a, enum worker_failure why)
{
	mux_cancel(a);
	a->may_share = false;
	a->wants_new = why == WORKER_UNREAD;
	a->events->failed(a->owner, why);
}

/* Fail the requests of which the worker has not got all, if it has so much. */
static void
fail_beyond(struct mux *m, uint64_t bytes, enum worker_failure why)
{
	struct slot *s;

	for (s = m->slots + 1; s <= m->slots + MUX_MAX_CALLS; s++)
		if (s->request != NULL && s->ends_at > bytes)
			fail_request(s->request, why);
}

/* What is still in the buffer has never been offered to the system. */
static void
retry_unsent(struct mux *m)
{
	retire(m);
	if (buf_failed(&m->output.out))
		return;
	m->added -= m->output.out.n;
	buf_reset(&m->output.out);
	fail_beyond(m, m->added, WORKER_UNREAD);
}

static void
abort_mux(struct mux *m, enum worker_failure why)
{
	mux_close(m);
	retry_unsent(m);
	fail_beyond(m, 0, why);
}

static void
end_request(struct mux *m, struct slot *s, enum fastcgi_event how)
{
	struct upstream_request *a = s->request;

	s->is_used = false;
	m->free_ids[m->nfree++] = (unsigned int)(s - m->slots);
	if (a == NULL)
		return;
	if (how == FASTCGI_END) {
		mux_cancel(a);
		a->events->ended(a->owner);
	} else {
		fail_request(a,
		    how == FASTCGI_SENT_BACK ? WORKER_SENT_BACK : WORKER_LOST);
	}
}

static void
handle_management(struct mux *m, int type)
{
	if (type == MUX_HELLO)
		m->is_greeted = true;
	else
		abort_mux(m, type == MUX_GOODBYE ? WORKER_UNREAD : WORKER_LOST);
}

static void
handle_event(struct mux *m, enum fastcgi_event event, struct slice content)
{
	int id = m->reader.header.id;
	struct slot *s = &m->slots[id <= MUX_MAX_CALLS ? id : 0];

	if (event == FASTCGI_MANAGEMENT)
		handle_management(m, m->reader.header.type);
	else if (event == FASTCGI_BROKEN || !s->is_used)
		abort_mux(m, WORKER_LOST);
	else if (event != FASTCGI_OUTPUT)
		end_request(m, s, event);
	else if (s->request != NULL)
		s->request->events->output(s->request->owner, content);
}

static void
on_read(uv_stream_t *pipe, ssize_t n, const uv_buf_t *b)
{
	struct mux *m = pipe->data;
	struct slice content, rest = slice(b->base, n > 0 ? (size_t)n : 0);
	enum fastcgi_event event;

	/* The worker has left bytes unread, so at least the last request. */
	if (n == UV_ECONNRESET && !buf_failed(&m->output.out)) {
		retry_unsent(m);
		fail_beyond(m, m->added - 1, WORKER_UNREAD);
	}
	if (n < 0)
		abort_mux(m, WORKER_LOST);
	while (
	    !uv_is_closing((uv_handle_t *)pipe) &&
	    (event = fastcgi_read(&m->reader, &rest, &content)) != FASTCGI_MORE)
		handle_event(m, event, content);
}

/* The worker may still answer what it has. */
static void
on_write_error(void *owner)
{
	struct mux *m = owner;

	if (buf_failed(&m->output.out) || m->nrequests == 0)
		abort_mux(m, WORKER_LOST);
	else
		retry_unsent(m);
}

static const struct output_events output_events = {.broken = on_write_error};

void
mux_open(struct mux **home, struct output_queue *outputs, int fd)
{
	struct mux *m = xcalloc(1, sizeof(*m));

	*home = m;
	m->home = home;
	m->reader.is_multiplexed = true;
	for (; m->nfree < MUX_MAX_CALLS; m->nfree++)
		m->free_ids[m->nfree] = MUX_MAX_CALLS - (unsigned int)m->nfree;
	uv_pipe_init(outputs->before_waiting.loop, &m->pipe, 0);
	uv_unref((uv_handle_t *)&m->pipe);
	m->pipe.data = m;
	output_buffer_init(
	    &m->output, outputs, (uv_stream_t *)&m->pipe, &output_events);
	if (uv_pipe_open(&m->pipe, fd) != 0) {
		close(fd);
		mux_close(m);
		return;
	}
	uv_read_start((uv_stream_t *)&m->pipe, connection_read_buffer, on_read);
	fastcgi_add_management(mux_out(m), MUX_HELLO);
	m->added = m->output.out.n;
}

bool
mux_has_space(const struct mux *m)
{
	return m != NULL && m->is_greeted && m->nfree > 0;
}

size_t
mux_count_requests(const struct mux *m)
{
	return m != NULL ? m->nrequests : 0;
}

void
mux_submit(struct mux *m, struct upstream_request *a)
{
	struct buf *out = &m->output.out;
	size_t before = out->n;

	a->mux = m;
	a->mux_id = m->free_ids[--m->nfree];
	if (m->nrequests++ == 0)
		uv_ref((uv_handle_t *)&m->pipe);
	a->events->ready(a->owner);
	if (!buf_failed(out))
		fastcgi_set_id(out, before, a->mux_id);
	m->added += out->n - before;
	m->slots[a->mux_id] = (struct slot){true, a, m->added};
	a->events->written(a->owner);
}

struct buf *
mux_out(struct mux *m)
{
	output_buffer_flush(&m->output);
	return &m->output.out;
}
