/*
 * copy_events - the source's events, page by page into batches.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/terminal/text.h"
#include "migrate/backfill.h"
#include "migrate/batches.h"
#include "migrate/default_acl.h"
#include "migrate/groups/copy.h"
#include "migrate/history/continuity.h"
#include "migrate/history/erasures.h"
#include "migrate/history/revealed.h"
#include "migrate/migration.h"
#include "migrate/numbering/rule_history.h"
#include "migrate/options.h"
#include "migrate/progress.h"
#include "migrate/projections/definitions.h"
#include "migrate/sources/requests.h"
#include "migrate/sources/source.h"
#include "migrate/verify.h"
#include "store/events/name.h"
#include "store/index/settings.h"
#include "store/maintenance/import/batch.h"
#include "store/maintenance/import/first_events.h"
#include "store/process/transaction.h"
#include "store/write/erasure.h"

#define PROGRESS_STEPS 10000

static void
refuse_event(struct migration *m, const struct event_line *l, const char *why)
{
	char quoted[LOG_QUOTE_SIZE];

	m->refused++;
	/* A folder does not change, so the preflight's list is enough. */
	if (m->context.folder != NULL &&
	    event_counts_has(&m->preflight.rejects, why, l->stream))
		return;
	event_counts_add(&m->rejects, why, l->stream);
	if (batches_may_report(m))
		ctl_text_fail(0, "event %" PRId64 " of %s %s copied: %s",
		    l->event.number, log_quote(quoted, l->stream),
		    m->context.store == NULL ? "would not be" : "was not", why);
}

static void
print_note(struct migration *m, const struct migrate_event *ev)
{
	char quoted[LOG_QUOTE_SIZE];

	if (ev->note != NULL && batches_may_report(m))
		ctl_text_fail(0, "event %" PRId64 " of %s %s",
		    ev->line.event.number, log_quote(quoted, ev->line.stream),
		    ev->note);
}

static void
show_progress(struct migration *m)
{
	int64_t ms = clock_mono_ms() - m->begun_ms;

	snprintf(m->rate, sizeof(m->rate), "events, %" PRIu64 "/s",
	    ms > 0 ? m->read * 1000 / (uint64_t)ms : 0);
	m->progress.what = m->rate;
	ctl_progress_show(&m->progress,
	    migrate_source_offset(m->checkpoint.cursor),
	    migrate_source_end(m->source), m->read);
	migrate_progress_update(m->job, PHASE_COPY, m->preflight.first_commit,
	    migrate_source_offset(m->checkpoint.cursor),
	    migrate_source_end(m->source));
}

/* The line gets a list that closes, instead of one that cannot be used. */
static bool
close_if_invalid(struct migration *m, struct event_line *l)
{
	char quoted[LOG_QUOTE_SIZE];
	struct buf why = {0};
	bool fits = default_acl_fits(l, &why);

	buf_add_char(&why, '\0');
	if (!fits && batches_may_report(m))
		ctl_text_fail(0,
		    "event %" PRId64
		    " of %s gets an access list that allows only $admins: %s",
		    l->event.number, log_quote(quoted, l->stream),
		    buf_failed(&why) ? "" : why.p);
	if (!fits)
		default_acl_replace(l);
	buf_fini(&why);
	return !fits;
}

static bool
may_backfill(void *arg, double done, uint64_t rows)
{
	struct migration *m = arg;
	const uint64_t steps = (uint64_t)(done * PROGRESS_STEPS);

	ctl_progress_show(&m->progress, steps, PROGRESS_STEPS, rows);
	if (m->source == NULL) /* else the copy goes on afterwards */
		migrate_progress_update(
		    m->job, PHASE_BACKFILL, 0, steps, PROGRESS_STEPS);
	ctl_progress_look();
	m->is_interrupted = m->options->follow ? ctl_progress_is_abandoned()
					       : ctl_progress_is_to_stop();
	return !m->is_interrupted;
}

static enum err
run_backfill(struct migration *m, bool with_ids)
{
	const struct backfill_request request = {.store = m->context.store,
	    .dir = m->options->conf->data,
	    .with_ids = with_ids,
	    .proceed = may_backfill,
	    .arg = m};
	enum err e;

	m->progress.what = "ids indexed";
	e = backfill_run(&request);
	ctl_progress_end(&m->progress);
	if (e != ERR_OK)
		ctl_text_fail(0, "ids cannot be indexed: %s", err_text(e));
	return e;
}

