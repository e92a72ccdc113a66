#include "config.h"

#include <inttypes.h>

#include "store/maintenance/continuous_backup/main_line.h"
#include "tests/simulation/backup/invariants.h"
#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/restoring.h"

#define MAX_TIMELINES 256

#define EACH_TIMELINE(t, c)                             \
	for (const struct timeline *t = (c)->timelines; \
	     t < (c)->timelines + (c)->ntimelines; t++)

/* What is known of a timeline, also after it is dropped; by its number. */
static struct record {
	const struct commit *safe;
	/* If it has left its parent to a copy: its first commit, and that id.
	 */
	const struct commit *first;
	uint64_t left;
	enum timeline_state state; /* the last that it had */
	bool has_led; /* it was the main line, or came before that */
	bool is_answered;
	event_set erased; /* by its store, and called safe */
	event_set listed; /* in the lists that it has shipped */
	event_set
	    unlisted; /* the main line's erasures that it came too late for */
} records[MAX_TIMELINES];

static event_set owed, given_up;
static int64_t owed_ms[64]; /* since when each event is */

static struct record *
record_of(const struct timeline *t)
{
	if (t->number >= MAX_TIMELINES)
		report_failure("timelines multiply");
	return &records[t->number];
}

/* A plan's catalog may know of a dispute that is not recorded yet. */
static event_set
erased_by_main_line(const struct catalog *c)
{
	event_set erased = 0;

	for (uint64_t i = 1; i <= c->last_timeline; i++) {
		const struct timeline *t = catalog_numbered(c, i);
		const uint64_t state = t != NULL ? t->state : records[i].state;

		if (state == TIMELINE_MAIN || state == TIMELINE_SUPERSEDED)
			erased |= records[i].erased;
	}
	return erased;
}

/* Those that may apply to other timelines: all but a mere side line's. */
static event_set
listed_for_all(const struct catalog *c)
{
	const struct timeline *main = catalog_in_state(c, TIMELINE_MAIN);
	event_set listed = 0;

	for (uint64_t i = 1; i <= c->last_timeline; i++)
		if (records[i].has_led || records[i].state != TIMELINE_SIDE)
			listed |= records[i].listed;
	EACH_TIMELINE(t, c)
		if (t == main || catalog_heir(c, t->id, main->id) != NULL)
			listed |= record_of(t)->listed;
	return listed;
}

/* The parent, unless what a copy has shipped there counts as the fork's past.
 */
static const struct timeline *
find_rejected(const struct catalog *c, const struct timeline *fork)
{
	const struct timeline *t = catalog_timeline(c, record_of(fork)->left);

	if (t == NULL || t->id != fork->parent ||
	    t->state == TIMELINE_SUPERSEDED)
		return NULL;
	return t->state == TIMELINE_SIDE ||
		       (fork->state == TIMELINE_PENDING &&
			   fork->origin == BACKUP_ORIGIN_KEPT) ||
		       (fork->state == TIMELINE_DISPUTING &&
			   fork->origin == BACKUP_ORIGIN_DIVERGED)
		   ? t
		   : NULL;
}

/* On other timelines, or on this one by the store that is now the main line. */
static event_set
erased_by_others(const struct catalog *c, const struct timeline *t)
{
	const struct timeline *heir =
	    catalog_heir(c, t->id, catalog_in_state(c, TIMELINE_MAIN)->id);
	event_set erased = 0;

	if (heir != NULL && find_rejected(c, heir) == t)
		erased = record_of(heir)->first->erased;
	for (uint64_t i = 1; i <= c->last_timeline; i++)
		if (i != t->number)
			erased |= records[i].listed;
	return erased;
}

