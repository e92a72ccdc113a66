/*
 * append_records - AppendRecords and AppendSession: appends to several streams,
 * whole or not at all.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/error_details.h"
#include "fcgi/grpc/recorded.h"
#include "fcgi/http/append.h"
#include "fcgi/http/multi_append.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/alloc.h"
#include "store/base/conf.h"
#include "store/events/message.h"
#include "store/node/submit.h"

/* A call while its messages are read. */
struct taking {
	struct request *r;
	struct append **next; /* where one more append goes */
	size_t n;             /* appends that there are */
};

/* False, as of all below: the reply refuses the call. */
typedef bool take_f(struct taking *);

static bool
refuse_call(struct request *r, const char *why)
{
	return reply_refuse_why(&r->reply, 400, "Bad Request", why);
}

static bool
refuse_malformed(struct request *r)
{
	return refuse_call(r, "A message in this call is malformed.");
}

/* Add an append without events; NULL: the reply refuses it. */
static struct recorded_append *
add_append(struct taking *t, struct slice stream)
{
	struct request *r = t->r;
	struct recorded_append *a;

	if (!several_check_name(r, stream))
		return NULL;
	if (t->n++ == BODY_MAX_EVENTS) {
		write_refuse_body(
		    r, body_too_many(&r->pending.body, "streams"));
		return NULL;
	}
	a = xcalloc(1, sizeof(*a) + stream.n);
	memcpy(a->name, stream.p, stream.n);
	a->append.kind = APPEND_CONDITION;
	a->append.stream = slice(a->name, stream.n);
	a->append.expected = EXPECT_ANY;
	a->append.who = r->who;
	a->check = RECORDED_UNCHECKED;
	*t->next = &a->append;
	t->next = &a->append.next;
	return a;
}

static bool
set_expected(struct request *r, struct append *a, int64_t expected)
{
	a->expected = expected;
	return expected >= EXPECT_ANY || expected == EXPECT_STREAM ||
	       refuse_call(r,
		   "The expected state of a stream must be an event number, "
		   "-1 (no stream), -2 (any) or -4 (the stream exists).");
}

static bool
add_record(struct request *r, const Pb__Record *m, struct slice stream)
{
	enum err e = recorded_add(&r->pending.body, m, r->page);

	if (e == ERR_OK)
		return true;
	write_refuse_body(r, e);
	if (e == ERR_TOO_LARGE)
		records_refuse_record(r, m, stream);
	return false;
}

/* AppendSession: a stream, with its records. */
static bool
take_stream(struct taking *t)
{
	struct request *r = t->r;
	const Pb__SessionRequest *m = message_read(
	    &pb__session_request__descriptor, buf_slice(&r->body), r->page);
	const Pb__Record *record;
	struct recorded_append *a;
	size_t i;

	if (m == NULL)
		return refuse_malformed(r);
	if ((a = add_append(t, message_text(m->stream))) == NULL ||
	    (m->is_expecting_case != 0 &&
		!set_expected(r, &a->append, m->expected)))
		return false;
	for (i = 0; i < m->n_records; i++) {
		record = message_read(&pb__record__descriptor,
		    message_text(m->records[i]), r->page);
		if (record == NULL)
			return refuse_malformed(r);
		if (!add_record(r, record, a->append.stream))
			return false;
	}
	a->append.n = m->n_records;
	return true;
}

/* What AppendRecords says of a stream: a record for it, or a check. */
struct mention {
	struct slice stream;
	size_t i;         /* its place: all records come before all checks */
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
compare_places(const void *a, const void *b)
{
	const struct mention *x = a, *y = b;

	return x->first != y->first ? (x->first > y->first ? 1 : -1)
				    : (x->i > y->i) - (x->i < y->i);
}

/* Put those of each stream together, in the order in which streams come. */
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
	qsort(all, n, sizeof(*all), compare_places);
}

static bool
read_mentions(
    struct request *r, const Pb__RecordsRequest *m, struct mention *all)
{
	const Pb__RecordsCheck *check;
	const Pb__Record *record;
	size_t i;

	for (i = 0; i < m->n_records; i++) {
		record = message_read(&pb__record__descriptor,
		    message_text(m->records[i]), r->page);
		if (record == NULL)
			return refuse_malformed(r);
		all[i].i = i;
		all[i].stream = message_text(record->stream);
		if (!add_record(r, record, all[i].stream))
			return false;
	}
	for (all += i, i = 0; i < m->n_checks; i++) {
		check = message_read(&pb__records_check__descriptor,
		    message_text(m->checks[i]), r->page);
		if (check == NULL ||
		    check->type_case != PB__RECORDS_CHECK__TYPE_STREAM)
			return refuse_call(r,
			    "Only checks of a stream's state are supported.");
		all[i].i = m->n_records + i;
		all[i].stream = message_text(check->stream->stream);
		all[i].expected = check->stream->expected;
	}
	return true;
}

/*
 * Make appends of what is said of each stream, and bring the body's events into
 * their order.
 */
