#include "config.h"

#include "store/bdb/tbl_all.h"
#include "store/bdb/tbl_streams.h"
#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/events/secondary_index.h"
#include "store/streams/access.h"
#include "store/streams/index_links.h"
#include "store/streams/index_merge.h"
#include "store/streams/link.h"
#include "store/streams/source_kind.h"
#include "store/streams/view.h"

#define ROWS 64 /* at a time */

/* A walk that looks at each event. */
struct walk {
	const struct source *source;
	struct view view;
	struct index_merge indexes; /* none: all rows are looked at */
	struct index_links *links;  /* NULL: the filter names none */
	bool with_system;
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

/*
 * Everybody may read it through a filter that chooses, unless its own $acl says
 * otherwise.
 */
static enum err
open_all(struct txn *tx, struct source *s, enum err found)
{
	struct stream *st = &s->stream;
	uint64_t begin;
	enum err e;

	s->is_all = true;
	s->is_own = false;
	if (found == ERR_DELETED)
		return found;
	if ((e = stream_end(tx, &s->end)) != ERR_OK ||
	    (e = source_since(tx, s->filter->since, &begin)) != ERR_OK)
		return e;
	s->beyond = (int64_t)s->end;
	st->first = (int64_t)begin;
	st->last = (int64_t)s->end - 1;
	if (s->filter->with_system)
		return open_for_expression(tx, s);
	s->scope = names_tombstones(s->filter) ? VIEW_TOMBSTONES : VIEW_STREAMS;
	if (s->is_live && s->filter->keeps_links)
		s->scope = VIEW_HIDDEN;
	if (filter_chooses(s->filter))
		return access_read_chosen(tx, s->who, st);
	return access_read(tx, s->who, st);
}

/* False: not every one of these is the name of an index. */
static bool
choose_types(struct index_merge *m, const struct filter_list *types)
{
	struct slice rest = filter_list_text(types);
	struct index_name index = {.kind = INDEX_TYPE};
	struct filter_name name;

	for (m->n = 0; filter_next(&rest, &name); m->n++) {
		if (name.is_prefix || m->n == INDEX_MERGE_MOST)
			return false;
		index.of = name.text;
		index_key_make(&m->keys[m->n], &index);
	}
	return m->n > 0;
}

/* The same for streams that are all of some category. */
static bool
choose_categories(struct index_merge *m, const struct filter_list *streams)
{
	struct slice rest = filter_list_text(streams);
	struct index_name index = {.kind = INDEX_CATEGORY};
	struct filter_name name;
	const char *dash;

	for (m->n = 0; filter_next(&rest, &name); m->n++) {
		dash = memchr(name.text.p, '-', name.text.n);
		if (dash == NULL || dash == name.text.p ||
		    m->n == INDEX_MERGE_MOST)
			return false;
		index.of = slice(name.text.p, (size_t)(dash - name.text.p));
		index_key_make(&m->keys[m->n], &index);
	}
	return m->n > 0;
}

/* No category has the stream that is named like it, so that must not exist. */
static enum err
choose_for_secondary(struct walk *w, const struct index_name *index)
{
	struct stream_record unused;
	enum err e = index->kind == INDEX_CATEGORY
			 ? tbl_streams_get(w->view.tx, index->of, &unused)
			 : ERR_NO_STREAM;

	index_key_make(&w->indexes.keys[0], index);
	w->indexes.n = e == ERR_NO_STREAM;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/*
 * Indexes are of no use if they do not reach to the end, or if the reader wants
 * what they lack: system streams, tombstones and links.
 */
static enum err
choose_indexes(struct walk *w)
{
	const struct filter *filter = w->source->filter;
	struct index_reach reach;
	struct index_name index;
	enum err e = source_reach(w->view.tx, &reach);

	if (e != ERR_OK || reach.position < reach.end)
		return e;
	if (secondary_index_source(filter_secondary_index(filter), &index))
		return choose_for_secondary(w, &index);
	if (w->with_system ||
	    !(choose_types(&w->indexes, &filter->types) ||
		choose_categories(&w->indexes, &filter->streams)))
		w->indexes.n = 0;
	return e;
}

/* The next rows of the walk, which goes on at this place. */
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
	enum err e = view_source(&w->view, row->stream_id, &s);

	if (e != ERR_OK)
		return e;
	if (s->is_shown && !w->with_system && name_is_system(s->name))
		s->is_shown = false;
	f->stream = s->name;
	e = view_event(&w->view, s, row->number, &f->event);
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

static bool
is_within(const struct source *s, uint64_t position)
{
	return (int64_t)position >= s->stream.first &&
	       (int64_t)position <= s->stream.last;
}

/* Where a walk goes on that has come to its end. */
static int64_t
behind_all(const struct source *s, const struct source_walk *a)
{
	return a->is_back ? s->stream.first - 1 : s->stream.last + 1;
}

static enum err
walk_rows(struct walk *w, struct source_walk *a, size_t most)
{
	const struct source *s = w->source;
	size_t i, n;
	enum err e = read_rows(w, a, &n);

	for (i = 0; i < n && e == ERR_OK && is_within(s, w->rows[i].position) &&
		    page_count(w->view.page) < most &&
		    w->view.passed <= a->most_hidden;
	     i++)
		if ((e = show_row(w, &w->rows[i])) == ERR_OK)
			a->next = (int64_t)w->rows[i].position +
				  (a->is_back ? -1 : 1);
	if (e == ERR_OK &&
	    (i < n ? !is_within(s, w->rows[i].position) : n < ROWS))
		a->next = behind_all(s, a);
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
	    .with_system = filter_takes_system(s->filter)};
	size_t most = page_count(pg) + a->n;
	int64_t begin = a->next;
	enum err e = choose_indexes(&w);

	if (e == ERR_OK)
		e = index_links_new(tx, s, &w.links);
	while (e == ERR_OK && source_walk_is_within(s, a) &&
	       page_count(pg) < most && w.view.passed <= a->most_hidden)
		e = walk_rows(&w, a, most);
	index_links_free(&w.links);
	/* The names of streams that were passed over may fill the page. */
	if (e == ERR_TOO_LARGE && s->filter->with_system && a->next != begin)
		e = ERR_OK;
	a->is_whole = w.view.passed == 0;
	if (w.view.not_for_all)
		s->stream.is_public = false;
	return e;
}

/*
 * A stream_may_see_f.  The events of an account are shown only to those who may
 * read its stream, so a page that meets one is not the same for every reader.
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
	e = (filter_chooses(s->filter) || s->is_ordinary
		 ? read_chosen
		 : read_everything)(tx, s, a, pg);
	a->is_full = page_count(pg) - before == a->n;
	if (a->is_back)
		page_reverse_from(pg, before);
	return e;
}

const struct source_kind source_all = {is_all, open_all, read_all};
