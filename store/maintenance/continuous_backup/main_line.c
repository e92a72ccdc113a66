#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/main_line.h"

/* A store of 0.5 that runs shows that at least every six hours. */
#define DEAD_TICKS   ((int64_t)24 * 3600 * CLOCK_TICKS_PER_S)
#define SILENT_TICKS ((int64_t)7 * 3600 * CLOCK_TICKS_PER_S)

#define EACH_TIMELINE(t, c) \
	for (t = (c)->timelines; t < (c)->timelines + (c)->ntimelines; t++)

/* Of a timeline that 0.5 has written. */
struct activity {
	struct timeline *timeline;
	int64_t written, heard;
};

/*
 * 0.5 records nothing, and restores the timeline that was written last.  That
 * may be a copy's: one that began while the main line's store went on.
 */
static enum err
infer_states(struct repository *r, struct catalog *c)
{
	struct activity original = {0}, last = {0}, a;
	struct timeline *t;
	struct batch head;
	enum err e;

	EACH_TIMELINE(t, c) {
		if ((e = batch_get_newest_whole(r, t->id, &head)) != ERR_OK)
			return e;
		a = (struct activity){t, MAX(head.last.time, t->began), 0};
		a.heard = MAX(a.written, t->active);
		t->final_batch = head.number;
		t->final_position = head.last.position;
		t->state = TIMELINE_SIDE;
		if (catalog_newest(c, t->id) == NULL &&
		    original.timeline != NULL)
			continue;
		if (a.written >= last.written)
			last = a;
		if (original.heard > t->began)
			continue;
		if (original.timeline != NULL)
			original.timeline->state = TIMELINE_SUPERSEDED;
		original = a;
	}
	if (original.timeline == NULL || last.timeline == NULL)
		return ERR_OK;
	last.timeline->state = TIMELINE_DISPUTING;
	if (last.written - original.heard > DEAD_TICKS)
		original = last;
	original.timeline->state = TIMELINE_MAIN;
	return ERR_OK;
}

static bool
is_before(const struct timeline *a, const struct timeline *b)
{
	static const int ranks[] = {[TIMELINE_DISPUTING] = 3,
	    [TIMELINE_PENDING] = 2,
	    [TIMELINE_SUPERSEDED] = 1};

	return ranks[a->state] > ranks[b->state];
}

/* For a main line that a person has deleted.  Among equals, they choose. */
static void
appoint_main(struct catalog *c)
{
	struct timeline *t, *best = c->timelines;

	EACH_TIMELINE(t, c)
		if (!is_before(best, t))
			best = t;
	EACH_TIMELINE(t, c)
		if (t != best && t->state == TIMELINE_SIDE &&
		    best->state != TIMELINE_DISPUTING &&
		    catalog_newest(c, t->id) != NULL)
			t->state = TIMELINE_DISPUTING;
	/* What had their commits is gone. */
	EACH_TIMELINE(t, c)
		if (t->state == TIMELINE_SUPERSEDED)
			t->handover = HANDOVER_INCOMPLETE;
	best->state = TIMELINE_MAIN;
}

/* Shipping after the fork is an answer too. */
static enum err
check_fork(struct repository *r, const struct catalog *c, struct timeline *t)
{
	const struct timeline *before = catalog_timeline(c, t->predecessor);
	struct batch head;
	enum err e;

	if (before == NULL || (before->state != TIMELINE_MAIN &&
				  before->state != TIMELINE_PENDING)) {
		t->state = TIMELINE_SIDE;
		return ERR_OK;
	}
	if ((e = batch_get_newest_whole(r, before->id, &head)) == ERR_OK &&
	    head.number > t->predecessor_batch)
		t->state = TIMELINE_SIDE;
	return e;
}

