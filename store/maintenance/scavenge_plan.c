#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/access/defaults.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/segments.h"
#include "store/index/time_runs.h"
#include "store/maintenance/scavenge_plan.h"

/* In one transaction. */
#define STREAMS_AT_ONCE 64
#define READS_AT_ONCE   256

/* A stream is left unread only if one write can remove it all. */
#define MAX_UNREAD_EVENTS 64

struct wanted {
	struct victim *victim;
	struct candidate *stream;
};

/* A transaction that runs again goes on where it was. */
struct planner {
	struct scavenge_plan *plan;
	size_t quota;           /* of victims, for each stream */
	size_t listed;          /* streams */
	struct segment segment; /* of the last victim */
	struct wanted wanted[PLAN_MAX_EVENTS];
	size_t nwanted, nread;
	size_t searched;          /* streams, behind their live events */
	struct age_search search; /* in the next; its stream_id is 0 before */
};

enum err
scavenge_plan_limits(struct txn *tx, const struct candidate *c,
    const struct stream_record *r, struct settings_limits *limits)
{
	struct settings s =
	    name_is_meta(c->name) ? settings_of_metastream : r->settings;
	enum err e = defaults_add_retention(tx, c->name, &s);

	*limits = c->is_gone ? (struct settings_limits){INT64_MAX, INT64_MAX}
			     : settings_limits(&s, r->last, clock_now_ticks());
	return e;
}

/* A txn_body_f.  Under the write lock, no erasure is half done. */
static enum err
read_revision(struct txn *tx, void *revision)
{
	struct counters unused;
	enum err e = tbl_counters_get(tx, &unused);

	if (e == ERR_OK)
		e = tbl_indexes_get_revision(tx, revision);
	return e == ERR_UNAVAILABLE || e == ERR_CORRUPT ? ERR_OK : e;
}

/* ERR_NO_EVENT: its whole segment is too young. */
static enum err
estimate_age(
    struct txn *tx, struct segment *s, int64_t oldest, struct victim *v)
{
	struct segment found;
	enum err e;

	if (oldest == INT64_MIN)
		return ERR_NO_EVENT;
	if (v->position < s->first || v->position >= s->end) {
		e = tbl_segments_find(tx, v->position, &found);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		*s = found;
	}
	v->created = s->max_time;
	return s->min_time < oldest ? ERR_OK : ERR_NO_EVENT;
}

