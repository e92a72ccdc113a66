#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/data_files.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/provenance.h"
#include "store/bdb/tables/segments.h"
#include "store/connectors/connector.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/continuous_backup/replay.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/maintenance/continuous_backup/snapshot.h"
#include "store/maintenance/rewind/event_time.h"
#include "store/maintenance/rewind/jump.h"
#include "store/maintenance/rewind/rewind.h"
#include "store/maintenance/stray_segments.h"
#include "store/maintenance/verify.h"
#include "store/process/background_job.h"
#include "store/process/custody.h"

#define CHUNKS_PER_NOTE 16
#define PLAN_TEXT_SIZE  80

enum stage { STAGE_SNAPSHOT, STAGE_COMMITS, STAGE_REWIND };

struct restorer {
	struct point_in_time *request;
	struct repository *repository;
	struct restore_plan *plan;
	const char *dir;
	struct env *env;
	struct custody *custody;
	struct fetcher *fetcher;
	enum { INTACT, SNAPSHOT_IS_DAMAGED, COMMITS_ARE_DAMAGED } damage;

	/* In the file. */
	char identity[PLAN_TEXT_SIZE];
	json_int_t stage, chunks;
	struct rewinding rewinding;
};

static enum err
save_progress(struct restorer *r)
{
	json_t *o = json_pack("{s:s, s:I, s:I, s:I, s:I}", "plan", r->identity,
	    "stage", r->stage, "chunks", r->chunks, "end",
	    (json_int_t)r->rewinding.end, "lostEnd",
	    (json_int_t)r->rewinding.lost_end);
	char *text = json_dumps(o, 0);
	const int error =
	    text == NULL ? ENOMEM : files_write(r->dir, DATA_RESTORING, text);

	free(text);
	json_decref(o);
	return repository_blame_file(r->repository, r->dir, error);
}

/* False: the folder has no part of this very restore. */
static bool
load_progress(struct restorer *r)
{
	char *path = xasprintf("%s/" DATA_RESTORING, r->dir);
	json_t *o = json_load_file(path, 0, NULL);
	json_int_t end = 0, lost_end = 0;
	const char *identity;
	const bool is_same =
	    json_unpack(o, "{s:s, s:I, s:I, s:I, s:I}", "plan", &identity,
		"stage", &r->stage, "chunks", &r->chunks, "end", &end,
		"lostEnd", &lost_end) == 0 &&
	    strcmp(identity, r->identity) == 0;

	r->rewinding.end = (uint64_t)end;
	r->rewinding.lost_end = (uint64_t)lost_end;
	json_decref(o);
	free(path);
	return is_same;
}

/* A files_filter_f. */
static bool
is_of_snapshot(const char *name)
{
	return data_files_is_table(name) || data_files_is_log(name) ||
	       strcmp(name, DATA_FLUSHED) == 0;
}

static enum err
open_folder(struct restorer *r)
{
	struct restore *base = &r->request->restore;
	const struct restore_plan *p = r->plan;
	enum err e = restore_begin(base, &r->custody, true);

	if (e != ERR_OK)
		return bucket_fail(&r->repository->bucket, e, "%s", base->why);
	snprintf(r->identity, sizeof(r->identity), "%s %d %" PRId64,
	    p->snapshot->blob.id, (int)p->target.kind, p->target.value);
	if ((r->request->was_resumed = load_progress(r) && r->chunks > 0))
		return ERR_OK;
	r->stage = STAGE_SNAPSHOT;
	r->chunks = 0;
	if ((e = save_progress(r)) != ERR_OK)
		return e;
	return repository_blame_file(r->repository, r->dir,
	    disposal_clear(r->dir, is_of_snapshot, PERMIT_RESTORING));
}

static void
count_bytes(void *restorer, size_t n)
{
	struct restore *base = &((struct restorer *)restorer)->request->restore;

	base->bytes += n;
	base->all = MAX(base->all, base->bytes);
	if (base->on_progress != NULL)
		base->on_progress(base->arg, base);
}

static void
name_chunk(void *arg, uint64_t index, char key[REPOSITORY_KEY_SIZE])
{
	const struct restorer *r = arg;

	blob_key(key, r->plan->snapshot->blob.id, index);
}

static enum err
write_chunk(void *arg, uint64_t index, struct slice chunk)
{
	struct restorer *r = arg;
	const enum err e = snapshot_write_chunk(r->repository, r->dir, chunk);

	count_bytes(r, chunk.n);
	r->chunks = (json_int_t)index + 1;
	return e == ERR_OK && (index % CHUNKS_PER_NOTE == 0 ||
				  index + 1 == r->plan->snapshot->blob.chunks)
		   ? save_progress(r)
		   : e;
}

static enum err
enter_stage(struct restorer *r, enum stage stage)
{
	const enum err e =
	    repository_blame_store(r->repository, env_checkpoint(r->env, 0));

	r->stage = MAX(r->stage, (json_int_t)stage);
	return e == ERR_OK ? save_progress(r) : e;
}

