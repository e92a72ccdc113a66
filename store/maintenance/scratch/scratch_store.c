#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/memory_limit.h"
#include "store/bdb/env.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/scratch/scratch_store.h"

/* What a restore takes with the smallest caches.  docs/sizing.md has it too. */
#define LEAST_MIB 64

#define LOG_BYTES (2 * (uint64_t)ENV_LOG_FILE_BYTES)

#define FAIL(s, e, ...) (snprintf((s)->why, sizeof((s)->why), __VA_ARGS__), e)

static enum err
make_folder(struct scratch_store *s, uint64_t bytes)
{
	const uint64_t unused_mib = memory_limit_unused() >> 20;
	enum err e;

	if (unused_mib < LEAST_MIB)
		return FAIL(s, ERR_NO_MEMORY,
		    "A scratch store needs %d MiB of memory, and the limit "
		    "leaves %" PRIu64 " MiB; raise it, or run this in a "
		    "container of its own.",
		    LEAST_MIB, unused_mib);
	if ((e = scratch_folder_make(&s->folder, bytes + LOG_BYTES)) != ERR_OK)
		return FAIL(s, e, "%s", s->folder.why);
	s->request.restore.data = s->folder.path;
	s->request.restore.cache_bytes = (size_t)s->request.conf->cache_mb
					 << 20;
	return ERR_OK;
}

/* For a bucket.  How much the commits add is not known beforehand. */
static bool
may_proceed(void *arg)
{
	const struct scratch_store *s = arg;

	return !s->is_interrupted && scratch_folder_has_room(&s->folder);
}

static uint64_t
estimate_bytes(const struct snapshot *snapshot, const struct conf *conf)
{
	const uint64_t local = (uint64_t)conf->local_segments_mb << 20;

	return snapshot->blob.bytes +
	       (local > 0 ? MIN(local, snapshot->segment_bytes)
			  : snapshot->segment_bytes);
}

static enum err
restore_moment(struct scratch_store *s)
{
	struct bucket *bucket = &s->request.repository->bucket;
	enum err e;

	bucket->proceed = may_proceed;
	bucket->arg = s;
	s->request.plan = &s->plan;
	if ((e = restore_plan_make(s->request.repository, &s->plan)) != ERR_OK)
		return FAIL(s, e, "%s", bucket->why);
	if ((e = make_folder(s, estimate_bytes(s->plan.snapshot,
				    s->request.conf))) != ERR_OK ||
	    (e = point_in_time_restore(&s->request)) == ERR_OK)
		return e;
	if (!scratch_folder_has_room(&s->folder))
		return FAIL(s, ERR_DISK_FULL,
		    "The scratch store would take disk space that the node "
		    "needs; free some, or name another folder with --to.");
	return FAIL(s, e, "%s", bucket->why);
}

/* restore_run() explains a manifest that cannot be read. */
static enum err
restore_folder(struct scratch_store *s)
{
	struct restore *r = &s->request.restore;
	char why[MANIFEST_WHY_SIZE];
	struct manifest m = {0};
	uint64_t bytes = 0;
	enum err e;

	if (manifest_read(&m, r->dir, why) == ERR_OK) {
		bytes =
		    manifest_total(m.tables) + manifest_total(m.segments) +
		    (uint64_t)(m.last_log - m.first_log) * ENV_LOG_FILE_BYTES;
		manifest_fini(&m);
	}
	if ((e = make_folder(s, bytes)) != ERR_OK ||
	    (e = restore_run(r)) == ERR_OK)
		return e;
	return FAIL(s, e, "%s", r->why);
}

enum err
scratch_store_restore(struct scratch_store *s)
{
	memory_limit_share();
	alloc_prepare();
	return s->request.repository != NULL ? restore_moment(s)
					     : restore_folder(s);
}

/* A backup to a folder has only stubs for what its node had offloaded. */
enum err
scratch_store_read(struct scratch_store *s, scratch_read_f *read, void *arg)
{
	const struct conf *conf = s->request.conf;
	const struct env_options o = {.dir = s->folder.path,
	    .cache_bytes = s->request.restore.cache_bytes,
	    .recover = true};
	struct repository nodes = {.bucket.url = conf->backup_url},
			  *r = s->request.repository;
	struct fetcher *fetcher = NULL;
	struct env *env = NULL;
	enum err e = ERR_OK;

	if (r == NULL && conf->backup_url != NULL &&
	    repository_open(&nodes, conf->backup_key_file) == ERR_OK)
		r = &nodes;
	if (r != NULL)
		e = fetcher_start(&fetcher, r, o.dir, conf);
	if (e == ERR_OK && (e = env_open(&env, &o)) == ERR_OK)
		e = read(env, arg);
	env_close(&env);
	fetcher_stop(&fetcher);
	repository_close(&nodes);
	return e == ERR_OK ? e
			   : FAIL(s, e, "The scratch store cannot be read: %s.",
				 err_text(e));
}
