#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/filtering.h"
#include "fcgi/http/formats/cloud_event.h"
#include "fcgi/http/formats/description.h"
#include "fcgi/http/formats/feed_doc.h"
#include "fcgi/http/formats/html.h"
#include "fcgi/http/formats/json_line.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/feed.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/subscriber.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"

#define LIST_COUNT 100 /* unless the query says another */

bool
feed_read_from(struct request *r, struct feed_query *q, struct slice text)
{
	char quoted[LOG_QUOTE_SIZE];

	q->at_head = !q->forward && slice_is(text, "head");
	if (q->at_head || header_number(text, &q->from))
		return true;
	return fail_format(r, ERR_INVALID,
	    "%.80s is not valid event number. It must be 0 or more%s. Write a "
	    "slash in a stream name as %%2F.",
	    log_quote(quoted, text), q->forward ? "" : ", or head");
}

bool
feed_read_count(struct request *r, int64_t *count, struct slice text)
{
	char quoted[LOG_QUOTE_SIZE];

	/* Beyond an int32 the reference does not read it as a number. */
	if (!header_positive(text, count) || *count > INT32_MAX)
		return fail_format(r, ERR_INVALID,
		    "%.80s is not valid count. Should be positive integer",
		    log_quote(quoted, text));
	return *count <= PAGE_MAX_EVENTS ||
	       fail_titled(r, ERR_INVALID,
		   "Read size too big, should be less than 4096 items",
		   "Request at most 4096 at once.");
}

bool
feed_query_count(struct request *r, size_t *count)
{
	struct slice text = request_query(r, "count");
	int64_t n = LIST_COUNT;

	if (text.n > 0 && !feed_read_count(r, &n, text))
		return false;
	*count = (size_t)n;
	return true;
}

/* Whether the feed shows an event with this number or a lower one. */
static bool
has_until(const struct feed_read *rd, int64_t number)
{
	return rd->begin <= rd->source.stream.last && rd->begin <= number;
}

/* Where events are left out, it tells which the page has. */
static struct etag
tag_numbers(struct feed_page *p)
{
	const struct source *s = &p->reading.source;
	struct page *pg = p->reading.page;
	bool is_chosen = filter_is_selective(&p->filter);
	struct etag tag;
	size_t i;

	/*
	 * For the tag, a metastream has no beginning: it shows only its newest
	 * event.
	 */
	tag = caching_tag(p->request, s->stream.last,
	    name_is_meta(s->name) ? 0 : p->reading.begin);
	for (i = 0; (is_chosen || !s->is_own) && i < page_count(pg); i++)
		etag_mix(&tag, page_entry(pg, i)->event.number);
	if (is_chosen)
		etag_mix(&tag, p->reading.walk.next);
	return tag;
}

/* Whether a forward page has come to the end, and found nothing. */
static bool
is_behind_all(const struct feed_page *p)
{
	const struct source_walk *w = &p->reading.walk;
	int64_t last = p->reading.source.stream.last;

	return w->from > last ||
	       (filter_is_selective(&p->filter) && w->next > last &&
		   page_count(p->reading.page) == 0);
}

/* What is left out may be shown another day. */
static bool
are_final(const struct feed_page *p)
{
	const struct source_walk *w = &p->reading.walk;

	if (p->query.forward)
		return w->is_whole && w->is_full;
	return w->is_whole && !p->query.at_head &&
	       w->from <= p->reading.source.stream.last;
}

static void
add_page(struct feed *f, const char *relation, int64_t from, bool forward)
{
	char text[BUF_INT_SIZE];
	size_t n = buf_print_int(text, from);

	feed_add_page(f, relation, slice(text, n), forward);
}

/* Where a page goes on that ends with this number. */
static int64_t
behind(const struct feed_read *rd, int64_t number)
{
	int64_t last = rd->source.stream.last,
		next = (number < last ? number : last) + 1;

	return next > rd->begin ? next : rd->begin;
}

