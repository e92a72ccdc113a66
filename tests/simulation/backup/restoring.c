#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "tests/simulation/backup/memory_bucket.h"
#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/restoring.h"

/* As replay_commits().  NULL: the batches do not lead to the plan's last. */
static const struct commit *
replay(const struct restore_plan *p, const struct commit *from)
{
	struct commit_mark mark = from->mark;
	char key[REPOSITORY_KEY_SIZE];
	const struct object *o;
	struct marked_commit c;
	struct slice rest;

	for (uint64_t number = p->batch_first; mark.sequence < p->last.sequence;
	     number++) {
		batch_key(key, p->timeline->id, number);
		if (number == p->batch_end ||
		    (o = memory_bucket_find(key)) == NULL)
			return NULL;
		rest = slice_from(slice(o->bytes, o->n), BATCH_HEAD_SIZE);
		while (mark.sequence < p->last.sequence &&
		       commit_mark_next(&rest, &c))
			if (commit_mark_follows(&c.mark, &mark))
				mark = c.mark;
			else if (c.mark.sequence > mark.sequence)
				return NULL;
	}
	return mark.time == p->last.time ? commit_find(&mark) : NULL;
}

static enum err
fail_missing(struct repository *r, const char *what)
{
	return bucket_fail(&r->bucket, ERR_CORRUPT, "It lacks %s.", what);
}

enum err
restoring_read(
    struct repository *r, const struct restore_plan *p, struct restored *out)
{
	const struct chunk *chunk = chunk_of(&p->snapshot->blob);
	struct contents *c = &out->contents;
	const struct stored_segment *s;

	if (chunk == NULL)
		return fail_missing(r, "the snapshot");
	*out = (struct restored){.contents = chunk->snapshot};
	for (size_t i = 0; i < c->n; i++)
		if ((s = segment_model_find(&p->catalog, &c->segments[i])) ==
			NULL ||
		    chunk_of(&s->blob) == NULL)
			return fail_missing(r, "a segment");
	if ((c->last = replay(p, c->last)) == NULL)
		return fail_missing(r, "a commit");
	for (size_t i = 0; i < p->catalog.nerasures; i++) {
		if ((chunk = chunk_of(&p->catalog.erasures[i].blob)) == NULL)
			return fail_missing(r, "a list of erasures");
		out->listed |= chunk->events;
	}
	out->end = c->last->mark.position;
	if (p->target.kind == RESTORE_POSITION)
		out->end = (uint64_t)p->target.value + 1;
	else if (p->rewinds)
		out->end = events_end_at(c->last->events, p->target.value);
	out->events = c->last->events & events_between(0, out->end);
	return ERR_OK;
}

/* As plan_rewind(), detach_store() and replay_erasures(). */
static struct commit *
detach(const struct restore_plan *p, const struct restored *r)
{
	struct commit *c = commit_new(r->contents.last, threads_host());
	const event_set newly_erased = r->listed & r->events & ~c->erased;

	c->lost = (struct position_range){
	    r->end, MAX(p->max_position, c->mark.position) + BACKUP_JUMP};
	c->mark.position = c->lost.end + BACKUP_JUMP;
	c->events = r->events;
	c->has_passed_gap |= p->is_cut_short;
	c->erased |= newly_erased;
	c->unlisted |= newly_erased;
	c->state.timeline = p->timeline->id;
	c->state.seen = p->max_position;
	commit_fork(c, p->target.kind == RESTORE_LATEST
			   ? BACKUP_ORIGIN_RESTORED
			   : BACKUP_ORIGIN_REWOUND);
	return c;
}

/* What a person gives up by naming an earlier moment. */
static event_set
shipped_on_main_line(uint64_t restored)
{
	const struct catalog *c = memory_bucket_catalog();
	const struct commit *last;
	event_set shipped = 0;

	for (size_t i = 0; i < c->ntimelines; i++)
		if ((c->timelines[i].state != TIMELINE_SIDE ||
			c->timelines[i].id == restored) &&
		    (last = commit_shipped(c->timelines[i].id)) != NULL)
			shipped |= last->events | last->deleted;
	return shipped;
}

enum err
restoring_run(
    struct repository *r, struct restore_target target, struct contents *out)
{
	struct restore_plan p = {.target = target};
	struct restored restored;
	struct commit *c;
	enum err e = restore_plan_make(r, &p);

	if (e == ERR_OK && (e = restoring_read(r, &p, &restored)) == ERR_OK) {
		*out = restored.contents;
		out->last = c = detach(&p, &restored);
		if (target.kind != RESTORE_LATEST)
			c->given_up |=
			    shipped_on_main_line(p.timeline->id) & ~c->events;
		report("restores timeline %" PRIu64 " with the events %" PRIx64,
		    p.timeline->number, c->events);
		totals->restores++;
	}
	catalog_fini(&p.catalog);
	return e;
}
