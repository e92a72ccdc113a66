#include "config.h"

#include <sys/param.h>

#include "lib/json/json.h"
#include "store/bdb/overlay.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/events/derived_name.h"
#include "store/index/indexing.h"
#include "store/maintenance/rewind/derived.h"
#include "store/maintenance/rewind/rewind.h"
#include "store/maintenance/upgrade.h"
#include "store/write/rows.h"

#define EVENTS_AT_ONCE 1024

struct rewinder;

/* It gets an event from the lost range, and its stream. */
typedef enum err rewind_step_f(
    struct rewinder *, struct target *, const struct event *);

struct rewinder {
	struct rewinding *request;
	rewind_step_f *step;
	uint64_t from, reached; /* positions, before and after a transaction */
	uint64_t projections;   /* that it has reset */
	struct rows rows;
	struct page *page;
};

/* Whether the server acts on it, and all before it were scavenged. */
static bool
is_irreplaceable(const struct target *t, const struct event *ev)
{
	const struct stream_record *r = &t->record;

	if (r->first == 0)
		return false;
	if (ev->number == EVENT_NUMBER_TOMB)
		return r->first > r->last;
	return ev->number == r->first && name_is_system(t->name) &&
	       !slice_starts(t->name, DERIVED_GROUP_PREFIX) &&
	       !slice_starts(t->name, DERIVED_OUTPUT_PREFIX);
}

static enum err
reload_settings(struct rewinder *w, const struct target *meta)
{
	struct event ev = {.number = meta->record.last};
	struct json_fault unused;
	struct target t;
	enum err e = target_load(w->rows.tx, &t, name_base(meta->name));

	if (e != ERR_OK || t.is_new)
		return e;
	t.record.settings = (struct settings){0};
	e = tbl_events_get(w->rows.tx, w->page, meta->record.id, &ev);
	if (e == ERR_OK && (ev.flags & EVENT_IGNORED) == 0 &&
	    !settings_read_leniently(&t.record.settings, &ev, &unused))
		return ERR_OK; /* the newer ones protect it */
	return e == ERR_OK || e == ERR_NO_EVENT ? rows_save(&w->rows, &t) : e;
}

static enum err
restore_id(
    struct rewinder *w, struct target *t, int64_t number, struct page *pg)
{
	struct event ev = {.number = number};
	int64_t known;
	enum err e;

