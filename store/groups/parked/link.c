#include "config.h"

#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/bdb/tables/events.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/groups/feed.h"
#include "store/groups/parked/link.h"
#include "store/groups/reposition.h"

/* Others wait for the writer meanwhile. */
#define MAX_HINTS   64
#define MAX_ENTRIES 256

struct search {
	struct group_feed *feed;
	struct page *page;
	const struct event *link;
	struct slice stream; /* that the link names; empty: it is malformed */
	int64_t number;
	int64_t place;
};

/* KurrentDB leaves out the number if it is 0.  Below 0: there is no hint. */
static int64_t
read_hint(const struct event *link)
{
	struct json_value document, v;
	struct json_iter it;
	struct slice name;
	int64_t hint;

	if (!json_parse(&document, link->metadata, NULL))
		return -1;
	json_iter_init(&it, document);
	while (json_iter_member(&it, &name, &v))
		if (json_says(name, slice_str("subscriptionEventNumber")))
			return json_int(v.text, &hint) ? hint : -1;
	return 0;
}

/* Whether the entry is the link's event, or another link to it. */
static bool
matches(const struct search *s, const struct entry *e)
{
	if (e->event.number == s->number && slice_eq(e->stream, s->stream))
		return true;
	if (e->link == LINK_RESOLVED && e->target_number == s->number &&
	    slice_eq(e->target_stream, s->stream))
		return true;
	/* In $streams, an HTTP consumer gets the first event that is left. */
	if (group_feed_is_bare_link(s->feed, e) &&
	    index_lists_streams(s->feed->source.index.kind))
		return slice_eq(e->target_stream, s->stream);
	return slice_is(e->event.type, LINK_TYPE) &&
	       slice_eq(e->event.data, s->link->data);
}

/* This and the next functions return ERR_NO_EVENT if they find nothing. */
static enum err
try_place(struct search *s, int64_t place)
{
	enum err e;

	page_reset(s->page);
	if ((e = group_feed_read_one(s->feed, place, s->page)) != ERR_OK)
		return e;
	if (!matches(s, page_entry(s->page, 0)))
		return ERR_NO_EVENT;
	s->place = place;
	return ERR_OK;
}

/* The hint of a message that was parked again leads to its earlier link. */
static enum err
follow_hints(struct search *s, const struct stream *parked)
{
	struct event link = *s->link;
	int64_t hint;
	enum err e;
	int i;

	for (i = 0; i < MAX_HINTS && (hint = read_hint(&link)) >= 0; i++) {
		e = try_place(s, hint);
		if (e != ERR_NO_EVENT || hint >= link.number)
			return e;
		link.number = hint;
		e = tbl_events_get(s->feed->tx, s->page, parked->id, &link);
		if (e != ERR_OK)
			return e;
	}
	return ERR_NO_EVENT;
}

/* A link to an event usually follows it closely. */
static enum err
scan_from(struct search *s, int64_t position)
{
	const struct reposition to = {REPOSITION_POSITION, position};
	struct group_feed_walk w = {.n = 1, .max_hidden = 1};
	enum err e = reposition_find(s->feed, &to, &w.next);
	int i;

	s->place = PARKED_PLACE_UNKNOWN;
	for (i = 0; i < MAX_ENTRIES && e == ERR_OK; i++) {
		w.from = w.next;
		page_reset(s->page);
		e = group_feed_read(s->feed, &w, s->page);
		if (e == ERR_OK && page_count(s->page) > 0 &&
		    matches(s, page_entry(s->page, 0))) {
			s->place =
			    group_feed_place(s->feed, page_entry(s->page, 0));
			break;
		}
	}
	return e;
}

/* The source, not the stream: a link may name an entry of an index. */
static enum err
read_target(struct search *s)
{
	struct source target = {.name = s->stream, .who = s->feed->source.who};
	enum err e;

	page_reset(s->page);
	if ((e = source_open(s->feed->tx, &target)) == ERR_OK)
		e = source_event(s->feed->tx, &target, s->number, s->page);
	if (e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT)
		s->place = PARKED_PLACE_GONE;
	else if (e == ERR_BEHIND)
		s->place = PARKED_PLACE_UNKNOWN;
	else
		return e;
	return ERR_NO_EVENT;
}

static enum err
follow_link(struct search *s)
{
	enum err e;

	if (slice_eq(s->stream, s->feed->name))
		return try_place(s, s->number);
	if ((e = read_target(s)) != ERR_OK)
		return e;
	return scan_from(s, (int64_t)page_entry(s->page, 0)->event.position);
}

/* A deletion is news of its own, whatever its link leads to. */
static bool
is_deletion(const struct search *s, const struct entry *e)
{
	struct json_value metadata;

	return s->number == EVENT_NUMBER_TOMB ||
	       (group_feed_is_index(s->feed) &&
		   json_parse(&metadata, e->event.metadata, NULL) &&
		   json_member(metadata, "$deleted").kind == JSON_KIND_NUMBER);
}

/*
 * Whether the message that was found may have outlived its event: as a bare
 * link, or in $all, which has hidden events until they are scavenged.
 */
static bool
may_be_gone(const struct search *s)
{
	const struct entry *e = page_entry(s->page, 0);

	return (e->link == LINK_BROKEN || s->feed->source.is_all) &&
	       !is_deletion(s, e);
}

enum err
parked_link_place(struct group_feed *f, const struct stream *parked,
    const struct event *link, int64_t *place)
{
	struct search s = {.feed = f,
	    .page = page_new(),
	    .link = link,
	    .place = PARKED_PLACE_GONE};
	enum err e;

	if (!link_parse(link, &s.number, &s.stream))
		s.stream = slice("", 0);
	e = follow_hints(&s, parked);
	if (e == ERR_NO_EVENT && s.stream.n > 0)
		e = follow_link(&s);
	if (e == ERR_OK && s.place >= 0 && s.stream.n > 0 && may_be_gone(&s))
		e = read_target(&s);
	page_free(&s.page);
	*place = s.place;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
