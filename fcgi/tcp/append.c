/*
 * append - appends, deletions and commits of the TCP protocol, all of a
 * connection in one call.
 *
 * A transaction comes whole, when it is committed: its start, its writes, and
 * the commit, one behind the other.
 */
#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/append_messages.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/batch_call.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/relay.h"
#include "store/base/conf.h"
#include "store/events/message.h"
#include "store/streams/refusal.h"

/* No more than one append is open at a time. */
static const struct guid the_open_one;

static struct batch_append *
begin_write(struct batching *b, struct request *r, ProtobufCBinaryData stream,
    int64_t expected)
{
	struct batch_append *a =
	    batching_begin(b, r->who, &the_open_one, message_text(stream));

	a->append.expected = expected;
	if (expected < EXPECT_ANY && expected != EXPECT_STREAM)
		batching_refuse(a,
		    "The expected version must be an event number, -1 (no "
		    "stream), -2 (any) or -4 (the stream exists).");
	return a;
}

/* One that is only there to be refused, in its turn. */
static struct batch_append *
begin_malformed(struct batching *b, struct request *r)
{
	struct batch_append *a =
	    batching_begin(b, r->who, &the_open_one, slice_str("?"));

	batching_refuse(a, RELAYED_MALFORMED);
	return a;
}

static void
take_event(struct batch_append *a, const Pb__TcpNewEvent *m)
{
	char text[GUID_TEXT_LEN + 1];
	struct body_event ev;
	struct guid id;

	if (m == NULL || m->id.len != sizeof(id.b)) {
		batching_refuse(a,
		    "An event is malformed, or its id is not 16 bytes long.");
		return;
	}
	id = tcp_answer_guid(m->id.data);
	guid_print(text, &id);
	ev = (struct body_event){.id = slice(text, GUID_TEXT_LEN),
	    .type = message_text(m->type),
	    .data = message_text(m->data),
	    .metadata = message_text(m->metadata)};
	a->result = proposed_add_bytes(&a->body, &ev, (m->is_json & 1) != 0);
}

static void
take_events(struct batch_append *a, const ProtobufCBinaryData *events, size_t n,
    struct page *pg)
{
	size_t i;

	for (i = 0; i < n && a->result == ERR_OK; i++)
		take_event(a, message_read(&pb__tcp_new_event__descriptor,
				  message_text(events[i]), pg));
}

static void
insist_on_master(struct batch_append *a, struct request *r, bool needs_master)
{
	if (a->result == ERR_OK && needs_master && relayed_is_replica(r))
		a->result = ERR_NOT_MASTER;
}

static struct batch_append *
take_append(struct batching *b, struct request *r, const struct relay *m)
{
	const Pb__TcpAppend *p =
	    message_read(&pb__tcp_append__descriptor, m->payload, r->page);
	struct batch_append *a;

	if (p == NULL)
		return begin_malformed(b, r);
	a = begin_write(b, r, p->stream, p->expected);
	insist_on_master(a, r, p->needs_master);
	batching_count_bytes(b, a, m->payload.n);
	take_events(a, p->events, p->n_events, r->page);
	return a;
}

/*
 * A deletion's id is made of its ticket.  So when the gateway repeats it, it
 * does not delete what was appended behind it.
 */
static struct batch_append *
take_change(struct batching *b, struct request *r, const struct relay *m)
{
	const Pb__TcpStreamChange *p = message_read(
	    &pb__tcp_stream_change__descriptor, m->payload, r->page);
	struct batch_append *a;
	unsigned char ticket[8];

	if (p == NULL)
		return begin_malformed(b, r);
	a = begin_write(b, r, p->stream, p->expected);
	if (m->command == TCP_TRANSACTION_START)
		return a;
	insist_on_master(a, r, p->needs_master);
	a->append.kind = p->is_hard ? APPEND_HARD_DELETE : APPEND_SOFT_DELETE;
	be_put64(ticket, m->note);
	guid_from_name(&a->append.deletion, slice(ticket, sizeof(ticket)));
	a->append.has_deletion = true;
	return a;
}

static void
take_part(struct batching *b, struct request *r, struct batch_append *a,
    const struct relay *m)
{
	const Pb__TcpTransactionWrite *p = message_read(
	    &pb__tcp_transaction_write__descriptor, m->payload, r->page);

	batching_count_bytes(b, a, m->payload.n);
	if (p == NULL)
		batching_refuse(a, RELAYED_MALFORMED);
	else
		take_events(a, p->events, p->n_events, r->page);
}

static void
take_commit(struct request *r, struct batch_append *a, const struct relay *m)
{
	const Pb__TcpCommit *p =
	    message_read(&pb__tcp_commit__descriptor, m->payload, r->page);

	if (p == NULL) {
		batching_refuse(a, RELAYED_MALFORMED);
		return;
	}
	a->transaction = p->transaction;
	insist_on_master(a, r, p->needs_master);
}

/* A batch_voice's take. */
static bool
take_write(struct batching *b, struct request *r, struct slice message)
{
	struct batch_append *a = batching_find(b, &the_open_one);
	struct relay m = {.command = TCP_NOTHING};

	relay_read(&m, message);
	if (a == NULL && m.command == TCP_APPEND)
		a = take_append(b, r, &m);
	else if (a == NULL && (m.command == TCP_DELETE ||
				  m.command == TCP_TRANSACTION_START))
		a = take_change(b, r, &m);
	else if (a != NULL && m.command == TCP_TRANSACTION_WRITE)
		take_part(b, r, a, &m);
	else if (a != NULL && m.command == TCP_TRANSACTION_COMMIT)
		take_commit(r, a, &m);
	else
		return reply_refuse_why(
		    &r->reply, 400, "Bad Request", RELAYED_MALFORMED);
	a->request = (struct relay){m.command, m.flags, m.note, slice("", 0)};
	if (m.command != TCP_TRANSACTION_START &&
	    m.command != TCP_TRANSACTION_WRITE)
		batching_complete(b, a);
	return true;
}

