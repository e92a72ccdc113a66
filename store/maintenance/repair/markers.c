/*
 * The step of rebuild.h that marks lost events.
 *
 * A reader passes a gap in a stream without a word, so each loss gets an event.
 * Where the old table of positions still lists a lost event, its marker has its
 * number and its position.  Of any other run of lost numbers, the last one gets
 * a marker, at a free position between the stream's neighbouring events.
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
#include "store/maintenance/repair/rebuild.h"

#define MARKER_TYPE   "$lost"
#define METADATA_SIZE 80

struct marker {
	uint64_t position, stream_id;
	struct events_gap numbers; /* the last one is its own */
	struct guid id;
};

struct marking {
	struct buf markers;  /* each a struct marker */
	size_t sorted;       /* so many, from the first on, by position */
	uint64_t *free_from; /* for each hole */

	/* How far a step is. */
	struct salvage_cursor cursor;
	size_t index;
	uint64_t stream_id;
	int64_t number;
};

static struct marker *
all_markers(const struct marking *m, size_t *n)
{
	*n = m->markers.n / sizeof(struct marker);
	return (void *)m->markers.p;
}

static int
compare_markers(const void *a, const void *b)
{
	const struct marker *x = a, *y = b;

	return (x->position > y->position) - (x->position < y->position);
}

static void
sort_markers(struct marking *m)
{
	struct marker *markers = all_markers(m, &m->sorted);

	if (m->sorted > 0)
		qsort(markers, m->sorted, sizeof(*markers), compare_markers);
}

/* A tombstone has nothing to lose, and readers know it by its type. */
static struct event
describe_marker(const struct marker *m, char metadata[METADATA_SIZE])
{
	struct event ev = {.number = m->numbers.to,
	    .position = m->position,
	    .id = m->id,
	    .flags = EVENT_LOST,
	    .type = slice_str("$streamDeleted")};

	if (ev.number == EVENT_NUMBER_TOMB)
		return ev;
	snprintf(metadata, METADATA_SIZE,
	    "{\"" MARKER_TYPE "\":{\"from\":%" PRId64 ",\"to\":%" PRId64 "}}",
	    m->numbers.from, m->numbers.to);
	ev.flags |= EVENT_METADATA_IS_JSON;
	ev.type = slice_str(MARKER_TYPE);
	ev.metadata = slice_str(metadata);
	return ev;
}

static enum err
add_marker(
    struct rebuild *rb, struct marking *m, struct target *t, struct marker new)
{
	char metadata[METADATA_SIZE];
	struct event ev;
	enum err e;

	new.stream_id = t->record.id;
	guid_random(&new.id);
	ev = describe_marker(&new, metadata);
	buf_add(&m->markers, &new, sizeof(new));
	rb->events++;
	rb->markers++;
	if (ev.number != EVENT_NUMBER_TOMB)
		repair_report_events(&rb->repair->report, t->name,
		    new.numbers.from, new.numbers.to);
	if ((e = buf_error(&m->markers)) == ERR_OK &&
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
	return add_marker(rb, m, &t.target,
	    (struct marker){.position = listed.position,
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
	       bsearch(&(struct marker){.position = position}, m->markers.p,
		   m->sorted, sizeof(struct marker), compare_markers) != NULL;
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
	struct marker new = {.numbers = run};
	struct position_range between;
	enum err e = find_neighbours(rb, &t->record, run, &between);

	if (e != ERR_OK)
		return e;
	if ((e = take_position(rb, m, between, &new.position)) == ERR_OK)
		return add_marker(rb, m, t, new);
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

/* No stream ends with a gap, so one with events needs a marker in any case. */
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

/* That of the nearest event, so that retention treats markers like it. */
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
encode_marker(struct rebuild *rb, const struct marker *m, int64_t created,
    struct buf *records)
{
	char metadata[METADATA_SIZE];
	const struct event ev = describe_marker(m, metadata);
	struct named_target t;
	struct new_event ne;
	enum err e;

	if ((e = rebuild_load(rb, m->stream_id, &t)) != ERR_OK ||
	    (e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	new_event_place(&ne, m->position, created);
	block_add(records, &(struct block_record){m->stream_id, ev.number,
			       t.target.name, slice(ne.record, ne.record_len)});
	new_event_fini(&ne);
	if (name_is_system(t.target.name) && ev.number == t.target.record.last)
		buf_add(&rb->headless, &m->stream_id, sizeof(m->stream_id));
	return buf_failed(&rb->headless) ? ERR_NO_MEMORY : buf_error(records);
}

/* Give a writer the next markers, which are those of this segment. */
static enum err
write_markers(struct rebuild *rb, struct marking *m, struct segment *s,
    struct segment_writer *writer)
{
	struct buf records = {0}, packed = {0};
	size_t n;
	const struct marker *markers = all_markers(m, &n);
	int64_t created;
	enum err e = find_time_near(rb, s->first, &created);

	while (e == ERR_OK && m->index < n &&
	       markers[m->index].position < s->end) {
		buf_reset(&records);
		buf_reset(&packed);
		while (e == ERR_OK && records.n < BLOCK_BYTES && m->index < n &&
		       markers[m->index].position < s->end)
			e = encode_marker(
			    rb, &markers[m->index++], created, &records);
		if (e == ERR_OK &&
		    (e = block_pack(&packed, buf_slice(&records))) == ERR_OK)
			e = segment_writer_add(
			    writer, buf_slice(&records), buf_slice(&packed));
	}
	buf_fini(&records);
	buf_fini(&packed);
	return e;
}

/* A rebuild_step_f: write the segment of the next hole that has markers. */
static enum err
write_next_segment(struct rebuild *rb, void *arg)
{
	struct marking *m = arg;
	struct segment_writer *writer;
	struct segment s;
	size_t n;
	const struct marker *markers = all_markers(m, &n);
	enum err e;

	if ((rb->is_done = m->index == n))
		return ERR_OK;
	e = tbl_segments_find(rb->rows.tx, markers[m->index].position, &s);
	if (e == ERR_NO_EVENT)
		s = (struct segment){
		    .first = rb->end, .end = markers[n - 1].position + 1};
	else if (e != ERR_OK)
		return e;
	s.generation = rb->gathering->generation + 2;
	if ((e = segment_writer_new(&writer, rb->gathering->dir)) == ERR_OK &&
	    (e = write_markers(rb, m, &s, writer)) == ERR_OK &&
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
place_all_markers(struct rebuild *rb, struct marking *m)
{
	const bool has_holes = rb->holes.n > sizeof(struct position_range);
	enum err e = rebuild_write(rb, mark_listed_events, m);

	sort_markers(m);
	if (e != ERR_OK || (e = relist_settings(rb)) != ERR_OK ||
	    (e = run_from_start(rb, mark_next_gap, m)) != ERR_OK ||
	    (has_holes && !rb->has_all_streams &&
		(e = run_from_start(rb, mark_next_beginning, m)) != ERR_OK) ||
	    (e = run_from_start(rb, mark_next_end, m)) != ERR_OK)
		return e;
	sort_markers(m);
	e = run_from_start(rb, write_next_segment, m);
	block_reader_invalidate(rb->env);
	return e;
}

enum err
markers_place(struct rebuild *rb)
{
	struct marking m = {
	    .cursor.table = rb->sources->tables[TABLE_POSITIONS],
	    .free_from = xcalloc(
		rb->holes.n / sizeof(struct position_range), sizeof(uint64_t))};
	const enum err e = place_all_markers(rb, &m);

	salvage_cursor_fini(&m.cursor);
	buf_fini(&m.markers);
	free(m.free_from);
	return e;
}
