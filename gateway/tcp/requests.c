#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "gateway/tcp/requests.h"
#include "gateway/tcp/send.h"
#include "lib/array_size.h"
#include "protocol/relay.h"

/* Unary calls in flight at a time: each response may have megabytes. */
#define MAX_UNARY 8

/* A call that writes takes a slot in its worker; it is ended after so long. */
#define IDLE_MS 2000

/* Bytes of the payload of a request that brings no events. */
#define MAX_REQUEST 65000
#define MAX_ACKS    250000

void
tcp_requests_init(struct tcp_requests *all, struct tcp_session *s)
{
	*all = (struct tcp_requests){.session = s};
	TAILQ_INIT(&all->unary);
	TAILQ_INIT(&all->writes);
	LIST_INIT(&all->calls);
	tcp_transactions_init(&all->transactions);
}

static struct slice
copy_part(char **to, struct slice part)
{
	struct slice copy = slice(*to, part.n);

	if (part.n > 0)
		memcpy(*to, part.p, part.n);
	*to += part.n;
	return copy;
}

static void
wipe_who(struct buf *b)
{
	if (b->n > 0)
		explicit_bzero(b->p, b->n);
	buf_fini(b);
}

/* The package's own credentials, or else those of the connection. */
static struct slice
copy_who(char **to, const struct tcp_requests *all, const struct package *p)
{
	const char *first = *to;

	if (!p->has_credentials)
		return copy_part(to, buf_slice(&all->who));
	if (p->token.n > 0)
		return copy_part(to, p->token);
	copy_part(to, p->login);
	copy_part(to, slice_str(":"));
	copy_part(to, p->password);
	return slice(first, (size_t)(*to - first));
}

/* NULL: memory has run out, and the connection ends. */
static struct tcp_request *
make_request(
    struct tcp_requests *all, const struct package *p, struct slice parts)
{
	size_t who = p->has_credentials
			 ? p->token.n + p->login.n + 1 + p->password.n
			 : all->who.n;
	size_t cost = sizeof(struct tcp_request) + who + p->payload.n + parts.n;
	struct tcp_request *q = buf_failed(&all->who) ? NULL : malloc(cost);
	char *to;

	if (q == NULL) {
		all->is_broken = true;
		return NULL;
	}
	*q = (struct tcp_request){
	    .command = p->command, .id = p->id, .cost = cost};
	to = q->bytes;
	q->who = copy_who(&to, all, p);
	q->payload = copy_part(&to, p->payload);
	q->parts = copy_part(&to, parts);
	all->session->kept += cost;
	return q;
}

void
tcp_requests_fini(struct tcp_requests *all)
{
	struct tcp_call *c, *next;

	for (c = LIST_FIRST(&all->calls); c != NULL; c = next) {
		next = LIST_NEXT(c, link);
		tcp_call_free(c);
	}
	tcp_request_list_free(all->session, &all->unary);
	tcp_request_list_free(all->session, &all->writes);
	tcp_transactions_fini(&all->transactions);
	wipe_who(&all->who);
}

/* A call is one account's: another's writes wait until it is through. */
static void
forward_writes(struct tcp_requests *all)
{
	struct tcp_request *q;
	struct tcp_call *c;

	while ((q = TAILQ_FIRST(&all->writes)) != NULL) {
		c = all->writing;
		if (c != NULL && !slice_eq(buf_slice(&c->who), q->who)) {
			if (!TAILQ_EMPTY(&c->requests))
				return;
			tcp_call_free(c);
		}
		TAILQ_REMOVE(&all->writes, q, link);
		if (all->writing == NULL)
			tcp_call_new(all->session, TCP_CALL_WRITE, q);
		else
			tcp_call_add(all->writing, q);
	}
}

void
tcp_requests_resume(struct tcp_requests *all)
{
	struct tcp_request *q;
	struct tcp_call *c;

	forward_writes(all);
	if (output_buffer_is_full(&all->session->output))
		return;
	while (
	    all->nunary < MAX_UNARY && (q = TAILQ_FIRST(&all->unary)) != NULL) {
		TAILQ_REMOVE(&all->unary, q, link);
		tcp_call_new(all->session, TCP_CALL_UNARY, q);
	}
	for (c = LIST_FIRST(&all->calls); all->has_paused && c != NULL;
	     c = LIST_NEXT(c, link))
		tcp_call_resume(c);
	all->has_paused = false;
}

static struct tcp_request *
queue_request(struct tcp_requests *all, struct tcp_request_list *list,
    const struct package *p, struct slice parts)
{
	struct tcp_request *q = make_request(all, p, parts);

	if (q == NULL)
		return NULL;
	q->token = ++all->session->gateway->last_tcp_id;
	all->backlog += q->cost;
	TAILQ_INSERT_TAIL(list, q, link);
	return q;
}

