#include "config.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/comparer.h"
#include "migrate/comparison/verdicts.h"
#include "migrate/default_acl.h"
#include "migrate/sources/lookup.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/streams.h"
#include "store/process/transaction.h"

#define OVERDUE_MS 3000 /* after a later event has arrived */
#define REST_MS    10000
#define REST_RATIO 19 /* of gentle work: it takes a twentieth of the time */
#define CHEAP_MS   500

#define EVENTS_PER_MS 100 /* that a review compares */
#define LISTED        256 /* streams at once */

#define META_PREFIX "$$"

struct listing {
	struct txn *tx;
	const struct comparer *comparer;
	struct buf names; /* each with a NUL */
	size_t n;
};

void
comparer_init(struct comparer *c, const struct migrate_context *context,
    const struct selection *selection, enum comparison_kind kind)
{
	*c = (struct comparer){.scope = {.context = context,
				   .selection.max_event_bytes = SIZE_MAX,
				   .kind = kind,
				   .links.selection = &c->scope.selection,
				   .copied_from = UINT64_MAX},
	    .suspects.scope = &c->scope,
	    .is_urgent = true};
	sweep_init(&c->head, &c->scope, false);
	sweep_init(&c->review.sweep, &c->scope, true);
	if (selection != NULL)
		c->scope.selection = *selection;
	if (context->folder == NULL)
		c->http = ctl_http_copy(context->http);
}

static void
end_review(struct comparer *c)
{
	migrate_source_close(&c->review.source);
	sweep_fini(&c->review.sweep);
	c->review = (struct review){.is_read = false};
	sweep_init(&c->review.sweep, &c->scope, true);
}

void
comparer_fini(struct comparer *c)
{
	migrate_source_close(&c->review.source);
	sweep_fini(&c->review.sweep);
	sweep_fini(&c->head);
	suspects_fini(&c->suspects);
	ctl_http_close(&c->http);
	findings_fini(&c->scope.findings);
	buf_fini(&c->scope.seen);
}

/* A transaction_f. */
static enum err
read_size(struct txn *tx, void *arg)
{
	struct store_size *size = arg;
	struct counters counters;
	uint64_t skipped;
	enum err e = tbl_counters_get(tx, &counters);

	if (e == ERR_OK &&
	    (e = tbl_counters_get_skipped(tx, &skipped)) == ERR_OK)
		*size = (struct store_size){.end = counters.position,
		    .events =
			MIN(counters.position - skipped - counters.removed,
			    counters.position)};
	return e;
}

enum err
comparer_measure(const struct comparer *c, struct store_size *size)
{
	return scope_read(&c->scope, read_size, size);
}

int64_t
comparer_review_ms(const struct comparer *c, const struct store_size *size)
{
	return MAX((int64_t)(size->events / EVENTS_PER_MS), c->last_work_ms);
}

enum err
comparer_review_if_cheap(struct comparer *c)
{
	struct store_size size;
	const enum err e = comparer_measure(c, &size);

	if (e == ERR_OK && comparer_review_ms(c, &size) <= CHEAP_MS)
		c->scope.needs_review = true;
	return e;
}

/* What was refused or changed has been reported during the copy. */
enum err
comparer_prepare_page(const struct comparer *c, struct migrate_source *source,
    struct event_page *page)
{
	const struct selection *selection = &c->scope.selection;
	struct migrate_event *ev;
	const char *why;
	size_t i;
	enum err e;

	selection_filter(selection, page, NULL);
	e = migrate_source_fill(source);
	for (i = 0; i < page->n && e == ERR_OK; i++) {
		ev = &page->events[i];
		if (ev->line.stream.n == 0)
			continue;
		if (selection_fits(
			selection, ev->line.stream, &ev->line.event, &why))
			ev->is_changed = !default_acl_fits(&ev->line, NULL);
		else
			event_page_omit(ev);
	}
	return e;
}

