#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/access/defaults.h"
#include "store/events/field_erasure.h"
#include "store/events/name.h"
#include "store/events/tag_rule.h"
#include "store/maintenance/continuous_backup/repository.h"
#include "store/maintenance/erasure/erase.h"
#include "store/maintenance/one_stream/erased_since.h"
#include "store/maintenance/one_stream/saved_stream.h"
#include "store/maintenance/one_stream/stored_events.h"
#include "store/maintenance/one_stream/stream_restore.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

#define BATCH_EVENTS 500
#define BATCH_BYTES  ((size_t)1 << 20)

#define REFUSE(r, ...) \
	(snprintf((r)->why, sizeof((r)->why), __VA_ARGS__), ERR_INVALID)
#define NAME(s)      (int)(s).n, (s).p
#define ANOTHER_NAME "restore it under another name, with --as NAME."

/* The first of the saved events, as the target has them in a row. */
struct run {
	int64_t first; /* its number there */
	uint64_t n;
	bool is_copy;
};

struct restoring {
	struct stream_restore *request;
	struct saved_stream *saved;
	struct stream_terms source, other, *target; /* target: one of the two */
	struct erased_since erased;
	struct run run;
	struct settings own,
	    real; /* the target's limits, once it is restored */
	struct buf metadata;
	struct buf fields; /* that the event in hand has lost */
	struct field_erasure erasure;
};

/* Neither is of a system stream. */
static bool
is_same(const struct event *a, const struct event *b)
{
	return guid_cmp(&a->id, &b->id) == 0 && slice_eq(a->type, b->type) &&
	       (((a->flags | b->flags) &
		    (EVENT_ERASED | EVENT_FIELDS_ERASED)) != 0 ||
		   (slice_eq(a->data, b->data) &&
		       slice_eq(a->metadata, b->metadata)));
}

static enum err
explain(struct stream_restore *r, enum err e)
{
	if (e != ERR_OK && r->why[0] == '\0')
		snprintf(r->why, sizeof(r->why),
		    "The stream could not be restored: %s. Repeat the command; "
		    "it writes nothing twice.",
		    err_text(e));
	return e;
}

static enum err
read_target(struct stream_restore *r, struct stream_terms *t)
{
	enum err e = submit_catch_up(r->store);

	t->name = r->target;
	if (e == ERR_OK)
		e = transaction_read(r->store, stream_terms_read, t);
	if (e == ERR_OK && t->is_tombstoned)
		return REFUSE(r,
		    "%.*s was deleted for good, and its name cannot be used "
		    "again; " ANOTHER_NAME,
		    NAME(r->target));
	return e;
}

enum err
stream_restore_check(struct stream_restore *r)
{
	struct stream_terms t = {0};
	const enum err e = read_target(r, &t);

	stream_terms_fini(&t);
	return explain(r, e);
}

/* Go on with a run, or begin another.  *next is the event that it lacks. */
static enum err
extend_run(struct run *run, struct saved_stream *saved, struct event *next,
    const struct event *ev)
{
	enum err e = ERR_OK;

	if (run->n > 0 &&
	    (run->n == saved->facts.events || !is_same(next, ev))) {
		run->n = 0;
		e = saved_stream_first(saved, next);
	}
	if (e != ERR_OK || !is_same(next, ev))
		return e;
	if (run->n == 0)
		*run = (struct run){.first = ev->number};
	run->is_copy |= ev->position != next->position;
	return ++run->n < saved->facts.events ? saved_stream_next(saved, next)
					      : ERR_OK;
}

