#include "config.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/config/conf.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/env_log.h"
#include "store/bdb/overlay.h"
#include "store/bdb/recovery/flush_mark.h"
#include "store/bdb/salvage/row_copy.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/segments.h"
#include "store/events/page.h"
#include "store/index/indexing.h"
#include "store/maintenance/repair/rebuild.h"
#include "store/maintenance/stray_segments.h"

/* Each may lock a page of event ids: see MAX_LOCKS in env.c. */
#define STEPS_AT_ONCE 25000

/* So many light steps count as one.  A row is written once for all of them. */
#define LIGHT_STEPS 16

#define MAX_LOG_BYTES ((uint64_t)256 << 20)

struct step_batch {
	struct rebuild *rb;
	rebuild_step_f *step;
	void *arg;
	size_t steps; /* in light ones */
};

/* A txn_body_f.  Steps cannot be taken back, so it runs again only if none was.
 */
static enum err
run_step_batch(struct txn *tx, void *arg)
{
	struct step_batch *b = arg;
	struct rebuild *rb = b->rb;
	enum err e;

	if (b->steps > 0)
		return ERR_BUSY;
	overlay_begin_bulk(tx);
	e = rows_begin(&rb->rows, tx);
	while (e == ERR_OK && !rb->is_done &&
	       b->steps < STEPS_AT_ONCE * LIGHT_STEPS && !overlay_is_full(tx)) {
		page_reset(rb->page);
		rb->is_light = false;
		if ((e = b->step(rb, b->arg)) == ERR_OK)
			b->steps += rb->is_light ? 1 : LIGHT_STEPS;
	}
	if (e == ERR_DEADLOCK && tx->lacks_chunk && b->steps > 0) {
		tx->lacks_chunk = false;
		e = ERR_OK;
	}
	return e == ERR_OK ? rows_end(&rb->rows) : e;
}

static enum err
shorten_log(struct env *env, uint64_t max_bytes)
{
	unsigned int removed;
	uint64_t bytes;
	enum err e = env_log_since_checkpoint(env, &bytes);

	if (e == ERR_OK && bytes >= max_bytes &&
	    (e = env_checkpoint(env, 0)) == ERR_OK)
		e = env_remove_logs(env, &(struct env_log_need){0}, &removed);
	return e;
}

enum err
rebuild_write(struct rebuild *rb, rebuild_step_f *step, void *arg)
{
	enum err e = ERR_OK;

	for (rb->is_done = false; e == ERR_OK && !rb->is_done;) {
		e = txn_run_once(rb->env, TXN_WRITE_LOCAL, run_step_batch,
		    &(struct step_batch){.rb = rb, .step = step, .arg = arg});
		if (e == ERR_OK && rb->rows.indexing != NULL)
			indexing_confirm(rb->rows.indexing);
		if (e == ERR_OK)
			e = shorten_log(rb->env, MAX_LOG_BYTES);
	}
	return e;
}

struct row_walk {
	struct salvage_cursor cursor;
	rebuild_step_f *step;
};

/* A rebuild_step_f.  Those for rows read no events. */
static enum err
step_to_row(struct rebuild *rb, void *arg)
{
	struct row_walk *w = arg;
	const enum err e = salvage_cursor_next(&w->cursor);

	if ((rb->is_done = e == ERR_NO_EVENT))
		return ERR_OK;
	return e == ERR_OK ? w->step(rb, &w->cursor) : e;
}

enum err
rebuild_each_row(
    struct rebuild *rb, const struct table_salvage *table, rebuild_step_f *step)
{
	struct row_walk w = {.cursor.table = table, .step = step};
	const enum err e = rebuild_write(rb, step_to_row, &w);

	salvage_cursor_fini(&w.cursor);
	return e;
}

enum err
rebuild_load(struct rebuild *rb, uint64_t id, struct named_target *t)
{
	size_t n;
	const enum err e = tbl_streams_name(rb->rows.tx, id, t->name, &n);

	if (e != ERR_OK)
		return e == ERR_CORRUPT ? ERR_NO_STREAM : e;
	return target_load(rb->rows.tx, &t->target, slice(t->name, n));
}

