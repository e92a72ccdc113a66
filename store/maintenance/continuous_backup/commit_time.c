#include "config.h"

#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/commit_time.h"

struct time_scan {
	const struct commit_time *request;
	struct crossing_search search;
	const struct snapshot *unseen; /* the next in the catalog */
	uint64_t whole_since;
	bool is_in_hole;
};

static void
add_point(struct time_scan *s, struct time_point p)
{
	if (p.batch == 0 || p.sequence != s->search.last.sequence + 1)
		s->whole_since = p.sequence;
	crossing_add(&s->search, p);
}

/* Snapshots tell the time where commits are missing. */
static void
add_snapshots_before(struct time_scan *s, uint64_t sequence)
{
	const struct catalog *c = s->request->catalog;
	const struct snapshot *n;

	for (; (n = s->unseen) < c->snapshots + c->nsnapshots; s->unseen++) {
		if (n->timeline != s->request->timeline->id)
			continue;
		if (n->sequence >= sequence)
			break;
		if (n->sequence > s->search.last.sequence)
			add_point(s, (struct time_point){
					 n->time, n->position, n->sequence, 0});
	}
}

static void
add_mark(struct time_scan *s, const struct commit_mark *m, uint64_t batch)
{
	add_snapshots_before(s, m->sequence);
	/* A mark also dates the commit before it, which may be lost. */
	if (m->sequence > s->search.last.sequence + 1 &&
	    m->previous_time > s->search.time)
		add_point(s, (struct time_point){m->previous_time, m->position,
				 m->sequence - 1, 0});
	if (m->sequence > s->search.last.sequence)
		add_point(s, (struct time_point){
				 m->time, m->position, m->sequence, batch});
}

static bool
is_beyond_doubt(const struct crossing_search *s)
{
	return s->last.time - s->time - CROSSING_DRIFT_TICKS > s->longest_step;
}

/* A batch_visit_f. */
static bool
scan_batch(void *arg, const struct batch *b, struct slice commits)
{
	struct time_scan *s = arg;
	struct marked_commit c;

	if ((s->is_in_hole = b == NULL))
		return true;
	while (commit_mark_next(&commits, &c))
		add_mark(s, &c.mark, b->number);
	add_mark(s, &b->last, 0); /* a chain begins with only that */
	return !is_beyond_doubt(&s->search);
}

static enum err
scan_from(
    struct repository *r, struct time_scan *s, const struct snapshot *from)
{
	const struct commit_time *q = s->request;
	const struct timeline *t = q->timeline;
	enum err e = ERR_OK;

	*s = (struct time_scan){
	    .request = q, .search.time = q->time, .unseen = from};
	/* After a purge, the timeline reaches back beyond its snapshots. */
	if (from->time > q->time && t->since <= q->time)
		add_point(
		    s, (struct time_point){t->since, t->since_position, 0, 0});
	add_snapshots_before(s, from->sequence + 1);
	if (clock_is_ahead(t->since) || clock_is_ahead(from->time))
		s->search.longest_step = INT64_MAX;
	if (!is_beyond_doubt(&s->search))
		e = batch_walk(r, &(struct batch_walk){.timeline = t->id,
				      .after = from->batch,
				      .visit = scan_batch,
				      .arg = s});
	if (!is_beyond_doubt(&s->search))
		add_snapshots_before(s, UINT64_MAX);
	return e;
}

/* start[0] is where to begin, and start[1] the one before it, or NULL. */
static void
find_start(const struct commit_time *q, const struct snapshot *start[2])
{
	const struct catalog *c = q->catalog;
	const struct snapshot *s;

	start[0] = catalog_oldest(c, q->timeline->id);
	start[1] = NULL;
	for (s = start[0] + 1; s < c->snapshots + c->nsnapshots; s++) {
		if (s->timeline != q->timeline->id)
			continue;
		if (s->time > q->time || s->time < start[0]->time)
			break;
		start[1] = start[0];
		start[0] = s;
	}
}

static bool
is_exact(const struct time_scan *s, const struct crossing *c)
{
	if (c->before.sequence == 0)
		return false;
	if (c->before.time == s->search.time)
		return true;
	if (c->after.time == 0)
		return !s->is_in_hole;
	return c->after.sequence == c->before.sequence + 1 ||
	       c->after.position == c->before.position;
}

enum err
commit_time_find(struct repository *r, struct commit_time *q)
{
	struct time_scan s = {.request = q};
	const struct snapshot *start[2];
	char why[CROSSING_WHY_SIZE];
	const struct crossing *c;
	enum err e;

	find_start(q, start);
	e = scan_from(r, &s, start[0]);
	/* The first snapshot's own clock may have been behind by that much. */
	if (e == ERR_OK && start[1] != NULL &&
	    s.search.longest_step > CROSSING_DRIFT_TICKS &&
	    s.search.longest_step > q->time - start[0]->time)
		e = scan_from(r, &s, start[1]);
	if (e != ERR_OK)
		return e;
	if ((c = crossing_choose(&s.search, why)) == NULL)
		return bucket_fail(&r->bucket, ERR_INVALID, "%s", why);
	q->crossing = *c;
	q->whole_since = s.whole_since;
	q->is_exact = is_exact(&s, c);
	return ERR_OK;
}
