#include "config.h"

#include <sys/param.h>

#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/watch.h"

/* In periods. */
#define PULSE       3
#define SILENCE     (3 * PULSE)
#define SYNC_OF_0_5 36 /* it reads the catalog every five minutes */

/* The edit may run again, so the watch learns from it only at the end. */
struct look {
	const struct watch *watch;
	bool has_founded, has_pulsed, has_met_0_5;
	uint64_t answered; /* the number of a fork */
};

static bool
has_passed(const struct watch *w, int64_t since_ms, int periods)
{
	return since_ms != 0 && w->now_ms - since_ms >= periods * w->period_ms;
}

static enum backup_origin
origin_of(const struct catalog *c, const struct backup_state *s)
{
	if (c->ntimelines == 0)
		return BACKUP_ORIGIN_FIRST;
	return s->origin > BACKUP_ORIGIN_FIRST &&
		       s->origin <= BACKUP_ORIGIN_KEPT
		   ? (enum backup_origin)s->origin
		   : BACKUP_ORIGIN_RESTORED;
}

/*
 * The store may have a few more of the parent's commits than it remembers
 * shipping.  Its own snapshots restore those moments too.
 */
static enum err
record_shared(
    const struct watch *w, const struct timeline *parent, struct timeline *own)
{
	struct batch b;
	enum err e = batch_get_newest_whole(w->repository, parent->id, &b);

	if (e != ERR_OK ||
	    (e = batch_find(w->repository, w->mark.shipped, &b)) != ERR_OK)
		return e;
	if (b.number == 0 || b.last.sequence > w->mark.shipped)
		b.last = (struct commit_mark){.time = parent->since};
	own->shared_time = MAX(b.last.time, 1);
	own->shared_position = b.last.position;
	return ERR_OK;
}

static enum err
add_timeline(struct catalog *c, const struct watch *w)
{
	const struct backup_state *s = w->node.state;
	const struct timeline *parent = catalog_timeline(c, s->parent);
	struct timeline t = {.id = s->timeline,
	    .parent = s->parent,
	    .number = c->last_timeline + 1,
	    .began = w->now,
	    .active = w->now,
	    .since = w->mark.time,
	    .since_position = w->mark.position,
	    .purged = parent != NULL && parent->purged == s->purge_requested
			  ? parent->purged
			  : 0,
	    .lost_first = w->lost.first,
	    .lost_end = w->lost.end,
	    .seen = s->seen,
	    .last_list = s->last_list,
	    .origin = origin_of(c, s)};
	struct timeline *own;
	enum err e;

	/* A dropped one's batches may still be written, or be being swept. */
	if (c->last_timeline > 0 &&
	    (w->drawn != s->timeline || w->node.has_held))
		return bucket_fail(&w->repository->bucket, ERR_NO_STREAM,
		    "This store's timeline was deleted.");
	if (parent != NULL && t.origin >= BACKUP_ORIGIN_TWIN &&
	    (e = record_shared(w, parent, &t)) != ERR_OK)
		return e;
	own = CATALOG_ADD(c, timelines);
	*own = t;
	c->last_timeline++;
	if (c->top_position < w->mark.position)
		c->top_position = w->mark.position;
	return main_line_admit(
	    w->repository, c, own, s->main_timeline == s->timeline);
}

/* Only the members of a cluster share a timeline.  0.5 names no folder. */
static bool
is_held_by_other_folder(const struct catalog *c, const struct claimant *node)
{
	const struct holder *h;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->timeline == node->state->timeline && h->folder != 0 &&
		    h->folder != node->ids->folder)
			return true;
	return false;
}

/*
 * Of two twins, the one that was not running when the other came gives way.  So
 * does a member's store that starts alone: its cluster may live on.
 */
