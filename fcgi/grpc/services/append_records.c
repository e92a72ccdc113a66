/*
 * append_records - AppendRecords and AppendSession: appends to several streams,
 * whole or not at all.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/messages/error_details.h"
#include "fcgi/grpc/messages/record.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/request.h"
#include "fcgi/service/append/admission.h"
#include "fcgi/service/append/append.h"
#include "fcgi/service/pending_write.h"
#include "lib/alloc.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

static Pb__WrittenStream
written(const struct append *a, bool is_of_session)
{
	Pb__WrittenStream w = PB__WRITTEN_STREAM__INIT;

	w.stream = protobuf_bytes(a->stream);
	w.last = a->last;
	if (is_of_session && a->has_position)
		w.position = (int64_t)WIRE_POSITION(a->position);
	return w;
}

/* Clients of AppendSession also get each stream's position. */
static void
print_response(struct buf *b, const struct append *first, bool is_of_session)
{
	Pb__RecordsResponse m = PB__RECORDS_RESPONSE__INIT;
	const struct append *a;
	Pb__WrittenStream *all;
	size_t n = 0;

	for (a = first; a != NULL; a = a->next)
		n += a->kind == APPEND_EVENTS;
	all = xcalloc(n, sizeof(*all));
	m.streams = xcalloc(n, sizeof(*m.streams));
	for (a = first; a != NULL; a = a->next) {
		if (a->kind != APPEND_EVENTS)
			continue;
		all[m.n_streams] = written(a, is_of_session);
		m.streams[m.n_streams] = &all[m.n_streams];
		m.n_streams++;
		if (a->has_position &&
		    (int64_t)WIRE_POSITION(a->position) > m.position)
			m.position = (int64_t)WIRE_POSITION(a->position);
	}
	protobuf_add(b, &m.base);
	free(m.streams);
	free(all);
}

/* A call while its messages are read. */
struct decoder {
	struct request *r;
	struct append **next;       /* where one more append goes */
	size_t n;                   /* appends that there are */
	struct append **unadmitted; /* from there on, rights were not checked */
};

/* Decode the message in the request's body.  False: the request has failed. */
typedef bool decode_f(struct decoder *);

static bool
refuse_malformed(struct request *r)
{
	return fail_because(
	    r, ERR_INVALID, "A message in this call is malformed.");
}

static bool
refuse_too_many(struct request *r, const char *things)
{
	struct new_events *events = &r->pending->events;

	return new_events_fail(r, events, new_events_too_many(events, things));
}

/* Add an append without events.  NULL: the request has failed. */
static struct recorded_append *
add_append(struct decoder *t, struct slice stream)
{
	struct request *r = t->r;
	struct recorded_append *a;

	if (!append_check_list_name(r, stream))
		return NULL;
	if (t->n++ == NEW_EVENTS_MAX_STREAMS) {
		refuse_too_many(r, "streams");
		return NULL;
	}
	a = xcalloc(1, sizeof(*a) + stream.n);
	memcpy(a->name, stream.p, stream.n);
	a->append.kind = APPEND_CONDITION;
	a->append.stream = slice(a->name, stream.n);
	a->append.expected = EXPECT_ANY;
	a->append.who = r->who;
	a->append.as_kurrentdb = r->as_kurrentdb;
	a->check = RECORDED_UNCHECKED;
	*t->next = &a->append;
	t->next = &a->append.next;
	return a;
}

/* Only AppendRecords can expect a stream to be deleted or tombstoned. */
static bool
set_expected(
    struct request *r, struct append *a, int64_t expected, bool is_check)
{
	a->expected = expected;
	if (expected >= EXPECT_ANY || expected == EXPECT_STREAM)
		return true;
	if (is_check &&
	    (expected == EXPECT_SOFT_DELETED || expected == EXPECT_TOMBSTONED))
		return true;
	return fail_format(r, ERR_INVALID,
	    "The expected state of a stream must be an event number, -1 (no "
	    "stream), -2 (any)%s.",
	    is_check ? ", -4 (it exists), -5 (deleted) or -6 (tombstoned)"
		     : " or -4 (it exists)");
}

/*
 * Decode the message in the body, and free that: an append may fill most of the
 * budget when it is held twice.
 */
static void *
decode_body(struct request *r, const ProtobufCMessageDescriptor *kind)
{
	void *m = protobuf_read(kind, buf_slice(&r->body), r->page);

	request_body_drop(r);
	return m;
}

/* Once a session is large, check the caller's rights as its streams come. */
static bool
admit_appends(struct decoder *t)
{
	struct request *r = t->r;
	const struct append *a;

	if (r->pending->events.bytes <= ADMISSION_BYTES)
		return true;
	for (a = *t->unadmitted; a != NULL; a = a->next)
		if (a->n > 0 && admission_is_denied(r, a->stream))
			return fail_with(r, ERR_DENIED);
	t->unadmitted = t->next;
	return true;
}