/* Whether there is nothing more in the page's direction. */
static bool
is_end(const struct feed_page *p)
{
	const struct source_walk *w = &p->reading.walk;
	int64_t last = p->reading.source.stream.last;

	if (!p->query.forward)
		return !has_until(&p->reading, w->next);
	/*
	 * A page among the events that shows none, since they are hidden, is
	 * not the end: it has a link to where the next one will be.
	 */
	return w->from > last ||
	       (w->next > last && page_count(p->reading.page) > 0);
}

static void
add_links(struct feed *f, const struct feed_page *p)
{
	const struct feed_read *rd = &p->reading;
	const struct source_walk *w = &rd->walk;

	feed_add_link(f, "self", "");
	feed_add_page(f, "first", slice_str("head"), false);
	add_page(f, "last", rd->begin, true);
	if (!p->query.forward) {
		if (!is_end(p))
			add_page(f, "next", w->next, false);
		add_page(f, "previous", behind(rd, w->from), true);
	} else {
		if (has_until(rd, w->from - 1))
			add_page(f, "next", w->from - 1, false);
		if (w->from <= rd->source.stream.last)
			add_page(f, "previous", behind(rd, w->next - 1), true);
	}
	feed_add_link(f, "metadata", "/metadata");
}

int64_t
feed_time_of(const struct entry *e)
{
	return e->link == LINK_BROKEN ? FEED_NO_TIME
				      : entry_subject(e)->created;
}

/*
 * What the feed says in "updated", as the reference does: the time of the
 * oldest event of a forward page, and of the newest of a backward one.
 */
static void
fill_in(struct feed_page *p, struct feed *f)
{
	struct page *pg = p->reading.page;
	size_t n = page_count(pg);

	if (n > 0)
		f->updated =
		    feed_time_of(page_entry(pg, p->query.forward ? 0 : n - 1));
	f->stream = &p->query.stream;
	f->style.stream = p->query.stream;
	f->style.url = f->url;
	f->head_of_stream = p->query.forward ? is_end(p) : p->query.at_head;
	f->has_self = !p->query.forward;
	f->has_etag = p->query.at_head;
	f->etag = p->tag;
	add_links(f, p);
	page_reverse(pg);
}

static const struct feed_places by_number = {
    tag_numbers, is_behind_all, are_final, fill_in};

/* Whether the page was asked for from a number on, and not down from it. */
static bool
is_forward(const struct request *r)
{
	size_t n = r->uri.nsegments;

	return n > 2 && slice_is(r->uri.segments[n - 2], "forward");
}

/* Where to read on, for who goes the way that the page goes. */
static void
add_link(struct request *r, const struct feed *f, const char *relation)
{
	struct buf *h = &r->reply.headers;
	unsigned int i = 0;

	while (i < f->nlinks && strcmp(f->links[i].relation, relation) != 0)
		i++;
	if (i == f->nlinks)
		return;
	buf_add_str(h, "Link: <");
	feed_add_url(h, f, &f->links[i]);
	buf_add_str(h, ">; rel=\"next\"\r\n");
}

static void
print_entry(struct request *r, const struct feed *f, const struct entry *e)
{
	struct buf *b = &r->reply.body;

	if (r->http->wanted.type == MEDIA_CLOUD_BATCH) {
		buf_add_str(b, b->n == 0 ? "[" : ",\n");
		cloud_event_print(b, e, slice_str(r->server->conf->url), true);
		return;
	}
	json_line_print(b, e,
	    f->stream != NULL ? e->event.number : (int64_t)e->event.position,
	    true);
	buf_add_char(b, '\n');
}

/* In the order of the page's direction, but for links that lead nowhere. */
static void
print_entries(struct request *r, const struct feed *f)
{
	bool forward = is_forward(r);
	struct buf *b = &r->reply.body;
	size_t i, n = page_count(f->page);
	const struct entry *e;

	add_link(r, f, forward ? "previous" : "next");
	for (i = 0; i < n; i++) {
		e = page_entry(f->page, forward ? n - 1 - i : i);
		if (e->link != LINK_BROKEN)
			print_entry(r, f, e);
	}
	if (r->http->wanted.type == MEDIA_CLOUD_BATCH)
		buf_add_str(b, b->n == 0 ? "[]\n" : "]\n");
}