/* The events of a transaction share their commit. */
static bool
is_before(struct log_position at, const char *cursor)
{
	const struct log_position end = event_page_position(cursor);

	return end.commit > 0 ? log_position_is_before(at, end)
			      : at.commit <= migrate_source_offset(cursor);
}

bool
comparer_is_within(const struct event_page *page, const char *cursor)
{
	if (page->n == 0)
		return true;
	if (page->events[page->n - 1].at.commit > 0)
		return is_before(page->events[page->n - 1].at, cursor);
	return migrate_source_offset(page->next) <=
	       migrate_source_offset(cursor);
}

/* By HTTP only a Rill shows positions. */
enum err
comparer_check_anchor(struct comparer *c)
{
	const struct last_event *a = &c->anchor;
	const struct lookup peer = {.http = c->http,
	    .is_rill = a->at.commit > 0 && !ctl_http_is_grpc(c->http)};
	struct event_page page = {0};
	enum err e;

	if (guid_is_zero(&a->id))
		return ERR_OK;
	e = a->at.commit > 0 ? lookup_at(&peer, a->at, &page)
			     : lookup_before(&peer, a->end, 1, &page);
	if (e == ERR_PAST_END ||
	    (e == ERR_OK &&
		(page.n == 0 ||
		    guid_cmp(&page.events[0].line.event.id, &a->id) != 0)))
		e = ERR_NO_EVENT;
	event_page_fini(&page);
	return e;
}

enum err
comparer_add_page(struct comparer *c, const struct event_page *page)
{
	const int64_t begun_ms = clock_mono_ms();
	const enum err e = sweep_add_page(&c->head, page, false);

	if (e != ERR_OK)
		return e;
	if (page->n > 0)
		c->anchor =
		    (struct last_event){page->events[page->n - 1].line.event.id,
			page->events[page->n - 1].at,
			migrate_source_offset(page->next)};
	c->ends += page->n == 0 || page->is_last;
	if (begun_ms >= c->overdue_ms && (page->n == 0 || page->is_last)) {
		sweep_give_up(&c->head, c->soon_overdue);
		c->soon_overdue = c->head.matched_end;
		c->overdue_ms = begun_ms + OVERDUE_MS;
	}
	if (c->stage == STAGE_CATCH_UP)
		c->work_ms += clock_mono_ms() - begun_ms;
	return ERR_OK;
}

static void
count_work(struct comparer *c, int64_t begun_ms)
{
	const int64_t now_ms = clock_mono_ms(), ms = now_ms - begun_ms;

	c->work_ms += ms;
	if (!c->is_urgent)
		c->resume_ms = MAX(c->resume_ms, now_ms) + REST_RATIO * ms;
}

enum err
comparer_settle(struct comparer *c)
{
	const int64_t begun_ms = clock_mono_ms();
	enum err e;

	c->suspects.reached = scope_is_mirrored(&c->scope)
				  ? MIN(c->head.position, c->head.arrived_end)
				  : c->ends;
	if ((e = suspects_check(&c->suspects)) == ERR_NO_EVENT)
		return c->head.can_walk ? sweep_walk(&c->head) : e;
	if (c->stage == STAGE_LIST)
		count_work(c, begun_ms);
	return e;
}

static void
begin_review(struct comparer *c, bool is_urgent)
{
	end_review(c);
	memcpy(c->review.until, c->head.place.cursor, sizeof(c->review.until));
	c->review.head_streams = c->head.place.streams;
	c->review.sweep.end = c->head.position;
	c->scope.findings.round++;
	c->scope.needs_review = c->has_past = false;
	c->stage = STAGE_REVIEW;
	c->is_urgent = is_urgent;
	c->work_ms = 0;
}

static void
begin_listing(struct comparer *c)
{
	snprintf(c->listed, sizeof(c->listed), META_PREFIX);
	c->scope.suspects_metadata = true;
	c->stage = STAGE_LIST;
}

