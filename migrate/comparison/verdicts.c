#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "migrate/comparison/documents.h"
#include "migrate/comparison/verdicts.h"
#include "migrate/projections/definitions.h"
#include "migrate/switch/output.h"
#include "migrate/switch/quiet.h"
#include "migrate/way_back/mirror_fate.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/switchover.h"
#include "store/events/field_erasure.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"
#include "store/index/settings.h"
#include "store/maintenance/import/first_events.h"
#include "store/read/stream.h"
#include "store/settings/retention.h"
#include "store/write/erasure.h"

/* One of the peer's events, while it is looked up. */
struct lookup {
	struct txn *tx;
	const struct scope *scope;
	const struct migrate_event *there;
	struct page *page;
	struct stream_record record;
	struct verdict *verdict;
};

static struct slice
base_of(struct slice stream)
{
	return name_is_meta(stream) ? name_base(stream) : stream;
}

bool
verdict_can_check(const struct scope *s, struct slice stream)
{
	if (scope_is_folder(s))
		return false;
	if (name_is_account(stream))
		return scope_is_mirrored(s) || !first_events_are_in(stream);
	if (mirror_is_rule(stream))
		return scope_is_mirrored(s);
	return !name_is_reserved(stream);
}

static bool
changes_past(struct slice stream, const struct event *ev)
{
	if (slice_is(stream, DEFAULTS_STREAM))
		return memmem(ev->data.p, ev->data.n, RETENTION_MEMBER,
			   strlen(RETENTION_MEMBER)) != NULL;
	return slice_is(stream, ERASURE_STREAM) ||
	       slice_starts(stream, "$scavenges");
}