static bool
must_give_way(const struct catalog *c, const struct claimant *node)
{
	const struct holder *own = holds_find(c, node);

	if (!node->is_member && !node->has_held &&
	    is_held_by_other_folder(c, node))
		return true;
	return !node->is_member && holds_find_twin(c, node) != NULL &&
	       (own != NULL ? !own->is_displaced : !node->has_held);
}

/* Whether a store of 0.5 may still need to read the catalog. */
static bool
may_have_0_5(const struct catalog *c, const struct timeline *own)
{
	size_t i;

	for (i = 0; i < c->ntimelines; i++)
		if (&c->timelines[i] != own &&
		    c->timelines[i].origin == BACKUP_ORIGIN_UNRECORDED)
			return true;
	for (i = 0; i < c->nholders; i++)
		if (c->holders[i].timeline != 0 && c->holders[i].run == 0)
			return true;
	return false;
}

/* This store may be a copy of one that runs 0.5, and is slow to answer. */
static void
raise_format(struct catalog *c, const struct timeline *own, struct look *l)
{
	const struct watch *w = l->watch;

	l->has_met_0_5 |= !w->is_upgraded || may_have_0_5(c, own);
	if (own->state == TIMELINE_MAIN && !l->has_met_0_5 &&
	    (own->origin == BACKUP_ORIGIN_FIRST ||
		has_passed(w, w->unshared_ms, SYNC_OF_0_5)))
		c->format = CATALOG_FORMAT;
}

static enum err
assert_timeline(struct catalog *c, struct timeline *own, struct look *l)
{
	const struct watch *w = l->watch;
	const struct timeline *fork = catalog_in_state(c, TIMELINE_PENDING);

	if (own->lost_end == 0) { /* 0.5 has written it */
		own->lost_first = w->lost.first;
		own->lost_end = w->lost.end;
	}
	if (w->now - own->active >= EXPIRY_HEARTBEAT_TICKS ||
	    own->active - w->now >= EXPIRY_HEARTBEAT_TICKS)
		own->active = w->now;
	own->is_upgraded = w->is_upgraded;
	main_line_answer(c, own);
	if (fork != NULL && fork->state != TIMELINE_PENDING)
		l->answered = fork->number;
	if (own->state == TIMELINE_PENDING &&
	    has_passed(w, w->since_ms, WATCH_TAKEOVER) &&
	    catalog_newest(c, own->id) != NULL &&
	    !main_line_cannot_answer(c, w->now))
		return main_line_take_over(w->repository, c, own, w->now);
	l->has_pulsed = own->state != TIMELINE_MAIN &&
			(w->pulse_ms == 0 || has_passed(w, w->pulse_ms, PULSE));
	own->pulse += l->has_pulsed;
	return ERR_OK;
}

/* A catalog_edit_f. */
static enum err
look_at(struct catalog *c, void *arg)
{
	struct look *l = arg;
	const struct watch *w = l->watch;
	const struct backup_state *s = w->node.state;
	struct bucket *b = &w->repository->bucket;
	struct timeline *own;
	struct holder *hold;
	enum err e;

	if (c->store != s->store)
		return bucket_fail(b, ERR_CONFLICT,
		    "%s holds the backup of another store: restore that, or "
		    "choose another \"backup_url\".",
		    b->url);
	if (c->first_event == 0)
		c->first_event = w->first_event;
	l->has_met_0_5 = catalog_in_state(c, TIMELINE_UNRECORDED) != NULL;
	if ((e = main_line_resolve(w->repository, c)) != ERR_OK)
		return e;
	if (catalog_timeline(c, s->timeline) == NULL) {
		if ((e = add_timeline(c, w)) != ERR_OK)
			return e;
		l->has_founded = s->main_timeline != s->timeline;
	}
	if (must_give_way(c, &w->node))
		return bucket_fail(b, ERR_WRONG_VERSION,
		    "A copy of this data folder has used its timeline.");
	own = catalog_timeline(c, s->timeline);
	if ((e = assert_timeline(c, own, l)) != ERR_OK ||
	    (e = holds_claim(w->repository, c, &w->node, &hold)) != ERR_OK)
		return e;
	raise_format(c, own, l);
	return ERR_OK;
}

