/*
 * stream - /streams/<name> and what is below it.  /streams/<name>/metadata is
 * the metastream under another name.
 */
#include "config.h"

#include <stdio.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/cloud_event.h"
#include "fcgi/http/formats/cloud_headers.h"
#include "fcgi/http/formats/entry.h"
#include "fcgi/http/formats/html.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/redirect.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/append.h"
#include "fcgi/http/routes/cloud_feed.h"
#include "fcgi/http/routes/feed.h"
#include "fcgi/http/routes/live_feed.h"
#include "fcgi/http/routes/multi_append.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/http/routes/stream_list.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/groups.h"
#include "lib/config/conf.h"
#include "store/access/access.h"
#include "store/events/field_erasure.h"
#include "store/process/transaction.h"
#include "store/read/source.h"

/*
 * GET .../incoming/{id} reads like a page that begins at "incoming", and is
 * refused as one.
 */
static void
no_page(struct request *r)
{
	struct feed_query q = {.stream = r->args[0]};

	feed_read_from(r, &q, slice_str("incoming"));
}

static void
head_feed(struct request *r)
{
	struct feed_query q = {.stream = r->args[0], .at_head = true};

	groups_park_expired(r, r->args[0]);
	if (r->http->wanted.type == MEDIA_EVENT_STREAM)
		live_feed_serve(r, q.stream);
	else if (r->http->wanted.type == MEDIA_CLOUD_BATCH)
		cloud_feed_serve(r, q.stream);
	else
		feed_serve(r, &q);
}

/* One event as a document: see fcgi/openapi.json. */
struct serving {
	struct request *request;
	const struct feed_query *query;
	struct read_options options;
	struct source source;
	bool without_metadata; /* answered with 200 and an empty document */
};

/* Of a link, what it leads to is the event. */
static enum err
read_shown(struct txn *tx, struct serving *s)
{
	struct page *pg = s->request->page;
	enum err e = s->query->at_head
			 ? source_newest(tx, &s->source, pg)
			 : source_event(tx, &s->source, s->query->from, pg);

	if (e != ERR_OK)
		return e;
	if (s->source.was_denied)
		return ERR_DENIED;
	return page_entry(pg, 0)->link == LINK_BROKEN ? ERR_NO_EVENT : ERR_OK;
}

/*
 * A system name without the event, but with a stream behind its first two
 * characters: typically the metadata of a stream that has none.
 */
static enum err
look_behind(struct txn *tx, struct serving *s, enum err outcome)
{
	struct slice name = s->query->stream;
	struct stream base;
	enum err e;

	if (!name_is_system(name) || name.n <= 2)
		return outcome;
	e = access_lookup(tx, s->request->who, slice_from(name, 2), &base);
	if (e == ERR_NO_STREAM && base.last != EVENT_NUMBER_NONE)
		e = ERR_OK; /* soft-deleted, and still there for this */
	if (e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_DENIED)
		return outcome;
	s->without_metadata = e == ERR_OK;
	return e;
}

static enum err
read_event(struct txn *tx, void *arg)
{
	struct serving *s = arg;
	struct request *r = s->request;
	enum err e;

	page_reset(r->page);
	s->without_metadata = false;
	if (s->query->at_head || s->query->from == 0) {
		e = source_metadata(tx, &s->source, r->page);
		if (e != ERR_NO_EVENT)
			return e;
	}
	e = source_open(tx, &s->source);
	if (e == ERR_OK) /* $all has pages alone */
		e = s->source.is_all ? ERR_NO_STREAM : read_shown(tx, s);
	if (e == ERR_NO_STREAM || e == ERR_NO_EVENT)
		return look_behind(tx, s, e);
	return e;
}

/* The same for the metadata of a stream that never had any. */
static enum err
read_nothing(struct txn *tx, void *arg)
{
	struct serving *s = arg;

	s->without_metadata = true;
	return access_lookup(
	    tx, s->request->who, s->query->stream, &s->source.stream);
}

static void
print_entry(struct request *r, const struct entry *e)
{
	struct json_out o = http_json_body(r);
	struct entry_style style = {
	    .base = buf_slice(&r->base), .is_document = true};

	style.embed = embed_parse(request_query(r, "embed"));
	if (r->http->wanted.type == MEDIA_ATOM_XML)
		entry_xml_print(&r->reply.body, e, &style, NULL);
	else
		entry_json_print(&o, e, &style, NULL);
}

