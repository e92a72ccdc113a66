#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/index/time_runs.h"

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

/* A position whose event is not older than ticks, while the one before is. */
static enum err
bisect(struct txn *tx, struct stream_range r, int64_t ticks, int64_t *position)
{
	int64_t low = r.from, high = r.to + 1, created;
	enum err e = ERR_OK;

	while (low < high && e == ERR_OK) {
		r.from = low + (high - low) / 2;
		e = first_time(tx, r, &created);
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
