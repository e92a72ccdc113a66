#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/segments.h"
#include "store/index/time_runs.h"

/* Events that an age_search looks at one by one, in a call. */
#define MAX_SCANNED 256

/* A run and the one after it, as one. */
static struct time_run
merged(const struct time_run *pair)
{
	int64_t skew = MAX(pair[0].skew, pair[1].skew);

	return (struct time_run){.position = pair[0].position,
	    .min = MIN(pair[0].min, pair[1].min),
	    .max = MAX(pair[0].max, pair[1].max),
	    .skew = MAX(skew, pair[0].max - pair[1].min)};
}

/* Weighted by length, so that a long and orderly run is the last to suffer. */
static double
added_skew(const struct time_run *pair, uint64_t end)
{
	int64_t skew = merged(pair).skew;

	return (double)(skew - pair[0].skew) *
		   (double)(pair[1].position - pair[0].position) +
	       (double)(skew - pair[1].skew) * (double)(end - pair[1].position);
}

static void
merge_cheapest_pair(struct time_runs *t, uint64_t end)
{
	size_t i, best = t->n - 2;
	double cost, min = added_skew(&t->runs[best], end);

	for (i = 0; i + 2 < t->n; i++) {
		cost = added_skew(&t->runs[i], t->runs[i + 2].position);
		if (cost < min) {
			min = cost;
			best = i;
		}
	}
	t->runs[best] = merged(&t->runs[best]);
	t->n--;
	memmove(t->runs + best + 1, t->runs + best + 2,
	    (t->n - best - 1) * sizeof(*t->runs));
}

void
time_runs_add(struct time_runs *t, uint64_t position, int64_t created)
{
	int64_t ticks = created < 0 ? 0 : MIN(created, TIME_RUNS_MAX_TICKS);

	if (t->n > 0 && ticks >= t->runs[t->n - 1].max) {
		t->runs[t->n - 1].max = ticks;
		return;
	}
	if (t->n == TIME_RUNS_MAX)
		merge_cheapest_pair(t, position);
	t->runs[t->n++] =
	    (struct time_run){.position = position, .min = ticks, .max = ticks};
}

/* The time of the first event of these positions; INT64_MAX if none is left. */
static enum err
first_time(struct txn *tx, struct stream_range r, int64_t *created)
{
	struct all_row row;
	size_t n = 1;
	enum err e = tbl_all_read(tx, (uint64_t)r.from, &row, &n);

	*created = INT64_MAX;
	if (e != ERR_OK || n == 0 || row.position > (uint64_t)r.to)
		return e;
	e = tbl_events_created(tx, row.stream_id, row.number, created);
	return e == ERR_NO_EVENT ? ERR_DEADLOCK : e; /* removed just now */
}

/*
 * The same, to be compared with ticks.  An offloaded event has a bound of its
 * segment's times in place of its own, if that compares the same.
 */
static enum err
first_time_near(
    struct txn *tx, struct stream_range r, int64_t ticks, int64_t *created)
{
	struct offloaded_event known;
	enum err e = first_time(tx, r, created);

	if (e != ERR_DEADLOCK || !tx->lacks_chunk ||
	    (e = event_log_describe_offloaded(tx, (uint64_t)r.from, &known)) !=
		ERR_OK)
		return e;
	if (known.min_time < ticks && known.max_time >= ticks)
		return ERR_DEADLOCK;
	*created = known.max_time;
	event_log_do_without(tx);
	return ERR_OK;
}

/* A position whose event is not older than ticks, while the one before is. */
static enum err
bisect(struct txn *tx, struct stream_range r, int64_t ticks, int64_t *position)
{
	int64_t low = r.from, high = r.to + 1, created;
	enum err e = ERR_OK;

	while (low < high && e == ERR_OK) {
		r.from = low + (high - low) / 2;
		e = first_time_near(tx, r, ticks, &created);
		if (created >= ticks)
			high = r.from;
		else
			low = r.from + 1;
	}
	*position = high;
	return e;
}

/* Narrow a run's positions to those that may be in the window. */
static enum err
narrow(struct txn *tx, const struct time_run *run, const struct time_window *w,
    struct stream_range *r)
{
	int64_t end = r->to + 1;
	enum err e = ERR_OK;

	if (run->max < w->since || (w->until != 0 && run->min >= w->until)) {
		r->from = end;
		return ERR_OK;
	}
	if (w->since - run->skew > run->min)
		e = bisect(tx, *r, w->since - run->skew, &r->from);
	if (e == ERR_OK && w->until != 0 && w->until <= run->max - run->skew)
		e = bisect(tx, *r, w->until + run->skew, &end);
	r->to = end - 1;
	return e;
}

