#include "config.h"

#include <inttypes.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/history.h"
#include "cluster-agent/continuous_backup/lookout.h"
#include "cluster-agent/continuous_backup/reconcile.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/maintenance/rewind/jump.h"
#include "store/process/role.h"

static enum err
run_txn(struct lookout *l, enum txn_kind kind, txn_body_f *body, void *arg)
{
	return repository_blame_store(&l->backup->shipping,
	    txn_run_once(l->backup->node.env, kind, body, arg));
}

enum err
lookout_read_mark(struct lookout *l, struct commit_mark *mark)
{
	struct continuous_backup *b = l->backup;
	const enum err e = run_txn(l, TXN_WRITE_LOCAL, commit_mark_get, mark);

	return e != ERR_OK || b->node.cluster != NULL
		   ? e
		   : repository_blame_store(
			 &b->shipping, env_flush(b->node.env));
}

struct forking {
	struct lookout *lookout;
	enum backup_origin origin;
	bool lacks_commits; /* whose positions readers may have */
};

/* A txn_body_f.  A deposed master only seems to lack what was shipped. */
static enum err
leave_timeline(struct txn *tx, void *arg)
{
	const struct forking *f = arg;
	struct backup_state state;
	enum err e = tbl_backup_get(tx, &state);
	uint64_t tenure;

	if (e != ERR_OK)
		return e;
	if (!role_is_master(f->lookout->backup->node.role, &tenure) ||
	    tenure != f->lookout->tenure)
		return ERR_NOT_MASTER;
	if (f->lacks_commits && (e = jump_store(tx, NULL)) != ERR_OK)
		return e;
	backup_state_fork(&state, f->origin);
	return tbl_backup_put(tx, &state);
}

static enum err
fork_timeline(struct forking f, const char *reason)
{
	struct continuous_backup *b = f.lookout->backup;
	const enum err e = run_txn(f.lookout, TXN_WRITE, leave_timeline, &f);

	if (e != ERR_OK)
		return e;
	log_warn(BACKUP_TOPIC, "%s; starting anew on a new timeline", reason);
	backup_task_count_restart(b);
	return bucket_fail(&b->shipping.bucket, ERR_TAKEN,
	    "The store has diverged from its backup.");
}

enum err
lookout_diverge(struct lookout *l)
{
	return fork_timeline((struct forking){l, BACKUP_ORIGIN_DIVERGED, true},
	    "the backup has commits that this store lacks, so the store is an "
	    "older copy, or another copy ships too");
}

static enum err
give_way(struct lookout *l)
{
	struct history h = {.repository = &l->backup->shipping,
	    .env = l->backup->node.env,
	    .mark = l->watch.mark};
	enum err e = batch_get_newest(h.repository, l->state.timeline, &h.head);

	if (e == ERR_OK && h.head.number > 0)
		e = history_check(&h);
	if (e != ERR_OK && e != ERR_WRONG_VERSION)
		return e;
	l->inherited = e == ERR_OK ? h.head.last.position : 0;
	return fork_timeline(
	    (struct forking){l, BACKUP_ORIGIN_TWIN, e != ERR_OK},
	    "this data folder was cloned or rolled back, and its other copy "
	    "has "
	    "used the backup");
}

/* A txn_body_f.  The store keeps its parent, its origin and its claim. */
static enum err
put_drawn_id(struct txn *tx, void *arg)
{
	const struct lookout *l = arg;
	struct backup_state state;
	const enum err e = tbl_backup_get(tx, &state);

	if (e != ERR_OK || state.timeline != l->state.timeline)
		return e;
	if (state.main_timeline == state.timeline)
		state.main_timeline = l->watch.drawn;
	state.timeline = l->watch.drawn;
	return tbl_backup_put(tx, &state);
}

static enum err
renew_timeline(struct lookout *l)
{
	enum err e;

	l->watch.drawn = catalog_new_id();
	e = run_txn(l, TXN_WRITE, put_drawn_id, l);
	return e == ERR_OK ? ERR_TAKEN : e;
}

