/*
 * append - Streams.Append, Delete and Tombstone.
 */
#include "config.h"

#include <inttypes.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/messages/append.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/append/admission.h"
#include "fcgi/service/append/append.h"
#include "fcgi/service/pending_write.h"
#include "lib/json/json.h"
#include "store/events/protobuf.h"

/* The maximum size of a deletion's message, in bytes. */
#define MAX_OPTIONS 4096

/* The stream's name is copied to the request, since the message is not kept. */
static bool
decode_options(struct request *r, const Pb__WriteOptions *o, struct append *a)
{
	struct slice name = slice("", 0);

	if (o != NULL && o->stream != NULL)
		name = protobuf_text(o->stream->name);
	if (!append_check_name(r, name))
		return false;
	memcpy(r->meta_name, name.p, name.n);
	a->stream = slice(r->meta_name, name.n);
	a->who = r->who;
	a->as_kurrentdb = r->as_kurrentdb;
	return append_read_expected(o, &a->expected) ||
	       fail_because(r, ERR_INVALID,
		   "The request does not specify an expected revision.");
}

static bool
refuse_message(struct request *r, const void *message)
{
	return fail_because(r, ERR_INVALID,
	    message == NULL ? "A message in this call is malformed."
			    : "The call must send options first, then events.");
}

static bool
decode_event(struct request *r, const Pb__ProposedEvent *p)
{
	struct new_events *events = &r->pending->events;
	struct failure *f = &r->failure;
	size_t size = append_event_size(events, p);
	const char *missing = append_missing_property(p);
	char id[GUID_TEXT_LEN + 1];
	enum err e;

	if (missing != NULL)
		return fail_format(r, ERR_NO_EVENT_TYPE,
		    "The metadata of an event must have type and "
		    "content-type: '%s' is missing.",
		    missing);
	if ((e = append_add_event(events, p)) == ERR_OK)
		return true;
	if (e != ERR_TOO_LARGE)
		return new_events_fail(r, events, e);
	f->event_id = protobuf_guid_text(p->id, id);
	fail_format(r, ERR_EVENT_TOO_LARGE,
	    "Event with Id: %.*s, Size: %zu, exceeds Maximum Append Event Size "
	    "of %zu. The limit is max_event_bytes in rill.json.",
	    (int)json_utf8_prefix(f->event_id, GUID_TEXT_LEN).n, f->event_id.p,
	    size, events->max_event_bytes);
	f->size = size;
	f->limit = events->max_event_bytes;
	grpc_report(r); /* while the id is there */
	f->event_id = slice(NULL, 0);
	return false;
}

static bool
decode_message(struct request *r, struct append *a)
{
	Pb__AppendRequest *m;
	bool is_accepted;

	page_reset(r->page);
	m = protobuf_read(
	    &pb__append_request__descriptor, buf_slice(&r->body), r->page);
	if (m != NULL && a->stream.n == 0 &&
	    m->content_case == PB__APPEND_REQUEST__CONTENT_OPTIONS)
		is_accepted = decode_options(r, m->options, a);
	else if (m != NULL && a->stream.n > 0 &&
		 m->content_case == PB__APPEND_REQUEST__CONTENT_EVENT)
		is_accepted = decode_event(r, m->event);
	else
		is_accepted = refuse_message(r, m);
	page_reset(r->page);
	return is_accepted;
}

/* Check the caller's right once, as soon as the append has become large. */
static bool
admit_append(struct request *r, const struct append *a, size_t bytes_before)
{
	if (bytes_before > ADMISSION_BYTES ||
	    r->pending->events.bytes <= ADMISSION_BYTES ||
	    !admission_is_denied(r, a->stream))
		return true;
	append_fail(r, a, ERR_DENIED);
	return false;
}

/* Read all messages of the call. */
static bool
read_messages(struct request *r, struct append *a)
{
	enum received got;
	size_t before, used = 0;

	while ((got = call_read_append(r, &used)) == RECEIVED_MESSAGE) {
		before = r->pending->events.bytes;
		if (!decode_message(r, a) || !admit_append(r, a, before))
			return false;
	}
	return got == RECEIVED_END &&
	       (a->stream.n > 0 || refuse_message(r, ""));
}

static void
reply_append(struct request *r, enum err e)
{
	const struct append *a = &r->pending->append;

	if (e == ERR_OK) {
		append_await_replica(r, a);
		append_print_success(&r->reply.body, a);
	} else if (e == ERR_WRONG_VERSION) {
		append_print_wrong_version(&r->reply.body, a);
	} else {
		append_fail(r, a, e);
	}
}

static void
append_events(struct request *r)
{
	struct new_events *b = &pending_begin(r)->events;
	struct append a = {.kind = APPEND_EVENTS};

	if (!read_messages(r, &a)) {
		pending_forget(r);
		return;
	}
	if (b->n == 0)
		a.kind = APPEND_EMPTY;
	a.events = b->events;
	a.n = b->n;
	pending_defer_append(r, &a, reply_append);
}

/* Python's client parses this sentence, which must end with the number. */
static void
refuse_version(struct request *r, const struct append *a)
{
	r->failure.stream = a->stream;
	r->failure.expected = a->expected;
	r->failure.actual = a->current;
	fail_titled(r, ERR_WRONG_VERSION,
	    "Delete failed due to WrongExpectedVersion", NULL);
	buf_printf(&r->failure.sentence,
	    "Stream: %.*s, Expected version: %" PRId64
	    ", Actual version: %" PRId64,
	    (int)a->stream.n, a->stream.p, a->expected, a->current);
}

static void
reply_deletion(struct request *r, enum err e)
{
	const struct append *a = &r->pending->append;

	if (e == ERR_OK) {
		append_await_replica(r, a);
		append_print_deleted(&r->reply.body, a);
	} else if (e == ERR_WRONG_VERSION) {
		refuse_version(r, a);
	} else {
		append_fail(r, a, e);
	}
}

static void
delete_stream(struct request *r, enum append_kind kind)
{
	struct append a = {.kind = kind};
	Pb__DeleteRequest *m;

	if (!call_read_only(r, MAX_OPTIONS))
		return;
	m = protobuf_read(
	    &pb__delete_request__descriptor, buf_slice(&r->body), r->page);
	if (m == NULL) {
		refuse_message(r, m);
		return;
	}
	if (!decode_options(r, m->options, &a))
		return;
	a.must_have_existed = kind == APPEND_SOFT_DELETE;
	pending_begin(r);
	pending_defer_append(r, &a, reply_deletion);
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

const struct grpc_method grpc_append_methods[] = {
    {STREAMS "Append", CALLERS_STREAMS, append_events, HANDLER_APPENDS, true},
    {STREAMS "Delete", CALLERS_STREAMS, soft_delete, HANDLER_APPENDS, true},
    {STREAMS "Tombstone", CALLERS_STREAMS, hard_delete, HANDLER_APPENDS, true},
    {.path = NULL},
};