/* False: the protocol has no result for it. */
static bool
find_result(enum err e, Pb__TcpResult *result)
{
	static const struct {
		enum err err;
		Pb__TcpResult result;
	} results[] = {
	    {ERR_OK, PB__TCP_RESULT__TCP_DONE},
	    {ERR_WRONG_VERSION, PB__TCP_RESULT__TCP_WRONG_VERSION},
	    {ERR_DELETED, PB__TCP_RESULT__TCP_DELETED},
	    {ERR_DENIED, PB__TCP_RESULT__TCP_DENIED},
	    /* It may have been written; the client sends it again. */
	    {ERR_NOT_ACKED, PB__TCP_RESULT__TCP_TIMED_OUT},
	    {ERR_UNAVAILABLE, PB__TCP_RESULT__TCP_TIMED_OUT},
	    {ERR_NO_MASTER, PB__TCP_RESULT__TCP_TIMED_OUT},
	    {ERR_BUSY, PB__TCP_RESULT__TCP_TIMED_OUT},
	    {ERR_BEHIND, PB__TCP_RESULT__TCP_TIMED_OUT},
	};
	const size_t n = sizeof(results) / sizeof(results[0]);
	size_t i = 0;

	while (i < n && results[i].err != e)
		i++;
	if (i < n)
		*result = results[i].result;
	return i < n;
}

static void
print_refusal(struct request *r, const struct batch_append *a, enum err e)
{
	struct buf why = {0};

	if (a->body.why[0] != '\0')
		buf_add_str(&why, a->body.why);
	else if (e == ERR_TOO_LARGE && !a->was_tried)
		buf_printf(&why,
		    "An append can be at most %zu bytes: see max_body_bytes in "
		    "rill.json.",
		    r->server->conf->max_body_bytes);
	else if (e == ERR_INVALID || e == ERR_TOO_LARGE)
		refusal_explain(&why, &a->append, e);
	else
		buf_add_str(&why,
		    reply_failure(e) != NULL ? reply_failure(e) : err_text(e));
	tcp_answer_refusal(&r->reply.body, a->request.note, buf_slice(&why));
	buf_fini_part(&why, &r->reply.body);
}

/* A repeat is answered as it was the first time. */
static void
set_appended(Pb__TcpAppended *m, const struct append *a)
{
	bool is_done = m->result == PB__TCP_RESULT__TCP_DONE;

	m->first = m->last = -1;
	if (is_done && (a->n > 0 || a->kind == APPEND_CONDITION)) {
		m->first = a->n > 0 ? a->first : a->current + 1;
		m->last = m->first + (int64_t)a->n - 1;
	}
	m->has_commit = m->has_prepare = is_done && a->has_position;
	m->commit = m->prepare = (int64_t)MESSAGE_POSITION(a->position);
	m->has_current = m->result == PB__TCP_RESULT__TCP_WRONG_VERSION;
	m->current = a->current;
}

static void
print_deleted(
    struct buf *b, const struct batch_append *a, const Pb__TcpAppended *as)
{
	Pb__TcpDeleted m = PB__TCP_DELETED__INIT;

	m.result = as->result;
	m.has_commit = m.has_prepare = as->has_commit;
	m.commit = m.prepare = as->commit;
	m.has_current = as->has_current;
	m.current = as->current;
	tcp_answer_add(b, tcp_answer_to(&a->request), &m.base);
}

static void
print_committed(
    struct buf *b, const struct batch_append *a, const Pb__TcpAppended *as)
{
	Pb__TcpCommitted m = PB__TCP_COMMITTED__INIT;
	struct relay head = tcp_answer_to(&a->request);

	if (as->result == PB__TCP_RESULT__TCP_TIMED_OUT)
		head.flags = RELAY_OPEN;
	m.transaction = a->transaction;
	m.result = as->result;
	m.first = as->first;
	m.last = as->last;
	m.has_commit = m.has_prepare = as->has_commit;
	m.commit = m.prepare = as->commit;
	tcp_answer_add(b, head, &m.base);
}

/* A batch_voice's answer. */
static void
print_outcome(struct request *r, const struct batch_append *a, enum err e)
{
	Pb__TcpAppended m = PB__TCP_APPENDED__INIT;
	struct buf *b = &r->reply.body;

	if (e == ERR_NOT_MASTER) {
		relayed_name_master(r, a->request.note);
		return;
	}
	if (!find_result(e, &m.result)) {
		print_refusal(r, a, e);
		return;
	}
	set_appended(&m, &a->append);
	if (a->request.command == TCP_DELETE)
		print_deleted(b, a, &m);
	else if (a->request.command == TCP_TRANSACTION_COMMIT)
		print_committed(b, a, &m);
	else
		tcp_answer_add(b, tcp_answer_to(&a->request), &m.base);
}

static void
serve_writes(struct request *r)
{
	static const struct batch_voice voice = {take_write, print_outcome};

	batch_call_serve(r, &voice);
}

const struct resource h_tcp_write_resources[] = {
    {RELAY_WRITE, CALL(RESOURCE_WAITS, serve_writes)},
    {.path = NULL},
};
