#include "config.h"

#include <sys/param.h>

#include "store/access/access.h"
#include "store/access/queries.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/events/filter.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/read/content_filter.h"
#include "store/read/show_hidden.h"
#include "store/read/source.h"
#include "store/read/source_kind.h"

extern const struct source_kind source_all, source_index, source_stream;

/* The first that fits counts; every name is that of a stream. */
static const struct source_kind *const kinds[] = {
    &source_all, &source_index, &source_stream};

static const struct filter everything;

/*
 * Otherwise a page's headers would tell whether its filter had matched a stream
 * that the reader may not read.
 */
static bool
is_never_public(const struct source *s)
{
	return s->filter->shows_hidden || s->filter->query != NULL ||
	       (!s->is_own && filter_is_selective(s->filter));
}

static bool
has_window(const struct filter *f)
{
	return f->since != 0 || f->until != 0;
}

static int64_t
first_in_time(const struct source *s)
{
	return s->in_time.n > 0 ? s->in_time.ranges[0].from
				: s->stream.last + 1;
}

static enum err
open_window(struct txn *tx, struct source *s)
{
	const struct time_window window = {s->filter->since, s->filter->until};
	enum err e = source_time_ranges(tx, s, &window, &s->in_time);

	if (window.since != 0 && !s->is_own &&
	    first_in_time(s) > s->stream.first)
		s->stream.first = first_in_time(s);
	return e;
}

enum err
source_open(struct txn *tx, struct source *s)
{
	enum err found, access;
	size_t i = 0;

	s->was_denied = s->is_deleted = s->by_user_index = false;
	s->offsets_end = 0;
	s->in_time.n = 0;
	if (s->filter == NULL)
		s->filter = &everything;
	s->stream.first = s->stream.oldest = 0;
	found = stream_lookup(tx, s->name, &s->stream);
	found = hidden_events_reveal(tx, s->filter, &s->stream, found);
	if (found != ERR_OK && found != ERR_NO_STREAM && found != ERR_DELETED)
		return found;
	while (!kinds[i]->fits(s, found))
		i++;
	s->kind = kinds[i];
	found = s->kind->open(tx, s, found);
	if (found == ERR_OK && has_window(s->filter))
		found = open_window(tx, s);
	if (is_never_public(s))
		s->stream.is_public = false;
	if (found != ERR_OK && found != ERR_NO_STREAM && found != ERR_DELETED &&
	    found != ERR_BEHIND)
		return found;
	access = query_access_check_filter(tx, s->who, s->filter);
	return access != ERR_OK ? access : found;
}

struct slice
source_wakes(struct slice name)
{
	struct index_name index;

	return index_name_parse(name, &index) ? slice_str("$all") : name;
}

int64_t
source_place(const struct source *s, const struct entry *e)
{
	return s->is_all ? (int64_t)e->event.position : e->event.number;
}

/* A stream_may_read_f, which also records what differs between readers. */
static enum err
may_read_target(struct txn *tx, void *arg, struct stream *target)
{
	struct source *s = arg;
	enum err e = access_read(tx, s->who, target);

	s->stream.is_public = s->stream.is_public && target->is_public;
	s->was_denied = s->was_denied || e == ERR_DENIED;
	return e;
}

/*
 * Read a link's target through a source of its own, which may be an index.  The
 * target is left as the page's last entry.
 */
static enum err
read_target(
    struct txn *tx, struct source *s, struct entry *link, struct page *pg)
{
	const struct filter filter = {.shows_hidden = s->filter->shows_hidden,
	    .hidden_since = s->filter->hidden_since};
	struct source target = {
	    .name = link->target_stream, .who = s->who, .filter = &filter};
	const char *why;
	enum err e;

	if (!name_check(target.name, &why) || slice_is(target.name, "$all"))
		return ERR_NO_STREAM;
	s->stream.is_public = false;
	if ((e = source_open(tx, &target)) != ERR_OK)
		return e;
	if (link->target_number == LINK_NEWEST)
		link->target_number = target.stream.last;
	return source_event(tx, &target, link->target_number, pg);
}