static void
add_range(struct time_ranges *found, struct stream_range r)
{
	if (r.from > r.to)
		return;
	if (found->n > 0 && found->ranges[found->n - 1].to + 1 == r.from)
		found->ranges[found->n - 1].to = r.to;
	else
		found->ranges[found->n++] = r;
}

/* The row has no versions, so it may know more events than the reader sees. */
enum err
time_runs_find(
    struct txn *tx, const struct time_window *w, struct time_ranges *found)
{
	struct stream_range r;
	struct time_runs t;
	uint64_t end, next;
	size_t i;
	enum err e;

	found->n = 0;
	if ((e = stream_end(tx, &end)) != ERR_OK)
		return e;
	if ((e = tbl_time_runs_get(tx, &t)) != ERR_OK && e != ERR_UNAVAILABLE)
		return e;
	for (i = 0; i < t.n && t.runs[i].position < end; i++) {
		next = i + 1 < t.n ? t.runs[i + 1].position : t.end;
		r.from = (int64_t)t.runs[i].position;
		r.to = (int64_t)MIN(next, end) - 1;
		if ((e = narrow(tx, &t.runs[i], w, &r)) != ERR_OK)
			return e;
		add_range(found, r);
	}
	add_range(
	    found, (struct stream_range){(int64_t)t.end, (int64_t)end - 1});
	return ERR_OK;
}

/* ERR_NO_EVENT: the runs do not reach that far. */
static enum err
find_run(struct txn *tx, uint64_t position, struct time_runs *t, size_t *i)
{
	const enum err e = tbl_time_runs_get(tx, t);

	if (e != ERR_OK && e != ERR_UNAVAILABLE)
		return e;
	if (position >= t->end || t->n == 0 || position < t->runs[0].position)
		return ERR_NO_EVENT;
	for (*i = t->n - 1; t->runs[*i].position > position;)
		--*i;
	return ERR_OK;
}

/* An event of a stream. */
struct probe {
	int64_t number;
	uint64_t position;
	int64_t created;
};

/*
 * Read the one with its number, or behind the gap.  An offloaded one counts as
 * the newest of its segment, so no live event is passed.  ERR_NO_EVENT:
 * removed.
 */
static enum err
read_probe(struct txn *tx, uint64_t stream_id, struct probe *p)
{
	struct offloaded_event known;
	enum err e = tbl_events_locate(tx, stream_id, &p->number, &p->position);

	if (e == ERR_OK)
		e = tbl_events_created(tx, stream_id, p->number, &p->created);
	if (e != ERR_DEADLOCK || !tx->lacks_chunk ||
	    (e = event_log_describe_offloaded(tx, p->position, &known)) !=
		ERR_OK)
		return e;
	p->created = known.max_time;
	event_log_do_without(tx);
	return ERR_OK;
}

enum err
time_runs_check_age(
    struct txn *tx, uint64_t stream_id, int64_t number, int64_t oldest)
{
	struct offloaded_event known;
	uint64_t position;
	enum err e = tbl_events_check_age(tx, stream_id, number, oldest);

	if (e != ERR_DEADLOCK || !tx->lacks_chunk ||
	    (e = tbl_events_position(tx, stream_id, number, &position)) !=
		ERR_OK ||
	    (e = event_log_describe_offloaded(tx, position, &known)) != ERR_OK)
		return e == ERR_NO_EVENT && tx->lacks_chunk ? ERR_DEADLOCK : e;
	event_log_do_without(tx);
	return known.max_time < oldest ? ERR_NO_EVENT : ERR_OK;
}

/* Move from past an event of the range that is older than ticks, if any. */
static enum err
bisect_stream(struct txn *tx, struct events_range *r, int64_t ticks)
{
	int64_t high = r->to + 1, middle;
	struct probe p;
	enum err e;

	while (r->from < high) {
		p.number = middle = r->from + (high - r->from) / 2;
		if ((e = read_probe(tx, r->stream_id, &p)) != ERR_OK)
			return e;
		if (p.number > r->to || p.created >= ticks)
			high = middle;
		else
			r->from = p.number + 1;
	}
	return ERR_OK;
}

/*
 * Move past what has surely expired in the run that has this position.  *last
 * becomes the stream's last number in it.
 */
static enum err
skip_in_run(
    struct txn *tx, struct age_search *s, uint64_t position, int64_t *last)
{
	struct events_range r = s->range;
	const struct time_run *run;
	struct time_runs t;
	uint64_t end;
	size_t i;
	enum err e = find_run(tx, position, &t, &i);

