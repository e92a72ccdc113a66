#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/read/read_ahead.h"
#include "store/read/stream.h"
#include "store/read/stream_names.h"

/*
 * So often a read is repeated when an event is missing.  That is more often
 * than scavenging can remove events while a page is read.
 */
#define TRIES_IN_DOUBT 8

/* So few events of one stream are not worth a bulk read of their own. */
#define FEW_NEIGHBOURS 4

static void
find_limits(struct stream *s, const struct stream_record *r)
{
	struct settings_limits limits =
	    settings_limits(&s->settings, s->last, clock_now_ticks());
	int64_t n = r->last - r->first + 1; /* not removed */

	s->first = MAX(limits.first, r->first);
	s->oldest = limits.oldest;
	s->mean_bytes = n <= 0 ? 0 : (size_t)(r->bytes / (uint64_t)n);
}

/* Copy the settings, and their access list into the stream's own memory. */
static struct settings
keep_settings(struct stream *s, const struct settings *set)
{
	struct settings kept = *set;

	memcpy(s->acl, set->acl.p, set->acl.n);
	kept.acl.p = s->acl;
	return kept;
}

static enum err
lookup_base(struct txn *tx, struct stream *s)
{
	struct stream_record r;
	enum err e;

	s->settings = settings_of_metastream;
	e = tbl_streams_get(tx, name_base(s->name), &r);
	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	s->base = keep_settings(s, &r.settings);
	return r.is_deleted ? ERR_DELETED : ERR_OK;
}

enum err
stream_lookup(struct txn *tx, struct slice name, struct stream *s)
{
	struct stream_record r;
	enum err e, base;

	s->name = name;
	s->last = EVENT_NUMBER_NONE;
	s->settings = s->base = (struct settings){0};
	s->is_public = s->holds_results = false;
	base = name_is_meta(name) ? lookup_base(tx, s) : ERR_OK;
	if ((e = tbl_streams_get(tx, name, &r)) != ERR_OK)
		return base != ERR_OK ? base : e;
	s->id = r.id;
	s->last = r.last;
	if (!name_is_meta(name))
		s->settings = keep_settings(s, &r.settings);
	if ((e = defaults_add_retention(tx, name, &s->settings)) != ERR_OK)
		return e;
	find_limits(s, &r);
	if (base != ERR_OK || r.is_deleted)
		return base != ERR_OK ? base : ERR_DELETED;
	if (r.last < 0 || settings_soft_deleted(&s->settings))
		return ERR_NO_STREAM;
	return ERR_OK;
}

bool
stream_shows(const struct stream *s, const struct event *e)
{
	return e->number >= s->first && e->created >= s->oldest;
}

enum err
stream_find_id(struct txn *tx, const struct stream *s, const struct guid *id,
    int64_t *number)
{
	enum err e;

	if (s->last == EVENT_NUMBER_NONE)
		return ERR_NO_EVENT;
	e = tbl_event_ids_get(tx, s->id, id, number);
	/* The table has no versions, so the row may not be committed. */
	return e == ERR_OK && *number > s->last ? ERR_NO_EVENT : e;
}

static struct events_range
range_of(const struct stream *s, int64_t from, int64_t to)
{
	return (struct events_range){.stream_id = s->id,
	    .from = from,
	    .to = to,
	    .mean_bytes = s->mean_bytes};
}

/*
 * The error for an event that the snapshot says is there, but that was not
 * found.  If scavenging has removed it meanwhile, a newer snapshot knows that
 * it is hidden.  So the transaction is repeated, as after a deadlock; if that
 * does not help, the store is damaged.
 */
static enum err
doubt(const struct txn *tx)
{
	return tx->tries < TRIES_IN_DOUBT ? ERR_DEADLOCK : ERR_CORRUPT;
}

enum err
stream_pass_gap(
    struct txn *tx, const struct stream *s, int64_t *number, bool is_back)
{
	struct events_gap gap;
	enum err e;

	if (*number < 0) /* a walk down has come to its end */
		return ERR_OK;
	e = tbl_events_find_gap(tx, s->id, *number, &gap);
	if (e == ERR_OK)
		*number = is_back ? gap.from - 1 : gap.to + 1;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * An event was not found.  ERR_OK: none ever had one of the numbers from here
 * up to end.
 */
static enum err
explain(struct txn *tx, uint64_t stream_id, int64_t number, int64_t end)
{
	struct events_gap gap;
	enum err e = tbl_events_find_gap(tx, stream_id, number, &gap);

	if (e == ERR_NO_EVENT || (e == ERR_OK && gap.to + 1 < end))
		return doubt(tx);
	return e;
}

enum err
stream_read_shown(
    struct txn *tx, const struct stream *s, struct page *pg, struct event *ev)
{
	enum err e;

