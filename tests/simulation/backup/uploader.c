/*
 * The model of cluster-agent/continuous_backup/{uploader,segments,snapshots,
 * purging}.c, whose functions have the same names.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/backoff.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/sweep.h"
#include "tests/simulation/backup/invariants.h"
#include "tests/simulation/backup/report.h"

#define ROUND_MS       1000
#define SYNC_MS        (5 * 60 * 1000)
#define SHIP_WAIT_MS   30000
#define FIRST_RETRY_MS 1000
#define MAX_RETRY_MS   51200

struct uploader {
	struct node *node;
	struct agent *agent;
	struct repository repository;
	struct connection connection;

	struct backup_state state;
	struct batch head;
	bool ships, has_garbage;
	struct contents contents; /* only its segments count */
	struct segment segments[MAX_SEGMENTS];
	char names[MAX_SEGMENTS][SEGMENT_NAME_SIZE];
	struct catalog catalog;
	int64_t sync_ms;

	/* What an edit is to add. */
	struct blob blob;
	size_t segment;
	struct snapshot snapshot;
	catalog_edit_f *then;
};

/* Whether the segment is offloaded, or is to be. */
static bool
is_remote(const struct uploader *u, size_t i)
{
	return u->node->disk.is_offloaded[i] ||
	       i < node_count_excess(u->node, u->contents.n);
}

static bool
has_remote(const struct uploader *u)
{
	for (size_t i = 0; i < u->contents.n; i++)
		if (is_remote(u, i))
			return true;
	return false;
}

static bool
holds_segments(const struct uploader *u)
{
	return u->ships || u->node->offloads || has_remote(u);
}

static void
set_segments(struct uploader *u, const struct contents *now)
{
	u->contents = *now;
	for (size_t i = 0; i < now->n; i++) {
		u->segments[i] = segment_model_describe(&now->segments[i]);
		segment_file_name(u->names[i], &u->segments[i]);
	}
	if (holds_segments(u))
		u->sync_ms = 0;
}

static size_t
find_missing(const struct uploader *u)
{
	size_t i;

	for (i = 0; i < u->contents.n; i++)
		if ((u->ships || is_remote(u, i)) &&
		    catalog_segment(&u->catalog, u->names[i]) == NULL)
			break;
	return i;
}

/* A catalog_edit_f. */
static enum err
uploader_hold(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	const struct claimant node = node_claimant(u->node, &u->state);
	struct holder *h;
	enum err e;

	if (catalog_timeline(c, u->state.timeline) == NULL)
		return ERR_NO_EVENT;
	if (!holds_segments(u)) {
		if (u->node->store->master != u->node) {
			node_note_held(u->node, 0);
			holds_withdraw(c, &node);
		}
		return ERR_OK;
	}
	if ((e = holds_claim(&u->repository, c, &node, &h)) != ERR_OK)
		return e;
	h->offloads = has_remote(u);
	holds_set(c, h, u->segments, u->contents.n);
	return ERR_OK;
}

static enum err
uploader_edit(struct uploader *u, catalog_edit_f *edit)
{
	const struct claimant node = node_claimant(u->node, &u->state);
	const enum err e = catalog_update(&u->repository, &u->catalog, edit, u);
	const struct holder *h = holds_find(&u->catalog, &node);

	if (h != NULL && h->run == node.ids->runs[0]) {
		node_note_held(u->node, u->state.timeline);
		invariants_see_hold(u->node, &u->contents, u->state.timeline);
	}
	if (e == ERR_NO_EVENT)
		u->agent->must_attach = true;
	return e;
}

/* In doubt it is. */
static bool
is_member(void *uploader, const char *url)
{
	const struct uploader *u = uploader;

	EACH_NODE(n, u->node->store)
		if (n->state != NODE_SERVING || strcmp(n->url, url) == 0)
			return true;
	return false;
}

static struct retention
uploader_retention(struct uploader *u)
{
	const struct standing *s = &u->agent->standing;

	return (struct retention){.repository = &u->repository,
	    .node = node_claimant(u->node, &u->state),
	    .is_settled = s->timeline == u->state.timeline && s->is_settled,
	    .now = clock_now_ticks(),
	    .window = WINDOW_TICKS,
	    .is_member = is_member,
	    .arg = u};
}

