#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/be.h"
#include "lib/logging/log.h"
#include "lib/terminal/progress.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/way_back/peer_append.h"
#include "migrate/way_back/peer_atom.h"
#include "protocol/batches.pb-c.h"
#include "store/events/name.h"
#include "store/events/page.h"

#define STREAMS "/event_store.client.streams.Streams/"

/* In flight.  More only make KurrentDB answer "Timeout". */
#define WINDOW       256
#define WINDOW_BYTES ((size_t)4 << 20)

#define MAX_ANSWER_BYTES ((size_t)16 << 20) /* that wait to be read */

/* No stream gets this far, so an append that expects it is always refused. */
#define UNREACHABLE_NUMBER (INT64_MAX - 1)

/* Messages, with their parts. */
struct write_options {
	Pb__WriteOptions message;
	Pb__StreamName name;
	Pb__Nothing nothing;
};

struct proposal {
	Pb__ProposedEvent message;
	struct protobuf_guid id;
	Pb__Pair type, content_type, *pairs[2];
};

/* A call of BatchAppend.  An append's index is its correlation id. */
struct batch {
	struct peer_append *appends;
	size_t n;
	size_t head, next; /* the first without an answer; the first not sent */
	size_t bytes;      /* of those between them */
	bool is_answered[WINDOW]; /* by index, modulo its size */
	bool has_failed, has_answer, is_garbled;
	struct buf answers;
	struct page *arena;
};

size_t
peer_event_size(const struct event *ev)
{
	return ev->data.n + ev->metadata.n + 2 * ev->type.n;
}

static void
set_options(struct write_options *o, struct slice stream, int64_t expected)
{
	*o = (struct write_options){
	    PB__WRITE_OPTIONS__INIT, PB__STREAM_NAME__INIT, PB__NOTHING__INIT};
	o->name.name = protobuf_bytes(stream);
	o->message.stream = &o->name;
	if (expected >= 0) {
		o->message.expected_case = PB__WRITE_OPTIONS__EXPECTED_NUMBER;
		o->message.number = (uint64_t)expected;
		return;
	}
	o->message.expected_case = expected == PEER_ANY
				       ? PB__WRITE_OPTIONS__EXPECTED_ANY
				       : PB__WRITE_OPTIONS__EXPECTED_NO_STREAM;
	o->message.any = &o->nothing;
}

static void
set_proposal(struct proposal *p, const struct event *ev)
{
	p->message = (Pb__ProposedEvent)PB__PROPOSED_EVENT__INIT;
	p->type = p->content_type = (Pb__Pair)PB__PAIR__INIT;
	p->type.key = protobuf_bytes(slice_str("type"));
	p->type.value = protobuf_bytes(ev->type);
	p->content_type.key = protobuf_bytes(slice_str("content-type"));
	p->content_type.value = protobuf_bytes(slice_str(
	    event_content_type_is_json(ev) ? "application/json"
					   : "application/octet-stream"));
	p->pairs[0] = &p->type;
	p->pairs[1] = &p->content_type;
	protobuf_guid_set(&p->id, &ev->id, true);
	p->message.id = &p->id.uuid;
	p->message.system_metadata = p->pairs;
	p->message.n_system_metadata = ARRAY_SIZE(p->pairs);
	p->message.metadata = protobuf_bytes(ev->metadata);
	p->message.data = protobuf_bytes(ev->data);
}

/* The last number of a stream, as an answer has it, if it is one. */
static int64_t
read_last(bool is_given, uint64_t number)
{
	return is_given && number <= UNREACHABLE_NUMBER ? (int64_t)number
							: PEER_NO_STREAM;
}

static void
read_success(struct peer_append *a, const Pb__Appended *m)
{
	a->outcome = ERR_OK;
	a->last =
	    read_last(m->last_case == PB__APPENDED__LAST_NUMBER, m->number);
	if (m->at_case == PB__APPENDED__AT_POSITION &&
	    m->position->commit <= INT64_MAX)
		a->commit = m->position->commit;
}

/* Version 20.6 has only the old members. */
static void
read_conflict(struct peer_append *a, const Pb__WrongVersion *m)
{
	a->outcome = ERR_WRONG_VERSION;
	if (m->current_case != PB__WRONG_VERSION__CURRENT__NOT_SET)
		a->last = read_last(
		    m->current_case == PB__WRONG_VERSION__CURRENT_NUMBER,
		    m->number);
	else
		a->last =
		    read_last(m->old_current_case ==
				  PB__WRONG_VERSION__OLD_CURRENT_OLD_NUMBER,
			m->old_number);
}