/* Returns the erasures of copies, which the restore may ignore. */
static event_set
check_partings(const struct restore_plan *p, const struct restored *r,
    const struct timeline *line)
{
	const struct catalog *c = &p->catalog;
	const event_set readable = r->events & ~r->contents.last->erased;
	const struct timeline *t;
	event_set ignored = 0, wrong;

	for (; line != NULL; line = catalog_timeline(c, line->parent)) {
		const struct commit *own = record_of(line)->first;

		if ((t = find_rejected(c, line)) == NULL)
			continue;
		ignored |= record_of(t)->listed & ~own->erased;
		if (own->previous->state.timeline != 0) /* it was added again */
			continue;
		if (t == p->timeline &&
		    (wrong = r->events & ~own->events & ~own->deleted) != 0)
			report_failure("a copy's events %" PRIx64
				       " are in the past of timeline %" PRIu64,
			    wrong, line->number);
		wrong = readable & own->erased & record_of(t)->listed &
			~own->unlisted & ~r->listed;
		if (t == p->timeline && wrong != 0)
			report_failure(
			    "the past of timeline %" PRIu64
			    " brings back the erased events %" PRIx64,
			    line->number, wrong);
		wrong = readable & r->listed & record_of(t)->listed &
			~own->erased & ~erased_by_others(c, t);
		if (p->target.timeline == 0 && wrong != 0)
			report_failure("a copy erases the events %" PRIx64
				       " in a restore of timeline %" PRIu64,
			    wrong, line->number);
	}
	return ignored;
}

static void
check_erasures(const struct restore_plan *p, const struct restored *r,
    const struct timeline *line)
{
	const struct timeline *t = p->timeline;
	const struct record *record = record_of(t);
	const event_set readable = r->events & ~r->contents.last->erased,
			back = readable & ~r->listed &
			       erased_by_main_line(&p->catalog) &
			       ~record->unlisted & ~check_partings(p, r, line),
			foreign = readable & r->listed & ~record->listed &
				  ~listed_for_all(&p->catalog);

	if (back != 0)
		report_failure("a restore of timeline %" PRIu64
			       " brings back the erased events %" PRIx64,
		    t->number, back);
	if (foreign != 0)
		report_failure("a side line erases the events %" PRIx64
			       " in a restore of timeline %" PRIu64,
		    foreign, t->number);
}

/* NULL: the backup says that it lacks the moment, or asks for a choice. */
static const struct commit *
try_restore(struct restore_target target)
{
	struct restore_plan p = {.target = target};
	struct connection connection;
	struct restored restored = {0};
	const struct timeline *line = NULL;
	struct repository r;
	bool is_planned;
	enum err e;

	memory_bucket_open(&r, &connection);
	is_planned = (e = restore_plan_make(&r, &p)) == ERR_OK;
	if (is_planned && (e = restoring_read(&r, &p, &restored)) == ERR_OK) {
		if (target.timeline == 0)
			main_line_follow(&r, &p.catalog, &line);
		check_erasures(&p, &restored, line != NULL ? line : p.timeline);
		if (target.kind == RESTORE_LATEST && target.timeline == 0 &&
		    record_of(p.timeline)->is_answered)
			report_failure("an empty node gets timeline %" PRIu64
				       ", which the original has answered",
			    p.timeline->number);
	}
	/* A moment may lie in a gap that no snapshot has closed yet. */
	if (e == ERR_CORRUPT && (is_planned || p.damage[0] != '\0' ||
				    target.kind == RESTORE_LATEST))
		report_failure("a restore of timeline %" PRIu64 " fails: %s",
		    p.timeline != NULL ? p.timeline->number : 0, r.bucket.why);
	catalog_fini(&p.catalog);
	return restored.contents.last;
}

/* Returns the events that it accounts for. */
static event_set
check_timeline(const struct timeline *t)
{
	const struct commit *safe = record_of(t)->safe,
			    *last = try_restore(
				(struct restore_target){.timeline = t->number});

	if (safe != NULL && !commit_includes(last, safe))
		report_failure("commit %" PRIu64
			       " was called safe, but timeline "
			       "%" PRIu64 " does not restore it",
		    safe->mark.sequence, t->number);
	return last != NULL ? last->events | last->deleted : 0;
}

static void
check_stubs(const struct node *n)
{
	const struct contents *c = &n->disk.contents;
	event_set lost = 0;

	for (size_t i = 0; n->relies_on != 0 && i < c->n; i++)
		if (n->disk.is_offloaded[i])
			lost |= c->segments[i].events & c->last->events &
				~segment_model_read(&c->segments[i]);
	if ((lost &= n->relies_on & ~events_scavenged()) != 0)
		report_failure("%s has lost its offloaded events %" PRIx64,
		    n->host.name, lost);
}

