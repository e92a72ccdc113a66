/*
 * copy_events - the source's events, page by page into batches.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/log.h"
#include "migrate/default_acl.h"
#include "migrate/groups/copy.h"
#include "migrate/id_backfill.h"
#include "migrate/migration.h"
#include "migrate/numbering/rule_history.h"
#include "migrate/projections/definitions.h"
#include "migrate/sources/requests.h"
#include "migrate/sources/source.h"
#include "migrate/verify.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/text.h"
#include "store/events/name.h"
#include "store/index/settings.h"
#include "store/maintenance/export/first_events.h"
#include "store/maintenance/export/import_batch.h"
#include "store/maintenance/export/import_positions.h"
#include "store/process/transaction.h"
#include "store/write/erasure.h"

#define TOLD_MOST 100 /* events that are named one by one */

/*
 * KurrentDB's log goes on after its last visible event, and a reader may hold a
 * position there.  New events start a whole chunk further on.
 */
#define END_MARGIN (UINT64_C(256) << 20)

/* Whether to name one more event that does not come as it was. */
static bool
may_tell(struct migration *m)
{
	if (++m->told > TOLD_MOST)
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
	    ctl_ledger_has(&m->preflight.misfits, why, l->stream))
		return;
	ctl_ledger_add(&m->misfits, why, l->stream);
	if (may_tell(m))
		ctl_text_fail(0, "event %" PRId64 " of %s %s copied: %s",
		    l->event.number, log_quote(quoted, l->stream),
		    m->context.store == NULL ? "would not be" : "was not", why);
}

static void
print_note(struct migration *m, const struct ctl_part_event *ev)
{
	char quoted[LOG_QUOTE_SIZE];

	if (ev->note != NULL && may_tell(m))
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
	ctl_progress_show(&m->progress, ctl_source_way(m->mark.place),
	    ctl_source_all(m->source), m->read);
}

/* The line gets a list that closes, instead of one that cannot be used. */
static bool
close_if_unclear(struct migration *m, struct event_line *l)
{
	char quoted[LOG_QUOTE_SIZE];
	struct buf why = {0};
	bool fits = ctl_closing_fits(l, &why);

	buf_add_char(&why, '\0');
	if (!fits && may_tell(m))
		ctl_text_fail(0,
		    "event %" PRId64
		    " of %s gets an access list that allows only $admins: %s",
		    l->event.number, log_quote(quoted, l->stream),
		    buf_failed(&why) ? "" : why.p);
	if (!fits)
		ctl_closing_replace(l);
	buf_fini(&why);
	return !fits;
}

/* Tell which events of the batch contradict the store. */
static void
tell_of_refusals(struct migration *m)
{
	const char *why;
	size_t i;

	for (i = 0; i < import_batch_count(m->flight.batch); i++)
		if ((why = import_batch_refusal(m->flight.batch, i)) != NULL) {
			m->refused++;
			if (may_tell(m))
				ctl_text_fail(0, "not copied: %s", why);
		}
}

static void
begin_batch(struct migration *m)
{
	m->batch = import_batch_new(true);
	if (m->defers_ids)
		import_batch_defer_ids(m->batch);
}

/* Have the batch preserve numbers, and record how far the move has come. */
static void
describe_move(struct migration *m)
{
	struct import_move move = {.floor = m->mark.end};

	if (m->context.folder != NULL &&
	    ctl_source_all(m->source) > move.floor + END_MARGIN)
		move.floor = ctl_source_all(m->source);
	if (!m->context.is_rill)
		move.floor += END_MARGIN;
	move.move.has_offsets = !m->context.is_rill;
	if (m->context.is_rill)
		numbering_describe(&m->indexes.header, &move);
	ctl_mark_describe(&m->mark, &move.move);
	import_batch_preserve(m->batch, &move);
}

static void *
write_in_flight(void *arg)
{
	struct migration *m = arg;
	struct batch_in_flight *f = &m->flight;

	f->outcome =
	    import_write(m->context.store, f->batch, &m->counts, f->why);
	return NULL;
}