static void
print_feed(struct request *r, const struct feed *f)
{
	if (r->http->wanted.type == MEDIA_HTML)
		html_print(&r->reply.body, f->title, buf_slice(&r->base),
		    slice_from(f->url, r->base.n));
	else if (r->http->wanted.type == MEDIA_NDJSON ||
		 r->http->wanted.type == MEDIA_CLOUD_BATCH)
		print_entries(r, f);
	else if (media_is_xml(r->http->wanted.type))
		feed_xml_print(&r->reply.body, f);
	else
		feed_json_print(http_json_body(r), f);
}

static void
add_path(struct buf *b, const struct feed_page *p)
{
	uri_add_stream(b, buf_slice(&p->request->base), p->query.stream);
	if (p->query.by_expression)
		buf_add_str(b, "/filtered");
}

static void
print_page(struct feed_page *p, const struct feed_places *places)
{
	struct request *r = p->request;
	struct buf url = {0}, title = {0};
	struct feed f = {
	    .updated = FEED_NO_TIME, .count = p->query.count, .page = r->page};

	add_path(&url, p);
	f.url = buf_slice(&url);
	if (p->query.by_expression)
		filtering_print_expression(&url, r);
	else
		filtering_print(&url, &p->filter, '?');
	buf_add_str(&title, "Event stream '");
	buf_add_slice(&title, p->query.stream);
	buf_add_str(&title, "'");
	f.self = buf_slice(&url);
	f.url.p = f.self.p;
	f.title = buf_slice(&title);
	f.style.base = buf_slice(&r->base);
	f.style.embed = embed_parse(request_query(r, "embed"));
	places->fill_in(p, &f);
	print_feed(r, &f);
	buf_fini_part(&url, &r->reply.body);
	buf_fini_part(&title, &r->reply.body);
}

/*
 * A client that has the page already gets a 304.  The page is printed all the
 * same if response_cache may keep it: else it would never get there while only
 * such clients ask.  What a broken link names may be there tomorrow.
 */
static void
reply_page(struct feed_page *p, const struct feed_places *places, bool is_kept)
{
	struct request *r = p->request;
	const struct source *s = &p->reading.source;
	bool may_stay = s->stream.is_public && s->is_own &&
			!filter_is_selective(&p->filter) &&
			!p->filter.shows_tags;

	if (places->is_final(p) && !p->filter.shows_tags &&
	    !page_has_broken_link(r->page))
		caching_forever(r, &s->stream);
	else
		caching_briefly(r, &s->stream, &p->tag);
	if (!is_kept || may_stay)
		print_page(p, places);
	if (may_stay)
		caching_store_response(r, &s->stream, &p->tag);
	if (is_kept)
		caching_reply_kept(r, &p->tag);
}

/* After so long without events, a place past the end is checked again. */
#define REST_MS 2000

/* To the same page, but from the first event on. */
static void
redirect_to_start(const struct feed_page *p)
{
	struct request *r = p->request;
	struct buf *h = &r->reply.headers;

	http_refuse(r, 307, "Temporary Redirect",
	    "This page is past the end of the feed, which can happen after a "
	    "backup is restored. Follow Location to start over from the first "
	    "event.");
	buf_add_str(h, "Location: ");
	add_path(h, p);
	buf_add_str(h, "/0/forward/");
	uri_escape(h, r->uri.segments[r->uri.nsegments - 1]);
	if (r->uri.query.n > 0) {
		buf_add_char(h, '?');
		buf_add_slice(h, r->uri.query);
	}
	buf_add_str(h, "\r\n");
}

/*
 * Whether a place behind all events is lost.  It may be one that the stream is
 * about to reach: then the request waits, as long as events come.  The master
 * is asked once at most, since each try can take a whole timeout.
 */
static bool
is_given_up(struct request *r, const struct subscriber *f)
{
	const bool has_rested = r->wait.due == DUE_TIME;
	int64_t seconds = f->options.poll_s;

	if (has_rested && subscriber_is_lost(r, f))
		return true;
	if (seconds < SUBSCRIBER_TIMEOUT_S)
		seconds = SUBSCRIBER_TIMEOUT_S;
	return !poll_wait_or_look(r, seconds, REST_MS) && !has_rested &&
	       subscriber_is_lost(r, f);
}

