#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/files/temporary_record.h"
#include "lib/hash.h"
#include "store/events/field_erasure.h"
#include "store/read/stream.h"

#define REVALIDATE "max-age=0, no-cache, must-revalidate"

/* The request headers on which an answer from a stream depends. */
#define VARY_LINKS                                            \
	"Accept, ES-ResolveLinkTos, Kurrent-ResolveLinkTos, " \
	"ES-ResolveLinkTo"

/*
 * With these headers a client asks for something newer than what a cache may
 * have.
 */
#define VARY_TIME                                               \
	", ES-LongPoll, Kurrent-LongPoll, ES-MinimumPosition, " \
	"Kurrent-MinimumPosition, ES-RequireMaster, "           \
	"ES-RequiresMaster, ES-RequireLeader, Kurrent-RequireLeader"

/* Of a temporary store, whose URLs will soon show other events; otherwise 0. */
static uint32_t temporary_id;

void
caching_init(const char *data)
{
	temporary_id = temporary_record_id(data);
}

bool
caching_may_be_public(const struct request *r)
{
	return r->server->conf->sign_in == CONF_SIGN_IN_OPTIONAL;
}

static bool
is_public(const struct request *r, const struct stream *s)
{
	return s->is_public && caching_may_be_public(r);
}

/*
 * Behind the other headers: an answer that is not for everybody depends on who
 * asks.  Without it a browser shows it to the next user.
 */
static const char *
vary_reader(const struct request *r, const struct stream *s)
{
	return is_public(r, s) ? "" : ", Authorization";
}

static void
add_max_age(struct request *r, const struct stream *s, int64_t seconds)
{
	const int64_t longest = r->server->conf->http_cache_seconds;
	struct buf *h = &r->reply.headers;

	if (temporary_id != 0) {
		buf_add_str(h, "Cache-Control: no-store");
	} else if (longest == 0) {
		buf_add_str(h, "Cache-Control: " REVALIDATE);
	} else {
		buf_add_str(h, "Cache-Control: max-age=");
		buf_add_int(h, seconds < longest ? seconds : longest);
		buf_add_str(h, is_public(r, s) ? ", public" : ", private");
	}
	buf_add_str(h, "\r\nVary: " VARY_LINKS);
	buf_add_str(h, vary_reader(r, s));
}

void
caching_forever(struct request *r, const struct stream *s)
{
	add_max_age(r, s, INT64_MAX);
	buf_add_str(&r->reply.headers, "\r\n");
}

static void
add_never(struct request *r, const char *vary, const char *vary_more)
{
	struct buf *h = &r->reply.headers;

	buf_add_str(h, "Cache-Control: ");
	buf_add_str(h, temporary_id != 0 ? "no-store" : REVALIDATE);
	buf_add_str(h, "\r\nVary: ");
	buf_add_str(h, vary);
	buf_add_str(h, vary_more);
	buf_add_str(h, "\r\n");
}

void
caching_never(struct request *r)
{
	add_never(r, "Accept", ", Authorization");
}

static void
add_tag(struct request *r, const struct etag *tag)
{
	struct buf *h = &r->reply.headers;

	buf_add_str(h, "ETag: ");
	etag_print(h, tag, r->http->wanted, true);
	buf_add_str(h, "\r\n");
}

void
caching_briefly(
    struct request *r, const struct stream *s, const struct etag *tag)
{
	if (s->settings.cache_control > 0) {
		add_max_age(r, s, s->settings.cache_control);
		buf_add_str(&r->reply.headers, VARY_TIME "\r\n");
	} else {
		add_never(r, VARY_LINKS, vary_reader(r, s));
	}
	add_tag(r, tag);
}

static void
mix_if_erased(struct etag *tag, struct slice stream, const struct event *ev)
{
	if ((ev->flags & EVENT_ERASED) != 0)
		etag_mix(tag, -1 - (int64_t)ev->position);
	else if (event_has_erased_fields(stream, ev))
		etag_mix(tag,
		    (int64_t)(hash_bytes(hash_bytes(ev->position, ev->data),
				  ev->metadata) >>
			      1));
}

struct etag
caching_tag(struct request *r, int64_t position, int64_t hidden)
{
	struct etag tag = {.position = position, .view = temporary_id};
	const struct entry *e;
	size_t i, n = page_count(r->page);

	if (hidden != 0) {
		etag_mix(&tag, hidden);
		etag_mix(&tag, (int64_t)n);
	}
	for (i = 0; i < n; i++) {
		e = page_entry(r->page, i);
		mix_if_erased(&tag, e->stream, &e->event);
		if (e->link == LINK_RESOLVED)
			mix_if_erased(&tag, e->target_stream, &e->target);
		if (e->via_stream.n > 0)
			mix_if_erased(&tag, e->via_stream, &e->via);
		if (e->link == LINK_NONE)
			continue;
		etag_mix(&tag, (int64_t)i);
		etag_mix(&tag, e->link);
	}
	return tag;
}

