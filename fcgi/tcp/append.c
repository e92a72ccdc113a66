/*
 * append - a TCP connection's appends, deletions and commits, all in one call.
 *
 * The gateway holds a transaction back until it is committed, and then sends
 * its start, its writes and the commit in a row.
 */
#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/service/append/batch.h"
#include "fcgi/service/master.h"
#include "fcgi/tcp/commands.h"
#include "fcgi/tcp/errors.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/relay.h"
#include "store/events/protobuf.h"

/* The id of the incomplete append; there is never more than one. */
static const struct guid open_id;

/* An append of the call, with what its response needs. */
struct tcp_write {
	struct batch_append base;
	struct relay request; /* without its payload */
	int64_t transaction;
};

static struct batch_append *
begin_write(struct batch_call *b, struct request *r, ProtobufCBinaryData stream,
    int64_t expected)
{
	struct batch_append *a =
	    batch_append_begin(b, r->who, &open_id, protobuf_text(stream));

	a->append.expected = expected;
	if (expected < EXPECT_ANY && expected != EXPECT_STREAM)
		batch_append_refuse(a,
		    "The expected version must be an event number, -1 (no "
		    "stream), -2 (any) or -4 (the stream exists).");
	return a;
}

/*
 * A malformed request is queued as a refused append, to be answered in order.
 */
static struct batch_append *
begin_malformed(struct batch_call *b, struct request *r)
{
	struct batch_append *a =
	    batch_append_begin(b, r->who, &open_id, slice_str("?"));

	batch_append_refuse(a, RELAY_MALFORMED);
	return a;
}

static void
decode_event(struct batch_append *a, const Pb__TcpNewEvent *m)
{
	char text[GUID_TEXT_LEN + 1];
	struct sent_event ev;
	struct guid id;

	if (m == NULL || m->id.len != sizeof(id.b)) {
		batch_append_refuse(a,
		    "An event is malformed, or its id is not 16 bytes long.");
		return;
	}
	id = tcp_message_guid(m->id.data);
	guid_print(text, &id);
	ev = (struct sent_event){.id = slice(text, GUID_TEXT_LEN),
	    .type = protobuf_text(m->type),
	    .data = protobuf_text(m->data),
	    .metadata = protobuf_text(m->metadata)};
	a->result =
	    new_events_add_bytes(&a->events, &ev, (m->is_json & 1) != 0);
}

static void
decode_events(struct batch_append *a, const ProtobufCBinaryData *events,
    size_t n, struct page *pg)
{
	size_t i;

	for (i = 0; i < n && a->result == ERR_OK; i++)
		decode_event(a, protobuf_read(&pb__tcp_new_event__descriptor,
				    protobuf_text(events[i]), pg));
}

static void
require_master(struct batch_append *a, struct request *r, bool needs_master)
{
	if (a->result == ERR_OK && needs_master && master_is_elsewhere(r, NULL))
		a->result = ERR_NOT_MASTER;
}

static struct batch_append *
decode_append(struct batch_call *b, struct request *r, const struct relay *m)
{
	const Pb__TcpAppend *p =
	    protobuf_read(&pb__tcp_append__descriptor, m->payload, r->page);
	struct batch_append *a;

	if (p == NULL)
		return begin_malformed(b, r);
	a = begin_write(b, r, p->stream, p->expected);
	require_master(a, r, p->needs_master);
	decode_events(a, p->events, p->n_events, r->page);
	return a;
}

/*
 * A deletion's id comes from its request id.  If the gateway retries it, it
 * therefore does not delete events that were appended afterwards.
 */
static struct batch_append *
decode_change(struct batch_call *b, struct request *r, const struct relay *m)
{
	const Pb__TcpStreamChange *p = protobuf_read(
	    &pb__tcp_stream_change__descriptor, m->payload, r->page);
	struct batch_append *a;
	unsigned char request_id[8];

	if (p == NULL)
		return begin_malformed(b, r);
	a = begin_write(b, r, p->stream, p->expected);
	if (m->command == TCP_TRANSACTION_START)
		return a;
	require_master(a, r, p->needs_master);
	a->append.kind = p->is_hard ? APPEND_HARD_DELETE : APPEND_SOFT_DELETE;
	be_put64(request_id, m->token);
	guid_from_name(
	    &a->append.deletion, slice(request_id, sizeof(request_id)));
	a->append.has_deletion = true;
	return a;
}

static void
decode_part(struct request *r, struct batch_append *a, const struct relay *m)
{
	const Pb__TcpTransactionWrite *p = protobuf_read(
	    &pb__tcp_transaction_write__descriptor, m->payload, r->page);

	if (p == NULL)
		batch_append_refuse(a, RELAY_MALFORMED);
	else
		decode_events(a, p->events, p->n_events, r->page);
}

