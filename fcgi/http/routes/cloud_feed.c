#include "config.h"

#include "fcgi/http/filtering.h"
#include "fcgi/http/formats/cloud_event.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/cloud_feed.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/subscriber.h"
#include "lib/config/conf.h"
#include "store/access/access.h"
#include "store/events/filter.h"
#include "store/events/index_name.h"
#include "store/read/stream.h"

#define EVENTS 256               /* of a batch */
#define BYTES  ((size_t)4 << 20) /* of them */

/* For an id without its source, the sources of so many events are tried. */
#define MAX_SEEN 4096

struct search {
	struct request *request;
	struct slice stream;
	struct slice id;
	struct buf source; /* that was tried last */
	struct stream_range range;
	int64_t max;    /* events that it may have */
	int64_t number; /* of the first event that has the id; -1: none */
};

/* Of several events with this id the first counts: none is left out. */
static enum err
try_guid(struct txn *tx, struct search *s, const struct stream *st,
    const struct guid *id)
{
	int64_t number;
	enum err e = stream_find_id(tx, st, id, &number);

	if (e == ERR_OK && (s->number < 0 || number < s->number))
		s->number = number;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* The id as one of the source that an event has. */
static enum err
try_source(struct txn *tx, struct search *s, const struct stream *st,
    const struct event *ev)
{
	struct buf name = {0};
	struct slice source;
	struct guid ids[2];
	enum err e;

	cloud_name_print(&name, ev);
	e = buf_failed(&name) ? ERR_NO_MEMORY : ERR_OK;
	source = slice(name.p, name.n == 0 ? 0 : strlen(name.p));
	if (source.n > 0 && !slice_eq(source, buf_slice(&s->source))) {
		buf_reset(&s->source);
		buf_add_slice(&s->source, source);
		if (e == ERR_OK && !cloud_name_ids(ids, source, s->id))
			e = ERR_NO_MEMORY;
		if (e == ERR_OK)
			e = try_guid(tx, s, st, &ids[0]);
		if (e == ERR_OK)
			e = try_guid(tx, s, st, &ids[1]);
	}
	buf_fini(&name);
	return e;
}

/* Scan the events that end the range; fewer if they are large. */
static enum err
try_page(struct txn *tx, struct search *s, const struct stream *st)
{
	struct page *pg = s->request->page;
	struct stream_range *range = &s->range;
	size_t i;
	enum err e;

	range->from = range->to - s->max + 1;
	if (range->from < st->first)
		range->from = st->first;
	page_reset(pg);
	e = stream_page(tx, st, range, pg);
	if (e == ERR_TOO_LARGE && s->max > 1) {
		s->max /= 4;
		return ERR_OK;
	}
	for (i = page_count(pg); i > 0 && e == ERR_OK; i--)
		e = try_source(tx, s, st, &page_entry(pg, i - 1)->event);
	range->to = range->from - 1;
	return e;
}

/* From the newest event down, where nearly all readers are. */
static enum err
try_sources(struct txn *tx, struct search *s, const struct stream *st)
{
	enum err e = ERR_OK;

	s->range.to = st->last;
	s->max = EVENTS;
	while (e == ERR_OK && s->number < 0 && s->range.to >= st->first &&
	       st->last - s->range.to < MAX_SEEN)
		e = try_page(tx, s, st);
	page_reset(s->request->page);
	return e;
}

static enum err
find_number(struct txn *tx, void *arg)
{
	struct search *s = arg;
	struct stream st;
	struct guid id;
	enum err e = access_lookup(tx, s->request->who, s->stream, &st);

	s->number = -1;
	buf_reset(&s->source);
	if (e == ERR_OK && guid_parse(&id, s->id))
		e = try_guid(tx, s, &st, &id);
	return e == ERR_OK && s->number < 0 ? try_sources(tx, s, &st) : e;
}

static bool
refuse_id(struct request *r)
{
	return fail_because(r, ERR_INVALID,
	    "lastEventId must be the id of an event in this stream, and after "
	    "must be an event number in this feed. You can also follow the "
	    "Link header of the previous response.");
}

/* ERR_NO_EVENT: this node has none with the id. */
static enum err
search_stream(struct search *s)
{
	enum err e =
	    transaction_read(s->request->server->store, find_number, s);

	buf_fini(&s->source);
	return e == ERR_NO_STREAM || (e == ERR_OK && s->number < 0)
		   ? ERR_NO_EVENT
		   : e;
}

/* False: the reply says why not. */
static bool
find_event(struct request *r, struct search *s, int64_t *after)
{
	enum err e = search_stream(s);

	if (e == ERR_NO_EVENT && r->server->conf->cluster != NULL) {
		if (!read_confirm_end(r))
			return false;
		e = search_stream(s);
	}
	if (e == ERR_NO_EVENT)
		return refuse_id(r);
	if (e != ERR_OK)
		fail_with(r, e);
	*after = s->number;
	return e == ERR_OK;
}

static bool
find_place(struct request *r, struct slice stream, int64_t *after)
{
	struct search s = {.request = r, .stream = stream};
	struct slice text = slice("", 0);
	struct index_name index; /* where an event may occur more than once */
	bool is_id =
	    uri_query_last(&r->uri, "lastEventId", &text) && text.n > 0;

	if (!is_id)
		text = request_query(r, "after");
	*after = SUBSCRIBER_START;
	if (text.n == 0 || slice_is(text, "null") || slice_is(text, "-1") ||
	    (!is_id && header_number(text, after)))
		return true;
	s.id = text;
	return index_name_parse(stream, &index) || slice_is(stream, "$all")
		   ? refuse_id(r)
		   : find_event(r, &s, after);
}

/* But for links that lead nowhere. */
static bool
shows_any(struct page *pg)
{
	size_t i = 0;

	while (i < page_count(pg) && page_entry(pg, i)->link == LINK_BROKEN)
		i++;
	return i < page_count(pg);
}

/*
 * Read on until there is something to show: after a response without events the
 * client would come back from the same place.  But a filter may pass over any
 * number of events: then the response's link leads on.  False: the reply says
 * why not.
 */
static bool
read_shown(struct request *r, struct subscriber *f)
{
	do {
		if (!subscriber_read(r, f))
			return false;
	} while (!shows_any(r->page) && !f->is_caught_up &&
		 !filter_is_selective(f->filter));
	return true;
}

static void
print_link(struct request *r, const struct subscriber *f)
{
	struct buf *h = &r->reply.headers;

	buf_add_str(h, "Link: <");
	uri_add_stream(h, buf_slice(&r->base), f->stream);
	buf_add_str(h, "?after=");
	buf_add_int(h, f->after);
	filtering_print(h, f->filter, '&');
	buf_add_str(h, ">; rel=\"next\"\r\n");
}

static void
print_batch(struct request *r, const struct subscriber *f)
{
	struct buf *b = &r->reply.body;
	const struct entry *e;
	size_t i;

	print_link(r, f);
	buf_add_char(b, '[');
	for (i = 0; i < page_count(r->page); i++) {
		e = page_entry(r->page, i);
		if (e->link == LINK_BROKEN)
			continue;
		if (b->n > 1)
			buf_add_str(b, ",\n");
		cloud_event_print(b, e, slice_str(r->server->conf->url), true);
	}
	buf_add_str(b, "]\n");
}

static void
serve_batch(struct request *r, struct subscriber *f)
{
	int64_t ms = 0;

	if (!options_read_timeout(r, &ms, OPTIONS_MAX_POLL_S * 1000) ||
	    !find_place(r, f->stream, &f->after) || !read_shown(r, f))
		return;
	if (f->may_be_lost && ms < SUBSCRIBER_TIMEOUT_S * 1000)
		ms = SUBSCRIBER_TIMEOUT_S * 1000;
	if (f->is_caught_up && !shows_any(r->page) && poll_wait_ms(r, ms))
		return;
	print_batch(r, f);
}

void
cloud_feed_serve(struct request *r, struct slice stream)
{
	struct filter filter;
	struct subscriber f = {.stream = stream,
	    .filter = &filter,
	    .max_events = EVENTS,
	    .max_bytes = BYTES,
	    .may_start_over = true};

	if (!read_check_name(r, stream) || !options_for_read(r, &f.options) ||
	    !filtering_read(r, &filter))
		return;
	serve_batch(r, &f);
	filter_fini(&filter);
}
