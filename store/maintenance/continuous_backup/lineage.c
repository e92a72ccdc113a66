#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/continuous_backup/holds.h"
#include "store/maintenance/continuous_backup/lineage.h"

/*
 * For a takeover that 0.5 did not record.
 *
 * A restore keeps the positions below lost_first, and gives up those that the
 * backup had then, which end BACKUP_JUMP before lost_end.  What the parent has
 * shipped since is neither.  A disk that was rolled back brings the range of an
 * earlier restore, which lies below all of its parent's positions.
 */
static bool
seems_handed_over(const struct lineage *l)
{
	const struct timeline *heir = catalog_heir(
				  l->catalog, l->timeline->id, l->survivor),
			      *t;
	const uint64_t end = l->head.last.position;
	const struct catalog *c = l->catalog;

	if (heir == NULL)
		return false;
	/* After a second restore, only the first one's range shows that end. */
	for (t = c->timelines; t < c->timelines + c->ntimelines; t++)
		if (t->parent == heir->parent &&
		    t->lost_end <= heir->lost_end &&
		    t->lost_end == end + BACKUP_JUMP)
			return true;
	return end <= heir->lost_first;
}

static bool
is_handed_over(const struct lineage *l)
{
	const struct timeline *t = l->timeline;

	if (t->state != TIMELINE_SUPERSEDED || l->head.number != t->final_batch)
		return false;
	return t->handover == HANDOVER_UNRECORDED
		   ? seems_handed_over(l)
		   : t->handover != HANDOVER_INCOMPLETE;
}

static bool
leads_to_survivor(const struct lineage *l, uint64_t id)
{
	return id == l->survivor ||
	       (id != 0 && catalog_heir(l->catalog, id, l->survivor) != NULL);
}

/* A restored store that took no event has only what its parent has. */
static bool
is_unused_copy(const struct lineage *l)
{
	const struct timeline *t = l->timeline;

	return t->state != TIMELINE_MAIN &&
	       l->head.last.position == t->lost_end + BACKUP_JUMP &&
	       leads_to_survivor(l, t->parent) &&
	       catalog_newest(l->catalog, t->parent) != NULL;
}

int64_t
lineage_last_active(const struct lineage *l)
{
	const struct catalog *c = l->catalog;
	int64_t active = l->timeline->active;
	const struct timeline *t;

	for (t = c->timelines; t < c->timelines + c->ntimelines; t++)
		if (t->parent == l->timeline->id &&
		    !leads_to_survivor(l, t->id))
			active = MAX(active, t->active);
	return active;
}

static enum err
examine_timeline(struct repository *r, struct lineage *l)
{
	const uint64_t id = l->timeline->id;
	const enum err e = batch_get_newest(r, id, &l->head);

	l->has_offloaded = holds_have_offloaded(l->catalog, id);
	/* Without a snapshot, none of its commits can be restored. */
	l->has_own_events =
	    catalog_newest(l->catalog, id) != NULL &&
	    (l->head.number == 0 || (!is_handed_over(l) && !is_unused_copy(l)));
	return e;
}

enum err
lineage_permit_drop(struct repository *r, struct lineage *l)
{
	const uint64_t number = l->timeline->number;
	const enum err e = examine_timeline(r, l);
	char until[CLOCK_TEXT_SIZE];

	if (e != ERR_OK || (!l->has_offloaded && !l->has_own_events))
		return e;
	clock_print(until, l->head.last.time);
	if (!l->has_own_events)
		return bucket_fail(&r->bucket, ERR_CONFLICT,
		    "The store of timeline %" PRIu64
		    " has offloaded events to this backup, and last wrote at "
		    "%s. If that store is gone for good, run `rillctl backup "
		    "forget %" PRIu64 " --force`.",
		    number, until, number);
	return bucket_fail(&r->bucket, ERR_CONFLICT,
	    "Timeline %" PRIu64 ", last written at %s, may have events that no "
	    "other timeline has%s. `rillctl restore --timeline %" PRIu64
	    " --to FOLDER URL` saves them. If its store is gone for good, "
	    "`rillctl backup forget %" PRIu64 " --force` gives them up.",
	    number, until,
	    l->has_offloaded ? ", and its store has offloaded events" : "",
	    number, number);
}
