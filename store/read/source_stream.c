#include "config.h"

#include <stdlib.h>

#include "store/access/access.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/read/content_filter.h"
#include "store/read/source_kind.h"

/* What is read at once: more than is wanted, since some is passed over. */
#define EVENTS_FOR_ONE 4
#define MAX_EVENTS     64
#define MAX_BYTES      ((size_t)64 << 10)

/* A walk that scans each event. */
struct filtering {
	struct txn *tx;
	struct source *source;
	struct page *page;
	size_t before; /* entries that the page had */
	size_t passed;
	bool is_full; /* the page has no space for what comes next */
};

static bool
is_stream(struct source *s, enum err found)
{
	(void)s;
	(void)found;
	return true;
}

/*
 * Show every event that is still stored.  A stream's tombstone does not end its
 * metastream for a live reader: nothing more comes there.
 */
static enum err
show_hidden(struct txn *tx, struct source *s, enum err found)
{
	struct stream *st = &s->stream;
	struct stream_record record;
	enum err e;

	s->is_deleted = found == ERR_DELETED && !name_is_meta(s->name);
	st->oldest = INT64_MIN;
	if (st->last == EVENT_NUMBER_NONE)
		return s->is_deleted ? ERR_DELETED : ERR_NO_STREAM;
	if (st->first == 0)
		return ERR_OK;
	if ((e = tbl_streams_get(tx, s->name, &record)) == ERR_OK)
		st->first = record.first;
	return e;
}

static enum err
open_stream(struct txn *tx, struct source *s, enum err found)
{
	struct stream *st = &s->stream;
	enum err e;

	s->is_all = false;
	s->is_own = true;
	s->beyond = st->first > st->last ? st->first : st->last + 1;
	if (s->filter->since > st->oldest)
		st->oldest = s->filter->since;
	if ((e = access_read(tx, s->who, st)) != ERR_OK)
		return e;
	return s->is_live ? show_hidden(tx, s, found) : found;
}

/* Written so that nothing overflows near the greatest number. */
static struct stream_range
next_numbers(const struct stream *st, struct source_walk *w)
{
	int64_t n = (int64_t)w->n;
	struct stream_range r = {w->from, st->last};

	if (w->is_back) {
		w->next = w->from - n;
		return (struct stream_range){
		    w->next < 0 ? 0 : w->next + 1, w->from};
	}
	w->is_full = st->last - w->from >= n - 1;
	if (w->is_full)
		r.to = w->from + n - 1;
	w->next = r.to < w->from ? w->from : r.to + 1;
	return r;
}

/*
 * A page of the reference has so many numbers, whether their events are shown
 * or not; but one that would begin where no event ever was begins behind that.
 */
static enum err
read_numbers(
    struct txn *tx, struct source *s, struct source_walk *w, struct page *pg)
{
	size_t before = page_count(pg);
	struct stream_range range;
	int64_t from;
	enum err e;

	w->is_whole = true;
	do {
		from = w->from;
		range = next_numbers(&s->stream, w);
		e = stream_page(tx, &s->stream, &range, pg);
		if (e == ERR_OK && page_count(pg) == before &&
		    from <= s->stream.last)
			e = stream_pass_gap(
			    tx, &s->stream, &w->from, w->is_back);
	} while (e == ERR_OK && w->from != from);
	return e;
}

/* See filter_accepts_event(). */
static enum err
apply_filter(struct filtering *f, const struct entry *shown)
{
	const struct filter *filter = f->source->filter;
	const struct event *ev = entry_subject(shown);
	struct slice stream = entry_subject_stream(shown);
	enum err e = filter_accepts_event(filter, ev, &f->passed);

	if (e == ERR_OK)
		e = filter_accepts_stream(filter, stream, &f->passed);
	return e == ERR_OK ? content_filter_matches(f->tx, filter, stream, ev)
			   : e;
}