enum err
migration_backfill(struct migration *m)
{
	const enum err e = run_backfill(m, true);

	return e == ERR_OK ? batches_check(m) : e;
}

/* Write the batch, and let the indexes of correlation ids catch up. */
static enum err
complete_indexes(struct migration *m)
{
	enum err e = batches_write(m);

	if (e == ERR_OK)
		e = run_backfill(m, false);
	return e == ERR_OK && m->is_interrupted ? ERR_UNAVAILABLE : e;
}

/*
 * Whether the line gets other data, which text may hold: so that nothing opens,
 * and no projection runs before all is here.
 */
static bool
is_changed(struct migration *m, struct event_line *l, char **text)
{
	if (close_if_invalid(m, l))
		return true;
	if (m->options->closed && slice_is(l->stream, "$settings"))
		*text = default_acl_add(l->event.data);
	else if (m->closes_acls && name_is_meta(l->stream))
		*text = selection_close_acl(l);
	else
		*text = definitions_disable(l);
	if (*text != NULL)
		l->event.data = slice_str(*text);
	return *text != NULL;
}

/* It was written after the preflight, or AtomPub did not show its size. */
static enum err
stop_at_oversized(
    struct migration *m, const struct event_line *l, const char *why)
{
	m->reported = 0;
	m->preflight.largest = l->event.data.n + l->event.metadata.n;
	refuse_event(m, l, why);
	preflight_advise(m->preflight.largest);
	return ERR_INVALID;
}

/* A run that resumes may read events again that are already written. */
static enum err
follow_rule_change(struct migration *m, const struct migrate_event *ev)
{
	enum err e;

	if (!m->context.is_preserving || m->context.is_rill ||
	    !index_settings_are_in(ev->line.stream) ||
	    ev->at.commit <= m->links.move.end)
		return ERR_OK;
	/* Even an empty batch waits until the indexes are complete. */
	m->has_unwritten = m->has_unwritten || m->links.move.end > 0;
	if ((e = complete_indexes(m)) != ERR_OK)
		return e;
	return rule_history_apply(&m->rules, &m->context, ev);
}

/* The definition that Rill makes of the event does not count as copied. */
static enum err
copy_definition(struct migration *m, const struct event_line *l)
{
	enum err e = batches_write(m);

	if (e == ERR_OK)
		e = definitions_add(&m->context, l, m->batch);
	if (e == ERR_OK && import_batch_count(m->batch) > 1 &&
	    (e = batches_write(m)) == ERR_OK)
		m->counts.written--;
	return e;
}

static enum err
copy_event(struct migration *m, struct migrate_event *ev)
{
	struct event_line l = ev->line;
	const size_t size = l.event.data.n + l.event.metadata.n;
	char *text = NULL;
	const char *why;
	bool yields;
	enum err e;

	if (!selection_fits(&m->selection, l.stream, &l.event, &why)) {
		if (size > m->selection.max_event_bytes &&
		    m->context.store != NULL && !m->options->skip_oversized)
			return stop_at_oversized(m, &l, why);
		refuse_event(m, &l, why);
		event_page_omit(ev);
		return ERR_OK;
	}
	if (selection_looks_internal(l.stream))
		event_counts_add(
		    &m->lookalikes, "written by an application", l.stream);
	l.has_position = ev->at.commit > 0 && !l.is_next;
	l.event.position = ev->at.commit - l.has_position;
	m->hidden += ev->lacks_data;
	if (m->context.store != NULL &&
	    definitions_include(l.stream, &l.event)) {
		e = follow_rule_change(m, ev);
		return e == ERR_OK ? copy_definition(m, &l) : e;
	}
	print_note(m, ev);
	ev->is_changed = !l.is_next && is_changed(m, &l, &text);
	if (m->context.store == NULL) {
		m->counts.written++;
		free(text);
		return ERR_OK;
	}
	if (l.event.number != EVENT_NUMBER_TOMB && !l.is_next &&
	    first_events_are_in(l.stream))
		l.event.number = EVENT_NUMBER_NONE;
	/* An account made here first is another one; --closed came first. */
	yields = selection_yields(l.stream) &&
		 (l.event.number > 0 || text != NULL ||
		     (m->options->closed && !name_is_account(l.stream)));
	yields = yields || migrate_groups_wants(l.stream) ||
		 slice_is(l.stream, ERASURE_STREAM) ||
		 slice_is(l.stream, NAME_OF_AUDIT_LOG);
	e = import_batch_add(m->batch, &l, 0, yields);
	free(text);
	return e;
}

