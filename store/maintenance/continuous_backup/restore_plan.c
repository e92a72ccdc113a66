#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/commit_time.h"
#include "store/maintenance/continuous_backup/missing_blobs.h"
#include "store/maintenance/continuous_backup/restore_plan.h"

#define LOST_LIST "The object %s is missing or damaged. It lists erased events."

/* Whether the clock was clearly wrong when the timeline began. */
static bool
is_misdated(const struct catalog *c, const struct timeline *t)
{
	const struct timeline *parent = catalog_timeline(c, t->parent);

	return clock_is_ahead(t->since) ||
	       (parent != NULL && !clock_is_ahead(parent->began) &&
		   t->began < parent->began - CROSSING_DRIFT_TICKS);
}

static bool
begins_too_late(const struct restore_plan *p, const struct timeline *t)
{
	if (p->target.kind == RESTORE_POSITION)
		return t->since_position > (uint64_t)p->target.value + 1;
	return p->target.kind == RESTORE_TIME && t->since > p->target.value &&
	       !is_misdated(&p->catalog, t);
}

static enum err
choose_latest(struct repository *r, struct restore_plan *p)
{
	struct catalog *c = &p->catalog;
	const struct timeline *t;
	struct batch head;
	enum err e = main_line_examine(r, c);

	for (t = c->timelines; e == ERR_OK && t < c->timelines + c->ntimelines;
	     t++) {
		e = batch_get_newest_whole(r, t->id, &head);
		p->max_position = MAX(p->max_position, head.last.position);
		p->max_time = MAX(p->max_time, head.last.time);
	}
	return e != ERR_OK || p->target.timeline != 0
		   ? e
		   : main_line_follow(r, c, &p->timeline);
}

static enum err
fail_too_early(struct bucket *b, const struct timeline *t)
{
	char since[CLOCK_TEXT_SIZE];

	clock_print(since, t->since);
	return bucket_fail(b, ERR_INVALID,
	    "That is too early: the backup begins at %s, before position "
	    "%" PRIu64 ".",
	    since, t->since_position);
}

/*
 * Whether the parent would bring a copy's commits: at the moment, or in the
 * snapshot that it would rewind, since the copy has purged the earlier ones.
 */
static bool
is_tainted(const struct restore_plan *p, const struct timeline *parent,
    const struct timeline *fork)
{
	const struct snapshot *oldest = catalog_oldest(&p->catalog, parent->id);

	if (!main_line_has_parted(&p->catalog, fork))
		return false;
	if (oldest != NULL && oldest->position > fork->shared_position &&
	    !begins_too_late(p, parent))
		return true;
	return p->target.kind == RESTORE_TIME
		   ? p->target.value > fork->shared_time
		   : (uint64_t)p->target.value >= fork->shared_position;
}

/* Its snapshots are rewound instead, unless its first one has expired. */
static void
reach_back(struct timeline *t, const struct timeline *parent,
    const struct timeline *fork)
{
	if (t->since > t->began)
		return;
	t->since = MIN(parent->since, fork->shared_time);
	t->since_position = MIN(parent->since_position, fork->shared_position);
}

static const struct timeline *
find_ancestor(struct restore_plan *p)
{
	const struct catalog *c = &p->catalog;
	struct timeline *t = catalog_timeline(c, p->timeline->id), *older = t,
			*parent;

	while (begins_too_late(p, t) &&
	       (parent = catalog_timeline(c, older->parent)) != NULL &&
	       parent->number < older->number) {
		if (is_tainted(p, parent, older)) {
			reach_back(t, parent, older);
			break;
		}
		if (catalog_newest(c, (older = parent)->id) != NULL)
			t = parent;
	}
	return t;
}

