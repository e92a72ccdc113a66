#include "config.h"

#include "cluster-agent/continuous_backup/recency.h"
#include "cluster-agent/membership/pristine.h"
#include "store/bdb/tables/counters.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/restore_plan.h"

enum err
recency_read_store(struct txn *tx, void *store)
{
	struct recency_store *s = store;
	struct counters counters;
	enum err e;

	if ((e = tbl_backup_get(tx, &s->state)) != ERR_OK ||
	    (e = commit_mark_get(tx, &s->mark)) != ERR_OK ||
	    (e = tbl_backup_last_lost(tx, &s->lost)) != ERR_OK ||
	    (e = tbl_counters_get(tx, &counters)) != ERR_OK)
		return e;
	if (s->state.store == 0 && s->state.origin != BACKUP_ORIGIN_KEPT)
		tbl_backup_first_event(
		    tx, &s->first_event); /* or it is unknown */
	s->position = counters.position;
	return pristine_check(tx, s->position, &s->is_pristine);
}

bool
recency_is_rewound(const struct recency_store *s)
{
	return s->state.timeline == 0 &&
	       s->state.origin == BACKUP_ORIGIN_REWOUND;
}

static struct history
history_of(const struct recency *r)
{
	return (struct history){r->repository, r->env, r->store.mark, r->head};
}

static bool
is_behind_dropped(const struct recency *r)
{
	const struct catalog *c = &r->catalog;
	size_t i;

	for (i = 0; i < c->ndropped; i++)
		if (c->dropped[i].id == r->store.state.timeline)
			return r->store.is_rebuilt ||
			       r->store.position < c->dropped[i].final_position;
	return false;
}

static enum err
compare_with_successors(struct recency *r)
{
	bool has_moved_on = false;
	enum err e = main_line_resolve(r->repository, &r->catalog);

	if (e == ERR_OK)
		e = main_line_has_moved_on(
		    r->repository, &r->catalog, r->timeline, &has_moved_on);
	if (has_moved_on)
		r->verdict = RECENCY_BEHIND;
	return e;
}

/*
 * A store that has all of a timeline which is gone or superseded may be the
 * original, and the lookout reports a dispute.  A rebuild replaces what is
 * lost, so it takes the main line.
 */
static enum err
compare_with_timeline(struct recency *r)
{
	const uint64_t id = r->store.state.timeline;
	struct history h;
	enum err e;

	if ((r->timeline = catalog_timeline(&r->catalog, id)) == NULL) {
		if (is_behind_dropped(r))
			r->verdict = RECENCY_BEHIND;
		return ERR_OK;
	}
	if ((e = batch_get_newest(r->repository, id, &r->head)) != ERR_OK ||
	    r->head.number == 0)
		return e;
	h = history_of(r);
	if ((e = history_check(&h)) == ERR_OK && r->store.is_rebuilt)
		return compare_with_successors(r);
	if (e != ERR_WRONG_VERSION)
		return e;
	r->verdict = RECENCY_BEHIND;
	return ERR_OK;
}

/* A restore jumps over the lost positions, so their range says where it ended.
 */
static enum err
compare_with_parent(struct recency *r)
{
	const struct recency_store *s = &r->store;
	const struct timeline *t =
	    catalog_timeline(&r->catalog, s->state.parent);
	enum err e;

	if ((r->timeline = t) == NULL) {
		if (r->catalog.nsnapshots > 0)
			r->verdict = RECENCY_BEHIND;
		return ERR_OK;
	}
	if ((e = batch_get_newest(r->repository, t->id, &r->head)) != ERR_OK)
		return e;
	if (r->head.last.position <=
	    (s->lost.end > t->lost_end ? s->lost.first : s->mark.position))
		return compare_with_successors(r);
	r->verdict = RECENCY_BEHIND;
	return ERR_OK;
}

enum err
recency_compare(struct recency *r)
{
	const struct backup_state *s = &r->store.state;
	const enum err e = catalog_load(r->repository, &r->catalog);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (r->catalog.store != s->store) {
		if (r->store.is_pristine)
			r->verdict = RECENCY_EMPTY;
		else if (r->store.first_event != 0 &&
			 r->catalog.nsnapshots > 0 &&
			 r->store.first_event == r->catalog.first_event)
			r->verdict = RECENCY_BEHIND;
		return ERR_OK;
	}
	if (s->timeline != 0)
		return compare_with_timeline(r);
	return s->origin == BACKUP_ORIGIN_RESTORED && s->parent != 0
		   ? compare_with_parent(r)
		   : ERR_OK;
}

/* A store off the main line stays there, and so does one in a dispute. */
static const struct timeline *
choose_source(struct recency *r)
{
	const struct timeline *own = r->timeline, *latest;

	if (own != NULL &&
	    (own->state == TIMELINE_SIDE || own->state == TIMELINE_DISPUTING))
		return own;
	return main_line_follow(r->repository, &r->catalog, &latest) == ERR_OK
		   ? latest
		   : own;
}

enum err
recency_examine(struct recency *r)
{
	const struct history h = history_of(r);
	const bool has_timeline = r->store.state.timeline != 0;
	struct restore_plan plan = {.target.kind = RESTORE_LATEST};
	const struct timeline *source;
	enum err e;

	if ((e = main_line_examine(r->repository, &r->catalog)) != ERR_OK ||
	    (has_timeline &&
		(e = history_relate(&h, &r->relation)) != ERR_OK) ||
	    (source = choose_source(r)) == NULL)
		return e;
	plan.target.timeline = r->source = source->number;
	if ((e = restore_plan_make(r->repository, &plan)) == ERR_OK) {
		r->end = plan.last.position;
		r->continues = has_timeline && source == r->timeline &&
			       plan.last.sequence > r->store.mark.sequence;
	}
	catalog_fini(&plan.catalog);
	/* Nothing of it can be restored, which waiting does not mend. */
	return e == ERR_INVALID || e == ERR_CORRUPT ? ERR_OK : e;
}
