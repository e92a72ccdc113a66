/*
 * all - /streams/$all: everything, in the order of positions.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/feed_doc.h"
#include "fcgi/http/media.h"
#include "fcgi/http/redirect.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/cloud_feed.h"
#include "fcgi/http/routes/feed.h"
#include "fcgi/http/routes/live_feed.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "lib/logging/log.h"

#define NAME "$all"

/*
 * A position as the reference has it: that of the event's commit, and that of
 * the event.  Here both are the event's position p.  A page forward from a pair
 * begins with the first event whose (p, p) is not below it; a page backward has
 * the events that end, at (p + 1, p + 1), not above it.
 *
 * In a store that was moved in from KurrentDB, links count from 1, as gRPC
 * does, so that the URLs that readers have saved mean the same places.
 */
struct pair {
	uint64_t commit, prepare;
};

#define PAIR_FORMAT   "%016" PRIX64 "%016" PRIX64
#define LAST_PREPARE  UINT64_C(0x7fffffffffffffff)
#define PAIR_TEXT_LEN 32

/* A page, and the position that was asked for. */
struct all_page {
	struct feed_page page; /* first, so that one is known by the other */
	struct pair asked;
};

/*
 * Read a position: the 32 digits of a link, or a decimal number as in
 * ES-Position.  A number must not begin with 0, since it may be a link's
 * position that lost a digit.
 */
static bool
parse_pair(struct slice text, struct pair *out)
{
	int64_t position;

	if (text.n == PAIR_TEXT_LEN)
		return header_hex(slice(text.p, 16), &out->commit) &&
		       header_hex(slice_from(text, 16), &out->prepare);
	if (!header_number(text, &position) || (text.p[0] == '0' && text.n > 1))
		return false;
	out->commit = out->prepare = (uint64_t)position;
	return true;
}

/* False: the reply says what is wrong with it. */
static bool
read_position(struct all_page *a, struct slice text)
{
	char quoted[LOG_QUOTE_SIZE];
	struct feed_query *q = &a->page.query;

	q->at_head = !q->forward && slice_is(text, "head");
	q->is_from_atom = text.n == PAIR_TEXT_LEN;
	if (q->at_head || parse_pair(text, &a->asked))
		return true;
	return fail_format(a->page.request, ERR_INVALID,
	    "Invalid position argument: %.80s. It must be a number (as in "
	    "ES-Position) or 32 hexadecimal digits (as in links)%s.",
	    log_quote(quoted, text), q->forward ? "" : ", or head");
}

/* The least p with (p, p) >= from. */
static uint64_t
first_from(const struct pair *from)
{
	if (from->prepare <= from->commit || from->commit == UINT64_MAX)
		return from->commit;
	return from->commit + 1;
}

/* The least p with (p + 1, p + 1) > from. */
static uint64_t
end_from(const struct pair *from)
{
	if (from->prepare >= from->commit || from->commit == 0)
		return from->commit;
	return from->commit - 1;
}

/* Entries in the order in which they were read. */
static uint64_t
position_at(const struct feed_page *p, size_t i)
{
	struct page *pg = p->reading.page;

	return page_entry(pg, p->query.forward ? i : page_count(pg) - 1 - i)
	    ->event.position;
}

/* Whether a filter passed over so much that there may be more behind it. */
static bool
is_cut(const struct feed_page *p)
{
	const struct feed_read *rd = &p->reading;

	return filter_is_selective(&p->filter) &&
	       (p->query.forward ? rd->walk.next <= rd->source.stream.last
				 : rd->walk.next >= rd->source.stream.first);
}

static bool
counts_from_one(const struct feed_page *p)
{
	return p->reading.source.offsets_end > 0;
}

/* Where the page begins. */
static struct pair
begin_of(const struct feed_page *p)
{
	uint64_t end = p->reading.source.end;
	struct pair asked = ((const struct all_page *)p)->asked;

	if (p->query.is_from_atom && counts_from_one(p)) {
		asked.commit -= asked.commit > 0;
		asked.prepare -= asked.prepare > 0;
	}
	return p->query.at_head ? (struct pair){end, end} : asked;
}

