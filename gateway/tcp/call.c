#include "config.h"

#include <nettle/base64.h>
#include <stdlib.h>

#include "gateway/tcp/call.h"
#include "gateway/tcp/send.h"
#include "gateway/tcp/session.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/net/fastcgi.h"
#include "protocol/relay.h"

/* After so many failed attempts, it is the client's turn to retry. */
#define MAX_RETRIES 5

/*
 * While no worker can serve them, requests are retried after a pause: a
 * subscription indefinitely, others for less than the 7 s that clients wait.
 */
#define RETRY_MS   200
#define TIMEOUT_MS 3000

/* Responses up to this size need no reservation.  No read brings more. */
#define SMALL_RESPONSE ((size_t)2 * CONNECTION_READ_SIZE)
#define STANDSTILL_MS  500

/* Statuses of gRPC by which a worker ends a call. */
#define STATUS_INVALID         "3"
#define STATUS_EXHAUSTED       "8"
#define STATUS_UNAVAILABLE     "14"
#define STATUS_UNAUTHENTICATED "16"

static const struct upstream_events upstream_events;

static struct gateway *
gateway_of(const struct tcp_call *c)
{
	return c->session->gateway;
}

static bool
is_duplex(const struct tcp_call *c)
{
	return c->kind == TCP_CALL_WRITE || c->kind == TCP_CALL_CONSUME;
}

static bool
subscribes(const struct tcp_call *c)
{
	return c->kind == TCP_CALL_FOLLOW || c->kind == TCP_CALL_CONSUME;
}

const struct tcp_request *
tcp_call_subscription(const struct tcp_call *c)
{
	return subscribes(c) ? TAILQ_FIRST(&c->requests) : NULL;
}

/* Whether it is a subscription, and its client knows that. */
static bool
is_confirmed(const struct tcp_call *c)
{
	const struct tcp_request *q = tcp_call_subscription(c);

	return q != NULL && q->token != 0;
}

static struct reservations *
budget_of(const struct tcp_call *c)
{
	return &c->session->gateway->reservations;
}

/* One that exceeds the limit by itself fits when there is no other. */
static bool
fits_budget(const struct tcp_call *c, size_t bytes)
{
	uint64_t granted = budget_of(c)->bytes;

	return granted == 0 ||
	       granted + bytes <= c->session->gateway->max_unread;
}

/* A client that has not read what it was sent keeps nobody waiting. */
static struct tcp_call *
first_queued(const struct reservations *all)
{
	struct tcp_call *c = TAILQ_FIRST(&all->queue);

	while (c != NULL && output_buffer_is_full(&c->session->output))
		c = TAILQ_NEXT(c, reservation.link);
	return c;
}

/* Release it, or leave the queue. */
static void
cancel_reservation(struct tcp_call *c)
{
	if (c->reservation.is_queued)
		TAILQ_REMOVE(&budget_of(c)->queue, c, reservation.link);
	else
		budget_of(c)->bytes -= c->reservation.bytes;
	c->reservation = (struct reservation){0};
}

static void
grant_memory(struct tcp_call *c, size_t bytes)
{
	cancel_reservation(c);
	c->reservation.bytes = bytes;
	budget_of(c)->bytes += bytes;
	budget_of(c)->moved_ms = (int64_t)uv_now(&c->session->gateway->loop);
}

/*
 * Reserve for a response of this size, if that is possible at once.  A call
 * that has a reservation already may always enlarge it.
 */
static bool
try_reserve(struct tcp_call *c, size_t bytes)
{
	const struct reservation *r = &c->reservation;

	if (r->is_queued ||
	    (r->bytes == 0 &&
		(!fits_budget(c, bytes) || first_queued(budget_of(c)) != NULL)))
		return false;
	if (r->bytes < bytes)
		grant_memory(c, bytes);
	return true;
}