/* Drop those that the filter rejects, from this entry on. */
static enum err
filter_page(struct filtering *f, size_t first)
{
	size_t i, dropped = 0, n = page_count(f->page);
	const struct entry *shown;
	enum err e;

	for (i = first; i < n; i++) {
		shown = page_entry(f->page, i);
		if ((e = apply_filter(f, shown)) == ERR_OK) {
			*page_entry(f->page, i - dropped) = *shown;
			continue;
		}
		if (e != ERR_NO_EVENT)
			return e;
		dropped++;
		f->passed +=
		    1 + event_record_size(&shown->event) / SOURCE_LARGE;
	}
	page_drop_last(f->page, dropped);
	if (page_count(f->page) == 0)
		page_reset(f->page);
	return ERR_OK;
}

/* Scan the next numbers, of which so many events are wanted. */
static struct stream_range
scan_ahead(const struct stream *st, const struct source_walk *w, size_t wanted)
{
	size_t n = wanted * EVENTS_FOR_ONE;
	struct stream_range r = {w->next, w->next};

	if (n > MAX_EVENTS)
		n = MAX_EVENTS;
	if (n * st->mean_bytes > MAX_BYTES)
		n = MAX_BYTES / st->mean_bytes + 1;
	if (w->is_back)
		r.from = w->next > (int64_t)n ? w->next - (int64_t)n + 1 : 0;
	else
		r.to = w->next < st->last - (int64_t)n
			   ? w->next + (int64_t)n - 1
			   : st->last;
	return r;
}

/*
 * Events behind those that fill the page are dropped again: the next page
 * begins with them.
 */
static void
drop_rest(struct filtering *f, struct source_walk *w)
{
	size_t max = f->before + w->n;

	if (page_count(f->page) <= max)
		return;
	page_drop_last(f->page, page_count(f->page) - max);
	w->next =
	    page_entry(f->page, max - 1)->event.number + (w->is_back ? -1 : 1);
}

static enum err
filter_stream(struct filtering *f, struct source_walk *w)
{
	struct source *s = f->source;
	size_t shown = page_count(f->page);
	struct stream_range range =
	    scan_ahead(&s->stream, w, f->before + w->n - shown);
	enum err e = stream_page(f->tx, &s->stream, &range, f->page);

	if (e == ERR_OK && s->follows_links)
		e = source_follow(f->tx, s, f->page);
	if (e == ERR_TOO_LARGE && shown > f->before) {
		page_drop_last(f->page, page_count(f->page) - shown);
		f->is_full = true;
		return ERR_OK;
	}
	if (e != ERR_OK)
		return e;
	if (w->is_back)
		page_reverse_from(f->page, shown);
	w->next = w->is_back ? range.from - 1 : range.to + 1;
	if (page_count(f->page) == shown)
		e = stream_pass_gap(f->tx, &s->stream, &w->next, w->is_back);
	if (e == ERR_OK)
		e = filter_page(f, shown);
	drop_rest(f, w);
	return e;
}

/* Events are filtered as shown: a link that is followed, by its target. */
static enum err
read_chosen(
    struct txn *tx, struct source *s, struct source_walk *w, struct page *pg)
{
	struct filtering f = {
	    .tx = tx, .source = s, .page = pg, .before = page_count(pg)};
	int64_t begin;
	enum err e = ERR_OK;

	source_walk_begin(s, w);
	begin = w->next;
	while (e == ERR_OK && source_walk_is_within(s, w) &&
	       page_count(pg) - f.before < w->n && f.passed <= w->max_hidden &&
	       !f.is_full)
		e = filter_stream(&f, w);
	w->is_full = page_count(pg) - f.before == w->n;
	w->is_whole =
	    llabs(w->next - begin) == (int64_t)(page_count(pg) - f.before);
	if (w->is_back)
		page_reverse_from(pg, f.before);
	return e;
}

static enum err
read_stream(
    struct txn *tx, struct source *s, struct source_walk *w, struct page *pg)
{
	return (filter_is_selective(s->filter) ? read_chosen : read_numbers)(
	    tx, s, w, pg);
}

static enum err
find_place_in_stream(
    struct txn *tx, const struct source *s, uint64_t position, int64_t *place)
{
	const struct stream *st = &s->stream;

	return tbl_events_find_position(tx,
	    (struct events_range){st->id, st->first, st->last}, position,
	    place);
}

const struct source_kind source_stream = {
    is_stream, open_stream, read_stream, find_place_in_stream};
