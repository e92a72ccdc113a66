/*
 * copy_events - the source's events, page by page into batches.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/memory_limit.h"
#include "lib/terminal/text.h"
#include "migrate/backfill.h"
#include "migrate/default_acl.h"
#include "migrate/groups/copy.h"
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
#include "store/maintenance/import/positions.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/write/erasure.h"

#define MAX_REPORTED 100 /* events that are named one by one */

/*
 * KurrentDB's log continues after its last visible event, and a reader may hold
 * a position there.  New events start a whole chunk further on.
 */
#define END_MARGIN (UINT64_C(256) << 20)

/* A batch that is written in bulk takes this part of the memory, at most. */
#define MEMORY_PER_BATCH 16
#define MAX_LOAD_BYTES   ((uint64_t)128 << 20)

#define PROGRESS_STEPS 10000

/* Whether to name one more event that does not come as it was. */
static bool
may_report(struct migration *m)
{
	if (++m->reported > MAX_REPORTED)
		return false;
	ctl_progress_end(&m->progress);
	return true;
}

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
	if (may_report(m))
		ctl_text_fail(0, "event %" PRId64 " of %s %s copied: %s",
		    l->event.number, log_quote(quoted, l->stream),
		    m->context.store == NULL ? "would not be" : "was not", why);
}

