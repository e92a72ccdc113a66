#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "migrate/context.h"
#include "migrate/default_acl.h"
#include "migrate/event_counts.h"
#include "migrate/numbering/links.h"
#include "migrate/projections/definitions.h"
#include "migrate/selection.h"
#include "migrate/sources/source.h"
#include "migrate/verify.h"
#include "migrate/verify_events.h"
#include "rillctl/terminal/text.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"
#include "store/index/settings.h"
#include "store/maintenance/export/first_events.h"
#include "store/process/transaction.h"

struct ctl_moved {
	struct store *store;
	const struct ctl_choice *choice;
	uint64_t until; /* how long the way there was where this run began */
	struct ctl_compare compare;
	struct page *page;
	bool is_preserving;
	struct ctl_links links;
	struct ctl_ledger renumbered;

	/* What earlier runs have copied; NULL: it has all been read. */
	struct ctl_source *past;

	struct ctl_part *part; /* is compared now */
	bool is_past;          /* it came over in an earlier run */
};

struct ctl_moved *
ctl_moved_new(const struct ctl_context *context,
    const struct ctl_choice *choice, const char *until)
{
	struct ctl_moved *m = xcalloc(1, sizeof(*m));

	m->store = context->store;
	m->is_preserving = context->is_preserving;
	m->links.choice = choice;
	m->choice = choice;
	m->until = ctl_source_way(until);
	m->page = page_new();
	if (until[0] != '\0')
		m->past = ctl_context_open(context, "", false, false);
	return m;
}

void
ctl_moved_free(struct ctl_moved **mp)
{
	struct ctl_moved *m = *mp;

	if (m == NULL)
		return;
	ctl_compare_fini(&m->compare);
	ctl_ledger_fini(&m->renumbered);
	page_free(&m->page);
	ctl_source_close(&m->past);
	free(m);
	*mp = NULL;
}

/* Whether the data here are those from there, or what was made of them. */
static bool
has_data(const struct ctl_part_event *there, struct slice here)
{
	char *closed;
	bool is;

	if (there->lacks_data || there->is_changed ||
	    slice_eq(here, there->line.event.data))
		return true;
	closed = ctl_choice_close_list(&there->line);
	is = closed != NULL && slice_is(here, closed);
	free(closed);
	return is;
}

/* An event that was erased here is known by its id alone. */
static bool
has_content(const struct ctl_part_event *there, const struct event *here)
{
	if ((here->flags & EVENT_ERASED) != 0)
		return guid_cmp(&here->id, &there->line.event.id) == 0;
	return has_data(there, here->data) &&
	       slice_eq(here->metadata, there->line.event.metadata);
}

/* Whether it is the same event, as it comes by AtomPub. */
static bool
is_damaged(const struct ctl_part_event *there, const struct event *here)
{
	return guid_cmp(&here->id, &there->line.event.id) == 0 &&
	       (there->line.event.flags & EVENT_ERASED) == 0 &&
	       (here->data.n == 0 || ctl_part_is_damaged(here->data) ||
		   ctl_part_is_damaged(here->metadata));
}

/* The summary has already counted the events that were displaced. */
static bool
has_position(const struct ctl_moved *m, const struct ctl_part_event *there,
    const struct event *here)
{
	const uint64_t commit = MESSAGE_POSITION(here->position);

	return !m->is_preserving || commit == there->at.commit ||
	       name_is_system(there->line.stream) ||
	       (commit > there->at.commit &&
		   here->position < m->links.move.displaced_end);
}

/* Compare with the event of the same number here. */
static enum err
judge_event(
    struct txn *tx, struct ctl_moved *m, struct ctl_part_event *ev, uint64_t id)
{
	const struct event *there = &ev->line.event;
	struct event here = {.number = there->number};
	enum err e;

	page_reset(m->page);
	e = tbl_events_get(tx, m->page, id, &here);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (slice_eq(here.type, there->type) && has_content(ev, &here))
		ev->verdict =
		    has_position(m, ev, &here) ? CTL_SAME : CTL_RENUMBERED;
	else
		ev->verdict = is_damaged(ev, &here) ? CTL_DAMAGED : CTL_ANOTHER;
	return ERR_OK;
}

static enum err
find_verdict(struct txn *tx, struct ctl_moved *m, struct ctl_part_event *ev)
{
	const struct event_line *l = &ev->line;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, l->stream, &r);
	int64_t number;

	ev->verdict = CTL_MISSING;
	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	if (ctl_choice_shares(l->stream) ||
	    ctl_moved_definitions_include(l->stream, &l->event)) {
		e = tbl_event_ids_get(tx, r.id, &l->event.id, &number);
		if (e == ERR_OK || r.forgotten > 0)
			ev->verdict = CTL_SAME;
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	if (l->event.number >= r.first)
		return judge_event(tx, m, ev, r.id);
	ev->verdict = CTL_SAME; /* it has been scavenged here */
	return ERR_OK;
}

