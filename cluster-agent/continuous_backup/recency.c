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

/* If the timeline is gone or superseded, the lookout reports a dispute. */
static enum err
compare_with_timeline(struct recency *r)
{
	const uint64_t id = r->store.state.timeline;
	struct history h;
	enum err e;

	if ((r->timeline = catalog_timeline(&r->catalog, id)) == NULL)
		return ERR_OK;
	if ((e = batch_get_newest(r->repository, id, &r->head)) != ERR_OK ||
	    r->head.number == 0)
		return e;
	h = history_of(r);
	if ((e = history_check(&h)) != ERR_WRONG_VERSION)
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
	if ((e = batch_get_newest(r->repository, t->id, &r->head)) == ERR_OK &&
	    r->head.last.position >
		(s->lost.end > t->lost_end ? s->lost.first : s->mark.position))
		r->verdict = RECENCY_BEHIND;
	return e;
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