/* AppendSession: a stream, with its records. */
static bool
decode_session(struct decoder *t)
{
	struct request *r = t->r;
	const Pb__SessionRequest *m =
	    decode_body(r, &pb__session_request__descriptor);
	const Pb__Record *record;
	struct recorded_append *a;
	size_t i, kept = page_bytes(r->page);

	if (m == NULL)
		return refuse_malformed(r);
	if ((a = add_append(t, protobuf_text(m->stream))) == NULL ||
	    (m->is_expecting_case != 0 &&
		!set_expected(r, &a->append, m->expected, false)))
		return false;
	for (i = 0; i < m->n_records; i++) {
		record = protobuf_read(&pb__record__descriptor,
		    protobuf_text(m->records[i]), r->page);
		if (record == NULL)
			return refuse_malformed(r);
		if (!record_add(r, record, a->append.stream))
			return false;
		page_rewind(r->page, kept);
	}
	a->append.n = m->n_records;
	return admit_appends(t);
}

/* A mention of a stream in AppendRecords: a record for it, or a check. */
struct mention {
	struct slice stream;
	size_t i;         /* its index: all records come before all checks */
	size_t first;     /* that of the first mention of the stream */
	int64_t expected; /* by a check */
};

static int
compare_streams(const void *a, const void *b)
{
	const struct mention *x = a, *y = b;
	int d = slice_compare(x->stream, y->stream);

	return d != 0 ? d : (x->i > y->i) - (x->i < y->i);
}

static int
compare_order(const void *a, const void *b)
{
	const struct mention *x = a, *y = b;

	return x->first != y->first ? (x->first > y->first ? 1 : -1)
				    : (x->i > y->i) - (x->i < y->i);
}

/* Group the mentions by stream, keeping the streams in their first order. */
static void
sort_mentions(struct mention *all, size_t n)
{
	size_t i;

	qsort(all, n, sizeof(*all), compare_streams);
	for (i = 0; i < n; i++)
		all[i].first =
		    i > 0 && slice_eq(all[i].stream, all[i - 1].stream)
			? all[i - 1].first
			: all[i].i;
	qsort(all, n, sizeof(*all), compare_order);
}

/* Add a record's event.  Of the decoded record, only the stream is kept. */
static bool
read_record(struct request *r, ProtobufCBinaryData bytes, struct slice *stream)
{
	size_t kept = page_bytes(r->page);
	const Pb__Record *record = protobuf_read(
	    &pb__record__descriptor, protobuf_text(bytes), r->page);
	struct slice name;
	enum err e;

	if (record == NULL)
		return refuse_malformed(r);
	name = protobuf_text(record->stream);
	if (!append_check_list_name(r, name) || !record_add(r, record, name))
		return false;
	memcpy(r->meta_name, name.p, name.n);
	page_rewind(r->page, kept);
	e = page_copy(r->page, slice(r->meta_name, name.n), stream);
	return e == ERR_OK || fail_with(r, e);
}

static bool
read_mentions(
    struct request *r, const Pb__RecordsRequest *m, struct mention *all)
{
	const Pb__RecordsCheck *check;
	size_t i;

	for (i = 0; i < m->n_records; i++) {
		all[i].i = i;
		if (!read_record(r, m->records[i], &all[i].stream))
			return false;
	}
	for (all += i, i = 0; i < m->n_checks; i++) {
		check = protobuf_read(&pb__records_check__descriptor,
		    protobuf_text(m->checks[i]), r->page);
		if (check == NULL ||
		    check->type_case != PB__RECORDS_CHECK__TYPE_STREAM)
			return fail_because(r, ERR_INVALID,
			    "Only checks of a stream's state are supported.");
		all[i].i = m->n_records + i;
		all[i].stream = protobuf_text(check->stream->stream);
		all[i].expected = check->stream->expected;
	}
	return true;
}

/*
 * An array that lasts until the call is decoded, and counts against its budget.
 * NULL: the request has failed.
 */
static void *
new_array(struct request *r, size_t n, size_t size)
{
	void *array;
	enum err e = page_alloc(r->page, (n + 1) * size, &array);

	if (e == ERR_OK)
		return memset(array, 0, (n + 1) * size);
	fail_with(r, e);
	return NULL;
}

