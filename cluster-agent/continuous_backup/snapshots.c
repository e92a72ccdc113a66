/*
 * The tasks of uploader.h that keep the window of history.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/uploader.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/continuous_backup/snapshot.h"
#include "store/maintenance/continuous_backup/sweep.h"

#define DAY_TICKS ((int64_t)24 * 3600 * CLOCK_TICKS_PER_S)
#define DAY_MS    ((int64_t)24 * 3600 * 1000)

/*
 * Besides the daily one, a snapshot is due when a restore would have this much
 * to replay.  An event's packed write set is some eight times its rows in the
 * tables.
 */
#define MIN_REPLAY_BYTES  ((uint64_t)2 << 30)
#define REPLAY_PER_TABLES 2

/* Beyond the window.  A node is rarely off for that long. */
#define LEAP_TICKS (90 * DAY_TICKS)

#define SHIP_WAIT_MS 30000
#define LOOK_MS      10

struct new_snapshot {
	struct uploader *uploader;
	struct snapshot snapshot;
	catalog_edit_f *then;
};

/* In doubt it is. */
static bool
is_member(void *uploader, const char *url)
{
	const struct uploader *u = uploader;
	struct cluster *cluster = u->backup->node.cluster;
	struct cluster_purge *nodes;
	bool may_be;
	size_t n;

	if (strncmp(url, u->conf->url, CATALOG_URL_SIZE - 1) == 0)
		return true;
	nodes = xcalloc(CLUSTER_MAX_MEMBERS, sizeof(*nodes));
	n = cluster_list_purges(cluster, nodes);
	for (may_be = n == 0; n-- > 0;)
		may_be |= !nodes[n].is_heard || strcmp(nodes[n].url, url) == 0;
	free(nodes);
	return may_be;
}

static size_t
count_entries(const struct catalog *c)
{
	return c->ntimelines + c->nsnapshots + c->nsegments + c->nerasures;
}

static void
remind_of_timeline(void *unused, const char *why)
{
	static struct log_burst reminders = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = BACKUP_TOPIC,
	    .what = "timelines that are kept",
	    .period_ms = 86400000,
	    .most = 3};

	(void)unused;
	if (log_burst_admit(&reminders, clock_mono_ms()))
		log_warn(BACKUP_TOPIC,
		    "keeping a timeline beyond backup_days: %s", why);
}

struct retention
uploader_retention(struct uploader *u)
{
	const struct standing s = backup_task_standing(u->backup);

	return (struct retention){.repository = u->repository,
	    .node = backup_task_claimant(u->backup, &u->state),
	    .is_settled = s.timeline == u->state.timeline && s.is_settled,
	    .now = clock_now_ticks(),
	    .window = u->conf->backup_days * DAY_TICKS,
	    .is_member = is_member,
	    .on_kept = remind_of_timeline,
	    .arg = u};
}

/* A wrong clock would end all history at once, so a leap has to last a day. */
static bool
has_clock_leapt(
    struct uploader *u, const struct catalog *c, const struct retention *r)
{
	int64_t last = 0;
	size_t i;

	for (i = 0; i < c->nsnapshots; i++)
		if (c->snapshots[i].time < r->now - DAY_TICKS)
			last = MAX(last, c->snapshots[i].time);
	if (last == 0 || r->now - last <= r->window + LEAP_TICKS)
		u->leapt_ms = 0;
	else if (u->leapt_ms == 0)
		u->leapt_ms = clock_mono_ms();
	return u->leapt_ms != 0 && clock_mono_ms() - u->leapt_ms < DAY_MS;
}

enum err
uploader_expire(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	struct retention r = uploader_retention(u);
	const size_t before = count_entries(c);
	enum err e;

	if (!uploader_may_expire(u) || has_clock_leapt(u, c, &r))
		r.window = r.now; /* all of history */
	e = u->ships ? retention_expire(&r, c) : ERR_OK;
	u->has_garbage |= count_entries(c) < before;
	return e;
}

/* A catalog that lacks an offloaded segment is old: its blob is no garbage. */
enum err
uploader_sweep(struct uploader *u)
{
	const size_t missing = u->has_garbage ? uploader_find_missing(u) : 0;
	const struct retention r = uploader_retention(u);
	enum err e;

	if (!u->ships || !u->has_garbage ||
	    !retention_may_sweep(&r, &u->catalog) ||
	    (missing < u->segments.n && u->is_offloaded[missing]))
		return ERR_OK;
	e = sweep_repository(u->repository, &u->catalog, BUCKET_CURRENT);
	u->has_garbage = e != ERR_OK;
	return e;
}

/*
 * A snapshot keeps the batch before it.  After a purge that must be a new one.
 * To wait for it also keeps the log from being held for a bucket that is away.
 */