/* List the events that may be hidden. */
static enum err
list_victims(struct txn *tx, struct planner *p, struct candidate *c)
{
	struct victim v = {.number = c->first};
	enum err e = ERR_OK;

	for (; v.number <= c->last && c->nvictims < p->quota; v.number++) {
		v.created = INT64_MAX;
		if ((e = tbl_events_locate(
			 tx, c->id, &v.number, &v.position)) == ERR_OK &&
		    v.number >= c->limits.first)
			e = estimate_age(tx, &p->segment, c->limits.oldest, &v);
		if (e != ERR_OK)
			break;
		c->victims[c->nvictims++] = v;
	}
	c->is_over = e != ERR_OK || v.number > c->last;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
read_victim(struct txn *tx, uint64_t stream_id, struct victim *v)
{
	struct block_record r;
	struct event ev;
	enum err e = event_log_get(tx, v->position, &r);

	if (e != ERR_OK || (e = event_decode(&ev, r.event)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	if (r.stream_id != stream_id || r.number != v->number)
		return ERR_CORRUPT;
	v->created = ev.created;
	v->bytes = r.event.n;
	return ERR_OK;
}

static enum err
measure_tombstone(struct txn *tx, struct candidate *c)
{
	struct victim tombstone = {.number = EVENT_NUMBER_TOMB};
	enum err e = tbl_events_position(
	    tx, c->id, tombstone.number, &tombstone.position);

	if (e == ERR_OK)
		e = read_victim(tx, c->id, &tombstone);
	c->tombstone_bytes = tombstone.bytes;
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

static size_t
count_hidden(const struct candidate *c)
{
	size_t n = 0;

	while (n < c->nvictims && victim_is_hidden(&c->victims[n], &c->limits))
		n++;
	return n;
}

static void
want_victims(struct planner *p, struct candidate *c)
{
	size_t i;

	if (c->nvictims > 0 && c->nvictims <= MAX_UNREAD_EVENTS &&
	    c->victims[c->nvictims - 1].number == c->last &&
	    count_hidden(c) == c->nvictims)
		return;
	for (i = 0; i < c->nvictims; i++)
		p->wanted[p->nwanted++] = (struct wanted){&c->victims[i], c};
}

static enum err
list_stream(struct txn *tx, struct planner *p, struct candidate *c)
{
	enum err e = ERR_OK;

	c->victims = p->plan->victims + p->listed * p->quota;
	c->nvictims = 0;
	c->resume = 0;
	if (c->has_tombstone && c->first <= c->last)
		e = measure_tombstone(tx, c);
	if (e == ERR_OK)
		e = list_victims(tx, p, c);
	if (e != ERR_OK && e != ERR_CORRUPT)
		return e;
	if ((c->damage = e) == ERR_OK)
		want_victims(p, c);
	p->listed++;
	return ERR_OK;
}

static enum err
list_streams(struct txn *tx, void *arg)
{
	struct planner *p = arg;
	enum err e = ERR_OK;
	size_t n;

	for (n = 0; n < STREAMS_AT_ONCE && p->listed < p->plan->nstreams &&
		    e == ERR_OK;
	     n++)
		e = list_stream(tx, p, &p->plan->streams[p->listed]);
	return e;
}

static int
compare_positions(const void *first, const void *second)
{
	const struct victim *a = ((const struct wanted *)first)->victim,
			    *b = ((const struct wanted *)second)->victim;

	return (a->position > b->position) - (a->position < b->position);
}

/* A stream's victims end before the first that is shown, or is damaged. */
static enum err
confirm_victim(struct txn *tx, struct candidate *c, struct victim *v)
{
	enum err e;

	if (v >= c->victims + c->nvictims)
		return ERR_OK;
	if ((e = read_victim(tx, c->id, v)) != ERR_OK && e != ERR_CORRUPT)
		return e;
	if (e != ERR_OK || !victim_is_hidden(v, &c->limits)) {
		c->nvictims = (size_t)(v - c->victims);
		c->is_over = true;
		c->damage = e;
	}
	return ERR_OK;
}

static enum err
read_wanted(struct txn *tx, void *arg)
{
	struct planner *p = arg;
	const struct wanted *w;
	enum err e;
	size_t n;

	for (n = 0; n < READS_AT_ONCE && p->nread < p->nwanted; n++) {
		w = &p->wanted[p->nread];
		if ((e = confirm_victim(tx, w->stream, w->victim)) != ERR_OK)
			return e;
		p->nread++;
	}
	return ERR_OK;
}

static int64_t
behind_victims(const struct candidate *c)
{
	return c->nvictims > 0 ? c->victims[c->nvictims - 1].number + 1
			       : c->first;
}

/* The last event is left out: no stream can end with a gap. */
static enum err
search_stream(struct txn *tx, struct planner *p, struct candidate *c)
{
	enum err e;

	if (!c->is_over || c->damage != ERR_OK || c->limits.oldest == INT64_MIN)
		return ERR_OK;
	if (p->search.range.stream_id != c->id)
		p->search = (struct age_search){
		    .range = {c->id, behind_victims(c), c->last - 1},
		    .oldest = c->limits.oldest,
		    .is_live = true};
	if ((e = time_runs_find_expired(tx, &p->search)) == ERR_OK) {
		c->resume = p->search.range.from;
		c->is_over = false;
	} else if (e == ERR_CORRUPT) {
		c->damage = e;
	}
	return e == ERR_NO_EVENT || e == ERR_CORRUPT ? ERR_OK : e;
}

static enum err
search_streams(struct txn *tx, void *arg)
{
	struct planner *p = arg;
	enum err e;
	size_t n;

	for (n = 0; n < STREAMS_AT_ONCE && p->searched < p->plan->nstreams;
	     n++) {
		e = search_stream(tx, p, &p->plan->streams[p->searched]);
		if (e != ERR_OK)
			return e == ERR_TOO_LARGE ? ERR_OK : e;
		p->searched++;
	}
	return ERR_OK;
}

enum err
scavenge_plan_make(struct env *env, struct scavenge_plan *plan)
{
	struct planner *p = xcalloc(1, sizeof(*p));
	enum err e;

	assert(plan->nstreams > 0);
	p->plan = plan;
	p->quota = PLAN_MAX_EVENTS / plan->nstreams;
	e = txn_run_once(env, TXN_WRITE_LOCAL, read_revision, &plan->revision);
	while (e == ERR_OK && p->listed < plan->nstreams)
		e = txn_run_once(env, TXN_READ, list_streams, p);
	qsort(p->wanted, p->nwanted, sizeof(*p->wanted), compare_positions);
	while (e == ERR_OK && p->nread < p->nwanted)
		e = txn_run_once(env, TXN_READ, read_wanted, p);
	while (e == ERR_OK && p->searched < plan->nstreams)
		e = txn_run_once(env, TXN_READ, search_streams, p);
	free(p);
	return e;
}

void
scavenge_plan_advance(struct candidate *c)
{
	c->is_behind = c->is_behind || c->resume > 0;
	c->first = c->resume > 0 ? c->resume : behind_victims(c);
}