/* Wait for it instead: tcp_calls_admit() will resume the call. */
static void
await_memory(struct tcp_call *c, size_t bytes)
{
	if (c->reservation.is_queued)
		return;
	c->reservation =
	    (struct reservation){.bytes = bytes, .is_queued = true};
	TAILQ_INSERT_TAIL(&budget_of(c)->queue, c, reservation.link);
}

/* The response is in the session's output, which takes over the reservation. */
static void
hand_over_reservation(struct tcp_call *c)
{
	if (c->reservation.is_queued)
		return;
	c->session->reserved += c->reservation.bytes;
	c->reservation.bytes = 0;
}

void
tcp_calls_release(struct tcp_session *s)
{
	s->gateway->reservations.bytes -= s->reserved;
	s->reserved = 0;
}

bool
tcp_calls_are_stalled(const struct gateway *g, int64_t now)
{
	return first_queued(&g->reservations) != NULL &&
	       now - g->reservations.moved_ms >= STANDSTILL_MS;
}

/* Subscriptions last, so they do not count as backlog. */
static void
free_request(struct tcp_session *s, struct tcp_request *q)
{
	s->kept -= q->cost;
	if (q->command != TCP_SUBSCRIBE &&
	    q->command != TCP_SUBSCRIBE_FILTERED && q->command != TCP_CONSUME)
		s->requests.backlog -= q->cost;
	explicit_bzero(q->bytes, q->who.n);
	free(q);
}

void
tcp_request_list_free(struct tcp_session *s, struct tcp_request_list *list)
{
	struct tcp_request *q, *next;

	for (q = TAILQ_FIRST(list); q != NULL; q = next) {
		next = TAILQ_NEXT(q, link);
		free_request(s, q);
	}
	TAILQ_INIT(list);
}

static void
submit_call(struct tcp_call *c)
{
	c->is_submitted = true;
	c->upstream.is_sent = false;
	worker_pool_submit(&gateway_of(c)->workers, &c->upstream);
}

static void
forget_unread(struct tcp_call *c)
{
	c->session->kept -= c->unread;
	c->session->requests.backlog -= c->unread;
	c->unread = 0;
}

static void
cancel_upstream(struct tcp_call *c)
{
	worker_pool_cancel(&gateway_of(c)->workers, &c->upstream);
	forget_unread(c);
	cancel_reservation(c);
	gateway_of(c)->metrics.response_bytes -= c->input.n;
	buf_fini(&c->input);
	cgi_response_fini(&c->response);
	c->response = (struct cgi_response){0};
	c->is_submitted = c->may_send = c->is_paused = false;
}

void
tcp_call_new(
    struct tcp_session *s, enum tcp_call_kind kind, struct tcp_request *q)
{
	struct tcp_call *c = xcalloc(1, sizeof(*c));

	c->session = s;
	c->kind = kind;
	c->since_ms = (int64_t)uv_now(&s->gateway->loop);
	c->upstream =
	    (struct upstream_request){.events = &upstream_events, .owner = c};
	c->upstream.is_duplex = is_duplex(c);
	c->upstream.must_flush = kind == TCP_CALL_CONSUME;
	buf_add_slice(&c->who, q->who);
	TAILQ_INIT(&c->requests);
	TAILQ_INSERT_TAIL(&c->requests, q, link);
	s->gateway->metrics.calls++;
	LIST_INSERT_HEAD(&s->requests.calls, c, link);
	if (kind == TCP_CALL_WRITE)
		s->requests.writing = c;
	s->requests.nunary += kind == TCP_CALL_UNARY;
	s->requests.nsubscriptions += subscribes(c);
	submit_call(c);
}

void
tcp_call_free(struct tcp_call *c)
{
	struct tcp_requests *all = &c->session->requests;

	LIST_REMOVE(c, link);
	if (c->kind == TCP_CALL_WRITE)
		all->writing = NULL;
	all->nunary -= c->kind == TCP_CALL_UNARY;
	all->nsubscriptions -= subscribes(c);
	tcp_request_list_free(c->session, &c->requests);
	cancel_upstream(c);
	gateway_of(c)->metrics.calls--;
	if (c->who.n > 0)
		explicit_bzero(c->who.p, c->who.n);
	buf_fini(&c->who);
	free(c);
}