/* Wait until the batch in flight is written.  The caller frees *done. */
static enum err
await_batch(struct migration *m, struct import_batch **done)
{
	struct batch_in_flight *f = &m->flight;

	if ((*done = f->batch) == NULL)
		return ERR_OK;
	if (f->has_thread)
		pthread_join(f->thread, NULL);
	if (f->outcome == ERR_OK) {
		tell_of_refusals(m);
	} else {
		/* It ends the migration, so it is told however much was. */
		ctl_progress_end(&m->progress);
		ctl_text_fail(0, "%s", f->why);
	}
	f->batch = NULL;
	return f->outcome;
}

/* Start to write the batch.  Only a bulk load goes on meanwhile. */
static enum err
send_batch(struct migration *m)
{
	struct batch_in_flight *f = &m->flight;
	struct import_batch *done;
	enum err e = await_batch(m, &done);

	if (e == ERR_OK &&
	    (import_batch_count(m->batch) > 0 || m->has_unwritten)) {
		m->has_unwritten = false;
		if (m->mark.is_in_move)
			describe_move(m);
		f->batch = m->batch;
		begin_batch(m);
		f->has_thread =
		    m->defers_ids &&
		    pthread_create(&f->thread, NULL, write_in_flight, m) == 0;
		if (!f->has_thread)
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

/*
 * Whether the line gets other data, which text may hold: so that nothing opens,
 * and no projection runs before all is here.
 */
static bool
is_changed(struct migration *m, struct event_line *l, char **text)
{
	if (close_if_unclear(m, l))
		return true;
	if (m->args->closed && slice_is(l->stream, "$settings"))
		*text = ctl_closing_add(l->event.data);
	else if (m->closes_lists && name_is_meta(l->stream))
		*text = ctl_choice_close_list(l);
	else
		*text = ctl_moved_definitions_disable(l);
	if (*text != NULL)
		l->event.data = slice_str(*text);
	return *text != NULL;
}

/* It was written after the preflight, or AtomPub did not show its size. */
static enum err
stop_at_oversized(
    struct migration *m, const struct event_line *l, const char *why)
{
	m->told = 0;
	m->preflight.largest = l->event.data.n + l->event.metadata.n;
	refuse_event(m, l, why);
	ctl_preflight_advise(m->preflight.largest);
	return ERR_INVALID;
}

/* A run that resumes may read events again that are already written. */
static enum err
follow_rule_change(struct migration *m, const struct ctl_part_event *ev)
{
	enum err e;

	if (!m->context.is_preserving || m->context.is_rill ||
	    !index_settings_are_in(ev->line.stream) ||
	    ev->at.commit <= m->links.move.end)
		return ERR_OK;
	/* Even an empty batch waits until the indexes are complete. */
	m->has_unwritten = m->has_unwritten || m->links.move.end > 0;
	if ((e = write_batch(m)) != ERR_OK)
		return e;
	return ctl_rule_history_apply(&m->rules, &m->context, ev);
}

/* The definition that Rill makes of the event does not count as copied. */
static enum err
take_definition(struct migration *m, const struct event_line *l)
{
	enum err e = write_batch(m);

	if (e == ERR_OK)
		e = ctl_moved_definitions_add(&m->context, l, m->batch);
	if (e == ERR_OK && import_batch_count(m->batch) > 1 &&
	    (e = write_batch(m)) == ERR_OK)
		m->counts.written--;
	return e;
}

static enum err
take_event(struct migration *m, struct ctl_part_event *ev)
{
	struct event_line l = ev->line;
	const size_t size = l.event.data.n + l.event.metadata.n;
	char *text = NULL;
	const char *why;
	bool yields;
	enum err e;

	if (!ctl_choice_fits(&m->choice, l.stream, &l.event, &why)) {
		if (size > m->choice.max_event_bytes &&
		    m->context.store != NULL && !m->args->skip_oversized)
			return stop_at_oversized(m, &l, why);
		refuse_event(m, &l, why);
		ctl_part_take_out(ev);
		return ERR_OK;
	}
	if (ctl_choice_looks_internal(l.stream))
		ctl_ledger_add(
		    &m->lookalikes, "written by an application", l.stream);
	l.has_position = ev->at.commit > 0 && !l.is_next;
	l.event.position = ev->at.commit - l.has_position;
	m->hidden += ev->lacks_data;
	if (m->context.store != NULL &&
	    ctl_moved_definitions_include(l.stream, &l.event)) {
		e = follow_rule_change(m, ev);
		return e == ERR_OK ? take_definition(m, &l) : e;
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
	/* An account that was made here first is another; --closed came first.
	 */
	yields = ctl_choice_yields(l.stream) &&
		 (l.event.number > 0 || text != NULL ||
		     (m->args->closed && !name_is_account(l.stream)));
	yields = yields || ctl_moved_groups_wants(l.stream) ||
		 slice_is(l.stream, ERASURE_STREAM);
	e = import_batch_add(m->batch, &l, 0, yields);
	free(text);
	return e;
}

/* The place goes into the store with the last events before it. */
static enum err
move_mark(struct migration *m, const char *place)
{
	size_t before;
	enum err e;

	memcpy(m->mark.place, place, sizeof(m->mark.place));
	if (m->context.store == NULL)
		return ERR_OK;
	m->has_unwritten = true;
	/* A folder's next page comes at once, and large batches are faster. */
	if (m->mark.is_in_move && m->context.folder != NULL)
		return ERR_OK;
	if (m->mark.is_in_move)
		return m->defers_ids ? send_batch(m) : write_batch(m);
	before = import_batch_count(m->batch);
	if ((e = ctl_mark_add(&m->mark, m->batch)) != ERR_OK)
		return e;
	m->counts.written -= import_batch_count(m->batch) - before;
	return write_batch(m);
}

static enum err
refresh_links(struct migration *m)
{
	enum err e = run_read(m->context.store, ctl_links_refresh, &m->links);

	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

/* Later links follow a rule that the event sets, so that is written first. */
static enum err
pass_event(struct migration *m, const struct ctl_part_event *ev)
{
	bool sets_rule = slice_is(ev->line.event.type, INDEX_SETTINGS_TYPE) &&
			 index_settings_are_in(ctl_part_stream(ev));
	enum err e = ERR_OK;

	ctl_rule_history_note(&m->rules, ev);
	if (m->context.is_preserving && ev->omitted.n > 0)
		e = ctl_links_add(&m->links, ev, m->batch);
	if (ev->at.commit > m->mark.end &&
	    ev->at.commit < EVENT_POSITION_END / 2)
		m->mark.end = ev->at.commit;
	m->has_unwritten = true;
	if (e == ERR_OK && (sets_rule || import_batch_is_full(m->batch)))
		e = sets_rule ? write_batch(m) : send_batch(m);
	return e == ERR_OK && sets_rule ? refresh_links(m) : e;
}

static enum err
take_events(struct migration *m, struct ctl_part *part)
{
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < part->n && e == ERR_OK; i++) {
		if (part->events[i].line.stream.n > 0)
			e = take_event(m, &part->events[i]);
		if (e == ERR_OK && m->context.store != NULL)
			e = pass_event(m, &part->events[i]);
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
take_link(void *migration, const struct index_link *link)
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
	const uint64_t way = ctl_source_way(m->mark.place);

	m->indexes = (struct ctl_rill_indexes){.folder = m->args->conf->data,
	    .from = way,
	    .sink = {.context = &m->context,
		.choice = &m->choice,
		.patience_ms = m->args->follow ? -1 : CTL_ASKING_PATIENCE_MS,
		.end = way,
		.take = take_link,
		.arg = m}};
	return ctl_rill_indexes_fetch(&m->indexes);
}

static enum err
catch_up_indexes(struct migration *m)
{
	enum err e = write_batch(m);

	if (e != ERR_OK ||
	    (e = ctl_rill_indexes_catch_up(&m->indexes)) != ERR_OK)
		return e;
	if (m->mark.end < m->indexes.sink.end) {
		m->mark.end = m->indexes.sink.end;
		m->has_unwritten = true;
	}
	return write_batch(m);
}

static enum err
take_indexes(struct migration *m, const struct ctl_part *page)
{
	enum err e = ctl_rill_indexes_advance(&m->indexes, page);

	if (e == ERR_OK && m->args->follow &&
	    ctl_rill_indexes_is_due(&m->indexes) &&
	    (page->n == 0 || m->mark.end >= ctl_source_all(m->source)))
		return catch_up_indexes(m);
	return e;
}

static enum err
sift_groups(struct migration *m, struct ctl_part *page)
{
	uint64_t n = 0;
	enum err e = ctl_moved_groups_sift(&m->context, page, &n);

	for (m->left += n; n > 0; n--)
		ctl_ledger_add(&m->omitted,
		    "messages of groups that are in use here", slice_str(""));
	return e;
}

static enum err
take_page(struct migration *m, struct ctl_part *page)
{
	enum err e;

	m->left += ctl_choice_take_out(&m->choice, page, &m->omitted);
	if (m->context.store == NULL)
		ctl_preflight_note(&m->preflight, &m->choice, page);
	if ((e = ctl_source_fill(m->source)) == ERR_OK)
		e = sift_groups(m, page);
	if (e == ERR_OK)
		e = take_events(m, page);
	if (e == ERR_OK && copies_indexes(m))
		e = take_indexes(m, page);
	if (e == ERR_OK && page->n > 0 && page->next[0] != '\0')
		e = move_mark(m, page->next);
	if (e == ERR_OK && m->moved != NULL && (e = write_batch(m)) == ERR_OK)
		e = ctl_moved_compare(m->moved, page);
	m->read += page->n;
	show_progress(m);
	return e;
}

/* Have streams without events go on with their numbers. */
static enum err
take_emptied(struct migration *m)
{
	struct ctl_part *part;
	enum err e;

	do {
		if ((e = ctl_source_emptied(m->source, &part)) != ERR_OK)
			return e;
		m->left += ctl_choice_take_out(&m->choice, part, &m->omitted);
		e = take_events(m, part);
	} while (e == ERR_OK && part->n > 0);
	return e == ERR_OK ? write_batch(m) : e;
}

/* Compare more of what earlier runs have copied, while others go on there. */
static enum err
look_back(struct migration *m)
{
	enum err e = ERR_OK;

	if (m->moved != NULL) {
		e = ctl_moved_look_back(m->moved);
		ctl_source_poll(
		    m->source, ctl_moved_is_whole(m->moved) && !m->is_stopping);
	}
	return e;
}

/* Once all is here, $settings too. */
static void
tell_if_open(struct migration *m)
{
	const bool would_close = m->args->closed && m->context.store == NULL;

	if (!m->is_open_told && !would_close &&
	    m->args->conf->sign_in != CONF_SIGN_IN_REQUIRED)
		ctl_closing_tell(m->context.http, m->context.store);
	if (!m->is_open_told && m->context.store != NULL)
		ctl_closing_tell_policies(m->context.store);
	m->is_open_told = true;
}

/*
 * Whether there is more once it is told to stop following.  The page in hand
 * and the next may be older than the last write before that, even if empty.
 */
static bool
catches_up(struct migration *m, const struct ctl_part *page)
{
	bool is_old = !m->is_stopping || m->has_old_page;

	m->has_old_page = !m->is_stopping && page->n > 0;
	if (!m->is_stopping) {
		ctl_source_poll(m->source, false);
		m->end = ctl_source_find_end(m->source, m->context.http);
		m->is_stopping = true;
	}
	if (m->end == 0)
		return page->n > 0;
	return (page->n > 0 || is_old) &&
	       ctl_source_way(m->mark.place) < m->end;
}

/*
 * Whether there is more for this run.  An empty page is the end, but while
 * others write there none may ever come: then it goes to where they were when
 * it had caught up, or was told to stop.
 */
static bool
goes_on(struct migration *m, const struct ctl_part *page, bool follows)
{
	uint64_t way = ctl_source_way(m->mark.place), end,
		 all = ctl_source_all(m->source);

	if (ctl_progress_is_to_stop())
		return follows && catches_up(m, page);
	if (follows || page->n == 0 || m->context.folder != NULL)
		return follows || page->n > 0;
	if (m->end == 0 && all > 0 && way >= all &&
	    (end = ctl_source_find_end(m->source, m->context.http)) > all)
		m->end = end;
	return m->end == 0 || way < m->end;
}

/* An id_backfill_go_on_f. */
static bool
may_backfill(void *arg, uint64_t ids)
{
	struct migration *m = arg;

	ctl_progress_show(&m->progress, ids, m->counts.written, ids);
	m->is_cut = ctl_progress_is_to_stop() && !m->args->follow;
	return !m->is_cut;
}

enum err
ctl_migration_backfill(struct migration *m)
{
	enum err e;

	m->progress.what = "event ids indexed";
	e = id_backfill_run(m->context.store, may_backfill, m);
	ctl_progress_end(&m->progress);
	if (e != ERR_OK)
		ctl_text_fail(
		    0, "event ids cannot be written: %s", err_text(e));
	return e;
}

enum err
ctl_migration_copy(struct migration *m)
{
	bool follows = m->args->follow && m->context.store != NULL;
	struct ctl_part *page;
	enum err e;

	m->rules.is_partial = m->mark.place[0] != '\0';
	m->links.choice = &m->choice;
	if (m->context.store != NULL && (e = refresh_links(m)) != ERR_OK)
		return e;
	if (copies_indexes(m) && (e = fetch_indexes(m)) != ERR_OK)
		return e;
	if (m->args->verify && m->context.store != NULL)
		m->moved =
		    ctl_moved_new(&m->context, &m->choice, m->mark.place);
	m->source = ctl_context_open(
	    &m->context, m->mark.place, follows, m->context.store == NULL);
	m->context.is_rill = ctl_source_is_rill(m->source);
	begin_batch(m);
	m->begun_ms = clock_mono_ms();
	do {
		e = ctl_source_next(m->source, &page);
		if (e == ERR_OK)
			e = take_page(m, page);
		if (e == ERR_OK && follows)
			e = look_back(m);
		if (e == ERR_OK && page->n == 0 &&
		    (e = write_batch(m)) == ERR_OK)
			tell_if_open(m);
	} while (e == ERR_OK && goes_on(m, page, follows));
	if (e == ERR_OK)
		e = write_batch(m);
	m->is_cut = ctl_progress_is_to_stop() && (!follows || e != ERR_OK);
	if (m->is_cut)
		e = ERR_OK;
	else if (e == ERR_OK)
		tell_if_open(m);
	if (e == ERR_OK && m->context.store != NULL && !m->is_cut)
		e = take_emptied(m);
	if (e == ERR_OK && copies_indexes(m) && !m->is_cut)
		e = catch_up_indexes(m);
	if (m->indexes.is_old && m->counts.written > 0)
		puts("A Rill before 0.4 does not list the $et- and $bc- "
		     "indexes whose events were all\nscavenged.  If it has "
		     "any, they start again at 0 here.");
	ctl_rule_history_fini(&m->rules);
	ctl_rill_indexes_fini(&m->indexes);
	ctl_progress_end(&m->progress);
	ctl_source_close(&m->source);
	import_batch_free(&m->batch);
	await_batch(m, &m->batch); /* a failure may have left one in flight */
	import_batch_free(&m->batch);
	return e;
}