/* It also selects the erasures. */
static enum err
choose_timeline(struct bucket *b, struct restore_plan *p)
{
	struct catalog *c = &p->catalog;
	const struct timeline *line = p->timeline, *t;

	if (p->target.timeline != 0 &&
	    ((line = catalog_numbered(c, p->target.timeline)) == NULL ||
		catalog_newest(c, line->id) == NULL))
		return bucket_fail(b, ERR_INVALID,
		    "The backup has no timeline %" PRIu64 " with a snapshot.",
		    p->target.timeline);
	p->timeline = t = p->target.timeline != 0 ? line : find_ancestor(p);
	main_line_select_erasures(c, line, t);
	return begins_too_late(p, t) ? fail_too_early(b, t) : ERR_OK;
}

/* The parent may have the time too, if nothing tells when its child began. */
static enum err
check_parent(struct repository *r, const struct restore_plan *p)
{
	const struct catalog *c = &p->catalog;
	const struct timeline *parent =
	    catalog_timeline(c, p->timeline->parent);
	struct batch head;
	enum err e;

	if (p->target.timeline != 0 || !is_misdated(c, p->timeline) ||
	    parent == NULL || catalog_newest(c, parent->id) == NULL)
		return ERR_OK;
	if ((e = batch_get_newest_whole(r, parent->id, &head)) != ERR_OK ||
	    head.last.time < p->target.value)
		return e;
	return bucket_fail(&r->bucket, ERR_INVALID,
	    "That time is ambiguous, since the clock was wrong when timeline "
	    "%" PRIu64 " began, at position %" PRIu64
	    ". Add --timeline %" PRIu64 " for a moment before that, or else "
	    "--timeline %" PRIu64 ".",
	    p->timeline->number, p->timeline->since_position, parent->number,
	    p->timeline->number);
}

/* The choice of a snapshot and its commits. */
struct planner {
	struct repository *repository;
	struct restore_plan *plan;
	bool *is_spoiled;
	/* The first commit that reaches either one is the last that is needed.
	 */
	uint64_t sequence, position;
	bool is_in_hole, has_met_gap; /* after the plan's last commit */
};

static bool
has_arrived(const struct planner *w)
{
	return w->plan->last.sequence >= w->sequence ||
	       w->plan->last.position >= w->position;
}

/* The last whole snapshot that is not past the goal, or else the first that is.
 */
static const struct snapshot *
find_snapshot(const struct planner *w, bool is_later)
{
	const struct catalog *c = &w->plan->catalog;
	const struct snapshot *found = NULL, *s;
	size_t i;

	for (i = 0; i < c->nsnapshots && !(is_later && found != NULL); i++)
		if ((s = &c->snapshots[i])->timeline == w->plan->timeline->id &&
		    !w->is_spoiled[i] &&
		    is_later == (s->sequence > w->sequence ||
				    s->position >= w->position))
			found = s;
	return found;
}

static void
start_from(struct restore_plan *p, const struct snapshot *s)
{
	p->snapshot = s;
	p->batch_first = p->batch_end = s->batch + 1;
	p->last = (struct commit_mark){
	    .sequence = s->sequence, .time = s->time, .position = s->position};
}

/* A batch_visit_f.  A lost batch may have had only what the snapshot has. */
static bool
take_batch(void *arg, const struct batch *b, struct slice commits)
{
	struct planner *w = arg;
	struct restore_plan *p = w->plan;
	struct marked_commit c;

	if (b == NULL) {
		if (!w->is_in_hole)
			snprintf(p->damage, sizeof(p->damage), "%s",
			    w->repository->bucket.why);
		w->is_in_hole = true;
		return p->last.sequence == p->snapshot->sequence;
	}
	if (p->last.sequence == p->snapshot->sequence)
		p->batch_first = p->batch_end = b->number;
	while (!has_arrived(w) && commit_mark_next(&commits, &c))
		if (commit_mark_follows(&c.mark, &p->last)) {
			p->last = c.mark;
			p->batch_end = b->number + 1;
		}
	w->has_met_gap = !has_arrived(w) && b->last.sequence > p->last.sequence;
	w->is_in_hole = w->is_in_hole && w->has_met_gap;
	return !has_arrived(w) && !w->has_met_gap;
}