static void
print_html(struct request *r, const struct entry *e)
{
	struct buf title = {0}, path = {0};

	buf_add_int(&title, e->event.number);
	buf_add_char(&title, '@');
	buf_add_slice(&title, e->stream);
	uri_add_stream(&path, slice("", 0), e->stream);
	buf_add_char(&path, '/');
	buf_add_int(&path, e->event.number);
	html_print(&r->reply.body, buf_slice(&title), buf_slice(&r->base),
	    buf_slice(&path));
	buf_fini_part(&title, &r->reply.body);
	buf_fini_part(&path, &r->reply.body);
}

/* False: it was not asked for as a CloudEvent. */
static bool
print_cloud_event(struct request *r, const struct entry *e)
{
	struct slice source = slice_str(r->server->conf->url);

	if (r->http->wanted.type == MEDIA_CLOUD_EVENT) {
		cloud_event_print(&r->reply.body, e, source, true);
		return true;
	}
	if (r->http->wanted.type != MEDIA_CLOUD_BINARY)
		return false;
	r->http->content_type = NULL; /* it is among the headers */
	/*
	 * Whoever may write events must not have pages and scripts of theirs at
	 * the address of the node: a browser gives this one no rights there.
	 */
	reply_header(&r->reply, "Content-Security-Policy", "sandbox");
	reply_header(&r->reply, "X-Content-Type-Options", "nosniff");
	cloud_headers_print(&r->reply.headers, e, source);
	buf_add_slice(&r->reply.body, entry_subject(e)->data);
	return true;
}

static void
print_event(struct request *r, const struct entry *e)
{
	const struct event *subject = entry_subject(e);
	struct buf *body = &r->reply.body;
	struct json_out o = {.buf = body};

	if (print_cloud_event(r, e))
		return;
	if (r->http->wanted.type == MEDIA_OCTETS)
		buf_add_slice(body, subject->data);
	else if (r->http->wanted.type == MEDIA_JSON)
		entry_json_data(&o, subject);
	else if (r->http->wanted.type == MEDIA_TEXT_XML ||
		 r->http->wanted.type == MEDIA_XML)
		entry_xml_data(body, subject);
	else if (r->http->wanted.type == MEDIA_EVENT_JSON)
		entry_json_content(&o, e);
	else if (r->http->wanted.type == MEDIA_EVENT_XML)
		entry_xml_event(body, e);
	else if (r->http->wanted.type == MEDIA_HTML)
		print_html(r, e);
	else
		print_entry(r, e);
}

static void
reply_event(struct serving *s)
{
	struct request *r = s->request;
	const struct entry *e = page_entry(r->page, 0);
	struct etag tag = caching_tag(r, e->event.number, 0);

	if (s->query->at_head)
		caching_briefly(r, &s->source.stream, &tag);
	else
		caching_forever(r, &s->source.stream);
	if ((entry_subject(e)->flags & EVENT_ERASED) != 0)
		reply_header(&r->reply, "ES-IsRedacted", "True");
	if (event_has_erased_fields(entry_subject_stream(e), entry_subject(e)))
		reply_header(&r->reply, "ES-HasErasedFields", "True");
	print_event(r, e);
	if (s->source.is_own)
		caching_store_response(r, &s->source.stream, NULL);
}

/* Metadata that later one has replaced is never shown again. */
static bool
is_replaced(const struct serving *s)
{
	return name_is_meta(s->query->stream) && !s->query->at_head &&
	       s->query->from < s->source.stream.last;
}

static void
reply_without_metadata(struct serving *s)
{
	struct request *r = s->request;

	s->source.stream.is_public = false; /* as the reference has it */
	if (is_replaced(s))
		caching_forever(r, &s->source.stream);
	else
		caching_never(r);
	if (r->http->wanted.type != MEDIA_OCTETS &&
	    r->http->wanted.type != MEDIA_HTML &&
	    !media_is_xml(r->http->wanted.type))
		buf_add_str(&r->reply.body, "{}");
}

static void
serve_event(struct request *r, const struct feed_query *q, transaction_f *body)
{
	struct filter filter = {.keeps_links = r->as_kurrentdb};
	struct serving s = {.request = r,
	    .query = q,
	    .source = {.name = q->stream, .who = r->who, .filter = &filter}};
	struct consistent_read read = {
	    .options = &s.options, .body = body, .arg = &s};

	if (!read_check_name(r, q->stream) ||
	    !options_for_read(r, &s.options) || !options_check_rules(r))
		return;
	s.source.follows_links = s.options.resolve_links;
	if (!read_or_fail(r, &read))
		return;
	if (s.without_metadata)
		reply_without_metadata(&s);
	else
		reply_event(&s);
}