/* The flush has the session start requests that waited for this call. */
static void
end_call(struct tcp_call *c)
{
	output_buffer_flush(&c->session->output);
	tcp_call_free(c);
}

static void
send_message(struct tcp_call *c, const struct relay *m)
{
	struct buf *out = upstream_out(&c->upstream),
		   *scratch = &gateway_of(c)->message;

	buf_reset(scratch);
	relay_add_head(scratch, m);
	buf_fail_with(out, scratch);
	fastcgi_add_content(out, FASTCGI_STDIN, buf_slice(scratch));
	fastcgi_add_content(out, FASTCGI_STDIN, m->payload);
}

static void
send_request(struct tcp_call *c, const struct tcp_request *q)
{
	unsigned int flags = c->session->is_narrow ? RELAY_NARROW : 0;

	if (c->kind == TCP_CALL_WRITE && c->retries > 0)
		flags |= RELAY_RETRIED;
	fastcgi_add_content(
	    upstream_out(&c->upstream), FASTCGI_STDIN, q->parts);
	send_message(
	    c, &(struct relay){q->command, flags, q->token, q->payload});
}

static void
send_all(struct tcp_call *c)
{
	const struct tcp_request *q;

	c->may_send = true;
	for (q = TAILQ_FIRST(&c->requests); q != NULL; q = TAILQ_NEXT(q, link))
		send_request(c, q);
}

void
tcp_call_add(struct tcp_call *c, struct tcp_request *q)
{
	assert(c->kind == TCP_CALL_WRITE);
	if (TAILQ_EMPTY(&c->requests))
		c->since_ms = (int64_t)uv_now(&gateway_of(c)->loop);
	TAILQ_INSERT_TAIL(&c->requests, q, link);
	if (c->may_send)
		send_request(c, q);
}

void
tcp_call_send_ack(struct tcp_call *c, const struct package *p)
{
	size_t n = RELAY_PREFIX + RELAY_HEAD + p->payload.n;

	if (!c->may_send)
		return;
	send_message(
	    c, &(struct relay){.command = p->command, .payload = p->payload});
	c->unread += n;
	c->session->kept += n;
	c->session->requests.backlog += n;
}

static void
add_credentials(struct buf *b, struct slice who)
{
	char value[sizeof("Basic ") + BASE64_ENCODE_RAW_LENGTH(TCP_WHO_MAX)] =
	    "Basic ";

	assert(who.n <= TCP_WHO_MAX);
	base64_encode_raw(value + strlen(value), who.n, (const uint8_t *)who.p);
	fastcgi_add_string(b, "HTTP_AUTHORIZATION", value);
	explicit_bzero(value, sizeof(value));
}

static void
add_token(struct buf *b, struct slice token)
{
	static const char scheme[] = "Bearer ";
	const size_t n = strlen(scheme) + token.n;
	char *value = xmalloc(n);

	memcpy(mempcpy(value, scheme, strlen(scheme)), token.p, token.n);
	fastcgi_add_pair(b, slice_str("HTTP_AUTHORIZATION"), slice(value, n));
	explicit_bzero(value, n);
	free(value);
}

