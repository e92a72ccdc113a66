#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/continuous_backup/uploader.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/lifespan.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/process/background_job.h"
#include "store/process/role.h"

#define SYNC_MS (5 * 60 * 1000)

/* A round lists all segments, so a large store has fewer rounds. */
#define SEGMENTS_PER_MS 2

static bool
has_same_segments(const struct segment_array *a, const struct segment_array *b)
{
	return a->n == b->n &&
	       (a->n == 0 ||
		   memcmp(a->items, b->items, a->n * sizeof(*a->items)) == 0);
}

static bool
holds_segments(const struct uploader *u)
{
	return u->ships || u->noffloaded > 0 || u->conf->local_segments_mb > 0;
}

void
uploader_set_segments(struct uploader *u, struct segment_array *now)
{
	struct segment_stub stub;
	size_t i;

	if (holds_segments(u))
		u->sync_ms = 0;
	segment_array_fini(&u->segments);
	u->segments = *now;
	*now = (struct segment_array){0};
	u->is_offloaded = xrealloc(u->is_offloaded, u->segments.n + 1);
	u->nexcess = segment_transfer_count_excess(
	    &u->segments, u->conf->local_segments_mb);
	if (lifespan_shortfall(u->conf->backup_url, u->conf->data) != NULL)
		u->nexcess = 0; /* so what is offloaded is recalled */
	for (u->noffloaded = i = 0; i < u->segments.n; i++) {
		u->is_offloaded[i] = segment_stub_find(
		    u->conf->data, &u->segments.items[i], &stub);
		u->noffloaded += u->is_offloaded[i];
	}
}

enum err
uploader_hold(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	const struct claimant node = backup_task_claimant(u->backup, &u->state);
	struct holder *h;
	enum err e;

	if (catalog_timeline(c, u->state.timeline) == NULL)
		return bucket_fail(&u->repository->bucket, ERR_NO_EVENT,
		    "The backup does not have this store's timeline.");
	if (!holds_segments(u)) {
		/* A new master's shipper may have claimed the hold just now. */
		if (!role_is_master(u->backup->node.role, NULL)) {
			backup_task_note_held(u->backup, 0);
			holds_withdraw(c, &node);
		}
		return ERR_OK;
	}
	if ((e = holds_claim(u->repository, c, &node, &h)) != ERR_OK)
		return e;
	h->offloads = u->noffloaded + u->nexcess > 0;
	holds_set(c, h, u->segments.items, u->segments.n);
	return ERR_OK;
}

enum err
uploader_edit(struct uploader *u, catalog_edit_f *edit, void *arg)
{
	const struct claimant node = backup_task_claimant(u->backup, &u->state);
	const enum err e =
	    catalog_update(u->repository, &u->catalog, edit, arg);
	const struct holder *h =
	    e == ERR_OK ? holds_find(&u->catalog, &node) : NULL;

	if (h != NULL && h->run == node.ids->runs[0])
		backup_task_note_held(u->backup, u->state.timeline);
	if (e == ERR_NO_EVENT)
		u->backup->must_attach = true;
	return e;
}

enum err
uploader_sync(struct catalog *c, void *uploader)
{
	const enum err e = uploader_hold(c, uploader);

	return e == ERR_OK ? uploader_expire(c, uploader) : e;
}

static bool
has_catalog(const struct uploader *u)
{
	return catalog_timeline(&u->catalog, u->state.timeline) != NULL;
}

static enum err
sync_catalog(struct uploader *u)
{
	/* A replica has no lookout, and must notice a twin as soon. */
	const bool is_watching = !u->ships && holds_segments(u);

	if (!atomic_exchange(&u->backup->must_sync, false) && has_catalog(u) &&
	    clock_mono_ms() < u->sync_ms)
		return ERR_OK;
	u->sync_ms =
	    clock_mono_ms() + (is_watching ? u->backup->watch_ms : SYNC_MS);
	return uploader_edit(u, uploader_sync, u);
}

static void
publish_status(const struct uploader *u)
{
	const struct timeline *t =
	    catalog_timeline(&u->catalog, u->state.timeline);
	const struct snapshot *s =
	    catalog_newest(&u->catalog, u->state.timeline);
	struct continuous_backup *b = u->backup;
	size_t i;

	mutex_lock(&b->mutex);
	b->status.offloaded_bytes = 0;
	for (i = 0; i < u->segments.n; i++)
		b->status.offloaded_bytes +=
		    u->is_offloaded[i] ? u->segments.items[i].bytes : 0;
	if (t != NULL) {
		b->status.timeline = t->number;
		b->status.since = s != NULL ? t->since : 0;
		b->snapshot_revision = u->catalog.revision;
		b->snapshot_timeline = t->id;
		b->snapshot_sequence = s != NULL ? s->sequence : 0;
	}
	mutex_unlock(&b->mutex);
}