/*
 * Whether to look.  A request that already waits for the next event was not
 * beyond the last one, and need not be checked again before its time is up.
 */
static bool
may_be_lost(const struct request *r)
{
	return request_has(r, HEADER_ES_LONG_POLL) &&
	       (r->poll.waited == 0 || r->poll.end_ms != 0 ||
		   r->wait.due == DUE_TIME);
}

/* From now on it waits as long as it likes. */
static void
restore_deadline(struct request *r)
{
	if (r->poll.end_ms != 0)
		r->wait.deadline = r->poll.end_ms;
}

/*
 * Whether a long poll must not be served from its place, which may be lost.
 * The response is then a 307 to the first page, or the request waits for the
 * events before that place.
 */
static bool
refuses_place(const struct feed_page *p, const struct subscriber *f)
{
	struct request *r = p->request;

	if (!may_be_lost(r))
		return false;
	poll_look(r, source_wakes(f->stream));
	if (!subscriber_is_past_end(r, f)) {
		restore_deadline(r);
		return false;
	}
	if (is_given_up(r, f))
		redirect_to_start(p);
	return r->state == REQUEST_WAITING || r->http->status != 200;
}

static void
serve_filtered(struct feed_page *p, const struct feed_places *places)
{
	struct request *r = p->request;
	struct feed_query *q = &p->query;
	struct consistent_read read = {&p->options, source_wakes(q->stream),
	    feed_read_run, &p->reading, ERR_OK};
	struct subscriber reader = {.stream = q->stream,
	    .options = p->options,
	    .filter = &p->filter,
	    .is_from_atom = q->is_from_atom,
	    .after = q->from - 1};
	bool is_kept = false, is_early;

	/* From the greatest place on there is only what is yet to come. */
	if (q->forward && q->from < INT64_MAX && refuses_place(p, &reader))
		return;
	if (q->count == 0)
		q->count = FEED_DEFAULT_COUNT;
	p->reading =
	    (struct feed_read){.source = {.name = q->stream,
				   .who = r->who,
				   .filter = &p->filter,
				   .follows_links = p->options.resolve_links},
		.from = q->from,
		.is_from_atom = q->is_from_atom,
		.at_end = q->at_head,
		.is_back = !q->forward,
		.n = (size_t)q->count,
		.page = r->page};
	if (!read_consistently(r, &read) || !read_check_index_place(r, &read))
		return;
	is_early = read.outcome == ERR_NO_STREAM;
	if (read.outcome == ERR_OK) {
		p->tag = places->make_tag(p);
		filtering_mix(&p->tag, &p->filter, r->page);
		is_kept = caching_is_kept(r, &p->tag);
		is_early = is_kept || places->is_early(p);
	}
	if (is_early && poll_wait(r, p->options.poll_s))
		return;
	if (read.outcome == ERR_OK)
		reply_page(p, places, is_kept);
	else if (read.outcome == ERR_TOO_LARGE)
		fail_because(r, ERR_TOO_LARGE,
		    "The events on this page are too large in total: request "
		    "fewer.");
	else
		read_fail(r, read.outcome);
}

void
feed_serve_page(struct feed_page *p, const struct feed_places *places)
{
	const char *why;
	enum err e;

	if (!(p->query.by_expression ? filtering_read_expression
				     : filtering_read)(p->request, &p->filter))
		return;
	if ((e = filter_check_indexes(&p->filter, &why)) == ERR_OK)
		serve_filtered(p, places);
	else
		fail_because(p->request, e, why);
	filter_fini(&p->filter);
}

void
feed_serve(struct request *r, const struct feed_query *query)
{
	struct feed_page p = {.request = r, .query = *query};

	if (!read_check_name(r, query->stream))
		return;
	if (r->http->wanted.type == MEDIA_STREAMDESC_JSON && !query->forward &&
	    !query->of_metadata)
		description_serve(r, query->stream);
	else if ((query->forward ? options_for_poll : options_for_read)(
		     r, &p.options))
		feed_serve_page(&p, &by_number);
}