	page_reset(pg);
	if ((e = tbl_events_get(w->rows.tx, pg, t->record.id, &ev)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	e = tbl_event_ids_get(w->rows.tx, t->record.id, &ev.id, &known);
	return e == ERR_NO_EVENT
		   ? rows_restore_id(&w->rows, t,
			 &(struct id_row){t->record.id, ev.id, number})
		   : e;
}

/*
 * An event that was sent again while the older one was hidden took over its
 * id.  Once the stream has no later events, the older ones get theirs back.
 */
static enum err
restore_ids(struct rewinder *w, struct target *t)
{
	const struct stream_record *r = &t->record;
	uint64_t position;
	struct page *pg;
	int64_t number;
	enum err e;

	if (r->forgotten == 0 || r->first > r->last)
		return ERR_OK;
	if ((e = tbl_events_position(w->rows.tx, r->id, r->last, &position)) !=
		ERR_OK ||
	    position >= w->request->end)
		return e;
	pg = page_new();
	for (number = r->last;
	     e == ERR_OK && number >= r->first && r->forgotten > 0; number--)
		e = restore_id(w, t, number, pg);
	page_free(&pg);
	return e;
}

/* A rewind_step_f. */
static enum err
undo_event(struct rewinder *w, struct target *t, const struct event *ev)
{
	enum err e;

	if (is_irreplaceable(t, ev))
		return ERR_OK;
	if ((e = rows_undo(&w->rows, t, ev)) != ERR_OK ||
	    (e = restore_ids(w, t)) != ERR_OK ||
	    (e = rows_save(&w->rows, t)) != ERR_OK)
		return e;
	return name_is_meta(t->name) ? reload_settings(w, t) : ERR_OK;
}

/* A rewind_step_f. */
static enum err
carry_event(struct rewinder *w, struct target *t, const struct event *ev)
{
	struct new_event ne = {0};
	const struct rows_event re = {
	    .event = &ne, .number = ev->number, .created = ev->created};
	enum err e;

	if (slice_starts(t->name, NAME_OF_STATES))
		return ERR_OK;
	if ((e = new_event_init(&ne, ev)) == ERR_OK &&
	    (e = rows_undo(&w->rows, t, ev)) == ERR_OK &&
	    (e = rows_add(&w->rows, t, &re)) == ERR_OK)
		e = rows_save(&w->rows, t);
	new_event_fini(&ne);
	return e;
}

/* A rewind_step_f. */
static enum err
drop_state(struct rewinder *w, struct target *t, const struct event *ev)
{
	enum err e = rewind_projection(&w->rows, t->name);

	w->projections += e == ERR_OK;
	if (e == ERR_OK || e == ERR_NO_STREAM)
		e = rows_undo(&w->rows, t, ev);
	return e == ERR_OK ? rows_save(&w->rows, t) : e;
}

static enum err
visit_previous(struct rewinder *w)
{
	struct txn *tx = w->rows.tx;
	struct block_record r;
	struct slice name;
	struct target t;
	struct event ev;
	enum err e = event_log_previous(tx, w->reached, &r);

	w->reached = e == ERR_OK ? block_record_position(&r) : 0;
	if (e != ERR_OK || w->reached < w->request->end)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	page_reset(w->page);
	if ((e = page_copy(w->page, r.stream, &name)) != ERR_OK ||
	    (e = tbl_events_copy(tx, w->page, &r, &ev)) != ERR_OK ||
	    (e = target_load(tx, &t, name)) != ERR_OK)
		return e;
	return t.record.id == r.stream_id ? w->step(w, &t, &ev) : ERR_CORRUPT;
}

static enum err
visit_some(struct txn *tx, void *arg)
{
	struct rewinder *w = arg;
	enum err e;
	size_t n;

	/* Otherwise restore_ids() would run out of locks. */
	if (w->step == undo_event)
		overlay_begin_bulk(tx);
	e = rows_begin(&w->rows, tx);
	w->reached = w->from;
	w->projections = 0;
	for (n = 0;
	     e == ERR_OK && n < EVENTS_AT_ONCE && w->reached > w->request->end;
	     n++)
		e = visit_previous(w);
	return e == ERR_OK ? rows_end(&w->rows) : e;
}

static enum err
visit_lost_events(struct env *env, struct rewinder *w, rewind_step_f *step)
{
	enum err e = ERR_OK;

	w->step = step;
	for (w->from = w->request->lost_end;
	     e == ERR_OK && w->from > w->request->end; w->from = w->reached) {
		e = txn_run_once(env, TXN_WRITE_LOCAL, visit_some, w);
		w->request->projections += w->projections;
	}
	return e;
}

/* Readers of a move's source may hold any position below the floor. */
static enum err
write_jump(struct txn *tx, void *arg)
{
	struct rewinder *w = arg;
	struct position_range lost = {w->request->end, w->request->lost_end};
	enum err e = rows_begin(&w->rows, tx);

	lost.first = MAX(lost.first, w->rows.next.floor);
	if (e != ERR_OK)
		return e;
	rows_jump(&w->rows, lost);
	return rows_end(&w->rows);
}

static bool
always_proceed(void *unused, const struct upgrade *so_far)
{
	(void)unused;
	(void)so_far;
	return true;
}

static enum err
run_steps(struct env *env, struct rewinder *w)
{
	const struct rewinding *r = w->request;
	uint64_t next;
	enum err e = tbl_counters_check(env, &next);

	if (e == ERR_OK && next > r->end && next <= r->lost_end &&
	    (e = visit_lost_events(env, w, undo_event)) == ERR_OK)
		e = rewind_indexes(env, r->end);
	w->rows.indexing = indexing_new();
	if (e == ERR_OK && next <= r->lost_end)
		e = txn_run_once(env, TXN_WRITE_LOCAL, write_jump, w);
	if (e != ERR_OK || !r->has_later_events)
		return e;
	/* A rule that is current again has a backlog; groups need its end. */
	if ((e = visit_lost_events(env, w, carry_event)) != ERR_OK ||
	    (e = visit_lost_events(env, w, drop_state)) != ERR_OK ||
	    (e = upgrade_run(
		 env, &(struct upgrade){.proceed = always_proceed})) != ERR_OK)
		return e;
	return rewind_groups(env, r->end);
}

enum err
rewind_run(struct env *env, struct rewinding *request)
{
	struct rewinder w = {.request = request, .page = page_new()};
	const enum err e = run_steps(env, &w);

	indexing_free(&w.rows.indexing);
	page_free(&w.page);
	return e;
}