static void
log_changes(const struct standing *was, const struct standing *is)
{
	if (is->state == TIMELINE_PENDING && was->state != is->state &&
	    !is->awaits_0_5)
		log_info(BACKUP_TOPIC,
		    "timeline %" PRIu64
		    " becomes the main line unless the store "
		    "of timeline %" PRIu64 " answers within a minute",
		    is->number, is->main);
	if (is->state == TIMELINE_MAIN && was->timeline == is->timeline &&
	    was->state != is->state)
		log_info(BACKUP_TOPIC,
		    "timeline %" PRIu64 " is now the main line", is->number);
}

/* The uploader then does what the new standing allows, and renews its hold. */
static void
publish(struct lookout *l)
{
	struct continuous_backup *b = l->backup;
	const struct standing *is = &l->watch.standing;
	struct standing was;

	mutex_lock(&b->mutex);
	was = b->standing;
	b->standing = *is;
	mutex_unlock(&b->mutex);
	log_changes(&was, is);
	if (was.state != is->state || was.is_settled != is->is_settled ||
	    was.disputing != is->disputing || was.has_twin != is->has_twin ||
	    was.bare_revision != is->bare_revision)
		b->must_sync = true;
}

/* Only a restore's range says what the store has of its parent. */
static enum err
describe_store(struct lookout *l)
{
	struct continuous_backup *b = l->backup;
	struct watch *w = &l->watch;
	enum err e = run_txn(l, TXN_READ, tbl_backup_last_lost, &w->lost);

	if (l->state.origin >= BACKUP_ORIGIN_TWIN)
		w->lost = (struct position_range){
		    l->state.origin == BACKUP_ORIGIN_TWIN ? l->inherited : 0,
		    1};
	w->repository = &b->shipping;
	w->node = backup_task_claimant(b, &l->state);
	w->is_upgraded = cluster_is_upgraded(b->node.cluster, RELEASE_0_6);
	w->period_ms = b->watch_ms;
	w->now_ms = clock_mono_ms();
	w->now = clock_now_ticks();
	return e;
}

static enum err
look(struct lookout *l)
{
	struct catalog c = {0};
	enum err e = describe_store(l);

	l->due_ms = clock_mono_ms() + l->backup->watch_ms;
	if (e == ERR_OK && (e = watch_look(&l->watch, &c)) == ERR_OK) {
		backup_task_note_held(l->backup, l->state.timeline);
		publish(l);
		e = reconcile_store(l, &c);
	} else if (e == ERR_NO_STREAM) {
		e = renew_timeline(l);
	} else if (e == ERR_WRONG_VERSION) {
		e = give_way(l);
	}
	catalog_fini(&c);
	return e;
}

/* A txn_body_f. */
static enum err
claim_timeline(struct txn *tx, void *arg)
{
	struct lookout *l = arg;
	struct backup_state *state = &l->state;
	const enum err e = tbl_backup_get(tx, state);

	if (e != ERR_OK || state->timeline != 0)
		return e;
	if (state->store == 0)
		state->store = l->adopted != 0 ? l->adopted : catalog_new_id();
	state->timeline = l->watch.drawn = catalog_new_id();
	commit_mark_touch(tx, NULL);
	return tbl_backup_put(tx, state);
}

static enum err
permit_new_backup(const struct lookout *l)
{
	struct bucket *b = &l->backup->shipping.bucket;

	if (l->state.location == run_ids_location(b->url))
		return bucket_fail(b, ERR_CONFLICT,
		    "The backup of this store is gone from %.200s. Mount its "
		    "disk or put it back; all members must see the same one. "
		    "If "
		    "it is lost, `rillctl backup detach` lets a new one begin.",
		    b->url);
	if (l->state.store == 0 &&
	    !cluster_is_upgraded(l->backup->node.cluster, RELEASE_0_5))
		return bucket_fail(b, ERR_BUSY,
		    "The backup begins once all members are up, and run this "
		    "version.");
	return ERR_OK;
}

