/*
 * The model of what a node does before it serves: an empty one restores or
 * copies a store, and another is compared with its backup.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/restoring.h"
#include "tests/simulation/backup/stores.h"

#define RETRY_MS 5000
#define BEHIND   "The backup has commits that this store lacks."

static enum err
restore_latest(struct node *n, struct repository *r)
{
	struct contents c = {0};
	const enum err e = restoring_run(r, (struct restore_target){0}, &c);

	if (e == ERR_NO_EVENT && memory_bucket_find(REPOSITORY_CATALOG) == NULL)
		c.last = commit_new(NULL, &n->host);
	else if (e != ERR_OK)
		return e;
	/* The other members get a copy. */
	EACH_NODE(other, n->store) {
		other->disk.contents = (struct contents){0};
		other->relies_on = 0;
	}
	node_adopt(n, &c);
	return ERR_OK;
}

static bool
has_last_shipped(struct node *n, const struct catalog *c)
{
	EACH_NODE(member, n->store) {
		struct claimant node =
		    node_claimant(member, &n->disk.contents.last->state);

		node.ids = &member->disk.ids;
		if (holds_find(c, &node) != NULL)
			return true;
	}
	return false;
}

/* ERR_WRONG_VERSION: another run has shipped commits that the store lacks. */
static enum err
compare_with_backup(struct node *n, struct repository *r)
{
	const struct commit *own = n->disk.contents.last, *shipped;
	struct catalog c = {0};
	struct batch head;
	bool is_own, is_behind = false;

	if (own->state.timeline == 0 || catalog_load(r, &c) != ERR_OK)
		return ERR_OK;
	is_own = has_last_shipped(n, &c);
	for (size_t i = 0; i < c.ndropped; i++)
		is_behind |= c.dropped[i].id == own->state.timeline &&
			     own->mark.position < c.dropped[i].final_position;
	catalog_fini(&c);
	if (is_behind)
		return bucket_fail(&r->bucket, ERR_WRONG_VERSION, BEHIND);
	if (batch_get_newest(r, own->state.timeline, &head) != ERR_OK ||
	    head.number == 0 ||
	    commit_includes(own, shipped = commit_find(&head.last)))
		return ERR_OK;
	if (is_own && commit_includes(shipped, own))
		return restore_latest(n, r);
	return bucket_fail(&r->bucket, ERR_WRONG_VERSION, BEHIND);
}

static void
follow(struct node *n, const struct node *leader)
{
	if (n->disk.contents.last != NULL) {
		n->disk.contents.last = leader->disk.contents.last;
		return;
	}
	node_adopt(n, &leader->disk.contents);
	memcpy(n->disk.is_offloaded, leader->disk.is_offloaded,
	    sizeof(n->disk.is_offloaded));
}

/* ERR_BUSY: it is another member's turn. */
static enum err
prepare(struct node *n, struct repository *r)
{
	struct node *best = store_most_advanced(n->store);

	EACH_NODE(other, n->store)
		if (other->state == NODE_SERVING) {
			follow(n, other);
			return ERR_OK;
		}
	if (n != (best != NULL ? best : n->store->nodes))
		return ERR_BUSY;
	return best == NULL ? restore_latest(n, r) : compare_with_backup(n, r);
}

void
starter_run(void *node)
{
	struct node *n = node;
	struct connection connection;
	struct repository r;
	enum err e;

	memory_bucket_open(&r, &connection);
	while ((e = prepare(n, &r)) != ERR_OK) {
		if (e != ERR_BUSY &&
		    strcmp(n->agent.obstacle, r.bucket.why) != 0) {
			report("waits: %s", r.bucket.why);
			snprintf(n->agent.obstacle, BUCKET_WHY_SIZE, "%s",
			    r.bucket.why);
		}
		if (e == ERR_WRONG_VERSION) {
			n->state = NODE_WAITING;
			return;
		}
		clock_sleep_ms(RETRY_MS);
	}
	report("serves");
	n->agent.obstacle[0] = '\0';
	n->state = NODE_SERVING;
	if (n->store->master == NULL)
		store_elect(n->store);
	thread_start(&n->shipper, &n->host, shipper_run, n);
	thread_start(&n->uploader, &n->host, uploader_run, n);
}