struct stream_tour {
	uint64_t id;
	rebuild_step_f *step;
};

/* A rebuild_step_f. */
static enum err
step_to_stream(struct rebuild *rb, void *arg)
{
	struct stream_tour *tour = arg;
	struct named_target t;
	enum err e;

	if ((rb->is_done = tour->id >= rb->rows.next.stream_id))
		return ERR_OK;
	rb->repair->on_progress(
	    rb->repair->arg, "streams", tour->id, rb->rows.next.stream_id);
	if ((e = rebuild_load(rb, tour->id, &t)) == ERR_NO_STREAM) {
		t.target = (struct target){.is_new = true};
		tbl_streams_init(&t.target.record);
		t.target.record.id = tour->id;
		e = ERR_OK;
	}
	if (e == ERR_OK && (e = tour->step(rb, &t.target)) == ERR_OK)
		tour->id++;
	return e;
}

enum err
rebuild_each_stream(struct rebuild *rb, rebuild_step_f *step)
{
	return rebuild_write(
	    rb, step_to_stream, &(struct stream_tour){.id = 1, .step = step});
}

/* Some ranges of positions, which ascend. */
static bool
is_in_ranges(const struct buf *ranges, uint64_t position)
{
	const struct position_range *all = (const void *)ranges->p;
	size_t low = 0, high = ranges->n / sizeof(*all), middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (position < all[middle].first)
			high = middle;
		else if (position >= all[middle].end)
			low = middle + 1;
		else
			return true;
	}
	return false;
}

bool
rebuild_is_in_hole(const struct rebuild *rb, uint64_t position)
{
	return is_in_ranges(&rb->holes, position);
}

static enum err
put_empty_segment(struct rebuild *rb, uint64_t first, uint64_t end)
{
	struct segment s = {.first = first,
	    .end = end,
	    .generation = rb->gathering->generation + 1};
	struct segment_writer *writer;
	enum err e = segment_writer_new(&writer, rb->gathering->dir);

	if (e == ERR_OK && (e = segment_writer_finish(writer, &s)) == ERR_OK)
		e = tbl_segments_put(rb->rows.tx, &s);
	segment_writer_free(&writer);
	rb->end = end;
	return e;
}

/* A rebuild_step_f.  Each hole gets a segment of its own, for its stand-ins. */
static enum err
name_next_segment(struct rebuild *rb, void *index)
{
	const struct segment_array *all = &rb->gathering->segments;
	size_t *i = index;
	const uint64_t first =
	    *i < all->n ? all->items[*i].first : rb->gathering->end;

	rb->rows.next.position = rb->gathering->end;
	rb->rows.next.stream_id = MAX(rb->sources->counters.stream_id, 1);
	if (rb->end < first)
		return put_empty_segment(rb, rb->end, first);
	if ((rb->is_done = *i == all->n))
		return ERR_OK;
	rb->end = all->items[*i].end;
	return tbl_segments_put(rb->rows.tx, &all->items[(*i)++]);
}

struct removal_copy {
	struct salvage_cursor cursor;
	const struct repair_source *source;
};

static bool
was_taken_from(const struct repair_source *s, uint64_t position)
{
	const struct position_range *taken = (const void *)s->taken.p;
	size_t i;

	for (i = 0; i < s->taken.n / sizeof(*taken); i++)
		if (position >= taken[i].first && position < taken[i].end)
			return true;
	return false;
}

/* A rebuild_step_f.  The store's own also hold for what a backup has given. */
static enum err
copy_next_removal(struct rebuild *rb, void *arg)
{
	struct removal_copy *c = arg;
	const enum err e = salvage_cursor_next(&c->cursor);
	uint64_t at;

	if ((rb->is_done = e == ERR_NO_EVENT))
		return ERR_OK;
	if (e != ERR_OK ||
	    tbl_segments_decode_removal(&at, c->cursor.key) != ERR_OK ||
	    rebuild_is_in_hole(rb, at) ||
	    (c->source != rb->sources && !was_taken_from(c->source, at)))
		return e;
	return tbl_segments_put_removal(rb->rows.tx, at, c->cursor.value);
}

