#include "config.h"

#include <inttypes.h>

#include "fcgi/http/append.h"
#include "fcgi/http/body.h"
#include "fcgi/http/cloud_event.h"
#include "fcgi/http/cloud_headers.h"
#include "fcgi/http/namesakes.h"
#include "fcgi/http/options.h"
#include "fcgi/http/redirect.h"
#include "fcgi/http/xml_in.h"
#include "fcgi/server/header.h"
#include "fcgi/server/intake.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/events/index_name.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/node/submit.h"
#include "store/streams/refusal.h"
#include "store/streams/stream.h"

#define MOST_AT_ONCE 100 /* CloudEvents, for who answers others as well */

#define METADATA_TYPE "$metadata"

/* What a request appends to a stream, before its body is read. */
struct posted {
	struct slice stream;
	struct guid id;           /* of a single event */
	const char *default_type; /* its type without ES-EventType, or NULL */
};

static enum err
refuse_description(struct body *b, struct slice text)
{
	(void)text;
	return body_refuse(
	    b, "A description document cannot be appended as an event.");
}

/* The types of bodies that bring ids and types of their own; see has_ids(). */
static enum err (*const readers[MEDIA_CLOUD_BINARY])(
    struct body *, struct slice) = {
    [MEDIA_STREAMDESC_JSON] = refuse_description,
    [MEDIA_ATOM_XML] = xml_in_read_batch,
    [MEDIA_ATOM_JSON] = body_read_batch,
    [MEDIA_EVENT_XML] = xml_in_read_batch,
    [MEDIA_EVENT_JSON] = body_read_batch,
    [MEDIA_EVENTS_XML] = xml_in_read_batch,
    [MEDIA_EVENTS_JSON] = body_read_batch,
    [MEDIA_NDJSON] = body_read_lines,
    [MEDIA_CLOUD_EVENT] = cloud_event_read,
    [MEDIA_CLOUD_BATCH] = cloud_event_read_batch,
};

static bool
sent_cloud_events(const struct request *r)
{
	return r->sent == MEDIA_CLOUD_BINARY || r->sent == MEDIA_CLOUD_EVENT ||
	       r->sent == MEDIA_CLOUD_BATCH;
}

/*
 * Whether ids and types are read from the body.  That is so for the atom types,
 * too, which must have them in headers as well: a quirk of the reference that
 * clients rely on.
 */
static bool
has_ids(const struct request *r)
{
	return r->sent == MEDIA_CLOUD_BINARY || readers[r->sent] != NULL;
}

/* Whether they need no headers. */
static bool
is_batch(const struct request *r)
{
	return has_ids(r) && r->sent != MEDIA_ATOM_JSON &&
	       r->sent != MEDIA_ATOM_XML;
}

/*
 * Whether the address of such a stream comes to the server as it is.  Only
 * writes ask: a stream that is there already can be read all the same.
 */
static bool
can_be_reached(struct slice stream, const char **why)
{
	struct slice name = name_is_meta(stream) ? name_base(stream) : stream;

	*why = "A stream cannot be named . or .. because browsers and proxies "
	       "remove these from URLs.";
	return !slice_is(name, ".") && !slice_is(name, "..");
}

bool
write_may_be_called(struct slice stream, const char **why)
{
	*why = "The stream name is empty.";
	return stream.n > 0 && name_check(stream, why) &&
	       can_be_reached(stream, why);
}

bool
write_check_name(struct request *r, struct slice stream)
{
	const char *why;

	if (stream.n == 0)
		return reply_refuse_why(&r->reply, 400,
		    "Invalid request. Stream must be non-empty string", NULL);
	return write_may_be_called(stream, &why) ||
	       reply_refuse_why(&r->reply, 400, "Invalid stream name", why);
}

/*
 * Read the id of a single event from ES-EventId; all zero without that header.
 * A batch does not use it, but a malformed one is refused all the same.  False:
 * it is malformed, and the reply says so.
 */
static bool
read_id(struct request *r, struct guid *id)
{
	struct slice text = request_header(r, HEADER_ES_EVENT_ID);

	*id = (struct guid){{0}};
	return !request_has(r, HEADER_ES_EVENT_ID) ||
	       (guid_parse(id, header_trim(text)) && !guid_is_zero(id)) ||
	       reply_refuse_why(&r->reply, 400,
		   "ES-EventId header in wrong format.",
		   "It must be a single GUID that is not all zeros.");
}

static enum err
read_event(struct request *r, const struct posted *w, struct body *b)
{
	struct buf room = {0};
	struct body_single single = {.id = w->id,
	    .type = header_text(request_header(r, HEADER_ES_EVENT_TYPE), &room),
	    .json = r->sent == MEDIA_JSON,
	    .xml = media_is_xml(r->sent)};
	struct slice text = buf_slice(&r->body);
	enum err e = ERR_NO_MEMORY;

	if (text.n == 0 && name_is_meta(w->stream)) { /* none from now on */
		text = slice_str("{}");
		single.json = true;
		single.xml = false;
	}
	if (single.type.n == 0 && w->default_type != NULL)
		single.type = slice_str(w->default_type);
	if (!buf_failed(&room))
		e = body_read_single(b, &single, text);
	buf_fini(&room);
	return e;
}