enum err
main_line_resolve(struct repository *r, struct catalog *c)
{
	struct timeline *t;
	enum err e = ERR_OK;

	if (catalog_in_state(c, TIMELINE_UNRECORDED) != NULL &&
	    (e = infer_states(r, c)) != ERR_OK)
		return e;
	if (c->ntimelines > 0 && catalog_in_state(c, TIMELINE_MAIN) == NULL)
		appoint_main(c);
	/* Predecessors are older, so they are checked first. */
	EACH_TIMELINE(t, c)
		if (e == ERR_OK && t->state == TIMELINE_PENDING)
			e = check_fork(r, c, t);
	return e;
}

static struct timeline *
find_successor(const struct catalog *c, const struct timeline *of)
{
	struct timeline *t;

	EACH_TIMELINE(t, c)
		if (t > of && t->state == TIMELINE_PENDING &&
		    t->predecessor == of->id)
			return t;
	return NULL;
}

enum err
main_line_examine(struct repository *r, struct catalog *c)
{
	struct timeline *t;
	struct batch head;
	enum err e = main_line_resolve(r, c);

	if (e != ERR_OK)
		return e;
	EACH_TIMELINE(t, c) {
		if (t->state != TIMELINE_SUPERSEDED)
			continue;
		if ((e = batch_get_newest_whole(r, t->id, &head)) != ERR_OK)
			return e;
		if (head.number > t->final_batch)
			t->state = TIMELINE_DISPUTING;
	}
	return ERR_OK;
}

/*
 * A fork without a snapshot was never called safe.  But to pass over a restore
 * to an earlier moment would bring the mistake back.
 */
static enum err
follow_forks(struct bucket *b, const struct catalog *c,
    const struct timeline *t, const struct timeline **out)
{
	const struct timeline *rewound = NULL, *parent;

	for (; t != NULL; t = find_successor(c, t))
		if (catalog_newest(c, t->id) != NULL) {
			*out = t;
			rewound = NULL;
		} else if (t->origin == BACKUP_ORIGIN_REWOUND) {
			rewound = t;
		}
	if (*out == NULL && c->nsnapshots > 0)
		return bucket_fail(b, ERR_CONFLICT,
		    "The main line has no snapshot yet. If its store is lost, "
		    "compare the other timelines in `rillctl backup list`, and "
		    "run `rillctl backup choose TIMELINE`.");
	if (*out == NULL)
		return bucket_fail(b, ERR_NO_EVENT,
		    "The first snapshot in %s is not complete.", b->url);
	if (rewound == NULL ||
	    (parent = catalog_timeline(c, rewound->parent)) == NULL)
		return ERR_OK;
	return bucket_fail(b, ERR_CONFLICT,
	    "A store that was restored to an earlier moment has no snapshot "
	    "yet. If it is lost, repeat `rillctl restore URL --timeline "
	    "%" PRIu64 " --until %" PRIu64
	    "`; to undo that restore, run `rillctl backup "
	    "forget %" PRIu64 "`.",
	    parent->number, MAX(rewound->lost_first, 1) - 1, rewound->number);
}

enum err
main_line_follow(
    struct repository *r, const struct catalog *c, const struct timeline **out)
{
	const struct timeline *original = catalog_in_state(c, TIMELINE_MAIN),
			      *other = catalog_in_state(c, TIMELINE_DISPUTING);

	*out = NULL;
	if (original == NULL || other == NULL)
		return follow_forks(&r->bucket, c, original, out);
	return bucket_fail(&r->bucket, ERR_CONFLICT,
	    "Two stores claim to be the original: those of timelines %" PRIu64
	    " and %" PRIu64 ". Compare them in `rillctl backup list`, and run "
	    "`rillctl backup choose TIMELINE`.",
	    MIN(original->number, other->number),
	    MAX(original->number, other->number));
}

/* Whether the parent has shipped more since the restore, and can restore it. */
static bool
is_outdated(
    const struct catalog *c, const struct timeline *t, const struct batch *head)
{
	const struct snapshot *s = catalog_newest(c, head->timeline);

	return t->origin == BACKUP_ORIGIN_RESTORED &&
	       t->parent == head->timeline && s != NULL &&
	       s->sequence >= head->chain &&
	       head->last.position > t->lost_first;
}

