#include "config.h"

#include "cluster-agent/continuous_backup/reconcile.h"
#include "lib/config/conf.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/maintenance/rewind/jump.h"

struct sighting {
	struct env *env;
	const struct catalog *catalog;
	const struct timeline *own;
	const struct backup_state *state; /* as of the look */
	uint64_t location;
};

/* Whether the store's last list is missing, and cannot have expired. */
static bool
misses_erasures(const struct sighting *s)
{
	const struct catalog *c = s->catalog;
	const struct snapshot *oldest = catalog_oldest(c, s->own->id);
	size_t i;

	for (i = 0; i < c->nerasures; i++)
		if (c->erasures[i].revision == s->state->last_list)
			return false;
	return oldest != NULL && oldest->revision < s->state->last_list;
}

static enum err
renew_erasures(struct env *env)
{
	struct buf records = {0};
	enum err e;

	while ((e = txn_run_once(env, TXN_WRITE, tbl_backup_renew_erasures,
		    &records)) == ERR_OK &&
	       (e = buf_error(&records)) == ERR_OK && records.n > 0)
		continue;
	buf_fini(&records);
	return e;
}

/* The store was at another URL then, or this is an older copy of the backup. */
static bool
misses_purge(const struct sighting *s)
{
	const struct catalog *c = s->catalog;
	const struct snapshot *oldest;
	const struct timeline *t;

	for (t = c->timelines; t <= s->own; t++)
		if ((t == s->own ||
			catalog_heir(c, t->id, s->own->id) != NULL) &&
		    t->purged < s->state->purged &&
		    (oldest = catalog_oldest(c, t->id)) != NULL &&
		    oldest->time < s->state->purged)
			return true;
	return false;
}

/* To be the main line of another backup proves nothing. */
static enum err
leave_connectors_to_person(struct txn *tx)
{
	struct connector_hold hold;
	enum err e = tbl_connector_hold_get(tx, &hold);

	if (e != ERR_OK || hold.for_main_line == 0 ||
	    (e = tbl_connector_hold_for_person(tx, NULL)) != ERR_OK)
		return e;
	return tbl_connector_hold_end_for_main_line(tx, NULL);
}

/* A txn_body_f. */
static enum err
put_sighting(struct txn *tx, void *arg)
{
	const struct sighting *s = arg;
	struct backup_state state;
	enum err e = tbl_backup_get(tx, &state);

	if (e != ERR_OK || state.timeline != s->own->id)
		return e;
	if (state.location != s->location &&
	    (state.location != 0 || s->own->origin == BACKUP_ORIGIN_FIRST))
		e = leave_connectors_to_person(tx);
	if (misses_purge(s))
		state.purged = 0;
	state.location = s->location;
	if (s->own->state == TIMELINE_MAIN)
		state.main_timeline = state.timeline;
	return e == ERR_OK ? tbl_backup_put(tx, &state) : e;
}

/* The URL is written last, so that a crash repeats the rest. */
static enum err
remember_backup(struct sighting *s)
{
	const bool has_moved = s->state->location != s->location;
	const enum err e = has_moved ? renew_erasures(s->env) : ERR_OK;

	if (e != ERR_OK || (!has_moved && !misses_purge(s) &&
			       (s->own->state != TIMELINE_MAIN ||
				   s->state->main_timeline == s->own->id)))
		return e;
	return txn_run_once(s->env, TXN_WRITE, put_sighting, s);
}

/*
 * In a dispute either store may be the original, so nothing changes then,
 * unless this one was copied from the other while that ran.
 */
static enum err
govern_connectors(const struct sighting *s, const struct standing *is)
{
	const bool is_copy = is->state == TIMELINE_SIDE || is->has_displaced ||
			     (is->state == TIMELINE_PENDING &&
				 s->state->origin == BACKUP_ORIGIN_TWIN);
	struct connector_hold hold;
	const enum err e =
	    txn_run_once(s->env, TXN_READ, tbl_connector_hold_get, &hold);

	if (e != ERR_OK)
		return e;
	if (hold.for_main_line == 0 && is_copy)
		return txn_run_once(
		    s->env, TXN_WRITE, tbl_connector_hold_for_main_line, NULL);
	return hold.for_main_line != 0 && is->state == TIMELINE_MAIN && !is_copy
		   ? txn_run_once(s->env, TXN_WRITE,
			 tbl_connector_hold_end_for_main_line, NULL)
		   : ERR_OK;
}

enum err
reconcile_store(const struct lookout *l, const struct catalog *c)
{
	struct continuous_backup *b = l->backup;
	struct sighting s = {.env = b->node.env,
	    .catalog = c,
	    .own = catalog_timeline(c, l->state.timeline),
	    .state = &l->state,
	    .location = run_ids_location(b->conf->backup_url)};
	uint64_t chosen = c->chosen_position;
	enum err e = misses_erasures(&s) ? renew_erasures(s.env) : ERR_OK;

	if (e == ERR_OK && l->watch.is_upgraded)
		e = remember_backup(&s);
	/* Readers may come from the store that was not chosen. */
	if (e == ERR_OK && s.own->state == TIMELINE_MAIN &&
	    chosen > l->watch.mark.position)
		e = txn_run_once(s.env, TXN_WRITE, jump_store, &chosen);
	if (e == ERR_OK)
		e = govern_connectors(&s, &l->watch.standing);
	return repository_blame_store(&b->shipping, e);
}