static enum err
await_new_batch(struct uploader *u)
{
	const int64_t deadline = clock_mono_ms() + SHIP_WAIT_MS;
	struct bucket *b = &u->repository->bucket;
	const uint64_t before = backup_task_head(u->backup).number;
	enum err e = repository_blame_store(u->repository,
	    txn_run_once(u->env, TXN_WRITE_LATER, commit_mark_touch, NULL));

	while (e == ERR_OK && (e = bucket_proceed(b)) == ERR_OK) {
		u->head = backup_task_head(u->backup);
		if (before == 0 || u->head.timeline != u->state.timeline ||
		    clock_mono_ms() >= deadline)
			return bucket_fail(
			    b, ERR_BUSY, "Commits are not being shipped.");
		if (u->head.number > before)
			break;
		clock_sleep_ms(LOOK_MS);
	}
	return e;
}

/* A twin may ship other commits in place of a snapshot's last ones. */
static enum err
await_shipped(struct uploader *u, uint64_t sequence)
{
	const int64_t deadline = clock_mono_ms() + SHIP_WAIT_MS;
	struct bucket *b = &u->repository->bucket;
	struct batch head;
	enum err e;

	while ((e = bucket_proceed(b)) == ERR_OK) {
		head = backup_task_head(u->backup);
		if (head.timeline != u->state.timeline ||
		    clock_mono_ms() >= deadline)
			return bucket_fail(
			    b, ERR_BUSY, "Commits are not being shipped.");
		if (head.last.sequence >= sequence)
			break;
		clock_sleep_ms(LOOK_MS);
	}
	return e;
}

/* A catalog_edit_f.  A deposed master may finish after the next one. */
static enum err
add_snapshot(struct catalog *c, void *arg)
{
	const struct new_snapshot *n = arg;
	struct uploader *u = n->uploader;
	const struct snapshot *newest = catalog_newest(c, u->state.timeline);
	enum err e;

	if (newest != NULL && newest->sequence >= n->snapshot.sequence)
		return ERR_OK;
	if ((e = catalog_admit(u->repository, c, &n->snapshot.blob)) !=
		ERR_OK ||
	    (e = uploader_hold(c, u)) != ERR_OK)
		return e;
	if (uploader_find_missing(u) < u->segments.n)
		return bucket_fail(&u->repository->bucket, ERR_BUSY,
		    "A segment expired during the snapshot.");
	*CATALOG_ADD(c, snapshots) = n->snapshot;
	return n->then(c, u);
}

static enum err
upload_while_held(struct uploader *u, struct snapshot *s)
{
	struct segment_array needed = {0};
	enum err e;

	keeper_hold_logs(u->backup->node.keeper);
	if ((e = snapshot_upload(u->repository, u->env, s, &needed)) == ERR_OK)
		uploader_set_segments(u, &needed);
	while (e == ERR_OK && uploader_find_missing(u) < u->segments.n)
		e = uploader_upload(u);
	keeper_release_logs(u->backup->node.keeper);
	segment_array_fini(&needed);
	return e;
}

enum err
uploader_take_snapshot(struct uploader *u, catalog_edit_f *then)
{
	struct new_snapshot n = {u, {.timeline = u->state.timeline}, then};
	struct continuous_backup *b = u->backup;
	enum err e;

	b->awaits_batch = true;
	e = await_new_batch(u);
	b->awaits_batch = false;
	if (e != ERR_OK || (e = uploader_edit(u, uploader_hold, u)) != ERR_OK ||
	    (e = repository_blame_store(
		 u->repository, env_checkpoint(u->env, 0))) != ERR_OK)
		return e;
	n.snapshot.batch = u->head.number;
	n.snapshot.revision = u->catalog.revision;
	blob_init(&n.snapshot.blob, u->catalog.epoch);
	u->has_garbage = true;
	if ((e = upload_while_held(u, &n.snapshot)) != ERR_OK)
		return e;
	b->awaits_batch = true;
	e = await_shipped(u, n.snapshot.sequence);
	b->awaits_batch = false;
	if (e != ERR_OK || (e = uploader_edit(u, add_snapshot, &n)) != ERR_OK)
		return e;
	mutex_lock(&b->mutex);
	b->shipped_bytes = 0;
	mutex_unlock(&b->mutex);
	log_info(BACKUP_TOPIC,
	    "snapshot: position=%" PRIu64 " bytes=%" PRIu64 " segments=%zu",
	    n.snapshot.position, n.snapshot.blob.bytes, u->segments.n);
	return ERR_OK;
}

static bool
is_snapshot_due(const struct uploader *u)
{
	const struct snapshot *s =
	    catalog_newest(&u->catalog, u->state.timeline);
	uint64_t bytes;

	if (s == NULL || s->sequence < u->head.chain)
		return true;
	mutex_lock(&u->backup->mutex);
	bytes = u->backup->shipped_bytes;
	mutex_unlock(&u->backup->mutex);
	return s->sequence < u->head.last.sequence &&
	       (clock_has_elapsed(s->time, DAY_TICKS) ||
		   bytes >= MAX(MIN_REPLAY_BYTES,
				REPLAY_PER_TABLES * s->blob.bytes));
}

/* Segments go first: the log is held while a snapshot waits for them. */
enum err
uploader_snapshot(struct uploader *u)
{
	if (!u->ships || !is_snapshot_due(u) ||
	    uploader_find_missing(u) < u->segments.n)
		return ERR_OK;
	return uploader_take_snapshot(u, uploader_expire);
}
