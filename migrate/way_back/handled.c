#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "migrate/kurrentdb/event_page.h"
#include "migrate/way_back/handled.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/link_format.h"
#include "store/groups/feed.h"
#include "store/process/transaction.h"

#define STREAM_REFERENCE "$@" /* the type of an entry of $category- */

/* Of these types, a link names a stream and the number of its metadata. */
#define SYSTEM_TYPES "$et-$"

#define CATEGORIES "$ce-"

static struct json_value
metadata_member(const struct event *ev, const char *name)
{
	struct json_value metadata;

	if (!json_parse(&metadata, ev->metadata, NULL) ||
	    metadata.kind != JSON_KIND_OBJECT)
		return (struct json_value){.kind = JSON_KIND_NULL};
	return json_member(metadata, name);
}

bool
handled_is_output(const struct event *ev)
{
	return metadata_member(ev, "$projection").kind != JSON_KIND_NULL;
}

/* What an output has in common on both servers.  Empty: nothing. */
static struct slice
cause_of(const struct event *ev)
{
	const struct json_value id = metadata_member(ev, "$causedBy");

	if (slice_is(ev->type, LINK_TYPE))
		return ev->data;
	return id.kind == JSON_KIND_STRING ? id.text : slice("", 0);
}

bool
handled_is_same(const struct event *here, const struct event *there)
{
	return guid_cmp(&here->id, &there->id) == 0 ||
	       (handled_is_output(here) && slice_eq(here->type, there->type) &&
		   slice_eq(here->data, there->data) &&
		   slice_eq(cause_of(here), cause_of(there)));
}

/* The position that lies so many events before the first pending one. */
static enum err
find_settled(struct txn *tx, struct handled *h)
{
	struct all_row *rows = xcalloc(h->window, sizeof(*rows));
	size_t n = h->window;
	enum err e = tbl_all_read_back(tx, h->pending_from, rows, &n);

	h->settled_below =
	    e == ERR_OK && n == h->window ? rows[n - 1].position : 0;
	free(rows);
	return e;
}

static enum err
open_index(struct handled *h, struct group_feed *f, struct page *pg)
{
	struct group_feed_walk w = {.next = h->next, .n = 1};
	enum err e = stream_end(f->tx, &h->pending_from);

	while (e == ERR_OK && page_count(pg) == 0 && w.next <= f->last) {
		w.from = w.next;
		e = group_feed_read(f, &w, pg);
	}
	if (page_count(pg) > 0)
		h->pending_from = page_entry(pg, 0)->event.position;
	return e == ERR_OK ? find_settled(f->tx, h) : e;
}

/* A cause that has several outputs is handled only with its last one. */
static enum err
list_causes(struct handled *h, struct group_feed *f, struct page *pg)
{
	const int64_t window = (int64_t)h->window;
	struct event ev = {.number = MAX(h->next - 2 * window, 0)};
	struct slice cause;
	enum err e;

	h->causes = json_object();
	h->settled_below = (uint64_t)MAX(h->next - window, 0);
	for (; ev.number <= MIN(h->next, f->last); ev.number++) {
		page_reset(pg);
		e = tbl_events_get(f->tx, pg, f->source.stream.id, &ev);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		if (e == ERR_OK && (cause = cause_of(&ev)).n > 0)
			json_object_setn_new_nocheck(h->causes, cause.p,
			    cause.n, json_integer(ev.number));
	}
	return ERR_OK;
}

/* What a move has brought has the same numbers, whoever wrote it. */
static enum err
open_stream(struct handled *h, struct group_feed *f, struct page *pg)
{
	struct event newest = {.number = f->last};
	enum err e = f->last < 0 ? ERR_NO_EVENT
				 : tbl_events_get(
				       f->tx, pg, f->source.stream.id, &newest);

	if (e != ERR_OK || !handled_is_output(&newest))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	h->kind = FEED_OUTPUT;
	return list_causes(h, f, pg);
}