/* The checkpoint is written with the last events before it. */
static enum err
advance_checkpoint(struct migration *m, const char *cursor)
{
	size_t before, added;
	enum err e;

	memcpy(m->checkpoint.cursor, cursor, sizeof(m->checkpoint.cursor));
	if (m->context.store == NULL)
		return ERR_OK;
	m->has_unwritten = true;
	/* A folder's next page comes at once, and large batches are faster. */
	if (m->checkpoint.is_in_move && m->context.folder != NULL)
		return ERR_OK;
	if (m->checkpoint.is_in_move)
		return m->defers_ids ? batches_send(m) : batches_write(m);
	before = import_batch_count(m->batch);
	if ((e = migrate_checkpoint_add(&m->checkpoint, m->batch)) != ERR_OK)
		return e;
	added = import_batch_count(m->batch) - before;
	if ((e = batches_write(m)) == ERR_OK)
		m->counts.written -= added;
	return e;
}

static enum err
refresh_links(struct migration *m)
{
	enum err e = transaction_read(
	    m->context.store, migrate_links_refresh, &m->links);

	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

/* Later links follow a rule that the event sets, so that is written first. */
static enum err
process_event(struct migration *m, const struct migrate_event *ev)
{
	bool sets_rule = slice_is(ev->line.event.type, INDEX_SETTINGS_TYPE) &&
			 index_settings_are_in(event_page_stream(ev));
	enum err e = ERR_OK;

	rule_history_record(&m->rules, ev);
	/* The source's links are compared with the entries as they come. */
	if (m->defers_correlation &&
	    slice_starts(ev->omitted, index_name_prefix(INDEX_CORRELATION))) {
		e = complete_indexes(m);
		m->defers_correlation = false;
		import_batch_load(m->batch, m->load_bytes, false);
	}
	if (e == ERR_OK && m->context.is_preserving && ev->omitted.n > 0)
		e = migrate_links_add(&m->links, ev, m->batch);
	if (ev->at.commit > m->checkpoint.end &&
	    ev->at.commit < EVENT_POSITION_END / 2)
		m->checkpoint.end = ev->at.commit;
	m->has_unwritten = true;
	if (e == ERR_OK && (sets_rule || import_batch_is_full(m->batch)))
		e = sets_rule ? batches_write(m) : batches_send(m);
	return e == ERR_OK && sets_rule ? refresh_links(m) : e;
}

static enum err
copy_events(struct migration *m, struct event_page *page)
{
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < page->n && e == ERR_OK; i++) {
		if (m->context.store != NULL)
			e = erasures_carry(m, &page->events[i]);
		if (e == ERR_OK && page->events[i].line.stream.n > 0)
			e = copy_event(m, &page->events[i]);
		if (e == ERR_OK && m->context.store != NULL)
			e = process_event(m, &page->events[i]);
	}
	return e;
}

static bool
copies_indexes(const struct migration *m)
{
	return m->context.is_rill && m->context.is_preserving &&
	       m->context.store != NULL;
}

static enum err
add_link(void *migration, const struct index_link *link)
{
	struct migration *m = migration;
	enum err e = import_batch_add_link(m->batch, link);

	m->has_unwritten = true;
	if (e == ERR_OK && import_batch_is_full(m->batch))
		e = batches_write(m);
	return e;
}

static enum err
fetch_indexes(struct migration *m)
{
	const uint64_t offset = migrate_source_offset(m->checkpoint.cursor);

	m->indexes = (struct rill_indexes){.folder = m->options->conf->data,
	    .from = offset,
	    .is_brief = m->options->is_repeat,
	    .sink = {.context = &m->context,
		.selection = &m->selection,
		.timeout_ms = m->options->follow ? -1 : REMOTE_TIMEOUT_MS,
		.end = offset,
		.on_link = add_link,
		.arg = m}};
	return rill_indexes_fetch(&m->indexes);
}