static enum err
recover_snapshot(struct restorer *r, struct env_options o)
{
	enum err e = repository_download(r->repository,
	    &(struct download){(uint64_t)r->chunks,
		r->plan->snapshot->blob.chunks, BLOB_MAX_CHUNK_BYTES,
		name_chunk, write_chunk, r});

	o.from_backup = r->stage == STAGE_SNAPSHOT;
	if (e == ERR_OK)
		e = repository_blame_store(
		    r->repository, env_open(&r->env, &o));
	return e == ERR_OK ? enter_stage(r, STAGE_COMMITS) : e;
}

static enum err
fetch_segment(struct restorer *r, const struct segment *s, bool as_stub)
{
	struct segment_transfer t = {.repository = r->repository,
	    .dir = r->dir,
	    .segment = s,
	    .as_stub = as_stub};
	const struct stored_segment *stored;
	char name[SEGMENT_NAME_SIZE];
	enum err e;

	segment_file_name(name, s);
	count_bytes(r, s->bytes);
	if (files_have(r->dir, name))
		return ERR_OK;
	if ((stored = catalog_segment(&r->plan->catalog, name)) == NULL)
		return bucket_fail(&r->repository->bucket, ERR_CORRUPT,
		    "The backup lacks %s.", name);
	t.blob = stored->blob;
	e = segment_transfer_download(&t);
	return e == ERR_OK ? segment_transfer_install(&t, r->env) : e;
}

static enum err
fetch_segments(struct restorer *r)
{
	struct segment_array all = {0};
	enum err e = txn_run_once(r->env, TXN_READ, tbl_segments_list, &all);
	const size_t excess = segment_transfer_count_excess(
	    &all, r->request->conf->local_segments_mb);
	size_t i;

	e = repository_blame_store(r->repository,
	    e == ERR_OK ? stray_segments_discard(r->env, PERMIT_RESTORING) : e);
	for (i = 0; e == ERR_OK && i < all.n; i++)
		if ((e = fetch_segment(r, &all.items[i], i < excess)) ==
			ERR_CORRUPT &&
		    r->plan->spares_segments)
			e = ERR_OK; /* verify_closed() reports it */
	segment_array_fini(&all);
	segment_transfer_clear(r->dir);
	return e;
}

/* Explain an error of a rewind.  It passes success through. */
static enum err
blame_rewind(struct restorer *r, enum err e)
{
	if (e != ERR_CORRUPT || !r->plan->spares_segments)
		return repository_blame_store(r->repository, e);
	return bucket_fail(&r->repository->bucket, e,
	    "That moment is rewound, which needs a segment that is lost. "
	    "Restore with --force and --until %" PRIu64 ", or later.",
	    r->plan->snapshot->position - 1);
}

/* Nobody knows how many events were never shipped, hence the wide margin. */
static enum err
plan_rewind(struct restorer *r)
{
	const struct restore_plan *p = r->plan;
	struct rewind_time t = {.time = p->target.value,
	    .min_end = p->min_end,
	    .max_end = p->max_end};
	struct counters c = {0};
	enum err e = txn_run_once(r->env, TXN_READ, tbl_counters_read, &c);

	r->rewinding.end = c.position;
	r->rewinding.lost_end =
	    jump_lost_end(MAX(MAX(p->max_position, p->catalog.top_position),
			      MAX(c.position, c.floor)),
		p->max_time);
	if (p->target.kind == RESTORE_POSITION)
		r->rewinding.end = (uint64_t)p->target.value + 1;
	else if (e == ERR_OK && p->rewinds)
		e = rewind_find_end(r->env, &t, &r->rewinding.end);
	if (e == ERR_INVALID)
		return bucket_fail(&r->repository->bucket, e, "%s", t.why);
	return e == ERR_OK ? enter_stage(r, STAGE_REWIND) : blame_rewind(r, e);
}

/* A txn_body_f: the store belongs to no cluster and no timeline any more. */
static enum err
detach_store(struct txn *tx, void *arg)
{
	struct restorer *r = arg;
	struct backup_state state;
	struct commit_mark mark;
	/* The cluster's rows are the snapshot's, so they prove nothing. */
	struct provenance from = {.position = r->rewinding.end};
	enum err e;

	if ((e = tbl_backup_get(tx, &state)) != ERR_OK ||
	    (e = commit_mark_get(tx, &mark)) != ERR_OK ||
	    (e = connector_find_any(tx, &r->request->restore.has_connectors)) !=
		ERR_OK ||
	    (e = tbl_connector_hold_for_main_line(tx, NULL)) != ERR_OK ||
	    (e = tbl_cluster_delete(tx, NULL)) != ERR_OK ||
	    (e = r->plan->target.kind == RESTORE_LATEST
		     ? tbl_provenance_put(tx, &from)
		     : tbl_provenance_forget(tx, NULL)) != ERR_OK)
		return e;
	r->request->restore.at = mark.time;
	r->rewinding.has_later_events = r->rewinding.end < mark.position;
	state.timeline = r->plan->timeline->id;
	state.seen = r->plan->max_position;
	backup_state_fork(&state, r->plan->target.kind == RESTORE_LATEST
				      ? BACKUP_ORIGIN_RESTORED
				      : BACKUP_ORIGIN_REWOUND);
	return tbl_backup_put(tx, &state);
}

