#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/restore_plan.h"

/* Whether a commit with this time and this next position is past the target. */
static bool
is_past(const struct restore_target *t, int64_t time, uint64_t position)
{
	if (t->kind == RESTORE_POSITION)
		return position > (uint64_t)t->value;
	return t->kind == RESTORE_TIME && time > t->value;
}

static bool
begins_too_late(const struct restore_target *target, const struct timeline *t)
{
	return is_past(
	    target, t->since, t->since_position - (t->since_position > 0));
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
		e = batch_get_newest(r, t->id, &head);
		p->max_position = MAX(p->max_position, head.last.position);
	}
	return e != ERR_OK || p->target.timeline != 0
		   ? e
		   : main_line_follow(r, c, &p->timeline);
}

/* NULL: ERR_INVALID. */
static const struct timeline *
choose_timeline(struct bucket *b, const struct restore_plan *p)
{
	const struct catalog *c = &p->catalog;
	const struct timeline *t = p->timeline, *older = t, *parent;
	char since[CLOCK_TEXT_SIZE];

	if (p->target.timeline != 0 &&
	    ((t = catalog_numbered(c, p->target.timeline)) == NULL ||
		catalog_newest(c, t->id) == NULL)) {
		bucket_fail(b, ERR_INVALID,
		    "The backup has no timeline %" PRIu64 " with a snapshot.",
		    p->target.timeline);
		return NULL;
	}
	while (p->target.timeline == 0 && begins_too_late(&p->target, t) &&
	       (parent = catalog_timeline(c, older->parent)) != NULL &&
	       parent->number < older->number)
		if (catalog_newest(c, (older = parent)->id) != NULL)
			t = parent;
	if (!begins_too_late(&p->target, t))
		return t;
	clock_print(since, t->since);
	bucket_fail(b, ERR_INVALID,
	    "That is too early: the backup begins at %s, before position "
	    "%" PRIu64 ".",
	    since, t->since_position);
	return NULL;
}

static void
start_from(struct restore_plan *p, const struct snapshot *s)
{
	p->snapshot = s;
	p->batch_end = s->batch;
	p->last = (struct commit_mark){
	    .sequence = s->sequence, .time = s->time, .position = s->position};
}

/* The commit that has the target's position is needed, and cut afterwards. */
static enum err
take_part_of_batch(
    struct repository *r, struct restore_plan *p, struct batch *b)
{
	struct buf contents = {0};
	const enum err e = batch_get(r, b, &contents);
	struct slice rest = {0};
	struct marked_commit c;

	if (e == ERR_OK && !buf_failed(&contents))
		rest = slice_from(buf_slice(&contents), BATCH_HEAD_SIZE);
	while (commit_mark_next(&rest, &c) &&
	       !is_past(&p->target, c.mark.time, p->last.position))
		if (c.mark.sequence > p->last.sequence)
			p->last = c.mark;
	buf_fini(&contents);
	p->batch_end++;
	p->has_target = true;
	return e;
}

/* Bisect for the first batch that is past the target, or after a gap. */
static enum err
follow_chain(struct repository *r, struct restore_plan *p)
{
	struct batch b, beyond = {0};
	enum err e = batch_get_newest(r, p->timeline->id, &b);

	beyond.number = b.number + 1;
	if (e == ERR_OK && b.number < p->batch_end)
		return bucket_fail(&r->bucket, ERR_CORRUPT,
		    "The commits after the snapshot are missing.");
	while (e == ERR_OK) {
		if (b.chain > p->snapshot->sequence ||
		    is_past(&p->target, b.last.time, b.last.position)) {
			beyond = b;
		} else {
			p->batch_end = b.number + 1;
			p->last = b.last.sequence > p->last.sequence ? b.last
								     : p->last;
		}
		if (p->batch_end == beyond.number)
			break;
		b.number = p->batch_end + (beyond.number - p->batch_end) / 2;
		e = batch_get(r, &b, NULL);
	}
	p->is_cut_short = beyond.chain > p->snapshot->sequence;
	return e != ERR_OK || beyond.chain == 0 || p->is_cut_short
		   ? e
		   : take_part_of_batch(r, p, &beyond);
}

/* Its clock was behind, so it may have commits from after the target's time. */
static bool
is_backdated(const struct restore_plan *p, const struct snapshot *s)
{
	return p->target.kind == RESTORE_TIME && p->snapshot != NULL &&
	       s->time < p->snapshot->time;
}

static enum err
choose_commits(struct repository *r, struct restore_plan *p)
{
	const struct catalog *c = &p->catalog;
	const struct snapshot *s, *later = NULL;
	enum err e;

	for (s = c->snapshots;
	     later == NULL && s < c->snapshots + c->nsnapshots; s++)
		if (s->timeline == p->timeline->id &&
		    is_past(&p->target, s->time, s->position))
			later = s;
		else if (s->timeline == p->timeline->id && !is_backdated(p, s))
			start_from(p, s);
	if (p->snapshot != NULL && (e = follow_chain(r, p)) != ERR_OK)
		return e;
	p->rewinds = later != NULL && !p->has_target;
	if (p->rewinds) {
		start_from(p, later);
		p->is_cut_short = false;
	}
	if (p->target.kind == RESTORE_POSITION &&
	    p->last.position <= (uint64_t)p->target.value)
		return bucket_fail(&r->bucket, ERR_INVALID,
		    "That is too late: timeline %" PRIu64
		    " ends before position %" PRIu64 ".",
		    p->timeline->number, p->last.position);
	return ERR_OK;
}

enum err
restore_plan_make(struct repository *r, struct restore_plan *p)
{
	enum err e;

	if ((e = catalog_load(r, &p->catalog)) != ERR_OK ||
	    (e = choose_latest(r, p)) != ERR_OK)
		return e;
	if ((p->timeline = choose_timeline(&r->bucket, p)) == NULL)
		return ERR_INVALID;
	main_line_select_erasures(&p->catalog, p->timeline);
	return choose_commits(r, p);
}