	if (ev->number < s->first || ev->number > s->last)
		return ERR_NO_EVENT;
	if ((e = tbl_events_get(tx, pg, s->id, ev)) == ERR_NO_EVENT)
		e = explain(tx, s->id, ev->number, ev->number + 1);
	else if (e == ERR_OK && stream_shows(s, ev))
		return ERR_OK;
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

enum err
stream_event(
    struct txn *tx, const struct stream *s, int64_t number, struct page *pg)
{
	struct event ev = {.number = number};
	struct entry *entry;
	enum err e;

	if ((e = stream_read_shown(tx, s, pg, &ev)) != ERR_OK)
		return e;
	if ((e = page_add(pg, &entry)) != ERR_OK)
		return e;
	entry->event = ev;
	entry->stream = s->name;
	return ERR_OK;
}

enum err
stream_tombstone(struct txn *tx, struct slice name, struct page *pg)
{
	struct event ev = {.number = EVENT_NUMBER_TOMB};
	struct stream_record r;
	struct entry *entry;
	enum err e = tbl_streams_get(tx, name, &r);

	if (e == ERR_OK)
		e = tbl_events_get(tx, pg, r.id, &ev);
	if (e == ERR_OK && (e = page_add(pg, &entry)) == ERR_OK) {
		entry->event = ev;
		entry->stream = name;
	}
	return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
}

/* Look whether the page, from its nth entry on, lacks events of the range. */
static enum err
check_whole(
    struct txn *tx, struct page *pg, size_t n, const struct events_range *r)
{
	int64_t next = r->from, found;
	enum err e = ERR_OK;