static size_t
count_entries(const struct catalog *c)
{
	return c->ntimelines + c->nsnapshots + c->nsegments + c->nerasures;
}

/* A catalog_edit_f. */
static enum err
uploader_expire(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	const struct retention r = uploader_retention(u);
	const size_t before = count_entries(c);
	const enum err e = u->ships ? retention_expire(&r, c) : ERR_OK;

	u->has_garbage |= count_entries(c) < before;
	return e;
}

/* A catalog_edit_f. */
static enum err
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
	const bool is_watching = !u->ships && holds_segments(u);

	if (!u->agent->must_sync && has_catalog(u) &&
	    clock_mono_ms() < u->sync_ms)
		return ERR_OK;
	u->agent->must_sync = false;
	u->sync_ms =
	    clock_mono_ms() + (is_watching ? WATCH_PERIOD_MS : SYNC_MS);
	return uploader_edit(u, uploader_sync);
}

/* A catalog_edit_f. */
static enum err
add_segment(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	const enum err e = catalog_admit(&u->repository, c, &u->blob);

	catalog_add_segment(c, u->names[u->segment], &u->blob);
	return e == ERR_OK ? uploader_hold(c, u) : e;
}

static enum err
uploader_upload(struct uploader *u)
{
	struct chunk chunk = {.kind = BLOB_SEGMENT};
	enum err e;

	if (find_missing(u) == u->contents.n)
		return ERR_OK;
	if ((e = uploader_edit(u, uploader_hold)) != ERR_OK ||
	    (u->segment = find_missing(u)) == u->contents.n)
		return e;
	if (u->node->disk.is_offloaded[u->segment])
		return node_recall(u->node, u->segment) ? ERR_BUSY
							: ERR_CORRUPT;
	chunk.events = u->contents.segments[u->segment].events;
	chunk.data = u->contents.segments[u->segment].data;
	blob_init(&u->blob, u->catalog.epoch);
	e = blob_add(
	    &u->repository, &u->blob, slice(&chunk, sizeof(chunk)), false);
	return e == ERR_OK ? uploader_edit(u, add_segment) : e;
}

static enum err
replace_file(struct uploader *u, size_t i, bool as_stub)
{
	struct disk *d = &u->node->disk;
	const enum err e = uploader_edit(u, uploader_hold);
	const struct stored_segment *s =
	    catalog_segment(&u->catalog, u->names[i]);

	if (s == NULL || chunk_of(&s->blob) == NULL ||
	    memcmp(&d->contents.segments[i], &u->contents.segments[i],
		sizeof(struct segment_model)) != 0)
		return e;
	d->is_offloaded[i] = as_stub;
	invariants_see_hold(u->node, &u->contents, u->state.timeline);
	if (!has_remote(u))
		u->sync_ms = 0;
	return ERR_OK;
}

static enum err
uploader_offload(struct uploader *u)
{
	const size_t excess = node_count_excess(u->node, u->contents.n);

	if (catalog_newest(&u->catalog, u->state.timeline) == NULL)
		return ERR_OK;
	for (size_t i = 0; i < u->contents.n; i++)
		if (u->node->disk.is_offloaded[i] != (i < excess) &&
		    catalog_segment(&u->catalog, u->names[i]) != NULL)
			return replace_file(u, i, i < excess);
	return ERR_OK;
}

static enum err
await_new_batch(struct uploader *u)
{
	const int64_t deadline = clock_mono_ms() + SHIP_WAIT_MS;
	const uint64_t before = u->agent->head.number;

	if (u->node->store->master != u->node)
		return ERR_NOT_MASTER;
	store_commit(u->node->store);
	do {
		clock_sleep_ms(ROUND_MS / 2);
		u->head = u->agent->head;
		if (before == 0 || u->head.timeline != u->state.timeline ||
		    clock_mono_ms() >= deadline)
			return ERR_BUSY;
	} while (u->head.number <= before);
	return ERR_OK;
}

static enum err
await_shipped(const struct uploader *u, uint64_t sequence)
{
	const int64_t deadline = clock_mono_ms() + SHIP_WAIT_MS;
	const struct batch *head = &u->agent->head;

	while (
	    head->timeline == u->state.timeline && clock_mono_ms() < deadline) {
		if (head->last.sequence >= sequence)
			return ERR_OK;
		clock_sleep_ms(ROUND_MS / 2);
	}
	return ERR_BUSY;
}