/*
 * A person has preferred the store to its timeline's last commits.  Its
 * positions have jumped before it served.
 */
static enum err
fork_if_kept(struct lookout *l)
{
	atomic_bool *is_kept = l->backup->node.is_kept;
	const enum err e =
	    *is_kept ? run_txn(l, TXN_WRITE, leave_timeline,
			   &(struct forking){l, BACKUP_ORIGIN_KEPT, false})
		     : ERR_OK;

	if (e == ERR_OK)
		*is_kept = false;
	return e;
}

/* A store from before its backup joins that once a person has kept it. */
static void
recognize_store(struct lookout *l, const struct catalog *c)
{
	uint64_t *first = &l->watch.first_event;

	/* A damaged segment must not keep the store from shipping. */
	run_txn(l, TXN_READ, tbl_backup_first_event, first);
	l->adopted = l->state.store == 0 &&
			     l->state.origin == BACKUP_ORIGIN_KEPT &&
			     *first != 0 && *first == c->first_event
			 ? c->store
			 : 0;
}

/* The store gets its ids first, so that a crash leaves no orphan. */
enum err
lookout_attach(struct lookout *l)
{
	struct repository *r = &l->backup->shipping;
	struct catalog c = {0};
	enum err e = fork_if_kept(l);
	bool is_new;

	if (e != ERR_OK)
		return e;
	is_new = (e = catalog_load(r, &c)) == ERR_NO_EVENT;
	if ((e == ERR_OK || is_new) &&
	    (e = run_txn(l, TXN_WRITE_LOCAL, tbl_backup_get, &l->state)) ==
		ERR_OK &&
	    is_new)
		e = permit_new_backup(l);
	if (e == ERR_OK && !l->has_probed)
		l->has_probed = (e = repository_probe(r)) == ERR_OK;
	if (e == ERR_OK && (l->state.store == 0 || c.first_event == 0))
		recognize_store(l, &c);
	if (e == ERR_OK && l->state.timeline == 0 &&
	    (is_new || c.store == l->state.store || l->adopted != 0))
		e = run_txn(l, TXN_WRITE, claim_timeline, l);
	if (e == ERR_OK && is_new)
		e = catalog_create(r, &c, l->state.store);
	catalog_fini(&c);
	if (e == ERR_OK)
		e = lookout_read_mark(l, &l->watch.mark);
	return e == ERR_OK ? look(l) : e;
}

/* An idle store would not notice that a copy ships on its timeline. */
static enum err
check_head(struct lookout *l, const struct batch *head)
{
	struct repository *r = &l->backup->shipping;
	char key[REPOSITORY_KEY_SIZE];
	struct buf start = {0};
	enum err e;

	batch_key(key, head->timeline, head->number + 1);
	e = bucket_get_range(&r->bucket, key, 0, 1, &start);
	if (e == ERR_OK)
		e = repository_blame_store(r, buf_error(&start));
	buf_fini(&start);
	if (e == ERR_OK || head->number < l->watch.standing.first_batch)
		return bucket_fail(&r->bucket, ERR_TAKEN,
		    "Another node has shipped on this store's timeline.");
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
lookout_look(struct lookout *l, const struct batch *head)
{
	struct repository *r = &l->backup->shipping;
	const uint64_t number = l->watch.standing.number;
	enum err e;

	l->due_ms = clock_mono_ms() + l->backup->watch_ms;
	if ((e = run_txn(l, TXN_WRITE_LOCAL, tbl_backup_get, &l->state)) !=
		ERR_OK ||
	    (e = lookout_read_mark(l, &l->watch.mark)) != ERR_OK)
		return e;
	if (l->state.timeline == head->timeline && (e = look(l)) != ERR_OK)
		return e;
	if (l->state.timeline != head->timeline ||
	    l->watch.standing.number != number)
		return bucket_fail(&r->bucket, ERR_TAKEN,
		    "This store's timeline was deleted.");
	return check_head(l, head);
}

void
lookout_stop(struct lookout *l)
{
	watch_pause(&l->watch);
	publish(l);
}