static enum err
explain(struct peer *p, const struct peer_append *a)
{
	char quoted[LOG_QUOTE_SIZE];

	snprintf(p->call.why, sizeof(p->call.why),
	    "%s did not confirm an append to %s: %s", ctl_http_node(p->http),
	    log_quote_data(quoted, a->stream),
	    a->outcome == ERR_UNAVAILABLE ? "it timed out, or failed"
	    : a->outcome == ERR_BUSY      ? "it was interrupted"
					  : err_text(a->outcome));
	p->call.is_transient = a->outcome == ERR_UNAVAILABLE;
	return a->outcome;
}

static void
print_append(struct buf *body, const struct peer_append *a)
{
	Pb__AppendRequest request = PB__APPEND_REQUEST__INIT;
	struct write_options options;
	struct proposal proposal;
	size_t i;

	set_options(&options, a->stream, a->expected);
	request.content_case = PB__APPEND_REQUEST__CONTENT_OPTIONS;
	request.options = &options.message;
	protobuf_add(body, &request.base);
	request.content_case = PB__APPEND_REQUEST__CONTENT_EVENT;
	request.event = &proposal.message;
	for (i = 0; i < a->n; i++) {
		set_proposal(&proposal, &a->events[i]);
		protobuf_add(body, &request.base);
	}
}

static void
read_append_answer(struct peer_append *a, struct slice text)
{
	struct page *arena = page_new();
	const Pb__AppendResponse *m = NULL;
	struct slice bytes;

	if (protobuf_next(&text, &bytes))
		m = protobuf_read(
		    &pb__append_response__descriptor, bytes, arena);
	if (m == NULL || m->result_case == PB__APPEND_RESPONSE__RESULT__NOT_SET)
		a->outcome = ERR_UNAVAILABLE;
	else if (m->result_case == PB__APPEND_RESPONSE__RESULT_APPENDED)
		read_success(a, m->appended);
	else
		read_conflict(a, m->wrong_version);
	page_free(&arena);
}

static bool
has_exception(struct peer *p, const char *prefix)
{
	const char *name = ctl_http_header(p->http, "exception");

	return name != NULL && slice_starts(slice_str(name), prefix);
}

/* Several failures share a status, and a trailer tells them apart. */
static enum err
refine_error(struct peer *p, enum err e)
{
	if (e == ERR_INVALID && has_exception(p, "maximum-append"))
		return ERR_TOO_LARGE;
	if (e == ERR_DELETED)
		return has_exception(p, "stream-deleted") ? e : ERR_UNAVAILABLE;
	if (e == ERR_INVALID)
		return p->call.grpc_status == RPC_INVALID ? e : ERR_UNAVAILABLE;
	return e == ERR_OK || e == ERR_DENIED ? e : ERR_UNAVAILABLE;
}

static void
call_append(struct peer *p, struct peer_append *a)
{
	struct buf body = {0}, text = {.limit = MAX_ANSWER_BYTES};

	print_append(&body, a);
	p->call = (struct ctl_call){
	    .path = STREAMS "Append", .body = buf_slice(&body), .text = &text};
	a->outcome = buf_failed(&body)
			 ? ERR_BUSY
			 : refine_error(p, rpc_call_stream(p->http, &p->call));
	if (buf_failed(&text))
		a->outcome = ERR_UNAVAILABLE;
	if (a->outcome == ERR_OK)
		read_append_answer(a, buf_slice(&text));
	buf_fini(&body);
	buf_fini(&text);
}

enum err
peer_append(struct peer *p, struct peer_append *a)
{
	a->last = PEER_NO_STREAM;
	a->commit = 0;
	if (ctl_http_is_grpc(p->http))
		call_append(p, a);
	else
		a->outcome = peer_atom_append(p, a);
	if (a->outcome != ERR_OK && p->call.why[0] == '\0')
		explain(p, a);
	return a->outcome;
}

static size_t
size_of(const struct peer_append *a)
{
	size_t i, size = 0;

	for (i = 0; i < a->n; i++)
		size += peer_event_size(&a->events[i]);
	return size;
}