static enum err
catch_up_indexes(struct migration *m)
{
	enum err e = batches_write(m);

	if (e != ERR_OK || (e = rill_indexes_catch_up(&m->indexes)) != ERR_OK)
		return e;
	if (m->checkpoint.end < m->indexes.sink.end) {
		m->checkpoint.end = m->indexes.sink.end;
		m->has_unwritten = true;
	}
	return batches_write(m);
}

static enum err
copy_indexes(struct migration *m, const struct event_page *page)
{
	enum err e = rill_indexes_advance(&m->indexes, page);

	if (e == ERR_OK && m->options->follow &&
	    rill_indexes_is_due(&m->indexes) &&
	    (page->n == 0 ||
		m->checkpoint.end >= migrate_source_end(m->source)))
		return catch_up_indexes(m);
	return e;
}

static enum err
filter_groups(struct migration *m, struct event_page *page)
{
	uint64_t n = 0;
	enum err e = migrate_groups_filter(&m->context, page, &n);

	for (m->left += n; n > 0; n--)
		event_counts_add(&m->omitted,
		    "messages of groups that are in use here", slice_str(""));
	return e;
}

static enum err
copy_page(struct migration *m, struct event_page *page)
{
	enum err e;

	m->left += selection_filter(&m->selection, page, &m->omitted);
	if (m->context.store == NULL)
		preflight_record(&m->preflight, &m->selection, page);
	if ((e = migrate_source_fill(m->source)) == ERR_OK)
		e = continuity_accept(m, page);
	if (e == ERR_OK && m->context.http != NULL && m->context.store != NULL)
		e = revealed_prepare(m, page);
	if (e == ERR_OK)
		e = filter_groups(m, page);
	if (e == ERR_OK)
		e = copy_events(m, page);
	if (e == ERR_OK && copies_indexes(m))
		e = copy_indexes(m, page);
	if (e == ERR_OK && page->n > 0 && page->next[0] != '\0')
		e = advance_checkpoint(m, page->next);
	if (e == ERR_OK && m->verifier != NULL &&
	    (e = batches_write(m)) == ERR_OK)
		e = verifier_compare(m->verifier, page);
	m->read += page->n;
	show_progress(m);
	return e;
}

/* Have streams without events continue their numbering. */
static enum err
copy_emptied(struct migration *m)
{
	struct event_page *page;
	enum err e;

	do {
		if ((e = migrate_source_emptied(m->source, &page)) != ERR_OK)
			return e;
		m->left += selection_filter(&m->selection, page, &m->omitted);
		e = copy_events(m, page);
	} while (e == ERR_OK && page->n > 0);
	return e == ERR_OK ? batches_write(m) : e;
}

/* Compare more of what earlier runs copied, while the source is in use. */
static enum err
verify_earlier(struct migration *m)
{
	enum err e = ERR_OK;

	if (m->verifier != NULL) {
		e = verifier_compare_past(m->verifier);
		migrate_source_poll(m->source,
		    verifier_is_done(m->verifier) && !m->is_stopping);
	}
	return e;
}

/* Once all is here, $settings too. */
static void
warn_if_open(struct migration *m)
{
	const bool would_close = m->options->closed && m->context.store == NULL;

	if (!m->has_warned_open && !would_close &&
	    m->options->conf->sign_in != CONF_SIGN_IN_REQUIRED)
		default_acl_warn(m->context.http, m->context.store);
	if (!m->has_warned_open && m->context.store != NULL)
		default_acl_warn_policies(m->context.store);
	m->has_warned_open = true;
}

/*
 * Whether there is more after a request to stop following.  The current page
 * and the next may be older than the last write before that, even if empty.
 */
static bool
catches_up(struct migration *m, const struct event_page *page)
{
	bool is_old = !m->is_stopping || m->has_old_page;

	m->has_old_page = !m->is_stopping && page->n > 0;
	if (!m->is_stopping) {
		migrate_source_poll(m->source, false);
		m->end = migrate_source_find_end(m->source, m->context.http);
		m->is_stopping = true;
	}
	if (m->end == 0)
		return page->n > 0;
	return (page->n > 0 || is_old) &&
	       migrate_source_offset(m->checkpoint.cursor) < m->end;
}

/*
 * Whether there is more for this run.  An empty page is the end, but a source
 * that is being written may never send one: the run then reads up to where the
 * source ended when the run caught up, or was asked to stop.
 */