enum err
main_line_admit(
    struct repository *r, struct catalog *c, struct timeline *t, bool was_main)
{
	const struct timeline *last = catalog_in_state(c, TIMELINE_MAIN), *next,
			      *parent = catalog_timeline(c, t->parent);
	struct batch head;
	enum err e;

	if (last == NULL || was_main) {
		t->state = last == NULL ? TIMELINE_MAIN : TIMELINE_DISPUTING;
		return ERR_OK;
	}
	if (t->origin == BACKUP_ORIGIN_DIVERGED ||
	    (t->origin == BACKUP_ORIGIN_TWIN && parent != NULL &&
		parent->state == TIMELINE_SIDE)) {
		t->state = parent == NULL || parent->state == TIMELINE_SIDE
			       ? TIMELINE_SIDE
			       : TIMELINE_DISPUTING;
		return ERR_OK;
	}
	while ((next = find_successor(c, last)) != NULL)
		last = next;
	if ((e = batch_get_newest_whole(r, last->id, &head)) != ERR_OK)
		return e;
	t->predecessor = last->id;
	t->predecessor_batch = head.number;
	t->state = is_outdated(c, t, &head) ? TIMELINE_SIDE : TIMELINE_PENDING;
	return ERR_OK;
}

void
main_line_answer(struct catalog *c, struct timeline *own)
{
	struct timeline *t, *next;

	if (own->state == TIMELINE_SUPERSEDED)
		own->state = TIMELINE_DISPUTING;
	for (t = find_successor(c, own); t != NULL; t = next) {
		next = find_successor(c, t);
		t->state = TIMELINE_SIDE;
	}
}

bool
main_line_runs_0_5(const struct catalog *c)
{
	const struct timeline *t = catalog_in_state(c, TIMELINE_MAIN);

	return t != NULL && t->origin == BACKUP_ORIGIN_UNRECORDED &&
	       !t->is_upgraded;
}

bool
main_line_cannot_answer(const struct catalog *c, int64_t now)
{
	return main_line_runs_0_5(c) &&
	       now - catalog_in_state(c, TIMELINE_MAIN)->active < SILENT_TICKS;
}

enum err
main_line_has_moved_on(struct repository *r, const struct catalog *c,
    const struct timeline *from, bool *has)
{
	const struct timeline *t;
	struct batch head;
	enum err e;

	*has = false;
	if (from->state == TIMELINE_SIDE || from->state == TIMELINE_DISPUTING)
		return ERR_OK;
	for (t = from + 1; t < c->timelines + c->ntimelines && !*has; t++) {
		if (t->state == TIMELINE_SIDE ||
		    catalog_newest(c, t->id) == NULL)
			continue;
		if ((e = batch_get_newest_whole(r, t->id, &head)) != ERR_OK)
			return e;
		*has = t->origin != BACKUP_ORIGIN_RESTORED ||
		       head.last.position != t->lost_end + BACKUP_JUMP;
	}
	return ERR_OK;
}

/* Whether each restore on the way to a timeline has kept all up to a head. */
static bool
inherits(
    const struct catalog *c, const struct timeline *t, const struct batch *head)
{
	if (catalog_heir(c, head->timeline, t->id) == NULL)
		return false;
	while (t->id != head->timeline && t->lost_first >= head->last.position)
		t = catalog_timeline(c, t->parent);
	return t->id == head->timeline;
}

/* One that was dropped and added again no longer counts. */
static const struct timeline *
find_predecessor(const struct catalog *c, const struct timeline *fork)
{
	const struct timeline *t = catalog_timeline(c, fork->predecessor);

	return t != NULL && t < fork ? t : NULL;
}

/* Whether a fork is this timeline, or in line behind it. */
static bool
succeeds(const struct catalog *c, const struct timeline *fork,
    const struct timeline *t)
{
	while (fork != NULL && fork > t)
		fork = find_predecessor(c, fork);
	return fork == t;
}

