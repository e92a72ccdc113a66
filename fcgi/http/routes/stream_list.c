#include "config.h"

#include <inttypes.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/feed.h"
#include "fcgi/http/routes/stream_list.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/consistent_read.h"
#include "lib/clock.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/read/page_token.h"
#include "store/read/recent_streams.h"
#include "store/read/stream_list.h"

struct context {
	struct request *request;
	struct read_options options;
	bool is_recent; /* the last written to first; else by name */
	struct stream_list listing;
	struct recent_streams recent;
};

/* False: the reply says what is wrong with the name. */
static bool
read_name(struct request *r, const char *parameter, struct slice *name)
{
	const char *why;

	*name = request_query(r, parameter);
	/* Alone, these two characters are what metastreams begin with. */
	return name->n == 0 || slice_is(*name, "$$") ||
	       name_check(*name, &why) || fail_because(r, ERR_INVALID, why);
}

static bool
refuse_token(struct request *r)
{
	return fail_because(r, ERR_INVALID,
	    "place must be taken from a next link returned by this store.");
}

/* One of two words, by default the first.  False: the request has failed. */
static bool
read_choice(struct request *r, const char *const words[3], bool *is_second)
{
	struct slice text = request_query(r, words[0]);

	*is_second = slice_is(text, words[2]);
	return text.n == 0 || *is_second || slice_is(text, words[1]) ||
	       fail_because(r, ERR_INVALID,
		   "order must be name or recent, and system must be true or "
		   "false.");
}

/* What only a list in the order of time is asked for. */
static bool
read_recent(struct request *r, struct recent_streams *recent)
{
	struct slice before = request_query(r, "before");
	int64_t position = 0;

	recent->type = request_query(r, "type");
	if (recent->type.n > EVENT_MAX_TYPE)
		return fail_because(r, ERR_INVALID,
		    "type must be a single event type of at most 1000 bytes.");
	if (before.n > 0 && (!header_int64(before, &position) || position <= 0))
		return fail_because(r, ERR_INVALID,
		    "before must be a position, as in a next link.");
	recent->before = (uint64_t)position;
	return true;
}

static bool
read_query(struct context *s)
{
	static const char *const order[] = {"order", "name", "recent"},
				 *const system[] = {"system", "true", "false"};
	struct request *r = s->request;
	struct stream_list *l = &s->listing;

	l->token = request_query(r, "place");
	if (!read_name(r, "prefix", &l->prefix) ||
	    !read_name(r, "contains", &l->contains) ||
	    !read_name(r, "after", &l->after) ||
	    (l->token.n > PAGE_TOKEN_MAX_TEXT && !refuse_token(r)) ||
	    !feed_query_count(r, &l->n) ||
	    !read_choice(r, order, &s->is_recent) ||
	    !read_choice(r, system, &l->without_system) ||
	    !read_recent(r, &s->recent))
		return false;
	if (s->is_recent && l->contains.n > 0)
		return fail_because(
		    r, ERR_INVALID, "contains needs order=name.");
	s->recent.n = l->n;
	s->recent.who = l->who;
	s->recent.prefix = l->prefix;
	s->recent.without_system = l->without_system;
	return true;
}

static enum err
read_list(struct txn *tx, void *arg)
{
	struct context *s = arg;
	struct page *pg = s->request->page;

	page_reset(pg);
	return s->is_recent ? recent_streams_read(tx, &s->recent, pg)
			    : stream_list_read(tx, &s->listing, pg);
}

static void
print_token(struct buf *b, const struct context *s, bool is_next)
{
	const struct recent_streams *recent = &s->recent;
	const struct stream_list *l = &s->listing;
	uint64_t before = is_next ? recent->next : recent->before;
	struct slice token = is_next ? l->next_token : l->token;

	if (!s->is_recent) {
		buf_add_str(b, "&after=");
		uri_escape(b, is_next ? l->next : l->after);
		if (token.n > 0) {
			buf_add_str(b, "&place=");
			uri_escape(b, token);
		}
		return;
	}
	buf_add_str(b, "&order=recent");
	if (recent->type.n > 0) {
		buf_add_str(b, "&type=");
		uri_escape(b, recent->type);
	}
	if (before > 0)
		buf_printf(b, "&before=%" PRIu64, before);
}

static void
print_link(struct json_out *o, const struct context *s, bool is_next)
{
	json_out_open_item(o, '{');
	json_out_name(o, "uri");
	buf_add_char(o->buf, '"');
	buf_add_slice(o->buf, buf_slice(&s->request->base));
	buf_add_str(o->buf, "/streams?prefix=");
	uri_escape(o->buf, s->listing.prefix);
	if (s->listing.contains.n > 0) {
		buf_add_str(o->buf, "&contains=");
		uri_escape(o->buf, s->listing.contains);
	}
	print_token(o->buf, s, is_next);
	if (s->listing.without_system)
		buf_add_str(o->buf, "&system=false");
	buf_add_str(o->buf, "&count=");
	buf_add_int(o->buf, (int64_t)s->listing.n);
	buf_add_char(o->buf, '"');
	json_out_plain_member(
	    o, "relation", slice_str(is_next ? "next" : "self"));
	json_out_close(o, '}');
}

static void
print_stream(struct json_out *o, const struct context *s, const struct entry *e)
{
	char updated[CLOCK_TEXT_SIZE];

	json_out_open_item(o, '{');
	json_out_string_member(o, "streamId", e->stream);
	json_out_int_member(o, "currentVersion", e->event.number);
	json_out_name(o, "uri");
	buf_add_char(o->buf, '"');
	uri_add_stream(o->buf, buf_slice(&s->request->base), e->stream);
	buf_add_char(o->buf, '"');
	if (e->event.created > 0)
		json_out_plain_member(o, "updated",
		    slice(updated, clock_print(updated, e->event.created)));
	json_out_close(o, '}');
}

static void
print_streams(const struct context *s)
{
	struct request *r = s->request;
	struct json_out o = {.buf = &r->reply.body};
	size_t i;

	json_out_open(&o, '{');
	json_out_open_member(&o, "links", '[');
	print_link(&o, s, false);
	if (s->is_recent ? s->recent.next > 0 : s->listing.has_more)
		print_link(&o, s, true);
	json_out_close(&o, ']');
	json_out_open_member(&o, "streams", '[');
	for (i = 0; i < page_count(r->page); i++)
		print_stream(&o, s, page_entry(r->page, i));
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

void
stream_list_serve(struct request *r)
{
	struct context s = {.request = r, .listing = {.who = r->who}};
	struct consistent_read read = {
	    .options = &s.options, .body = read_list, .arg = &s};

	if (!read_query(&s) || !options_for_read(r, &s.options) ||
	    !read_consistently(r, &read))
		return;
	if (read.outcome == ERR_INVALID) {
		refuse_token(r);
		return;
	}
	if (read.outcome != ERR_OK) {
		fail_with(r, read.outcome);
		return;
	}
	caching_never(r);
	print_streams(&s);
}