static bool
make_appends(struct taking *t, const struct mention *all, size_t n)
{
	struct body *b = &t->r->pending.body;
	struct new_event *sorted = xcalloc(b->size, sizeof(*sorted));
	struct recorded_append *a = NULL;
	bool may = true;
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
			may = refuse_call(
			    t->r, "Two checks name the same stream.");
		} else {
			a->check = all[i].i - nrecords;
			may = set_expected(t->r, &a->append, all[i].expected);
		}
	}
	if (may && k > 0)
		memcpy(b->events, sorted, k * sizeof(*sorted));
	free(sorted);
	return may;
}

/* AppendRecords: all in one message. */
static bool
take_records(struct taking *t)
{
	struct request *r = t->r;
	const Pb__RecordsRequest *m = message_read(
	    &pb__records_request__descriptor, buf_slice(&r->body), r->page);
	struct mention *all;
	bool is_taken;
	size_t n;

	if (m == NULL)
		return refuse_malformed(r);
	if (t->n > 0)
		return refuse_call(r, "The call has more than one message.");
	if (m->n_records > BODY_MAX_EVENTS || m->n_checks > BODY_MAX_EVENTS) {
		write_refuse_body(
		    r, body_too_many(&r->pending.body, "records or checks"));
		return false;
	}
	n = m->n_records + m->n_checks;
	all = xcalloc(n + 1, sizeof(*all));
	is_taken = read_mentions(r, m, all);
	if (is_taken) {
		sort_mentions(all, n);
		is_taken = make_appends(t, all, n);
	}
	free(all);
	return is_taken;
}

static bool
take_call(struct request *r, take_f *take)
{
	size_t left = r->server->conf->max_body_bytes, before = left;
	struct taking t = {.r = r, .next = &r->pending.list.appends};
	enum call_read found;

	r->pending.body =
	    (struct body){.max_event_bytes = r->server->conf->max_event_bytes};
	while ((found = call_read(r, &left)) == CALL_MESSAGE) {
		page_reset(r->page);
		if (!take(&t))
			return false;
		before = left;
	}
	if (found == CALL_REFUSED && r->reply.status == 413)
		records_refuse_call(
		    r, r->server->conf->max_body_bytes - before + left);
	return found == CALL_END &&
	       (r->pending.body.n > 0 ||
		   refuse_call(r, "There are no records."));
}

/* The body has the events in the order of the appends. */
static void
give_events(struct request *r)
{
	struct new_event *next = r->pending.body.events;
	struct append *a;

	for (a = r->pending.list.appends; a != NULL; a = a->next) {
		if (a->n == 0)
			continue;
		a->kind = APPEND_EVENTS;
		a->events = next;
		next += a->n;
	}
}

static void
append_list(struct request *r, take_f *take, pending_answer_f *answer)
{
	bool is_taken = take_call(r, take);

	page_reset(r->page);
	if (!is_taken) {
		pending_forget(r);
		return;
	}
	give_events(r);
	r->pending.change = (struct change){r->pending.list.appends, NULL};
	pending_leave(r, answer);
}

static void
answer_list(struct request *r, enum err e, bool is_session)
{
	const struct append *a = r->pending.change.appends;

	if (e == ERR_OK) {
		write_await_here(r, a);
		recorded_answer(&r->reply.body, a, is_session);
	} else {
		records_refuse(r, e);
	}
}

/*
 * Leave out the checks that any state will do, or that there is no stream, of
 * those that were deleted for good: they hold from now on.  True: there were
 * any.
 */
static bool
drop_tombstones(struct request *r)
{
	struct append **at = &r->pending.list.appends, *a;
	bool are_any = false;

	while ((a = *at) != NULL) {
		if (a->kind != APPEND_CONDITION || a->outcome != ERR_DELETED ||
		    (a->expected != EXPECT_NO_STREAM &&
			a->expected != EXPECT_ANY)) {
			at = &a->next;
			continue;
		}
		*at = a->next;
		free(a);
		are_any = true;
	}
	r->pending.change.appends = r->pending.list.appends;
	return are_any;
}

static void
answer_records(struct request *r, enum err e)
{
	if ((e == ERR_DELETED || e == ERR_WRONG_VERSION) && drop_tombstones(r))
		e = submit_change(r->server->store, &r->pending.change);
	answer_list(r, e, false);
}

static void
answer_session(struct request *r, enum err e)
{
	answer_list(r, e, true);
}

static void
append_records(struct request *r)
{
	append_list(r, take_records, answer_records);
}

static void
append_session(struct request *r)
{
	append_list(r, take_stream, answer_session);
}

#define STREAMS "/kurrentdb.protocol.v2.streams.StreamsService/"

const struct resource h_grpc_records_resources[] = {
    {STREAMS "AppendRecords", WRITE_CALL(RESOURCE_APPENDS, append_records)},
    {STREAMS "AppendSession", WRITE_CALL(RESOURCE_APPENDS, append_session)},
    {.path = NULL},
};
