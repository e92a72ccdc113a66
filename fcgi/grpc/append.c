/*
 * append - Streams.Append, Delete and Tombstone.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/grpc/append_messages.h"
#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/http/append.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/conf.h"
#include "store/events/message.h"
#include "store/node/submit.h"

/* Of a call that only names a stream. */
#define MOST_OPTIONS 4096

/* No event ever has it. */
#define IMPOSSIBLE (INT64_MAX - 1)

/*
 * Take what a call says of its stream; the name is copied to the request.
 * False: the reply says what is wrong.
 */
static bool
take_options(struct request *r, const Pb__WriteOptions *o, struct append *a)
{
	struct slice name = slice("", 0);

	if (o != NULL && o->stream != NULL)
		name = message_text(o->stream->name);
	if (!write_check_name(r, name))
		return false;
	memcpy(r->meta_name, name.p, name.n);
	a->stream = slice(r->meta_name, name.n);
	a->who = r->who;
	return proposed_expected(o, &a->expected) ||
	       reply_refuse_why(&r->reply, 400, "Bad Request",
		   "The request does not specify an expected revision.");
}

static bool
refuse_message(struct request *r, const void *message)
{
	return reply_refuse_why(&r->reply, 400, "Bad Request",
	    message == NULL ? "A message in this call is malformed."
			    : "The call must send options first, then events.");
}

static void
add_number(struct request *r, const char *trailer, size_t n)
{
	char text[BUF_INT_SIZE];

	grpc_trailer(
	    &r->reply, trailer, slice(text, buf_print_int(text, (int64_t)n)));
}

/* Node's client ends its program when it does not find what it expects. */
static void
name_large_event(struct request *r, const Pb__ProposedEvent *p)
{
	size_t n = p->data.len + p->metadata.len;
	char id[GUID_TEXT_LEN + 1];

	grpc_refuse_as(&r->reply, GRPC_INVALID, NULL);
	if (n <= r->pending.body.max_event_bytes)
		return; /* there are too many of them */
	grpc_refuse_as(
	    &r->reply, GRPC_INVALID, "maximum-append-event-size-exceeded");
	grpc_trailer(&r->reply, "event-id", message_guid_text(p->id, id));
	add_number(
	    r, "maximum-append-event-size", r->pending.body.max_event_bytes);
	add_number(r, "proposed-append-event-size", n);
}

/* Add an event to the body.  False: the reply says why not. */
static bool
take_event(struct request *r, const Pb__ProposedEvent *p)
{
	struct body *b = &r->pending.body;
	enum err e;

	if (!proposed_has_type(p)) {
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The metadata of an event must have type and "
		    "content-type.");
		grpc_refuse_as(&r->reply, GRPC_INVALID,
		    "missing-required-metadata-property");
		grpc_trailer(&r->reply, "required-metadata-properties",
		    slice_str("type,content-type"));
		return false;
	}
	if ((e = proposed_add(b, p)) == ERR_OK)
		return true;
	write_refuse_body(r, e);
	if (e == ERR_TOO_LARGE)
		name_large_event(r, p);
	return false;
}

static bool
take_message(struct request *r, struct append *a)
{
	Pb__AppendRequest *m;
	bool is_taken;

	page_reset(r->page);
	m = message_read(
	    &pb__append_request__descriptor, buf_slice(&r->body), r->page);
	if (m != NULL && a->stream.n == 0 &&
	    m->content_case == PB__APPEND_REQUEST__CONTENT_OPTIONS)
		is_taken = take_options(r, m->options, a);
	else if (m != NULL && a->stream.n > 0 &&
		 m->content_case == PB__APPEND_REQUEST__CONTENT_EVENT)
		is_taken = take_event(r, m->event);
	else
		is_taken = refuse_message(r, m);
	page_reset(r->page);
	return is_taken;
}

/* Read all messages.  False: the reply says what is wrong. */
static bool
take_call(struct request *r, struct append *a)
{
	size_t left = r->server->conf->max_body_bytes;
	enum call_read found;

	r->pending.body =
	    (struct body){.max_event_bytes = r->server->conf->max_event_bytes};
	while ((found = call_read(r, &left)) == CALL_MESSAGE)
		if (!take_message(r, a))
			return false;
	if (found == CALL_REFUSED && r->reply.status == 413) {
		grpc_refuse_as(
		    &r->reply, GRPC_INVALID, "maximum-append-size-exceeded");
		add_number(
		    r, "maximum-append-size", r->server->conf->max_body_bytes);
	}
	if (found == CALL_REFUSED)
		return false;
	return a->stream.n > 0 || refuse_message(r, "");
}

