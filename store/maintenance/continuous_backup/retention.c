#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/lineage.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/retention.h"

static struct timeline *
own_timeline(const struct retention *r, const struct catalog *c)
{
	return catalog_timeline(c, r->node.state->timeline);
}

static bool
may_drop(const struct retention *r, const struct catalog *c)
{
	const struct timeline *own = own_timeline(r, c);

	return r->is_settled && own != NULL &&
	       own->state != TIMELINE_SUPERSEDED &&
	       catalog_in_state(c, TIMELINE_DISPUTING) == NULL &&
	       holds_find_twin(c, &r->node) == NULL;
}

bool
retention_may_sweep(const struct retention *r, const struct catalog *c)
{
	return may_drop(r, c) && own_timeline(r, c)->state == TIMELINE_MAIN;
}

static bool
has_twin(const struct catalog *c, const struct holder *of)
{
	const struct holder *h;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h != of && h->timeline == of->timeline && h->folder != 0 &&
		    h->folder == of->folder)
			return true;
	return false;
}

/* On the store's timeline, but not of this node or another member. */
static bool
is_foreign(
    const struct retention *r, const struct catalog *c, const struct holder *h)
{
	return h->timeline == r->node.state->timeline &&
	       h != holds_find(c, &r->node) &&
	       (!r->node.is_member || !r->is_member(r->arg, h->url));
}

/*
 * Whether its holds end by themselves.  Before its first snapshot, a restored
 * store has called nothing safe, and has only the stubs that it came with.
 */
static bool
is_inherited(const struct catalog *c, const struct timeline *t)
{
	return t->state == TIMELINE_SUPERSEDED &&
	       (t->handover == HANDOVER_INHERITED ||
		   (t->handover == HANDOVER_INCOMPLETE &&
		       t->origin == BACKUP_ORIGIN_RESTORED &&
		       catalog_newest(c, t->id) == NULL));
}

/* Both times count, since the clock of either store may have been behind. */
static bool
has_hold_expired(const struct catalog *c, const struct holder *h, int64_t since)
{
	const struct timeline *t = catalog_timeline(c, h->timeline);

	return t != NULL && is_inherited(c, t) && t->superseded < since &&
	       t->active < since;
}

/* A lone node cannot tell a former member from the cluster that it copies. */
static void
release_holds(const struct retention *r, struct catalog *c, bool is_main)
{
	struct holder *h;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if ((is_foreign(r, c, h) && !has_twin(c, h) &&
			(r->node.is_member || !h->offloads)) ||
		    (is_main && has_hold_expired(c, h, r->now - r->window)))
			holds_release(c, h);
}

enum timeline_fate { TIMELINE_STAYS, TIMELINE_LOSES_SNAPSHOTS, TIMELINE_GOES };

/* A timeline that cannot be read stays, and holds up no snapshot. */
static enum timeline_fate
decide_fate(const struct retention *r, struct lineage l)
{
	const struct timeline *t = l.timeline;
	const int64_t since = r->now - r->window;
	enum err e;

	if (t->id == l.survivor || t->state == TIMELINE_PENDING ||
	    t->superseded >= since ||
	    lineage_last_active(&l) >= since - EXPIRY_HEARTBEAT_TICKS)
		return TIMELINE_STAYS;
	if ((e = lineage_permit_drop(r->repository, &l)) == ERR_OK ||
	    (e == ERR_CONFLICT && t->state == TIMELINE_SIDE &&
		t->origin != BACKUP_ORIGIN_UNRECORDED &&
		!holds_have_any(l.catalog, t->id)))
		return TIMELINE_GOES;
	if (r->on_kept != NULL)
		r->on_kept(r->arg, r->repository->bucket.why);
	return e == ERR_CONFLICT && !l.has_own_events &&
		       t->state == TIMELINE_SUPERSEDED
		   ? TIMELINE_LOSES_SNAPSHOTS
		   : TIMELINE_STAYS;
}

/* All are judged before the first one goes. */
static void
expire_timelines(const struct retention *r, struct catalog *c)
{
	enum timeline_fate *fates = xcalloc(c->ntimelines + 1, sizeof(*fates));
	struct lineage l = {.catalog = c, .survivor = r->node.state->timeline};
	size_t i;

	for (i = 0; i < c->ntimelines; i++) {
		l.timeline = &c->timelines[i];
		fates[i] = decide_fate(r, l);
	}
	while (i-- > 0)
		if (fates[i] == TIMELINE_GOES)
			expiry_drop_timeline(c, c->timelines[i].id);
		else if (fates[i] == TIMELINE_LOSES_SNAPSHOTS)
			expiry_drop_snapshots(c, c->timelines[i].id);
	free(fates);
}

enum err
retention_expire(const struct retention *r, struct catalog *c)
{
	const uint64_t id = r->node.state->timeline;
	const enum err e = main_line_resolve(r->repository, c);
	bool is_main;

	if (e != ERR_OK || !may_drop(r, c) || catalog_newest(c, id) == NULL)
		return e;
	is_main = own_timeline(r, c)->state == TIMELINE_MAIN;
	release_holds(r, c, is_main);
	if (is_main)
		expire_timelines(r, c);
	expiry_apply_window(c, id, r->now - r->window);
	return ERR_OK;
}

