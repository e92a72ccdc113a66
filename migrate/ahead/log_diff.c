#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <sys/param.h>

#include "lib/terminal/text.h"
#include "migrate/ahead/log_diff.h"
#include "migrate/history/removals.h"
#include "migrate/default_acl.h"
#include "migrate/kurrentdb/folder.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/field_erasure.h"
#include "store/index/settings.h"
#include "store/maintenance/import/first_events.h"
#include "store/process/transaction.h"

#define STEPS_PER_TRANSACTION 16384

/*
 * One range.  A step changes this only once its reads have succeeded, so a
 * transaction that runs again continues where it failed.
 */
struct comparison {
	struct log_diff *diff;
	struct txn *tx;
	struct event_page *page;
	size_t next;          /* in the page */
	uint64_t end;         /* the first commit that is not compared */
	uint64_t last_commit; /* that was */
	uint64_t position;    /* in the store: all before it is accounted for */
	uint64_t missing_end; /* the log lacks the events from there to here */
	uint64_t matched_end; /* where position goes after those */
};

void
log_diff_fini(struct log_diff *d)
{
	json_decref(d->lost_ends);
	d->lost_ends = NULL;
}

enum err
log_diff_refuse(struct log_diff *d, const char *fmt, ...)
{
	char how[LOG_QUOTE_SIZE + 128];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(how, sizeof(how), fmt, ap);
	va_end(ap);
	return history_refuse(d->migration,
	    "the log in %s does not continue what was copied ahead: %s. If "
	    "this is the right folder, the move has to start over in an empty "
	    "store",
	    d->migration->folder, how);
}

static enum err
refuse_at(
    struct log_diff *d, struct slice stream, int64_t number, const char *how)
{
	char quoted[LOG_QUOTE_SIZE];

	return log_diff_refuse(d, "event %" PRId64 " of %s %s", number,
	    log_quote(quoted, stream), how);
}

static enum err
note_if_last(struct comparison *c, const struct block_record *r)
{
	struct log_diff *d = c->diff;
	struct stream_record stream;
	const enum err e = tbl_streams_get(c->tx, r->stream, &stream);

	if (e != ERR_OK ||
	    r->number < (stream.is_deleted ? EVENT_NUMBER_TOMB : stream.last))
		return e;
	if (d->lost_ends == NULL)
		d->lost_ends = json_object();
	if (json_object_setn_new_nocheck(d->lost_ends, r->stream.p, r->stream.n,
		json_integer(r->number)) != 0)
		return ERR_NO_MEMORY;
	return ERR_OK;
}

/* Account for one event that the log lacks, or find that none is left. */
static enum err
step_in_store(struct comparison *c)
{
	struct block_record r;
	uint64_t position;
	enum err e = event_log_next(c->tx, c->position, &r);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	position = e == ERR_OK ? block_record_position(&r) : UINT64_MAX;
	if (position >= c->missing_end) {
		c->position = c->matched_end;
		return ERR_OK;
	}
	if (!name_is_system(r.stream) && (e = note_if_last(c, &r)) != ERR_OK)
		return e;
	c->position = position + 1;
	if (first_events_are_in(r.stream))
		return ERR_OK;
	return removals_add(
	    c->diff->removals, (struct removal){.position = position});
}

/* The first event from a position on.  ERR_NO_EVENT: it is not the line's. */
static enum err
match_from(struct txn *tx, uint64_t position, const struct event_line *l,
    struct event *copy)
{
	struct block_record r;
	enum err e = event_log_next(tx, position, &r);

