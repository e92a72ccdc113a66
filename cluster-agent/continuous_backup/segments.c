/*
 * The tasks of uploader.h that move a segment.  The master uploads all of its
 * own.  A replica uploads only those that it has to offload and has cut
 * differently.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "cluster-agent/continuous_backup/uploader.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"

struct segment_job {
	struct uploader *uploader;
	struct segment_transfer transfer;
	char name[SEGMENT_NAME_SIZE];
};

static struct segment_job
plan_job(struct uploader *u, size_t i)
{
	struct segment_job job = {.uploader = u,
	    .transfer = {.repository = u->repository,
		.dir = u->conf->data,
		.segment = &u->segments.items[i]}};

	segment_file_name(job.name, job.transfer.segment);
	return job;
}

static const struct stored_segment *
find_stored(const struct uploader *u, size_t i)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, &u->segments.items[i]);
	return catalog_segment(&u->catalog, name);
}

size_t
uploader_find_missing(const struct uploader *u)
{
	size_t i;

	for (i = 0; i < u->segments.n; i++)
		if ((u->ships || i < u->nexcess || u->is_offloaded[i]) &&
		    find_stored(u, i) == NULL)
			break;
	return i;
}

/* A catalog_edit_f. */
static enum err
add_segment(struct catalog *c, void *arg)
{
	struct segment_job *job = arg;
	const enum err e =
	    catalog_admit(job->transfer.repository, c, &job->transfer.blob);

	catalog_add_segment(c, job->name, &job->transfer.blob);
	return e == ERR_OK ? uploader_hold(c, job->uploader) : e;
}

enum err
uploader_upload(struct uploader *u)
{
	struct segment_stub stub;
	struct segment_job job;
	enum err e = ERR_OK;
	size_t i;

	/* Another node may have uploaded it, or begun a new epoch. */
	if (uploader_find_missing(u) == u->segments.n ||
	    (e = uploader_edit(u, uploader_hold, u)) != ERR_OK ||
	    (i = uploader_find_missing(u)) == u->segments.n)
		return e;
	job = plan_job(u, i);
	if (segment_stub_find(u->conf->data, job.transfer.segment, &stub))
		return fetcher_mend(u->backup->fetcher, u->repository,
		    stub.position, stub.blob);
	job.transfer.is_backlog = i + 1 < u->segments.n;
	blob_init(&job.transfer.blob, u->catalog.epoch);
	if ((e = segment_transfer_upload(&job.transfer)) == ERR_OK)
		e = uploader_edit(u, add_segment, &job);
	else if (e == ERR_CORRUPT) /* for the segment checker to mend */
		block_reader_put_failure(u->env, job.transfer.segment->first);
	u->has_worked |= e == ERR_OK;
	u->has_garbage |= e != ERR_OK && job.transfer.blob.chunks > 1;
	return e;
}

/* A txn_body_f.  ERR_NO_EVENT: the segment has been replaced. */
static enum err
require_current(struct txn *tx, void *arg)
{
	const struct segment *s = ((struct segment_job *)arg)->transfer.segment;
	struct segment now;
	const enum err e = tbl_segments_find(tx, s->first, &now);

	return e == ERR_OK && !segment_eq(s, &now) ? ERR_NO_EVENT : e;
}

/* No file is deleted meanwhile, so this brings back none that was purged. */
static enum err
install_if_current(void *arg)
{
	struct segment_job *job = arg;
	struct uploader *u = job->uploader;
	const enum err e = txn_run_once(u->env, TXN_READ, require_current, job);

	if (e == ERR_OK)
		return segment_transfer_install(&job->transfer, u->env);
	return e == ERR_NO_EVENT ? ERR_OK
				 : repository_blame_store(u->repository, e);
}

static enum err
do_nothing(void *unused)
{
	(void)unused;
	return ERR_OK;
}

