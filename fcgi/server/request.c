#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "fcgi/server/base_url.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/fastcgi/connections.h"
#include "fcgi/server/fastcgi/mux.h"
#include "fcgi/server/fastcgi/mux_call.h"
#include "fcgi/server/fastcgi/records.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "protocol/mux.h"

#define NO_SOCKET -1 /* libfcgi accepts nothing by itself; see connections */

/* A buffer that grew beyond this is given back after the request. */
#define KEPT_BYTES ((size_t)1 << 20)

/* No web server waits longer for its client to read on (Apache: 300 s). */
#define ANSWERING_MS 330000

#define TO(state) (1U << REQUEST_##state)

static const unsigned int steps[] = {
    [REQUEST_EMPTY] = TO(READING),
    [REQUEST_READING] = TO(RUNNING) | TO(QUEUED) | TO(EMPTY),
    [REQUEST_QUEUED] = TO(RUNNING),
    [REQUEST_RUNNING] = TO(SENDING) | TO(WRITING) | TO(WAITING),
    [REQUEST_WRITING] = TO(SENDING) | TO(SUSPENDED),
    [REQUEST_WAITING] = TO(SUSPENDED),
    [REQUEST_SUSPENDED] = TO(DUE),
    [REQUEST_DUE] = TO(RUNNING) | TO(WAITING) | TO(SENDING),
    [REQUEST_SENDING] = TO(EMPTY) | TO(WAITING), /* there is no room */
};

void
request_step(struct request *r, enum request_state to)
{
	assert((steps[r->state] >> to & 1) != 0);
	r->state = to;
}

struct request *
request_make(struct server *server)
{
	struct request *r = xcalloc(1, sizeof(*r));

	r->server = server;
	r->input.body.request = r->input.page.request = r;
	if (FCGX_InitRequest(&r->fcgx, NO_SOCKET, FCGI_FAIL_ACCEPT_ON_INTR) ==
	    0)
		return r;
	log_error("request", "libfcgi cannot initialize a request");
	abort();
}

void
request_rest(struct request *r)
{
	input_budget_release(r);
	page_free(&r->page);
	failure_reset(&r->failure);
	reply_fini(&r->reply);
	buf_fini(&r->body);
	buf_fini(&r->base);
	buf_fini(&r->room);
	buf_fini(&r->notes.joined);
	buf_fini(&r->out);
}

void
request_lend(struct request *from, struct request *to)
{
	assert(to->page == NULL && to->base.p == NULL && to->out.p == NULL);
	to->page = from->page;
	to->reply = from->reply;
	to->body = from->body;
	to->base = from->base;
	to->room = from->room;
	to->out = from->out;
	from->page = NULL;
	from->reply = (struct reply){0};
	from->body = from->base = from->room = from->out = (struct buf){0};
}

static void
give_back_large(struct request *r, struct buf *b)
{
	if (b->size <= KEPT_BYTES)
		return;
	buf_fini(b);
	atomic_store(&r->server->has_freed_much, true);
}

/* Move a buf to where another one was. */
static void
move_buf(struct buf *from, struct buf *to)
{
	buf_fini(to);
	*to = *from;
	*from = (struct buf){.limit = from->limit};
}

void
request_pass_on(struct request *from, struct request *to)
{
	input_budget_release(from);
	give_back_large(from, &from->body);
	page_free(&to->page);
	to->page = from->page;
	from->page = NULL;
	move_buf(&from->body, &to->body);
	move_buf(&from->reply.body, &to->reply.body);
}

/* Release what a request holds only while it is being served. */
static void
release_handler(struct request *r)
{
	meter_end_call(r);
	callers_end(r);
	if (r->context != NULL)
		r->free_context(r->context);
	r->context = NULL;
	identity_free(&r->who);
}

void
request_free(struct request **rp)
{
	struct request *r = *rp;

	if (r == NULL)
		return;
	assert(r->state != REQUEST_SUSPENDED && r->mux_call == NULL);
	duplex_fini(r);
	FCGX_Free(&r->fcgx, 1);
	suspension_free_slot(r);
	streaming_fini(r);
	release_handler(r);
	request_rest(r);
	free(r->http);
	free(r->pending);
	free(r);
	*rp = NULL;
}