/* A catalog_edit_f. */
static enum err
add_snapshot(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	const struct snapshot *newest = catalog_newest(c, u->state.timeline);
	enum err e;

	if (newest != NULL && newest->sequence >= u->snapshot.sequence)
		return ERR_OK;
	if ((e = catalog_admit(&u->repository, c, &u->snapshot.blob)) !=
		ERR_OK ||
	    (e = uploader_hold(c, u)) != ERR_OK)
		return e;
	if (find_missing(u) < u->contents.n)
		return ERR_BUSY;
	*CATALOG_ADD(c, snapshots) = u->snapshot;
	return u->then(c, u);
}

static enum err
take_snapshot(struct uploader *u, catalog_edit_f *then)
{
	struct chunk chunk = {.kind = BLOB_SNAPSHOT};
	const struct commit *last;
	enum err e;

	if ((e = await_new_batch(u)) != ERR_OK ||
	    (e = uploader_edit(u, uploader_hold)) != ERR_OK)
		return e;
	chunk.snapshot = u->node->disk.contents;
	last = chunk.snapshot.last;
	chunk.data = contents_tail(&chunk.snapshot) & ~last->erased;
	u->snapshot = (struct snapshot){.timeline = u->state.timeline,
	    .revision = u->catalog.revision,
	    .batch = u->head.number,
	    .sequence = last->mark.sequence,
	    .position = last->mark.position,
	    .time = last->mark.time};
	u->then = then;
	u->has_garbage = true;
	blob_init(&u->snapshot.blob, u->catalog.epoch);
	if ((e = blob_add(&u->repository, &u->snapshot.blob,
		 slice(&chunk, sizeof(chunk)), false)) == ERR_OK)
		set_segments(u, &chunk.snapshot);
	while (e == ERR_OK && find_missing(u) < u->contents.n)
		e = uploader_upload(u);
	if (e == ERR_OK)
		e = await_shipped(u, u->snapshot.sequence);
	return e == ERR_OK ? uploader_edit(u, add_snapshot) : e;
}

static bool
is_snapshot_due(const struct uploader *u)
{
	const struct snapshot *s =
	    catalog_newest(&u->catalog, u->state.timeline);

	return s == NULL || s->sequence < u->head.chain ||
	       (s->sequence < u->head.last.sequence &&
		   clock_has_elapsed(s->time, DAY_TICKS));
}

static enum err
uploader_snapshot(struct uploader *u)
{
	return u->ships && is_snapshot_due(u) &&
		       find_missing(u) == u->contents.n
		   ? take_snapshot(u, uploader_expire)
		   : ERR_OK;
}

/* It includes the rewrites, which another job does. */
static enum err
uploader_purge_node(struct uploader *u)
{
	struct disk *d = &u->node->disk;
	const struct retention r = uploader_retention(u);
	const int64_t request = u->state.purge_requested;
	enum err e;

	if (request <= d->purged)
		return ERR_OK;
	if (!node_rewrite(u->node))
		return ERR_CORRUPT;
	set_segments(u, &d->contents);
	if ((e = uploader_edit(u, uploader_hold)) == ERR_OK && !u->ships)
		e = retention_permit_replica(&r, &u->catalog);
	if (e == ERR_CONFLICT && u->node->store->master != NULL)
		snprintf(u->node->store->master->agent.obstacle,
		    BUCKET_WHY_SIZE, "%s", u->repository.bucket.why);
	if (e == ERR_OK)
		d->purged = request;
	return e;
}

static bool
have_nodes_purged(const struct uploader *u)
{
	EACH_NODE(n, u->node->store)
		if (n->state != NODE_SERVING ||
		    n->disk.purged < u->state.purge_requested)
			return false;
	return true;
}

/* A catalog_edit_f. */
static enum err
drop_history(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	const struct retention r = uploader_retention(u);
	enum err e;

	if ((e = uploader_expire(c, u)) != ERR_OK ||
	    (e = retention_permit_purge(&r, c)) != ERR_OK)
		return e;
	expiry_purge(c, u->state.timeline);
	catalog_timeline(c, u->state.timeline)->purged =
	    u->state.purge_requested;
	return ERR_OK;
}