static void
check_all(void *unused)
{
	event_set restorable = 0;

	EACH_STORE(s)
		EACH_NODE(n, s)
			check_stubs(n);
	EACH_TIMELINE(t, memory_bucket_catalog())
		restorable |= check_timeline(t);
	if ((owed & ~restorable) != 0)
		report_failure("the events %" PRIx64
			       " were called safe, nobody "
			       "gave them up, and no timeline has them",
		    owed & ~restorable);
	try_restore((struct restore_target){0});
}

void
invariants_check(void)
{
	threads_call_outside(check_all, NULL);
}

void
invariants_check_moment(struct restore_target target)
{
	try_restore(target);
}

event_set
invariants_owed(void)
{
	return owed;
}

static void
give_up(event_set events)
{
	given_up |= events;
	owed &= ~events;
}

static event_set
shipped_events(const struct timeline *t)
{
	const struct commit *last = t != NULL ? commit_shipped(t->id) : NULL;

	return last != NULL ? last->events | last->deleted : 0;
}

static event_set
owed_since(int64_t ms)
{
	event_set recent = 0;

	for (size_t i = 0; i < 64; i++)
		recent |= (event_set)(owed_ms[i] >= ms) << i;
	return recent;
}

static bool
is_held(const struct timeline *t)
{
	EACH_STORE(s)
		EACH_NODE(n, s)
			if (n->held_timeline == t->id && n->relies_on != 0 &&
			    n->disk.contents.last->state.timeline == t->id)
				return true;
	return false;
}

/* It has lost its snapshots. */
static void
see_drop(const struct catalog *before, const struct timeline *t,
    const struct connection *writer)
{
	const struct timeline *main = catalog_in_state(before, TIMELINE_MAIN);
	const event_set own =
	    shipped_events(t) & ~(t == main ? 0 : shipped_events(main));

	if (writer->authority == BY_FORCE ||
	    (t->state == TIMELINE_SIDE && !is_held(t) &&
		t->active < clock_now_ticks() - WINDOW_TICKS))
		give_up(own);
	owed &= ~(own & owed_since(writer->loaded_ms));
	record_of(t)->safe = NULL;
	EACH_TIMELINE(fork, before)
		if (find_rejected(before, fork) == t)
			record_of(t)->erased &= record_of(fork)->first->erased;
}

static event_set
listed_by(const struct catalog *c, uint64_t timeline)
{
	const struct chunk *list;
	event_set listed = 0;

	for (size_t i = 0; i < c->nerasures; i++)
		if (c->erasures[i].timeline == timeline &&
		    (list = chunk_of(&c->erasures[i].blob)) != NULL)
			listed |= list->events;
	return listed;
}

static event_set
listed_by_main_line(const struct catalog *c)
{
	event_set listed = listed_by(c, MAIN_LINE_FORMER);

	EACH_TIMELINE(t, c)
		if (t->state == TIMELINE_MAIN ||
		    t->state == TIMELINE_SUPERSEDED)
			listed |= listed_by(c, t->id) & record_of(t)->erased;
	return listed;
}

static void
forget_claims(void)
{
	EACH_STORE(s)
		EACH_NODE(n, s)
			n->original_of = 0;
	for (size_t i = 0; i < MAX_TIMELINES; i++)
		records[i].is_answered = false;
}

