#include "config.h"

#include <sys/param.h>

#include "store/access/access.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/streams.h"
#include "store/events/filter.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/events/query.h"
#include "store/events/secondary_index.h"
#include "store/index/entry.h"
#include "store/index/merge.h"
#include "store/index/query_scan.h"
#include "store/index/settings.h"
#include "store/index/user/lookup.h"
#include "store/read/index_links.h"
#include "store/read/source_kind.h"
#include "store/read/view.h"

#define ROWS 64 /* at a time */

/* A walk that scans each event. */
struct walk {
	const struct source *source;
	struct view view;
	struct index_merge indexes;  /* none: all rows are scanned */
	struct index_links *links;   /* NULL: the filter names none */
	struct query_scan *scan;     /* of a query, or else NULL */
	struct index_lookup *lookup; /* likewise, in a user-defined index */
	bool with_system;
	bool with_supplement; /* among the indexes */
	struct all_row rows[ROWS];
};

struct found {
	struct slice stream;
	struct event event;
};

static bool
is_all(struct source *s, enum err found)
{
	(void)found;
	return slice_is(s->name, "$all");
}

static bool
names_tombstones(const struct filter *filter)
{
	struct slice rest = filter_list_text(&filter->types);
	struct filter_name name;

	while (filter_next(&rest, &name))
		if (slice_is(name.text, "$streamDeleted"))
			return true;
	return false;
}

/*
 * An expression selects from all that $all has, for those who may read $all.
 * For the others it selects from the streams that they may read.
 */
static enum err
open_for_expression(struct txn *tx, struct source *s)
{
	enum err e = access_read(tx, s->who, &s->stream);

	s->scope = VIEW_ALL;
	if (e != ERR_DENIED)
		return e;
	s->scope = s->is_live ? VIEW_HIDDEN : VIEW_TOMBSTONES;
	e = access_read_chosen(tx, s->who, &s->stream);
	s->stream.is_public = false;
	return e;
}

