/*
 * The tasks of uploader.h for a purge.
 *
 * No object is edited.  Once every node has purged, the master takes a snapshot
 * and deletes all that is older, so the backup is exactly as clean as the
 * store. Earlier moments are then restored by store/maintenance/rewind.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/uploader.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/sweep.h"

#define REPLICA_POLL_MS 250
#define WAIT_POLL_MS    1000

/* *is_done is false while the journal has commits that are not shipped. */
static enum err
drop_journal(struct uploader *u, bool *is_done)
{
	struct batch head = u->head;
	enum err e = ERR_OK;
	uint64_t unused;

	/* No later commit may come to tell a replica how far the master is. */
	if (!u->ships && u->purge_sequence > 0) {
		clock_sleep_ms(REPLICA_POLL_MS);
		e = batch_get_newest(u->repository, u->state.timeline, &head);
		/* If the backup is gone, reading its catalog tells why. */
		if (e == ERR_OK && head.number == 0)
			u->sync_ms = 0;
	}
	if (!(*is_done =
		    e == ERR_OK && head.last.sequence >= u->purge_sequence))
		return e;
	return repository_blame_file(u->repository, u->conf->data,
	    journal_trim(u->conf->data, u->purge_sequence, &unused));
}

/* Two rounds, so that the segments are listed after they are rewritten. */
enum err
uploader_purge_node(struct uploader *u)
{
	const struct retention r = uploader_retention(u);
	const int64_t request = u->backup->purge_wanted;
	struct commit_mark mark;
	bool is_done;
	enum err e;

	if (request == u->backup->purged)
		return ERR_OK;
	if (request != u->purging) {
		if ((e = txn_run_once(u->env, TXN_WRITE_LOCAL, journal_rotate,
			 &mark)) != ERR_OK)
			return repository_blame_store(u->repository, e);
		u->purging = request;
		u->purge_sequence = mark.sequence;
		return ERR_OK;
	}
	if ((e = drop_journal(u, &is_done)) != ERR_OK || !is_done ||
	    (u->state.timeline != 0 &&
		(e = uploader_edit(u, uploader_hold, u)) != ERR_OK))
		return e;
	if (!u->ships &&
	    (e = retention_permit_replica(&r, &u->catalog)) != ERR_OK)
		return e;
	fetcher_clear(u->backup->fetcher);
	u->backup->purged = request;
	return ERR_OK;
}

static bool
have_nodes_purged(const struct uploader *u)
{
	struct cluster *cluster = u->backup->node.cluster;
	struct cluster_purge *nodes;
	bool have = u->backup->purged >= u->state.purge_requested;
	size_t n;

	if (!have || cluster == NULL)
		return have;
	nodes = xcalloc(CLUSTER_MAX_MEMBERS, sizeof(*nodes));
	n = cluster_list_purges(cluster, nodes);
	for (have = n > 0; n-- > 0;)
		have = have && nodes[n].is_heard &&
		       nodes[n].purged >= u->state.purge_requested;
	free(nodes);
	return have;
}

/* A wait that soon ends by itself is no failure. */
static enum err
note_wait(struct uploader *u, enum err e)
{
	struct continuous_backup *b = u->backup;
	const char *what = e == ERR_BEHIND ? u->repository->bucket.why : "";

	if (e == ERR_BEHIND && strcmp(b->purge_wait, what) != 0)
		log_info("purge", "waiting in the backup: %s", what);
	mutex_lock(&b->mutex);
	snprintf(b->purge_wait, sizeof(b->purge_wait), "%s", what);
	mutex_unlock(&b->mutex);
	u->purge_ms = e == ERR_BEHIND ? clock_mono_ms() + WAIT_POLL_MS : 0;
	return e == ERR_BEHIND ? ERR_OK : e;
}

/* A catalog_edit_f. */
static enum err
drop_history(struct catalog *c, void *uploader)
{
	struct uploader *u = uploader;
	const struct retention r = uploader_retention(u);
	enum err e;

	if ((e = uploader_expire(c, uploader)) != ERR_OK ||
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

/* A txn_body_f. */
static enum err
put_purged(struct txn *tx, void *request)
{
	struct backup_state state;
	const enum err e = tbl_backup_get(tx, &state);

	state.purged = *(int64_t *)request;
	return e == ERR_OK ? tbl_backup_put(tx, &state) : e;
}

enum err
uploader_purge_backup(struct uploader *u)
{
	const struct retention r = uploader_retention(u);
	int64_t request = u->state.purge_requested;
	enum err e;

	if (!u->ships || request <= u->state.purged ||
	    clock_mono_ms() < u->purge_ms || !have_nodes_purged(u) ||
	    uploader_find_missing(u) < u->segments.n)
		return ERR_OK;
	if ((e = uploader_edit(u, uploader_sync, u)) == ERR_OK &&
	    !is_history_dropped(u) &&
	    (e = retention_permit_purge(&r, &u->catalog)) == ERR_OK &&
	    (e = uploader_permit_purge(u)) == ERR_OK)
		e = uploader_take_snapshot(u, drop_history);
	if ((e = note_wait(u, e)) != ERR_OK || !is_history_dropped(u) ||
	    (e = sweep_repository(
		 u->repository, &u->catalog, BUCKET_VERSIONS)) != ERR_OK)
		return e;
	u->has_garbage = false;
	if ((e = txn_run_once(u->env, TXN_WRITE, put_purged, &request)) ==
	    ERR_OK)
		log_info("purge", "complete in the backup");
	return repository_blame_store(u->repository, e);
}
