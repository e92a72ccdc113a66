#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "migrate/history/continuity.h"
#include "migrate/history/history.h"
#include "migrate/history/removals.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/streams.h"

/* A member behind a load balancer may lag, and gets this long to catch up. */
#define LAG_MS       3000
#define LAG_PAUSE_MS 200

/* An anchor may be a large event: an idle source spends little time on it. */
#define REST_FACTOR 20

#define LOOK_BACK 256 /* events */

#define NO_POSITION "it does not know the position that the copy has reached"

enum finding {
	ANCHOR_HOLDS,
	ANCHOR_REPLACED,
	ANCHOR_GONE,  /* it is in doubt */
	ANCHOR_BEYOND /* likewise, and no later event exists */
};

struct check {
	struct migration *migration;
	struct lookup lookup;
	const struct anchor *anchor;
	const char *cursor;
	enum finding finding;
	char change[LOG_QUOTE_SIZE + 100]; /* how it has changed; "": not */
};

static enum err
refuse(struct migration *m, const char *change)
{
	return history_refuse(m,
	    "the source's history has changed since it was copied: %s.  It was "
	    "restored or rolled back, or is another server.  This store may "
	    "have events that the source has lost, so keep it, and move into "
	    "an empty one",
	    change);
}

enum err
continuity_explain(struct migration *m, enum err e)
{
	return e == ERR_PAST_END ? refuse(m, NO_POSITION) : e;
}

static void
note_change(
    struct check *c, struct slice stream, int64_t number, const char *how)
{
	char quoted[LOG_QUOTE_SIZE];

	if (number == EVENT_NUMBER_TOMB)
		snprintf(c->change, sizeof(c->change), "the tombstone of %s %s",
		    log_quote(quoted, stream), how);
	else
		snprintf(c->change, sizeof(c->change),
		    "event %" PRId64 " of %s %s", number,
		    log_quote(quoted, stream), how);
}

static enum err
find_anchor(struct check *c)
{
	const struct anchor *a = c->anchor;
	const struct migrate_event *ev;
	struct event_page page;
	enum err e;

	c->finding = ANCHOR_GONE;
	if (!a->exists)
		return ERR_OK;
	e = a->is_end ? lookup_before(&c->lookup, a->at.commit, 1, &page)
		      : lookup_at(&c->lookup, a->at, &page);
	if ((ev = page.events) == NULL || page.n == 0)
		c->finding = ANCHOR_BEYOND;
	else if (guid_cmp(&ev->line.event.id, &a->id) == 0)
		c->finding = ANCHOR_HOLDS;
	else if (!a->is_end && ev->at.commit == a->at.commit)
		c->finding = ANCHOR_REPLACED;
	event_page_fini(&page);
	return e;
}

/* No reader there gets any of its stream. */
static enum err
require_hidden(struct check *c, struct slice stream, int64_t number)
{
	struct source_limits limits = {.metadata = EVENT_NUMBER_NONE};
	const enum err e =
	    name_is_meta(stream)
		? ERR_OK
		: history_find_limits(c->migration, stream, &limits);

	if (e == ERR_OK && limits.settings.truncate_before <= number &&
	    limits.settings.max_age == 0)
		note_change(c, stream, number, "is gone");
	return e;
}

/* If it is the anchor, and readers still get it, it has another position. */
static enum err
require_same(struct check *c, struct slice stream, int64_t number)
{
	const struct anchor *a = c->anchor;
	struct stream_lookup q = {.stream = stream, .from = number, .count = 1};
	struct event_page page;
	const enum err e = lookup_stream(&c->lookup, &q, &page);
	const struct event *ev = page.n > 0 ? &page.events[0].line.event : NULL;

	if (ev != NULL && ev->number == number) {
		if (guid_cmp(&ev->id, &a->copied.id) != 0)
			note_change(c, stream, number, "is another one");
		else if (!a->is_end && guid_cmp(&ev->id, &a->id) == 0)
			note_change(c, stream, number, "has another position");
	}
	event_page_fini(&page);
	return e;
}