	if (page_count(pg) - n == (uint64_t)(r->to - r->from) + 1)
		return ERR_OK;
	for (; next <= r->to && e == ERR_OK; next = found + 1) {
		found = n < page_count(pg) ? page_entry(pg, n++)->event.number
					   : r->to + 1;
		if (found > next)
			e = explain(tx, r->stream_id, next, found);
	}
	return e;
}

enum err
stream_page(struct txn *tx, const struct stream *s,
    const struct stream_range *range, struct page *pg)
{
	struct events_range r = range_of(s, MAX(range->from, s->first),
	    range->to < s->last ? range->to : s->last);
	size_t i, hidden = 0, n = page_count(pg);
	enum err e;

	if (r.from > r.to)
		return ERR_OK;
	if (r.from == r.to) { /* without a buffer for many */
		e = stream_event(tx, s, r.from, pg);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	if ((e = tbl_events_read(tx, pg, &r)) != ERR_OK ||
	    (e = check_whole(tx, pg, n, &r)) != ERR_OK)
		return e;
	for (i = n; i < page_count(pg); i++) {
		struct entry *entry = page_entry(pg, i);

		entry->stream = s->name;
		/*
		 * If the clock was set back, a later event may have an earlier
		 * time.  So $maxAge may hide any event of the page, not only
		 * the first.
		 */
		if (stream_shows(s, &entry->event))
			*page_entry(pg, i - hidden) = *entry;
		else
			hidden++;
	}
	page_drop_last(pg, hidden);
	return ERR_OK;
}

enum err
stream_end(struct txn *tx, uint64_t *position)
{
	struct counters c = {.position = tx->end};
	enum err e = tx->end == 0 ? tbl_counters_get(tx, &c) : ERR_OK;

	*position = c.position;
	return e;
}

typedef enum err read_rows_f(
    struct txn *, uint64_t, struct all_row *, size_t *);

/* A walk over the events of all streams. */
struct all_walk {
	struct txn *tx;
	struct page *page;
	const struct stream_walk *asked;
	read_rows_f *read_rows;
	uint64_t at;  /* where to go on */
	uint64_t end; /* from this position on, events may not be committed */
	struct all_row *rows;
	bool is_over;
	struct read_ahead ahead;
};

/*
 * Add the events of these rows, which are of one stream, one by one.  If an
 * event has been removed, its row was read just before it was removed as well,
 * and is skipped.
 */
static enum err
add_one_by_one(struct all_walk *w, const struct all_row *rows, size_t n)
{
	struct entry *entry;
	struct event ev;
	struct read_ahead_request wish = {w->tx, w->page, rows->stream_id, &ev};
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < n && (e == ERR_OK || e == ERR_NO_EVENT); i++) {
		ev.number = rows[i].number;
		e = read_ahead_get(&w->ahead, &wish);
		if (e == ERR_OK && (e = page_add(w->page, &entry)) == ERR_OK)
			entry->event = ev;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Count the rows at the beginning whose events are neighbours in one stream. */
static size_t
count_neighbours(const struct all_row *rows, size_t n)
{
	int64_t step = n > 1 ? rows[1].number - rows[0].number : 0;
	size_t i;

	if (step != 1 && step != -1)
		return 1;
	for (i = 1; i < n; i++)
		if (rows[i].stream_id != rows[0].stream_id ||
		    rows[i].number - rows[i - 1].number != step)
			break;
	return i;
}

static enum err
add_neighbours(struct all_walk *w, const struct all_row *rows, size_t n)
{
	struct page *pg = w->page;
	int64_t first = rows[0].number, last = rows[n - 1].number;
	struct events_range range = {.stream_id = rows[0].stream_id,
	    .from = first < last ? first : last,
	    .to = first < last ? last : first};
	size_t begin = page_count(pg);
	enum err e;

	if (n == 1 || (w->ahead.is_on && n <= FEW_NEIGHBOURS))
		return add_one_by_one(w, rows, n);
	if ((e = tbl_events_read(w->tx, pg, &range)) != ERR_OK)
		return e;
	if (page_count(pg) - begin < n) {
		page_drop_last(pg, page_count(pg) - begin);
		return add_one_by_one(w, rows, n);
	}
	if (first > last)
		page_reverse_from(pg, begin);
	return ERR_OK;
}

/*
 * Add the events of rows that count_neighbours() found, with their stream's
 * name.
 */
static enum err
add_rows(struct all_walk *w, const struct all_row *rows, size_t n)
{
	size_t len, i = page_count(w->page);
	char text[STREAM_MAX_META_NAME];
	struct slice name;
	enum err e;

	e = stream_names_get(w->tx, rows[0].stream_id, text, &len);
	if (e == ERR_OK && w->asked->may_see != NULL)
		e = w->asked->may_see(w->tx, w->asked->arg, slice(text, len));
	if (e != ERR_OK)
		return e == ERR_DENIED ? ERR_OK : e;
	e = add_neighbours(w, rows, n);
	if (e != ERR_OK || page_count(w->page) == i)
		return e;
	if ((e = page_copy(w->page, slice(text, len), &name)) != ERR_OK)
		return e;
	for (; i < page_count(w->page); i++)
		page_entry(w->page, i)->stream = name;
	return ERR_OK;
}

static size_t
count_committed(const struct all_walk *w, size_t n)
{
	size_t i = 0;

	while (i < n && w->rows[i].position < w->end)
		i++;
	return i;
}

/* Look at the next n rows, and add their events that may be seen. */
static enum err
walk_rows(struct all_walk *w, size_t n)
{
	size_t i, together, found = n;
	enum err e = w->read_rows(w->tx, w->at, w->rows, &found);

	found = count_committed(w, found);
	w->is_over = found < n;
	for (i = 0; i < found && e == ERR_OK; i += together) {
		together = count_neighbours(&w->rows[i], found - i);
		e = add_rows(w, &w->rows[i], together);
	}
	if (found > 0)
		w->at = w->rows[found - 1].position;
	if (w->read_rows == tbl_all_read)
		w->at++;
	return e;
}

/*
 * The walk goes on until the page has as many events as were asked for, even if
 * some are removed meanwhile.  Whether a page is full decides about its link
 * "previous", and about how long caches may keep it.
 */
enum err
stream_walk(struct txn *tx, const struct stream_walk *asked, struct page *pg)
{
	struct all_walk w = {.tx = tx,
	    .page = pg,
	    .asked = asked,
	    .read_rows = asked->is_back ? tbl_all_read_back : tbl_all_read,
	    .at = asked->from};
	size_t full = page_count(pg) + asked->n;
	enum err e;

	if (asked->n > PAGE_MAX_EVENTS)
		return ERR_TOO_LARGE;
	if ((e = stream_end(tx, &w.end)) != ERR_OK)
		return e;
	if (w.at > w.end)
		w.at = w.end;
	if (!asked->is_back)
		w.ahead = read_ahead_begin(tx, (int64_t)(w.end - w.at));
	w.rows = xmalloc(asked->n * sizeof(*w.rows));
	while (e == ERR_OK && !w.is_over && page_count(pg) < full)
		e = walk_rows(&w, full - page_count(pg));
	free(w.rows);
	return e;
}

enum err
stream_all(struct txn *tx, uint64_t pos, size_t n, struct page *pg)
{
	struct stream_walk w = {.from = pos, .n = n};

	return stream_walk(tx, &w, pg);
}