/* Go as far towards the goal as the commits after a snapshot are whole. */
static enum err
follow_commits(struct planner *w, const struct snapshot *s)
{
	start_from(w->plan, s);
	w->is_in_hole = w->has_met_gap = false;
	if (has_arrived(w))
		return ERR_OK;
	return batch_walk(
	    w->repository, &(struct batch_walk){.timeline = s->timeline,
			       .after = s->batch,
			       .visit = take_batch,
			       .arg = w});
}

/* What follows a gap was never called safe, unless a snapshot has it. */
static bool
is_stopped_short(const struct planner *w)
{
	const struct restore_plan *p = w->plan;

	return w->is_in_hole ||
	       p->last.sequence <
		   catalog_newest(&p->catalog, p->timeline->id)->sequence;
}

static enum err
fail_at_hole(const struct planner *w)
{
	const struct restore_plan *p = w->plan;
	const char *cause = p->damage[0] != '\0'
				? p->damage
				: "Some commits were never shipped.";
	char time[CLOCK_TEXT_SIZE];

	if (p->snapshot == NULL)
		return bucket_fail(&w->repository->bucket, ERR_CORRUPT,
		    "%.250s No snapshot of timeline %" PRIu64
		    " is whole; `rillctl backup list` shows any others. If "
		    "only segments are lost, `rillctl restore --force` saves "
		    "the rest.",
		    cause, p->timeline->number);
	clock_print(time, p->last.time);
	return bucket_fail(&w->repository->bucket, ERR_CORRUPT,
	    "%.250s Without that, the backup reaches only to %s. To restore "
	    "that much, run `rillctl restore` with --timeline %" PRIu64
	    " --until %" PRIu64 ".",
	    cause, time, p->timeline->number,
	    p->last.position - (p->last.position > 0));
}

/* Its commits are not read twice: a restore asks again if it meets a hole. */
static enum err
trust_latest(struct planner *w, bool *is_planned)
{
	struct restore_plan *p = w->plan;
	const struct snapshot *s = catalog_newest(&p->catalog, p->timeline->id);
	struct batch head;
	const enum err e = batch_get_newest(w->repository, s->timeline, &head);

	*is_planned =
	    e == ERR_OK && head.number >= s->batch && head.chain <= s->sequence;
	start_from(p, s);
	if (*is_planned && head.last.sequence > s->sequence) {
		p->last = head.last;
		p->batch_end = head.number + 1;
	}
	return e == ERR_CORRUPT ? ERR_OK : e;
}

static enum err
plan_latest(struct planner *w)
{
	struct restore_plan *p = w->plan;
	const struct snapshot *s = find_snapshot(w, false);
	bool is_planned = false, is_short;
	enum err e = p->is_surveyed ? ERR_OK : trust_latest(w, &is_planned);

	if (e != ERR_OK || is_planned)
		return e;
	if (s == NULL)
		return fail_at_hole(w);
	if ((e = follow_commits(w, s)) != ERR_OK)
		return e;
	is_short = is_stopped_short(w);
	p->is_cut_short = is_short || w->has_met_gap;
	return is_short && !p->accepts_less ? fail_at_hole(w) : ERR_OK;
}

/* The commit that has a position is needed whole, and cut afterwards. */
static enum err
plan_moment(struct planner *w, bool is_replayable)
{
	const struct snapshot *earlier = find_snapshot(w, false),
			      *later = find_snapshot(w, true);
	struct restore_plan *p = w->plan;
	enum err e;

	if (earlier != NULL && (is_replayable || later == NULL)) {
		if ((e = follow_commits(w, earlier)) != ERR_OK ||
		    (is_replayable && has_arrived(w)))
			return e;
	}
	if (later != NULL) {
		start_from(p, later);
		p->rewinds = true;
		return ERR_OK;
	}
	if (p->target.kind == RESTORE_TIME || earlier == NULL ||
	    w->has_met_gap || is_stopped_short(w))
		return fail_at_hole(w);
	return bucket_fail(&w->repository->bucket, ERR_INVALID,
	    "That is too late: timeline %" PRIu64
	    " ends before position %" PRIu64 ".",
	    p->timeline->number, p->last.position);
}