/* Omit what belongs to the head.  AtomPub does not show where that begins. */
static void
cut_page(struct event_page *page, const char *until)
{
	struct migrate_event *ev;
	size_t i;

	for (i = 0; i < page->n; i++) {
		ev = &page->events[i];
		if (ev->at.commit > 0 && !is_before(ev->at, until)) {
			event_page_omit(ev);
			ev->omitted.n = 0;
		}
	}
}

static enum err
review_next_page(struct comparer *c)
{
	struct review *r = &c->review;
	struct event_page *page;
	bool is_within;
	enum err e;

	if (r->source == NULL)
		r->source = migrate_context_open(
		    c->scope.context, r->sweep.place.cursor, false, false);
	if ((e = migrate_source_next(r->source, &page)) == ERR_OK &&
	    (e = comparer_prepare_page(c, r->source, page)) == ERR_OK) {
		is_within = comparer_is_within(page, r->until);
		cut_page(page, r->until);
		e = sweep_add_page(&r->sweep, page,
		    !is_within && page->events[0].at.commit == 0);
		r->is_read = e == ERR_OK && (page->n == 0 || !is_within);
	}
	if (e == ERR_PAST_END) {
		ctl_text_fail(0,
		    "the other server's log has changed while it was compared");
		begin_review(c, true);
		return ERR_INVALID;
	}
	if (e != ERR_OK || r->is_read)
		migrate_source_close(&r->source);
	if (r->is_read)
		sweep_give_up(&r->sweep, UINT64_MAX);
	return e;
}

static enum err
advance_review(struct comparer *c)
{
	struct review *r = &c->review;

	if (r->sweep.can_walk)
		return sweep_walk(&r->sweep);
	if (!r->is_read)
		return review_next_page(c);
	c->streams_before =
	    (int64_t)r->sweep.place.streams - (int64_t)r->head_streams;
	findings_end_round(&c->scope.findings);
	end_review(c);
	c->has_past = false;
	begin_listing(c);
	return ERR_OK;
}