/* The last whole run, or else one at the target's end, or else none. */
static enum err
find_run(struct restoring *g)
{
	struct stored_events w = {
	    .store = g->request->store, .stream = g->target->name};
	struct run run = {0}, whole = {0};
	const struct event *ev;
	struct event next;
	enum err e = saved_stream_first(g->saved, &next);

	while (e == ERR_OK && (e = stored_events_next(&w, &ev)) == ERR_OK &&
	       ev->number <= g->target->last) {
		e = extend_run(&run, g->saved, &next, ev);
		if (run.n == g->saved->facts.events)
			whole = run;
	}
	stored_events_fini(&w);
	g->run = whole.n > 0 ? whole : run;
	if (g->run.n == 0)
		g->run = (struct run){.first = g->target->last + 1};
	g->run.is_copy |= g->run.n < g->saved->facts.events;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Whether a new run may hide the event.  *saved advances to its number. */
static enum err
is_dispensable(
    struct restoring *g, struct event *saved, const struct event *ev, bool *is)
{
	const struct stream_terms *t = g->target;
	const struct settings_limits limits =
	    settings_limits(&t->real, t->last, clock_now_ticks());
	enum err e = ERR_OK;

	*is = false;
	if (t != &g->source || ev->number > g->saved->terms.last)
		return ERR_OK;
	while (e == ERR_OK && saved->number < ev->number)
		e = saved_stream_next(g->saved, saved);
	if (e == ERR_OK && saved->number == ev->number)
		*is = is_same(saved, ev);
	else
		*is = ev->number < limits.first || ev->created < limits.oldest;
	if (e == ERR_NO_EVENT)
		saved->number = EVENT_NUMBER_TOMB;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Older events behind newer ones would give every reader a wrong state. */
static enum err
check_nothing_newer(struct restoring *g)
{
	struct stream_restore *r = g->request;
	struct stored_events w = {.store = r->store,
	    .stream = r->target,
	    .from = g->target->own.truncate_before};
	const struct event *ev = NULL;
	struct event saved;
	enum err e = saved_stream_first(g->saved, &saved);
	bool may_hide = true;

	while (e == ERR_OK && may_hide &&
	       (e = stored_events_next(&w, &ev)) == ERR_OK)
		e = is_dispensable(g, &saved, ev, &may_hide);
	if (e == ERR_OK)
		e = REFUSE(r,
		    "Event %" PRId64
		    " of %.*s is not in the backup's stream, and "
		    "the restored events cannot go before it; " ANOTHER_NAME,
		    ev->number, NAME(r->target));
	stored_events_fini(&w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A txn_body_f. */
static enum err
read_category_rules(struct txn *tx, void *arg)
{
	struct restoring *g = arg;
	struct stream_restore *r = g->request;
	const struct slice from = name_category(r->source);
	const struct tag_rules *rules = NULL;
	const enum err e = defaults_get_tag_rules(tx, &rules);
	size_t i;

	for (i = 0; e == ERR_OK && rules != NULL && i < rules->n; i++)
		r->loses_tags |=
		    from.n > 0 && !slice_eq(from, name_category(r->target)) &&
		    slice_eq(
			from, tag_rules_field(rules, i, TAG_RULE_CATEGORY));
	g->real = g->own;
	return e == ERR_OK ? defaults_add_retention(tx, r->target, &g->real)
			   : e;
}

/* The number of the target's last event, once it is restored. */
static int64_t
predict_last(const struct restoring *g)
{
	return g->target->last + (int64_t)(g->saved->facts.events - g->run.n);
}

/* Copies have new times, but a mistaken $maxAge would soon hide them too. */
static enum err
check_retention(struct restoring *g)
{
	const struct settings *then = &g->saved->terms.real;
	const struct settings_limits limits =
	    settings_limits(&g->real, predict_last(g), clock_now_ticks());

	if ((g->own.max_count == 0 && g->real.max_count != then->max_count &&
		limits.first > g->run.first) ||
	    (g->own.max_age == 0 && g->real.max_age != then->max_age &&
		limits.oldest > g->saved->facts.oldest))
		return REFUSE(g->request,
		    "$categoryRetention in $settings would hide events of "
		    "%.*s; "
		    "change it first, or " ANOTHER_NAME,
		    NAME(g->request->target));
	return ERR_OK;
}

static bool
have_same_limits(const struct settings *a, const struct settings *b)
{
	return a->truncate_before == b->truncate_before &&
	       a->max_age == b->max_age && a->max_count == b->max_count;
}

/* Whether the new limits may show events after the run that are hidden now. */
static bool
uncovers_later_events(const struct restoring *g)
{
	const struct stream_terms *t = g->target;
	const int64_t next = g->run.is_copy ? g->run.first + (int64_t)g->run.n
					    : g->saved->terms.last + 1;

	return g->run.n > 0 && next <= t->last &&
	       (settings_limits(&t->real, t->last, clock_now_ticks()).first >
		       next ||
		   t->real.max_age != g->real.max_age);
}

/*
 * Only the rights of the moment and those of today are known.  After two
 * changes, later events may have been written and hidden under stricter ones.
 */
static enum err
check_later_events(struct restoring *g)
{
	struct stream_restore *r = g->request;
	uint64_t changes = 0;
	const enum err e =
	    uncovers_later_events(g)
		? stream_terms_count_changes(r->store, r->target,
		      &g->saved->terms, g->saved->facts.end, &changes)
		: ERR_OK;

	if (e != ERR_OK || changes < 2)
		return e;
	return REFUSE(r,
	    "Later events of %.*s would come back too, and may have been "
	    "closed to its readers of today. Choose a later moment, "
	    "or " ANOTHER_NAME,
	    NAME(r->target));
}

static enum err
plan_metadata(struct restoring *g)
{
	const struct terms_choice choice = {&g->saved->terms, &g->source,
	    g->target, g->run.first, g->run.n == 0};
	const struct slice old = g->target->document.n > 0
				     ? buf_slice(&g->target->document)
				     : slice_str("{}");
	struct stream_restore *r = g->request;
	enum err e;

	g->own = stream_terms_choose_limits(&choice);
	if ((e = transaction_read(r->store, read_category_rules, g)) !=
		ERR_OK ||
	    (e = check_retention(g)) != ERR_OK ||
	    (g->run.n == g->saved->facts.events &&
		have_same_limits(&g->own, &g->target->own)) ||
	    (e = check_later_events(g)) != ERR_OK)
		return e;
	e = stream_terms_print_metadata(&g->metadata, &choice, &g->own);
	if (e == ERR_DENIED && g->target == &g->source)
		return REFUSE(r,
		    "%.*s is open to users who could not read it at that "
		    "moment. "
		    "Close it to them first, or " ANOTHER_NAME,
		    NAME(r->target));
	if (e == ERR_DENIED)
		return REFUSE(r,
		    "The stream policies would open %.*s to more users than "
		    "the "
		    "original; choose a name that the same rule covers.",
		    NAME(r->target));
	if (e == ERR_INVALID)
		return REFUSE(r,
		    "The original's access lists are too long for one stream; "
		    "choose a name in its category.");
	r->sets_metadata = !slice_eq(buf_slice(&g->metadata), old);
	return e;
}

static enum err
load_erased(struct restoring *g)
{
	struct stream_restore *r = g->request;
	const enum err e = erased_since_load(&g->erased);

	if (e != ERR_OK && r->backup != NULL)
		snprintf(r->why, sizeof(r->why), "%s", r->backup->bucket.why);
	return e;
}

/* An erase_each_f. */
static void
ignore_entry(void *arg, const struct entry *entry)
{
	(void)arg, (void)entry;
}

/*
 * Erase from a copy of a saved event what the original has lost, and leave the
 * list of those fields in the struct.  *has_changed: it had some of that.
 */
static enum err
repeat_erasure(struct restoring *g, const struct event *saved,
    struct event *copy, bool *has_changed)
{
	enum err e;

	buf_reset(&g->fields);
	if ((*has_changed = erased_since_has(&g->erased, saved))) {
		erasure_blank(g->request->target, copy);
		return ERR_OK;
	}
	if ((e = erased_since_fields(&g->erased, saved, &g->fields)) ==
		ERR_OK &&
	    (e = field_erasure_apply(
		 &g->erasure, buf_slice(&g->fields), copy)) == ERR_OK)
		*has_changed = g->erasure.has_changed;
	return e;
}

/* Count a saved event, which the target has as stored; NULL: not yet. */
static enum err
count_event(struct restoring *g, const struct event *saved,
    const struct event *stored, bool erases)
{
	struct stream_restore *r = g->request;
	const bool is_blank =
	    stored != NULL && (stored->flags & EVENT_ERASED) != 0;
	struct event copy = stored != NULL ? *stored : *saved;
	bool is_due = false;
	enum err e = ERR_OK;

	if (stored == NULL || stored->position != saved->position)
		e = repeat_erasure(g, saved, &copy, &is_due);
	r->erased += (copy.flags & EVENT_ERASED) != 0;
	r->partly_erased += event_has_erased_fields(r->target, &copy);
	if (e != ERR_OK || !erases || is_blank || !is_due)
		return e;
	assert(stored != NULL);
	return erase_run(r->store,
	    &(struct erase){
		.choice = {.stream = r->target, .number = stored->number},
		.fields = buf_slice(&g->fields),
		.login = r->login,
		.reason = slice_str("a restored copy of an erased event"),
		.each = ignore_entry});
}

/*
 * Compare the run with the saved events, and count them under these limits.  A
 * copy whose original was erased meanwhile is erased too, if erases.
 */
static enum err
survey(struct restoring *g, struct settings_limits limits, bool erases)
{
	struct stream_restore *r = g->request;
	struct stored_events w = {
	    .store = r->store, .stream = r->target, .from = g->run.first};
	const struct event *ev = NULL;
	int64_t number = g->target->last;
	struct event saved;
	enum err e = saved_stream_first(g->saved, &saved);
	uint64_t i;

	r->shown = r->erased = r->partly_erased = 0;
	for (i = 0; e == ERR_OK; i++) {
		ev = NULL;
		if (i < g->run.n &&
		    ((e = stored_events_next(&w, &ev)) != ERR_OK ||
			!is_same(&saved, ev)))
			break;
		r->shown += ev == NULL ? ++number >= limits.first
				       : ev->number >= limits.first &&
					     ev->created >= limits.oldest;
		if ((e = count_event(g, &saved, ev, erases)) == ERR_OK)
			e = saved_stream_next(g->saved, &saved);
	}
	stored_events_fini(&w);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (i < g->saved->facts.events)
		return REFUSE(r,
		    "Events of %.*s were removed meanwhile; repeat the "
		    "command.",
		    NAME(r->target));
	return r->shown > 0
		   ? ERR_OK
		   : REFUSE(r,
			 "$maxAge or $maxCount of %.*s hides all of these "
			 "events by now; " ANOTHER_NAME,
			 NAME(r->target));
}

static enum err
plan(struct restoring *g)
{
	struct stream_restore *r = g->request;
	enum err e;

	if ((e = read_target(r, g->target)) != ERR_OK ||
	    (g->target != &g->source &&
		(e = transaction_read(
		     r->store, stream_terms_read, &g->source)) != ERR_OK) ||
	    (e = find_run(g)) != ERR_OK ||
	    (g->run.n == 0 && (e = check_nothing_newer(g)) != ERR_OK) ||
	    (e = plan_metadata(g)) != ERR_OK ||
	    (g->run.is_copy && (e = load_erased(g)) != ERR_OK))
		return e;
	if (g->erased.is_in_doubt && g->run.n < g->saved->facts.events &&
	    !r->is_forced)
		return REFUSE(r,
		    "Events were erased after this backup was made, and no "
		    "record "
		    "says whether these were among them. To restore them "
		    "anyway, "
		    "add --force, and then repeat the erasures that $erasures "
		    "lists.");
	r->first = g->run.first;
	r->are_copies = g->run.is_copy;
	if (g->target == &g->source && (g->run.n == 0 || !g->run.is_copy) &&
	    g->target->last > g->saved->terms.last)
		r->later = (uint64_t)(g->target->last - g->saved->terms.last);
	return survey(g,
	    settings_limits(&g->real, predict_last(g), clock_now_ticks()),
	    false);
}

/*
 * A stream remembers the ids of events that are gone.  Only KurrentDB's rules
 * let it have them again, and only if the append expects its very version.
 */
static enum err
submit_events(struct stream_restore *r, struct append *list)
{
	struct append *a;
	enum err e;

	for (a = list; a != NULL; a = a->next) {
		a->kind = APPEND_EVENTS;
		a->as_kurrentdb = true;
		a->who = identity_server();
	}
	e = submit_change(r->store, &(struct change){.appends = list});
	if (e == ERR_WRONG_VERSION || e == ERR_DELETED)
		return REFUSE(r,
		    "Somebody else has written to %.*s meanwhile. Stop them, "
		    "and repeat the command.",
		    NAME(r->target));
	return e;
}

/* Write the metadata, and these events with it unless they are NULL. */
static enum err
put_metadata(struct restoring *g, struct append *events)
{
	char raw[STREAM_MAX_META_NAME];
	struct event ev = {.flags = EVENT_DATA_IS_JSON,
	    .type = slice_str("$metadata"),
	    .data = buf_slice(&g->metadata)};
	struct new_event ne;
	struct append a = {.stream = name_meta(raw, g->target->name),
	    .expected = g->target->meta_last,
	    .events = &ne,
	    .n = 1,
	    .next = events};
	enum err e;

	guid_random(&ev.id);
	if ((e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	e = submit_events(g->request, &a);
	new_event_fini(&ne);
	g->target->meta_last = a.current;
	return e;
}

/* The first write to a deleted stream makes it anew, with a $tb of its own. */
static enum err
show_run(struct restoring *g)
{
	const enum err e = put_metadata(g, NULL);

	return e == ERR_OK && settings_soft_deleted(&g->target->own)
		   ? put_metadata(g, NULL)
		   : e;
}

/*
 * Append *next and some more; it becomes the first that is left.  A new run
 * begins together with its metadata.  So no copy is ever without its access
 * list, and nothing is hidden if somebody else has appended.
 */
static enum err
copy_batch(struct restoring *g, struct event *next, struct new_event *room)
{
	struct stream_restore *r = g->request;
	struct append a = {
	    .stream = r->target, .expected = g->target->last, .events = room};
	enum err e = ERR_OK;
	struct event copy;
	size_t bytes = 0;
	bool unused;

	while (e == ERR_OK && a.n < BATCH_EVENTS && bytes < BATCH_BYTES) {
		copy = *next;
		if ((e = repeat_erasure(g, next, &copy, &unused)) != ERR_OK ||
		    (e = new_event_init(&room[a.n], &copy)) != ERR_OK)
			break;
		bytes += room[a.n++].record_len;
		e = saved_stream_next(g->saved, next);
	}
	if (a.n > 0 && (e == ERR_OK || e == ERR_NO_EVENT))
		e = g->run.n == 0 && r->sets_metadata ? put_metadata(g, &a)
						      : submit_events(r, &a);
	if (e == ERR_OK) {
		g->run.n += a.n;
		g->target->last += (int64_t)a.n;
		r->copied += a.was_there ? 0 : a.n;
		r->on_progress(r->arg, g->run.n);
	}
	while (a.n > 0)
		new_event_fini(&room[--a.n]);
	return e;
}

static enum err
copy_events(struct restoring *g)
{
	struct new_event *room = xcalloc(BATCH_EVENTS, sizeof(*room));
	struct event next;
	enum err e = saved_stream_first(g->saved, &next);
	uint64_t i;

	for (i = 0; i < g->run.n && e == ERR_OK; i++)
		e = saved_stream_next(g->saved, &next);
	while (e == ERR_OK && g->run.n < g->saved->facts.events)
		e = copy_batch(g, &next, room);
	free(room);
	return e;
}

static enum err
write_and_check(struct restoring *g)
{
	struct stream_restore *r = g->request;
	const struct stream_terms *t = g->target;
	enum err e = r->sets_metadata && g->run.n > 0 ? show_run(g) : ERR_OK;

	if (e == ERR_OK && g->run.n < g->saved->facts.events)
		e = copy_events(g);
	if (e != ERR_OK || (e = read_target(r, g->target)) != ERR_OK ||
	    (g->run.is_copy && (e = load_erased(g)) != ERR_OK) ||
	    (e = survey(g,
		 settings_limits(&t->real, t->last, clock_now_ticks()),
		 true)) != ERR_OK)
		return e;
	return have_same_limits(&t->own, &g->own)
		   ? ERR_OK
		   : REFUSE(r,
			 "The metadata of %.*s was changed meanwhile; check "
			 "it, "
			 "and repeat the command.",
			 NAME(r->target));
}

enum err
stream_restore_run(struct stream_restore *r, struct saved_stream *saved)
{
	struct restoring g = {.request = r,
	    .saved = saved,
	    .source.name = r->source,
	    .erased = {.store = r->store,
		.saved = saved,
		.source = r->source,
		.target = r->target,
		.backup = r->backup,
		.own = r->own}};
	enum err e;

	assert(saved->facts.events > 0 && !name_is_system(r->target));
	g.target = slice_eq(r->source, r->target) ? &g.source : &g.other;
	if ((e = plan(&g)) == ERR_OK && r->is_dry_run)
		r->copied = saved->facts.events - g.run.n;
	else if (e == ERR_OK)
		e = write_and_check(&g);
	stream_terms_fini(&g.source);
	stream_terms_fini(&g.other);
	erased_since_fini(&g.erased);
	buf_fini(&g.metadata);
	buf_fini(&g.fields);
	field_erasure_fini(&g.erasure);
	return explain(r, e);
}
