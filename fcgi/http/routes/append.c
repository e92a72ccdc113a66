#include "config.h"

#include <inttypes.h>

#include "fcgi/http/routes/append.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/formats/append_body.h"
#include "fcgi/http/formats/cloud_event.h"
#include "fcgi/http/formats/cloud_event_ids.h"
#include "fcgi/http/formats/cloud_headers.h"
#include "fcgi/http/formats/xml/in.h"
#include "fcgi/http/options.h"
#include "fcgi/http/redirect.h"
#include "fcgi/http/response.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/append.h"
#include "fcgi/service/pending_write.h"
#include "lib/config/conf.h"
#include "store/process/writer/submit.h"
#include "store/write/refusal.h"

#define MOST_AT_ONCE 100 /* CloudEvents, for who answers others as well */

#define METADATA_TYPE "$metadata"

/* What a request appends to a stream, before its body is read. */
struct posted {
	struct slice stream;
	struct guid id;           /* of a single event */
	const char *default_type; /* its type without ES-EventType, or NULL */
};

static enum err
refuse_description(struct new_events *b, struct slice text)
{
	(void)text;
	return new_events_refuse(
	    b, "A description document cannot be appended as an event.");
}

/* The types of bodies that bring ids and types of their own; see has_ids(). */
static enum err (*const readers[MEDIA_CLOUD_BINARY])(
    struct new_events *, struct slice) = {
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
	return r->http->sent == MEDIA_CLOUD_BINARY ||
	       r->http->sent == MEDIA_CLOUD_EVENT ||
	       r->http->sent == MEDIA_CLOUD_BATCH;
}

/*
 * Whether ids and types are read from the body.  That is so for the atom types,
 * too, which must have them in headers as well: a quirk of the reference that
 * clients rely on.
 */
static bool
has_ids(const struct request *r)
{
	return r->http->sent == MEDIA_CLOUD_BINARY ||
	       readers[r->http->sent] != NULL;
}

/* Whether they need no headers. */
static bool
is_batch(const struct request *r)
{
	return has_ids(r) && r->http->sent != MEDIA_ATOM_JSON &&
	       r->http->sent != MEDIA_ATOM_XML;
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
	       fail_titled(r, ERR_INVALID, "ES-EventId header in wrong format.",
		   "It must be a single GUID that is not all zeros.");
}

