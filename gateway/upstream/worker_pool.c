#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "gateway/connection.h"
#include "gateway/upstream/mux.h"
#include "gateway/upstream/worker_pool.h"
#include "lib/alloc.h"
#include "lib/net/fastcgi.h"
#include "lib/net/unix_socket.h"
#include "protocol/mux.h"

#define RETRY_MS   20   /* between attempts to reach a worker */
#define TIMEOUT_MS 5000 /* for which a request waits for one */
#define OFFER_MS   1000 /* between attempts to open a multiplexed connection */

/*
 * Connections without a request take slots in a worker, which has 4096, and
 * those of a web server need some, too.  Many are idle for a moment only while
 * there is much to do; closing these at once would halve the speed.
 */
#define IDLE_MAX    1024
#define IDLE_FEW    48   /* may stay for longer */
#define IDLE_MS     1000 /* without use */
#define IDLE_FEW_MS 5000

struct worker {
	const char *path;
	size_t busy;      /* channels with a request */
	size_t duplex;    /* of these */
	int64_t retry_ms; /* no new connection before; by uv_now() */
	/* Without a request; that which was used last comes first. */
	TAILQ_HEAD(channels_idle, channel) idle;
	size_t nidle;
	struct mux *mux;  /* NULL: there is none */
	int64_t offer_ms; /* offers of one are ignored until then */
};

/* A connection to a worker. */
struct channel {
	uv_pipe_t pipe;
	struct worker *worker;
	struct upstream_request *request; /* NULL: idle, or being closed */
	TAILQ_ENTRY(channel) link;
	int64_t idle_since_ms;
	struct output_buffer output;
	struct fastcgi_reader reader;
	bool speaks_http;  /* as its pool */
	bool may_retry;    /* its request is whole, and short */
	bool has_response; /* something has come for this request */
	bool write_failed; /* what was written, the worker has not taken */
};

void
worker_pool_init(struct worker_pool *w, struct output_queue *outputs,
    char *const *paths, size_t n)
{
	size_t i;

	*w = (struct worker_pool){.outputs = outputs, .n = n};
	TAILQ_INIT(&w->waiting);
	w->all = xcalloc(n, sizeof(*w->all));
	for (i = 0; i < n; i++) {
		w->all[i].path = paths[i];
		TAILQ_INIT(&w->all[i].idle);
	}
	uv_timer_init(outputs->before_waiting.loop, &w->retry);
	w->retry.data = w;
}

static void
on_closed(uv_handle_t *h)
{
	struct channel *c = h->data;

	output_buffer_fini(&c->output);
	free(c);
}

/* It has no request any more, and is not among those that are idle. */
static void
close_channel(struct channel *c)
{
	uv_close((uv_handle_t *)&c->pipe, on_closed);
}

static void
remove_idle(struct channel *c)
{
	TAILQ_REMOVE(&c->worker->idle, c, link);
	c->worker->nidle--;
}

/* Close the oldest until there are no more than that. */
static void
close_idle(struct worker *worker, size_t max)
{
	struct channel *c;

	while (worker->nidle > max) {
		c = TAILQ_LAST(&worker->idle, channels_idle);
		remove_idle(c);
		close_channel(c);
	}
}

static void
keep_idle(struct channel *c)
{
	c->idle_since_ms = (int64_t)uv_now(c->pipe.loop);
	TAILQ_INSERT_HEAD(&c->worker->idle, c, link);
	c->worker->nidle++;
	uv_unref((uv_handle_t *)&c->pipe);
	close_idle(c->worker, IDLE_MAX);
}

/* Detach the channel from its request, which may be freed then. */
static struct upstream_request *
detach_request(struct channel *c)
{
	struct upstream_request *a = c->request;

	c->request = NULL;
	a->channel = NULL;
	c->worker->busy--;
	c->worker->duplex -= a->is_duplex;
	return a;
}

static void
abort_channel(struct channel *c, enum worker_failure why)
{
	struct upstream_request *a;

	if (c->request == NULL) {
		remove_idle(c);
		close_channel(c);
		return;
	}
	a = detach_request(c);
	close_channel(c);
	if (why == WORKER_UNREAD) {
		/* Its other connections may have ended at the same time. */
		close_idle(c->worker, 0);
		a->wants_new = true;
	}
	a->events->failed(a->owner, why);
}

static void
accept_offer(struct worker *worker, struct output_queue *outputs)
{
	int64_t now = (int64_t)uv_now(outputs->before_waiting.loop);
	int fd;

	if (worker->mux != NULL || now < worker->offer_ms)
		return;
	worker->offer_ms = now + OFFER_MS;
	if ((fd = unix_socket_connect_as(MUX_GATEWAY_LABEL, worker->path)) >= 0)
		mux_open(&worker->mux, outputs, fd);
}