static void
print_base(struct request *r)
{
	struct base_url_in in = {
	    .scheme = request_header(r, HEADER_SCHEME),
	    .host = request_header(r, HEADER_HOST),
	    .forwarded_port = request_header(r, HEADER_FORWARDED_PORT),
	    .forwarded_proto = request_header(r, HEADER_FORWARDED_PROTO),
	    .forwarded_host = request_header(r, HEADER_FORWARDED_HOST),
	    .forwarded_prefix = request_header(r, HEADER_FORWARDED_PREFIX),
	    .configured = slice_str(r->server->conf->url),
	};

	base_url_print(&r->base, &in);
}

void
request_limit_silence(struct request *r, int ms)
{
	struct timeval most = {ms / 1000, ms % 1000 * 1000L};

	if (r->is_whole)
		return;
	setsockopt(r->fcgx.ipcFd, SOL_SOCKET, SO_RCVTIMEO, &most, sizeof(most));
}

static void
receive_call(struct request *r, struct mux_call *c)
{
	r->mux_call = c;
	r->fcgx.envp = c->envp;
	r->fcgx.in = &c->body;
	request_step(r, REQUEST_READING);
}

bool
request_receive(struct request *r, struct connection c, int ms)
{
	r->fcgx.ipcFd = c.fd;
	r->is_whole = c.is_whole;
	if (c.call != NULL) {
		receive_call(r, c.call);
		return true;
	}
	/*
	 * Otherwise libfcgi closes the connection, and slowly if no request
	 * comes.
	 */
	r->fcgx.keepConnection = true;
	FCGX_Detach(&r->fcgx);
	request_limit_silence(r, ms);
	request_step(r, REQUEST_READING);
	if (FCGX_Accept_r(&r->fcgx) == 0)
		return true;
	request_step(r, REQUEST_EMPTY);
	return false;
}

/*
 * By which the log names it: that which was sent, if it is 1 to 64 letters,
 * digits and the signs -._ of ASCII, so that it cannot pretend to be more of a
 * line.  Else one is made.
 */
static void
choose_id(struct request *r)
{
	struct slice sent = request_header(r, HEADER_REQUEST_ID);

	if (sent.n > 0 && sent.n < REQUEST_ID_SIZE &&
	    header_consists_of(sent, "-._")) {
		memcpy(r->id, sent.p, sent.n);
		r->id[sent.n] = '\0';
		return;
	}
	snprintf(r->id, sizeof(r->id), "%016" PRIx64,
	    atomic_fetch_add_explicit(
		&r->server->next_id, 1, memory_order_relaxed));
}

/* Set up a request that is served for the first time. */
static void
greet(struct request *r)
{
	if (r->state != REQUEST_QUEUED)
		r->came_us = clock_mono_us();
	else
		meter_note_wait(r);
	r->wait = (struct waiting){0};
	r->poll = (struct polling){0};
	r->token.expires = 0;
	r->front_level = front_trust_check(r);
	choose_id(r);
	r->trace = trace_context_parse(request_header(r, HEADER_TRACEPARENT));
}

void
request_begin(struct request *r)
{
	static char *nothing[] = {NULL};
	char **envp = r->fcgx.envp != NULL ? r->fcgx.envp : nothing;

	params_parse(r->headers, &r->notes, envp);
	memset(r->args, 0, sizeof(r->args));
	buf_reset(&r->body);
	buf_reset(&r->base);
	buf_reset(&r->room);
	buf_reset(&r->out);
	reply_reset(&r->reply);
	failure_reset(&r->failure);
	r->basis = (struct answer_basis){0};
	r->has_non_ascii_login = false;
	r->input.was_refused = false;
	r->answering_ms = ANSWERING_MS;
	if (r->page == NULL)
		r->page = page_new();
	page_reset(r->page);
	(void)page_take_failure(r->page);
	print_base(r);
	if (r->state != REQUEST_DUE)
		greet(r);
	front_trust_filter(r);
	request_resume(r);
}

void
request_resume(struct request *r)
{
	request_step(r, REQUEST_RUNNING);
	log_about(r->id, r->trace.trace_id);
}

static bool
is_from_gateway(const struct request *r)
{
	return slice_is(
	    request_header(r, HEADER_SERVER_SOFTWARE), "rill-gateway");
}