static enum err
open_feed(struct txn *tx, void *arg)
{
	struct handled *h = arg;
	struct group_feed f = {
	    .name = h->feed, .who = identity_server(), .keeps_links = true};
	struct page *pg;
	enum err e = group_feed_open(&f, tx, true);

	handled_close(h);
	if (e != ERR_OK)
		return e;
	h->end = MAX(group_feed_end(&f), f.source.beyond);
	if (f.source.is_all) {
		h->kind = FEED_ALL;
		h->pending_from = (uint64_t)h->next;
		return find_settled(tx, h);
	}
	pg = page_new();
	h->followed = json_object();
	h->kind = group_feed_is_index(&f) ? FEED_INDEX : FEED_STREAM;
	e = (h->kind == FEED_INDEX ? open_index : open_stream)(h, &f, pg);
	page_free(&pg);
	return e;
}

enum err
handled_open(struct handled *h)
{
	assert(h->window > 0 && h->next >= 0);
	return transaction_read(h->store, open_feed, h);
}

void
handled_close(struct handled *h)
{
	json_decref(h->causes);
	json_decref(h->followed);
	h->causes = h->followed = NULL;
}

/*
 * One record is judged.  The functions that take it return ERR_NO_STREAM,
 * ERR_DELETED or ERR_NO_EVENT if this store cannot tell.
 */
struct inquiry {
	const struct handled *handled;
	const struct event_page *records;
	enum standing *standings;

	struct txn *tx;
	struct page *page;
	const struct event *record;
	enum standing standing;
};

static void
judge_position(struct inquiry *q, uint64_t position)
{
	q->standing = position < q->handled->pending_from ? STANDING_HANDLED
							  : STANDING_PENDING;
}

/* For an event of this stream whose number may be another here. */
static enum err
judge_stream(struct inquiry *q, struct slice stream)
{
	struct stream_record r;
	uint64_t position;
	enum err e = tbl_streams_get(q->tx, stream, &r);

	if (e == ERR_OK &&
	    (e = tbl_events_position(q->tx, r.id, r.last, &position)) == ERR_OK)
		q->standing = position < q->handled->pending_from
				  ? STANDING_HANDLED
				  : STANDING_DOUBTFUL;
	return e;
}

static enum err
judge_output(struct inquiry *q, struct slice stream, const struct event *here)
{
	if (q->handled->kind == FEED_INDEX)
		return judge_stream(q, stream);
	if (here->position < q->handled->pending_from &&
	    slice_eq(cause_of(here), cause_of(q->record)))
		q->standing = STANDING_HANDLED;
	else
		q->standing = STANDING_DOUBTFUL;
	return ERR_OK;
}

/* The number of a stream's newest entry there that is known to be handled. */
static int64_t
followed_until(const struct inquiry *q, struct slice stream)
{
	return json_integer_value(
	    json_object_getn(q->handled->followed, stream.p, stream.n));
}

/*
 * After a foreign write, or an event that was not sent, a stream has other
 * numbers there.  ERR_NO_EVENT: it does not know the id, and *number stays.
 */
static enum err
renumber(struct inquiry *q, const struct stream_record *r,
    const struct guid *id, int64_t *number)
{
	struct event here = {.number = *number};
	enum err e = *number > r->last
			 ? ERR_NO_EVENT
			 : tbl_events_get(q->tx, q->page, r->id, &here);

	if (e == ERR_OK && guid_cmp(&here.id, id) == 0)
		return ERR_OK;
	if ((e != ERR_OK && e != ERR_NO_EVENT) ||
	    (e = tbl_event_ids_get(q->tx, r->id, id, &here.number)) != ERR_OK)
		return e;
	if (here.number > r->last)
		return ERR_NO_EVENT;
	*number = here.number;
	return ERR_OK;
}

/* An entry of an index names its event as its cause. */
static struct guid
id_of_event(const struct inquiry *q)
{
	const struct json_value v = metadata_member(q->record, "$causedBy");
	struct guid id;

	return q->handled->kind == FEED_INDEX && v.kind == JSON_KIND_STRING &&
		       guid_parse(&id, slice(v.text.p + 1, v.text.n - 2))
		   ? id
		   : q->record->id;
}