/* The job has its blob, and i is its segment's index. */
static enum err
install_blob(struct segment_job *job, size_t i)
{
	struct uploader *u = job->uploader;
	const bool as_stub = job->transfer.as_stub;
	enum err e;

	if ((!as_stub && disk_space_is_in_reserve(u->env)) ||
	    !disk_space_allows_upkeep(u->env, job->transfer.blob.bytes))
		return repository_blame_store(u->repository, ERR_DISK_FULL);
	if ((e = segment_transfer_download(&job->transfer)) == ERR_OK)
		e = keeper_run_unless_held(
		    u->backup->node.keeper, install_if_current, job);
	segment_transfer_clear(u->conf->data);
	if (e != ERR_OK)
		return e;
	u->noffloaded = u->noffloaded + as_stub - u->is_offloaded[i];
	u->is_offloaded[i] = as_stub;
	u->has_worked = true;
	if (u->noffloaded == 0)
		u->sync_ms = 0;
	return ERR_OK;
}

/*
 * Replace a segment's file by the backup's, whole or as a stub.  ERR_TAKEN: not
 * now, since the store is being copied.  ERR_NO_STREAM: the backup lacks it.
 */
static enum err
replace_file(struct uploader *u, size_t i, bool as_stub)
{
	struct keeper *keeper = u->backup->node.keeper;
	struct segment_job job = plan_job(u, i);
	const struct stored_segment *stored;
	enum err e;

	if ((e = keeper_run_unless_held(keeper, do_nothing, NULL)) != ERR_OK ||
	    (e = uploader_edit(u, uploader_hold, u)) != ERR_OK)
		return e;
	if ((stored = find_stored(u, i)) == NULL)
		return ERR_NO_STREAM;
	job.transfer.blob = stored->blob;
	job.transfer.as_stub = as_stub;
	return install_blob(&job, i);
}

/*
 * It also recalls those for which there is room again.  A hold on a timeline
 * without a snapshot may end by itself, so nothing new must depend on it.
 */
enum err
uploader_offload(struct uploader *u)
{
	enum err e;
	size_t i;

	if (catalog_newest(&u->catalog, u->state.timeline) == NULL)
		return ERR_OK;
	for (i = 0; i < u->segments.n; i++)
		if (u->is_offloaded[i] != (i < u->nexcess) &&
		    find_stored(u, i) != NULL) {
			e = replace_file(u, i, i < u->nexcess);
			return e == ERR_TAKEN || e == ERR_NO_STREAM ? ERR_OK
								    : e;
		}
	return ERR_OK;
}

/* A stub names its objects, so these come back although the catalog is lost. */
enum err
uploader_recall(struct uploader *u)
{
	struct segment_stub stub;
	struct segment_job job;
	size_t i = u->nexcess;
	enum err e;

	while (i < u->segments.n && !u->is_offloaded[i])
		i++;
	if (i == u->segments.n)
		return ERR_OK;
	job = plan_job(u, i);
	if (!segment_stub_find(u->conf->data, job.transfer.segment, &stub))
		return ERR_OK;
	job.transfer.blob = (struct blob){.bytes = stub.file_bytes,
	    .chunks = howmany(stub.file_bytes, CHUNK_BYTES)};
	memcpy(job.transfer.blob.id, stub.blob, sizeof(stub.blob));
	e = install_blob(&job, i);
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
repair_named(struct uploader *u, const char *name)
{
	enum err e = ERR_NO_STREAM;
	size_t i;

	for (i = 0; name != NULL && i < u->segments.n; i++)
		if (strcmp(plan_job(u, i).name, name) == 0)
			e = replace_file(u, i, i < u->nexcess);
	if (e == ERR_OK)
		log_info(BACKUP_TOPIC,
		    "replaced the damaged %s from the backup", name);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* See cluster-agent/jobs/segment_checker.h. */
enum err
uploader_repair(struct uploader *u)
{
	char *path = xasprintf("%s/" DATA_DAMAGED, u->conf->data);
	json_t *list = NULL;
	enum err e = ERR_OK;
	struct stat st;
	size_t i;

	if (stat(path, &st) == 0 &&
	    (st.st_mtim.tv_sec != u->repaired.tv_sec ||
		st.st_mtim.tv_nsec != u->repaired.tv_nsec))
		list = json_load_file(path, 0, NULL);
	for (i = 0; e == ERR_OK && i < json_array_size(list); i++)
		e = repair_named(u, json_string_value(json_object_get(
					json_array_get(list, i), "file")));
	if (list != NULL && e == ERR_OK)
		u->repaired = st.st_mtim;
	json_decref(list);
	free(path);
	return e == ERR_TAKEN ? ERR_OK : e;
}
