#include "config.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "migrate/comparison/documents.h"
#include "migrate/comparison/stream_check.h"
#include "migrate/sources/lookup.h"
#include "migrate/switch/output.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/switchover.h"
#include "store/events/page.h"
#include "store/maintenance/import/first_events.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

/* Clocks differ, and the two reads are not at the same moment. */
#define AGE_MARGIN (INT64_C(10) * CLOCK_TICKS_PER_S)

#define WINDOW 32 /* events at once */

struct check {
	const struct scope *scope;
	struct lookup peer;
	struct slice name;
	struct page *page;
	struct stream_verdict *verdict;

	/* The stream here, as of the last transaction. */
	struct txn *tx;
	struct stream here;
	bool is_shown, is_deleted;
	int64_t first_shown; /* else the next number; as of the first one */

	/* What the peer shows of these numbers, or its newest event. */
	struct event_page there;
	struct number_range window;
	struct difference found;
};

static enum err
look_up(struct txn *tx, struct check *c)
{
	const enum err e = stream_lookup(tx, c->name, &c->here);

	c->tx = tx;
	c->is_shown = e == ERR_OK;
	c->is_deleted = e == ERR_DELETED;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* The first event of a range that readers get here.  ERR_NO_EVENT: none. */
static enum err
next_shown(
    struct txn *tx, struct check *c, struct number_range r, struct event *ev)
{
	enum err e = ERR_NO_EVENT;
	int64_t number;

	if (!c->is_shown)
		return ERR_NO_EVENT;
	number = MAX(r.from, c->here.first);
	while (e == ERR_NO_EVENT && number <= MIN(r.to, c->here.last)) {
		page_reset(c->page);
		*ev = (struct event){.number = number};
		e = stream_read_shown(tx, &c->here, c->page, ev);
		if (e != ERR_NO_EVENT)
			break;
		if ((e = stream_pass_gap(tx, &c->here, &number, false)) !=
		    ERR_OK)
			break;
		number += number == ev->number;
		e = ERR_NO_EVENT;
	}
	return e;
}

/* Raise *end to behind the stream's newest event, if it is stored. */
static enum err
find_end(struct txn *tx, struct slice name, uint64_t *end)
{
	struct stream_record r;
	uint64_t position;
	enum err e = tbl_streams_get(tx, name, &r);

	if (e == ERR_OK && !r.is_deleted && r.last < r.first)
		return ERR_OK;
	if (e == ERR_OK)
		e = tbl_events_position(tx, r.id,
		    r.is_deleted ? EVENT_NUMBER_TOMB : r.last, &position);
	if (e == ERR_OK)
		*end = MAX(*end, position + 1);
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A transaction_f. */
static enum err
describe_end(struct txn *tx, void *arg)
{
	struct check *c = arg;
	char meta[STREAM_MAX_META_NAME];
	const enum err e = find_end(tx, c->name, &c->verdict->here_end);

	return e == ERR_OK ? find_end(tx, name_meta(meta, c->name),
				 &c->verdict->here_end)
			   : e;
}

/* A transaction_f. */
static enum err
describe_start(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct event ev;
	enum err e = look_up(tx, c);

	if (e != ERR_OK)
		return e;
	c->verdict->here_next = MIN(c->here.last, INT64_MAX - 1) + 1;
	e = next_shown(tx, c, (struct number_range){0, INT64_MAX}, &ev);
	c->first_shown = e == ERR_OK ? ev.number : c->verdict->here_next;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static bool
is_final(const struct difference *d)
{
	return d->kind != DIFFERENCE_NONE && !d->is_apart;
}

/* The first difference stays, unless it is apart and this one counts. */
static void
note(struct difference *found, struct difference d)
{
	if (found->kind == DIFFERENCE_NONE || (found->is_apart && is_final(&d)))
		*found = d;
}

static bool
is_about_to_expire(const struct check *c, const struct event *ev)
{
	return c->is_shown && c->here.settings.max_age > 0 &&
	       c->here.oldest > INT64_MIN + AGE_MARGIN &&
	       ev->created > c->here.oldest - AGE_MARGIN &&
	       ev->created < c->here.oldest + AGE_MARGIN;
}

/* An event that cannot be judged counts as a client's. */
static bool
is_output_here(const struct check *c, const struct event *ev)
{
	bool is;

	return output_check_ours(c->tx, c->name, ev, &is) == ERR_OK && is;
}

static bool
is_output_there(const struct check *c, const struct event *ev)
{
	bool is;

	return output_check_theirs(c->tx, c->name, ev, &is) == ERR_OK && is;
}

static void
note_only_here(struct check *c, const struct event *ev)
{
	const bool is_mirrored = scope_is_mirrored(c->scope);
	const bool is_projected = is_output_here(c, ev);

	if (is_about_to_expire(c, ev) ||
	    (is_projected && !is_mirrored &&
		ev->position >= c->scope->links.move.end))
		return;
	note(&c->found, (struct difference){DIFFERENCE_ONLY_HERE, ev->number,
			    is_mirrored && is_projected});
}

/* Whether an event that is not shown here has only outlived its $maxAge. */
static bool
has_expired(const struct check *c, int64_t number)
{
	return c->is_shown && c->here.settings.max_age > 0 &&
	       number <= c->here.last &&
	       number >=
		   settings_limits(&c->here.settings, c->here.last, 0).first;
}

/* The sweep sees to it that a copy gets the peer's newest events. */
static void
note_missing(struct check *c, const struct event *ev)
{
	const struct selection *selection = &c->scope->selection;
	struct difference d = {
	    .kind = DIFFERENCE_MISSING, .number = ev->number};
	const char *why;

	if (!scope_is_mirrored(c->scope)) {
		if (ev->number > c->here.last || is_about_to_expire(c, ev) ||
		    ev->created < selection->filter.since ||
		    !selection_fits(selection, c->name, ev, &why))
			return;
	} else if (has_expired(c, ev->number)) {
		d.kind = DIFFERENCE_EXPIRED_HERE;
		d.is_apart = true;
	} else {
		d.is_apart = is_output_there(c, ev);
	}
	note(&c->found, d);
}

static void
note_pair(struct check *c, const struct event *here, const struct event *there)
{
	bool is_apart;

	if (guid_cmp(&here->id, &there->id) == 0)
		return;
	is_apart = scope_is_mirrored(c->scope) && is_output_here(c, here);
	if (!is_apart || !slice_eq(here->type, there->type) ||
	    !slice_eq(here->data, there->data))
		note(&c->found, (struct difference){DIFFERENCE_CONTENT,
				    here->number, is_apart});
}

/* A transaction_f: merge the window with what is shown here. */
static enum err
compare_window(struct txn *tx, void *arg)
{
	struct check *c = arg;
	const struct migrate_event *there = c->there.events;
	size_t i = 0, n = c->there.n;
	struct number_range r = {
	    MAX(c->window.from, c->first_shown), c->window.to};
	struct event here = {0};
	enum err e = look_up(tx, c);

	c->found = c->verdict->difference;
	while (e == ERR_OK && !is_final(&c->found)) {
		if ((e = next_shown(tx, c, r, &here)) == ERR_NO_EVENT)
			here.number = INT64_MAX;
		else if (e != ERR_OK)
			break;
		for (; i < n && there[i].line.event.number < here.number; i++)
			note_missing(c, &there[i].line.event);
		if (e == ERR_NO_EVENT)
			return ERR_OK;
		if (i < n && there[i].line.event.number == here.number)
			note_pair(c, &here, &there[i++].line.event);
		else
			note_only_here(c, &here);
		r.from = here.number + 1;
	}
	return e;
}

static enum err
compare_from(struct check *c, int64_t from)
{
	struct stream_lookup q = {
	    .stream = c->name, .from = from, .count = WINDOW};
	enum err e = lookup_stream(&c->peer, &q, &c->there);

	c->window = (struct number_range){from, q.from - (q.from < INT64_MAX)};
	if (e == ERR_OK &&
	    (e = scope_read(c->scope, compare_window, c)) == ERR_OK)
		c->verdict->difference = c->found;
	event_page_fini(&c->there);
	return e;
}

/*
 * AtomPub does not skip what is hidden, so there the start is read twice.
 * Events behind the last one here are in the peer's log.
 */
static enum err
compare_events(struct check *c, struct number_range doubtful)
{
	const int64_t last = MAX(c->verdict->here_next - 1, 0),
		      first = MIN(c->first_shown, last);
	const struct number_range ranges[] = {{0, 0},
	    {MAX(first - WINDOW / 2, 0), first}, doubtful, {last, last}};
	int64_t unread = 0, from;
	size_t i;
	enum err e;

	for (;; unread = c->window.to + 1) {
		from = INT64_MAX;
		for (i = 0; i < ARRAY_SIZE(ranges); i++)
			if (ranges[i].to >= unread)
				from = MIN(from, MAX(ranges[i].from, unread));
		if (from == INT64_MAX)
			return ERR_OK;
		if ((e = compare_from(c, from)) != ERR_OK ||
		    c->window.to == INT64_MAX ||
		    is_final(&c->verdict->difference))
			return e;
	}
}

/* Compare tombstones, and see where the stream ends there. */
static enum err
compare_end(struct check *c)
{
	const enum err e = lookup_newest(&c->peer, c->name, &c->there);
	const int64_t last =
	    c->there.n > 0 ? c->there.events[0].line.event.number : -1;

	event_page_fini(&c->there);
	if (e != ERR_OK && e != ERR_DELETED)
		return e;
	c->verdict->there_next = MIN(last, INT64_MAX - 1) + 1;
	if (c->is_deleted != (e == ERR_DELETED))
		c->verdict->difference = (struct difference){
		    .kind = c->is_deleted ? DIFFERENCE_TOMBSTONE_HERE
					  : DIFFERENCE_TOMBSTONE_THERE};
	return ERR_OK;
}

/* ERR_NO_EVENT: readers get none. */
static enum err
read_newest(
    struct txn *tx, struct check *c, struct slice name, struct event *ev)
{
	struct stream s;
	const enum err e = stream_lookup(tx, name, &s);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_NO_EVENT
							      : e;
	page_reset(c->page);
	*ev = (struct event){.number = s.last};
	return stream_read_shown(tx, &s, c->page, ev);
}

static const struct event *
newest_there(const struct check *c)
{
	const struct event_page *page = &c->there;

	return page->n == 0 ? NULL : &page->events[page->n - 1].line.event;
}

/* A transaction_f. */
static enum err
compare_metadata(struct txn *tx, void *arg)
{
	struct check *c = arg;
	const struct event *there = newest_there(c);
	char meta[STREAM_MAX_META_NAME];
	struct event here;
	const enum err e = read_newest(tx, c, name_meta(meta, c->name), &here);

	c->tx = tx;
	c->found = c->verdict->difference;
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (!documents_same_metadata(
		e == ERR_OK ? &here : NULL, there, c->first_shown))
		note(&c->found,
		    (struct difference){.kind = DIFFERENCE_METADATA,
			.is_apart =
			    (e == ERR_OK && is_output_here(c, &here)) ||
			    (there != NULL && is_output_there(c, there))});
	return ERR_OK;
}

/*
 * The move rewrites rules, or adds one, so that they have the effect that the
 * source's had.  It has compared those.
 */
static enum err
check_moved_rule(struct txn *tx, const struct check *c,
    const struct event *here, bool *is_same)
{
	struct switchover s;
	const enum err e = tbl_switchover_get(tx, &s);

	*is_same = e == ERR_OK &&
		   here->position < MAX(s.opened_at, c->scope->links.move.end);
	return e;
}

/*
 * A transaction_f, for an account, $settings or a policy.  Each server makes up
 * its first accounts, and its first policy.
 */
static enum err
compare_definition(struct txn *tx, void *arg)
{
	struct check *c = arg;
	const bool is_account = name_is_account(c->name);
	const struct event *there = newest_there(c);
	struct event here;
	enum err e = read_newest(tx, c, c->name, &here);
	bool is_same = (e == ERR_OK) == (there != NULL);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (!is_account)
		is_same = documents_same_metadata(
		    e == ERR_OK ? &here : NULL, there, 0);
	else if (is_same && there != NULL && scope_is_mirrored(c->scope))
		is_same = documents_same_account(&here, there);
	if (!is_account && !is_same && e == ERR_OK) {
		is_same = there != NULL && guid_cmp(&here.id, &there->id) == 0;
		if (!is_same &&
		    (there == NULL || there->created < here.created) &&
		    (e = check_moved_rule(tx, c, &here, &is_same)) != ERR_OK)
			return e;
	}
	c->found = (struct difference){
	    .kind = is_same ? DIFFERENCE_NONE : DIFFERENCE_DEFINITION,
	    .is_apart =
		is_account ? first_events_are_in(c->name)
			   : e != ERR_OK && slice_is(c->name, POLICIES_STREAM)};
	return ERR_OK;
}

static enum err
compare_newest(struct check *c, struct slice name, transaction_f *compare)
{
	enum err e = lookup_newest(&c->peer, name, &c->there);

	if ((e == ERR_OK || e == ERR_DELETED) &&
	    (e = scope_read(c->scope, compare, c)) == ERR_OK)
		c->verdict->difference = c->found;
	event_page_fini(&c->there);
	return e;
}

/* A copy's metadata has been compared in the logs. */
static enum err
compare_stream(struct check *c, struct number_range doubtful)
{
	char meta[STREAM_MAX_META_NAME];
	enum err e = scope_read(c->scope, describe_start, c);

	if (e == ERR_OK && !c->is_deleted)
		e = compare_events(c, doubtful);
	if (e != ERR_OK)
		return e;
	if (c->is_deleted || is_final(&c->verdict->difference))
		return compare_end(c);
	if (scope_is_mirrored(c->scope))
		e = compare_newest(
		    c, name_meta(meta, c->name), compare_metadata);
	return e;
}

enum err
stream_check_run(const struct scope *scope, struct ctl_http *http,
    const struct finding *f, struct stream_verdict *verdict)
{
	struct check c = {.scope = scope,
	    .peer.http = http,
	    .name = f->name,
	    .page = page_new(),
	    .verdict = verdict};
	enum err e;

	assert(f->name.n <= STREAM_MAX_NAME);
	*verdict = (struct stream_verdict){0};
	e = name_is_reserved(c.name)
		? compare_newest(&c, c.name, compare_definition)
		: compare_stream(&c, f->range);
	if (e == ERR_OK && verdict->difference.kind != DIFFERENCE_NONE)
		e = scope_read(scope, describe_end, &c);
	page_free(&c.page);
	return e;
}
