#include "config.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include "gateway/output_buffer.h"
#include "gateway/transport.h"

#define KEPT_SIZE 4096 /* memory that a buffer keeps while it has nothing */

#define RECORDS_KEPT_SIZE (2 * OUTPUT_BUFFER_FULL)

void
output_buffer_flush(struct output_buffer *o)
{
	if (!o->is_due)
		TAILQ_INSERT_TAIL(&o->all->due, o, link);
	o->is_due = true;
}

static void
remove_due(struct output_buffer *o)
{
	if (o->is_due)
		TAILQ_REMOVE(&o->all->due, o, link);
	o->is_due = false;
}

static void
call_back(struct output_buffer *o, void (*event)(void *))
{
	if (event != NULL)
		event(o->to->data);
}

static void
forget_bytes(struct buf *b)
{
	if (b->size > KEPT_SIZE)
		buf_fini(b);
	else
		buf_reset(b);
}

static void
on_written(uv_write_t *request, int status)
{
	struct output_buffer *o = request->data;

	forget_bytes(&o->sending);
	if (uv_is_closing((uv_handle_t *)o->to))
		return;
	if (status < 0) {
		call_back(o, o->events->broken);
		return;
	}
	output_buffer_flush(o);
	if (o->out.n == 0)
		call_back(o, o->events->written);
}

/* The system has taken n of the bytes, and takes the others when it can. */
static int
queue_rest(struct output_buffer *o, struct buf *bytes, size_t n)
{
	struct buf out = *bytes;
	uv_buf_t rest;

	*bytes = o->sending;
	o->sending = out;
	rest = uv_buf_init(out.p + n, (unsigned int)(out.n - n));
	o->request.data = o;
	return uv_write(&o->request, o->to, &rest, 1, on_written);
}

/* Returns 0, or an error of libuv. */
static int
write_bytes(struct output_buffer *o, struct buf *bytes)
{
	uv_buf_t all = uv_buf_init(bytes->p, (unsigned int)bytes->n);
	int n = buf_failed(bytes) ? UV_ENOMEM : uv_try_write(o->to, &all, 1);

	o->total += bytes->n;
	if (o->counter != NULL)
		*o->counter += bytes->n;
	if (n == UV_EAGAIN)
		n = 0;
	if (n < 0)
		return n;
	return (size_t)n < bytes->n ? queue_rest(o, bytes, (size_t)n) : 0;
}

static int
write_records(struct output_buffer *o)
{
	struct buf *records = &o->all->records;
	int error = write_bytes(o, records);

	forget_bytes(&o->out);
	if (records->size > RECORDS_KEPT_SIZE)
		buf_fini(records);
	buf_reset(records);
	return error;
}

static void
write_out(struct output_buffer *o)
{
	int error;

	if (o->sending.n > 0 || uv_is_closing((uv_handle_t *)o->to))
		return;
	call_back(o, o->events->fill);
	if (o->out.n == 0 || uv_is_closing((uv_handle_t *)o->to))
		return;
	error = transport_encrypt(o->to, &o->out, &o->all->records)
		    ? write_records(o)
		    : write_bytes(o, &o->out);
	if (error != 0) {
		call_back(o, o->events->broken);
	} else if (o->sending.n == 0) {
		forget_bytes(&o->out);
		output_buffer_flush(o); /* there may be more to fill in */
		call_back(o, o->events->written);
	}
}

bool
output_queue_write(struct output_queue *all)
{
	bool had_any = !TAILQ_EMPTY(&all->due);
	struct output_buffer *o;

	while ((o = TAILQ_FIRST(&all->due)) != NULL) {
		remove_due(o);
		write_out(o);
	}
	return had_any;
}

static void
write_all(uv_prepare_t *before_waiting)
{
	output_queue_write(before_waiting->data);
}

void
output_queue_init(struct output_queue *all, uv_loop_t *loop)
{
	TAILQ_INIT(&all->due);
	uv_prepare_init(loop, &all->before_waiting);
	all->before_waiting.data = all;
	uv_prepare_start(&all->before_waiting, write_all);
	uv_unref((uv_handle_t *)&all->before_waiting);
}

void
output_queue_fini(struct output_queue *all)
{
	buf_fini(&all->records);
}

void
output_buffer_init(struct output_buffer *o, struct output_queue *all,
    uv_stream_t *to, const struct output_events *events)
{
	*o = (struct output_buffer){.events = events, .to = to, .all = all};
}

void
output_buffer_fini(struct output_buffer *o)
{
	remove_due(o);
	buf_fini(&o->out);
	buf_fini(&o->sending);
}

void
output_buffer_write_last(struct output_buffer *o)
{
	uv_buf_t all = uv_buf_init(o->out.p, (unsigned int)o->out.n);

	if (o->sending.n == 0 && all.len > 0 && !buf_failed(&o->out))
		uv_try_write(o->to, &all, 1);
}

size_t
output_buffer_left(const struct output_buffer *o)
{
	return o->out.n + o->sending.n;
}

bool
output_buffer_is_full(const struct output_buffer *o)
{
	return output_buffer_left(o) >= OUTPUT_BUFFER_FULL;
}

/* Bytes that libuv or the kernel holds, and has not sent yet. */
static size_t
count_unsent(const struct output_buffer *o)
{
	int fd, n = 0;

	if (uv_fileno((uv_handle_t *)o->to, &fd) != 0 ||
	    ioctl(fd, SIOCOUTQNSD, &n) != 0)
		n = 0;
	return uv_stream_get_write_queue_size(o->to) + (size_t)n;
}

bool
output_buffer_is_draining(struct output_buffer *o)
{
	size_t unsent = o->sent == o->total ? 0 : count_unsent(o);
	bool is_draining = o->was_blocked && o->sent + unsent < o->total;

	o->sent = o->total - unsent;
	o->was_blocked = unsent > 0;
	return is_draining;
}
