#include "config.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "fcgi/server/fastcgi/mux_call.h"
#include "fcgi/server/fastcgi/records.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/streaming.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"

bool
streaming_has_backlog(const struct request *r)
{
	return r->streaming.backlog.n > 0;
}

bool
streaming_need_connection(struct request *r)
{
	if (r->mux_call == NULL)
		return true;
	r->mux_call->is_sent_back = true;
	return fail_with(r, ERR_OVER_LIMIT);
}

/* Set the request's reservation to what its backlog takes. */
static void
count_backlog(struct request *r)
{
	struct streaming *p = &r->streaming;
	size_t bytes = p->backlog.n > OUTPUT_SMALL ? p->backlog.n : 0;

	if (bytes > 0 || p->reservation.bytes > 0)
		output_budget_set(
		    r->server->output_budget, &p->reservation, bytes);
}

static void
drop_backlog(struct request *r)
{
	struct streaming *p = &r->streaming;

	if (p->backlog.n > OUTPUT_SMALL)
		atomic_store(&r->server->has_freed_much, true);
	buf_fini(&p->backlog);
	p->sent = 0;
}

void
streaming_fini(struct request *r)
{
	drop_backlog(r);
	count_backlog(r);
	r->streaming = (struct streaming){0};
}

/* Send as much as the web server has space for, and keep the rest. */
static void
send_backlog(struct request *r)
{
	struct streaming *p = &r->streaming;
	struct slice rest = slice_from(buf_slice(&p->backlog), p->sent);
	size_t n = 0;

	if (p->is_broken || buf_failed(&p->backlog) ||
	    (rest.n > 0 && !records_write(&r->fcgx, rest, &n)))
		p->is_broken = true;
	p->sent += n;
	if (p->is_broken || n == rest.n)
		drop_backlog(r);
	if (!p->awaits_memory)
		count_backlog(r);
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
 * can still be reported to the client.
 */
static bool
send_headers(struct request *r)
{
	struct streaming *p = &r->streaming;
	struct answer a;

	if (!streaming_need_connection(r) || reply_is_cut(&r->reply))
		return false;
	r->reply.is_streamed = true;
	a = r->protocol->print(r);
	r->reply.is_streamed = false;
	if (buf_failed(&r->out))
		return false;
	p->has_begun = true;
	p->is_broken = !(r->duplex.is_open || request_body_skip(r)) ||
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
	if (r->protocol->compress != NULL)
		r->protocol->compress(r);
	add_piece(r, buf_slice(body));
	buf_fail_with(&p->backlog, body);
	buf_reset(body);
	send_backlog(r);
	return !p->is_broken && !streaming_has_backlog(r);
}

bool
streaming_reserve(struct request *r, size_t bytes)
{
	struct streaming *p = &r->streaming;

	p->awaits_memory = bytes > OUTPUT_SMALL &&
			   !output_budget_reserve(r->server->output_budget,
			       &p->reservation, bytes);
	return !p->awaits_memory;
}

bool
streaming_reserve_or_wait(struct request *r, size_t bytes)
{
	if (bytes > OUTPUT_SMALL && !streaming_take_slot(r, WAIT_READ))
		return false;
	if (streaming_reserve(r, bytes))
		return true;
	streaming_send(r);
	streaming_wait(r, INT64_MAX);
	return false;
}

static const struct {
	const char *name, *advice;
} kinds[WAIT_KINDS] = {
    [WAIT_LIVE] = {"live feeds and subscriptions", " (max_feeds in rill.json)"},
    [WAIT_READ] = {"long reads", ": too many clients are reading slowly"},
    [WAIT_DUPLEX] = {"consumers and batch appends", ""}};

static bool
refuse_slot(struct request *r, enum wait_kind kind)
{
	const struct open_files *files = &r->server->files;

	if (!file_quota_is_reduced(files->slots[kind]))
		return fail_format(r, ERR_OVER_LIMIT,
		    "The worker has reached its limit of %s%s.",
		    kinds[kind].name, kinds[kind].advice);
	return fail_format(r, ERR_OVER_LIMIT,
	    "The worker's limit of %" PRIu64
	    " open files allows only %u %s (" FILE_LIMIT_HINT ").",
	    files->max_files, files->slots[kind].granted, kinds[kind].name);
}

/* The gateway keeps its last files for calls that end by themselves. */
static bool
check_gateway_files(struct request *r, enum wait_kind kind)
{
	int64_t max;

	if (kind == WAIT_READ ||
	    !header_number(request_header(r, HEADER_FILE_LIMIT), &max))
		return true;
	return fail_format(r, ERR_OVER_LIMIT,
	    "The gateway's limit of %" PRId64
	    " open files allows no more %s (" FILE_LIMIT_HINT ").",
	    max, kinds[kind].name);
}

static bool
take_slot(struct request *r, enum wait_kind kind)
{
	if (!streaming_need_connection(r))
		return false;
	if (!suspension_may_wait(r))
		return fail_because(
		    r, ERR_UNAVAILABLE, "The node is restarting.");
	return check_gateway_files(r, kind) &&
	       (suspension_take_slot(r, kind) || refuse_slot(r, kind));
}

bool
streaming_take_slot(struct request *r, enum wait_kind kind)
{
	if (!r->wait.has_slot && !take_slot(r, kind))
		return false;
	r->answering_ms = INT_MAX; /* the gateway knows whether it lives */
	return true;
}

bool
streaming_wait(struct request *r, int64_t deadline)
{
	if (!suspension_may_wait(r))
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

void
streaming_unreserve(struct request *r)
{
	struct streaming *p = &r->streaming;

	/* A client that reads nothing must not keep others waiting. */
	if (streaming_has_backlog(r))
		p->awaits_memory = false;
	if (p->awaits_memory)
		r->wait.gives_way = false;
	else
		count_backlog(r);
}

void
streaming_cut_off(struct request *r)
{
	struct streaming *p = &r->streaming;
	struct slice all = buf_slice(&p->backlog);
	struct buf rest = {0};

	if (all.n - p->sent <= OUTPUT_SMALL && p->has_ended) {
		buf_add_slice(&rest, slice_from(all, p->sent));
	} else {
		log_about(r->id, r->trace.trace_id);
		log_warn("request",
		    "ended: its client has read nothing for %u s while others "
		    "wait for memory (stall_seconds, max_unsent_mb)",
		    r->server->conf->stall_seconds);
		buf_add_slice(&rest, records_rest_of_current(all, p->sent));
		records_add_overloaded(&rest, &r->fcgx);
	}
	drop_backlog(r);
	p->is_broken = buf_failed(&rest);
	p->backlog = rest;
	p->has_ended = true;
}

bool
streaming_resume(struct request *r)
{
	r->streaming.awaits_memory = false;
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