static bool
should_continue(
    struct migration *m, const struct event_page *page, bool follows)
{
	uint64_t offset = migrate_source_offset(m->checkpoint.cursor), end,
		 all = migrate_source_end(m->source);

	if (ctl_progress_is_to_stop())
		return follows && catches_up(m, page);
	if (follows || page->n == 0 || m->context.folder != NULL)
		return follows || page->n > 0;
	if (m->end == 0 && all > 0 && offset >= all &&
	    (end = migrate_source_find_end(m->source, m->context.http)) > all)
		m->end = end;
	return m->end == 0 || offset < m->end;
}

/* It compares the pages up to the checkpoint later, and others as they come. */
static void
begin_verifying(struct migration *m)
{
	if (m->options->verify && m->context.store != NULL)
		m->verifier = verifier_new(
		    &m->context, &m->selection, m->checkpoint.cursor);
}

/* All that comes before the first page. */
static enum err
begin_copy(struct migration *m, bool follows)
{
	const bool writes = m->context.store != NULL;
	enum err e;

	m->rules.is_partial = m->checkpoint.cursor[0] != '\0';
	m->links.selection = &m->selection;
	batches_begin(m);
	if (writes && (e = refresh_links(m)) != ERR_OK)
		return e;
	if (writes && !m->defers_correlation &&
	    ((e = run_backfill(m, false)) != ERR_OK || m->is_interrupted))
		return e;
	if (copies_indexes(m) && (e = fetch_indexes(m)) != ERR_OK)
		return e;
	if (m->load_bytes == 0)
		begin_verifying(m);
	m->source = migrate_context_open(
	    &m->context, m->checkpoint.cursor, follows, !writes);
	m->context.is_rill = migrate_source_is_rill(m->source);
	if (!m->checkpoint.exists && m->checkpoint.earlier[0] == '\0')
		m->history.settled = migrate_source_first_end(m->source);
	m->begun_ms = clock_mono_ms();
	return ERR_OK;
}

static enum err
copy_pages(struct migration *m, bool follows)
{
	struct event_page *page;
	enum err e;

	do {
		e = continuity_explain(
		    m, migrate_source_next(m->source, &page));
		if (e == ERR_OK)
			e = copy_page(m, page);
		if (e == ERR_OK && follows)
			e = verify_earlier(m);
		if (e == ERR_OK && page->n == 0 &&
		    (e = batches_write(m)) == ERR_OK &&
		    (e = batches_check(m)) == ERR_OK)
			warn_if_open(m);
		if (e == ERR_OK)
			e = standing_report(m, page);
	} while (e == ERR_OK && should_continue(m, page, follows));
	return e == ERR_OK ? batches_write(m) : e;
}

/* Copy the pages, and what the source has beside them. */
static enum err
copy_all(struct migration *m, bool follows)
{
	enum err e = copy_pages(m, follows);

	m->is_interrupted =
	    ctl_progress_is_to_stop() && m->divergence[0] == '\0' &&
	    (!follows || e != ERR_OK || ctl_progress_is_abandoned());
	if (m->is_interrupted)
		e = ERR_OK;
	else if (e == ERR_OK)
		warn_if_open(m);
	if (e == ERR_OK && m->context.store != NULL && !m->is_interrupted &&
	    !m->options->is_repeat)
		e = copy_emptied(m);
	if (e == ERR_OK && copies_indexes(m) && !m->is_interrupted &&
	    (!m->options->is_repeat || m->indexes.is_stale))
		e = catch_up_indexes(m);
	if (m->indexes.is_old && m->counts.written > 0)
		puts("A Rill before 0.4 does not list the $et- and $bc- "
		     "indexes whose events were all\nscavenged.  If it has "
		     "any, they start again at 0 here.");
	/* To compare each page at once would keep the batches small. */
	if (e == ERR_OK && m->load_bytes > 0)
		begin_verifying(m);
	return e;
}

enum err
migration_copy(struct migration *m)
{
	const bool follows = m->options->follow && m->context.store != NULL;
	enum err e = begin_copy(m, follows);

	if (e == ERR_OK && !m->is_interrupted)
		e = copy_all(m, follows);
	rule_history_fini(&m->rules);
	rill_indexes_fini(&m->indexes);
	ctl_progress_end(&m->progress);
	migrate_source_close(&m->source);
	batches_end(m);
	return e;
}