/* How many positions of the page's range have no event. */
static int64_t
count_removed(const struct feed_page *p)
{
	const struct pair begin = begin_of(p);
	size_t n = page_count(p->reading.page);
	uint64_t from = first_from(&begin), end = end_from(&begin), last;

	if (n == 0)
		return 0;
	last = position_at(p, n - 1);
	if (end > p->reading.source.end)
		end = p->reading.source.end;
	return (int64_t)((p->query.forward ? last + 1 - from : end - last) - n);
}

/*
 * Through a filter, it tells which events the page has and where it ends: what
 * else is written does not change it.
 */
static struct etag
make_tag(struct feed_page *p)
{
	bool is_chosen = filter_is_selective(&p->filter);
	size_t i, n = page_count(p->reading.page);
	uint64_t newest = p->reading.source.end - 1;
	int64_t removed = is_chosen ? 0 : count_removed(p);
	struct etag tag;

	if (is_chosen && n > 0)
		newest = position_at(p, 0);
	if (!p->query.forward) /* it counts links in the order of the page */
		page_reverse(p->reading.page);
	tag = caching_tag(p->request, (int64_t)newest, removed);
	if (!p->query.forward)
		page_reverse(p->reading.page);
	if (!is_chosen)
		return tag;
	for (i = 1; i < n; i++)
		etag_mix(&tag, (int64_t)position_at(p, i));
	if (is_cut(p))
		etag_mix(&tag, p->reading.walk.next);
	return tag;
}

/* Whether there is nothing yet that a long poll would be answered with. */
static bool
is_early(const struct feed_page *p)
{
	return page_count(p->reading.page) == 0 && !is_cut(p);
}

/* What was left out may be shown another day. */
static bool
is_final(const struct feed_page *p)
{
	if (filter_is_selective(&p->filter))
		return false;
	if (p->query.forward)
		return p->reading.walk.is_full;
	return !p->query.at_head && begin_of(p).commit < p->reading.source.end;
}

static void
add_page(
    struct feed *f, const char *relation, const struct pair *from, bool forward)
{
	char text[PAIR_TEXT_LEN + 1];

	snprintf(text, sizeof(text), PAIR_FORMAT, from->commit, from->prepare);
	feed_add_page(f, relation, slice(text, PAIR_TEXT_LEN), forward);
}

static struct pair
as_in_links(const struct feed_page *p, struct pair at)
{
	if (counts_from_one(p)) {
		at.commit++;
		at.prepare += at.prepare > 0 && at.prepare < LAST_PREPARE;
	}
	return at;
}

static const struct pair very_first = {0, 0};

static void
add_forward_links(struct feed *f, const struct feed_page *p)
{
	size_t n = page_count(f->page);
	struct pair begin = begin_of(p), next = begin,
		    prev = {begin.commit, LAST_PREPARE};

	if (n > 0) {
		next = (struct pair){position_at(p, n - 1) + 1, 0};
		prev = (struct pair){position_at(p, 0), position_at(p, 0)};
	}
	if (is_cut(p))
		next = (struct pair){(uint64_t)p->reading.walk.next, 0};
	next = as_in_links(p, next);
	prev = as_in_links(p, prev);
	if (begin.commit != 0) {
		add_page(f, "last", &very_first, true);
		add_page(f, "next", &prev, false);
	}
	if (n > 0 || is_cut(p))
		add_page(f, "previous", &next, true);
}

static void
add_backward_links(struct feed *f, const struct feed_page *p)
{
	size_t n = page_count(f->page);
	struct pair next = begin_of(p), prev = {next.commit, 0};

	if (n > 0) {
		next =
		    (struct pair){position_at(p, n - 1), position_at(p, n - 1)};
		prev =
		    (struct pair){position_at(p, 0) + 1, position_at(p, 0) + 1};
	}
	if (is_cut(p))
		next.commit = next.prepare = (uint64_t)p->reading.walk.next + 1;
	next = as_in_links(p, next);
	/* The web UI starts its live feed at this link's second half. */
	prev.commit = as_in_links(p, prev).commit;
	if (is_cut(p) || p->reading.walk.is_full) {
		add_page(f, "last", &very_first, true);
		add_page(f, "next", &next, false);
	}
	add_page(f, "previous", &prev, true);
}

