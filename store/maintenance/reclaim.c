#include "config.h"

#include <assert.h>
#include <sys/param.h>

#include "store/bdb/disk_space.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/pace.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/rewrite.h"
#include "store/maintenance/stray_segments.h"

/*
 * A segment is full at this part of the store, within bounds.  The open one
 * keeps its file's size when it is closed, so a small store has small segments.
 */
#define SEGMENTS_PER_STORE 64
#define MIN_SEGMENT_BYTES  ((uint64_t)16 << 20)
#define MAX_SEGMENT_BYTES  ((uint64_t)128 << 20)

/* Below this part of a full one, a segment is small.  So many are merged. */
#define SMALL_PART     16
#define MIN_SMALL_ONES 8

/* A run ends once it has so many, since its rewrite keeps them in memory. */
#define ENOUGH_REMOVALS 500000

/*
 * The most that one transaction deletes of the open segment.  A row itself
 * counts as so many of its bytes.
 */
#define DELETED_AT_ONCE_BYTES ((uint64_t)2 << 20)
#define BYTES_PER_ROW         2048

struct open_segment {
	uint64_t first, end; /* end is after its last packed row */
	uint64_t bytes, events;
	bool seals; /* in: pack the tail first */
};

/* The closed segments, in order. */
struct segment_list {
	struct buf all;
	uint64_t bytes, largest_bytes;
};

/* A txn_body_f.  In a write, the list is a committed one. */
static enum err
list_segments(struct txn *tx, void *arg)
{
	struct segment_list *list = arg;
	struct segment s = {.end = 0};
	struct counters counters;
	enum err e = tbl_counters_get(tx, &counters);

	buf_reset(&list->all);
	list->bytes = list->largest_bytes = 0;
	while (
	    e == ERR_OK && (e = tbl_segments_find(tx, s.end, &s)) == ERR_OK) {
		buf_add(&list->all, &s, sizeof(s));
		list->bytes += s.bytes;
		list->largest_bytes = MAX(list->largest_bytes, s.bytes);
	}
	return e == ERR_NO_EVENT ? buf_error(&list->all) : e;
}

static size_t
count_segments(const struct segment_list *list)
{
	return list->all.n / sizeof(struct segment);
}

static const struct segment *
segment_at(const struct segment_list *list, size_t i)
{
	return (const struct segment *)(const void *)list->all.p + i;
}

enum err
reclaim_count_bytes(struct env *env, uint64_t *bytes)
{
	struct segment_list list = {0};
	enum err e = txn_run_once(env, TXN_READ, list_segments, &list);

	*bytes = list.bytes;
	buf_fini(&list.all);
	return e;
}

static enum err
find_full_size(struct env *env, const struct reclaim *r, uint64_t *bytes)
{
	enum err e;

	if ((*bytes = r->segment_bytes) > 0)
		return ERR_OK;
	e = reclaim_count_bytes(env, bytes);
	*bytes = MIN(MAX(*bytes / SEGMENTS_PER_STORE, MIN_SEGMENT_BYTES),
	    MAX_SEGMENT_BYTES);
	return e;
}