/* Only what has changed is read again under the write lock, as committed. */
static enum err
read_store(struct uploader *u)
{
	struct segment_array now = {0};
	struct backup_state state;
	enum err e = txn_run_once(u->env, TXN_READ, tbl_backup_get, &state);

	if (e == ERR_OK && memcmp(&state, &u->state, sizeof(state)) != 0)
		e = txn_run_once(
		    u->env, TXN_WRITE_LOCAL, tbl_backup_get, &u->state);
	if (e == ERR_OK &&
	    (e = txn_run_once(u->env, TXN_READ, tbl_segments_list, &now)) ==
		ERR_OK &&
	    !has_same_segments(&now, &u->segments) &&
	    (e = txn_run_once(
		 u->env, TXN_WRITE_LOCAL, tbl_segments_list, &now)) == ERR_OK &&
	    (e = env_flush(u->env)) == ERR_OK)
		uploader_set_segments(u, &now);
	segment_array_fini(&now);
	return e;
}

static bool
can_run(const struct uploader *u, enum backup_task task)
{
	if (u->backup->stop_ms != 0 || !backup_task_is_due(u->backup, task))
		return false;
	if (u->state.timeline == 0)
		return task == BACKUP_PURGE_NODE && u->state.store == 0;
	return task == BACKUP_SYNC || has_catalog(u);
}

static bool
is_catalog_lost(struct continuous_backup *b)
{
	bool is;

	mutex_lock(&b->mutex);
	is = b->failures[BACKUP_SHIP].error == ERR_CORRUPT ||
	     b->failures[BACKUP_SYNC].error == ERR_CORRUPT;
	mutex_unlock(&b->mutex);
	return is;
}

/* The store of a node without a role may be about to be replaced. */
static void
run_round(struct uploader *u)
{
	static enum err (*const tasks[BACKUP_TASKS])(struct uploader *) = {
	    [BACKUP_SYNC] = sync_catalog,
	    [BACKUP_REPAIR] = uploader_repair,
	    [BACKUP_UPLOAD] = uploader_upload,
	    [BACKUP_SNAPSHOT] = uploader_snapshot,
	    [BACKUP_SCRUB] = uploader_scrub,
	    [BACKUP_OFFLOAD] = uploader_offload,
	    [BACKUP_INHERIT] = uploader_inherit_erasures,
	    [BACKUP_PURGE_NODE] = uploader_purge_node,
	    [BACKUP_PURGE] = uploader_purge_backup,
	    [BACKUP_SWEEP] = uploader_sweep};
	const bool shipped = u->ships;
	struct role_view role;
	enum backup_task t;

	u->has_worked = false;
	role_look(u->backup->node.role, &role);
	if (role.kind == ROLE_NONE || read_store(u) != ERR_OK)
		return;
	u->backup->is_purging = u->state.purge_requested > u->state.purged ||
				u->backup->purge_wanted != u->backup->purged;
	u->head = backup_task_head(u->backup);
	u->ships = u->head.number > 0 && u->head.timeline == u->state.timeline;
	if (u->ships != shipped)
		u->sync_ms = 0;
	if (is_catalog_lost(u->backup) &&
	    backup_task_is_due(u->backup, BACKUP_OFFLOAD)) {
		backup_task_conclude(u->backup, BACKUP_OFFLOAD,
		    uploader_recall(u), u->repository->bucket.why);
		publish_status(u);
	}
	if (role.kind == ROLE_MASTER && !u->ships && u->state.store != 0)
		return;
	for (t = BACKUP_SYNC; t < BACKUP_TASKS; t++)
		if (can_run(u, t)) {
			backup_task_conclude(u->backup, t, tasks[t](u),
			    u->repository->bucket.why);
			publish_status(u);
		}
}

enum err
uploader_step(struct background_job *job)
{
	struct uploader *u = background_job_state(job, sizeof(*u));
	struct continuous_backup *b = job->arg;

	u->backup = b;
	u->repository = &b->uploading;
	u->env = b->node.env;
	u->conf = b->conf;
	run_round(u);
	if (u->has_worked)
		job->pause_ms = 0;
	else
		job->pause_ms += (int64_t)u->segments.n / SEGMENTS_PER_MS;
	return ERR_OK;
}

/* The fetcher is stopped here, since it too may hang on the bucket. */
void
uploader_finish(struct background_job *job)
{
	struct uploader *u = background_job_state(job, sizeof(*u));
	struct continuous_backup *b = job->arg;

	catalog_fini(&u->catalog);
	scrub_fini(&u->scrub);
	segment_array_fini(&u->segments);
	free(u->is_offloaded);
	fetcher_stop(&b->fetcher);
	b->finished_jobs++;
}