static void
decode_commit(struct request *r, struct batch_append *a, const struct relay *m)
{
	const Pb__TcpCommit *p =
	    protobuf_read(&pb__tcp_commit__descriptor, m->payload, r->page);

	if (p == NULL) {
		batch_append_refuse(a, RELAY_MALFORMED);
		return;
	}
	((struct tcp_write *)a)->transaction = p->transaction;
	require_master(a, r, p->needs_master);
}

static bool
decode_write(struct batch_call *b, struct request *r, struct slice message)
{
	struct batch_append *a = batch_append_find(b, &open_id);
	struct relay m = {.command = TCP_NOTHING};

	relay_read(&m, message);
	if (a == NULL && m.command == TCP_APPEND)
		a = decode_append(b, r, &m);
	else if (a == NULL && (m.command == TCP_DELETE ||
				  m.command == TCP_TRANSACTION_START))
		a = decode_change(b, r, &m);
	else if (a != NULL && m.command == TCP_TRANSACTION_WRITE)
		decode_part(r, a, &m);
	else if (a != NULL && m.command == TCP_TRANSACTION_COMMIT)
		decode_commit(r, a, &m);
	else
		return fail_because(r, ERR_INVALID, RELAY_MALFORMED);
	a->append.is_in_doubt = (m.flags & RELAY_RETRIED) != 0;
	((struct tcp_write *)a)->request =
	    (struct relay){m.command, m.flags, m.token, slice("", 0)};
	if (m.command != TCP_TRANSACTION_START &&
	    m.command != TCP_TRANSACTION_WRITE)
		batch_append_complete(a);
	return true;
}

static void
print_refusal(struct request *r, const struct tcp_write *w)
{
	struct buf why = {0};

	batch_append_explain(&why, &w->base);
	tcp_message_refusal(&r->reply.body, w->request.token, buf_slice(&why));
	buf_fini_part(&why, &r->reply.body);
}

static void
set_appended(Pb__TcpAppended *m, const struct append *a)
{
	bool is_done = m->result == PB__TCP_RESULT__TCP_DONE;

	m->first = m->last = -1;
	if (is_done && !append_is_deletion(a)) {
		m->first = a->first;
		m->last = a->last;
	}
	m->has_commit = m->has_prepare = is_done && a->has_position;
	m->commit = m->prepare = (int64_t)WIRE_POSITION(a->position);
	m->has_current = m->result == PB__TCP_RESULT__TCP_WRONG_VERSION;
	m->current = a->current;
}

static void
print_deleted(
    struct buf *b, const struct tcp_write *a, const Pb__TcpAppended *as)
{
	Pb__TcpDeleted m = PB__TCP_DELETED__INIT;

	m.result = as->result;
	m.has_commit = m.has_prepare = as->has_commit;
	m.commit = m.prepare = as->commit;
	m.has_current = as->has_current;
	m.current = as->current;
	tcp_message_add(b, tcp_response_head(&a->request), &m.base);
}

static void
print_committed(
    struct buf *b, const struct tcp_write *a, const Pb__TcpAppended *as)
{
	Pb__TcpCommitted m = PB__TCP_COMMITTED__INIT;
	struct relay head = tcp_response_head(&a->request);

	if (as->result == PB__TCP_RESULT__TCP_TIMED_OUT)
		head.flags = RELAY_OPEN;
	m.transaction = a->transaction;
	m.result = as->result;
	m.first = as->first;
	m.last = as->last;
	m.has_commit = m.has_prepare = as->has_commit;
	m.commit = m.prepare = as->commit;
	tcp_message_add(b, head, &m.base);
}

static void
print_outcome(struct request *r, const struct batch_append *base)
{
	const struct tcp_write *a = (const struct tcp_write *)base;
	enum err e = base->result;
	Pb__TcpAppended m = PB__TCP_APPENDED__INIT;
	struct buf *b = &r->reply.body;

	if (e == ERR_NOT_MASTER) {
		relay_redirect(r, a->request.token);
		return;
	}
	m.result = tcp_results_of(e)->write;
	if (e != ERR_OK && m.result == 0) {
		print_refusal(r, a);
		return;
	}
	set_appended(&m, &base->append);
	if (a->request.command == TCP_DELETE)
		print_deleted(b, a, &m);
	else if (a->request.command == TCP_TRANSACTION_COMMIT)
		print_committed(b, a, &m);
	else
		tcp_message_add(b, tcp_response_head(&a->request), &m.base);
}

void
tcp_serve_writes(struct request *r)
{
	static const struct batch_codec codec = {
	    sizeof(struct tcp_write), decode_write, NULL, print_outcome};

	batch_append_serve(r, &codec);
}