static void
empty_page(struct request *r)
{
	if (r->page == NULL)
		return;
	if (page_bytes(r->page) > KEPT_BYTES)
		atomic_store(&r->server->has_freed_much, true);
	page_reset(r->page);
}

/* Keep the connection for its next request, or close it. */
static void
give_connection_back(struct request *r, bool is_sound)
{
	FCGX_Request *fcgx = &r->fcgx;

	FCGX_Detach(fcgx);
	FCGX_Free(fcgx, !fcgx->keepConnection || !is_sound);
	if (fcgx->ipcFd >= 0)
		connections_keep(r->server->connections, fcgx->ipcFd);
	fcgx->ipcFd = -1;
}

/*
 * Send the answer.  The body is read to its end before: if a connection is
 * closed with something unread, the answer may be lost.  libfcgi instead waits
 * for the web server to close it, however long that goes on speaking.  And on a
 * connection that is kept, what comes after the answer counts as the next
 * request.
 */
static void
send_answer(struct request *r, struct answer answer)
{
	bool is_sound;

	empty_page(r); /* it is printed; sending may take long */
	request_body_drop(r);
	input_budget_release(r);
	/*
	 * An RPC client may say more for as long as it hears nothing.  Others
	 * than the gateway have the request whole before, and lose an answer
	 * that comes while they send it.
	 */
	if (r->protocol->is_rpc && !r->is_whole && is_from_gateway(r))
		request_body_end(r);
	if (r->fcgx.keepConnection)
		request_body_skip(r);
	is_sound =
	    (answer.tail.n == 0 || streaming_send_ahead(r, &answer.head)) &&
	    records_send(&r->fcgx, answer, r->answering_ms);
	is_sound = request_body_skip_rest(r) && is_sound;
	give_connection_back(r, is_sound);
}

static void
end_mux_call(struct request *r)
{
	if (r->mux_call->is_sent_back) {
		r->meter.end = TALLY_CALL_ENDS; /* its retry counts */
		r->meter.timed = TALLY_TIMED;
		mux_send_back(r->mux_call);
	} else {
		mux_reply(
		    r->mux_call, r->protocol->print(r), r->wait.is_followed);
	}
	r->mux_call = NULL;
	r->fcgx.envp = NULL;
	r->fcgx.in = NULL;
	empty_page(r);
}

/* End a streamed reply.  False: the request waits until there is room. */
static bool
end_pieces(struct request *r)
{
	if (!streaming_end(r)) {
		request_step(r, REQUEST_WAITING);
		return false;
	}
	give_connection_back(r, !r->streaming.is_broken);
	return true;
}

void
request_end(struct request *r)
{
	request_step(r, REQUEST_SENDING);
	duplex_fini(r);
	if (request_header(r, HEADER_AUTHORIZATION).n > 0)
		request_wipe_header(r, HEADER_AUTHORIZATION); /* unread */
	if (r->protocol->is_rpc && is_from_gateway(r))
		r->fcgx.appStatus = MUX_OFFER;

	if (r->mux_call != NULL)
		end_mux_call(r);
	else if (!r->streaming.has_begun)
		send_answer(r, r->protocol->print(r));
	else if (!end_pieces(r))
		return;
	streaming_fini(r);
	release_handler(r);
	give_back_large(r, &r->body);
	input_budget_release(r);
	give_back_large(r, &r->out);
	give_back_large(r, &r->reply.body);
	suspension_free_slot(r);
	request_step(r, REQUEST_EMPTY);
	log_about(NULL, NULL);
}

bool
request_has(const struct request *r, enum request_header h)
{
	return r->headers[h].p != NULL;
}

struct slice
request_header(const struct request *r, enum request_header h)
{
	return r->headers[h];
}

bool
request_is_newer(const struct request *r, enum request_header h)
{
	return (r->notes.newer >> h & 1) != 0;
}

void
request_wipe_header(struct request *r, enum request_header h)
{
	struct slice *value = &r->headers[h];

	/* This is libfcgi's own copy, which may be written to. */
	explicit_bzero((char *)(uintptr_t)value->p, value->n);
	value->n = 0;
	request_body_wipe(r);
}

struct slice
request_query(struct request *r, const char *name)
{
	struct slice value;

	return uri_query(&r->uri, name, &value) ? value : slice("", 0);
}