static void
print_note(struct migration *m, const struct migrate_event *ev)
{
	char quoted[LOG_QUOTE_SIZE];

	if (ev->note != NULL && may_report(m))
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
	if (!fits && may_report(m))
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

/* Report which events of the batch contradict the store. */
static void
report_refusals(struct migration *m)
{
	const char *why;
	size_t i;

	for (i = 0; i < import_batch_count(m->flight.batch); i++)
		if ((why = import_batch_refusal(m->flight.batch, i)) != NULL) {
			m->refused++;
			if (may_report(m))
				ctl_text_fail(0, "not copied: %s", why);
		}
}

/* Tests make segments tiny with RILL_SEGMENT_BYTES. */
static void
plan_load(struct migration *m)
{
	const char *bytes = getenv("RILL_SEGMENT_BYTES");

	if (!m->defers_ids || m->context.folder == NULL ||
	    role_has_peers(store_role(m->context.store)))
		return;
	m->defers_correlation = true;
	m->load_bytes =
	    (size_t)MIN(bytes != NULL ? strtoull(bytes, NULL, 10)
				      : memory_limit() / MEMORY_PER_BATCH,
		MAX_LOAD_BYTES);
}

static void
begin_batch(struct migration *m)
{
	m->batch = import_batch_new(true);
	if (m->defers_ids)
		import_batch_defer_ids(m->batch);
	if (m->load_bytes > 0)
		import_batch_load(
		    m->batch, m->load_bytes, m->defers_correlation);
}

/* Have the batch preserve numbers, and record how far the move has come. */
static void
describe_move(struct migration *m)
{
	struct import_move move = {.floor = m->checkpoint.end};

	if (m->context.folder != NULL &&
	    migrate_source_end(m->source) > move.floor + END_MARGIN)
		move.floor = migrate_source_end(m->source);
	if (!m->context.is_rill)
		move.floor += END_MARGIN;
	move.move.has_offsets = !m->context.is_rill;
	if (m->context.is_rill)
		numbering_describe(&m->indexes.header, &move);
	migrate_checkpoint_describe(&m->checkpoint, &move.move);
	import_batch_preserve(m->batch, &move);
}

static void
write_in_flight(void *arg)
{
	struct migration *m = arg;
	struct batch_in_flight *f = &m->flight;

	f->outcome =
	    import_write(m->context.store, f->batch, &m->counts, f->why);
}

/* Wait until the batch in flight is written.  The caller frees *done. */
static enum err
await_batch(struct migration *m, struct import_batch **done)
{
	struct batch_in_flight *f = &m->flight;

	if ((*done = f->batch) == NULL)
		return ERR_OK;
	background_task_wait(&f->task);
	if (f->outcome == ERR_OK) {
		report_refusals(m);
	} else {
		/* It ends the migration, so MAX_REPORTED does not apply. */
		ctl_progress_end(&m->progress);
		ctl_text_fail(0, "%s", f->why);
	}
	f->batch = NULL;
	return f->outcome;
}

/* Start to write the batch.  Only a bulk load continues meanwhile. */
static enum err
send_batch(struct migration *m)
{
	struct batch_in_flight *f = &m->flight;
	struct import_batch *done;
	enum err e = await_batch(m, &done);

	if (e == ERR_OK &&
	    (import_batch_count(m->batch) > 0 || m->has_unwritten)) {
		m->has_unwritten = false;
		if (m->checkpoint.is_in_move)
			describe_move(m);
		f->batch = m->batch;
		begin_batch(m);
		f->task =
		    (struct background_task){.run = write_in_flight, .arg = m};
		if (m->defers_ids)
			background_task_submit(&f->task, "import");
		else
			write_in_flight(m);
	}
	import_batch_free(&done);
	return e;
}

static enum err
write_batch(struct migration *m)
{
	struct import_batch *done = NULL;
	enum err e = send_batch(m);

	if (e == ERR_OK)
		e = await_batch(m, &done);
	import_batch_free(&done);
	return e;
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
	return run_backfill(m, true);
}

/* Write the batch, and let the indexes of correlation ids catch up. */
static enum err
complete_indexes(struct migration *m)
{
	enum err e = write_batch(m);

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
	enum err e = write_batch(m);

	if (e == ERR_OK)
		e = definitions_add(&m->context, l, m->batch);
	if (e == ERR_OK && import_batch_count(m->batch) > 1 &&
	    (e = write_batch(m)) == ERR_OK)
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
	size_t before;
	enum err e;

	memcpy(m->checkpoint.cursor, cursor, sizeof(m->checkpoint.cursor));
	if (m->context.store == NULL)
		return ERR_OK;
	m->has_unwritten = true;
	/* A folder's next page comes at once, and large batches are faster. */
	if (m->checkpoint.is_in_move && m->context.folder != NULL)
		return ERR_OK;
	if (m->checkpoint.is_in_move)
		return m->defers_ids ? send_batch(m) : write_batch(m);
	before = import_batch_count(m->batch);
	if ((e = migrate_checkpoint_add(&m->checkpoint, m->batch)) != ERR_OK)
		return e;
	m->counts.written -= import_batch_count(m->batch) - before;
	return write_batch(m);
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
		e = sets_rule ? write_batch(m) : send_batch(m);
	return e == ERR_OK && sets_rule ? refresh_links(m) : e;
}

static enum err
copy_events(struct migration *m, struct event_page *page)
{
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < page->n && e == ERR_OK; i++) {
		if (page->events[i].line.stream.n > 0)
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
		e = write_batch(m);
	return e;
}

static enum err
fetch_indexes(struct migration *m)
{
	const uint64_t offset = migrate_source_offset(m->checkpoint.cursor);

	m->indexes = (struct rill_indexes){.folder = m->options->conf->data,
	    .from = offset,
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
	enum err e = write_batch(m);

	if (e != ERR_OK || (e = rill_indexes_catch_up(&m->indexes)) != ERR_OK)
		return e;
	if (m->checkpoint.end < m->indexes.sink.end) {
		m->checkpoint.end = m->indexes.sink.end;
		m->has_unwritten = true;
	}
	return write_batch(m);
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
		e = filter_groups(m, page);
	if (e == ERR_OK)
		e = copy_events(m, page);
	if (e == ERR_OK && copies_indexes(m))
		e = copy_indexes(m, page);
	if (e == ERR_OK && page->n > 0 && page->next[0] != '\0')
		e = advance_checkpoint(m, page->next);
	if (e == ERR_OK && m->verifier != NULL &&
	    (e = write_batch(m)) == ERR_OK)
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
	return e == ERR_OK ? write_batch(m) : e;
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

enum err
migration_copy(struct migration *m)
{
	bool follows = m->options->follow && m->context.store != NULL;
	struct event_page *page;
	enum err e;

	m->rules.is_partial = m->checkpoint.cursor[0] != '\0';
	m->links.selection = &m->selection;
	if (m->context.store != NULL && (e = refresh_links(m)) != ERR_OK)
		return e;
	plan_load(m);
	if (m->context.store != NULL && !m->defers_correlation &&
	    ((e = run_backfill(m, false)) != ERR_OK || m->is_interrupted))
		return e;
	if (copies_indexes(m) && (e = fetch_indexes(m)) != ERR_OK)
		return e;
	if (m->load_bytes == 0)
		begin_verifying(m);
	m->source = migrate_context_open(&m->context, m->checkpoint.cursor,
	    follows, m->context.store == NULL);
	m->context.is_rill = migrate_source_is_rill(m->source);
	begin_batch(m);
	m->begun_ms = clock_mono_ms();
	do {
		e = migrate_source_next(m->source, &page);
		if (e == ERR_OK)
			e = copy_page(m, page);
		if (e == ERR_OK && follows)
			e = verify_earlier(m);
		if (e == ERR_OK && page->n == 0 &&
		    (e = write_batch(m)) == ERR_OK)
			warn_if_open(m);
		if (e == ERR_OK)
			e = standing_report(m, page);
	} while (e == ERR_OK && should_continue(m, page, follows));
	if (e == ERR_OK)
		e = write_batch(m);
	m->is_interrupted =
	    ctl_progress_is_to_stop() &&
	    (!follows || e != ERR_OK || ctl_progress_is_abandoned());
	if (m->is_interrupted)
		e = ERR_OK;
	else if (e == ERR_OK)
		warn_if_open(m);
	if (e == ERR_OK && m->context.store != NULL && !m->is_interrupted)
		e = copy_emptied(m);
	if (e == ERR_OK && copies_indexes(m) && !m->is_interrupted)
		e = catch_up_indexes(m);
	if (m->indexes.is_old && m->counts.written > 0)
		puts("A Rill before 0.4 does not list the $et- and $bc- "
		     "indexes whose events were all\nscavenged.  If it has "
		     "any, they start again at 0 here.");
	/* To compare each page at once would keep the batches small. */
	if (e == ERR_OK && m->load_bytes > 0)
		begin_verifying(m);
	rule_history_fini(&m->rules);
	rill_indexes_fini(&m->indexes);
	ctl_progress_end(&m->progress);
	migrate_source_close(&m->source);
	import_batch_free(&m->batch);
	await_batch(m, &m->batch); /* a failure may have left one in flight */
	import_batch_free(&m->batch);
	return e;
}