static enum err
check_standing(const struct retention *r, const struct catalog *c)
{
	const struct timeline *own = own_timeline(r, c);
	struct bucket *b = &r->repository->bucket;

	if (own->state == TIMELINE_PENDING &&
	    main_line_cannot_answer(c, r->now))
		return bucket_fail(b, ERR_CONFLICT,
		    "The store that this one came from ran 0.5, and may still "
		    "run. If it is gone for good, run `rillctl backup choose "
		    "%" PRIu64 "`.",
		    own->number);
	if (own->state == TIMELINE_PENDING)
		return bucket_fail(b, ERR_BEHIND,
		    "This store takes the backup over once the store that it "
		    "came from has been silent for a minute.");
	if (own->state != TIMELINE_MAIN ||
	    catalog_in_state(c, TIMELINE_DISPUTING) != NULL)
		return bucket_fail(b, ERR_CONFLICT,
		    "Another store %s the original of this backup. If this one "
		    "is, run `rillctl backup choose %" PRIu64 "`.",
		    own->state == TIMELINE_SIDE ? "is" : "claims to be",
		    own->number);
	if (!r->is_settled)
		return bucket_fail(b, ERR_BEHIND,
		    "For half a minute after a start, the node checks that no "
		    "copy of its disk uses the backup too.");
	return ERR_OK;
}

static enum err
fail_held(const struct retention *r, const struct holder *h)
{
	return bucket_fail(&r->repository->bucket, ERR_CONFLICT,
	    "Another copy of this store, last at %.200s, may still need the "
	    "backup. If it is gone for good, run `rillctl backup release-hold "
	    "%" PRIu64 "`.",
	    h->url, holds_number(h));
}

enum err
retention_permit_replica(const struct retention *r, const struct catalog *c)
{
	const struct holder *twin = holds_find_twin(c, &r->node);

	return twin != NULL ? fail_held(r, twin) : ERR_OK;
}

static enum err
check_holds(const struct retention *r, const struct catalog *c)
{
	const struct holder *h, *own = holds_find(c, &r->node);

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->timeline == r->node.state->timeline && h != own &&
		    (is_foreign(r, c, h) ||
			(has_twin(c, h) && !h->is_displaced)))
			return fail_held(r, h);
	return ERR_OK;
}

static enum err
check_timeline(const struct retention *r, struct lineage *l)
{
	const struct timeline *t = l->timeline;
	struct bucket *b = &r->repository->bucket;
	const enum err e = lineage_permit_drop(r->repository, l);
	char until[CLOCK_TEXT_SIZE];

	clock_print(until, t->superseded + r->window);
	if (e == ERR_CONFLICT && !l->has_own_events &&
	    is_inherited(l->catalog, t))
		return bucket_fail(b, e,
		    "The store of timeline %" PRIu64
		    " has offloaded events, and may only be switched off, so "
		    "the purge waits until %s. If that store is gone for good, "
		    "run `rillctl backup forget %" PRIu64 " --force`.",
		    t->number, until, t->number);
	if (e != ERR_OK || t->state == TIMELINE_SUPERSEDED)
		return e;
	return bucket_fail(b, ERR_CONFLICT,
	    "Another store may still need timeline %" PRIu64
	    ". If that store is gone for good, run `rillctl backup forget "
	    "%" PRIu64 "`.",
	    t->number, t->number);
}

enum err
retention_permit_purge(const struct retention *r, struct catalog *c)
{
	struct lineage l = {.catalog = c, .survivor = r->node.state->timeline};
	enum err e = main_line_resolve(r->repository, c);
	size_t i;

	if (e == ERR_OK && (e = check_standing(r, c)) == ERR_OK)
		e = check_holds(r, c);
	for (i = 0; e == ERR_OK && i < c->ntimelines; i++)
		if ((l.timeline = &c->timelines[i])->id != l.survivor)
			e = check_timeline(r, &l);
	return e;
}

enum err
retention_forget(
    struct repository *r, struct catalog *c, uint64_t id, bool is_forced)
{
	struct lineage l = {.catalog = c, .timeline = catalog_timeline(c, id)};
	enum err e = main_line_resolve(r, c);

	if (e != ERR_OK || l.timeline == NULL)
		return e;
	l.survivor = catalog_in_state(c, TIMELINE_MAIN)->id;
	if (!is_forced && l.survivor == id)
		return bucket_fail(&r->bucket, ERR_INVALID,
		    "Timeline %" PRIu64 " is the main line%s; to delete it "
		    "anyway, add --force.",
		    l.timeline->number,
		    holds_have_offloaded(c, id)
			? ", and its store has offloaded events that it would "
			  "lose"
			: "");
	if (is_forced || (e = lineage_permit_drop(r, &l)) == ERR_OK)
		expiry_drop_timeline(c, id);
	return e == ERR_CONFLICT ? ERR_INVALID : e;
}
