#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/default_acl.h"
#include "migrate/event_counts.h"
#include "migrate/numbering/links.h"
#include "migrate/projections/definitions.h"
#include "migrate/selection.h"
#include "migrate/sources/source.h"
#include "migrate/verify.h"
#include "migrate/verify_report.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"
#include "store/index/settings.h"
#include "store/maintenance/import/first_events.h"
#include "store/process/transaction.h"

struct verifier {
	struct store *store;
	const struct selection *selection;
	uint64_t until; /* the source's offset at which this run began */
	struct event_diff diff;
	struct page *page;
	bool is_preserving;
	struct migrate_links links;
	struct event_counts renumbered;

	/* What earlier runs have copied; NULL: it has all been read. */
	struct migrate_source *past;

	struct event_page *current; /* is compared now */
	bool is_past;               /* it was copied in an earlier run */
};

struct verifier *
verifier_new(const struct migrate_context *context,
    const struct selection *selection, const char *until)
{
	struct verifier *m = xcalloc(1, sizeof(*m));

	m->store = context->store;
	m->is_preserving = context->is_preserving;
	m->links.selection = selection;
	m->selection = selection;
	m->until = migrate_source_offset(until);
	m->page = page_new();
	if (until[0] != '\0')
		m->past = migrate_context_open(context, "", false, false);
	return m;
}

void
verifier_free(struct verifier **mp)
{
	struct verifier *m = *mp;

	if (m == NULL)
		return;
	event_diff_fini(&m->diff);
	event_counts_fini(&m->renumbered);
	page_free(&m->page);
	migrate_source_close(&m->past);
	free(m);
	*mp = NULL;
}

/* Whether the data here are those from there, or what was made of them. */
static bool
has_data(const struct migrate_event *there, struct slice here)
{
	char *closed;
	bool is;

	if (there->lacks_data || there->is_changed ||
	    slice_eq(here, there->line.event.data))
		return true;
	closed = selection_close_acl(&there->line);
	is = closed != NULL && slice_is(here, closed);
	free(closed);
	return is;
}

/* An event that was erased here is known by its id alone. */
static bool
has_content(const struct migrate_event *there, const struct event *here)
{
	if ((here->flags & EVENT_ERASED) != 0)
		return guid_cmp(&here->id, &there->line.event.id) == 0;
	return has_data(there, here->data) &&
	       slice_eq(here->metadata, there->line.event.metadata);
}

/* Whether it is the same event, as it comes by AtomPub. */
static bool
is_damaged(const struct migrate_event *there, const struct event *here)
{
	return guid_cmp(&here->id, &there->line.event.id) == 0 &&
	       (there->line.event.flags & EVENT_ERASED) == 0 &&
	       (here->data.n == 0 || event_page_is_damaged(here->data) ||
		   event_page_is_damaged(here->metadata));
}

/* The summary has already counted the events that were displaced. */
static bool
has_position(const struct verifier *m, const struct migrate_event *there,
    const struct event *here)
{
	const uint64_t commit = WIRE_POSITION(here->position);

	return !m->is_preserving || commit == there->at.commit ||
	       name_is_system(there->line.stream) ||
	       (commit > there->at.commit &&
		   here->position < m->links.move.displaced_end);
}

/* Compare with the event of the same number here. */
static enum err
check_event(
    struct txn *tx, struct verifier *m, struct migrate_event *ev, uint64_t id)
{
	const struct event *there = &ev->line.event;
	struct event here = {.number = there->number};
	enum err e;

	page_reset(m->page);
	e = tbl_events_get(tx, m->page, id, &here);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (slice_eq(here.type, there->type) && has_content(ev, &here))
		ev->match =
		    has_position(m, ev, &here) ? MATCH_SAME : MATCH_RENUMBERED;
	else
		ev->match =
		    is_damaged(ev, &here) ? MATCH_DAMAGED : MATCH_DIFFERENT;
	return ERR_OK;
}

static enum err
find_match(struct txn *tx, struct verifier *m, struct migrate_event *ev)
{
	const struct event_line *l = &ev->line;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, l->stream, &r);
	int64_t number;

	/* A Rill records this very migration, perhaps after the copy. */
	ev->match = slice_is(l->stream, NAME_OF_AUDIT_LOG) &&
			    slice_is(l->event.type, "$ExportRequested")
			? MATCH_SAME
			: MATCH_MISSING;
	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	if (selection_shares(l->stream) ||
	    definitions_include(l->stream, &l->event)) {
		e = tbl_event_ids_get(tx, r.id, &l->event.id, &number);
		if (e == ERR_OK || r.forgotten > 0)
			ev->match = MATCH_SAME;
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	if (l->event.number >= r.first)
		return check_event(tx, m, ev, r.id);
	ev->match = MATCH_SAME; /* it has been scavenged here */
	return ERR_OK;
}

