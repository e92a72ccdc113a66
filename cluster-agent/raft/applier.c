#include "config.h"

#include <inttypes.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/cluster_row.h"
#include "cluster-agent/raft/applier.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/members.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/consumers.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/write_set.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/wakeup.h"

#define BATCH_BYTES ((size_t)512 << 10) /* then a transaction ends */
#define RETRY_MS    100
#define WOKEN_MAX   256 /* streams at a time */

/* A replica under load pauses, so that more entries share a transaction. */
#define LOADED_ENTRIES  2
#define LOADED_BYTES    ((size_t)8 << 10)
#define LOADED_PAUSE_MS 5

/* One transaction. */
struct applier {
	enum err (*read)(void *, uint64_t, struct log_entry *, struct buf *);
	void *source;
	uint64_t last;         /* the entry up to which it may go */
	struct wakeup *wakeup; /* NULL: nobody reads the store */

	struct log_point applied;
	uint64_t end;    /* the position behind the last event */
	bool has_more;   /* it ended before last */
	struct buf rows; /* whole write sets, and then the parts of one */
	size_t whole;    /* bytes of the former */
	struct buf data; /* of one entry */
};

static enum err
apply_members(struct txn *tx, struct slice data, struct log_point at)
{
	struct cluster_row row = {0}, next;
	struct member_list list;
	Pb__Cluster cluster;
	enum err e = raft_members_read(&list, data) ? ERR_OK : ERR_CORRUPT;

	if (e == ERR_OK && (e = cluster_row_read(tx, &row)) == ERR_OK) {
		cluster = *row.cluster;
		cluster.members = list.pointers;
		cluster.n_members = list.n;
		cluster.members_index = at.index;
		if (list.nvoters >= cluster.voters_needed)
			cluster.voters_needed = 0;
		next = (struct cluster_row){.cluster = &cluster, .applied = at};
		e = cluster_row_write(tx, &next);
	}
	cluster_row_fini(&row);
	raft_members_fini(&list);
	return e;
}

/* Parts that no last one follows are of a leader that was replaced. */
static enum err
apply_entry(struct applier *a, struct txn *tx, uint64_t index)
{
	struct log_entry entry;
	enum err e = a->read(a->source, index, &entry, &a->data);
	const bool is_part = e == ERR_OK && entry.type == RAFT_COMMAND;
	const int flags = is_part ? entry.data.p[0] : 0;

	if (e != ERR_OK)
		return e;
	if (!is_part || (flags & CONSENSUS_FIRST_PART))
		a->rows.n = a->whole;
	if (is_part)
		buf_add_slice(&a->rows, slice_from(entry.data, 1));
	if (is_part && !(flags & CONSENSUS_LAST_PART))
		return buf_error(&a->rows);
	if (entry.term != a->applied.term &&
	    (e = tbl_cluster_end_term(tx, a->applied)) != ERR_OK)
		return e;
	a->whole = a->rows.n;
	a->applied = (struct log_point){index, entry.term, entry.digest};
	return entry.type == RAFT_CHANGE
		   ? apply_members(tx, entry.data, a->applied)
		   : buf_error(&a->rows);
}

/* Take the name of the next stream that the rows write to, or wake. */
static bool
next_stream(struct slice *rows, struct slice *name)
{
	struct written_row row;

	while (write_set_next(rows, &row)) {
		if (tbl_consumers_woken(&row, name))
			return true;
		if (row.table == TABLE_STREAMS && row.key.n > 0 &&
		    row.key.p[0] != '\0') {
			*name = row.key;
			return true;
		}
	}
	return false;
}

