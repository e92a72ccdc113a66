#include "config.h"

#include <limits.h>
#include <stdio.h>

#include "fcgi/server/intake.h"
#include "fcgi/server/records.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/streaming.h"

bool
streaming_has_backlog(const struct request *r)
{
	return r->streaming.backlog.n > 0;
}

/*
 * Add the backlog's memory to the worker's total.  False: that is over the
 * limit.
 */
static bool
count_backlog(struct request *r)
{
	struct streaming *p = &r->streaming;
	size_t more = p->backlog.size - p->counted; /* or less, modulo 2^n */

	p->counted = p->backlog.size;
	return atomic_fetch_add(&r->server->backlog, more) + more <=
	       STREAMING_MAX_BACKLOG;
}

void
streaming_fini(struct request *r)
{
	struct streaming *p = &r->streaming;

	buf_fini(&p->backlog);
	p->sent = 0;
	if (p->counted > 0)
		count_backlog(r);
}

/* Send as much as the web server has room for, and keep the rest. */
static void
send_backlog(struct request *r)
{
	struct streaming *p = &r->streaming;
	struct slice rest = slice_from(buf_slice(&p->backlog), p->sent);
	size_t n = 0;

	if (p->is_broken || buf_failed(&p->backlog) ||
	    !records_write(&r->fcgx, rest, &n))
		p->is_broken = true;
	p->sent += n;
	if (n < rest.n && !count_backlog(r))
		p->is_broken = true;
	if (p->is_broken || n == rest.n)
		streaming_fini(r);
}

bool
streaming_send_ahead(struct request *r, struct slice *head)
{
	struct slice all = *head;

	if (!r->protocol->is_rpc ||
	    !slice_starts(
		request_header(r, HEADER_SERVER_SOFTWARE), "lighttpd"))
		return true;
	*head = slice("", 0);
	return records_send_ahead(&r->fcgx, all);
}

/*
 * Put the headers in front of the first piece.  False: memory ran out, which
 * the client can still be told.
 */
static bool
send_headers(struct request *r)
{
	struct streaming *p = &r->streaming;
	struct answer a;

	if (reply_is_cut(&r->reply))
		return false;
	r->reply.is_streamed = true;
	a = r->protocol->print(r);
	r->reply.is_streamed = false;
	if (buf_failed(&r->out))
		return false;
	p->has_begun = true;
	p->is_broken = !(r->duplex.is_open || intake_skip(r)) ||
		       !streaming_send_ahead(r, &a.head);
	/* libfcgi's streams take 17 KiB, and nothing more is read from them. */
	FCGX_FreeStream(&r->fcgx.in);
	FCGX_FreeStream(&r->fcgx.out);
	FCGX_FreeStream(&r->fcgx.err);
	records_add(&p->backlog, &r->fcgx, a.head);
	return true;
}

/* Trailers can only follow a body that is sent in chunks. */
static void
add_piece(struct request *r, struct slice piece)
{
	struct buf *to = &r->streaming.backlog;
	char size[20];

	if (!r->protocol->is_rpc) {
		records_add(to, &r->fcgx, piece);
	} else if (piece.n > 0) {
		snprintf(size, sizeof(size), "%zx\r\n", piece.n);
		records_add(to, &r->fcgx, slice_str(size));
		records_add(to, &r->fcgx, piece);
		records_add(to, &r->fcgx, slice_str("\r\n"));
	}
}

static void
add_end(struct request *r)
{
	struct buf *to = &r->streaming.backlog;

	if (r->protocol->is_rpc) {
		buf_reset(&r->out);
		r->protocol->print_trailers(r, &r->out);
		buf_fail_with(to, &r->out);
		records_add(to, &r->fcgx, buf_slice(&r->out));
	}
	records_add_end(to, &r->fcgx);
}

bool
streaming_send(struct request *r)
{
	struct streaming *p = &r->streaming;
	struct buf *body = &r->reply.body;

	if (!p->has_begun && !send_headers(r))
		return false;
	add_piece(r, buf_slice(body));
	buf_fail_with(&p->backlog, body);
	buf_reset(body);
	send_backlog(r);
	return !p->is_broken && !streaming_has_backlog(r);
}

bool
streaming_take_place(struct request *r, enum parking_kind kind)
{
	if (!r->wait.has_place &&
	    !(parking_may_wait(r) && parking_take_place(r, kind)))
		return fail_because(r, ERR_BUSY,
		    kind == PARKING_LIVE
			? "The worker has reached its limit of live feeds "
			  "(max_feeds in rill.json)."
			: "Too many clients are reading slowly.");
	r->answering_ms = INT_MAX; /* the gateway knows whether it lives */
	return true;
}

bool
streaming_wait(struct request *r, int64_t deadline)
{
	if (!parking_may_wait(r))
		return false;
	r->poll.waited++;
	r->wait.deadline = deadline;
	request_step(r, REQUEST_WAITING);
	return true;
}

bool
streaming_end(struct request *r)
{
	struct streaming *p = &r->streaming;

	if (!p->has_ended)
		add_end(r);
	p->has_ended = true;
	send_backlog(r);
	if (streaming_has_backlog(r) && atomic_load(&r->server->stopping))
		p->is_broken = true;
	return p->is_broken || !streaming_has_backlog(r);
}

bool
streaming_resume(struct request *r)
{
	if (!streaming_has_backlog(r))
		return true;
	send_backlog(r);
	if (r->streaming.is_broken)
		return false;
	/* A stopping worker ends the reply, whether or not it is read. */
	if (!streaming_has_backlog(r) || atomic_load(&r->server->stopping))
		return true;
	request_step(r, REQUEST_WAITING);
	return false;
}