static void
end_request(struct channel *c)
{
	bool is_done = !c->speaks_http && c->request->is_sent &&
		       output_buffer_left(&c->output) == 0;
	struct upstream_request *a;

	/* It may be paused, and the channel may be reused at once. */
	upstream_resume(c->request);
	a = detach_request(c);
	if (fastcgi_app_status(&c->reader) == MUX_OFFER)
		accept_offer(c->worker, c->output.all);
	if (is_done)
		keep_idle(c);
	else
		close_channel(c);
	a->events->ended(a->owner);
}

static void
read_records(struct channel *c, struct slice rest)
{
	struct upstream_request *a = c->request;
	enum fastcgi_event event;
	struct slice content;

	do {
		event = fastcgi_read(&c->reader, &rest, &content);
		if (event == FASTCGI_OUTPUT && a != NULL)
			a->events->output(a->owner, content);
		else if (event == FASTCGI_END && a != NULL && rest.n == 0)
			end_request(c);
		else if (event == FASTCGI_REFUSED)
			abort_channel(c, WORKER_STALLED);
		else if (event != FASTCGI_MORE)
			abort_channel(c, WORKER_LOST);
	} while (event != FASTCGI_MORE && a != NULL && c->request == a);
}

/*
 * A worker may close a connection while a request is on its way there.  Then it
 * was not written, or the system reports that there were unread bytes; and
 * whoever reads a short request reads all of it at once.
 */
static bool
is_surely_unread(const struct channel *c, ssize_t error)
{
	return c->may_retry && !c->has_response &&
	       (c->write_failed || output_buffer_left(&c->output) > 0 ||
		   error == UV_ECONNRESET);
}

static void
on_read(uv_stream_t *pipe, ssize_t n, const uv_buf_t *b)
{
	struct channel *c = pipe->data;

	if (c->speaks_http && n == UV_EOF) {
		end_request(c);
	} else if (c->speaks_http && n > 0) {
		c->request->events->output(
		    c->request->owner, slice(b->base, (size_t)n));
	} else if (n < 0) {
		abort_channel(
		    c, is_surely_unread(c, n) ? WORKER_UNREAD : WORKER_LOST);
	} else if (n > 0) {
		c->has_response = true;
		read_records(c, slice(b->base, (size_t)n));
	}
}

static void
on_written(void *owner)
{
	struct channel *c = owner;

	if (c->request != NULL)
		c->request->events->written(c->request->owner);
}

/* There may still be a response to read, and then the connection's end. */
static void
on_write_error(void *owner)
{
	struct channel *c = owner;

	c->write_failed = true;
	if (buf_failed(&c->output.out))
		abort_channel(c, WORKER_LOST);
}

static const struct output_events output_events = {
    .written = on_written, .broken = on_write_error};

static struct channel *
open_channel(struct worker_pool *w, struct worker *worker)
{
	int fd = unix_socket_connect_as(MUX_GATEWAY_LABEL, worker->path);
	struct channel *c;
	size_t i;

	w->lacks_files = fd == -EMFILE || fd == -ENFILE;
	for (i = 0; w->lacks_files && i < w->n; i++)
		close_idle(&w->all[i], 0);
	if (fd < 0)
		return NULL;
	c = xcalloc(1, sizeof(*c));
	c->worker = worker;
	c->speaks_http = w->speaks_http;
	uv_pipe_init(w->retry.loop, &c->pipe, 0);
	c->pipe.data = c;
	output_buffer_init(
	    &c->output, w->outputs, (uv_stream_t *)&c->pipe, &output_events);
	if (uv_pipe_open(&c->pipe, fd) != 0) {
		close(fd);
		close_channel(c);
		return NULL;
	}
	uv_read_start((uv_stream_t *)&c->pipe, connection_read_buffer, on_read);
	return c;
}

static size_t
count_requests(const struct worker *worker)
{
	return worker->busy + mux_count_requests(worker->mux);
}

/* NULL: no worker can be reached now. */
static struct worker *
choose_worker(struct worker_pool *w, bool wants_new)
{
	int64_t now = (int64_t)uv_now(w->retry.loop);
	struct worker *best = NULL, *next;
	size_t i;

	for (i = 0; i < w->n; i++) {
		next = &w->all[(w->first + i) % w->n];
		if (((next->nidle > 0 && !wants_new) ||
			now >= next->retry_ms) &&
		    (best == NULL ||
			count_requests(next) < count_requests(best)))
			best = next;
	}
	w->first = (w->first + 1) % w->n;
	return best;
}

static struct channel *
acquire_channel(struct worker_pool *w, bool wants_new)
{
	struct channel *c = NULL;
	struct worker *worker;

	while (c == NULL && (worker = choose_worker(w, wants_new)) != NULL) {
		if (worker->nidle > 0 && !wants_new) {
			c = TAILQ_FIRST(&worker->idle);
			remove_idle(c);
		} else if ((c = open_channel(w, worker)) == NULL) {
			worker->retry_ms =
			    (int64_t)uv_now(w->retry.loop) + RETRY_MS;
		}
	}
	return c;
}