static struct slice
base_of(struct slice stream)
{
	return name_is_meta(stream) ? name_base(stream) : stream;
}

static bool
may_send_next(const struct batch *b)
{
	size_t i;

	if (b->next - b->head == WINDOW || b->bytes >= WINDOW_BYTES)
		return false;
	for (i = b->head; i < b->next; i++)
		if (!b->is_answered[i % WINDOW] &&
		    slice_eq(base_of(b->appends[i].stream),
			base_of(b->appends[b->next].stream)))
			return false;
	return true;
}

static void
send_next(struct batch *b, struct buf *body)
{
	struct peer_append *a = &b->appends[b->next];
	struct proposal *proposals = xcalloc(a->n + 1, sizeof(*proposals));
	Pb__BatchRequest request = PB__BATCH_REQUEST__INIT;
	Pb__UuidBits bits = PB__UUID_BITS__INIT;
	Pb__Uuid correlation = PB__UUID__INIT;
	struct write_options options;

	bits.high = 1;
	bits.low = (int64_t)b->next;
	correlation.value_case = PB__UUID__VALUE_BITS;
	correlation.bits = &bits;
	set_options(&options, a->stream, a->expected);
	request.correlation = &correlation;
	request.options = &options.message;
	request.is_last = true;
	request.events = xcalloc(a->n + 1, sizeof(*request.events));
	for (; request.n_events < a->n; request.n_events++) {
		set_proposal(
		    &proposals[request.n_events], &a->events[request.n_events]);
		request.events[request.n_events] =
		    &proposals[request.n_events].message;
	}
	protobuf_add(body, &request.base);
	free(request.events);
	free(proposals);
	a->outcome = ERR_UNAVAILABLE;
	b->bytes += size_of(a);
	b->is_answered[b->next++ % WINDOW] = false;
}

static void
read_batch_error(
    struct batch *b, struct peer_append *a, const Pb__BatchError *m)
{
	static const enum err by_code[] = {[RPC_INVALID] = ERR_INVALID,
	    [5] = ERR_DELETED,
	    [6] = ERR_WRONG_VERSION,
	    [7] = ERR_DENIED};
	const Pb__BatchWrongVersion *conflict;

	if (m->code < 0 || (size_t)m->code >= ARRAY_SIZE(by_code) ||
	    by_code[m->code] == ERR_OK)
		return;
	a->outcome = by_code[m->code];
	if (m->details == NULL)
		return;
	if (strstr(m->details->type_url, "MaximumAppend") != NULL)
		a->outcome = ERR_TOO_LARGE;
	if (a->outcome == ERR_WRONG_VERSION &&
	    (conflict = protobuf_read(&pb__batch_wrong_version__descriptor,
		 protobuf_text(m->details->value), b->arena)) != NULL)
		a->last = read_last(conflict->current_case ==
					PB__BATCH_WRONG_VERSION__CURRENT_NUMBER,
		    conflict->number);
}

/* False: it answers no append that is in flight. */
static bool
read_batch_answer(struct batch *b, const Pb__BatchResponse *m)
{
	struct guid id;
	uint64_t i;

	if (m == NULL || !protobuf_guid_read(&id, m->correlation))
		return false;
	i = be_get64(id.b + sizeof(uint64_t));
	if (i < b->head || i >= b->next || b->is_answered[i % WINDOW])
		return false;
	if (m->result_case == PB__BATCH_RESPONSE__RESULT_APPENDED)
		read_success(&b->appends[i], m->appended);
	else if (m->result_case == PB__BATCH_RESPONSE__RESULT_ERROR)
		read_batch_error(b, &b->appends[i], m->error);
	b->has_failed = b->has_failed || b->appends[i].outcome != ERR_OK;
	b->has_answer = b->is_answered[i % WINDOW] = true;
	for (; b->head < b->next && b->is_answered[b->head % WINDOW]; b->head++)
		b->bytes -= size_of(&b->appends[b->head]);
	return true;
}

static void
read_batch_answers(struct batch *b)
{
	struct slice rest = buf_slice(&b->answers), bytes;

	while (!b->is_garbled && protobuf_next(&rest, &bytes)) {
		page_reset(b->arena);
		b->is_garbled = !read_batch_answer(
		    b, protobuf_read(
			   &pb__batch_response__descriptor, bytes, b->arena));
	}
	if (rest.n > 0)
		memmove(b->answers.p, rest.p, rest.n);
	b->answers.n = rest.n;
}