/*
 * A restore gives up only what the backup had by then.  It records the highest
 * position of all timelines, which shows that t has shipped nothing since only
 * if it is the end of t, or of a fork that t's shipping would have answered.
 */
static enum err
check_given_up(struct repository *r, const struct catalog *c,
    struct timeline *t, const struct timeline *rewound)
{
	const struct timeline *other;
	uint64_t batches = 0;
	bool is_end = false;
	struct batch head;
	enum err e;

	for (other = c->timelines; other < rewound; other++) {
		if ((e = batch_get_newest_whole(r, other->id, &head)) != ERR_OK)
			return e;
		if (other == t)
			batches = head.number;
		/* It did answer, and a person has chosen the fork anyway. */
		if (other > t && other->predecessor == t->id &&
		    other->predecessor_batch != batches &&
		    succeeds(c, rewound, other))
			return ERR_OK;
		if (head.last.position < rewound->seen)
			continue;
		if (head.last.position > rewound->seen ||
		    !succeeds(c, other, t) || !succeeds(c, rewound, other))
			return ERR_OK;
		is_end = true;
	}
	if (is_end)
		t->handover = HANDOVER_GIVEN_UP;
	return ERR_OK;
}

/* Record what becomes of t's commits up to a head, if winner is the main line.
 */
static enum err
judge_handover(struct repository *r, const struct catalog *c,
    const struct batch *head, const struct timeline *winner)
{
	struct timeline *t = catalog_timeline(c, head->timeline);
	const struct timeline *rewound;
	enum err e = ERR_OK;

	t->handover = inherits(c, winner, head) ? HANDOVER_INHERITED
						: HANDOVER_INCOMPLETE;
	for (rewound = t + 1; rewound <= winner; rewound++)
		if (e == ERR_OK && t->handover == HANDOVER_INCOMPLETE &&
		    rewound->origin == BACKUP_ORIGIN_REWOUND &&
		    (rewound == winner ||
			catalog_heir(c, rewound->id, winner->id) != NULL))
			e = check_given_up(r, c, t, rewound);
	return e;
}

/* Whether a person has said that t's last commits are a clone's. */
static bool
is_overruled(const struct catalog *c, const struct timeline *t,
    const struct timeline *winner)
{
	for (; winner != NULL && winner > t;
	     winner = find_predecessor(c, winner))
		if (winner->origin == BACKUP_ORIGIN_KEPT)
			return true;
	return false;
}

enum err
main_line_take_over(struct repository *r, struct catalog *c,
    struct timeline *winner, int64_t now)
{
	struct timeline *t = catalog_in_state(c, TIMELINE_MAIN);
	struct batch head;
	enum err e;

	for (; t != NULL && t != winner; t = find_successor(c, t)) {
		if ((e = batch_get_newest_whole(r, t->id, &head)) != ERR_OK ||
		    (e = judge_handover(r, c, &head, winner)) != ERR_OK)
			return e;
		t->superseded = now;
		t->final_batch = head.number;
		t->final_position = head.last.position;
		t->state = is_overruled(c, t, winner) ? TIMELINE_SIDE
						      : TIMELINE_SUPERSEDED;
	}
	winner->state = TIMELINE_MAIN;
	return ERR_OK;
}

/* Otherwise t has led the main line to a store that is not chosen. */
static bool
is_in_past(const struct catalog *c, const struct timeline *t,
    const struct timeline *of)
{
	return succeeds(c, of, t) || catalog_heir(c, t->id, of->id) != NULL;
}

enum err
main_line_choose(
    struct repository *r, struct catalog *c, struct timeline *chosen)
{
	const bool is_change = chosen->state != TIMELINE_MAIN;
	struct timeline *t;
	struct batch head;
	enum err e = main_line_examine(r, c);