static void
refuse_write(struct request *r, const struct append *a, enum err e)
{
	write_refuse(r, a, e);
	grpc_note_error(&r->reply, e);
	if (e == ERR_WRONG_VERSION)
		grpc_refuse_as(&r->reply, GRPC_EXISTS, NULL); /* the event */
	grpc_trailer(&r->reply, "stream-name", a->stream);
}

static void
answer_append(struct request *r, enum err e)
{
	const struct append *a = &r->pending.append;

	if (e == ERR_OK) {
		write_await_here(r, a);
		proposed_answer(&r->reply.body, a);
	} else if (e == ERR_WRONG_VERSION && a->known == 0) {
		proposed_answer_wrong(&r->reply.body, a);
	} else {
		refuse_write(r, a, e);
	}
}

static void
append_events(struct request *r)
{
	struct body *b = &r->pending.body;
	struct append a = {.kind = APPEND_EVENTS};

	if (!take_call(r, &a)) {
		pending_forget(r);
		return;
	}
	/* Without events it only asks whether the stream is as expected. */
	if (b->n == 0)
		a.kind = APPEND_CONDITION;
	a.events = b->events;
	a.n = b->n;
	pending_leave_append(r, &a, answer_append);
}

/*
 * Of a deletion that met another version than it expects.  Python's client
 * takes the sentence apart: it must end with the number.
 */
static void
refuse_version(struct request *r, const struct append *a, int64_t expected)
{
	char why[STREAM_MAX_META_NAME + 120], number[BUF_INT_SIZE];

	snprintf(why, sizeof(why),
	    "Stream: %.*s, Expected version: %" PRId64
	    ", Actual version: %" PRId64,
	    (int)a->stream.n, a->stream.p, expected, a->current);
	reply_refuse_why(&r->reply, 400, "WrongExpectedVersion", why);
	grpc_refuse_as(&r->reply, GRPC_PRECONDITION, "wrong-expected-version");
	grpc_trailer(&r->reply, "stream-name", a->stream);
	grpc_trailer(&r->reply, "expected-version",
	    slice(number, buf_print_int(number, expected)));
	grpc_trailer(&r->reply, "actual-version",
	    slice(number, buf_print_int(number, a->current)));
}

/*
 * A stream that never was cannot be deleted, whatever is expected, and one that
 * is deleted can be again, if any version will do.  So any is first taken as:
 * it must be there.
 */
static void
answer_deletion(struct request *r, enum err e)
{
	struct append *a = &r->pending.append;
	int64_t expected = r->pending.expected;

	if (e == ERR_DELETED && expected != a->expected) {
		a->expected = expected;
		e = submit_change(r->server->store, &r->pending.change);
	}
	if (e == ERR_OK) {
		write_await_here(r, a);
		proposed_answer_deletion(&r->reply.body, a);
	} else if (e == ERR_WRONG_VERSION) {
		refuse_version(r, a, expected);
	} else {
		refuse_write(r, a, e);
	}
}

static void
delete_stream(struct request *r, enum append_kind kind)
{
	struct append a = {.kind = kind};
	Pb__DeleteRequest *m;

	if (!call_read_only(r, MOST_OPTIONS))
		return;
	m = message_read(
	    &pb__delete_request__descriptor, buf_slice(&r->body), r->page);
	if (m == NULL) {
		refuse_message(r, m);
		return;
	}
	if (!take_options(r, m->options, &a))
		return;
	r->pending.expected = a.expected;
	if (kind == APPEND_SOFT_DELETE && a.expected == EXPECT_ANY)
		a.expected = EXPECT_STREAM;
	else if (kind == APPEND_SOFT_DELETE && a.expected == EXPECT_NO_STREAM)
		a.expected = IMPOSSIBLE;
	pending_leave_append(r, &a, answer_deletion);
}

static void
soft_delete(struct request *r)
{
	delete_stream(r, APPEND_SOFT_DELETE);
}

static void
hard_delete(struct request *r)
{
	delete_stream(r, APPEND_HARD_DELETE);
}

#define STREAMS "/event_store.client.streams.Streams/"

const struct resource h_grpc_write_resources[] = {
    {STREAMS "Append", WRITE_CALL(RESOURCE_APPENDS, append_events)},
    {STREAMS "Delete", WRITE_CALL(RESOURCE_APPENDS, soft_delete)},
    {STREAMS "Tombstone", WRITE_CALL(RESOURCE_APPENDS, hard_delete)},
    {.path = NULL},
};