/*
 * A ctl_http_more_f.  The request stays open until all answers are in, since
 * KurrentDB drops those that are outstanding when it ends.
 */
static bool
continue_batch(void *batch, struct buf *body)
{
	struct batch *b = batch;

	read_batch_answers(b);
	if (b->is_garbled)
		return false;
	if (!b->has_failed && !ctl_progress_is_to_stop())
		while (b->next < b->n && may_send_next(b))
			send_next(b, body);
	return b->head < b->next;
}

/* Those that get no answer take the outcome of the call. */
static void
call_batch(struct peer *p, struct peer_append *appends, size_t n)
{
	struct batch b = {.appends = appends,
	    .n = n,
	    .answers.limit = MAX_ANSWER_BYTES,
	    .arena = page_new()};
	enum err e;

	p->call = (struct ctl_call){.path = STREAMS "BatchAppend",
	    .text = &b.answers,
	    .more = continue_batch,
	    .arg = &b};
	e = rpc_call_stream(p->http, &p->call);
	read_batch_answers(&b);
	/* A refusal of an open call may get lost; that of an empty one not. */
	if (e != ERR_OK && !b.has_answer && p->call.grpc_status < 0) {
		p->call = (struct ctl_call){
		    .path = STREAMS "BatchAppend", .body = slice("", 0)};
		e = rpc_call_stream(p->http, &p->call);
	}
	p->lacks_batches =
	    !b.has_answer && p->call.grpc_status == RPC_UNIMPLEMENTED;
	if (e != ERR_OK && !b.has_answer)
		appends[0].outcome = e == ERR_DENIED ? e : ERR_UNAVAILABLE;
	buf_fini(&b.answers);
	page_free(&b.arena);
}

enum err
peer_append_all(struct peer *p, struct peer_append *appends, size_t n)
{
	const bool is_batch =
	    n > 1 && !p->lacks_batches && ctl_http_is_grpc(p->http);
	size_t i;

	for (i = 0; i < n; i++) {
		appends[i].outcome = ERR_BUSY;
		appends[i].last = PEER_NO_STREAM;
		appends[i].commit = 0;
	}
	if (is_batch)
		call_batch(p, appends, n);
	if (is_batch && p->lacks_batches)
		return peer_append_all(p, appends, n);
	for (i = 0; i < n; i++) {
		if (!is_batch && !ctl_progress_is_to_stop())
			peer_append(p, &appends[i]);
		if (appends[i].outcome != ERR_OK)
			return p->call.why[0] != '\0' ? appends[i].outcome
						      : explain(p, &appends[i]);
	}
	return ERR_OK;
}

enum err
peer_tombstone(struct peer *p, struct slice stream)
{
	Pb__DeleteRequest request = PB__DELETE_REQUEST__INIT;
	struct write_options options;
	enum err e;

	if (!ctl_http_is_grpc(p->http))
		return peer_atom_tombstone(p, stream);
	set_options(&options, stream, PEER_ANY);
	request.options = &options.message;
	p->call = (struct ctl_call){.path = STREAMS "Tombstone"};
	e = refine_error(p, rpc_call(p->http, &p->call, &request.base));
	return e == ERR_DELETED ? ERR_OK : e;
}

enum err
peer_last_number(struct peer *p, struct slice stream, int64_t *last)
{
	struct peer_append probe = {
	    .stream = stream, .expected = UNREACHABLE_NUMBER};
	enum err e;

	if (!ctl_http_is_grpc(p->http))
		return peer_atom_last_number(p, stream, last);
	e = peer_append(p, &probe);
	*last = probe.last;
	return e == ERR_WRONG_VERSION ? ERR_OK : e;
}

enum err
peer_read_newest(struct peer *p, struct slice stream, struct event_page *page)
{
	const struct rpc_read newest = {.stream = stream,
	    .is_back = true,
	    .at_end = true,
	    .count = 1,
	    .timeout_ms = CTL_HTTP_ONCE};

	if (!ctl_http_is_grpc(p->http))
		return peer_atom_read_newest(p, stream, page);
	p->call = (struct ctl_call){0};
	return rpc_read_get(p->http, &newest, &p->call, page);
}
