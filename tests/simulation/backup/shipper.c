/*
 * The model of cluster-agent/continuous_backup/{lookout,shipper}.c, whose
 * functions have the same names.
 */
#include "config.h"

#include <inttypes.h>

#include "lib/alloc.h"
#include "tests/simulation/backup/invariants.h"
#include "tests/simulation/backup/report.h"

#define ROUND_MS  1000
#define CONFLICTS 3

struct shipper {
	struct node *node;
	struct agent *agent;
	struct repository repository;
	struct connection connection;
	struct batch head;
	struct erasure_list list;

	uint64_t tenure, inherited;
	struct backup_state state;
	const struct commit *looked_at;
	int64_t due_ms;
	struct watch watch;
};

static const struct commit *
last_commit(const struct shipper *s)
{
	return s->node->disk.contents.last;
}

/* NULL: the node is no longer master. */
static struct commit *
write_rows(const struct shipper *s)
{
	struct store *store = s->node->store;

	return store->master == s->node && store->tenure == s->tenure
		   ? store_commit(store)
		   : NULL;
}

static enum err
fork_timeline(struct shipper *s, enum backup_origin origin, bool lacks_commits)
{
	struct commit *c = write_rows(s);

	if (c == NULL)
		return ERR_NOT_MASTER;
	report("leaves its timeline as %s",
	    origin == BACKUP_ORIGIN_TWIN ? "a twin" : "diverged");
	if (lacks_commits)
		c->mark.position += 2 * BACKUP_JUMP;
	commit_fork(c, origin);
	return ERR_TAKEN;
}

static enum err
give_way(struct shipper *s)
{
	struct batch head;
	const enum err e =
	    batch_get_newest(&s->repository, s->state.timeline, &head);
	bool lacks_commits;

	if (e != ERR_OK)
		return e;
	lacks_commits = head.number > 0 &&
			!commit_includes(s->looked_at, commit_find(&head.last));
	s->inherited = lacks_commits ? 0 : head.last.position;
	return fork_timeline(s, BACKUP_ORIGIN_TWIN, lacks_commits);
}

static enum err
renew_timeline(struct shipper *s)
{
	struct commit *c = write_rows(s);

	if (c == NULL)
		return ERR_NOT_MASTER;
	if (c->state.timeline != s->state.timeline)
		return ERR_TAKEN;
	s->watch.drawn = catalog_new_id();
	if (c->state.main_timeline == c->state.timeline)
		c->state.main_timeline = s->watch.drawn;
	c->state.timeline = s->watch.drawn;
	c->erased_here = c->unlisted;
	return ERR_TAKEN;
}

static enum err
remember_backup(struct shipper *s)
{
	struct commit *c;

	if (s->watch.standing.state != TIMELINE_MAIN ||
	    s->state.main_timeline == s->state.timeline ||
	    last_commit(s)->state.timeline != s->state.timeline)
		return ERR_OK;
	if ((c = write_rows(s)) == NULL)
		return ERR_NOT_MASTER;
	c->state.main_timeline = c->state.timeline;
	return ERR_OK;
}

static void
publish(struct shipper *s)
{
	const struct standing was = s->agent->standing,
			      *is = &s->watch.standing;

	s->agent->standing = *is;
	if (was.state != is->state || was.is_settled != is->is_settled ||
	    was.disputing != is->disputing || was.has_twin != is->has_twin ||
	    was.bare_revision != is->bare_revision)
		s->agent->must_sync = true;
}

static void
describe_store(struct shipper *s)
{
	struct watch *w = &s->watch;

	s->looked_at = last_commit(s);
	w->mark = s->looked_at->mark;
	w->lost = s->looked_at->lost;
	if (s->state.origin >= BACKUP_ORIGIN_TWIN)
		w->lost = (struct position_range){
		    s->state.origin == BACKUP_ORIGIN_TWIN ? s->inherited : 0,
		    1};
	w->repository = &s->repository;
	w->node = node_claimant(s->node, &s->state);
	w->is_upgraded = true;
	w->period_ms = WATCH_PERIOD_MS;
	w->now_ms = clock_mono_ms();
	w->now = clock_now_ticks();
}