static void
handle_unary(struct tcp_requests *all, const struct package *p)
{
	queue_request(all, &all->unary, p, slice("", 0));
}

static void
handle_write(struct tcp_requests *all, const struct package *p)
{
	queue_request(all, &all->writes, p, slice("", 0));
}

/* Wrong credentials count, too: each request that has no others is refused. */
static void
handle_sign_in(struct tcp_requests *all, const struct package *p)
{
	if (!p->has_credentials) {
		tcp_send(all->session, TCP_NOT_AUTHENTICATED, &p->id,
		    slice_str("The package has no credentials."));
		return;
	}
	wipe_who(&all->who);
	buf_add_slice(&all->who, p->token);
	buf_add_slice(&all->who, p->login);
	if (p->token.n == 0)
		buf_add_char(&all->who, ':');
	buf_add_slice(&all->who, p->password);
	handle_unary(all, p);
}

/* 0, which no transaction has, if the package names none. */
static uint64_t
transaction_id(const struct package *p)
{
	Pb__TcpTransactionId *m = package_unpack_field(
	    &pb__tcp_transaction_id__descriptor, p->payload);
	uint64_t id = m == NULL ? 0 : (uint64_t)m->transaction;

	pb__tcp_transaction_id__free_unpacked(m, NULL);
	return id;
}

static void
handle_part(struct tcp_requests *all, const struct package *p)
{
	Pb__TcpStarted m = PB__TCP_STARTED__INIT;
	uint64_t id = transaction_id(p);
	bool is_added =
	    tcp_transactions_add(&all->transactions, id, p->payload);

	m.transaction = (int64_t)id;
	m.result = is_added ? PB__TCP_RESULT__TCP_DONE
			    : PB__TCP_RESULT__TCP_NO_TRANSACTION;
	tcp_send_message(all->session, p->command + 1, &p->id, &m.base);
}

static void
handle_commit(struct tcp_requests *all, const struct package *p)
{
	Pb__TcpCommitted m = PB__TCP_COMMITTED__INIT;
	uint64_t id = transaction_id(p);
	struct slice parts = tcp_transactions_parts(&all->transactions, id);
	struct tcp_request *q;

	if (parts.n == 0) {
		m.transaction = (int64_t)id;
		m.result = PB__TCP_RESULT__TCP_NO_TRANSACTION;
		m.first = m.last = -1;
		tcp_send_message(all->session, p->command + 1, &p->id, &m.base);
	} else if ((q = queue_request(all, &all->writes, p, parts)) != NULL) {
		q->transaction = id;
	}
}

/* NULL: there is none. */
static struct tcp_call *
find_subscription(const struct tcp_requests *all, const struct correlation *id)
{
	const struct tcp_request *q;
	struct tcp_call *c;

	for (c = LIST_FIRST(&all->calls); c != NULL; c = LIST_NEXT(c, link))
		if ((q = tcp_call_subscription(c)) != NULL &&
		    memcmp(q->id.b, id->b, sizeof(id->b)) == 0)
			break;
	return c;
}

static void
handle_subscription(struct tcp_requests *all, const struct package *p)
{
	struct tcp_call *before = find_subscription(all, &p->id);
	struct tcp_request *q;

	if (before != NULL)
		tcp_call_free(before);
	if (all->nsubscriptions >= all->session->gateway->options->max_calls) {
		tcp_send_bad_request(all->session, &p->id,
		    slice_str("The connection has reached the subscription "
			      "limit set by rill-gateway --max-calls."));
	} else if ((q = make_request(all, p, slice("", 0))) != NULL) {
		tcp_call_new(all->session,
		    p->command == TCP_CONSUME ? TCP_CALL_CONSUME
					      : TCP_CALL_FOLLOW,
		    q);
	}
}

static void
send_unsubscribed(struct tcp_requests *all, const struct correlation *id)
{
	Pb__TcpDropped m = PB__TCP_DROPPED__INIT;

	m.reason = PB__TCP_DROPPED__REASON__UNSUBSCRIBED;
	tcp_send_message(all->session, TCP_DROPPED, id, &m.base);
}

static void
handle_unsubscription(struct tcp_requests *all, const struct package *p)
{
	struct tcp_call *c = find_subscription(all, &p->id);

	if (c != NULL)
		tcp_call_free(c);
	send_unsubscribed(all, &p->id);
}

