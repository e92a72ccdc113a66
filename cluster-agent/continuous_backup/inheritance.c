/*
 * The task of uploader.h for a restored store that has taken over.
 *
 * The former main line may have gone on erasing after the restore.  Every later
 * restore applies those lists, so the store does too, once for its timeline.
 */
#include "config.h"

#include <inttypes.h>

#include "cluster-agent/continuous_backup/uploader.h"
#include "lib/logging/log.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/erasure/erase.h"

struct inheritance {
	struct uploader *uploader;
	struct catalog catalog;
	uint64_t next; /* the first list that is not applied yet */
	uint64_t events;
	bool has_store_failed;
};

static void
name_list(void *arg, uint64_t index, char key[REPOSITORY_KEY_SIZE])
{
	const struct inheritance *h = arg;

	blob_key(key, h->catalog.erasures[index].blob.id, 0);
}

static enum err
apply_list(void *arg, uint64_t index, struct slice records)
{
	struct inheritance *h = arg;
	const enum err e =
	    erase_listed(h->uploader->backup->node.store, records, &h->events);

	h->next = index + 1;
	h->has_store_failed = e != ERR_OK;
	return repository_blame_store(h->uploader->repository, e);
}

/* The scrub reports a list that is lost, and the others still apply. */
static enum err
apply_lists(struct inheritance *h)
{
	struct repository *r = h->uploader->repository;
	struct download d = {0, h->catalog.nerasures, BLOB_MAX_CHUNK_BYTES,
	    name_list, apply_list, h};
	enum err e;

	while ((e = repository_download(r, &d)) == ERR_CORRUPT &&
	       !h->has_store_failed) {
		log_warn(BACKUP_TOPIC,
		    "the store may have events that the former main line had "
		    "erased: %s",
		    r->bucket.why);
		d.first = ++h->next;
	}
	return e;
}

/* A txn_body_f. */
static enum err
put_heir(struct txn *tx, void *timeline)
{
	struct backup_state state;
	const enum err e = tbl_backup_get(tx, &state);

	state.heir_timeline = *(uint64_t *)timeline;
	return e == ERR_OK ? tbl_backup_put(tx, &state) : e;
}

static enum err
inherit(struct inheritance *h)
{
	struct uploader *u = h->uploader;
	uint64_t id = u->state.timeline;
	const struct timeline *own = catalog_timeline(&h->catalog, id);
	enum err e;

	if (own == NULL || own->state != TIMELINE_MAIN)
		return ERR_OK;
	main_line_select_inherited(&h->catalog, own);
	if ((e = apply_lists(h)) != ERR_OK)
		return e;
	if (h->events > 0)
		log_warn(BACKUP_TOPIC,
		    "erased what the former main line had erased since the "
		    "restore: events=%" PRIu64,
		    h->events);
	return repository_blame_store(
	    u->repository, txn_run_once(u->env, TXN_WRITE, put_heir, &id));
}

enum err
uploader_inherit_erasures(struct uploader *u)
{
	const struct standing standing = backup_task_standing(u->backup);
	struct inheritance h = {.uploader = u};
	enum err e;

	if (!u->ships || standing.timeline != u->state.timeline ||
	    standing.state != TIMELINE_MAIN ||
	    u->state.heir_timeline == u->state.timeline ||
	    catalog_timeline(&u->catalog, u->state.timeline)->predecessor == 0)
		return ERR_OK;
	if ((e = catalog_load(u->repository, &h.catalog)) == ERR_OK &&
	    (e = main_line_examine(u->repository, &h.catalog)) == ERR_OK)
		e = inherit(&h);
	catalog_fini(&h.catalog);
	return e;
}