static uint64_t
number_in_state(const struct catalog *c, enum timeline_state state)
{
	const struct timeline *t = catalog_in_state(c, state);

	return t != NULL ? t->number : 0;
}

/* The newest side line stands for them all. */
static void
listen_for_others(struct watch *w, const struct catalog *c, uint64_t answered)
{
	struct standing *s = &w->standing;
	const struct timeline *t;
	uint64_t pulses = 0, newest = 0;

	s->incomplete = 0;
	for (t = c->timelines; t < c->timelines + c->ntimelines; t++) {
		/* Old pulses must not seem new once a timeline is a side line.
		 */
		if (t->id != s->timeline)
			pulses += t->pulse;
		if (t->id != s->timeline && t->state == TIMELINE_SIDE)
			newest = t->number;
		if (t->state == TIMELINE_SUPERSEDED &&
		    t->handover == HANDOVER_INCOMPLETE &&
		    catalog_newest(c, t->id) != NULL)
			s->incomplete = t->number;
	}
	if (answered != 0 || (pulses > w->pulses && w->since_ms != 0)) {
		s->running = answered != 0 ? answered : newest;
		w->heard_ms = w->now_ms;
	}
	if (catalog_numbered(c, s->running) == NULL ||
	    has_passed(w, w->heard_ms, SILENCE))
		s->running = 0;
	w->pulses = pulses;
}

static void
conclude(struct watch *w, const struct catalog *c, const struct look *l)
{
	const struct timeline *own =
	    catalog_timeline(c, w->node.state->timeline);
	const struct snapshot *oldest = catalog_oldest(c, own->id),
			      *newest = catalog_newest(c, own->id);
	const struct holder *twin = holds_find_twin(c, &w->node);
	struct standing *s = &w->standing;

	w->drawn = 0;
	s->timeline = own->id;
	listen_for_others(w, c, l->answered);
	if (w->since_ms == 0)
		w->since_ms = w->now_ms;
	if (w->unshared_ms == 0 || l->has_met_0_5)
		w->unshared_ms = w->now_ms;
	if (l->has_pulsed)
		w->pulse_ms = w->now_ms;
	if (l->has_founded)
		w->founded = own->id;
	s->number = own->number;
	s->state = (enum timeline_state)own->state;
	s->is_settled |=
	    w->founded == own->id || has_passed(w, w->since_ms, WATCH_SETTLING);
	s->first_batch = oldest != NULL ? oldest->batch : 0;
	s->snapshot_batch = newest != NULL ? newest->batch : 0;
	s->snapshot_sequence = newest != NULL ? newest->sequence : 0;
	if (oldest == NULL)
		s->bare_revision = c->revision;
	s->main = number_in_state(c, TIMELINE_MAIN);
	s->disputing = number_in_state(c, TIMELINE_DISPUTING);
	s->awaits_0_5 = own->state == TIMELINE_PENDING &&
			main_line_cannot_answer(c, w->now);
	s->is_beside_0_5 = own->state != TIMELINE_MAIN && main_line_runs_0_5(c);
	s->has_displaced = holds_have_displaced(c, &w->node);
	s->has_twin = twin != NULL;
	s->twin = twin != NULL ? holds_number(twin) : 0;
}

enum err
watch_look(struct watch *w, struct catalog *c)
{
	struct look l = {.watch = w};
	enum err e;

	if (w->standing.timeline != w->node.state->timeline)
		watch_pause(w);
	if ((e = catalog_update(w->repository, c, look_at, &l)) == ERR_OK)
		conclude(w, c, &l);
	else
		w->since_ms = w->unshared_ms = 0;
	return e;
}

void
watch_pause(struct watch *w)
{
	w->standing = (struct standing){0};
	w->since_ms = w->unshared_ms = w->pulse_ms = 0;
}