/* Make one append for each stream, and sort the events to match. */
static bool
make_appends(struct decoder *t, const struct mention *all, size_t n)
{
	struct new_events *b = &t->r->pending->events;
	struct new_event *sorted = new_array(t->r, b->n, sizeof(*sorted));
	struct recorded_append *a = NULL;
	bool may = sorted != NULL;
	size_t i, k = 0, nrecords = b->n;

	for (i = 0; i < n && may; i++) {
		if (i == 0 || all[i].first != all[i - 1].first)
			a = add_append(t, all[i].stream);
		if (a == NULL) {
			may = false;
		} else if (all[i].i < nrecords) {
			sorted[k++] = b->events[all[i].i];
			a->append.n++;
		} else if (a->check != RECORDED_UNCHECKED) {
			may = fail_because(t->r, ERR_INVALID,
			    "Two checks name the same stream.");
		} else {
			a->check = all[i].i - nrecords;
			may = set_expected(
			    t->r, &a->append, all[i].expected, true);
		}
	}
	if (may && k > 0)
		memcpy(b->events, sorted, k * sizeof(*sorted));
	return may;
}

/* A stream without a check counts as if one for any state followed the last. */
static void
number_unchecked(struct append *a, size_t nchecks)
{
	struct recorded_append *recorded;

	for (; a != NULL; a = a->next) {
		recorded = (struct recorded_append *)a;
		if (recorded->check == RECORDED_UNCHECKED)
			recorded->check = nchecks++;
	}
}

/* AppendRecords: all in one message. */
static bool
decode_records(struct decoder *t)
{
	struct request *r = t->r;
	const Pb__RecordsRequest *m =
	    decode_body(r, &pb__records_request__descriptor);
	struct mention *all;
	size_t n;

	if (m == NULL)
		return refuse_malformed(r);
	if (t->n > 0)
		return fail_because(
		    r, ERR_INVALID, "The call has more than one message.");
	if (m->n_checks > NEW_EVENTS_MAX_STREAMS)
		return refuse_too_many(r, "checks");
	n = m->n_records + m->n_checks;
	all = new_array(r, n, sizeof(*all));
	if (all == NULL || !read_mentions(r, m, all))
		return false;
	sort_mentions(all, n);
	if (!make_appends(t, all, n))
		return false;
	number_unchecked(r->pending->list.appends, m->n_checks);
	return true;
}

static bool
read_messages(struct request *r, decode_f *decode)
{
	struct decoder t = {.r = r, .next = &pending_begin(r)->list.appends};
	enum received got;
	size_t used = 0;

	t.unadmitted = t.next;
	while ((got = call_read_append(r, &used)) == RECEIVED_MESSAGE) {
		page_reset(r->page);
		if (!decode(&t))
			return false;
	}
	if (got == RECEIVED_FAILURE && r->failure.err == ERR_APPEND_TOO_LARGE)
		error_details_of_call(r);
	if (got != RECEIVED_END)
		return false;
	if (t.n == 0 && decode == decode_session) {
		fail_because(
		    r, ERR_EMPTY_SESSION, "The session has no appends.");
		grpc_report_details(r, NULL);
		return false;
	}
	return r->pending->events.n > 0 ||
	       fail_because(r, ERR_INVALID, "There are no records.");
}

/* The events are in the order of the appends, so each gets the next n. */
static void
assign_events(struct request *r)
{
	struct new_event *next = r->pending->events.events;
	struct append *a;

	for (a = r->pending->list.appends; a != NULL; a = a->next) {
		if (a->n == 0)
			continue;
		a->kind = APPEND_EVENTS;
		a->events = next;
		next += a->n;
	}
}

static void
append_list(struct request *r, decode_f *decode, pending_reply_f *response)
{
	bool is_decoded = read_messages(r, decode);

	page_reset(r->page);
	if (!is_decoded) {
		pending_forget(r);
		return;
	}
	assign_events(r);
	r->pending->change =
	    (struct change){.appends = r->pending->list.appends};
	pending_defer(r, response);
}

static void
reply_list(struct request *r, enum err e, bool is_session)
{
	const struct append *a = r->pending->change.appends;

	if (e == ERR_OK) {
		append_await_replica(r, a);
		print_response(&r->reply.body, a, is_session);
	} else if (!is_session &&
		   (e == ERR_WRONG_VERSION || e == ERR_DELETED)) {
		error_details_of_checks(r, a);
	} else if ((a = append_fail_list(r, a, e)) != NULL) {
		error_details_of_append(r, a);
	}
}

static void
reply_records(struct request *r, enum err e)
{
	reply_list(r, e, false);
}

static void
reply_session(struct request *r, enum err e)
{
	reply_list(r, e, true);
}

static void
append_records(struct request *r)
{
	append_list(r, decode_records, reply_records);
}

static void
append_session(struct request *r)
{
	append_list(r, decode_session, reply_session);
}

#define STREAMS "/kurrentdb.protocol.v2.streams.StreamsService/"

const struct grpc_method grpc_append_records_methods[] = {
    {STREAMS "AppendRecords", CALLERS_STREAMS, append_records, HANDLER_APPENDS,
	true},
    {STREAMS "AppendSession", CALLERS_STREAMS, append_session, HANDLER_APPENDS,
	true},
    {.path = NULL},
};
