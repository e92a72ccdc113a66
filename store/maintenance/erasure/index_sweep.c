#include "config.h"

#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/sweep_queue.h"
#include "store/events/event_record.h"
#include "store/maintenance/erasure/index_sweep.h"
#include "store/maintenance/pace.h"

#define INDEXES_AT_ONCE 100  /* retired in one transaction */
#define READS_AT_ONCE   1000 /* of blocks and events, in one transaction */

/* How far the sweep has come.  A transaction works on a copy. */
struct progress {
	size_t inspected;      /* of sweep->queued */
	uint64_t blocks_left;  /* of the next of them, from the newest down */
	size_t found, retired; /* in sweep->unused */
	size_t reads;          /* in this transaction */
};

struct sweep {
	struct txn *tx;
	struct pace pace;
	struct progress committed, now;
	struct queued_index after, queued[INDEXES_AT_ONCE];
	size_t nqueued;
	struct index_key unused[INDEXES_AT_ONCE];
	uint64_t last_block; /* of the index that is being retired */
};

/* A txn_body_f.  Under the write lock, no erasure is half done. */
static enum err
read_queue(struct txn *tx, void *arg)
{
	struct sweep *s = arg;
	struct queued_index q = s->after;
	struct counters counters;
	enum err e = tbl_counters_get(tx, &counters);

	s->nqueued = 0;
	while (e == ERR_OK && s->nqueued < INDEXES_AT_ONCE &&
	       (e = tbl_sweep_queue_next(tx, &q)) == ERR_OK)
		s->queued[s->nqueued++] = q;
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

static void
begin_attempt(struct sweep *s, struct txn *tx)
{
	s->tx = tx;
	s->now = s->committed;
	s->now.reads = 0;
}

/* ERR_TAKEN: one of its events exists, and has not been erased. */
static enum err
check_unused(struct sweep *s, const struct index_block *b)
{
	struct index_entry entries[INDEX_BLOCK];
	const struct index_entry *entry;
	unsigned int i = b->n, flags;
	enum err e;

	s->now.reads++;
	index_block_read(b, entries);
	while (i > 0) {
		entry = &entries[--i];
		if (index_entry_is_gap(entry))
			continue;
		s->now.reads++;
		e = tbl_events_flags(
		    s->tx, entry->stream_id, entry->number, &flags);
		if (e == ERR_OK && (flags & EVENT_ERASED) == 0)
			return ERR_TAKEN;
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

static enum err
inspect_block(struct sweep *s)
{
	struct progress *p = &s->now;
	const struct index_key *key = &s->queued[p->inspected].key;
	struct index_block b;
	enum err e = p->blocks_left > 0
			 ? tbl_indexes_get(s->tx, key, p->blocks_left - 1, &b)
			 : tbl_indexes_last(s->tx, key, &b);

	if (e == ERR_OK)
		e = check_unused(s, &b);
	p->blocks_left = e == ERR_OK ? b.number : 0;
	if (e == ERR_OK && b.number == 0)
		s->unused[p->found++] = *key;
	p->inspected += p->blocks_left == 0;
	return e == ERR_TAKEN || e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
find_unused(struct txn *tx, void *arg)
{
	struct sweep *s = arg;
	const struct progress *p = &s->now;
	enum err e = ERR_OK;

	begin_attempt(s, tx);
	while (e == ERR_OK && p->inspected < s->nqueued &&
	       p->reads < READS_AT_ONCE)
		e = inspect_block(s);
	return e;
}

/*
 * A tbl_indexes_each_f that dismantles an index from the front, so that it is
 * whole after each block.  ERR_TOO_LARGE: enough for one transaction.
 * ERR_NO_EVENT ends the walk.
 */
static enum err
drop_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct index_block gaps = {.number = b->number, .last = b->last};
	struct sweep *s = arg;
	enum err e;

	if (index_key_order(k, &s->unused[s->now.retired]) != 0 ||
	    b->number == s->last_block)
		return ERR_NO_EVENT;
	if (s->now.reads >= READS_AT_ONCE)
		return ERR_TOO_LARGE;
	if ((e = check_unused(s, b)) != ERR_OK)
		return e;
	/* A new event may end it here: see tbl_indexes_drop() on replicas. */
	if (b->number > 0 && s->now.reads < READS_AT_ONCE)
		return tbl_indexes_delete(s->tx, k, b->number);
	index_block_pad(&gaps, INDEX_BLOCK);
	e = tbl_indexes_put(s->tx, k, &gaps);
	return e == ERR_OK && b->number > 0 ? ERR_TOO_LARGE : e;
}

/*
 * Its events are checked again: it may have new ones, and what a read sees of
 * them need not have been committed.
 */
static enum err
retire_index(struct sweep *s, const struct index_key *key)
{
	const struct tbl_indexes_walk walk = {
	    .key = *key, .number = UINT64_MAX, .each = drop_block, .arg = s};
	struct index_key retired;
	struct index_block last;
	enum err e = tbl_indexes_last(s->tx, key, &last);

	if (e != ERR_OK || (e = check_unused(s, &last)) != ERR_OK)
		return e;
	s->last_block = last.number;
	if (last.number > 0 && (e = tbl_indexes_each(s->tx, &walk)) != ERR_OK)
		return e;
	tbl_indexes_key_retired(key, &retired);
	return tbl_indexes_rename(s->tx, key, &retired);
}

static enum err
retire_unused(struct txn *tx, void *arg)
{
	struct sweep *s = arg;
	struct progress *p = &s->now;
	size_t i;
	enum err e;

	begin_attempt(s, tx);
	if (p->found > 0 && (e = tbl_indexes_revise(tx)) != ERR_OK)
		return e;
	for (; p->retired < p->found && p->reads < READS_AT_ONCE;
	     p->retired++) {
		e = retire_index(s, &s->unused[p->retired]);
		if (e != ERR_OK && e != ERR_TAKEN && e != ERR_NO_EVENT)
			return e == ERR_TOO_LARGE ? ERR_OK : e;
	}
	for (i = 0; p->retired == p->found && i < s->nqueued; i++)
		if ((e = tbl_sweep_queue_remove(tx, &s->queued[i])) != ERR_OK)
			return e;
	return ERR_OK;
}

static enum err
sweep_queued(struct sweep *s, bool (*proceed)(void *), void *arg)
{
	const struct progress *p = &s->committed;
	bool writes;
	enum err e;

	s->committed = (struct progress){.inspected = 0};
	s->after = s->queued[s->nqueued - 1];
	do {
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		writes = p->inspected == s->nqueued;
		e = writes
			? pace_write(&s->pace, retire_unused, s)
			: txn_run_once(s->pace.env, TXN_READ, find_unused, s);
		s->committed = s->now;
	} while (e == ERR_OK && (!writes || p->retired < p->found));
	return e;
}

enum err
index_sweep_run(struct env *env, bool (*proceed)(void *), void *arg)
{
	struct sweep s = {.pace.env = env};
	enum err e;

	do {
		e = txn_run_once(env, TXN_WRITE_LOCAL, read_queue, &s);
		if (e == ERR_OK && s.nqueued > 0)
			e = sweep_queued(&s, proceed, arg);
	} while (e == ERR_OK && s.nqueued == INDEXES_AT_ONCE);
	return e;
}
