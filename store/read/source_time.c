#include "config.h"

#include <sys/param.h>

#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/read/source_kind.h"

/* Events that are dropped from a page still take up its memory. */
#define MAX_DROPPED_BYTES ((size_t)1 << 20)

/* Events that source_find_time() scans one by one.  It holds the writer. */
#define MAX_SCANNED 50000

/* A walk through the source's time ranges. */
struct walk {
	struct txn *tx;
	struct source *source;
	struct source_walk *request;
	struct page *page; /* in the order of the walk, until it ends */
	size_t full;       /* the page's count when it has all that is asked */
	size_t dropped_bytes;
	bool is_cut_short;
};

enum err
source_time_ranges(struct txn *tx, const struct source *s,
    const struct time_window *window, struct time_ranges *places)
{
	struct time_ranges positions;
	struct stream_range r;
	size_t i;
	enum err e = time_runs_find(tx, window, &positions);

	places->n = 0;
	for (i = 0; i < positions.n && e == ERR_OK; i++) {
		r = positions.ranges[i];
		e = s->kind->find_place(tx, s, (uint64_t)r.from, &r.from);
		if (e == ERR_OK)
			e = s->kind->find_place(
			    tx, s, (uint64_t)r.to + 1, &r.to);
		r.from = MAX(r.from, s->stream.first);
		r.to = MIN(r.to - 1, s->stream.last);
		if (r.from <= r.to)
			places->ranges[places->n++] = r;
	}
	return e;
}

/* Move the walk into the range that it meets next.  NULL: there is none. */
static const struct stream_range *
enter_range(const struct source *s, struct source_walk *a)
{
	const struct stream_range *r;
	size_t i, n = s->in_time.n;

	for (i = 0; i < n; i++) {
		r = &s->in_time.ranges[a->is_back ? n - 1 - i : i];
		if (a->is_back ? a->next < r->from : a->next > r->to)
			continue;
		a->next =
		    a->is_back ? MIN(a->next, r->to) : MAX(a->next, r->from);
		return r;
	}
	a->next = a->is_back ? MIN(a->next, s->stream.first - 1)
			     : MAX(a->next, s->stream.last + 1);
	return NULL;
}

/* The kinds heed until, with the rest of the filter, but not since. */
static void
drop_older(struct walk *w, size_t first)
{
	int64_t since = w->source->filter->since;
	size_t i, dropped = 0, n = page_count(w->page);
	const struct entry *entry;

	for (i = first; i < n; i++) {
		entry = page_entry(w->page, i);
		if (since == 0 || entry->event.created >= since) {
			*page_entry(w->page, i - dropped) = *entry;
			continue;
		}
		dropped++;
		w->dropped_bytes += event_record_size(entry_subject(entry));
		w->request->is_whole = false;
	}
	page_drop_last(w->page, dropped);
	w->request->passed += dropped;
}

/* Read as if the feed had only this range. */
static enum err
read_range(struct walk *w, const struct stream_range *r)
{
	struct stream *st = &w->source->stream;
	const struct stream_range whole = {st->first, st->last};
	size_t before = page_count(w->page);
	struct source_walk *a = w->request;
	struct source_walk part = {.from = a->next,
	    .n = w->full - before,
	    .is_back = a->is_back,
	    .max_hidden = a->max_hidden - a->passed};
	enum err e;

	st->first = r->from;
	st->last = r->to;
	e = w->source->kind->read(w->tx, w->source, &part, w->page);
	w->is_cut_short =
	    !part.is_full && source_walk_is_within(w->source, &part);
	st->first = whole.from;
	st->last = whole.to;
	a->next = a->is_back ? MAX(part.next, r->from - 1)
			     : MIN(part.next, r->to + 1);
	a->passed += part.passed;
	a->is_whole = a->is_whole && part.is_whole;
	if (a->is_back)
		page_reverse_from(w->page, before);
	drop_older(w, before);
	return e;
}

enum err
source_read_in_time(
    struct txn *tx, struct source *s, struct source_walk *a, struct page *pg)
{
	size_t before = page_count(pg);
	struct walk w = {.tx = tx,
	    .source = s,
	    .request = a,
	    .page = pg,
	    .full = before + a->n};
	const struct stream_range *r;
	enum err e = ERR_OK;

	source_walk_begin(s, a);
	a->passed = 0;
	a->is_whole = true;
	while (e == ERR_OK && (r = enter_range(s, a)) != NULL &&
	       page_count(pg) < w.full && !w.is_cut_short &&
	       a->passed <= a->max_hidden &&
	       w.dropped_bytes <= MAX_DROPPED_BYTES)
		e = read_range(&w, r);
	a->is_full = page_count(pg) == w.full;
	if (a->is_back)
		page_reverse_from(pg, before);
	return e;
}

/* The search for the first event of a time. */
struct seek {
	struct txn *tx;
	struct source *source;
	struct page *page;
	int64_t ticks;
	int64_t place; /* behind the older events that were met */
	size_t scanned;
};

/*
 * ERR_NO_EVENT: the range has none.  System events of $all do not count: a
 * node writes its first accounts before it takes in another server's history.
 */
static enum err
seek_in_range(struct seek *k, const struct stream_range *r)
{
	struct source *s = k->source;
	struct source_walk w = {.next = r->from};
	const struct entry *entry;
	enum err e;

	k->place = r->from;
	for (; w.next <= r->to; k->scanned += 1 + w.passed) {
		if (k->scanned >= MAX_SCANNED)
			return ERR_OK;
		w = (struct source_walk){.from = w.next, .n = 1};
		page_reset(k->page);
		if ((e = s->kind->read(k->tx, s, &w, k->page)) != ERR_OK)
			return e;
		if (page_count(k->page) == 0)
			continue;
		entry = page_entry(k->page, 0);
		if (entry->event.created < k->ticks)
			k->place = w.next;
		else if (!s->is_all || !name_is_system(entry->stream))
			return ERR_OK;
	}
	return ERR_NO_EVENT;
}

enum err
source_find_time(
    struct txn *tx, struct source *s, int64_t ticks, int64_t *place)
{
	struct seek k = {.tx = tx, .source = s, .ticks = ticks};
	struct time_ranges places;
	size_t i;
	enum err e = source_time_ranges(
	    tx, s, &(struct time_window){.since = ticks}, &places);

	*place = s->stream.last + 1;
	if (e != ERR_OK || places.n == 0)
		return e;
	k.page = page_new();
	for (i = 0, e = ERR_NO_EVENT; i < places.n && e == ERR_NO_EVENT; i++)
		e = seek_in_range(&k, &places.ranges[i]);
	page_free(&k.page);
	if (e == ERR_OK || places.ranges[places.n - 1].to == s->stream.last)
		*place = k.place;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