	if (e == ERR_OK && chosen->state == TIMELINE_PENDING &&
	    main_line_runs_0_5(c))
		e = main_line_take_over(r, c, chosen, clock_now_ticks());
	if (e != ERR_OK)
		return e;
	EACH_TIMELINE(t, c) {
		if (is_change && t->state == TIMELINE_SUPERSEDED &&
		    !is_in_past(c, t, chosen)) {
			t->state = TIMELINE_SIDE;
			t->superseded = 0;
		}
		if (t->state != TIMELINE_SUPERSEDED)
			t->state = TIMELINE_SIDE;
		else if (is_change && t != chosen &&
			 ((e = batch_get_newest_whole(r, t->id, &head)) !=
				 ERR_OK ||
			     (e = judge_handover(r, c, &head, chosen)) !=
				 ERR_OK))
			return e;
	}
	chosen->state = TIMELINE_MAIN;
	c->chosen_position = c->top_position;
	return ERR_OK;
}

static bool
is_on_main_line(const struct timeline *t)
{
	return t->state != TIMELINE_SIDE && t->state != TIMELINE_DISPUTING;
}

/* What it erased while it was the main line must stay erased before it too. */
static bool
has_been_main(const struct catalog *c, const struct timeline *t)
{
	const struct timeline *original = catalog_in_state(c, TIMELINE_MAIN);

	return t->origin == BACKUP_ORIGIN_FIRST || t->superseded != 0 ||
	       (original != NULL &&
		   catalog_heir(c, t->id, original->id) != NULL);
}

bool
main_line_has_parted(const struct catalog *c, const struct timeline *fork)
{
	const struct timeline *parent = catalog_timeline(c, fork->parent);

	if (parent == NULL || fork->shared_time == 0 ||
	    parent->state == TIMELINE_SUPERSEDED)
		return false;
	return parent->state == TIMELINE_SIDE ||
	       (fork->state == TIMELINE_PENDING &&
		   fork->origin == BACKUP_ORIGIN_KEPT) ||
	       (fork->state == TIMELINE_DISPUTING &&
		   fork->origin == BACKUP_ORIGIN_DIVERGED);
}

/* The fork by which a line descends from a timeline, if it has parted. */
static const struct timeline *
find_parting(const struct catalog *c, uint64_t id, const struct timeline *line)
{
	const struct timeline *fork =
	    line != NULL ? catalog_heir(c, id, line->id) : NULL;

	return fork != NULL && main_line_has_parted(c, fork) ? fork : NULL;
}

/*
 * Whether the fork's own store has shipped a list of the parent, or may have: a
 * later one can be gone.  It reads only later ones, so earlier ones may move.
 */
static bool
has_shipped(const struct catalog *c, const struct timeline *fork,
    const struct erasure_list *list)
{
	const struct erasure_list *later = c->erasures + c->nerasures;
	uint64_t revision = fork->last_list;

	while (--later > list)
		if (later->revision == revision)
			revision = later->previous;
	return revision >= list->revision;
}

/* Whether the main line's store has shipped it, on an earlier timeline. */
static bool
is_in_main_line_past(const struct catalog *c, const struct erasure_list *list)
{
	const struct timeline *original = catalog_in_state(c, TIMELINE_MAIN),
			      *fork;

	return original != NULL &&
	       (fork = catalog_heir(c, list->timeline, original->id)) != NULL &&
	       has_shipped(c, fork, list);
}

/* The list of a timeline that is gone is one of has_been_main(). */
static bool
applies(const struct catalog *c, const struct erasure_list *list,
    const struct timeline *line, const struct timeline *restored)
{
	const struct timeline *t = catalog_timeline(c, list->timeline),
			      *own = find_parting(c, list->timeline, line),
			      *original = find_parting(c, list->timeline,
				  catalog_in_state(c, TIMELINE_MAIN));

	if (list->timeline == 0 || list->timeline == MAIN_LINE_FORMER ||
	    t == line || is_in_main_line_past(c, list))
		return true;
	if (own != NULL && !has_shipped(c, own, list))
		return false;
	if (t == restored || (t != NULL && is_on_main_line(t)))
		return true;
	return original == NULL && restored->state == TIMELINE_SUPERSEDED &&
	       (t == NULL || has_been_main(c, t));
}

