/*
 * The step of rebuild.h that marks lost events.
 *
 * A reader passes a gap in a stream without a word, so each loss gets an event.
 * Where the old table of positions still lists a lost event, its stand-in has
 * its number and its position.  Of any other run of lost numbers, the last one
 * gets a stand-in, at a free position between the stream's neighbouring events.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/export/stand_ins.h"
#include "store/maintenance/repair/rebuild.h"

#define METADATA_SIZE 80

struct stand_in {
	uint64_t position, stream_id;
	struct events_gap numbers; /* the last one is its own */
	struct guid id;
};

struct marking {
	struct buf stand_ins; /* each a struct stand_in */
	size_t sorted;        /* so many, from the first on, by position */
	uint64_t *free_from;  /* for each hole */

	/* How far a step is. */
	struct salvage_cursor cursor;
	size_t index;
	uint64_t stream_id;
	int64_t number;
};

static struct stand_in *
all_stand_ins(const struct marking *m, size_t *n)
{
	*n = m->stand_ins.n / sizeof(struct stand_in);
	return (void *)m->stand_ins.p;
}

static int
compare_stand_ins(const void *a, const void *b)
{
	const struct stand_in *x = a, *y = b;

	return (x->position > y->position) - (x->position < y->position);
}

static void
sort_stand_ins(struct marking *m)
{
	struct stand_in *stand_ins = all_stand_ins(m, &m->sorted);

	if (m->sorted > 0)
		qsort(stand_ins, m->sorted, sizeof(*stand_ins),
		    compare_stand_ins);
}

/* A tombstone has nothing to lose. */
static struct event
describe_stand_in(
    const struct stand_in *m, struct slice stream, char metadata[METADATA_SIZE])
{
	struct event ev = {.number = m->numbers.to,
	    .position = m->position,
	    .id = m->id,
	    .flags = EVENT_LOST};

	stand_ins_describe(stream, &ev);
	if (ev.number == EVENT_NUMBER_TOMB)
		return ev;
	snprintf(metadata, METADATA_SIZE,
	    "{\"" STAND_INS_TYPE "\":{\"from\":%" PRId64 ",\"to\":%" PRId64
	    "}}",
	    m->numbers.from, m->numbers.to);
	ev.flags |= EVENT_METADATA_IS_JSON;
	ev.metadata = slice_str(metadata);
	return ev;
}

static enum err
add_stand_in(struct rebuild *rb, struct marking *m, struct target *t,
    struct stand_in new)
{
	char metadata[METADATA_SIZE];
	struct event ev;
	enum err e;

	new.stream_id = t->record.id;
	guid_random(&new.id);
	ev = describe_stand_in(&new, t->name, metadata);
	buf_add(&m->stand_ins, &new, sizeof(new));
	rb->events++;
	rb->stand_ins++;
	if (ev.number != EVENT_NUMBER_TOMB)
		repair_report_events(&rb->repair->report, t->name,
		    new.numbers.from, new.numbers.to);
	if ((e = buf_error(&m->stand_ins)) == ERR_OK &&
	    (e = rows_relist(&rb->rows, t, &ev)) == ERR_OK)
		e = rows_save(&rb->rows, t);
	return e;
}

static enum err
mark_listed_event(struct rebuild *rb, struct marking *m, struct all_row listed)
{
	struct stream_record old;
	struct named_target t;
	uint64_t unused;
	enum err e = rebuild_load(rb, listed.stream_id, &t);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	e = tbl_events_position(
	    rb->rows.tx, listed.stream_id, listed.number, &unused);
	if (e != ERR_NO_EVENT)
		return e;
	e = repair_source_stream(rb->sources, t.target.name, &old);
	if (e == ERR_OK ? listed.number < old.first : e != ERR_NO_STREAM)
		return e;
	return add_stand_in(rb, m, &t.target,
	    (struct stand_in){.position = listed.position,
		.numbers = {listed.number, listed.number}});
}