static enum err
plan_time(struct planner *w)
{
	struct restore_plan *p = w->plan;
	struct commit_time t = {.catalog = &p->catalog,
	    .timeline = p->timeline,
	    .time = p->target.value};
	const struct time_point *goal = &t.crossing.before;
	const struct snapshot *s;
	enum err e;

	if ((e = check_parent(w->repository, p)) != ERR_OK ||
	    (e = commit_time_find(w->repository, &t)) != ERR_OK)
		return e;
	if (goal->time == 0)
		return fail_too_early(&w->repository->bucket, p->timeline);
	p->is_past_end = t.crossing.after.time == 0 && goal->time < t.time;
	p->min_end = goal->position;
	p->max_end = t.is_exact ? goal->position : t.crossing.after.position;
	w->sequence = goal->sequence;
	s = find_snapshot(w, false);
	if (!t.is_exact && find_snapshot(w, true) == NULL)
		w->sequence = UINT64_MAX; /* to learn what is in the way */
	if (!t.is_exact || s == NULL || s->sequence < t.whole_since ||
	    goal->batch == 0 || p->is_surveyed)
		return plan_moment(w, t.is_exact);
	start_from(p, s);
	p->batch_end = MAX(p->batch_first, goal->batch + 1);
	p->last = (struct commit_mark){.sequence = goal->sequence,
	    .time = goal->time,
	    .position = goal->position};
	return ERR_OK;
}

/* 0.5 recorded no commit for a list, so only a later snapshot proves those. */
static bool
has_erasures(const struct restore_plan *p, const struct erasure_list *list)
{
	const struct catalog *c = &p->catalog;
	const struct snapshot *s;

	if (list->timeline != p->timeline->id &&
	    (list->timeline != 0 || c->ntimelines > 1))
		return false;
	for (s = c->snapshots; s < c->snapshots + c->nsnapshots; s++)
		if (s->timeline == p->timeline->id &&
		    s->revision >= list->revision &&
		    s->sequence <= p->last.sequence)
			return true;
	return list->sequence != 0 && list->sequence <= p->last.sequence;
}

enum err
restore_plan_spare_list(
    struct repository *r, struct restore_plan *p, size_t index)
{
	const struct erasure_list *list = &p->catalog.erasures[index];
	char key[REPOSITORY_KEY_SIZE];

	blob_key(key, list->blob.id, 0);
	if (p->damage[0] == '\0')
		snprintf(p->damage, sizeof(p->damage), LOST_LIST, key);
	if (has_erasures(p, list))
		return ERR_OK;
	p->unerases = true;
	return p->may_unerase
		   ? ERR_OK
		   : bucket_fail(&r->bucket, ERR_CORRUPT,
			 LOST_LIST
			 " This moment may be from before they were erased. "
			 "Put the object back, or run `rillctl restore URL "
			 "--force`, with "
			 "which erased data may come back.",
			 key);
}

static enum err
plan_target(struct planner *w)
{
	struct restore_plan *p = w->plan;

	p->snapshot = NULL;
	p->rewinds = p->is_cut_short = p->unerases = false;
	if (p->target.kind == RESTORE_LATEST)
		return plan_latest(w);
	if (p->target.kind == RESTORE_TIME)
		return plan_time(w);
	w->position = p->min_end = p->max_end = (uint64_t)p->target.value + 1;
	return plan_moment(w, true);
}