/* Those for a subscription that is over come late, and have no response. */
static void
handle_acks(struct tcp_requests *all, const struct package *p)
{
	struct tcp_call *c = find_subscription(all, &p->id);

	if (c != NULL && c->kind == TCP_CALL_CONSUME)
		tcp_call_send_ack(c, p);
}

static const struct known_command {
	unsigned int command;
	void (*handle)(struct tcp_requests *, const struct package *);
	size_t max; /* bytes of its payload */
} known_commands[] = {
    {TCP_APPEND, handle_write, PACKAGE_MAX},
    {TCP_DELETE, handle_write, MAX_REQUEST},
    {TCP_ACK, handle_acks, MAX_ACKS},
    {TCP_NAK, handle_acks, MAX_ACKS},
    {TCP_READ_EVENT, handle_unary, MAX_REQUEST},
    {TCP_READ_STREAM, handle_unary, MAX_REQUEST},
    {TCP_READ_STREAM_BACK, handle_unary, MAX_REQUEST},
    {TCP_READ_ALL, handle_unary, MAX_REQUEST},
    {TCP_READ_ALL_BACK, handle_unary, MAX_REQUEST},
    {TCP_READ_FILTERED, handle_unary, MAX_REQUEST},
    {TCP_READ_FILTERED_BACK, handle_unary, MAX_REQUEST},
    {TCP_TRANSACTION_START, handle_unary, MAX_REQUEST},
    {TCP_TRANSACTION_WRITE, handle_part, PACKAGE_MAX},
    {TCP_TRANSACTION_COMMIT, handle_commit, MAX_REQUEST},
    {TCP_SUBSCRIBE, handle_subscription, MAX_REQUEST},
    {TCP_SUBSCRIBE_FILTERED, handle_subscription, MAX_REQUEST},
    {TCP_CONSUME, handle_subscription, MAX_REQUEST},
    {TCP_UNSUBSCRIBE, handle_unsubscription, MAX_REQUEST},
    {TCP_GROUP_CREATE, handle_unary, MAX_REQUEST},
    {TCP_GROUP_UPDATE, handle_unary, MAX_REQUEST},
    {TCP_GROUP_DELETE, handle_unary, MAX_REQUEST},
    {TCP_SCAVENGE, handle_unary, MAX_REQUEST},
    {TCP_AUTHENTICATE, handle_sign_in, MAX_REQUEST},
};

/* A request's who is "login:password", or without a colon it is a token. */
static bool
can_relay_credentials(const struct package *p)
{
	return slice_find(p->login, ':') == p->login.n &&
	       slice_find(p->token, ':') == p->token.n &&
	       slice_find(p->token, '\0') == p->token.n;
}

void
tcp_requests_handle(struct tcp_requests *all, const struct package *p)
{
	const size_t n = ARRAY_SIZE(known_commands);
	const struct known_command *known = known_commands;
	char why[100];

	while (known < known_commands + n && known->command != p->command)
		known++;
	if (known == known_commands + n) {
		snprintf(
		    why, sizeof(why), "Unknown command 0x%02X.", p->command);
		tcp_send_bad_request(all->session, &p->id, slice_str(why));
	} else if (p->payload.n > known->max) {
		snprintf(why, sizeof(why),
		    "The message has %zu bytes; the limit is %zu.",
		    p->payload.n, known->max);
		tcp_send_bad_request(all->session, &p->id, slice_str(why));
	} else if (!can_relay_credentials(p)) {
		tcp_send(all->session, TCP_NOT_AUTHENTICATED, &p->id,
		    slice_str("Sign in with a login (without a colon) and a "
			      "password, or with a JSON Web Token."));
	} else {
		known->handle(all, p);
	}
}

void
tcp_requests_unsubscribe_all(struct tcp_requests *all)
{
	const struct tcp_request *q;
	struct tcp_call *c, *next;

	for (c = LIST_FIRST(&all->calls); c != NULL; c = next) {
		next = LIST_NEXT(c, link);
		if ((q = tcp_call_subscription(c)) == NULL)
			continue;
		/* Clients retry an unconfirmed one by themselves. */
		if (q->token != 0)
			send_unsubscribed(all, &q->id);
		tcp_call_free(c);
	}
}

bool
tcp_requests_check(struct tcp_requests *all, int64_t now)
{
	struct tcp_call *c = all->writing;

	if (c != NULL && TAILQ_EMPTY(&c->requests) &&
	    now - c->since_ms >= IDLE_MS)
		tcp_call_free(c);
	for (c = LIST_FIRST(&all->calls); c != NULL; c = LIST_NEXT(c, link))
		if (!tcp_call_check(c, now))
			return false;
	return true;
}