/* A rebuild_step_f. */
static enum err
mark_listed_events(struct rebuild *rb, void *arg)
{
	struct marking *m = arg;
	struct positions_row row;
	unsigned int slot;
	enum err e = salvage_cursor_next(&m->cursor);

	if ((rb->is_done = e == ERR_NO_EVENT))
		return ERR_OK;
	if (e != ERR_OK || tbl_positions_decode(
			       &row, m->cursor.key, m->cursor.value) != ERR_OK)
		return e;
	for (slot = 0; e == ERR_OK && slot < POSITIONS_PER_ROW; slot++)
		if ((row.has_position >> slot & 1) &&
		    rebuild_is_in_hole(rb, row.positions[slot]))
			e = mark_listed_event(rb, m,
			    (struct all_row){row.positions[slot], row.stream_id,
				(int64_t)(row.index * POSITIONS_PER_ROW +
					  slot)});
	return e;
}

static bool
is_position_taken(const struct marking *m, uint64_t position)
{
	return m->sorted > 0 &&
	       bsearch(&(struct stand_in){.position = position}, m->stand_ins.p,
		   m->sorted, sizeof(struct stand_in),
		   compare_stand_ins) != NULL;
}

/*
 * Take a position of a hole within a range.  ERR_NO_EVENT: no hole is there, so
 * nothing was lost.  ERR_TAKEN: none has room.
 */
static enum err
take_position(const struct rebuild *rb, struct marking *m,
    struct position_range within, uint64_t *position)
{
	const struct position_range *holes = (const void *)rb->holes.p;
	enum err e = ERR_NO_EVENT;
	uint64_t end;
	size_t i;

	for (i = 0; i < rb->holes.n / sizeof(*holes); i++) {
		*position = MAX(holes[i].first, within.first);
		if (*position >= (end = MIN(holes[i].end, within.end)))
			continue;
		*position = MAX(*position, m->free_from[i]);
		while (*position < end && is_position_taken(m, *position))
			++*position;
		if (*position < end) {
			m->free_from[i] = *position + 1;
			return ERR_OK;
		}
		e = ERR_TAKEN;
	}
	return e;
}

/* The positions between the events that a stream has around some numbers. */
static enum err
find_neighbours(struct rebuild *rb, const struct stream_record *r,
    struct events_gap run, struct position_range *between)
{
	const int64_t before =
	    run.to == EVENT_NUMBER_TOMB ? r->last : run.from - 1;
	uint64_t at;
	enum err e = tbl_events_position(rb->rows.tx, r->id, before, &at);

	*between = (struct position_range){
	    e == ERR_OK ? at + 1 : 0, EVENT_POSITION_END};
	if ((e == ERR_OK || e == ERR_NO_EVENT) && run.to < r->last)
		e = tbl_events_position(
		    rb->rows.tx, r->id, run.to + 1, &between->end);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
mark_run(struct rebuild *rb, struct marking *m, struct target *t,
    struct events_gap run)
{
	struct stand_in new = {.numbers = run};
	struct position_range between;
	enum err e = find_neighbours(rb, &t->record, run, &between);

