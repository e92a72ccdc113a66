#include "config.h"

#include <string.h>

#include "store/access/access.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/read/content_filter.h"
#include "store/read/show_hidden.h"
#include "store/read/source.h"
#include "store/read/view.h"

static void
show_from(struct view_source *s, int64_t first)
{
	s->is_shown = true;
	s->first = first;
	s->last = EVENT_NUMBER_TOMB;
	s->oldest = INT64_MIN;
}

/* Find which events of a stream the reader's rights and scope cover. */
static enum err
find_limits(struct view *v, struct view_source *s)
{
	struct stream found;
	enum err e;

	found.first = found.oldest = 0;
	e = v->scope >= VIEW_HIDDEN || v->filter->shows_hidden
		? access_lookup_stored(v->tx, v->who, s->name, &found)
		: access_lookup(v->tx, v->who, s->name, &found);
	e = hidden_events_reveal(v->tx, v->filter, &found, e);
	if (!found.is_public)
		v->not_for_all = true;
	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e == ERR_DENIED ? ERR_OK : e;
	s->is_shown = e == ERR_OK;
	s->first = found.first;
	s->last = found.last;
	s->oldest = found.oldest;
	if (v->scope >= VIEW_HIDDEN)
		show_from(s, 0);
	else if (v->scope == VIEW_TOMBSTONES && e == ERR_DELETED)
		show_from(s, EVENT_NUMBER_TOMB);
	return ERR_OK;
}

/*
 * Whether the filter accepts a stream.  A pattern can be made slow for certain
 * names only, so it neither fails nor ends a page for one that the reader may
 * not know: once it has been slow, the right is checked first.
 */
static enum err
match_stream(struct view *v, struct slice name)
{
	struct stream unused;
	size_t cost = 0;
	bool was_slow = v->has_slow_pattern;
	enum err access, e = ERR_OK;

	if (!was_slow) {
		e = filter_accepts_stream(v->filter, name, &cost);
		if (cost == 0 && e != ERR_TOO_COMPLEX)
			return e;
		v->has_slow_pattern = true;
	}
	if (v->scope != VIEW_ALL || view_needs_right(name)) {
		access = access_lookup(v->tx, v->who, name, &unused);
		if (access != ERR_OK && access != ERR_NO_STREAM &&
		    access != ERR_DELETED)
			return access == ERR_DENIED ? ERR_NO_EVENT : access;
	}
	if (was_slow)
		e = filter_accepts_stream(v->filter, name, &cost);
	v->passed += cost;
	return e;
}

/*
 * An event has its stream's name, which saves a lookup.  But if events are
 * being passed over, this one may not have to be read at all.  Nor may damage
 * to it, or the bucket, fail a reader who is not shown it.
 */
static enum err
find_name(struct view *v, const struct all_row *row, char *name, size_t *n)
{
	struct block_record r;
	enum err e = v->passed > 0 || v->tx->kind != TXN_READ
			 ? ERR_NO_EVENT
			 : event_log_get_local(v->tx, row->position, &r);

	if (e == ERR_OK && r.stream_id == row->stream_id &&
	    r.stream.n <= STREAM_MAX_META_NAME) {
		memcpy(name, r.stream.p, *n = r.stream.n);
		return ERR_OK;
	}
	return e == ERR_OK || e == ERR_NO_EVENT || e == ERR_CORRUPT
		   ? tbl_streams_name(v->tx, row->stream_id, name, n)
		   : e;
}

static enum err
load_source(struct view *v, const struct all_row *row, struct view_source *s)
{
	char raw[STREAM_MAX_META_NAME];
	size_t n;
	enum err e = find_name(v, row, raw, &n);

	s->is_shown = false;
	if (e != ERR_OK)
		return e;
	e = match_stream(v, slice(raw, n));
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if ((e = page_copy(v->page, slice(raw, n), &s->name)) != ERR_OK)
		return e;
	if (v->scope != VIEW_ALL || view_needs_right(s->name))
		return find_limits(v, s);
	v->not_for_all = true;
	show_from(s, 0);
	return ERR_OK;
}

bool
view_needs_right(struct slice name)
{
	return name_is_account(name_is_meta(name) ? name_base(name) : name) ||
	       slice_is(name, NAME_OF_AUDIT_LOG) || name_is_of_connector(name);
}

enum err
view_source(struct view *v, const struct all_row *row, struct view_source **sp)
{
	struct view_source *s = &v->sources[row->stream_id % VIEW_SOURCES];
	enum err e = ERR_OK;

	if (s->id != row->stream_id) {
		s->id = row->stream_id;
		e = load_source(v, row, s);
	}
	*sp = s;
	return e;
}

static enum err
check_event(struct view *v, const struct view_source *s, const struct event *ev)
{
	enum err e = ev->created < s->oldest
			 ? ERR_NO_EVENT
			 : filter_accepts_event(v->filter, ev, &v->passed);

	return e == ERR_OK
		   ? content_filter_matches(v->tx, v->filter, s->name, ev)
		   : e;
}

enum err
view_event(struct view *v, const struct view_source *s,
    const struct all_row *row, struct event *ev)
{
	size_t size;
	enum err e = ERR_NO_EVENT;

	ev->number = row->number;
	if (s->is_shown && row->number >= s->first && row->number <= s->last)
		e = tbl_events_get_at(v->tx, v->page, row, ev);
	if (e == ERR_OK && (e = check_event(v, s, ev)) == ERR_NO_EVENT) {
		size = event_record_size(ev);
		page_trim(v->page, size);
		v->passed += size / SOURCE_LARGE;
	}
	v->passed += e == ERR_NO_EVENT;
	return e;
}
