#include "config.h"

#include "lib/clock.h"
#include "store/bdb/txn.h"
#include "store/groups/change.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/wakeup.h"
#include "store/process/writer/batch.h"
#include "store/write/rows.h"

/* A change_stream_f. */
static void
announce_stream(void *arg, struct slice stream)
{
	const struct batch *b = arg;

	wakeup_announce(store_wakeup(b->store), stream, b->end);
}

static void
announce(struct batch *b)
{
	size_t i;

	for (i = 0; i < b->n; i++)
		if (change_outcome(b->changes[i]) == ERR_OK)
			change_each_stream(b->changes[i], announce_stream, b);
}

/*
 * Whether it only delivers messages, and so need not wait for the disk: if the
 * machine loses it, they are delivered again, and their acks count all the
 * same.  That holds for streams alone, see store/groups/delivery/acknowledge.c.
 */
static bool
may_be_lost(const struct batch *b)
{
	struct role *role = store_role(b->store);
	const struct task *t;
	size_t i;

	/* An event that it delivers may still be on its way to the disk. */
	if (role_has_peers(role) || role_acked(role) < b->end)
		return false;
	for (i = 0; i < b->n; i++) {
		t = b->changes[i]->tasks;
		if (t == NULL || !t->may_be_lost)
			return false;
	}
	return b->n > 0;
}

enum err
batch_apply(struct txn *tx, void *arg)
{
	struct batch *b = arg;
	struct rows rows = {.indexing = b->indexing};
	struct append_batch shared = {.rows = &rows};
	size_t i;
	enum err e;

	if ((e = rows_begin(&rows, tx)) != ERR_OK)
		return e;
	/* Another process may have written while this one waited. */
	shared.now = clock_now_ticks();
	b->begin = rows.next.position;
	for (i = 0; i < b->n; i++)
		if ((e = change_apply(b->changes[i], &shared)) != ERR_OK)
			return e;
	store_stop_if_lost(b->store);
	b->end = rows.next.position;
	b->skipped = rows.skipped;
	tx->kind =
	    b->end == b->begin && may_be_lost(b) ? TXN_WRITE_HELD : TXN_WRITE;
	if (b->end == b->begin)
		return ERR_OK;
	announce(b);
	return rows_end(&rows);
}