	if (e != ERR_OK)
		return e;
	if ((e = take_position(rb, m, between, &new.position)) == ERR_OK)
		return add_stand_in(rb, m, t, new);
	if (e == ERR_TAKEN)
		repair_report_events(
		    &rb->repair->report, t->name, run.from, run.to);
	return ERR_OK;
}

/* Whether no reader is shown this number, so that it may have been scavenged.
 */
static bool
is_hidden_number(const struct target *t, int64_t number, int64_t last)
{
	const struct settings *s = name_is_meta(t->name)
				       ? &settings_of_metastream
				       : &t->record.settings;

	return t->record.is_deleted ||
	       number < settings_limits(s, last, clock_now_ticks()).first;
}

/* A rebuild_step_f.  The old table knows the gaps that an import has left. */
static enum err
mark_next_gap(struct rebuild *rb, void *arg)
{
	unsigned char key[EVENTS_GAP_KEY_SIZE];
	struct marking *m = arg;
	struct events_gap gap;
	struct named_target t;
	enum err e =
	    tbl_events_next_gap(rb->rows.tx, &m->stream_id, m->number, &gap);

	if (e != ERR_OK)
		return (rb->is_done = e == ERR_NO_EVENT) ? ERR_OK : e;
	m->number = gap.to + 1;
	if ((e = rebuild_load(rb, m->stream_id, &t)) != ERR_OK ||
	    is_hidden_number(&t.target, gap.to, t.target.record.last) ||
	    repair_source_has_row(rb->sources, TABLE_POSITIONS,
		tbl_events_gap_key(key, m->stream_id, gap.to)))
		return e;
	return mark_run(rb, m, &t.target, gap);
}

/* A rebuild_step_f.  Only its old record says what a stream had scavenged. */
static enum err
mark_next_beginning(struct rebuild *rb, void *arg)
{
	struct marking *m = arg;
	struct stream_record old;
	struct named_target t;
	const struct stream_record *r = &t.target.record;
	enum err e;

	if ((rb->is_done = ++m->stream_id >= rb->known_ids))
		return ERR_OK;
	if ((e = rebuild_load(rb, m->stream_id, &t)) != ERR_OK ||
	    r->first == 0 || r->first > r->last || r->settings.max_age > 0 ||
	    is_hidden_number(&t.target, r->first - 1, r->last) ||
	    (e = repair_source_stream(rb->sources, t.target.name, &old)) !=
		ERR_NO_STREAM)
		return e;
	return mark_run(rb, m, &t.target, (struct events_gap){0, r->first - 1});
}

/* No stream ends with a gap, so one with events needs a stand-in in any case.
 */
static enum err
reach_old_end(struct rebuild *rb, struct marking *m, struct target *t,
    const struct stream_end *old)
{
	struct stream_record *r = &t->record;

	if (r->last >= old->last)
		return ERR_OK;
	if (r->first <= r->last ||
	    (!old->is_deleted && !is_hidden_number(t, old->last, old->last)))
		return mark_run(
		    rb, m, t, (struct events_gap){r->last + 1, old->last});
	r->forgotten += (uint64_t)(old->last - r->last);
	r->last = old->last;
	r->first = old->last + 1;
	return rows_save(&rb->rows, t);
}

/* A rebuild_step_f. */
static enum err
mark_next_end(struct rebuild *rb, void *arg)
{
	const struct stream_end *old = (const void *)rb->short_streams.p;
	struct marking *m = arg;
	struct named_target t;
	enum err e;

	if ((rb->is_done = m->index == rb->short_streams.n / sizeof(*old)))
		return ERR_OK;
	old += m->index++;
	if ((e = rebuild_load(rb, old->id, &t)) != ERR_OK ||
	    (e = reach_old_end(rb, m, &t.target, old)) != ERR_OK ||
	    !old->is_deleted || t.target.record.is_deleted)
		return e;
	return mark_run(rb, m, &t.target,
	    (struct events_gap){EVENT_NUMBER_TOMB, EVENT_NUMBER_TOMB});
}

/* That of the nearest event, so that retention treats stand-ins like it. */
static enum err
find_time_near(struct rebuild *rb, uint64_t position, int64_t *created)
{
	struct block_record r;
	enum err e = event_log_previous(rb->rows.tx, position, &r);

	if (e == ERR_NO_EVENT)
		e = event_log_next(rb->rows.tx, position, &r);
	*created = e == ERR_OK ? event_created((const unsigned char *)r.event.p)
			       : clock_now_ticks();
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
encode_stand_in(struct rebuild *rb, const struct stand_in *m, int64_t created,
    struct buf *records)
{
	char metadata[METADATA_SIZE];
	struct named_target t;
	struct new_event ne;
	struct event ev;
	enum err e = rebuild_load(rb, m->stream_id, &t);

	if (e != ERR_OK)
		return e;
	ev = describe_stand_in(m, t.target.name, metadata);
	if ((e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	new_event_place(&ne, m->position, created);
	block_add(records, &(struct block_record){m->stream_id, ev.number,
			       t.target.name, slice(ne.record, ne.record_len)});
	new_event_fini(&ne);
	if (name_is_system(t.target.name) && ev.number == t.target.record.last)
		buf_add(&rb->headless, &m->stream_id, sizeof(m->stream_id));
	return buf_failed(&rb->headless) ? ERR_NO_MEMORY : buf_error(records);
}

/* Give a writer the next stand-ins, which are those of this segment. */
static enum err
write_stand_ins(struct rebuild *rb, struct marking *m, struct segment *s,
    struct segment_writer *writer)
{
	struct buf records = {0}, packed = {0};
	size_t n;
	const struct stand_in *stand_ins = all_stand_ins(m, &n);
	int64_t created;
	enum err e = find_time_near(rb, s->first, &created);

	while (e == ERR_OK && m->index < n &&
	       stand_ins[m->index].position < s->end) {
		buf_reset(&records);
		buf_reset(&packed);
		while (e == ERR_OK && records.n < BLOCK_BYTES && m->index < n &&
		       stand_ins[m->index].position < s->end)
			e = encode_stand_in(
			    rb, &stand_ins[m->index++], created, &records);
		if (e == ERR_OK &&
		    (e = block_pack(&packed, buf_slice(&records))) == ERR_OK)
			e = segment_writer_add(
			    writer, buf_slice(&records), buf_slice(&packed));
	}
	buf_fini(&records);
	buf_fini(&packed);
	return e;
}

/* A rebuild_step_f: write the segment of the next hole that has stand-ins. */
static enum err
write_next_segment(struct rebuild *rb, void *arg)
{
	struct marking *m = arg;
	struct segment_writer *writer;
	struct segment s;
	size_t n;
	const struct stand_in *stand_ins = all_stand_ins(m, &n);
	enum err e;

	if ((rb->is_done = m->index == n))
		return ERR_OK;
	e = tbl_segments_find(rb->rows.tx, stand_ins[m->index].position, &s);
	if (e == ERR_NO_EVENT)
		s = (struct segment){
		    .first = rb->end, .end = stand_ins[n - 1].position + 1};
	else if (e != ERR_OK)
		return e;
	s.generation = rb->gathering->generation + 2;
	if ((e = segment_writer_new(&writer, rb->gathering->dir)) == ERR_OK &&
	    (e = write_stand_ins(rb, m, &s, writer)) == ERR_OK &&
	    (e = segment_writer_finish(writer, &s)) == ERR_OK) {
		rb->rows.next.position = rb->end = MAX(rb->end, s.end);
		e = tbl_segments_put(rb->rows.tx, &s);
	}
	segment_writer_free(&writer);
	return e;
}

static enum err
run_from_start(struct rebuild *rb, rebuild_step_f *step, struct marking *m)
{
	m->index = m->stream_id = 0;
	m->number = 0;
	return rebuild_write(rb, step, m);
}

static enum err
place_all_stand_ins(struct rebuild *rb, struct marking *m)
{
	const bool has_holes = rb->holes.n > sizeof(struct position_range);
	enum err e = rebuild_write(rb, mark_listed_events, m);

	sort_stand_ins(m);
	if (e != ERR_OK || (e = relist_settings(rb)) != ERR_OK ||
	    (e = run_from_start(rb, mark_next_gap, m)) != ERR_OK ||
	    (has_holes && !rb->has_all_streams &&
		(e = run_from_start(rb, mark_next_beginning, m)) != ERR_OK) ||
	    (e = run_from_start(rb, mark_next_end, m)) != ERR_OK)
		return e;
	sort_stand_ins(m);
	e = run_from_start(rb, write_next_segment, m);
	block_reader_invalidate(rb->env);
	return e;
}

enum err
losses_mark(struct rebuild *rb)
{
	struct marking m = {
	    .cursor.table = rb->sources->tables[TABLE_POSITIONS],
	    .free_from = xcalloc(
		rb->holes.n / sizeof(struct position_range), sizeof(uint64_t))};
	const enum err e = place_all_stand_ins(rb, &m);

	salvage_cursor_fini(&m.cursor);
	buf_fini(&m.stand_ins);
	free(m.free_from);
	return e;
}