static enum err
try_snapshots(struct repository *r, struct restore_plan *p, bool *is_spoiled)
{
	struct planner w = {.repository = r,
	    .plan = p,
	    .is_spoiled = is_spoiled,
	    .sequence = UINT64_MAX,
	    .position = UINT64_MAX};
	struct missing_blobs missing = {.catalog = &p->catalog,
	    .timeline = p->timeline->id,
	    .spares_segments = p->spares_segments,
	    .is_spoiled = is_spoiled,
	    .is_list_missing = xcalloc(p->catalog.nerasures + 1, sizeof(bool))};
	enum err e = p->is_surveyed ? missing_blobs_find(r, &missing) : ERR_OK;
	size_t i;

	if (p->damage[0] == '\0' && missing.key[0] != '\0')
		snprintf(p->damage, sizeof(p->damage),
		    "The object %s is missing.", missing.key);
	if (e == ERR_OK)
		e = plan_target(&w);
	for (i = 0; e == ERR_OK && i < p->catalog.nerasures; i++)
		if (missing.is_list_missing[i])
			e = restore_plan_spare_list(r, p, i);
	free(missing.is_list_missing);
	return e;
}

/* Segments are given up only once no snapshot reaches the moment with them. */
static enum err
choose_commits(struct repository *r, struct restore_plan *p, bool *is_spoiled)
{
	const enum err e = try_snapshots(r, p, is_spoiled);

	if (e != ERR_CORRUPT || !p->may_lose_segments || p->spares_segments)
		return e;
	p->spares_segments = true;
	memset(is_spoiled, 0, p->catalog.nsnapshots * sizeof(*is_spoiled));
	return try_snapshots(r, p, is_spoiled);
}

/* A wrong clock can lead a time past the commit at which a line has parted. */
static enum err
check_parting(
    struct bucket *b, const struct restore_plan *p, const struct timeline *line)
{
	const struct timeline *fork =
	    catalog_heir(&p->catalog, p->timeline->id, line->id);

	if (fork == NULL || !main_line_has_parted(&p->catalog, fork) ||
	    p->min_end <= fork->shared_position)
		return ERR_OK;
	return bucket_fail(b, ERR_INVALID,
	    "That time is ambiguous, since a clock was wrong when timeline "
	    "%" PRIu64 " left timeline %" PRIu64
	    " to a copy of its store. Name a position instead.",
	    fork->number, p->timeline->number);
}

static enum err
check_not_future(struct bucket *b, const struct restore_target *t)
{
	char asked[CLOCK_TEXT_SIZE], now[CLOCK_TEXT_SIZE];

	if (t->kind != RESTORE_TIME || t->value <= clock_now_ticks())
		return ERR_OK;
	clock_print(asked, t->value);
	clock_print(now, clock_now_ticks());
	return bucket_fail(b, ERR_INVALID,
	    "%s is in the future: it is now %s. If you meant a local time, add "
	    "its offset, such as +02:00.",
	    asked, now);
}

enum err
restore_plan_make(struct repository *r, struct restore_plan *p)
{
	const struct timeline *line;
	bool *is_spoiled;
	enum err e;

	if ((e = check_not_future(&r->bucket, &p->target)) != ERR_OK ||
	    (e = catalog_load(r, &p->catalog)) != ERR_OK ||
	    (e = choose_latest(r, p)) != ERR_OK)
		return e;
	line = p->timeline;
	if ((e = choose_timeline(&r->bucket, p)) != ERR_OK)
		return e;
	is_spoiled = xcalloc(p->catalog.nsnapshots, sizeof(*is_spoiled));
	e = choose_commits(r, p, is_spoiled);
	free(is_spoiled);
	return e == ERR_OK && p->target.timeline == 0
		   ? check_parting(&r->bucket, p, line)
		   : e;
}

enum err
restore_plan_revise(
    struct repository *r, struct restore_plan *p, bool *is_spoiled)
{
	snprintf(p->damage, sizeof(p->damage), "%s", r->bucket.why);
	p->is_surveyed = true;
	return choose_commits(r, p, is_spoiled);
}