static enum err
name_segments(struct rebuild *rb)
{
	const struct position_range tail = {
	    rb->gathering->end, EVENT_POSITION_END};
	struct removal_copy c;
	size_t i = 0;
	enum err e;

	gather_list_holes(rb->gathering, &rb->holes);
	buf_add(&rb->holes, &tail, sizeof(tail));
	if ((e = buf_error(&rb->holes)) == ERR_OK)
		e = rebuild_write(rb, name_next_segment, &i);
	for (i = rb->nsources; e == ERR_OK && i-- > 0;) {
		c = (struct removal_copy){.source = &rb->sources[i],
		    .cursor.table = rb->sources[i].tables[TABLE_SEGMENTS]};
		e = rebuild_write(rb, copy_next_removal, &c);
		salvage_cursor_fini(&c.cursor);
	}
	return e;
}

struct totals {
	uint64_t numbers; /* that the streams have ever had */
	uint64_t streams;
};

/* A tbl_streams_each_f. */
static enum err
add_to_totals(void *arg, struct slice name, const struct stream_record *r)
{
	struct totals *t = arg;

	(void)name;
	t->numbers += (uint64_t)(r->last + 1) + r->is_deleted;
	t->streams++;
	return ERR_OK;
}

/* A txn_body_f. */
static enum err
count_totals(struct txn *tx, void *totals)
{
	*(struct totals *)totals = (struct totals){0};
	return tbl_streams_each(tx,
	    &(struct tbl_streams_walk){.each = add_to_totals, .arg = totals});
}

static size_t
count_holes(const struct rebuild *rb)
{
	return rb->holes.n / sizeof(struct position_range) - 1;
}

/*
 * Two counts say how many numbers the store has given out.  The flush mark's is
 * that of the last checkpoint, so later events could make up for missing ones.
 */
static bool
has_all_numbers(const struct rebuild *rb, uint64_t numbers)
{
	const struct repair_source *own = rb->sources;
	const uint64_t counted = own->counters.position - own->skipped;
	const uint64_t marked = flush_mark_read_events(own->dir);
	const bool has_counters =
	    table_salvage_is_whole(own->tables[TABLE_COUNTERS]);

	if (!own->has_whole_log || (!has_counters && marked == 0) ||
	    numbers < MAX(counted, marked))
		return false;
	return numbers == counted || count_holes(rb) == 0 ||
	       rb->has_all_streams;
}

static void
report_unknown_losses(const struct rebuild *rb)
{
	const struct position_range *holes = (const void *)rb->holes.p;
	const struct repair_report *report = &rb->repair->report;
	const bool is_end_known =
	    rb->sources->has_whole_log &&
	    repair_source_trusts(rb->sources, TABLE_OPEN_SEGMENT) &&
	    rb->sources->counters.position == rb->end;
	size_t i;

	for (i = 0; i < count_holes(rb); i++)
		repair_report_add(report->losses,
		    "Lost: positions %" PRIu64 " to %" PRIu64
		    ", which may have had events of any stream.",
		    holes[i].first, holes[i].end - 1);
	if (!is_end_known)
		repair_report_add(report->losses,
		    "Lost: any events from position %" PRIu64
		    " on. Nothing tells whether there were more.",
		    rb->end);
	if (count_holes(rb) > 0 || !is_end_known)
		repair_report_add(report->losses,
		    "A stream whose last events were among those ends earlier, "
		    "and its numbers will recur. Whether they deleted or "
		    "erased anything, or changed an access list, an account or "
		    "$settings, cannot be known: check those before clients "
		    "connect.");
	if (!rb->has_all_streams)
		repair_report_add(report->losses,
		    "A stream whose events were all scavenged may start at 0 "
		    "again, so its numbers will recur too.");
}

/* Whether the continuous backup may have the last copy of lost events. */
static bool
lacks_own_backup(const struct rebuild *rb)
{
	const char *url = rb->repair->conf->backup_url;
	size_t i;

	for (i = 1; url != NULL && i < rb->nsources; i++)
		if (strcmp(rb->sources[i].name, url) == 0)
			return false;
	return rb->stand_ins > 0 || !rb->has_all_numbers;
}