/* Returns whether its state has changed. */
static bool
see_timeline(const struct timeline *t)
{
	const struct catalog *c = memory_bucket_catalog();
	const struct timeline *main = catalog_in_state(c, TIMELINE_MAIN);
	const struct commit *last;
	struct record *r = record_of(t);

	r->listed |= listed_by(c, t->id);
	r->has_led |=
	    t == main || t->superseded != 0 ||
	    t->origin == BACKUP_ORIGIN_FIRST ||
	    (main != NULL && catalog_heir(c, t->id, main->id) != NULL);
	if (r->state == t->state)
		return false;
	if (r->state == TIMELINE_UNRECORDED &&
	    t->origin >= BACKUP_ORIGIN_TWIN) {
		r->first = commit_first_on(t->id);
		r->left = t->parent;
	}
	if (r->state == TIMELINE_UNRECORDED)
		r->unlisted = erased_by_main_line(c) & ~listed_by_main_line(c);
	totals->takeovers +=
	    r->state == TIMELINE_PENDING && t->state == TIMELINE_MAIN;
	totals->disputes += t->state == TIMELINE_DISPUTING;
	r->state = (enum timeline_state)t->state;
	if (t->state == TIMELINE_MAIN && (last = commit_shipped(t->id)) != NULL)
		give_up(last->given_up);
	if ((t->state == TIMELINE_MAIN || t->state == TIMELINE_SUPERSEDED) &&
	    t->origin == BACKUP_ORIGIN_KEPT)
		forget_claims();
	return true;
}

static bool
has_hold(const struct catalog *c, const struct node *n)
{
	for (size_t i = 0; i < c->nholders; i++)
		if (c->holders[i].timeline != 0 &&
		    run_ids_have(&n->disk.ids, c->holders[i].run))
			return true;
	return false;
}

static void
end_holds(const struct catalog *before, const struct connection *writer)
{
	const struct timeline *t;

	EACH_STORE(s)
		EACH_NODE(n, s) {
			t = catalog_timeline(before, n->held_timeline);
			if (!has_hold(memory_bucket_catalog(), n) &&
			    (writer->authority != BY_NODE ||
				(t != NULL && t->state == TIMELINE_SUPERSEDED &&
				    t->superseded <
					clock_now_ticks() - WINDOW_TICKS)))
				n->relies_on = 0;
		}
}

static void
report_catalog(const struct catalog *c)
{
	struct buf line = {0};

	EACH_TIMELINE(t, c) {
		buf_printf(&line,
		    " [%" PRIu64 " %s origin=%" PRIu64 " handover=%" PRIu64
		    "%s",
		    t->number, main_line_name((enum timeline_state)t->state),
		    t->origin, t->handover,
		    catalog_newest(c, t->id) ? "" : " empty");
		for (size_t i = 0; i < c->nholders; i++)
			if (c->holders[i].timeline == t->id)
				buf_printf(&line, " %s/%02x/%02x%s%s",
				    c->holders[i].url,
				    (unsigned char)c->holders[i].folder,
				    (unsigned char)c->holders[i].run,
				    c->holders[i].offloads ? "+offloads" : "",
				    c->holders[i].is_displaced ? "+displaced"
							       : "");
		buf_printf(&line, "]");
	}
	report("catalog: %zu snapshots, %zu segments, %zu lists;%.*s",
	    c->nsnapshots, c->nsegments, c->nerasures, (int)line.n,
	    line.n > 0 ? line.p : "");
	buf_fini(&line);
}

/* A child of a dropped timeline has left the next one where that had. */
static void
hand_on_parting(const struct catalog *before, const struct timeline *gone)
{
	EACH_TIMELINE(child, before)
		if (child->parent == gone->id) {
			record_of(child)->left = record_of(gone)->left;
			record_of(child)->first = record_of(gone)->first;
		}
}

void
invariants_see_catalog(
    const struct catalog *before, const struct connection *writer)
{
	const struct catalog *c = memory_bucket_catalog();
	bool must_check = c->nsnapshots != before->nsnapshots ||
			  c->nsegments < before->nsegments ||
			  c->nerasures != before->nerasures ||
			  c->ntimelines != before->ntimelines;

	if (report_is_verbose())
		report_catalog(c);
	if (writer->authority != BY_NODE)
		forget_claims();
	end_holds(before, writer);
	EACH_TIMELINE(t, before)
		if (catalog_newest(before, t->id) != NULL &&
		    catalog_newest(c, t->id) == NULL)
			see_drop(before, t, writer);
	EACH_TIMELINE(t, before)
		if (catalog_timeline(c, t->id) == NULL)
			hand_on_parting(before, t);
	EACH_TIMELINE(t, c)
		must_check |= see_timeline(t);
	if (must_check)
		invariants_check();
}