/* A txn_body_f.  In a write, all rows that it counts are committed. */
static enum err
measure_open(struct txn *tx, void *arg)
{
	struct open_segment *o = arg;
	struct counters counters;
	struct open_row first, last;
	enum err e = tbl_counters_get(tx, &counters);

	o->bytes = o->events = 0;
	if (e != ERR_OK ||
	    (o->seals && (e = block_writer_seal(tx)) != ERR_OK) ||
	    (e = tbl_segments_end(tx, &o->first)) != ERR_OK)
		return e;
	o->end = o->first;
	if ((e = tbl_open_segment_find(tx, o->first, &first, NULL)) != ERR_OK ||
	    (e = tbl_open_segment_last(tx, &last)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	o->end = last.tail_bytes == 0 ? last.last + 1 : last.tail_first;
	o->bytes = last.bytes_before - first.bytes_before;
	o->events = last.events_before - first.events_before;
	if (last.tail_bytes == 0) {
		o->bytes += last.bytes;
		o->events += last.events;
	}
	return ERR_OK;
}

/* Tell the writers how much of the disk they must leave to this module. */
static enum err
update_reserve(struct env *env, bool has_new_segment)
{
	struct open_segment o = {.seals = false};
	struct segment_list list = {0};
	enum err e = txn_run_once(env, TXN_READ, measure_open, &o);

	if (e != ERR_OK)
		return e;
	if ((has_new_segment || !disk_space_knows_largest(env)) &&
	    (e = txn_run_once(env, TXN_READ, list_segments, &list)) == ERR_OK)
		disk_space_note_largest(env, list.largest_bytes);
	disk_space_note_open(env, o.bytes);
	buf_fini(&list.all);
	return e;
}

struct closing {
	struct pace pace;
	bool has_more;
};

/* A txn_body_f: delete some rows that a closed segment has taken over. */
static enum err
delete_closed_rows(struct txn *tx, void *arg)
{
	struct closing *c = arg;
	struct open_row row;
	uint64_t end, bytes = 0;
	enum err e;

	c->has_more = false;
	if ((e = tbl_segments_end(tx, &end)) != ERR_OK)
		return e;
	do {
		e = tbl_open_segment_find(tx, 0, &row, NULL);
		if (e != ERR_OK || row.last >= end)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		if ((e = tbl_open_segment_delete(tx, row.last)) != ERR_OK)
			return e;
		bytes += row.bytes + BYTES_PER_ROW;
	} while (bytes < DELETED_AT_ONCE_BYTES && !pace_turn_is_over(&c->pace));
	c->has_more = true;
	return ERR_OK;
}

/* Also after a crash.  It is not broken off: removals must outlive these rows.
 */
static enum err
finish_closing(struct env *env)
{
	struct closing c = {.pace = {.env = env, .is_local = true}};
	enum err e;

	do
		e = pace_write(&c.pace, delete_closed_rows, &c);
	while (e == ERR_OK && c.has_more);
	block_reader_invalidate(env);
	return e;
}

struct installation {
	const struct segment *segment;
	uint64_t truncations; /* before the segment was planned */
};

static enum err
put_segment(struct txn *tx, void *arg)
{
	const struct installation *in = arg;
	struct counters counters;
	enum err e = tbl_counters_get_for_update(tx, &counters);

	if (e == ERR_OK && in->truncations != block_writer_truncations(tx->env))
		return ERR_BUSY;
	return e == ERR_OK ? tbl_segments_put(tx, in->segment) : e;
}

static enum err
install(struct env *env, struct installation in)
{
	enum err e = txn_run_once(env, TXN_WRITE_LOCAL, put_segment, &in);

	block_reader_invalidate(env);
	return e == ERR_OK ? stray_segments_confirm(env, in.segment) : e;
}

enum err
reclaim_install(struct env *env, const struct segment *s)
{
	return install(
	    env, (struct installation){s, block_writer_truncations(env)});
}

/* The positions of w get a new segment, if about so many bytes are free. */
static enum err
replace(struct env *env, struct reclaim *r, struct rewrite *w, uint64_t bytes)
{
	enum err e = ERR_DISK_FULL;

	if (r->proceed != NULL && !r->proceed(r->arg))
		return ERR_UNAVAILABLE;
	w->truncations = r->truncations;
	w->proceed = r->proceed;
	w->arg = r->arg;
	if (disk_space_allows_upkeep(env, bytes))
		e = rewrite_segment(env, w);
	if (e == ERR_OK &&
	    (e = install(env, (struct installation){&w->segment,
				  r->truncations})) == ERR_OK &&
	    (e = finish_closing(env)) == ERR_OK &&
	    (e = update_reserve(env, true)) == ERR_OK) {
		/* The old files go first: what follows writes much log. */
		if (r->replaced != NULL)
			r->replaced(r->arg);
		e = rewrite_delete_removals(env, w);
	}
	r->segments += e == ERR_OK;
	r->has_cleared |= e == ERR_OK && w->applied.n > 0;
	rewrite_fini(w);
	return e;
}

/* Close one segment of at most full_bytes. */
static enum err
close_open(struct env *env, struct reclaim *r, struct open_segment *o,
    uint64_t full_bytes)
{
	struct rewrite w = {
	    .segment = {.first = o->first, .end = o->end, .generation = 1},
	    .max_bytes = full_bytes};
	/* As much again is logged when the open segment's rows are deleted. */
	enum err e = replace(env, r, &w, 2 * MIN(o->bytes, full_bytes));

	o->first = w.segment.end;
	return e;
}

static enum err
close_while_full(struct env *env, struct reclaim *r)
{
	struct open_segment o = {.seals = false};
	uint64_t full_bytes;
	enum err e;

	/* First without the write lock, since this is called often. */
	while ((e = txn_run_once(env, TXN_READ, measure_open, &o)) == ERR_OK &&
	       o.bytes >= (r->segment_bytes > 0 ? r->segment_bytes
						: MIN_SEGMENT_BYTES) &&
	       (e = find_full_size(env, r, &full_bytes)) == ERR_OK &&
	       o.bytes >= full_bytes &&
	       (e = txn_run_once(env, TXN_WRITE_LOCAL, measure_open, &o)) ==
		   ERR_OK &&
	       o.bytes >= full_bytes)
		if ((e = close_open(env, r, &o, full_bytes)) != ERR_OK)
			break;
	return e;
}

struct garbage {
	uint64_t first, end, removals;
};

static enum err
count_garbage(struct txn *tx, void *arg)
{
	struct garbage *g = arg;

	return tbl_segments_count_removals(tx, g->first, g->end, &g->removals);
}

static bool
is_worthwhile(const struct reclaim *r, uint64_t removals, uint64_t events)
{
	return removals > 0 &&
	       (r->scope == RECLAIM_EVERYTHING ||
		   100 * removals >= RECLAIM_MIN_GARBAGE_PERCENT * events);
}

static bool
closes_early(
    const struct reclaim *r, const struct open_segment *o, uint64_t removals)
{
	if (r->scope == RECLAIM_OPEN_SEGMENT)
		return o->bytes >= RECLAIM_MIN_OPEN_BYTES;
	return r->scope == RECLAIM_EVERYTHING ||
	       is_worthwhile(r, removals, o->events);
}

/* Close what the open segment has now, if the scope asks for that. */
static enum err
close_early(struct env *env, struct reclaim *r, uint64_t full_bytes)
{
	struct open_segment o = {.seals = false};
	struct garbage g = {.end = UINT64_MAX};
	enum err e = txn_run_once(env, TXN_READ, measure_open, &o);

	g.first = o.first;
	if (e != ERR_OK ||
	    (e = txn_run_once(env, TXN_READ, count_garbage, &g)) != ERR_OK ||
	    !closes_early(r, &o, g.removals))
		return e;
	o.seals = true;
	e = txn_run_once(env, TXN_WRITE_LOCAL, measure_open, &o);
	while (e == ERR_OK && o.first < o.end)
		e = close_open(env, r, &o, full_bytes);
	return e;
}

/* Neighbours that are to become one segment. */
struct run {
	const struct segment *segments;
	size_t n;
	struct segment merged; /* its bytes are a guess */
	bool has_garbage;
	uint64_t full_bytes, removals;
};

/* Add the next segment.  ERR_NO_EVENT: it does not belong in the run. */
static enum err
extend_run(struct env *env, const struct reclaim *r, struct run *run)
{
	const struct segment *s = &run->segments[run->n];
	struct garbage g = {.first = s->first, .end = s->end};
	enum err e = txn_run_once(env, TXN_READ, count_garbage, &g);
	const bool has_garbage = is_worthwhile(r, g.removals, s->events);
	const uint64_t bytes =
	    g.removals >= s->events
		? 0
		: s->bytes / s->events * (s->events - g.removals);

	if (e != ERR_OK)
		return e;
	if ((!has_garbage && s->bytes >= run->full_bytes / SMALL_PART) ||
	    (run->n > 0 && run->merged.bytes + bytes > run->full_bytes))
		return ERR_NO_EVENT;
	if (run->n++ == 0)
		run->merged.first = s->first;
	run->merged.end = s->end;
	run->merged.bytes += bytes;
	run->removals += g.removals;
	run->merged.generation = MAX(run->merged.generation, s->generation + 1);
	run->has_garbage = run->has_garbage || has_garbage;
	return ERR_OK;
}

static enum err
plan_run(struct env *env, const struct reclaim *r, struct run *run, size_t max)
{
	enum err e = ERR_OK;

	while (e == ERR_OK && run->n < max && run->removals < ENOUGH_REMOVALS)
		e = r->proceed == NULL || r->proceed(r->arg)
			? extend_run(env, r, run)
			: ERR_UNAVAILABLE;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* How many segments come before the damaged one; 1 if it is the first. */
static size_t
count_before_damage(const struct run *run, uint64_t position)
{
	size_t n = 1;

	while (n + 1 < run->n && run->segments[n].end <= position)
		n++;
	return n;
}

/*
 * Neither damage to one segment nor a lack of room for it keeps the others from
 * being rewritten.  *fewer gets how many to try in place of the run, or 0.
 */
static enum err
rewrite_run(
    struct env *env, struct reclaim *r, const struct run *run, size_t *fewer)
{
	struct rewrite w = {.segment = run->merged};
	enum err e;

	*fewer = 0;
	if (!run->has_garbage && run->n < MIN_SMALL_ONES)
		return ERR_OK;
	e = replace(env, r, &w, run->merged.bytes);
	if (run->n > 1 && !w.is_written &&
	    (e == ERR_CORRUPT || e == ERR_DISK_FULL)) {
		*fewer = e == ERR_CORRUPT ? count_before_damage(run, w.reached)
					  : run->n / 2;
		assert(*fewer > 0 && *fewer < run->n);
		return ERR_OK;
	}
	if (e == ERR_CORRUPT && run->has_garbage && r->damaged++ == 0)
		r->damaged_at = run->merged.first;
	if (e == ERR_DISK_FULL && !w.is_written)
		r->lacks_room = true;
	else if (e != ERR_OK && e != ERR_CORRUPT)
		return e;
	e = close_while_full(env, r);
	return e == ERR_DISK_FULL ? ERR_OK : e;
}

/* By their bytes, since the segments of a store grow with it. */
static double
share_of_first(const struct segment_list *list, size_t n)
{
	uint64_t bytes = 0;

	while (n > 0)
		bytes += segment_at(list, --n)->bytes;
	return list->bytes == 0 ? 1 : (double)bytes / (double)list->bytes;
}

static enum err
rewrite_closed(struct env *env, struct reclaim *r, uint64_t full_bytes)
{
	struct segment_list list = {0};
	enum err e = txn_run_once(env, TXN_READ, list_segments, &list);
	size_t i = 0, fewer = 0;
	struct run run;

	while (e == ERR_OK && i < count_segments(&list)) {
		run = (struct run){
		    .segments = segment_at(&list, i), .full_bytes = full_bytes};
		e = plan_run(env, r, &run,
		    fewer > 0 ? fewer : count_segments(&list) - i);
		if (e == ERR_OK)
			e = rewrite_run(env, r, &run, &fewer);
		if (e == ERR_OK && fewer == 0)
			i += MAX(run.n, 1);
		r->ratio = share_of_first(&list, i);
	}
	buf_fini(&list.all);
	return e;
}

enum err
reclaim_run(struct env *env, struct reclaim *r)
{
	uint64_t full_bytes;
	enum err e, closed;

	r->segments = r->damaged = 0;
	r->has_cleared = r->lacks_room = false;
	r->ratio = 0;
	/* Each plan is made after a write, which waits for a truncation to end.
	 */
	r->truncations = block_writer_truncations(env);
	if ((e = update_reserve(env, false)) != ERR_OK)
		return e;
	if (r->scope == RECLAIM_FULL_SEGMENT)
		return close_while_full(env, r);
	if ((e = finish_closing(env)) != ERR_OK ||
	    (e = find_full_size(env, r, &full_bytes)) != ERR_OK)
		return e;
	if ((closed = close_while_full(env, r)) == ERR_OK)
		closed = close_early(env, r, full_bytes);
	if (r->scope == RECLAIM_OPEN_SEGMENT)
		return closed;
	/* Without room to close a segment, rewriting others may make some. */
	if (closed != ERR_OK && closed != ERR_DISK_FULL)
		return closed;
	if ((e = rewrite_closed(env, r, full_bytes)) != ERR_OK)
		return e;
	return r->lacks_room ? ERR_DISK_FULL : closed;
}