static enum err
look(struct shipper *s)
{
	struct catalog c = {0};
	enum err e;

	describe_store(s);
	s->due_ms = clock_mono_ms() + WATCH_PERIOD_MS;
	if ((e = watch_look(&s->watch, &c)) == ERR_OK)
		invariants_see_look(s->node, &c, &s->watch.standing);
	catalog_fini(&c);
	if (e == ERR_NO_STREAM)
		return renew_timeline(s);
	if (e != ERR_OK)
		return e == ERR_WRONG_VERSION ? give_way(s) : e;
	node_note_held(s->node, s->state.timeline);
	publish(s);
	return remember_backup(s);
}

static enum err
claim_timeline(struct shipper *s)
{
	struct commit *c = write_rows(s);

	if (c == NULL)
		return ERR_NOT_MASTER;
	if (c->state.store == 0)
		c->state.store = catalog_new_id();
	if (c->state.timeline == 0)
		c->state.timeline = s->watch.drawn = catalog_new_id();
	s->state = c->state;
	return ERR_OK;
}

static enum err
lookout_attach(struct shipper *s)
{
	struct catalog c = {0};
	enum err e = catalog_load(&s->repository, &c);
	const bool is_new = e == ERR_NO_EVENT;

	if (e != ERR_OK && !is_new)
		return e;
	s->state = last_commit(s)->state;
	e = s->state.timeline == 0 ? claim_timeline(s) : ERR_OK;
	if (e == ERR_OK && is_new)
		e = catalog_create(&s->repository, &c, s->state.store);
	catalog_fini(&c);
	return e == ERR_OK ? look(s) : e;
}