	if (e != ERR_OK || (e = event_decode(copy, r.event)) != ERR_OK)
		return e;
	if (!slice_eq(r.stream, l->stream) ||
	    guid_cmp(&copy->id, &l->event.id) != 0)
		return ERR_NO_EVENT;
	return r.number == l->event.number || name_is_system(l->stream)
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/*
 * A system stream may have other numbers here.  ERR_NO_EVENT: it was never
 * copied.  ERR_DELETED: its number has been scavenged here.
 */
static enum err
look_up_copy(struct txn *tx, const struct event_line *l, struct event *copy)
{
	int64_t number = l->event.number;
	struct stream_record r;
	struct events_gap gap;
	uint64_t position;
	enum err e = tbl_streams_get(tx, l->stream, &r);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	if ((e = tbl_events_position(tx, r.id, number, &position)) == ERR_OK)
		e = match_from(tx, position, l, copy);
	if (e == ERR_NO_EVENT && name_is_system(l->stream) &&
	    (e = tbl_event_ids_get(tx, r.id, &l->event.id, &number)) ==
		ERR_OK &&
	    (e = tbl_events_position(tx, r.id, number, &position)) == ERR_OK)
		e = match_from(tx, position, l, copy);
	if (e != ERR_NO_EVENT)
		return e;
	if (number < r.first ||
	    (e = tbl_events_find_gap(tx, r.id, number, &gap)) == ERR_OK)
		return ERR_DELETED;
	return e;
}

static bool
is_redacted(const struct event_line *l, const struct event *copy)
{
	return l->event.data.n == 0 && copy->data.n > 0 &&
	       !name_is_meta(l->stream) && !slice_is(l->stream, "$settings");
}

/* A move rewrites some system events, and access lists that would open data. */
static bool
is_faithful(const struct log_diff *d, const struct migrate_event *ev,
    const struct event *copy)
{
	const struct event_line *l = &ev->line;
	const bool has_same_data = slice_eq(copy->data, l->event.data);

	if (name_is_meta(l->stream))
		return has_same_data || d->migration->options->closed ||
		       !default_acl_fits(l, NULL);
	if (name_is_system(l->stream) || (copy->flags & EVENT_ERASED) != 0 ||
	    event_has_erased_fields(l->stream, copy))
		return true;
	if (copy->position + 1 != ev->at.commit &&
	    (copy->position < ev->at.commit ||
		copy->position >= d->move.displaced_end))
		return false;
	return (has_same_data || copy->data.n == 0 || is_redacted(l, copy)) &&
	       slice_eq(copy->metadata, l->event.metadata);
}

/* An interrupted pass may have ended among the events of one commit. */
static bool
may_be_uncopied(const struct move *move, struct log_position at)
{
	return at.commit == move->end && at.prepare < at.commit &&
	       !log_position_is_before(
		   at, event_page_position(move->checkpoint));
}

static enum err
compare_with_copy(struct comparison *c, const struct migrate_event *ev)
{
	const struct event_line *l = &ev->line;
	struct log_diff *d = c->diff;
	struct event copy;
	enum err e = match_from(c->tx, c->position, l, &copy);

	if (e == ERR_NO_EVENT)
		e = look_up_copy(c->tx, l, &copy);
	if (e == ERR_DELETED ||
	    (e == ERR_NO_EVENT && may_be_uncopied(&d->move, ev->at)))
		return ERR_OK;
	if (e == ERR_NO_EVENT || (e == ERR_OK && !is_faithful(d, ev, &copy)))
		return refuse_at(
		    d, l->stream, l->event.number, "is new or different");
	if (e != ERR_OK || copy.position < c->position)
		return e;
	c->missing_end = copy.position;
	c->matched_end = copy.position + 1;
	if (!is_redacted(l, &copy))
		return ERR_OK;
	return removals_add(
	    d->removals, (struct removal){.position = copy.position,
			     .flags = l->event.flags,
			     .kind = REMOVAL_OF_DATA});
}

static enum err
step_in_page(struct comparison *c)
{
	const struct migrate_event *ev = &c->page->events[c->next];
	const struct event_line *l = &ev->line;
	const char *why;
	enum err e;

	if (l->stream.n > 0 && !index_settings_are_in(l->stream) &&
	    selection_fits(
		&c->diff->migration->selection, l->stream, &l->event, &why) &&
	    (e = compare_with_copy(c, ev)) != ERR_OK)
		return e;
	c->last_commit = ev->at.commit;
	c->diff->compared++;
	c->next++;
	return ERR_OK;
}

static bool
has_steps(const struct comparison *c)
{
	return c->position < c->matched_end ||
	       (c->next < c->page->n &&
		   c->page->events[c->next].at.commit < c->end);
}

/* A transaction_f. */
static enum err
take_steps(struct txn *tx, void *arg)
{
	struct comparison *c = arg;
	enum err e = ERR_OK;
	int i;

	c->tx = tx;
	for (i = 0; i < STEPS_PER_TRANSACTION && e == ERR_OK && has_steps(c);
	     i++)
		e = c->position < c->matched_end ? step_in_store(c)
						 : step_in_page(c);
	return e;
}

static enum err
take_all_steps(struct comparison *c)
{
	struct migration *m = c->diff->migration;
	enum err e = ERR_OK;

	m->progress.what = "events compared";
	while (e == ERR_OK && has_steps(c)) {
		if (ctl_progress_is_to_stop())
			return ERR_UNAVAILABLE;
		ctl_progress_show(&m->progress, c->position, c->diff->move.end,
		    c->diff->compared);
		e = transaction_read(m->context.store, take_steps, c);
	}
	if (e != ERR_OK && m->divergence[0] == '\0')
		ctl_text_fail(0,
		    "the changed chunks cannot be compared with the store: %s",
		    err_text(e));
	return e;
}

static struct migrate_source *
open_at(const struct log_diff *d, uint64_t commit)
{
	char cursor[EVENT_PAGE_CURSOR];

	snprintf(cursor, sizeof(cursor), "%016" PRIX64 "%016X", commit, 0u);
	return migrate_context_open(
	    &d->migration->context, cursor, false, true);
}

/*
 * The last event that was read is gone.  A truncation that took only system
 * events shows in no other way, since those could be Rill's own.
 */
static enum err
require_scavenged_end(struct log_diff *d)
{
	struct folder_error error = {.code = ERR_OK};
	struct folder now;
	size_t i;

	if (!folder_open_running(
		&now, d->migration->folder, UINT64_MAX, &error))
		ctl_text_fail(0, "%s", error.why);
	else if ((i = folder_find(&now, d->move.end)) == now.n ||
		 !now.chunks[i].is_scavenged)
		error.code = log_diff_refuse(
		    d, "it has no event at %" PRIu64 " any more", d->move.end);
	folder_close(&now);
	return error.code;
}

enum err
log_diff_compare(struct log_diff *d, struct log_range range)
{
	const bool is_last = range.end > d->move.end;
	struct comparison c = {.diff = d,
	    .end = MIN(range.end, d->move.end + 1),
	    .position = MAX(range.start, 1) - 1};
	struct migrate_source *source =
	    open_at(d, range.start - MIN(range.start, range.margin));
	enum err e;

	while ((e = migrate_source_next(source, &c.page)) == ERR_OK) {
		selection_filter(&d->migration->selection, c.page, NULL);
		c.next = 0;
		if ((e = take_all_steps(&c)) != ERR_OK || c.page->n == 0 ||
		    c.next < c.page->n)
			break;
	}
	c.missing_end = c.matched_end =
	    is_last ? MAX(d->move.end, d->move.displaced_end) : c.end - 1;
	if (e == ERR_OK)
		e = take_all_steps(&c);
	migrate_source_close(&source);
	ctl_progress_end(&d->migration->progress);
	if (e == ERR_OK && is_last && c.last_commit != d->move.end)
		e = require_scavenged_end(d);
	return e;
}

/* UnsafeIgnoreHardDeletes drops a stream whole, and it may then begin anew. */
static enum err
find_continuations(struct log_diff *d, const struct event_page *page)
{
	const struct event_line *l;
	const json_t *last;
	size_t i;

	for (i = 0; i < page->n; i++) {
		l = &page->events[i].line;
		last = json_object_getn(d->lost_ends, l->stream.p, l->stream.n);
		if (last == NULL)
			continue;
		if (l->event.number <= json_integer_value(last))
			return refuse_at(
			    d, l->stream, l->event.number, "was written again");
		json_object_deln(d->lost_ends, l->stream.p, l->stream.n);
	}
	return ctl_progress_is_to_stop() ? ERR_UNAVAILABLE : ERR_OK;
}

enum err
log_diff_check_tail(struct log_diff *d)
{
	struct migrate_source *source;
	struct event_page *page;
	void *lost;
	enum err e;

	if (d->lost_ends == NULL)
		return ERR_OK;
	source = open_at(d, d->move.end);
	do {
		if ((e = migrate_source_next(source, &page)) == ERR_OK)
			e = find_continuations(d, page);
		lost = json_object_iter(d->lost_ends);
	} while (e == ERR_OK && page->n > 0 && lost != NULL);
	migrate_source_close(&source);
	if (e != ERR_OK || lost == NULL)
		return e;
	return refuse_at(d, slice_str(json_object_iter_key(lost)),
	    json_integer_value(json_object_iter_value(lost)),
	    "is gone, and none follows it");
}