static void
fill_in(struct feed_page *p, struct feed *f)
{
	f->title = slice_str("All events");
	feed_add_link(f, "self", "");
	feed_add_page(f, "first", slice_str("head"), false);
	if (p->query.forward)
		add_forward_links(f, p);
	else
		add_backward_links(f, p);
	if (!p->query.by_expression)
		feed_add_link(f, "metadata", "/metadata");
	page_reverse(f->page);
	if (page_count(f->page) > 0)
		f->updated = feed_time_of(page_entry(f->page, 0));
}

static const struct feed_places by_position = {
    make_tag, is_early, is_final, fill_in};

/* No position is as high as some that can be written. */
static int64_t
place_of(uint64_t position)
{
	return position > INT64_MAX ? INT64_MAX : (int64_t)position;
}

/* A page begins with a place and goes either way from it, that one included. */
static void
serve_page(struct all_page *a)
{
	struct feed_page *p = &a->page;
	struct feed_query *q = &p->query;
	const struct uri *uri = &p->request->uri;

	q->stream = slice_str(NAME);
	q->by_expression =
	    uri->nsegments > 2 && slice_is(uri->segments[2], "filtered");
	q->from =
	    place_of(q->forward ? first_from(&a->asked) : end_from(&a->asked)) -
	    !q->forward;
	if ((q->forward ? options_for_all_poll : options_for_all)(
		p->request, &p->options))
		feed_serve_page(p, &by_position);
}

static void
head_page(struct request *r)
{
	struct all_page a = {
	    .page = {.request = r, .query = {.at_head = true}}};

	serve_page(&a);
}

static void
head(struct request *r)
{
	if (r->http->wanted.type == MEDIA_EVENT_STREAM)
		live_feed_serve(r, slice_str(NAME));
	else if (r->http->wanted.type == MEDIA_CLOUD_BATCH)
		cloud_feed_serve(r, slice_str(NAME));
	else
		head_page(r);
}

static void
backward_page(struct request *r)
{
	struct all_page a = {.page = {.request = r}};

	if (read_position(&a, r->args[0]) &&
	    feed_read_count(r, &a.page.query.count, r->args[1]))
		serve_page(&a);
}

static void
forward_page(struct request *r)
{
	struct all_page a = {
	    .page = {.request = r, .query = {.forward = true}}};

	if (read_position(&a, r->args[0]) &&
	    feed_read_count(r, &a.page.query.count, r->args[1]))
		serve_page(&a);
}

/* Nobody writes to it, not even administrators. */
static void
refuse_write(struct request *r)
{
	fail_because(r, ERR_DENIED,
	    "$all is read-only: it combines the events of all streams.");
}

const struct resource http_all_routes[] = {
    {"/streams/$all", CALLERS_STREAMS, "POST, DELETE, GET, OPTIONS",
	{APPEND(&media_atom, refuse_write), DELETE(&media_atom, refuse_write),
	    GET(&media_live, head)}},
    {"/streams/$all/", CALLERS_STREAMS, "POST, DELETE, GET, OPTIONS",
	{APPEND(&media_atom, redirect_without_slash),
	    DELETE(NULL, redirect_without_slash),
	    GET(NULL, redirect_without_slash)}},
    {"/streams/$all/filtered", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, head_page)}},
    {"/streams/$all/filtered/*/backward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {"/streams/$all/filtered/*/forward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, forward_page)}},
    {"/streams/$all/filtered/*/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {"/streams/$all/*/backward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {"/streams/$all/*/forward/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, forward_page)}},
    {"/streams/$all/*/*", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_feed, backward_page)}},
    {.path = NULL},
};