static bool
is_history_dropped(const struct uploader *u)
{
	const struct timeline *t =
	    catalog_timeline(&u->catalog, u->state.timeline);

	return t != NULL && t->purged >= u->state.purge_requested;
}

static enum err
uploader_purge_backup(struct uploader *u)
{
	const struct retention r = uploader_retention(u);
	const struct commit *requested = u->contents.last;
	enum err e;

	if (!u->ships || u->state.purge_requested <= u->state.purged ||
	    !have_nodes_purged(u) || find_missing(u) < u->contents.n)
		return ERR_OK;
	if ((e = uploader_edit(u, uploader_sync)) == ERR_OK &&
	    !is_history_dropped(u) &&
	    (e = retention_permit_purge(&r, &u->catalog)) == ERR_OK)
		e = take_snapshot(u, drop_history);
	snprintf(u->agent->obstacle, BUCKET_WHY_SIZE, "%s",
	    e == ERR_CONFLICT ? u->repository.bucket.why : "");
	if (e != ERR_OK || !is_history_dropped(u) ||
	    (e = sweep_repository(
		 &u->repository, &u->catalog, BUCKET_VERSIONS)) != ERR_OK)
		return e;
	u->has_garbage = false;
	if (u->node->store->master != u->node)
		return ERR_NOT_MASTER;
	store_commit(u->node->store)->state.purged = u->state.purge_requested;
	if (requested->state.purge_requested == u->state.purge_requested)
		invariants_see_purge(requested);
	return ERR_OK;
}

static enum err
uploader_sweep(struct uploader *u)
{
	const struct retention r = uploader_retention(u);
	size_t missing;
	enum err e;

	if (!u->ships || !u->has_garbage ||
	    !retention_may_sweep(&r, &u->catalog) ||
	    ((missing = find_missing(u)) < u->contents.n &&
		u->node->disk.is_offloaded[missing]))
		return ERR_OK;
	e = sweep_repository(&u->repository, &u->catalog, BUCKET_CURRENT);
	u->has_garbage = e != ERR_OK;
	return e;
}

static void
publish_status(const struct uploader *u)
{
	const struct snapshot *s =
	    catalog_newest(&u->catalog, u->state.timeline);

	if (!has_catalog(u))
		return;
	u->agent->snapshot_revision = u->catalog.revision;
	u->agent->snapshot_timeline = u->state.timeline;
	u->agent->snapshot_sequence = s != NULL ? s->sequence : 0;
}

/* False: this round has no tasks. */
static bool
begin_round(struct uploader *u)
{
	const struct contents *now = &u->node->disk.contents;
	const struct node *master = u->node->store->master;
	const bool shipped = u->ships;

	if (master == NULL)
		return false;
	u->contents.last = now->last;
	u->state = now->last->state;
	if (memcmp(now, &u->contents, sizeof(*now)) != 0)
		set_segments(u, now);
	u->head = u->agent->head;
	u->ships = u->head.number > 0 && u->head.timeline == u->state.timeline;
	if (u->ships != shipped)
		u->sync_ms = 0;
	return (master != u->node || u->ships) && u->state.timeline != 0;
}

void
uploader_run(void *node)
{
	struct uploader u = {.node = node};
	struct task {
		enum err (*run)(struct uploader *);
		unsigned int failures;
		int64_t retry_ms;
	} tasks[] = {{.run = sync_catalog}, {.run = uploader_upload},
	    {.run = uploader_snapshot}, {.run = uploader_offload},
	    {.run = uploader_purge_node}, {.run = uploader_purge_backup},
	    {.run = uploader_sweep}, {0}};

	u.agent = &u.node->agent;
	memory_bucket_open(&u.repository, &u.connection);
	for (;; clock_sleep_ms(ROUND_MS)) {
		const int64_t now_ms = clock_mono_ms();

		if (!begin_round(&u))
			continue;
		for (struct task *t = tasks; t->run != NULL; t++) {
			if (now_ms < t->retry_ms ||
			    (t != tasks && !has_catalog(&u)))
				continue;
			t->failures =
			    t->run(&u) == ERR_OK ? 0 : t->failures + 1;
			if (t->failures > 0)
				t->retry_ms = clock_mono_ms() +
					      backoff_ms(t->failures,
						  FIRST_RETRY_MS, MAX_RETRY_MS);
			publish_status(&u);
		}
	}
}