static enum err
apply_batch(struct txn *tx, void *arg)
{
	struct applier *a = arg;
	struct counters counters;
	struct slice rows, name;
	uint64_t index, before;
	enum err e = tbl_cluster_get_applied(tx, &a->applied);

	buf_reset(&a->rows);
	a->whole = 0;
	index = before = a->applied.index;
	while (e == ERR_OK && index < a->last && a->whole < BATCH_BYTES)
		e = apply_entry(a, tx, ++index);
	a->has_more = index < a->last;
	rows = slice(a->rows.p, a->whole);
	if (e != ERR_OK || (e = write_set_apply(tx, rows)) != ERR_OK ||
	    (e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (e = journal_add(tx, rows)) != ERR_OK)
		return e;
	a->end = counters.position;
	while (a->wakeup != NULL && next_stream(&rows, &name))
		wakeup_announce(a->wakeup, name, a->end);
	return a->applied.index == before
		   ? ERR_OK
		   : tbl_cluster_put_applied(tx, &a->applied);
}

static void
wake_streams(const struct applier *a)
{
	struct slice rows = slice(a->rows.p, a->whole), names[WOKEN_MAX];
	size_t n;

	do {
		for (n = 0; n < WOKEN_MAX && next_stream(&rows, &names[n]); n++)
			continue;
		if (n > 0)
			wakeup_bump(a->wakeup, names, n);
	} while (n == WOKEN_MAX);
}

static enum err
apply_in_store(struct applier *a, struct cluster_node *node)
{
	struct env *env;
	enum err e;

	if ((e = store_enter(node->store, 0, &env)) != ERR_OK)
		return e;
	/* Within the library a write to a full disk fails halfway. */
	e = disk_space_make_room_to_replicate(env)
		? txn_run_once(env, TXN_WRITE_LOCAL, apply_batch, a)
		: ERR_DISK_FULL;
	store_exit(node->store, e);
	if (e != ERR_OK)
		return e;
	role_raise_acked(store_role(node->store), a->end);
	wake_streams(a);
	consensus_set_applied(node->consensus, a->applied.index);
	if (a->rows.size > 4 * BATCH_BYTES)
		buf_fini(&a->rows);
	return ERR_OK;
}

void *
applier_run(void *arg)
{
	struct cluster_node *node = arg;
	struct applier a = {.read = consensus_read,
	    .source = node->consensus,
	    .wakeup = store_wakeup(node->store)};
	uint64_t seen = 0;
	enum err e = ERR_OK;

	while (e == ERR_OK &&
	       (a.last = consensus_await_commit(node->consensus, seen)) != 0) {
		e = apply_in_store(&a, node);
		if (e == ERR_OK && !a.has_more) {
			if (!consensus_leads(node->consensus) &&
			    (a.last - seen >= LOADED_ENTRIES ||
				a.whole >= LOADED_BYTES))
				clock_sleep_ms(LOADED_PAUSE_MS);
			seen = a.last;
		}
		if (e == ERR_DISK_FULL || e == ERR_BUSY) {
			clock_sleep_ms(RETRY_MS);
			e = ERR_OK;
		}
	}
	if (e != ERR_OK && e != ERR_UNAVAILABLE && e != ERR_RECOVERY)
		log_error("raft", "applying the entries up to %" PRIu64 ": %s",
		    a.last, err_text(e));
	if (e != ERR_OK && e != ERR_UNAVAILABLE)
		atomic_store(&node->has_failed, true);
	buf_fini(&a.rows);
	buf_fini(&a.data);
	return NULL;
}

static enum err
read_from_log(void *log, uint64_t index, struct log_entry *entry, struct buf *b)
{
	return raft_log_read(log, index, entry, b);
}

enum err
applier_replay(struct env *env, struct raft_log *log, uint64_t last)
{
	struct applier a = {.read = read_from_log, .source = log, .last = last};
	enum err e;

	do
		e = txn_run_once(env, TXN_WRITE_LOCAL, apply_batch, &a);
	while (e == ERR_OK && a.has_more);
	buf_fini(&a.rows);
	buf_fini(&a.data);
	return e == ERR_OK ? env_flush(env) : e;
}