static enum err
check_head(struct shipper *s)
{
	char key[REPOSITORY_KEY_SIZE];
	struct buf start = {0};
	enum err e;

	batch_key(key, s->head.timeline, s->head.number + 1);
	e = bucket_get_range(&s->repository.bucket, key, 0, 1, &start);
	buf_fini(&start);
	if (e == ERR_OK || s->head.number < s->watch.standing.first_batch)
		return ERR_TAKEN;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
lookout_look(struct shipper *s)
{
	const uint64_t number = s->watch.standing.number;
	enum err e;

	s->due_ms = clock_mono_ms() + WATCH_PERIOD_MS;
	s->state = last_commit(s)->state;
	if (s->state.timeline == s->head.timeline && (e = look(s)) != ERR_OK)
		return e;
	return s->state.timeline != s->head.timeline ||
		       s->watch.standing.number != number
		   ? ERR_TAKEN
		   : check_head(s);
}

static void
set_head(struct shipper *s, struct batch head)
{
	s->agent->head = s->head = head;
	if (head.number == 0)
		s->agent->caught_up = NULL;
}

/* A chain of 0 begins one. */
static enum err
put_batch(struct shipper *s, uint64_t chain, const struct commit *last)
{
	static const char head[BATCH_HEAD_SIZE];
	const struct batch next = {.timeline = s->state.timeline,
	    .number = s->head.number + 1,
	    .chain = chain != 0 ? chain : last->mark.sequence,
	    .last = last->mark};
	struct buf rows = {0};
	enum err e;

	buf_add(&rows, head, sizeof(head));
	if (chain != 0)
		commit_write(&rows, last, s->head.last.sequence);
	if ((e = batch_put(&s->repository, &next, &rows)) == ERR_OK) {
		report("ships batch %" PRIu64 " of chain %" PRIu64
		       ", up to commit %" PRIu64 " with the events %" PRIx64,
		    next.number, next.chain, next.last.sequence, last->events);
		set_head(s, next);
	}
	buf_fini(&rows);
	return e;
}

static enum err
attach(struct shipper *s)
{
	struct batch head;
	enum err e = lookout_attach(s);
	const struct commit *last = last_commit(s);

	if (e != ERR_OK || (e = batch_get_newest(&s->repository,
				s->state.timeline, &head)) != ERR_OK)
		return e;
	s->head = head;
	return head.number == 0 ? put_batch(s, 0, last) : ERR_OK;
}

/* A catalog_edit_f. */
static enum err
add_erasures(struct catalog *c, void *arg)
{
	struct shipper *s = arg;

	if (catalog_timeline(c, s->state.timeline) == NULL)
		return ERR_TAKEN;
	s->list.revision = c->revision;
	s->list.timeline = s->state.timeline;
	*CATALOG_ADD(c, erasures) = s->list;
	return catalog_admit(&s->repository, c, &s->list.blob);
}

static enum err
upload_erasures(struct shipper *s)
{
	const struct chunk list = {
	    .kind = BLOB_ERASURES, .events = last_commit(s)->unlisted};
	struct catalog c = {0};
	struct commit *commit;
	enum err e;

	s->list.previous = last_commit(s)->state.last_list;
	e = catalog_load(&s->repository, &c);
	blob_init(&s->list.blob, c.epoch);
	if (e == ERR_OK && (e = blob_add(&s->repository, &s->list.blob,
				slice(&list, sizeof(list)), false)) == ERR_OK)
		e = catalog_update(&s->repository, &c, add_erasures, s);
	catalog_fini(&c);
	if (e != ERR_OK || (commit = write_rows(s)) == NULL)
		return e != ERR_OK ? e : ERR_NOT_MASTER;
	if (commit->state.last_list != s->list.previous)
		return ERR_OK;
	report("has listed the erasures %" PRIx64, list.events);
	commit->state.last_list = s->list.revision;
	commit->unlisted &= ~list.events;
	return ERR_OK;
}

static enum err
ship_batch(struct shipper *s, const struct commit *last)
{
	if (!commit_includes(last, commit_find(&s->head.last)))
		return fork_timeline(s, BACKUP_ORIGIN_DIVERGED, true);
	return put_batch(s,
	    s->head.last.sequence >= s->node->disk.journal_after ? s->head.chain
								 : 0,
	    last);
}

static bool
is_shipped(const struct shipper *s, const struct commit *c)
{
	return s->head.number > 0 &&
	       c->mark.sequence == s->head.last.sequence &&
	       c->mark.time == s->head.last.time;
}

static enum err
catch_up(struct shipper *s)
{
	enum err e = s->head.number > 0 ? ERR_OK : attach(s);
	const struct commit *last = last_commit(s);

	while (e == ERR_OK && last_commit(s)->unlisted != 0)
		e = upload_erasures(s);
	if (e == ERR_OK && !is_shipped(s, last) &&
	    (e = ship_batch(s, last)) == ERR_OK)
		s->agent->shipped = s->head.last.sequence;
	if (e == ERR_OK || e == ERR_TAKEN)
		set_head(s, e == ERR_OK ? s->head : (struct batch){0});
	return e;
}

/* It ends as write_status() does. */
static void
ship_round(struct shipper *s)
{
	const struct commit *last = last_commit(s);
	struct agent *a = s->agent;
	const bool has_work = !is_shipped(s, last) || a->head.number == 0;
	enum err e = ERR_OK;
	int conflicts = 0;

	while (has_work && (e = catch_up(s)) == ERR_TAKEN &&
	       ++conflicts < CONFLICTS)
		continue;
	if (e == ERR_OK)
		a->caught_up = commit_find(&s->head.last);
	if (a->caught_up != NULL && a->snapshot_timeline == a->head.timeline &&
	    a->snapshot_sequence >= a->head.chain &&
	    a->snapshot_revision > a->standing.bare_revision)
		invariants_see_safe(s->node, a->caught_up);
}

static void
look_round(struct shipper *s)
{
	const enum err e = lookout_look(s);

	if (e == ERR_TAKEN || e == ERR_NO_EVENT || e == ERR_CORRUPT ||
	    e == ERR_CONFLICT)
		set_head(s, (struct batch){0});
}

static void
shipper_step(struct shipper *s)
{
	const struct store *store = s->node->store;
	const bool is_master = store->master == s->node;
	const uint64_t tenure = store->tenure;
	const bool is_deposed = !is_master || tenure != s->tenure;

	if (is_deposed || s->agent->must_attach) {
		s->agent->must_attach = false;
		if (s->head.number > 0)
			catch_up(s);
		set_head(s, (struct batch){0});
	}
	if (is_deposed) {
		watch_pause(&s->watch);
		publish(s);
	}
	s->tenure = tenure;
	if (s->head.number > 0 && clock_mono_ms() >= s->due_ms)
		look_round(s);
	if (is_master)
		ship_round(s);
}

void
shipper_run(void *node)
{
	struct shipper s = {.node = node};

	s.agent = &s.node->agent;
	memory_bucket_open(&s.repository, &s.connection);
	for (;;) {
		shipper_step(&s);
		clock_sleep_ms(ROUND_MS);
	}
}