static enum err
read_events(struct request *r, const struct posted *w, struct body *b)
{
	struct slice text = buf_slice(&r->body);

	if (r->sent == MEDIA_CLOUD_BINARY)
		return cloud_headers_read(b, r->fcgx.envp, text);
	if (has_ids(r))
		return readers[r->sent](b, text);
	return read_event(r, w, b);
}

void
write_refuse_body(struct request *r, enum err e)
{
	const struct body *b = &r->pending.body;

	if (e == ERR_INVALID)
		reply_refuse_why(&r->reply, 400, b->reason, b->why);
	else if (e == ERR_TOO_LARGE)
		reply_refuse_why(&r->reply, 413, b->reason, b->why);
	else
		reply_error(&r->reply, e);
}

/*
 * Add a header with a number under both of its names.  It is written by hand
 * since every append has two of them.
 */
static void
add_number(struct reply *r, const char *name, int64_t n)
{
	static const char *const prefixes[] = {"ES-", "Kurrent-"};
	size_t i;

	for (i = 0; i < 2; i++) {
		buf_add_str(&r->headers, prefixes[i]);
		buf_add_str(&r->headers, name);
		buf_add_str(&r->headers, ": ");
		buf_add_int(&r->headers, n);
		buf_add_str(&r->headers, "\r\n");
	}
}

static void
reply_created(struct request *r, const struct append *a)
{
	struct buf *h = &r->reply.headers;

	reply_status(&r->reply, 201, "Created");
	r->reply.content_type = "text/plain; charset=utf-8";
	buf_add_str(h, "Location: ");
	uri_add_stream(h, buf_slice(&r->base), a->stream);
	buf_add_char(h, '/');
	buf_add_int(h, a->first);
	buf_add_str(h, "\r\n");
	add_number(&r->reply, "CurrentVersion", a->current);
	if (a->has_position)
		add_number(&r->reply, "Position", (int64_t)a->position);
	if (a->was_there)
		reply_own_header(&r->reply, "ES-Note",
		    "Nothing was written: %s as event %" PRId64 ".",
		    a->n == 1 ? "the event already exists"
			      : "the events already exist, the first",
		    a->first);
}

static void
refuse_deleted(struct request *r, const struct append *a)
{
	if (a->expected != EXPECT_STREAM)
		reply_refuse_why(&r->reply, 410, "Stream deleted",
		    "It was permanently deleted; use another name.");
	else if (options_wrong_version(r) == 412)
		reply_refuse_why(&r->reply, 412, "Stream deleted",
		    "If-Match requires the stream to exist.");
	else
		reply_refuse_why(&r->reply, 410, "Stream deleted",
		    "ES-ExpectedVersion requires the stream to exist.");
}

/* Refuse an append with the store's own explanation. */
static void
refuse_append(struct request *r, const struct append *a, enum err e)
{
	const char *reason = "Write request body invalid.";
	struct buf why = {0};

	if (e == ERR_WRONG_VERSION) {
		add_number(&r->reply, "CurrentVersion", a->current);
		reason = a->known > 0 ? "Known event id"
				      : "Wrong expected EventNumber";
	}
	refusal_explain(&why, a, e);
	if (sent_cloud_events(r) && (a->known > 0 || refusal_has_twins(a)))
		buf_add_str(&why,
		    " A CloudEvent's event id is its id if that is a GUID, and "
		    "otherwise a GUID derived from its source and id.");
	buf_add_char(&why, '\0');
	if (buf_failed(&why))
		reply_error(&r->reply, ERR_NO_MEMORY);
	else
		reply_refuse_why(&r->reply,
		    e == ERR_WRONG_VERSION ? options_wrong_version(r) : 400,
		    reason, why.p);
	buf_fini(&why);
}

/* Administrators may write to all else. */
static bool
is_filled_by_server(const struct request *r, const struct append *a)
{
	struct index_name unused;

	return identity_has_role(r->who, slice_str(IDENTITY_ADMINS)) &&
	       index_name_parse(a->stream, &unused);
}

void
write_refuse(struct request *r, const struct append *a, enum err e)
{
	if (e == ERR_DELETED)
		refuse_deleted(r, a);
	else if (e == ERR_DENIED && is_filled_by_server(r, a))
		reply_refuse_why(&r->reply, 401, "Unauthorized",
		    "An index is read-only: the server maintains it.");
	else if (e == ERR_INVALID || e == ERR_TOO_LARGE ||
		 e == ERR_WRONG_VERSION)
		refuse_append(r, a, e);
	else
		reply_error(&r->reply, e);
}

void
write_await_here(struct request *r, const struct append *a)
{
	struct store *st = r->server->store;
	uint64_t end = 0;

	for (; a != NULL; a = a->next)
		if (a->has_position && a->position >= end)
			end = a->position + 1;
	if (role_has_peers(store_role(st)) && role_acked(store_role(st)) < end)
		run_await_end(st, end); /* or it comes later */
}