void
main_line_select_erasures(struct catalog *c, const struct timeline *line,
    const struct timeline *restored)
{
	size_t i;

	CATALOG_REMOVE_IF(
	    c, erasures, i, !applies(c, &c->erasures[i], line, restored));
}

bool
main_line_ignores_erasures(const struct catalog *c, uint64_t id)
{
	const struct timeline *t = catalog_in_state(c, TIMELINE_MAIN);
	size_t i;

	for (i = 0; t != NULL && i < c->nerasures; i++)
		if (c->erasures[i].timeline == id &&
		    !applies(c, &c->erasures[i], t, t))
			return true;
	return false;
}

static bool
is_inherited(const struct catalog *c, const struct erasure_list *list,
    const struct timeline *own)
{
	const struct timeline *t = catalog_timeline(c, list->timeline);

	return own->predecessor != 0 &&
	       (own->origin == BACKUP_ORIGIN_RESTORED ||
		   own->origin == BACKUP_ORIGIN_REWOUND) &&
	       (t == NULL || (t < own && t->state == TIMELINE_SUPERSEDED)) &&
	       applies(c, list, own, own);
}

void
main_line_select_inherited(struct catalog *c, const struct timeline *own)
{
	size_t i;

	CATALOG_REMOVE_IF(
	    c, erasures, i, !is_inherited(c, &c->erasures[i], own));
}

/* Whether a fork has parted from t, and leads to the main line or claims it. */
static bool
is_rival(const struct catalog *c, const struct timeline *t,
    const struct timeline *fork)
{
	if (t->state == TIMELINE_SIDE)
		return fork == find_parting(c, t->id,
				   catalog_in_state(c, TIMELINE_MAIN));
	return fork->parent == t->id && main_line_has_parted(c, fork);
}

/* Whether t has rivals, and none of their stores has shipped this list. */
static bool
is_disowned(const struct catalog *c, const struct timeline *t,
    const struct erasure_list *list)
{
	const struct timeline *fork;
	bool has_rival = false;

	EACH_TIMELINE(fork, c) {
		if (!is_rival(c, t, fork))
			continue;
		if (has_shipped(c, fork, list))
			return false;
		has_rival = true;
	}
	return has_rival;
}

void
main_line_hand_on(struct catalog *c, uint64_t id)
{
	const struct timeline *t = catalog_timeline(c, id);
	struct timeline *child;
	bool are_for_all;
	size_t i;

	if (t == NULL)
		return;
	are_for_all =
	    is_on_main_line(t) ||
	    find_parting(c, id, catalog_in_state(c, TIMELINE_MAIN)) != NULL;
	CATALOG_REMOVE_IF(c, erasures, i,
	    c->erasures[i].timeline == id &&
		(is_disowned(c, t, &c->erasures[i]) ||
		    (!are_for_all && !has_been_main(c, t))));
	for (i = 0; i < c->nerasures; i++)
		if (c->erasures[i].timeline == id &&
		    (are_for_all || is_in_main_line_past(c, &c->erasures[i])))
			c->erasures[i].timeline = MAIN_LINE_FORMER;
	EACH_TIMELINE(child, c)
		if (child->parent == id) {
			child->shared_time = t->shared_time;
			child->shared_position = t->shared_position;
			child->last_list = t->last_list;
		}
}

const char *
main_line_name(enum timeline_state state)
{
	static const char *const names[] = {[TIMELINE_MAIN] = "main",
	    [TIMELINE_PENDING] = "pending",
	    [TIMELINE_SIDE] = "side",
	    [TIMELINE_SUPERSEDED] = "superseded",
	    [TIMELINE_DISPUTING] = "disputing"};

	return names[state];
}