/* Whether the peer has the stream, or should. */
static enum err
is_wanted(const struct listing *l, struct slice base,
    const struct stream_record *meta, bool *wanted)
{
	const struct scope *s = &l->comparer->scope;
	struct stream_record r;
	enum err e;

	*wanted = verdict_can_check(s, base) &&
		  selection_selects(&s->selection, base);
	if (!*wanted || !s->is_shared || scope_has_seen(s, meta->id))
		return ERR_OK;
	e = tbl_streams_get(l->tx, base, &r);
	*wanted = e == ERR_OK && scope_has_seen(s, r.id);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* A tbl_streams_each_f.  ERR_NO_EVENT ends the walk. */
static enum err
list_name(void *arg, struct slice name, const struct stream_record *r)
{
	struct listing *l = arg;

	(void)r;
	if (l->n == LISTED || !slice_starts(name, META_PREFIX))
		return ERR_NO_EVENT;
	buf_add_slice(&l->names, name);
	buf_add_char(&l->names, '\0');
	l->n++;
	return buf_error(&l->names);
}

/* A transaction_f.  Those that are not wanted lose their first $. */
static enum err
list_metastreams(struct txn *tx, void *arg)
{
	struct listing *l = arg;
	const struct tbl_streams_walk walk = {
	    .after = slice_str(l->comparer->listed),
	    .each = list_name,
	    .arg = l};
	struct stream_record meta;
	struct slice name;
	bool wanted;
	size_t at;
	enum err e;

	l->tx = tx;
	l->n = 0;
	buf_reset(&l->names);
	if ((e = tbl_streams_each(tx, &walk)) == ERR_NO_EVENT)
		e = ERR_OK;
	for (at = 0; e == ERR_OK && at < l->names.n; at += name.n + 1) {
		name = slice_str(l->names.p + at);
		if ((e = tbl_streams_get(tx, name, &meta)) == ERR_OK &&
		    (e = is_wanted(l, name_base(name), &meta, &wanted)) ==
			ERR_OK &&
		    !wanted)
			l->names.p[at] = ' ';
	}
	return e;
}

static enum err
advance_listing(struct comparer *c)
{
	struct listing l = {.comparer = c};
	const enum err e = scope_is_folder(&c->scope)
			       ? ERR_OK
			       : scope_read(&c->scope, list_metastreams, &l);
	struct slice name;
	size_t at;

	for (at = 0; e == ERR_OK && at < l.names.n; at += name.n + 1) {
		name = slice_str(l.names.p + at);
		snprintf(c->listed, sizeof(c->listed), "$%s", name.p + 1);
		if (name_is_meta(name))
			findings_suspect(&c->scope.findings, name_base(name),
			    NO_NUMBERS, false);
	}
	buf_fini(&l.names);
	if (e == ERR_OK && l.n == 0) {
		c->stage = STAGE_REST;
		c->is_urgent = false;
		c->last_work_ms = c->work_ms;
		c->resume_ms = clock_mono_ms() + REST_MS;
	}
	return e;
}

/* Streams that found no room while many were in doubt get another chance. */
static bool
is_review_needed(const struct comparer *c)
{
	const struct findings *all = &c->scope.findings;

	return c->scope.needs_review ||
	       (c->stage == STAGE_REST && all->is_incomplete &&
		   all->n < FINDINGS_MAX / 2);
}

enum err
comparer_advance(struct comparer *c)
{
	const int64_t begun_ms = clock_mono_ms();
	enum err e;

	if (c->stage == STAGE_CATCH_UP && !c->is_caught_up)
		return ERR_NO_EVENT;
	if (is_review_needed(c) &&
	    (c->stage == STAGE_CATCH_UP || !c->is_urgent))
		begin_review(c, true);
	else if (c->stage == STAGE_CATCH_UP && c->has_past)
		c->stage = STAGE_REVIEW;
	else if (c->stage == STAGE_CATCH_UP)
		begin_listing(c);
	if (!c->is_urgent && (begun_ms < c->resume_ms || c->suspects.is_final))
		return ERR_NO_EVENT;
	if (c->stage == STAGE_REST)
		begin_review(c, false);
	e = c->stage == STAGE_REVIEW ? advance_review(c) : advance_listing(c);
	if (c->stage != STAGE_REST)
		count_work(c, begun_ms);
	return e;
}

bool
comparer_is_swept(const struct comparer *c)
{
	return !c->is_urgent && !is_review_needed(c);
}

/* They protect all other streams, so no earlier sweep is trusted with them. */
static void
suspect_rules(struct scope *s)
{
	static const char *const rules[] = {
	    DEFAULTS_STREAM, POLICIES_STREAM, POLICIES_MODE_STREAM};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(rules); i++)
		if (verdict_can_check(s, slice_str(rules[i])))
			findings_suspect(&s->findings, slice_str(rules[i]),
			    NO_NUMBERS, false);
}

/* A user who stops following has interrupted already, and waits for this. */
enum err
comparer_finish(struct comparer *c)
{
	struct ctl_progress progress = {.what = "streams compared"};
	const bool was_to_stop = ctl_progress_is_to_stop();
	enum err e = ERR_OK;

	c->is_caught_up = true;
	suspect_rules(&c->scope);
	suspects_make_final(&c->suspects);
	sweep_give_up(&c->head, UINT64_MAX);
	while (e == ERR_OK) {
		ctl_progress_look();
		if (ctl_progress_is_abandoned() ||
		    ctl_progress_is_to_stop() != was_to_stop)
			e = ERR_UNAVAILABLE;
		else if ((e = comparer_settle(c)) == ERR_NO_EVENT)
			e = comparer_advance(c);
		if (c->stage == STAGE_REVIEW && c->is_urgent)
			ctl_progress_show(&progress,
			    migrate_source_offset(c->review.sweep.place.cursor),
			    migrate_source_offset(c->review.until),
			    c->review.sweep.place.streams);
	}
	ctl_progress_end(&progress);
	c->suspects.is_final = false;
	c->head.overdue = c->head.position;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
