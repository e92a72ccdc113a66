#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/server/intake.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/records.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/streaming.h"

bool
pieces_are_unread(const struct request *r)
{
	return r->pieces.unread.n > 0;
}

/* Count the memory that is kept among the worker's.  False: it is too much. */
static bool
count_unread(struct request *r)
{
	struct pieces *p = &r->pieces;
	size_t more = p->unread.size - p->counted; /* or less, modulo 2^n */

	p->counted = p->unread.size;
	return atomic_fetch_add(&r->server->unread, more) + more <=
	       PIECES_MOST_UNREAD;
}

void
pieces_fini(struct request *r)
{
	struct pieces *p = &r->pieces;

	buf_fini(&p->unread);
	p->sent = 0;
	if (p->counted > 0)
		count_unread(r);
}

/* Send as much as the web server has room for, and keep the rest. */
static void
send_unread(struct request *r)
{
	struct pieces *p = &r->pieces;
	struct slice rest = slice_from(buf_slice(&p->unread), p->sent);
	size_t n = 0;

	if (p->is_broken || buf_failed(&p->unread) ||
	    !records_write(&r->fcgx, rest, &n))
		p->is_broken = true;
	p->sent += n;
	if (n < rest.n && !count_unread(r))
		p->is_broken = true;
	if (p->is_broken || n == rest.n)
		pieces_fini(r);
}

bool
pieces_send_ahead(struct request *r, struct slice *head)
{
	struct slice all = *head;

	if (!r->reply.is_grpc ||
	    !slice_starts(
		request_header(r, HEADER_SERVER_SOFTWARE), "lighttpd"))
		return true;
	*head = slice("", 0);
	return records_send_ahead(&r->fcgx, all);
}

/*
 * Put the headers in front of the first piece.  False: memory ran out, which
 * request_end() can still tell the client.
 */
static bool
send_headers(struct request *r)
{
	struct pieces *p = &r->pieces;
	struct answer a;

	if (buf_failed(&r->reply.headers) || buf_failed(&r->reply.body))
		return false;
	r->reply.goes_on = true;
	a = reply_print(&r->reply, &r->out);
	r->reply.goes_on = false;
	if (buf_failed(&r->out))
		return false;
	meter_note(r);
	p->has_begun = true;
	p->is_broken = !(r->dialogue.is_open || intake_skip(r)) ||
		       !pieces_send_ahead(r, &a.head);
	/* libfcgi's streams take 17 KiB, and nothing more is read from them. */
	FCGX_FreeStream(&r->fcgx.in);
	FCGX_FreeStream(&r->fcgx.out);
	FCGX_FreeStream(&r->fcgx.err);
	records_add(&p->unread, &r->fcgx, a.head);
	return true;
}

/* gRPC has each piece as a chunk, since trailers follow the last. */
static void
add_piece(struct request *r, struct slice piece)
{
	struct buf *to = &r->pieces.unread;
	char size[20];

	if (!r->reply.is_grpc) {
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
	struct buf *to = &r->pieces.unread;

	if (r->reply.is_grpc) {
		buf_reset(&r->out);
		grpc_print_end(&r->reply, &r->out);
		buf_fail_with(to, &r->out);
		records_add(to, &r->fcgx, buf_slice(&r->out));
	}
	records_add_end(to, &r->fcgx);
}

bool
pieces_send(struct request *r)
{
	struct pieces *p = &r->pieces;
	struct buf *body = &r->reply.body;

	if (!p->has_begun && !send_headers(r))
		return false;
	add_piece(r, buf_slice(body));
	buf_fail_with(&p->unread, body);
	buf_reset(body);
	send_unread(r);
	return !p->is_broken && !pieces_are_unread(r);
}

bool
pieces_end(struct request *r)
{
	struct pieces *p = &r->pieces;

	if (!p->has_ended)
		add_end(r);
	p->has_ended = true;
	send_unread(r);
	if (pieces_are_unread(r) && atomic_load(&r->server->stopping))
		p->is_broken = true;
	return p->is_broken || !pieces_are_unread(r);
}

bool
pieces_go_on(struct request *r)
{
	if (!pieces_are_unread(r))
		return true;
	send_unread(r);
	if (r->pieces.is_broken)
		return false;
	/*
	 * When the worker stops, the handler must end the reply, read or not.
	 */
	if (!pieces_are_unread(r) || atomic_load(&r->server->stopping))
		return true;
	request_step(r, REQUEST_WAITING);
	return false;
}