/* A stream's events arrive in order. */
static enum err
judge_in_stream(struct inquiry *q)
{
	int64_t number = q->record->number;
	struct stream_record r;
	enum err e = tbl_streams_get(q->tx, q->handled->feed, &r);

	if (e == ERR_OK &&
	    (e = renumber(q, &r, &q->record->id, &number)) == ERR_OK)
		q->standing = number < q->handled->next ? STANDING_SETTLED
							: STANDING_PENDING;
	return e;
}

/* What never was here, such as output that Rill has not computed, is pending.
 */
static enum err
judge_event(struct inquiry *q, struct slice stream, int64_t number)
{
	const struct guid id = id_of_event(q);
	struct event here = {.number = number};
	struct stream_record r;
	enum err e = tbl_streams_get(q->tx, stream, &r);

	if (e == ERR_OK &&
	    (e = renumber(q, &r, &id, &here.number)) == ERR_NO_EVENT)
		e = ERR_OK;
	if (e == ERR_NO_STREAM ||
	    (e == ERR_OK && !r.is_deleted && here.number > r.last)) {
		q->standing = STANDING_DOUBTFUL;
		return ERR_OK;
	}
	if (e != ERR_OK ||
	    (e = tbl_events_get(q->tx, q->page, r.id, &here)) != ERR_OK)
		return e;
	if (handled_is_output(&here))
		return judge_output(q, stream, &here);
	judge_position(q, here.position);
	if (q->handled->kind == FEED_INDEX && q->standing == STANDING_HANDLED &&
	    q->record->number > followed_until(q, stream))
		json_object_setn_new_nocheck(q->handled->followed, stream.p,
		    stream.n, json_integer(q->record->number));
	if (here.position < q->handled->settled_below)
		q->standing = STANDING_SETTLED;
	return ERR_OK;
}

/* Metadata and accounts have other numbers there, but the same ids. */
static enum err
judge_system_event(struct inquiry *q, struct slice stream)
{
	uint64_t position;
	struct stream s;
	int64_t number;
	enum err e = stream_lookup(q->tx, stream, &s);

	if (e == ERR_OK &&
	    (e = stream_find_id(q->tx, &s, &q->record->id, &number)) ==
		ERR_OK &&
	    (e = tbl_events_position(q->tx, s.id, number, &position)) == ERR_OK)
		judge_position(q, position);
	return e;
}

/* Its first pending event.  ERR_NO_EVENT: it has none. */
static enum err
find_pending(struct inquiry *q, const struct stream_record *r, struct event *ev)
{
	const enum err e = tbl_events_find_position(q->tx,
	    (struct events_range){r->id, r->first, r->last},
	    q->handled->pending_from, &ev->number);

	return e == ERR_OK ? tbl_events_get(q->tx, q->page, r->id, ev) : e;
}

/*
 * Whether a deletion may be pending before all of the stream's pending events.
 * One that was scavenged may have stood anywhere before what is left.
 */