static bool
is_compared(const struct ctl_part_event *ev)
{
	return ev->line.stream.n > 0 && !first_events_are_in(ev->line.stream) &&
	       !index_settings_are_in(ev->line.stream);
}

static enum err
judge_link(struct txn *tx, const struct ctl_moved *m, struct ctl_part_event *ev)
{
	enum err e = ERR_OK;

	if (m->is_preserving && ev->omitted.n > 0 &&
	    (!m->is_past || ev->at.commit <= m->until))
		e = ctl_links_check(tx, &m->links, ev);
	ev->verdict = e == ERR_OK ? CTL_SAME : CTL_RENUMBERED;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
judge_all(struct txn *tx, void *arg)
{
	struct ctl_moved *m = arg;
	struct ctl_part_event *ev;
	enum err e = ctl_links_refresh(tx, &m->links);
	size_t i;

	for (i = 0; i < m->part->n && e == ERR_OK; i++) {
		ev = &m->part->events[i];
		e = is_compared(ev) ? find_verdict(tx, m, ev)
				    : judge_link(tx, m, ev);
	}
	return e;
}

static void
note_verdict(struct ctl_moved *m, const struct ctl_part_event *ev)
{
	if (is_compared(ev))
		ctl_compare_note(&m->compare, ev, m->is_past);
	if (ev->verdict != CTL_RENUMBERED)
		return;
	if (ev->omitted.n > 0)
		ctl_ledger_add(&m->renumbered, "another number", ev->omitted);
	else
		ctl_ledger_add(
		    &m->renumbered, "another position", slice_str("$all"));
}

static enum err
tell_if_unreadable(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

enum err
ctl_moved_compare(struct ctl_moved *m, struct ctl_part *part)
{
	size_t i;
	enum err e;

	if (part->n == 0)
		return ERR_OK;
	m->part = part;
	e = tell_if_unreadable(run_read(m->store, judge_all, m));
	for (i = 0; i < part->n && e == ERR_OK; i++)
		note_verdict(m, &part->events[i]);
	return e;
}

/*
 * What could not come, or as it is, was told when it was copied.  What stands
 * behind the mark may not be here yet, and is compared when it comes.
 */
static void
judge_changed(struct ctl_moved *m, struct ctl_part *page)
{
	struct ctl_part_event *ev;
	const char *why;
	size_t i;

	for (i = 0; i < page->n; i++) {
		ev = &page->events[i];
		if (ev->line.stream.n == 0)
			continue;
		if (ev->at.commit <= m->until &&
		    ctl_choice_fits(
			m->choice, ev->line.stream, &ev->line.event, &why))
			ev->is_changed = !ctl_closing_fits(&ev->line, NULL);
		else
			ctl_part_take_out(ev);
	}
}

bool
ctl_moved_is_whole(const struct ctl_moved *m)
{
	return m->past == NULL;
}

/* A transaction may go on in the next page, which AtomPub does not tell. */
static bool
is_last(const struct ctl_moved *m, const struct ctl_part *page)
{
	uint64_t commit =
	    page->n == 0 ? 0 : page->events[page->n - 1].at.commit;

	if (commit > 0)
		return commit > m->until;
	return page->n == 0 || ctl_source_way(page->next) >= m->until;
}

enum err
ctl_moved_look_back(struct ctl_moved *m)
{
	struct ctl_part *page;
	enum err e;

	if (m->past == NULL)
		return ERR_OK;
	if ((e = ctl_source_next(m->past, &page)) != ERR_OK)
		return e;
	ctl_choice_take_out(m->choice, page, NULL);
	m->is_past = true;
	if ((e = ctl_source_fill(m->past)) == ERR_OK) {
		judge_changed(m, page);
		e = ctl_moved_compare(m, page);
	}
	m->is_past = false;
	if (is_last(m, page))
		ctl_source_close(&m->past);
	return e;
}

enum err
ctl_moved_print(struct ctl_moved *m, uint64_t *differ)
{
	enum err e =
	    ctl_compare_print(&m->compare, m->store, m->past != NULL, differ);

	ctl_ledger_print(
	    &m->renumbered, "numbers that differ from the source's:");
	*differ += m->renumbered.nlines;
	return tell_if_unreadable(e);
}