static void
begin_request(struct channel *c, struct upstream_request *a)
{
	uv_ref((uv_handle_t *)&c->pipe);
	c->worker->busy++;
	c->worker->duplex += a->is_duplex;
	c->request = a;
	a->channel = c;
	c->has_response = false;
	a->events->ready(a->owner);
	c->may_retry = a->is_sent && c->output.out.n <= WORKER_READS_AT_ONCE;
}

static void
remove_waiting(struct worker_pool *w, struct upstream_request *a)
{
	a->is_waiting = false;
	TAILQ_REMOVE(&w->waiting, a, link);
	if (TAILQ_EMPTY(&w->waiting))
		uv_timer_stop(&w->retry);
}

static void
try_again(uv_timer_t *retry)
{
	struct worker_pool *w = retry->data;
	int64_t now = (int64_t)uv_now(retry->loop);
	struct upstream_request *a, *next;
	struct channel *c;

	for (a = TAILQ_FIRST(&w->waiting); a != NULL; a = next) {
		next = TAILQ_NEXT(a, link);
		c = acquire_channel(w, a->wants_new);
		if (c == NULL && now < a->until_ms)
			continue;
		remove_waiting(w, a);
		if (c != NULL)
			begin_request(c, a);
		else
			a->events->failed(a->owner,
			    w->lacks_files ? WORKER_NO_FILES : WORKER_ABSENT);
	}
}

/* False: the next worker has no space on a mux, and keeps its turn. */
static bool
share_connection(struct worker_pool *w, struct upstream_request *a)
{
	size_t first = w->first;
	struct worker *worker = choose_worker(w, false);

	if (worker == NULL || !mux_has_space(worker->mux)) {
		w->first = first;
		return false;
	}
	mux_submit(worker->mux, a);
	return true;
}

void
worker_pool_submit(struct worker_pool *w, struct upstream_request *a)
{
	struct channel *c;

	if (a->may_share && !a->wants_new && share_connection(w, a))
		return;
	if ((c = acquire_channel(w, a->wants_new)) != NULL) {
		begin_request(c, a);
		return;
	}
	if (TAILQ_EMPTY(&w->waiting))
		uv_timer_start(&w->retry, try_again, RETRY_MS, RETRY_MS);
	a->is_waiting = true;
	a->until_ms = (int64_t)uv_now(w->retry.loop) + TIMEOUT_MS;
	TAILQ_INSERT_TAIL(&w->waiting, a, link);
}

void
worker_pool_cancel(struct worker_pool *w, struct upstream_request *a)
{
	struct channel *c = a->channel;

	if (a->is_waiting)
		remove_waiting(w, a);
	if (a->mux != NULL)
		mux_cancel(a);
	if (c != NULL) {
		if (a->must_flush)
			output_buffer_write_last(&c->output);
		detach_request(c);
		close_channel(c);
	}
}

static bool
is_oldest_unused(const struct worker *worker, int64_t now)
{
	const struct channel *c = TAILQ_LAST(&worker->idle, channels_idle);

	return now - c->idle_since_ms >=
	       (worker->nidle > IDLE_FEW ? IDLE_MS : IDLE_FEW_MS);
}

void
worker_pool_check(struct worker_pool *w, int64_t now)
{
	struct worker *worker;

	for (worker = w->all; worker < w->all + w->n; worker++)
		while (worker->nidle > 0 && is_oldest_unused(worker, now))
			close_idle(worker, worker->nidle - 1);
}

size_t
worker_pool_count_busy(const struct worker_pool *w, bool is_duplex)
{
	const struct worker *each;
	size_t n = 0;

	for (each = w->all; each < w->all + w->n; each++)
		n += is_duplex ? each->duplex : each->busy - each->duplex;
	return n;
}

void
worker_pool_close(struct worker_pool *w)
{
	size_t i;

	for (i = 0; i < w->n; i++) {
		close_idle(&w->all[i], 0);
		mux_close(w->all[i].mux);
	}
}

void
worker_pool_fini(struct worker_pool *w)
{
	free(w->all);
}

struct buf *
upstream_out(struct upstream_request *a)
{
	if (a->mux != NULL)
		return mux_out(a->mux);
	output_buffer_flush(&a->channel->output);
	return &a->channel->output.out;
}

void
upstream_pause(struct upstream_request *a)
{
	uv_read_stop((uv_stream_t *)&a->channel->pipe);
}

void
upstream_resume(struct upstream_request *a)
{
	uv_read_start(
	    (uv_stream_t *)&a->channel->pipe, connection_read_buffer, on_read);
}