static void
add_parameters(struct buf *b, const struct tcp_call *c)
{
	static const char *const paths[] = {[TCP_CALL_UNARY] = RELAY_ASK,
	    [TCP_CALL_WRITE] = RELAY_WRITE,
	    [TCP_CALL_FOLLOW] = RELAY_FOLLOW,
	    [TCP_CALL_CONSUME] = RELAY_CONSUME};
	const struct tcp_session *s = c->session;

	buf_add_slice(b, buf_slice(&s->parameters));
	buf_fail_with(b, &s->parameters);
	buf_fail_with(b, &c->who);
	fastcgi_add_string(b, "REQUEST_METHOD", "POST");
	fastcgi_add_string(b, "REQUEST_URI", paths[c->kind]);
	fastcgi_add_string(
	    b, "REQUEST_SCHEME", s->ends.has_tls ? "https" : "http");
	fastcgi_add_string(b, "CONTENT_TYPE", "application/grpc");
	if (is_duplex(c))
		fastcgi_add_string(b, "RILL_TWO_WAY", "1");
	if (s->gateway->options->is_insecure && !s->ends.is_proxied)
		fastcgi_add_string(b, "RILL_INSECURE", "1");
	if (s->name.n > 0)
		fastcgi_add_pair(
		    b, slice_str("HTTP_CONNECTION_NAME"), buf_slice(&s->name));
	if (slice_find(buf_slice(&c->who), ':') < c->who.n)
		add_credentials(b, buf_slice(&c->who));
	else if (c->who.n > 0)
		add_token(b, buf_slice(&c->who));
}

/* A duplex call's body follows the response's head: see http2/call.h. */
static void
on_ready(void *owner)
{
	struct tcp_call *c = owner;
	struct buf *out = upstream_out(&c->upstream), parameters = {0};

	add_parameters(&parameters, c);
	fastcgi_add_begin(out);
	fastcgi_add_content(out, FASTCGI_PARAMS, buf_slice(&parameters));
	if (c->kind != TCP_CALL_WRITE) /* that one ends when it is idle */
		gateway_add_file_limit(gateway_of(c), &c->upstream);
	fastcgi_add_end(out, FASTCGI_PARAMS);
	buf_fini_part(&parameters, out);
	if (is_duplex(c))
		return;
	send_all(c);
	fastcgi_add_end(out, FASTCGI_STDIN);
	c->upstream.is_sent = true;
}

static void
on_written(void *owner)
{
	struct tcp_call *c = owner;

	if (c->unread > 0)
		output_buffer_flush(&c->session->output); /* it may read on */
	forget_unread(c);
}

/* NULL: the message matches no request. */
static struct tcp_request *
find_request(const struct tcp_call *c, const struct relay *m)
{
	struct tcp_request *q = TAILQ_FIRST(&c->requests);

	while (c->kind == TCP_CALL_WRITE && q != NULL && q->token != m->token)
		q = TAILQ_NEXT(q, link);
	return q;
}

static void
complete_request(
    struct tcp_call *c, struct tcp_request *q, const struct relay *m)
{
	struct tcp_transactions *open = &c->session->requests.transactions;
	bool stays_open = (m->flags & RELAY_OPEN) != 0;

	if (m->command == TCP_BAD_REQUEST)
		tcp_send_bad_request(c->session, &q->id, m->payload);
	else if (m->command != TCP_NOTHING)
		tcp_send(c->session, m->command, &q->id, m->payload);
	if ((m->flags & RELAY_MORE) != 0) {
		q->token = m->token;
		return;
	}
	TAILQ_REMOVE(&c->requests, q, link);
	if (q->command == TCP_TRANSACTION_START && stays_open)
		tcp_transactions_start(open, q->token, q->payload);
	else if (q->command == TCP_TRANSACTION_COMMIT && !stays_open)
		tcp_transactions_end(open, q->transaction);
	free_request(c->session, q);
}

/* Pass on the messages that are whole.  False: one makes no sense. */
static bool
forward_messages(struct tcp_call *c, struct slice *rest)
{
	struct tcp_request *q;
	struct relay m;
	size_t n;

	while (rest->n >= RELAY_PREFIX &&
	       (n = be_get32((const unsigned char *)rest->p + 1)) <=
		   rest->n - RELAY_PREFIX) {
		if (!relay_read(&m, slice(rest->p + RELAY_PREFIX, n)) ||
		    (q = find_request(c, &m)) == NULL)
			return false;
		*rest = slice_from(*rest, RELAY_PREFIX + n);
		c->retries = 0;
		c->since_ms = (int64_t)uv_now(&gateway_of(c)->loop);
		gateway_of(c)->metrics.tcp_responses +=
		    m.command != TCP_NOTHING;
		c->session->forwarded += n;
		hand_over_reservation(c);
		complete_request(c, q, &m);
	}
	return true;
}