static enum err
read_event(struct request *r, const struct posted *w, struct new_events *b)
{
	struct buf room = {0};
	struct body_single single = {.id = w->id,
	    .type = header_text(request_header(r, HEADER_ES_EVENT_TYPE), &room),
	    .json = r->http->sent == MEDIA_JSON,
	    .xml = media_is_xml(r->http->sent)};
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
read_events(struct request *r, const struct posted *w, struct new_events *b)
{
	struct slice text = buf_slice(&r->body);

	if (r->http->sent == MEDIA_CLOUD_BINARY)
		return cloud_headers_read(b, r->fcgx.envp, text);
	if (has_ids(r))
		return readers[r->http->sent](b, text);
	return read_event(r, w, b);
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

	http_set_status(r, 201, "Created");
	r->http->content_type = "text/plain; charset=utf-8";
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

/*
 * A version that If-Match or If-None-Match asked for, and did not find, is a
 * 412.
 */
static void
refuse_write(struct request *r, const struct append *a, enum err e)
{
	bool is_unmet = e == ERR_WRONG_VERSION ||
			(e == ERR_DELETED && a->expected == EXPECT_STREAM);
	struct buf *why = &r->failure.sentence;

	append_fail(r, a, e);
	if (e == ERR_WRONG_VERSION) {
		add_number(&r->reply, "CurrentVersion", r->failure.actual);
	} else if (is_unmet) {
		buf_reset(why);
		buf_printf(why, "%s requires the stream to exist.",
		    options_is_conditional(r) ? "If-Match"
					      : "ES-ExpectedVersion");
	}
	if (sent_cloud_events(r) &&
	    (e == ERR_WRONG_VERSION || r->failure.err == ERR_INVALID) &&
	    (a->known > 0 || refusal_has_duplicates(a)))
		buf_add_str(why,
		    " A CloudEvent's event id is its id if that is a GUID, and "
		    "otherwise a GUID derived from its source and id.");
	http_report(r);
	if (is_unmet && options_is_conditional(r))
		r->http->status = 412;
}

/*
 * For what came of an append or a deletion: try it again with each other
 * version that the request would take.  Returns what came of it in the end.
 */
static enum err
try_versions(struct request *r, enum err e)
{
	struct append *a = &r->pending->append;

	while (e == ERR_WRONG_VERSION && a->known == 0 &&
	       options_next_version(r, &a->expected))
		e = submit_change(r->server->store, &r->pending->change);
	return e;
}

static void
answer_append(struct request *r, enum err e)
{
	if (sent_cloud_events(r))
		e = cloud_event_ids_resolve(r, e);
	if ((e = try_versions(r, e)) == ERR_OK)
		reply_created(r, &r->pending->append);
	else
		refuse_write(r, &r->pending->append, e);
}

static void
answer_deletion(struct request *r, enum err e)
{
	if ((e = try_versions(r, e)) == ERR_OK)
		http_set_status(r, 204, "Stream deleted");
	else
		refuse_write(r, &r->pending->append, e);
}

/* Read the body, and leave what is to be appended. */
static void
post_events(struct request *r, const struct posted *w)
{
	struct new_events *b = &pending_begin(r)->events;
	struct write_options o;
	enum err e;

	if (!options_for_write(r, &o) ||
	    !http_read_body(r, r->server->conf->max_body_bytes))
		return;
	b->is_metadata = w->default_type != NULL;
	if ((e = read_events(r, w, b)) == ERR_OK && b->n > 0) {
		/*
		 * Each event of a repeat is looked up, see cloud_event_ids.h.
		 */
		r->pending->replies_slowly =
		    sent_cloud_events(r) && b->n > MOST_AT_ONCE;
		pending_defer_append(r,
		    &(struct append){.kind = APPEND_EVENTS,
			.stream = w->stream,
			.expected = o.expected,
			.events = b->events,
			.n = b->n,
			.as_kurrentdb = r->as_kurrentdb,
			.who = r->who},
		    answer_append);
		return;
	}
	if (e == ERR_OK) /* a batch of CloudEvents may have none */
		http_set_status(r, 204, "No Content");
	else
		new_events_fail(r, b, e);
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
	if (r->as_kurrentdb)
		buf_add_str(h, "?rules=" OPTIONS_KURRENTDB_RULES);
	buf_add_str(h, "\r\n");
}

void
http_append(struct request *r)
{
	struct posted w = {.stream = r->args[0]};

	if (!append_check_url_name(r, w.stream))
		return;
	if (!is_batch(r) && !request_has(r, HEADER_ES_EVENT_TYPE)) {
		fail_titled(r, ERR_INVALID,
		    "Must include an event type with the request "
		    "either in body or as ES-EventType header.",
		    r->http->sent != MEDIA_JSON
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
http_append_incoming(struct request *r)
{
	struct posted w = {.stream = r->args[0]};

	if (!append_check_url_name(r, w.stream))
		return;
	if (guid_parse(&w.id, r->args[1]) && !guid_is_zero(&w.id))
		post_events(r, &w);
	else
		fail_titled(r, ERR_INVALID,
		    "Invalid request. Unable to parse guid",
		    "The path must end in a GUID that is not all zeros.");
}

void
http_append_metadata(struct request *r, struct slice metastream)
{
	struct posted w = {.stream = metastream, .default_type = METADATA_TYPE};
	struct slice type =
	    header_trim(request_header(r, HEADER_ES_EVENT_TYPE));

	if (!append_check_url_name(r, r->args[0]))
		return;
	if (type.n > 0 && !slice_is(type, METADATA_TYPE)) {
		fail_titled(r, ERR_INVALID,
		    "Bad Request. You should not include an event type for "
		    "metadata.",
		    NULL);
		return;
	}
	if (!read_id(r, &w.id))
		return;
	if (has_ids(r) || !guid_is_zero(&w.id))
		post_events(r, &w);
	else
		fail_titled(r, ERR_INVALID, "Empty eventId provided.",
		    "The ES-EventId header must be a GUID.");
}

void
http_delete_stream(struct request *r)
{
	struct append a = {.stream = r->args[0], .who = r->who};
	struct write_options o;

	if (!append_check_url_name(r, a.stream) || !options_for_delete(r, &o))
		return;
	a.kind = o.hard_delete ? APPEND_HARD_DELETE : APPEND_SOFT_DELETE;
	a.expected = o.expected;
	a.as_kurrentdb = r->as_kurrentdb;
	a.must_have_existed = r->as_kurrentdb && !o.hard_delete;
	pending_begin(r);
	pending_defer_append(r, &a, answer_deletion);
}