/*
 * For what came of an append or a deletion: try it again with each other
 * version that the request would take.  Returns what came of it in the end.
 */
static enum err
try_versions(struct request *r, enum err e)
{
	struct append *a = &r->pending.append;

	while (e == ERR_WRONG_VERSION && a->known == 0 &&
	       options_next_version(r, &a->expected))
		e = submit_change(r->server->store, &r->pending.change);
	return e;
}

static void
answer_append(struct request *r, enum err e)
{
	if (sent_cloud_events(r))
		e = namesakes_separate(r, e);
	if ((e = try_versions(r, e)) == ERR_OK)
		reply_created(r, &r->pending.append);
	else
		write_refuse(r, &r->pending.append, e);
}

static void
answer_deletion(struct request *r, enum err e)
{
	if ((e = try_versions(r, e)) == ERR_OK)
		reply_status(&r->reply, 204, "Stream deleted");
	else
		write_refuse(r, &r->pending.append, e);
}

/* Read the body, and leave what is to be appended. */
static void
post_events(struct request *r, const struct posted *w)
{
	struct body *b = &r->pending.body;
	struct options o;
	enum err e;

	if (!options_for_write(r, &o) ||
	    !intake_read(r, r->server->conf->max_body_bytes))
		return;
	*b = (struct body){.max_event_bytes = r->server->conf->max_event_bytes,
	    .is_metadata = w->default_type != NULL};
	if ((e = read_events(r, w, b)) == ERR_OK && b->n > 0) {
		/* Each event of a repeat is looked up, see namesakes.h. */
		r->pending.answers_slowly =
		    sent_cloud_events(r) && b->n > MOST_AT_ONCE;
		pending_leave_append(r,
		    &(struct append){.kind = APPEND_EVENTS,
			.stream = w->stream,
			.expected = o.expected,
			.events = b->events,
			.n = b->n,
			.who = r->who},
		    answer_append);
		return;
	}
	if (e == ERR_OK) /* a batch of CloudEvents may have none */
		reply_status(&r->reply, 204, "No Content");
	else
		write_refuse_body(r, e);
	pending_forget(r);
}

/* Send a client that gave no event id where a repeat will be harmless. */
static void
redirect_to_incoming(struct request *r, struct slice stream)
{
	struct buf *h = &r->reply.headers;
	char text[GUID_TEXT_LEN + 1];
	struct guid id;

	guid_random(&id);
	guid_print(text, &id);
	redirect_begin(r, "Forwarding to idempotent URI");
	uri_add_stream(h, buf_slice(&r->base), stream);
	buf_add_str(h, "/incoming/");
	buf_add_str(h, text);
	buf_add_str(h, "\r\n");
}

void
write_append(struct request *r)
{
	struct posted w = {.stream = r->args[0]};

	if (!write_check_name(r, w.stream))
		return;
	if (!is_batch(r) && !request_has(r, HEADER_ES_EVENT_TYPE)) {
		reply_refuse_why(&r->reply, 400,
		    "Must include an event type with the request "
		    "either in body or as ES-EventType header.",
		    r->sent != MEDIA_JSON
			? NULL
			: "With application/json, the body is the data of a "
			  "single event. To send an array of events, each with "
			  "eventId and eventType, use "
			  "application/vnd.eventstore.events+json.");
		return;
	}
	if (!read_id(r, &w.id))
		return;
	if (!is_batch(r) && guid_is_zero(&w.id))
		redirect_to_incoming(r, w.stream);
	else
		post_events(r, &w);
}

void
write_incoming(struct request *r)
{
	struct posted w = {.stream = r->args[0]};

	if (!write_check_name(r, w.stream))
		return;
	if (guid_parse(&w.id, r->args[1]) && !guid_is_zero(&w.id))
		post_events(r, &w);
	else
		reply_refuse_why(&r->reply, 400,
		    "Invalid request. Unable to parse guid",
		    "The path must end in a GUID that is not all zeros.");
}

void
write_metadata(struct request *r, struct slice metastream)
{
	struct posted w = {.stream = metastream, .default_type = METADATA_TYPE};
	struct slice type =
	    header_trim(request_header(r, HEADER_ES_EVENT_TYPE));

	if (!write_check_name(r, r->args[0]))
		return;
	if (type.n > 0 && !slice_is(type, METADATA_TYPE)) {
		reply_refuse(&r->reply, 400,
		    "Bad Request. You should not include an event type for "
		    "metadata.");
		return;
	}
	if (!read_id(r, &w.id))
		return;
	if (has_ids(r) || !guid_is_zero(&w.id))
		post_events(r, &w);
	else
		reply_refuse_why(&r->reply, 400, "Empty eventId provided.",
		    "The ES-EventId header must be a GUID.");
}

void
write_delete(struct request *r)
{
	struct append a = {.stream = r->args[0], .who = r->who};
	struct options o;

	if (!write_check_name(r, a.stream) || !options_for_delete(r, &o))
		return;
	a.kind = o.hard_delete ? APPEND_HARD_DELETE : APPEND_SOFT_DELETE;
	a.expected = o.expected;
	pending_leave_append(r, &a, answer_deletion);
}