/* False: it makes no sense, or memory has run out. */
static bool
handle_piece(void *owner, struct slice rest)
{
	struct tcp_call *c = owner;
	size_t before = c->input.n;
	bool is_valid;

	if (before > 0) {
		buf_add_slice(&c->input, rest);
		rest = buf_slice(&c->input);
	}
	is_valid = forward_messages(c, &rest);
	package_keep_rest(&c->input, rest);
	gateway_of(c)->metrics.response_bytes +=
	    c->input.n - before; /* or less */
	return is_valid && !buf_failed(&c->input);
}

static void
log_failure(struct tcp_call *c, const char *what)
{
	if (log_burst_admit(&gateway_of(c)->failures, clock_mono_ms()))
		log_warn("tcp", "%s", what);
}

/* Answer the oldest requests on a worker's behalf, and retry the rest. */
static void
refuse_requests(struct tcp_call *c, struct relay m, size_t max)
{
	struct tcp_request *q;

	while (max-- > 0 && (q = TAILQ_FIRST(&c->requests)) != NULL) {
		/* A commit may be tried again; what was to start has not. */
		m.flags = q->command == TCP_TRANSACTION_COMMIT ? RELAY_OPEN : 0;
		complete_request(c, q, &m);
	}
	cancel_upstream(c);
	if (TAILQ_EMPTY(&c->requests))
		end_call(c);
	else
		submit_call(c);
}

static void
retry_later(struct tcp_call *c)
{
	cancel_upstream(c);
	c->retry_ms = (int64_t)uv_now(&gateway_of(c)->loop) + RETRY_MS;
}

/* It is the client's turn to try again, if it does that. */
static void
give_up(struct tcp_call *c)
{
	Pb__TcpNotHandled not_ready = PB__TCP_NOT_HANDLED__INIT;
	uint8_t packed[NUMBER_FIELD_MAX];
	struct relay m = {.command = TCP_NOT_HANDLED};

	not_ready.reason = PB__TCP_NOT_HANDLED__REASON__NOT_READY;
	m.payload =
	    slice(packed, pb__tcp_not_handled__pack(&not_ready, packed));
	if (is_confirmed(c))
		retry_later(c);
	else
		refuse_requests(c, m, SIZE_MAX);
}

static bool
has_time(const struct tcp_call *c)
{
	return (int64_t)uv_now(&gateway_of(c)->loop) - c->since_ms < TIMEOUT_MS;
}

static void
retry_or_give_up(struct tcp_call *c)
{
	if (has_time(c))
		retry_later(c);
	else
		give_up(c);
}

static void
retry_call(struct tcp_call *c)
{
	if (TAILQ_EMPTY(&c->requests)) {
		end_call(c);
	} else if (++c->retries > MAX_RETRIES) {
		log_failure(
		    c, "Workers keep ending a request without a response.");
		give_up(c);
	} else {
		cancel_upstream(c);
		submit_call(c);
	}
}

/*
 * Reserve memory for the message that has begun, or wait for it.  A unary call
 * is then retried, because it would hold a thread of its worker.
 */
static void
reserve_message(struct tcp_call *c)
{
	size_t n = c->input.n < RELAY_PREFIX
		       ? 0
		       : be_get32((const unsigned char *)c->input.p + 1);
	bool is_behind = subscribes(c) && c->reservation.bytes == 0 &&
			 output_buffer_is_full(&c->session->output);

	if (n <= SMALL_RESPONSE || (!is_behind && try_reserve(c, n)))
		return;
	if (c->kind == TCP_CALL_UNARY)
		cancel_upstream(c);
	else
		upstream_pause(&c->upstream);
	await_memory(c, n);
}