static bool
is_alone_on(const struct node *n, uint64_t timeline)
{
	EACH_STORE(s)
		EACH_NODE(other, s)
			if (s != n->store &&
			    other->disk.contents.last != NULL &&
			    other->disk.contents.last->state.timeline ==
				timeline)
				return false;
	return true;
}

void
invariants_see_look(
    struct node *n, const struct catalog *c, const struct standing *s)
{
	if (n->original_of != 0 && s->state != TIMELINE_MAIN &&
	    s->state != TIMELINE_DISPUTING)
		report_failure("%s ran as the main line, and is now %s",
		    n->host.name, main_line_name(s->state));
	/* A person may have spoken since. */
	if (s->state != TIMELINE_MAIN ||
	    c->revision != memory_bucket_catalog()->revision)
		return;
	if (is_alone_on(n, s->timeline))
		n->original_of = s->timeline;
	EACH_TIMELINE(t, c)
		record_of(t)->is_answered |= t->number > s->number;
}

void
invariants_see_hold(struct node *n, const struct contents *c, uint64_t timeline)
{
	const size_t excess = node_count_excess(n, c->n);

	if (!has_hold(memory_bucket_catalog(), n))
		return;
	n->held_timeline = timeline;
	for (size_t i = 0; i < c->n; i++)
		if ((n->disk.is_offloaded[i] || i < excess) &&
		    segment_model_find(
			memory_bucket_catalog(), &c->segments[i]) != NULL)
			n->relies_on |= c->segments[i].events;
}

static void
check_claim(void *timeline)
{
	check_timeline(timeline);
}

/* Whether the node's batches were swept, and it has not looked since. */
static bool
is_unaware(const struct agent *a, const struct timeline *t)
{
	const struct snapshot *oldest;

	if (t == NULL || t->id != a->head.timeline)
		return true;
	oldest = catalog_oldest(memory_bucket_catalog(), t->id);
	if (oldest == NULL)
		return t->state == TIMELINE_SUPERSEDED;
	return a->head.number < oldest->batch &&
	       a->head.number >= a->standing.first_batch;
}

void
invariants_see_safe(const struct node *n, const struct commit *safe)
{
	struct timeline *t =
	    catalog_numbered(memory_bucket_catalog(), n->agent.standing.number);
	struct record *r;
	event_set fresh;

	if (is_unaware(&n->agent, t) || ((r = record_of(t))->safe != NULL &&
					    commit_includes(r->safe, safe)))
		return;
	r->safe = safe;
	r->erased |= safe->erased_here;
	if (t->state == TIMELINE_MAIN)
		given_up &= ~safe->events;
	fresh = safe->events & ~given_up & ~owed;
	for (size_t i = 0; i < 64; i++)
		if (fresh >> i & 1)
			owed_ms[i] = clock_mono_ms();
	owed |= fresh;
	threads_call_outside(check_claim, t);
}

static event_set
data_in(const struct object *o)
{
	struct slice rest = slice(o->bytes, o->n);
	const struct commit *c;
	struct marked_commit marked;
	event_set data = 0;

	if (slice_starts(slice_str(o->key), BLOB_PREFIX))
		return ((const struct chunk *)(const void *)o->bytes)->data;
	if (!slice_starts(slice_str(o->key), BATCH_PREFIX))
		return 0;
	for (rest = slice_from(rest, BATCH_HEAD_SIZE);
	     commit_mark_next(&rest, &marked);)
		if ((c = commit_find(&marked.mark))->previous != NULL)
			data |= c->events & ~c->previous->events;
	return data;
}

void
invariants_see_purge(const struct commit *request)
{
	const struct object *o;

	report("has purged");
	totals->purges++;
	for (size_t i = 0; (o = memory_bucket_at(i)) != NULL; i++)
		if (o->put_ms < request->purge_ms &&
		    (data_in(o) & request->purged) != 0)
			report_failure(
			    "after a purge, %s has the erased events "
			    "%" PRIx64,
			    o->key, data_in(o) & request->purged);
}