static enum err
may_begin_with_deletion(struct inquiry *q, struct slice meta, bool *may)
{
	struct event ev, first = {.position = UINT64_MAX};
	struct json_fault fault;
	struct stream_record r;
	struct settings s;
	enum err e = tbl_streams_get(q->tx, name_base(meta), &r);

	*may = false;
	if (e == ERR_OK && (e = find_pending(q, &r, &ev)) == ERR_OK &&
	    !handled_is_output(&ev))
		first = ev;
	if ((e != ERR_OK && e != ERR_NO_STREAM && e != ERR_NO_EVENT) ||
	    (e = tbl_streams_get(q->tx, meta, &r)) != ERR_OK)
		return e;
	e = find_pending(q, &r, &ev);
	*may = e == ERR_OK && r.first > 0 && ev.number == r.first;
	while (e == ERR_OK && !*may && ev.position < first.position) {
		*may =
		    settings_read(&s, &ev, &fault) && settings_soft_deleted(&s);
		ev.number++;
		page_reset(q->page);
		e = tbl_events_get(q->tx, q->page, r.id, &ev);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * A category's entry for a deletion has a number that may be another here.  But
 * a stream and its metadata arrive in order: it is handled if a later event is,
 * and if it follows a pending one, a search goes back to that anyway.
 */
static enum err
judge_deletion(struct inquiry *q, struct slice meta)
{
	bool may_be_pending;
	enum err e = judge_stream(q, meta);

	if (e != ERR_OK || q->standing == STANDING_HANDLED)
		return e;
	if (q->record->number < followed_until(q, name_base(meta)))
		q->standing = STANDING_HANDLED;
	else if ((e = may_begin_with_deletion(q, meta, &may_be_pending)) ==
		     ERR_OK &&
		 !may_be_pending)
		q->standing = STANDING_UNKNOWN;
	return e;
}

/* The entry for a link names that link's target, and in $o its own stream. */
static enum err
judge_entry(struct inquiry *q)
{
	const struct json_value origin = metadata_member(q->record, "$o");
	char meta[STREAM_MAX_META_NAME];
	struct buf name = {0};
	struct slice stream;
	int64_t number;
	enum err e;

	if (slice_is(q->record->type, STREAM_REFERENCE))
		return judge_event(q, q->record->data, 0);
	if (!link_parse_leniently(q->record, &number, &stream) || number < 0 ||
	    stream.n == 0 || stream.n > STREAM_MAX_NAME)
		return ERR_NO_EVENT;
	if (name_is_meta(stream) && slice_starts(q->handled->feed, CATEGORIES))
		return judge_deletion(q, stream);
	if (name_is_system(stream))
		return judge_stream(q, stream);
	if (slice_starts(q->handled->feed, SYSTEM_TYPES) &&
	    number != EVENT_NUMBER_TOMB)
		return judge_stream(q, name_meta(meta, stream));
	if (origin.kind == JSON_KIND_STRING)
		json_unescape(&name, origin.text);
	if (buf_failed(&name))
		e = ERR_NO_MEMORY;
	else if (name.n == 0 || name.n > STREAM_MAX_NAME ||
		 slice_eq(buf_slice(&name), stream))
		e = judge_event(q, stream, number);
	else
		e = judge_stream(q, buf_slice(&name));
	buf_fini(&name);
	return e;
}

static enum standing
judge_cause(const struct handled *h, const struct event *record)
{
	const struct slice cause = cause_of(record);
	const json_t *found =
	    cause.n == 0 ? NULL : json_object_getn(h->causes, cause.p, cause.n);
	const int64_t number = json_integer_value(found);

	if (found == NULL || number >= h->next)
		return STANDING_PENDING;
	return (uint64_t)number < h->settled_below ? STANDING_SETTLED
						   : STANDING_HANDLED;
}

static enum err
judge_record(struct inquiry *q, const struct event_line *l)
{
	q->record = &l->event;
	q->standing = STANDING_UNKNOWN;
	page_reset(q->page);
	if (q->handled->kind == FEED_OUTPUT) {
		q->standing = judge_cause(q->handled, q->record);
		return ERR_OK;
	}
	if (q->handled->kind == FEED_INDEX)
		return judge_entry(q);
	if (l->stream.n > STREAM_MAX_META_NAME || l->event.number < 0)
		return ERR_NO_STREAM;
	if (q->handled->kind == FEED_STREAM)
		return judge_in_stream(q);
	return name_is_system(l->stream)
		   ? judge_system_event(q, l->stream)
		   : judge_event(q, l->stream, l->event.number);
}

static enum err
judge_page(struct txn *tx, void *arg)
{
	struct inquiry *q = arg;
	enum err e;
	size_t i;

	q->tx = tx;
	for (i = 0; i < q->records->n; i++) {
		e = judge_record(q, &q->records->events[i].line);
		if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED &&
		    e != ERR_NO_EVENT)
			return e;
		q->standings[i] = q->standing;
	}
	return ERR_OK;
}

enum err
handled_judge(const struct handled *h, const struct event_page *records,
    enum standing *standings)
{
	struct inquiry q = {.handled = h,
	    .records = records,
	    .standings = standings,
	    .page = page_new()};
	enum err e;

	e = transaction_read(h->store, judge_page, &q);
	page_free(&q.page);
	return e;
}