static void
on_output(void *owner, struct slice rest)
{
	struct tcp_call *c = owner;

	if (cgi_response_read(&c->response, rest, handle_piece, c) != NULL) {
		log_failure(c, "A worker's response cannot be forwarded.");
		give_up(c);
		return;
	}
	if (!c->may_send && c->response.is_chunked)
		send_all(c);
	reserve_message(c);
	if (subscribes(c) && c->reservation.bytes == 0 &&
	    output_buffer_is_full(&c->session->output)) {
		c->is_paused = c->session->requests.has_paused = true;
		upstream_pause(&c->upstream);
	}
}

void
tcp_call_resume(struct tcp_call *c)
{
	if (c->is_paused && c->upstream.channel != NULL &&
	    !c->reservation.is_queued)
		upstream_resume(&c->upstream);
	c->is_paused = false;
}

void
tcp_calls_admit(struct gateway *g)
{
	struct tcp_call *c;

	while ((c = first_queued(&g->reservations)) != NULL &&
	       fits_budget(c, c->reservation.bytes)) {
		grant_memory(c, c->reservation.bytes);
		if (c->is_submitted)
			upstream_resume(&c->upstream);
		else
			submit_call(c);
	}
}

/* Of the trailers, or of a response that has only headers. */
static struct slice
find_field(const struct cgi_response *a, const char *name)
{
	struct slice lines = buf_slice(a->is_chunked ? &a->trailers : &a->head);
	struct cgi_field f;

	while (cgi_take_field(&lines, &f))
		if (slice_is(f.name, name))
			return f.value;
	return slice("", 0);
}

/*
 * Whether a worker has refused the call for now.  Only a new subscription is
 * told that the worker has no slot for it.
 */
static bool
is_retryable(const struct tcp_call *c, struct slice status)
{
	return !c->response.is_chunked &&
	       (slice_is(status, STATUS_UNAVAILABLE) ||
		   (slice_is(status, STATUS_EXHAUSTED) &&
		       (c->kind == TCP_CALL_WRITE || is_confirmed(c))));
}

/*
 * A worker that ends a call has answered all that it took.  So what it finds
 * invalid is the oldest request that is left.
 */
static void
on_ended(void *owner)
{
	struct tcp_call *c = owner;
	struct slice status = find_field(&c->response, "grpc-status");
	struct relay m = {.command = TCP_BAD_REQUEST,
	    .payload = find_field(&c->response, "grpc-message")};

	if (slice_is(status, STATUS_UNAUTHENTICATED))
		m.command = TCP_NOT_AUTHENTICATED;
	if (is_retryable(c, status))
		retry_or_give_up(c);
	else if (slice_is(status, STATUS_UNAVAILABLE) && !subscribes(c) &&
		 !has_time(c))
		give_up(c); /* the worker timed out waiting for its store */
	else if (slice_is(status, STATUS_UNAVAILABLE) || m.payload.n == 0)
		retry_call(c);
	else
		refuse_requests(
		    c, m, slice_is(status, STATUS_INVALID) ? 1 : SIZE_MAX);
}

static void
on_failed(void *owner, enum worker_failure why)
{
	struct tcp_call *c = owner;

	if (why == WORKER_ABSENT) {
		log_failure(c, "No worker can be reached.");
		give_up(c);
	} else if (why == WORKER_NO_FILES) {
		log_failure(c, GATEWAY_NO_FILES);
		give_up(c);
	} else if (c->response.part == CGI_DONE) {
		on_ended(c);
	} else {
		retry_call(c);
	}
}

static const struct upstream_events upstream_events = {.ready = on_ready,
    .output = on_output,
    .written = on_written,
    .ended = on_ended,
    .failed = on_failed};

bool
tcp_call_check(struct tcp_call *c, int64_t now)
{
	if (c->is_submitted && c->response.is_chunked && subscribes(c)) {
		c->since_ms = now; /* it has a worker, if no news */
		c->retries = 0;
	}
	if (!c->is_submitted && !c->reservation.is_queued && now >= c->retry_ms)
		submit_call(c);
	return !is_confirmed(c) ||
	       now - c->since_ms < gateway_of(c)->options->silence_ms;
}