/* Whether stream_resolve() left a link that KurrentDB would try to resolve. */
static bool
is_left_over(const struct source *s, struct entry *entry)
{
	struct index_name index;

	if (entry->link == LINK_BROKEN && s->filter->shows_hidden)
		return true;
	if (!s->follows_any_link)
		return false;
	if (entry->link == LINK_NONE)
		return link_parse_leniently(&entry->event,
		    &entry->target_number, &entry->target_stream);
	return entry->link == LINK_BROKEN &&
	       index_name_parse(entry->target_stream, &index);
}

static enum err
follow_left_over(struct txn *tx, struct source *s, struct page *pg, size_t i)
{
	struct entry link = *page_entry(pg, i);
	enum err e = read_target(tx, s, &link, pg);

	link.link = e == ERR_OK ? LINK_RESOLVED : LINK_BROKEN;
	if (e == ERR_OK) {
		link.target = page_entry(pg, page_count(pg) - 1)->event;
		link.via_stream = link.stream;
		link.via = link.event;
		page_drop_last(pg, 1);
	}
	*page_entry(pg, i) = link;
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_DENIED ||
		       e == ERR_NO_EVENT
		   ? ERR_OK
		   : e;
}

/*
 * A link whose target the reader may not read looks like a link to nothing.  If
 * the whole page were refused, whoever may write links could close it to
 * others.
 */
enum err
source_follow(struct txn *tx, struct source *s, struct page *pg)
{
	enum err e = stream_resolve(tx, pg, may_read_target, s);
	size_t i, n = page_count(pg);

	for (i = 0; i < n && e == ERR_OK; i++)
		if (is_left_over(s, page_entry(pg, i)))
			e = follow_left_over(tx, s, pg, i);
	return e;
}

/* A page of a stream has numbers, shown or not, unless a filter chooses. */
static bool
skips_by_time(const struct source *s)
{
	return has_window(s->filter) &&
	       (!s->is_own || filter_is_selective(s->filter));
}

enum err
source_read(
    struct txn *tx, struct source *s, struct source_walk *w, struct page *pg)
{
	size_t before = page_count(pg);
	enum err e = (skips_by_time(s) ? source_read_in_time : s->kind->read)(
	    tx, s, w, pg);

	if (e == ERR_OK && s->follows_links)
		e = source_follow(tx, s, pg);
	if (e == ERR_OK && s->filter->shows_tags)
		e = content_filter_add_tags(tx, pg, before);
	return e;
}

enum err
source_event(struct txn *tx, struct source *s, int64_t place, struct page *pg)
{
	struct source_walk w = {.from = place, .n = 1};
	size_t before = page_count(pg);
	enum err e;

	if (place < s->stream.first || place > s->stream.last)
		return ERR_NO_EVENT;
	if ((e = source_read(tx, s, &w, pg)) != ERR_OK)
		return e;
	if (page_count(pg) > before &&
	    source_place(s, page_entry(pg, before)) == place)
		return ERR_OK;
	page_drop_last(pg, page_count(pg) - before);
	return ERR_NO_EVENT;
}

enum err
source_newest(struct txn *tx, struct source *s, struct page *pg)
{
	struct source_walk w = {.from = s->stream.last,
	    .n = 1,
	    .is_back = true,
	    .max_hidden = SOURCE_MAX_HIDDEN};
	enum err e = source_read(tx, s, &w, pg);

	return e == ERR_OK && page_count(pg) == 0 ? ERR_NO_EVENT : e;
}

enum err
source_begin(
    struct txn *tx, const struct source *source, int64_t from, int64_t *place)
{
	const struct stream *s = &source->stream;
	struct age_search search = {
	    .range = {s->id, MAX(from, s->first), s->last},
	    .oldest = s->oldest};
	enum err e = ERR_OK;

	if (source->is_own && s->oldest != 0 &&
	    s->oldest == source->filter->since)
		search.range.from = MAX(from, first_in_time(source));
	else if (source->is_own && s->oldest != INT64_MIN)
		e = time_runs_skip_expired(tx, &search);
	*place = source->is_own ? MIN(search.range.from, s->last + 1)
				: search.range.from;
	return e;
}