/* Readers of a move's source may hold any position up to the floor. */
static enum err
find_end(struct txn *tx, struct source *s)
{
	struct counters counters;
	struct move move;
	enum err e = stream_end(tx, &s->end);

	s->beyond = (int64_t)s->end;
	if (e != ERR_OK || (e = tbl_move_get(tx, &move)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	s->offsets_end = move.has_offsets ? move.end : 0;
	e = tbl_counters_get(tx, &counters);
	/* The append that passed the floor may not be acknowledged yet. */
	s->beyond = (int64_t)MAX(counters.floor, counters.position);
	return e;
}

/* ERR_BEHIND: an index that the query names is not complete. */
static enum err
require_indexes(struct txn *tx, const struct query *q)
{
	struct index_name name = {.kind = INDEX_TYPE};
	const struct query_item *item;
	size_t i;
	enum err e = index_settings_require(tx, &name);

	name.kind = INDEX_TAG;
	for (item = q->items; item < q->items + q->n; item++)
		for (i = 0; i < item->ntags && e == ERR_OK; i++) {
			name.of = item->tags[i];
			e = index_settings_require(tx, &name);
		}
	return e;
}

/*
 * Everybody may read it through a filter that chooses, unless its own $acl says
 * otherwise.
 */
static enum err
open_log(struct txn *tx, struct source *s, enum err found)
{
	struct stream *st = &s->stream;
	enum err e;

	s->is_all = true;
	s->is_own = false;
	if (found == ERR_DELETED)
		return found;
	if ((e = find_end(tx, s)) != ERR_OK)
		return e;
	st->first = 0;
	st->last = (int64_t)s->end - 1;
	if (s->has_range && s->range.from > st->first)
		st->first = s->range.from;
	if (s->has_range && s->range.to < st->last)
		st->last = s->range.to;
	if (s->filter->with_system)
		return open_for_expression(tx, s);
	s->scope = names_tombstones(s->filter) ? VIEW_TOMBSTONES : VIEW_STREAMS;
	if (s->is_live && s->filter->keeps_links)
		s->scope = VIEW_HIDDEN;
	if (!filter_is_selective(s->filter))
		return access_read(tx, s->who, st);
	e = access_read_chosen(tx, s->who, st);
	return e == ERR_OK && s->filter->query != NULL
		   ? require_indexes(tx, s->filter->query)
		   : e;
}

/* The feed ends where the index does.  A group waits for a missing index. */
static enum err
open_user_index(struct txn *tx, struct source *s)
{
	struct index_lookup lookup;
	enum err e =
	    index_lookup_open(&lookup, tx, filter_user_index(s->filter));

	s->stream.last =
	    MIN(s->stream.last, e == ERR_OK ? (int64_t)lookup.end - 1 : -1);
	if (e == ERR_OK && lookup.index->is_restricted)
		e = access_read(tx, s->who, &s->stream);
	index_lookup_close(&lookup);
	return s->is_shared && (e == ERR_NO_INDEX || e == ERR_INDEX_VALUE)
		   ? ERR_OK
		   : e;
}

static enum err
open_all(struct txn *tx, struct source *s, enum err found)
{
	const enum err e = open_log(tx, s, found);

	s->by_user_index = filter_user_index(s->filter).n > 0;
	return e == ERR_OK && s->by_user_index ? open_user_index(tx, s) : e;
}

static void
add_index(struct walk *w, enum index_kind kind, struct slice of)
{
	struct index_merge *m = &w->indexes;
	struct index_name index = {.kind = kind, .of = of};

	index_key_make(&m->keys[m->n++], &index);
	if (w->with_supplement)
		index_entry_supplement_key(&m->keys[m->n++], of);
}

/* False: not every one of these is the name of an index. */
static bool
choose_types(struct walk *w, const struct filter_list *types)
{
	struct slice rest = filter_list_text(types);
	struct filter_name name;
	size_t n;

	for (n = w->indexes.n = 0; filter_next(&rest, &name); n++) {
		if (name.is_prefix || n == INDEX_MERGE_NAMES)
			return false;
		add_index(w, INDEX_TYPE, name.text);
	}
	return n > 0;
}

/* The same for streams that are all of some category. */
static bool
choose_categories(struct walk *w, const struct filter_list *streams)
{
	struct slice rest = filter_list_text(streams), category;
	struct filter_name name;
	size_t n;

	for (n = w->indexes.n = 0; filter_next(&rest, &name); n++) {
		category = name_category(name.text);
		if (category.n == 0 || n == INDEX_MERGE_NAMES)
			return false;
		add_index(w, INDEX_CATEGORY, category);
	}
	return n > 0;
}

static bool
choose_by_names(struct walk *w)
{
	const struct filter *filter = w->source->filter;

	if (choose_types(w, &filter->types) ||
	    choose_categories(w, &filter->streams))
		return true;
	w->indexes.n = 0;
	return false;
}

/*
 * An expression also accepts system streams, tombstones and links, so it needs
 * the supplement (store/index/entry.h).
 */
static enum err
choose_for_expression(struct walk *w)
{
	struct index_merge *m = &w->indexes;
	uint64_t mark;
	enum err e = index_settings_supplement_end(w->view.tx, &mark);

	if (e != ERR_OK || mark < w->source->end)
		return e == ERR_UNAVAILABLE ? ERR_OK : e;
	w->with_supplement = true;
	if (choose_by_names(w))
		index_entry_supplement_key(&m->keys[m->n++], slice("", 0));
	w->with_supplement = m->n > 0;
	return ERR_OK;
}

/* No category has the stream that is named like it, so that must not exist. */
static enum err
choose_for_secondary(struct walk *w, struct index_name *index)
{
	struct stream_record unused;
	enum err e = ERR_OK;

	if (index->kind == INDEX_TAG)
		e = index_settings_require(w->view.tx, index);
	else if (index->kind == INDEX_CATEGORY &&
		 (e = tbl_streams_get(w->view.tx, index->of, &unused)) ==
		     ERR_OK)
		return ERR_OK;
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e == ERR_BEHIND ? ERR_OK : e;
	index_key_make(&w->indexes.keys[w->indexes.n++], index);
	return ERR_OK;
}

/*
 * Indexes are of no use if they do not reach to the end, or if the filter names
 * something that begins with $.
 */
static enum err
choose_indexes(struct walk *w)
{
	const struct filter *filter = w->source->filter;
	struct indexed_position indexed;
	struct index_name index;
	enum err e = source_indexed(w->view.tx, &indexed);

	if (e != ERR_OK || indexed.position < indexed.end)
		return e;
	if (secondary_index_source(filter_secondary_index(filter), &index))
		return choose_for_secondary(w, &index);
	if (filter_names_system(filter))
		return ERR_OK;
	if (filter->with_system)
		return choose_for_expression(w);
	choose_by_names(w);
	return ERR_OK;
}

/* Where the source of a move left events out of its indexes, filters scan. */
static enum err
avoid_unindexed(struct walk *w, const struct source_walk *a)
{
	struct move move;
	enum err e = tbl_move_get(w->view.tx, &move);

	if ((a->is_back ? 0 : (uint64_t)a->next) < move.unindexed_end) {
		w->indexes.n = 0;
		w->with_supplement = false;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* The next rows of the walk, which continues at this place. */
static enum err
read_rows(struct walk *w, const struct source_walk *a, size_t *n)
{
	struct index_merge_rows r = {
	    .at = (uint64_t)(a->is_back ? a->next + 1 : a->next),
	    .is_back = a->is_back,
	    .rows = w->rows,
	    .n = ROWS};
	enum err e;

	if (w->indexes.n > 0)
		e = index_merge_read(w->view.tx, &w->indexes, &r);
	else
		e = (a->is_back ? tbl_all_read_back : tbl_all_read)(
		    w->view.tx, r.at, r.rows, &r.n);
	*n = r.n;
	return e;
}

/* ERR_NO_EVENT: it is not shown, and counts as passed over. */
static enum err
find_event(struct walk *w, const struct all_row *row, struct found *f)
{
	struct view_source *s;
	enum err e = view_source(&w->view, row, &s);

	if (e != ERR_OK)
		return e;
	if (s->is_shown && !w->with_system && name_is_system(s->name))
		s->is_shown = false;
	f->stream = s->name;
	e = view_event(&w->view, s, row, &f->event);
	if (e != ERR_OK ||
	    (f->event.position == row->position &&
		(w->with_system || !slice_is(f->event.type, LINK_TYPE))))
		return e;
	w->view.passed++;
	return ERR_NO_EVENT;
}

static enum err
show_row(struct walk *w, const struct all_row *row)
{
	struct found f;
	struct entry *entry;
	enum err e = find_event(w, row, &f);

	if (e == ERR_NO_EVENT && w->links != NULL) {
		w->view.not_for_all = true;
		e = index_links_add(w->links, row, w->view.page);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if ((e = page_add(w->view.page, &entry)) != ERR_OK)
		return e;
	entry->stream = f.stream;
	entry->event = f.event;
	return ERR_OK;
}

/*
 * The entry of a link or a notice does not name the event at its position, so
 * $all is asked.  A position that was scavenged counts as passed over.
 */
static enum err
show_position(struct walk *w, uint64_t position)
{
	struct all_row row;
	enum err e = tbl_all_get(w->view.tx, position, &row);

	if (e != ERR_NO_EVENT)
		return e == ERR_OK ? show_row(w, &row) : e;
	w->view.passed++;
	return ERR_OK;
}

static bool
is_within(const struct source *s, uint64_t position)
{
	return (int64_t)position >= s->stream.first &&
	       (int64_t)position <= s->stream.last;
}

/* Where a walk continues that has come to its end. */
static int64_t
behind_all(const struct source *s, const struct source_walk *a)
{
	return a->is_back ? s->stream.first - 1 : s->stream.last + 1;
}

static enum err
walk_rows(struct walk *w, struct source_walk *a, size_t max)
{
	const struct source *s = w->source;
	size_t i, n;
	enum err e = read_rows(w, a, &n);
	/* Damage fails only the walk that gets there. */
	const bool is_cut =
	    (e == ERR_CORRUPT || e == ERR_IO) && w->indexes.n == 0 && n > 0;

	if (is_cut)
		e = ERR_OK;
	for (i = 0;
	     i < n && e == ERR_OK && is_within(s, w->rows[i].position) &&
	     page_count(w->view.page) < max && w->view.passed <= a->max_hidden;
	     i++) {
		e = w->with_supplement ? show_position(w, w->rows[i].position)
				       : show_row(w, &w->rows[i]);
		if (e == ERR_OK)
			a->next = (int64_t)w->rows[i].position +
				  (a->is_back ? -1 : 1);
	}
	/* The end of a full page must not tell whether closed events follow. */
	if (w->indexes.n > 0 && s->scope != VIEW_ALL &&
	    page_count(w->view.page) == max)
		return e;
	if (e == ERR_OK &&
	    (i < n ? !is_within(s, w->rows[i].position) : n < ROWS && !is_cut))
		a->next = behind_all(s, a);
	return e;
}

static enum err
walk_filter(struct walk *w, struct source_walk *a, size_t max)
{
	enum err e = choose_indexes(w);

	if (e == ERR_OK && w->indexes.n > 0)
		e = avoid_unindexed(w, a);
	if (e == ERR_OK)
		e = index_links_new(w->view.tx, w->source, &w->links);
	while (e == ERR_OK && source_walk_is_within(w->source, a) &&
	       page_count(w->view.page) < max &&
	       w->view.passed <= a->max_hidden)
		e = walk_rows(w, a, max);
	index_links_free(&w->links);
	return e;
}

static enum err
walk_candidates(struct walk *w, struct source_walk *a, size_t max)
{
	struct all_row row;
	enum err e;

	do {
		e = w->lookup != NULL ? index_lookup_next(w->lookup, &row,
					    &w->view.passed, a->max_hidden)
				      : query_scan_next(w->scan, &row,
					    &w->view.passed, a->max_hidden);
		if (e == ERR_NO_EVENT) {
			a->next = behind_all(w->source, a);
			return ERR_OK;
		}
		if (e == ERR_TOO_COMPLEX ||
		    (e == ERR_NO_INDEX && w->source->is_shared)) {
			a->next = (int64_t)row.position;
			return ERR_OK;
		}
		if (e != ERR_OK || (e = show_row(w, &row)) != ERR_OK)
			return e;
		a->next = (int64_t)row.position + (a->is_back ? -1 : 1);
	} while (
	    page_count(w->view.page) < max && w->view.passed <= a->max_hidden);
	return ERR_OK;
}

static enum err
walk_user_index(struct walk *w, struct source_walk *a,
    const struct query_range *range, size_t max)
{
	struct index_lookup lookup;
	enum err e = index_lookup_open(
	    &lookup, w->view.tx, filter_user_index(w->source->filter));

	if (e == ERR_OK) {
		index_lookup_begin(w->lookup = &lookup, range);
		e = walk_candidates(w, a, max);
	}
	w->lookup = NULL;
	if (w->view.passed <= a->max_hidden)
		w->view.passed = 0; /* it counts matches in closed streams */
	index_lookup_close(&lookup);
	return e;
}

static enum err
walk_query(struct walk *w, struct source_walk *a, size_t max)
{
	const struct source *s = w->source;
	struct query_range range = {.query = s->filter->query,
	    .first = a->is_back ? s->stream.first : a->next,
	    .last = a->is_back ? a->next : s->stream.last,
	    .is_back = a->is_back};
	enum err e;

	if (!source_walk_is_within(s, a) || a->n == 0)
		return ERR_OK;
	if (s->by_user_index)
		return walk_user_index(w, a, &range, max);
	if ((e = defaults_get_tag_rules(w->view.tx, &range.rules)) == ERR_OK &&
	    (e = query_scan_new(&w->scan, w->view.tx, &range)) == ERR_OK)
		e = walk_candidates(w, a, max);
	query_scan_free(&w->scan);
	return e;
}

static enum err
read_chosen(
    struct txn *tx, struct source *s, struct source_walk *a, struct page *pg)
{
	struct walk w = {.source = s,
	    .view = {.tx = tx,
		.who = s->who,
		.filter = s->filter,
		.scope = s->scope,
		.page = pg},
	    .with_system =
		s->filter->with_system || filter_names_system(s->filter)};
	size_t max = page_count(pg) + a->n;
	int64_t begin = a->next;
	enum err e = (s->filter->query != NULL || s->by_user_index
			  ? walk_query
			  : walk_filter)(&w, a, max);

	/* The names of streams that were passed over may fill the page. */
	if (e == ERR_TOO_LARGE && s->filter->with_system && a->next != begin)
		e = ERR_OK;
	a->passed = w.view.passed;
	a->is_whole = w.view.passed == 0;
	if (w.view.not_for_all)
		s->stream.is_public = false;
	return e;
}

/*
 * A stream_may_see_f.  Some events are shown only to those who may read their
 * stream, so a page that meets one is not the same for every reader.
 */
static enum err
may_see(struct txn *tx, void *arg, struct slice name)
{
	struct source *s = arg;
	struct stream st;
	enum err e;

	if (!view_needs_right(name))
		return ERR_OK;
	s->stream.is_public = false;
	e = access_lookup(tx, s->who, name, &st);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

static enum err
read_everything(
    struct txn *tx, struct source *s, struct source_walk *a, struct page *pg)
{
	struct stream_walk w = {
	    .from = (uint64_t)(a->is_back ? a->next + 1 : a->next),
	    .n = a->n,
	    .is_back = a->is_back,
	    .may_see = may_see,
	    .arg = s};
	size_t n, before = page_count(pg);
	enum err e;

	a->is_whole = true;
	if (!source_walk_is_within(s, a))
		return ERR_OK;
	e = stream_walk(tx, &w, pg);
	while ((n = page_count(pg)) > before &&
	       !is_within(s, page_entry(pg, n - 1)->event.position))
		page_drop_last(pg, 1);
	if (n - before < a->n)
		a->next = behind_all(s, a);
	else
		a->next = (int64_t)page_entry(pg, n - 1)->event.position +
			  (a->is_back ? -1 : 1);
	return e;
}

static enum err
read_all(
    struct txn *tx, struct source *s, struct source_walk *a, struct page *pg)
{
	size_t before = page_count(pg);
	enum err e;

	source_walk_begin(s, a);
	e = (filter_is_selective(s->filter) || s->is_ordinary
		 ? read_chosen
		 : read_everything)(tx, s, a, pg);
	a->is_full = page_count(pg) - before == a->n;
	if (a->is_back)
		page_reverse_from(pg, before);
	return e;
}

static enum err
find_place_in_all(
    struct txn *tx, const struct source *s, uint64_t position, int64_t *place)
{
	(void)tx;
	(void)s;
	*place = (int64_t)position;
	return ERR_OK;
}

const struct source_kind source_all = {
    is_all, open_all, read_all, find_place_in_all};