static bool
is_compared(const struct migrate_event *ev)
{
	return ev->line.stream.n > 0 && !first_events_are_in(ev->line.stream) &&
	       !index_settings_are_in(ev->line.stream);
}

static enum err
check_link(struct txn *tx, const struct verifier *m, struct migrate_event *ev)
{
	enum err e = ERR_OK;

	if (m->is_preserving && ev->omitted.n > 0 &&
	    (!m->is_past || ev->at.commit <= m->until))
		e = migrate_links_check(tx, &m->links, ev);
	ev->match = e == ERR_OK ? MATCH_SAME : MATCH_RENUMBERED;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
check_all(struct txn *tx, void *arg)
{
	struct verifier *m = arg;
	struct migrate_event *ev;
	enum err e = migrate_links_refresh(tx, &m->links);
	size_t i;

	for (i = 0; i < m->current->n && e == ERR_OK; i++) {
		ev = &m->current->events[i];
		e = is_compared(ev) ? find_match(tx, m, ev)
				    : check_link(tx, m, ev);
	}
	return e;
}

static void
record_match(struct verifier *m, const struct migrate_event *ev)
{
	if (is_compared(ev))
		event_diff_record(&m->diff, ev, m->is_past);
	if (ev->match != MATCH_RENUMBERED)
		return;
	if (ev->omitted.n > 0)
		event_counts_add(&m->renumbered, "another number", ev->omitted);
	else
		event_counts_add(
		    &m->renumbered, "another position", slice_str("$all"));
}

static enum err
report_if_unreadable(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

enum err
verifier_compare(struct verifier *m, struct event_page *page)
{
	size_t i;
	enum err e;

	if (page->n == 0)
		return ERR_OK;
	m->current = page;
	e = report_if_unreadable(transaction_read(m->store, check_all, m));
	for (i = 0; i < page->n && e == ERR_OK; i++)
		record_match(m, &page->events[i]);
	return e;
}

/*
 * Events that were refused or changed were reported during the copy.  Those
 * after the checkpoint may not be here yet, and are compared when they arrive.
 */
static void
flag_changed(struct verifier *m, struct event_page *page)
{
	struct migrate_event *ev;
	const char *why;
	size_t i;

	for (i = 0; i < page->n; i++) {
		ev = &page->events[i];
		if (ev->line.stream.n == 0)
			continue;
		if (ev->at.commit <= m->until &&
		    selection_fits(
			m->selection, ev->line.stream, &ev->line.event, &why))
			ev->is_changed = !default_acl_fits(&ev->line, NULL);
		else
			event_page_omit(ev);
	}
}

bool
verifier_is_done(const struct verifier *m)
{
	return m->past == NULL;
}

/* A transaction may continue in the next page, which AtomPub does not show. */
static bool
is_last(const struct verifier *m, const struct event_page *page)
{
	uint64_t commit =
	    page->n == 0 ? 0 : page->events[page->n - 1].at.commit;

	if (commit > 0)
		return commit > m->until;
	return page->n == 0 || migrate_source_offset(page->next) >= m->until;
}

enum err
verifier_compare_past(struct verifier *m)
{
	struct event_page *page;
	enum err e;

	if (m->past == NULL)
		return ERR_OK;
	if ((e = migrate_source_next(m->past, &page)) != ERR_OK)
		return e;
	selection_filter(m->selection, page, NULL);
	m->is_past = true;
	if ((e = migrate_source_fill(m->past)) == ERR_OK) {
		flag_changed(m, page);
		e = verifier_compare(m, page);
	}
	m->is_past = false;
	if (is_last(m, page))
		migrate_source_close(&m->past);
	return e;
}

enum err
verifier_print(struct verifier *m, uint64_t *differ)
{
	enum err e =
	    event_diff_print(&m->diff, m->store, m->past != NULL, differ);

	event_counts_print(
	    &m->renumbered, "numbers that differ from the source's:");
	*differ += m->renumbered.nlines;
	return report_if_unreadable(e);
}