/* The one that the path names.  False: the reply says what is wrong with it. */
static bool
find_stream(struct request *r, struct feed_query *q)
{
	struct slice name = r->args[0];
	const char *why = "This is a metastream, which has no metadata itself.";

	q->stream = name;
	q->of_metadata =
	    r->uri.nsegments > 2 && slice_is(r->uri.segments[2], "metadata");
	if (!q->of_metadata)
		return true;
	if (name.n > 0 && !name_is_meta(name) && name_check(name, &why)) {
		q->stream = name_meta(r->meta_name, name);
		return true;
	}
	return fail_titled(r, ERR_INVALID,
	    "Invalid request. Stream must be non-empty string and should not "
	    "be metastream",
	    name.n == 0 ? NULL : why);
}

static void
serve_page(struct request *r, struct feed_query q)
{
	if (!find_stream(r, &q))
		return;
	if (!q.of_metadata)
		groups_park_expired(r, r->args[0]);
	if (feed_read_from(r, &q, r->args[1]) &&
	    feed_read_count(r, &q.count, r->args[2]))
		feed_serve(r, &q);
}

static void
backward_page(struct request *r)
{
	serve_page(r, (struct feed_query){.forward = false});
}

static void
forward_page(struct request *r)
{
	serve_page(r, (struct feed_query){.forward = true});
}

/* Its stream is $scavenges-ID. */
static void
scavenge_page(struct request *r)
{
	struct feed_query q = {.forward = false};
	struct guid id;

	if (!guid_parse(&id, r->args[0])) {
		routes_refuse_path(r);
		return;
	}
	snprintf(r->meta_name, sizeof(r->meta_name), "$scavenges-%.*s",
	    (int)r->args[0].n, r->args[0].p);
	q.stream = slice_str(r->meta_name);
	if (feed_read_from(r, &q, r->args[1]) &&
	    feed_read_count(r, &q.count, r->args[2]))
		feed_serve(r, &q);
}

static void
single_event(struct request *r)
{
	struct feed_query q = {.at_head = false};

	if (find_stream(r, &q) && feed_read_from(r, &q, r->args[1]))
		serve_event(r, &q, read_event);
}

static void
append_metadata(struct request *r)
{
	struct feed_query q;

	if (find_stream(r, &q))
		http_append_metadata(r, q.stream);
}

static void
newest_metadata(struct request *r)
{
	struct feed_query q = {.stream = r->args[0], .at_head = true};

	if (name_is_meta(q.stream)) /* as the links of its feeds name it */
		serve_event(r, &q, read_nothing);
	else if (find_stream(r, &q))
		serve_event(r, &q, read_event);
}

const struct resource http_stream_routes[] = {
    {"/streams/*/metadata", CALLERS_STREAMS, "GET, POST, OPTIONS",
	{APPEND(&media_atom, append_metadata),
	    GET(&media_event, newest_metadata)}},
    {"/streams/*/metadata/", CALLERS_STREAMS, "GET, POST, OPTIONS",
	{APPEND(&media_atom, redirect_without_slash),
	    GET(NULL, redirect_without_slash)}},
    {"/streams/*/metadata/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_event, single_event)}},
    {"/streams/*/metadata/*/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {"/streams/*/metadata/*/backward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {"/streams/*/metadata/*/forward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, forward_page)}},
    {"/streams", CALLERS_STREAMS, "POST, GET, OPTIONS",
	{APPEND(&media_json, multi_append_serve),
	    GET(&media_json, stream_list_serve)}},
    {"/streams/", CALLERS_STREAMS, "POST, GET, OPTIONS",
	{APPEND(&media_json, redirect_without_slash),
	    GET(NULL, redirect_without_slash)}},
    {"/streams/*", CALLERS_STREAMS, "POST, DELETE, GET, OPTIONS",
	{APPEND(&media_atom, http_append),
	    DELETE(&media_atom, http_delete_stream),
	    GET(&media_live, head_feed)}},
    {"/streams/*/", CALLERS_STREAMS, "POST, DELETE, GET, OPTIONS",
	{APPEND(&media_atom, redirect_without_slash),
	    DELETE(NULL, redirect_without_slash),
	    GET(NULL, redirect_without_slash)}},
    {"/streams/*/incoming/*", CALLERS_STREAMS, "GET, POST, OPTIONS",
	{APPEND(&media_atom_nobatch, http_append_incoming),
	    GET(&media_feed, no_page)}},
    {"/streams/*/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_event, single_event)}},
    {"/streams/*/*/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {"/streams/*/*/backward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {"/streams/*/*/forward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, forward_page)}},
    {"/streams/$scavenges/*/*/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, scavenge_page)}},
    {.path = NULL},
};