bool
caching_is_kept(struct request *r, const struct etag *tag)
{
	struct buf text = {0};
	bool is;

	if (!request_has(r, HEADER_IF_NONE_MATCH))
		return false;
	etag_print(&text, tag, r->http->wanted, true);
	is = !buf_failed(&text) &&
	     etag_is_in(request_header(r, HEADER_IF_NONE_MATCH),
		 buf_slice(&text), ETAG_WEAK);
	buf_fini(&text);
	return is;
}

/* Answer 304, with the headers that the whole answer would have. */
static void
reply_not_modified(struct request *r)
{
	http_set_status(r, 304, "Not Modified");
	r->http->content_type = NULL;
	buf_reset(&r->reply.body);
}

void
caching_reply_kept(struct request *r, const struct etag *tag)
{
	if (reply_find(&r->reply, "ETag").p == NULL)
		add_tag(r, tag);
	reply_not_modified(r);
}

void
caching_settle(struct request *r)
{
	struct slice method = request_header(r, HEADER_METHOD), tag;

	if (r->http->status != 200 ||
	    !(slice_is(method, "GET") || slice_is(method, "HEAD")))
		return;
	tag = reply_find(&r->reply, "ETag");
	if (request_has(r, HEADER_IF_MATCH) &&
	    !etag_is_in(request_header(r, HEADER_IF_MATCH), tag, ETAG_STRONG)) {
		buf_reset(&r->reply.headers);
		http_refuse(r, 412, "Precondition Failed",
		    "If-Match does not match the current ETag.");
		return;
	}
	if (request_has(r, HEADER_IF_NONE_MATCH) &&
	    etag_is_in(request_header(r, HEADER_IF_NONE_MATCH), tag, ETAG_WEAK))
		reply_not_modified(r);
}

void
caching_for_stats(struct request *r)
{
	bool is_open = r->server->conf->stats == CONF_STATS_ALL &&
		       caching_may_be_public(r);

	reply_header(&r->reply, "Cache-Control", "max-age=1, %s",
	    is_open ? "public" : "private");
	reply_header(
	    &r->reply, "Vary", is_open ? "Accept" : "Accept, Authorization");
}

void
caching_for_metrics(struct request *r)
{
	reply_header(&r->reply, "Cache-Control", "max-age=1, %s",
	    r->who == NULL && caching_may_be_public(r) ? "public" : "private");
	reply_header(&r->reply, "Vary", "Accept, Authorization");
}

/* What the response cache keeps beside a response's headers and body. */
struct cached_response {
	const char *allow, *content_type;
	struct media_choice wanted;
	struct etag etag; /* position -1: none */
};

static struct cached
describe_response(const struct request *r, struct cached_response *extra)
{
	return (struct cached){
	    {request_header(r, HEADER_ACCEPT), buf_slice(&r->base)}, extra,
	    sizeof(*extra)};
}

/* Whether nothing but the key and the stream decides the response. */
static bool
is_plain(const struct request *r)
{
	static const enum request_header others[] = {HEADER_ES_LONG_POLL,
	    HEADER_ES_MINIMUM_POSITION, HEADER_ES_REQUIRE_LEADER,
	    HEADER_ES_REQUIRE_MASTER, HEADER_ES_REQUIRES_MASTER,
	    HEADER_ES_RESOLVE_LINK_TO, HEADER_ES_RESOLVE_LINK_TOS};
	size_t i;

	if (r->uri.nsegments < 2 || !slice_is(r->uri.segments[0], "streams") ||

	    !slice_is(request_header(r, HEADER_METHOD), "GET"))
		return false;
	for (i = 0; i < ARRAY_SIZE(others); i++)
		if (request_has(r, others[i]))
			return false;
	return true;
}

bool
caching_find_response(struct request *r)
{
	struct cached_response found;
	struct cached c = describe_response(r, &found);

	if (!is_plain(r) || !response_cache_find(r, r->uri.segments[1], &c))
		return false;
	r->http->allow = found.allow;
	r->http->content_type = found.content_type;
	r->http->wanted = found.wanted;
	if (found.etag.position >= 0 && caching_is_kept(r, &found.etag))
		caching_reply_kept(r, &found.etag);
	return true;
}

void
caching_store_response(
    struct request *r, const struct stream *s, const struct etag *tag)
{
	struct cached_response extra = {r->http->allow, r->http->content_type,
	    r->http->wanted,
	    tag != NULL ? *tag : (struct etag){.position = -1}};
	struct cached c = describe_response(r, &extra);

	response_cache_store(r, s, &c);
}