static enum err
reach_moment(struct restorer *r)
{
	struct replay replay = {.repository = r->repository,
	    .plan = r->plan,
	    .env = r->env,
	    .on_batch = count_bytes,
	    .arg = r};
	static const struct job_type checkpoints = {.name = "checkpoint",
	    .period_ms = KEEPER_PERIOD_MS,
	    .step = keeper_checkpoint_step,
	    .failure = "checkpoint",
	    .topic = "keeper"};
	struct keeper *keeper = keeper_new(r->env, 0);
	struct background_job *job =
	    background_job_start(&checkpoints, keeper, NULL);
	enum err e = ERR_OK;

	if (r->stage < STAGE_REWIND && (e = replay_commits(&replay)) == ERR_OK)
		e = plan_rewind(r);
	else if (e == ERR_CORRUPT)
		r->damage = COMMITS_ARE_DAMAGED;
	if (e == ERR_OK)
		e = repository_blame_store(r->repository,
		    txn_run_once(r->env, TXN_WRITE_LOCAL, detach_store, r));
	if (e == ERR_OK)
		e = blame_rewind(r, rewind_run(r->env, &r->rewinding));
	if (e == ERR_OK)
		e = replay_erasures(&replay);
	background_job_stop(&job);
	keeper_close(&keeper);
	return e;
}

static enum err
follow_plan(struct restorer *r)
{
	struct point_in_time *request = r->request;
	struct restore *base = &request->restore;
	const struct env_options o = {.dir = base->data,
	    .cache_bytes = base->cache_bytes,
	    .recover = true,
	    .sync = true};
	enum err e;

	base->bytes = 0;
	base->all =
	    r->plan->snapshot->blob.bytes + r->plan->snapshot->segment_bytes;
	if ((e = open_folder(r)) == ERR_OK &&
	    (e = recover_snapshot(r, o)) == ERR_OK)
		e = fetch_segments(r);
	if (e == ERR_CORRUPT)
		r->damage = SNAPSHOT_IS_DAMAGED;
	if (e == ERR_OK && (e = fetcher_start(&r->fetcher, r->repository,
				r->dir, request->conf)) == ERR_OK)
		e = reach_moment(r);
	env_close(&r->env);
	if (e == ERR_OK)
		e = repository_blame_store(
		    r->repository, verify_closed(&o, base->verify));
	fetcher_stop(&r->fetcher);
	if (e == ERR_OK && (e = restore_finish(base)) != ERR_OK)
		bucket_fail(&r->repository->bucket, e, "%s", base->why);
	custody_close(&r->custody);
	request->end = r->rewinding.end;
	request->projections = r->rewinding.projections;
	return e;
}

/* Commits that were read whole, and still fail, do not fit the snapshot. */
enum err
point_in_time_restore(struct point_in_time *request)
{
	struct restore_plan *p = &request->followed;
	bool *is_spoiled =
	    xcalloc(request->plan->catalog.nsnapshots, sizeof(*is_spoiled));
	struct restorer r;
	enum err e;

	*p = *request->plan;
	do {
		r = (struct restorer){.request = request,
		    .repository = request->repository,
		    .plan = p,
		    .dir = request->restore.data};
		if ((e = follow_plan(&r)) == ERR_OK || r.damage == INTACT)
			break;
		if (request->first_damage[0] == '\0')
			memcpy(request->first_damage, r.repository->bucket.why,
			    sizeof(request->first_damage));
		if (r.damage == SNAPSHOT_IS_DAMAGED || p->is_surveyed)
			is_spoiled[p->snapshot - p->catalog.snapshots] = true;
	} while (
	    (e = restore_plan_revise(r.repository, p, is_spoiled)) == ERR_OK);
	free(is_spoiled);
	return e;
}

/* A files_filter_f. */
static bool
is_any_file(const char *name)
{
	return name[0] != '\0';
}

int
point_in_time_discard(const char *dir)
{
	int error;

	/* First, so that no restore goes on with what is left. */
	if ((error = files_remove(dir, DATA_RESTORING)) != 0 ||
	    (error = fetcher_remove_cache(dir)) != 0 ||
	    (error = segment_transfer_clear(dir)) != 0)
		return error;
	return disposal_remove_dir(dir, is_any_file, PERMIT_STAGED);
}