/* A rebuild_step_f: the store goes on as one that was restored does. */
static enum err
jump_ahead(struct rebuild *rb, void *totals)
{
	const struct counters *old = &rb->sources->counters;
	const uint64_t numbers = ((const struct totals *)totals)->numbers;
	struct counters *next = &rb->rows.next;
	const uint64_t end = MAX(next->position, old->position);
	const struct position_range lost = {
	    rb->has_all_numbers ? end : MAX(rb->end, old->floor),
	    MAX(end, old->floor) + BACKUP_JUMP};
	struct backup_state state;
	enum err e;

	rb->is_done = true;
	next->position = lost.end + BACKUP_JUMP;
	next->removed = numbers - rb->events;
	rb->rows.skipped = 0;
	if ((e = tbl_counters_put_skipped(
		 rb->rows.tx, next->position - numbers)) != ERR_OK ||
	    (e = tbl_backup_add_lost(rb->rows.tx, lost)) != ERR_OK ||
	    (e = tbl_backup_get(rb->rows.tx, &state)) != ERR_OK ||
	    state.timeline == 0)
		return e;
	backup_state_fork(&state, BACKUP_ORIGIN_RESTORED);
	/* A purge removes a timeline's ancestors, and no others. */
	if (lacks_own_backup(rb))
		state.parent = 0;
	return tbl_backup_put(rb->rows.tx, &state);
}

static enum err
run_steps(struct rebuild *rb)
{
	struct totals totals;
	enum err e;

	if ((e = name_segments(rb)) != ERR_OK ||
	    (e = relist_streams(rb)) != ERR_OK ||
	    (e = losses_mark(rb)) != ERR_OK ||
	    (e = relist_old_ids(rb)) != ERR_OK ||
	    (e = txn_run_once(rb->env, TXN_READ, count_totals, &totals)) !=
		ERR_OK)
		return e;
	if (!(rb->has_all_numbers = has_all_numbers(rb, totals.numbers)))
		report_unknown_losses(rb);
	if (!rb->has_all_streams && rb->nsources > 1 &&
	    rb->gathering->has_old_copies)
		repair_report_add(rb->repair->report.notes,
		    "Events that were scavenged after the backup was made may "
		    "be back, if no limit of their stream hides them any "
		    "more.");
	rb->renumbers_indexes = totals.numbers > rb->events ||
				rb->has_erased_fields ||
				rb->erased + rb->stand_ins + rb->nameless > 0 ||
				(count_holes(rb) > 0 && !rb->has_all_numbers);
	rb->repair->events = rb->events - rb->stand_ins;
	rb->repair->streams = totals.streams - rb->nameless;
	if ((e = readers_restore_indexes(rb)) != ERR_OK ||
	    (e = rebuild_write(rb, jump_ahead, &totals)) != ERR_OK ||
	    (e = erasures_repeat_all(rb)) != ERR_OK ||
	    (e = protection_close_streams(rb)) != ERR_OK ||
	    (e = readers_restore_groups(rb)) != ERR_OK ||
	    (e = stray_segments_discard(rb->env, PERMIT_STAGED)) != ERR_OK)
		return e;
	return shorten_log(rb->env, 0);
}

enum err
rebuild_read_from(struct rebuild *rb, const struct stream_record *r,
    int64_t number, struct event *ev)
{
	struct events_gap gap;
	enum err e;

	ev->number = number < r->first ? r->first : number;
	if (ev->number > r->last)
		return ERR_NO_EVENT;
	if ((e = tbl_events_get(rb->rows.tx, rb->page, r->id, ev)) !=
		ERR_NO_EVENT ||
	    (e = tbl_events_find_gap(rb->rows.tx, r->id, ev->number, &gap)) !=
		ERR_OK)
		return e;
	ev->number = gap.to + 1;
	return tbl_events_get(rb->rows.tx, rb->page, r->id, ev);
}

enum err
rebuild_run(struct rebuild *rb)
{
	enum err e;

	rb->page = page_new();
	e = run_steps(rb);
	indexing_free(&rb->rows.indexing);
	page_free(&rb->page);
	buf_fini(&rb->holes);
	buf_fini(&rb->short_streams);
	buf_fini(&rb->excess_streams);
	buf_fini(&rb->headless);
	return e;
}