	*last = r.to;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	run = &t.runs[i];
	end = i + 1 < t.n ? run[1].position : t.end;
	if ((e = tbl_events_find_position(tx, r, end, last)) != ERR_OK)
		return e;
	r.to = --*last;
	if (run->max < s->oldest)
		r.from = r.to + 1;
	else if (s->oldest > run->min + run->skew)
		e = bisect_stream(tx, &r, s->oldest - run->skew);
	s->range.from = r.from;
	return e;
}

enum err
time_runs_skip_expired(struct txn *tx, struct age_search *s)
{
	struct events_range *r = &s->range;
	int64_t last_of_run = -1;
	enum err e = ERR_OK;
	struct probe p;
	size_t n;

	for (n = 0; n < MAX_SCANNED && r->from <= r->to && e == ERR_OK; n++) {
		p.number = r->from;
		if ((e = read_probe(tx, r->stream_id, &p)) != ERR_OK ||
		    p.created >= s->oldest)
			break;
		r->from = MIN(p.number, r->to) + 1;
		if (p.number > last_of_run)
			e = skip_in_run(tx, s, p.position, &last_of_run);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Find a time that the event has at least, if possible without unpacking its
 * block, and the position up to which that holds for others too.
 */
static enum err
bound_time(
    struct txn *tx, const struct age_search *s, struct probe *p, uint64_t *end)
{
	struct segment segment;
	const enum err e = tbl_segments_find(tx, p->position, &segment);

	if (e == ERR_OK && segment.min_time >= s->oldest) {
		p->created = segment.min_time;
		*end = segment.end;
		return ERR_OK;
	}
	*end = p->position + 1;
	return e == ERR_OK || e == ERR_NO_EVENT
		   ? tbl_events_created(
			 tx, s->range.stream_id, p->number, &p->created)
		   : e;
}

/*
 * Move past the event at from, and the live ones that surely follow it.
 * ERR_TAKEN: it has expired.  ERR_NO_EVENT: no later one has.
 */
static enum err
pass_live(struct txn *tx, struct age_search *s)
{
	struct events_range *r = &s->range;
	struct probe p = {.number = r->from, .created = s->oldest};
	struct time_runs t;
	uint64_t next = 0;
	size_t i;
	enum err e =
	    tbl_events_locate(tx, r->stream_id, &p.number, &p.position);

	if (e != ERR_OK || (e = find_run(tx, p.position, &t, &i)) != ERR_OK)
		return e;
	if (t.runs[i].min < s->oldest && (!s->is_live || t.runs[i].skew > 0) &&
	    (e = bound_time(tx, s, &p, &next)) != ERR_OK)
		return e;
	r->from = p.number;
	s->is_live = false;
	if (p.created < s->oldest)
		return ERR_TAKEN;
	if (next == 0 || p.created - t.runs[i].skew >= s->oldest) {
		while (++i < t.n && t.runs[i].min >= s->oldest)
			continue;
		if (i == t.n)
			return ERR_NO_EVENT;
		next = t.runs[i].position;
	}
	r->from++;
	return next > p.position + 1
		   ? tbl_events_find_position(tx, *r, next, &r->from)
		   : ERR_OK;
}

enum err
time_runs_find_expired(struct txn *tx, struct age_search *s)
{
	enum err e = ERR_OK;
	size_t n;

	for (n = 0; n < MAX_SCANNED && e == ERR_OK; n++)
		e = s->range.from <= s->range.to ? pass_live(tx, s)
						 : ERR_NO_EVENT;
	if (e == ERR_TAKEN)
		return ERR_OK;
	return e == ERR_OK ? ERR_TOO_LARGE : e;
}

enum err
time_runs_catch_up(struct txn *tx, const struct all_row *rows, size_t n)
{
	const struct all_row *row;
	struct time_runs t;
	int64_t created;
	enum err e = tbl_time_runs_get(tx, &t);

	for (row = rows; row < rows + n && e == ERR_OK; row++) {
		e = tbl_events_created(
		    tx, row->stream_id, row->number, &created);
		if (e == ERR_OK)
			time_runs_add(&t, row->position, created);
		t.end = row->position + 1;
	}
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	return tbl_time_runs_put(tx, &t);
}

enum err
time_runs_get_backfill(struct txn *tx, uint64_t *position)
{
	struct time_runs t;
	enum err e = tbl_time_runs_get(tx, &t);

	*position = t.end;
	return e;
}

enum err
time_runs_put_backfill(struct txn *tx, uint64_t position)
{
	struct time_runs t;
	enum err e = tbl_time_runs_get(tx, &t);

	t.end = position;
	return e == ERR_OK ? tbl_time_runs_put(tx, &t) : e;
}