/* Whether the stream's own metadata would hide the event, were it stored. */
static enum err
would_hide(const struct lookup *l, bool *is_hidden)
{
	const struct event_line *there = &l->there->line;
	const bool is_meta = name_is_meta(there->stream);
	const struct settings_limits limits = settings_limits(
	    is_meta ? &settings_of_metastream : &l->record.settings,
	    l->record.last, clock_now_ticks());
	struct stream s;
	const enum err e = stream_lookup(l->tx, there->stream, &s);

	*is_hidden = e != ERR_OK || there->event.number < limits.first ||
		     there->event.created < limits.oldest;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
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

static enum difference_kind
compare_content(const struct migrate_event *ev, const struct event *here)
{
	const struct event *there = &ev->line.event;

	if (guid_cmp(&here->id, &there->id) != 0 ||
	    !slice_eq(here->type, there->type))
		return DIFFERENCE_CONTENT;
	if (has_data(ev, here->data) &&
	    slice_eq(here->metadata, there->metadata))
		return DIFFERENCE_NONE;
	if ((here->flags & EVENT_ERASED) != 0 ||
	    event_has_erased_fields(ev->line.stream, here))
		return DIFFERENCE_ERASED_HERE;
	if ((there->flags & EVENT_ERASED) == 0 &&
	    ((here->data.n == 0 && there->data.n > 0) ||
		event_page_is_damaged(here->data) ||
		event_page_is_damaged(here->metadata)))
		return DIFFERENCE_DAMAGED;
	return DIFFERENCE_CONTENT;
}

/* The summary has already counted the events that were displaced. */
static bool
has_position(const struct lookup *l, const struct event *here)
{
	const uint64_t commit = WIRE_POSITION(here->position),
		       theirs = l->there->at.commit;

	return scope_is_mirrored(l->scope) ||
	       !l->scope->context->is_preserving || commit == theirs ||
	       name_is_system(l->there->line.stream) ||
	       (commit > theirs &&
		   here->position < l->scope->links.move.displaced_end);
}

/* The peer's event has no counterpart; it may have been scavenged here. */
static enum err
judge_absent(const struct lookup *l)
{
	const struct event_line *there = &l->there->line;
	struct verdict *v = l->verdict;
	bool is_hidden = false;
	enum err e = ERR_OK;

	if (there->event.number > l->record.last) {
		v->is_suspect = v->is_output;
	} else {
		e = would_hide(l, &is_hidden);
		v->is_suspect = verdict_can_check(l->scope, there->stream);
	}
	if (is_hidden)
		v->is_suspect = false;
	else
		v->difference.kind = DIFFERENCE_MISSING;
	return e;
}

/*
 * A mirror may send a placeholder for what is hidden, and the peer's
 * projections make up their own ids.
 */
static enum err
excuse_stand_in(const struct lookup *l, const struct event *here)
{
	const struct event *there = &l->there->line.event;
	struct verdict *v = l->verdict;
	bool is_hidden;
	const enum err e = would_hide(l, &is_hidden);

	if (is_hidden || (v->is_output && slice_eq(here->type, there->type) &&
			     slice_eq(here->data, there->data)))
		v->difference.kind = DIFFERENCE_NONE;
	return e;
}

/* Only Rill gives categories a retention. */
static enum err
suspect_retention(const struct lookup *l)
{
	const struct settings *own = &l->record.settings;
	struct settings all = *own;
	const enum err e =
	    defaults_add_retention(l->tx, l->there->line.stream, &all);

	l->verdict->is_suspect =
	    !scope_is_folder(l->scope) &&
	    (all.max_age != own->max_age || all.max_count != own->max_count);
	return e;
}

/* Raise *newest to the position of the stream's last event. */
static enum err
find_change(struct txn *tx, struct slice stream, uint64_t *newest)
{
	struct stream_record r;
	uint64_t position;
	enum err e = tbl_streams_get(tx, stream, &r);

	if (e == ERR_OK && r.last >= r.first &&
	    (e = tbl_events_position(tx, r.id, r.last, &position)) == ERR_OK &&
	    position > *newest)
		*newest = position;
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * The mirror judges a link when it sends it.  This finds those whose ACLs have
 * changed since then, and since the switch, and those that projections wrote.
 */
static enum err
check_opening(const struct lookup *l, const struct event *here)
{
	const struct slice stream = l->there->line.stream;
	char name[STREAM_MAX_META_NAME];
	struct switchover s;
	struct slice target;
	uint64_t changed = 0;
	bool opens, is_hidden;
	enum err e = mirror_check_link(l->tx, stream, here, &target, &opens);

	if (e != ERR_OK || !opens || name_is_meta(target) ||
	    (e = would_hide(l, &is_hidden)) != ERR_OK || is_hidden ||
	    (e = tbl_switchover_get(l->tx, &s)) != ERR_OK ||
	    (e = find_change(l->tx, name_meta(name, stream), &changed)) !=
		ERR_OK ||
	    (e = find_change(l->tx, name_meta(name, target), &changed)) !=
		ERR_OK)
		return e;
	if (changed >= s.opened_at &&
	    (changed > here->position || l->verdict->is_output))
		l->verdict->difference = (struct difference){
		    .kind = DIFFERENCE_LINK, .number = here->number};
	return ERR_OK;
}

static enum err
compare_by_number(const struct lookup *l)
{
	const struct event *there = &l->there->line.event;
	struct event here = {.number = there->number};
	struct verdict *v = l->verdict;
	enum err e = ERR_NO_EVENT;

	page_reset(l->page);
	if (here.number >= l->record.first)
		e = tbl_events_get(l->tx, l->page, l->record.id, &here);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? judge_absent(l) : e;
	v->end = here.position + 1;
	if (here.number == EVENT_NUMBER_TOMB && scope_is_mirrored(l->scope))
		return ERR_OK;
	v->difference.kind = compare_content(l->there, &here);
	if (v->difference.kind == DIFFERENCE_CONTENT &&
	    scope_is_mirrored(l->scope) &&
	    !ctl_http_is_grpc(l->scope->context->http) &&
	    documents_same_by_atom(&here, there, !l->there->lacks_data))
		v->difference.kind = DIFFERENCE_NONE;
	if (scope_is_mirrored(l->scope) && guid_cmp(&here.id, &there->id) != 0)
		e = excuse_stand_in(l, &here);
	if (e == ERR_OK && v->difference.kind == DIFFERENCE_NONE &&
	    scope_is_mirrored(l->scope) && !l->scope->is_peer_rill)
		e = check_opening(l, &here);
	if (e != ERR_OK || v->difference.kind != DIFFERENCE_NONE ||
	    guid_cmp(&here.id, &there->id) != 0)
		return e;
	if (!has_position(l, &here))
		v->difference.kind = DIFFERENCE_POSITION;
	else if (v->is_first)
		e = suspect_retention(l);
	return e;
}

/* For a stream that both sides write to.  ERR_NO_EVENT: the id is unknown. */
static enum err
find_by_id(const struct lookup *l)
{
	uint64_t position;
	int64_t number;
	enum err e = tbl_event_ids_get(
	    l->tx, l->record.id, &l->there->line.event.id, &number);

	if (e != ERR_OK)
		return e;
	if ((e = tbl_events_position(l->tx, l->record.id, number, &position)) ==
	    ERR_OK)
		l->verdict->end = position + 1;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Mirrored metadata, accounts and $settings are compared by their effect. */
static enum err
compare_effect(const struct lookup *l, bool exists)
{
	const struct slice stream = l->there->line.stream;
	const enum err e = exists ? find_by_id(l) : ERR_NO_EVENT;

	l->verdict->is_suspect = e == ERR_NO_EVENT || !name_is_meta(stream) ||
				 l->scope->suspects_metadata;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
compare_shared(const struct lookup *l, bool exists)
{
	const struct event_line *there = &l->there->line;
	const enum err e = exists ? find_by_id(l) : ERR_NO_EVENT;
	enum write_origin origin;

	if (e != ERR_NO_EVENT || (exists && l->record.forgotten > 0))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	/* A Rill records this very migration, perhaps after the copy. */
	if (slice_is(there->stream, NAME_OF_AUDIT_LOG) &&
	    slice_is(there->event.type, "$ExportRequested"))
		return ERR_OK;
	/* A server that is quiet still writes down what its readers do. */
	origin = quiet_classify(l->there);
	l->verdict->difference.kind = DIFFERENCE_MISSING;
	l->verdict->difference.is_apart =
	    !l->scope->is_shared &&
	    (origin == ORIGIN_SERVER || origin == ORIGIN_PROGRESS);
	return ERR_OK;
}

static bool
is_compared(const struct scope *s, struct slice stream)
{
	if (stream.n == 0)
		return false;
	if (scope_is_mirrored(s))
		return verdict_can_check(s, base_of(stream));
	return !first_events_are_in(stream) && !index_settings_are_in(stream);
}

static enum err
check_link(const struct lookup *l)
{
	const struct scope *s = l->scope;
	enum err e = ERR_OK;

	if (!scope_is_mirrored(s) && s->context->is_preserving &&
	    l->there->omitted.n > 0)
		e = migrate_links_check(l->tx, &s->links, l->there);
	if (e == ERR_NO_EVENT)
		l->verdict->difference.kind = DIFFERENCE_INDEX_NUMBER;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
verdict_on_theirs(struct txn *tx, const struct scope *s,
    const struct migrate_event *ev, struct page *page, struct verdict *v)
{
	const struct slice stream = ev->line.stream;
	const struct event *event = &ev->line.event;
	struct lookup l;
	bool exists;
	enum err e;

	l.tx = tx;
	l.scope = s;
	l.there = ev;
	l.page = page;
	l.verdict = v;
	*v = (struct verdict){.stream = event_page_stream(ev),
	    .difference.number = event->number,
	    .changes_past = changes_past(event_page_stream(ev), event)};
	if (!is_compared(s, stream))
		return check_link(&l);
	if ((e = tbl_streams_get(tx, stream, &l.record)) == ERR_NO_STREAM)
		tbl_streams_init(&l.record);
	else if (e != ERR_OK)
		return e;
	exists = e == ERR_OK;
	v->stream_id = l.record.id;
	v->is_first = event->number == l.record.first;
	if (!scope_is_mirrored(s)) {
		if (selection_shares(stream) ||
		    definitions_include(stream, event))
			return compare_shared(&l, exists);
	} else if (name_is_reserved(stream)) {
		return compare_effect(&l, exists);
	} else {
		if ((e = output_check_theirs(
			 tx, stream, event, &v->is_output)) != ERR_OK)
			return e;
		v->difference.is_apart = v->is_output;
	}
	return exists ? compare_by_number(&l) : judge_absent(&l);
}

/* Whether only this store's being in use explains an event that it has alone.
 */
static enum err
check_own(struct txn *tx, const struct scope *s, const struct all_row *row,
    struct verdict *v)
{
	struct stream_record base;
	enum err e;

	if (!s->is_shared || row->position >= s->copied_from ||
	    (s->context->is_preserving && row->position < s->links.move.end))
		return ERR_OK;
	v->is_own = name_is_system(base_of(v->stream)) ||
		    !scope_has_seen(s, row->stream_id);
	if (!v->is_own || !name_is_meta(v->stream))
		return ERR_OK;
	if ((e = tbl_streams_get(tx, name_base(v->stream), &base)) == ERR_OK)
		v->is_own = !scope_has_seen(s, base.id);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* Whether the peer should have it.  Rill itself adds to an account. */
static bool
belongs_there(const struct scope *s, const struct event_line *l)
{
	const struct slice base = base_of(l->stream);

	if (!selection_selects(&s->selection, l->stream) ||
	    l->event.created < s->selection.filter.since)
		return false;
	if (scope_is_mirrored(s))
		return verdict_can_check(s, base);
	if (name_is_account(l->stream))
		return l->event.number == 0 && !first_events_are_in(base);
	/* A pass erases what it cannot remove yet. */
	if (s->context->reading.is_running &&
	    (l->event.flags & EVENT_ERASED) != 0)
		return false;
	return !name_is_reserved(base);
}

/* ERR_NO_EVENT: readers of its stream do not get it. */
static enum err
read_shown(struct txn *tx, const struct all_row *row, struct page *page,
    struct event_line *l)
{
	struct stream s;
	const enum err e = stream_lookup(tx, l->stream, &s);

	page_reset(page);
	l->event.number = row->number;
	if (row->number == EVENT_NUMBER_TOMB)
		return tbl_events_get(tx, page, row->stream_id, &l->event);
	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_NO_EVENT
							      : e;
	return stream_read_shown(tx, &s, page, &l->event);
}

enum err
verdict_on_leftover(struct txn *tx, const struct scope *s,
    const struct all_row *row, struct page *page, struct verdict *v)
{
	struct migrate_event ev = {.line.stream = v->stream};
	enum err e = read_shown(tx, row, page, &ev.line);

	*v = (struct verdict){
	    .stream = ev.line.stream, .difference.number = row->number};
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	v->changes_past = changes_past(v->stream, &ev.line.event);
	if (!belongs_there(s, &ev.line))
		return ERR_OK;
	if ((e = output_check_ours(
		 tx, v->stream, &ev.line.event, &v->is_output)) != ERR_OK)
		return e;
	/* Once they are moved in, projections go on here. */
	if (v->is_output && !scope_is_mirrored(s)) {
		v->is_output = false;
		if (row->position >= s->links.move.end)
			return ERR_OK;
	}
	if ((e = check_own(tx, s, row, v)) != ERR_OK || v->is_own)
		return e;
	v->difference.kind = DIFFERENCE_ONLY_HERE;
	v->is_suspect = verdict_can_check(s, base_of(v->stream));
	return ERR_OK;
}

void
verdict_record(struct scope *s, const struct verdict *v)
{
	const struct slice base = base_of(v->stream);
	const int64_t number = v->difference.number;
	const bool is_meta = name_is_meta(v->stream);
	const bool has_range = v->difference.kind != DIFFERENCE_NONE &&
			       !is_meta && number != EVENT_NUMBER_TOMB;

	if (v->is_suspect)
		findings_suspect(&s->findings, base,
		    has_range ? (struct number_range){number, number}
			      : NO_NUMBERS,
		    v->is_output);
	else if (v->difference.kind == DIFFERENCE_POSITION)
		findings_log(&s->findings, slice_str("$all"), v->difference);
	else if (v->difference.kind != DIFFERENCE_NONE)
		findings_log(&s->findings, v->stream, v->difference);
	else if (is_meta && v->end > 0 && s->suspects_metadata &&
		 verdict_can_check(s, base))
		findings_suspect(&s->findings, base, NO_NUMBERS, false);
}