/* The source has the newest copied event, or may have scavenged it. */
static enum err
account_for_copied(struct check *c)
{
	const struct slice stream = slice_str(c->anchor->copied.stream);
	const int64_t number = c->anchor->copied.number;
	struct event_page page;
	enum err e;

	if (stream.n == 0)
		return ERR_OK;
	if ((e = lookup_newest(&c->lookup, stream, &page)) != ERR_OK)
		return e == ERR_DELETED ? ERR_OK : e;
	if (page.n == 0)
		e = require_hidden(c, stream, number);
	else if (page.events[0].line.event.number < number)
		note_change(c, stream, number, "is gone");
	else
		e = require_same(c, stream, number);
	event_page_fini(&page);
	return e;
}

struct search {
	const struct event_line *line;
	bool is_here; /* or it has been scavenged here */
};

/* A txn_body_f. */
static enum err
find_here(struct txn *tx, void *arg)
{
	struct search *s = arg;
	struct event ev = {.number = s->line->event.number};
	struct stream_record r;
	struct page *pg;
	enum err e = tbl_streams_get(tx, s->line->stream, &r);

	s->is_here = e == ERR_OK && r.is_deleted;
	if (e != ERR_OK || r.is_deleted || ev.number > r.last)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	pg = page_new();
	e = tbl_events_get(tx, pg, r.id, &ev);
	s->is_here = e != ERR_OK || guid_cmp(&ev.id, &s->line->event.id) == 0;
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static const struct event_line *
newest_selected(const struct selection *selection, struct event_page *page)
{
	const struct event_line *l;
	const char *why;
	size_t i;

	selection_filter(selection, page, NULL);
	for (i = page->n; i > 0; i--) {
		l = &page->events[i - 1].line;
		if (l->stream.n > 0 && !name_is_system(l->stream) &&
		    selection_fits(selection, l->stream, &l->event, &why))
			return l;
	}
	return NULL;
}

/* The copy would never read a new event that stands below its cursor. */
static enum err
account_for_source(struct check *c)
{
	const uint64_t commit =
	    migrate_source_offset(c->cursor) + c->lookup.is_rill;
	struct event_page page;
	struct search s = {.is_here = true};
	enum err e = lookup_before(&c->lookup, commit, LOOK_BACK, &page);

	if ((s.line = newest_selected(&c->migration->selection, &page)) != NULL)
		e = history_read_store(c->migration, find_here, &s);
	if (e == ERR_OK && !s.is_here)
		note_change(c, s.line->stream, s.line->event.number,
		    "is new, but stands before the place that the copy has "
		    "reached");
	event_page_fini(&page);
	return e;
}

static enum err
check_once(struct check *c)
{
	enum err e = find_anchor(c);

	c->change[0] = '\0';
	if (e != ERR_OK || c->finding == ANCHOR_HOLDS)
		return e;
	if (c->finding == ANCHOR_REPLACED) {
		snprintf(c->change, sizeof(c->change),
		    "another event has the position %" PRIu64,
		    c->anchor->at.commit);
		return ERR_OK;
	}
	if ((e = account_for_copied(c)) == ERR_OK && c->change[0] == '\0')
		e = account_for_source(c);
	return e;
}

static enum err
check_anchor(struct migration *m, const struct anchor *a, const char *cursor)
{
	struct check c = {.migration = m,
	    .lookup = history_lookup(m),
	    .anchor = a,
	    .cursor = cursor};
	const int64_t deadline = clock_mono_ms() + LAG_MS;
	enum err e;

	if (m->context.folder != NULL || m->context.store == NULL ||
	    (!a->exists && migrate_source_offset(cursor) == 0))
		return ERR_OK;
	do
		e = check_once(&c);
	while (e == ERR_OK && c.change[0] != '\0' &&
	       c.finding == ANCHOR_BEYOND && clock_mono_ms() < deadline &&
	       ctl_progress_sleep(LAG_PAUSE_MS));
	if (ctl_progress_is_abandoned())
		return ERR_UNAVAILABLE;
	if (e == ERR_OK && c.change[0] != '\0')
		return refuse(m, c.change);
	return continuity_explain(m, e);
}

static enum err
check_current(struct migration *m)
{
	return check_anchor(m, &m->history.anchor, m->checkpoint.cursor);
}

enum err
continuity_accept(struct migration *m, const struct event_page *page)
{
	struct history *h = &m->history;
	const int64_t began = clock_mono_ms();
	enum err e;

	if (page->n == 0 && began < h->check_due_ms && m->options->follow &&
	    !ctl_progress_is_to_stop())
		return ERR_OK;
	if ((e = check_current(m)) != ERR_OK)
		return e;
	h->check_due_ms =
	    began + MIN((clock_mono_ms() - began) * REST_FACTOR, LAG_MS);
	anchor_advance(&h->anchor, page);
	return ERR_OK;
}

enum err
continuity_commit(struct migration *m, struct removals *r)
{
	enum err e;

	if (r->n == 0)
		return ERR_OK;
	r->outlasts_interrupt = m->options->follow;
	if ((e = check_current(m)) == ERR_OK)
		e = removals_apply(r, m->context.store, &m->progress);
	m->history.removed += r->counts.removed;
	m->history.erased += r->counts.erased;
	return e;
}

struct stored {
	const struct migrate_checkpoint *checkpoint;
	struct move move; /* if it is an earlier one; else its source is "" */
	struct move_mark mark;
};

/* A txn_body_f. */
static enum err
read_stored(struct txn *tx, void *arg)
{
	struct stored *s = arg;
	const struct migrate_checkpoint *checkpoint = s->checkpoint;
	enum err e = tbl_move_get(tx, &s->move);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (checkpoint->exists || checkpoint->was_renumbered ||
	    guid_cmp(&s->move.selection, &checkpoint->selection) != 0)
		s->move.source[0] = '\0';
	if (checkpoint->exists)
		s->mark.source = migrate_checkpoint_mark(checkpoint);
	return tbl_move_get_mark(tx, &s->mark);
}

/* Its anchor is proof enough that it has the folder's log up to there. */
static enum err
adopt_folder(struct migration *m)
{
	struct history *h = &m->history;
	struct check c = {.migration = m,
	    .lookup = history_lookup(m),
	    .anchor = &h->earlier.anchor};
	const enum err e = c.lookup.is_rill || !ctl_http_is_grpc(c.lookup.http)
			       ? ERR_PAST_END
			       : find_anchor(&c);

	if (e != ERR_OK || c.finding != ANCHOR_HOLDS)
		return e == ERR_PAST_END ? ERR_OK : e;
	h->anchor = h->earlier.anchor;
	m->checkpoint.exists = m->checkpoint.is_in_move = true;
	memcpy(m->checkpoint.cursor, h->earlier.cursor, EVENT_PAGE_CURSOR);
	h->earlier.cursor[0] = '\0';
	return ERR_OK;
}

enum err
continuity_resume(struct migration *m)
{
	struct history *h = &m->history;
	struct stored s = {.checkpoint = &m->checkpoint};
	const enum err e = history_read_store(m, read_stored, &s);

	if (e != ERR_OK)
		return e;
	if (s.move.source[0] == '\0') {
		if (m->checkpoint.exists)
			anchor_decode(&h->anchor, &s.mark);
		return check_current(m);
	}
	anchor_decode(&h->earlier.anchor, &s.mark);
	snprintf(h->earlier.cursor, EVENT_PAGE_CURSOR, "%s", s.move.checkpoint);
	return m->context.folder == NULL &&
		       slice_starts(
			   slice_str(s.move.source), SELECTION_CHECKPOINTS "/")
		   ? adopt_folder(m)
		   : ERR_OK;
}

enum err
continuity_check_earlier(struct migration *m)
{
	const struct history *h = &m->history;

	return h->earlier.is_continued
		   ? check_anchor(m, &h->earlier.anchor, h->earlier.cursor)
		   : ERR_OK;
}
