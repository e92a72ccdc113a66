#include "config.h"

#include <sys/param.h>

#include "lib/clock.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/retired.h"
#include "store/events/event_record.h"
#include "store/maintenance/erasure/index_sweep.h"

#define INDEXES_AT_ONCE 100  /* retired in one transaction */
#define READS_AT_ONCE   1000 /* of blocks and events, in one transaction */

/* While others append, a write is followed by a pause so many times as long. */
#define PAUSE_FACTOR 4
#define MAX_PAUSE    200 /* ms */

/* How far the sweep has come.  A transaction works on a copy. */
struct progress {
	struct index_key key; /* of the index that is being inspected */
	uint64_t blocks_left; /* of that index, from the newest down */
	bool is_done;
	size_t found, retired; /* in sweep->unused */
	size_t reads;          /* in this transaction */
};

struct sweep {
	struct txn *tx;
	struct progress committed, now;
	struct index_key unused[INDEXES_AT_ONCE];
	uint64_t last_block; /* of the index that is being retired */
	uint64_t position;   /* the next one, at the last write */
	int64_t locked_at;   /* ms */
};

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
	struct index_block b;
	enum err e;

	if (p->blocks_left > 0) {
		e = tbl_indexes_get(s->tx, &p->key, p->blocks_left - 1, &b);
	} else if ((e = tbl_indexes_next_named(s->tx, &p->key)) == ERR_OK) {
		e = tbl_indexes_last(s->tx, &p->key, &b);
	} else {
		p->is_done = true; /* or the table has not been made yet */
		return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
	}
	if (e == ERR_OK)
		e = check_unused(s, &b);
	p->blocks_left = e == ERR_OK ? b.number : 0;
	if (e == ERR_OK && b.number == 0)
		s->unused[p->found++] = p->key;
	return e == ERR_TAKEN || e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
find_unused(struct txn *tx, void *arg)
{
	struct sweep *s = arg;
	const struct progress *p = &s->now;
	enum err e = ERR_OK;

	begin_attempt(s, tx);
	while (e == ERR_OK && !p->is_done && p->found < INDEXES_AT_ONCE &&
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
	struct index_block gaps = {.number = 0};
	struct sweep *s = arg;
	enum err e;

	if (index_key_order(k, &s->unused[s->now.retired]) != 0 ||
	    b->number == s->last_block)
		return ERR_NO_EVENT;
	if (s->now.reads >= READS_AT_ONCE)
		return ERR_TOO_LARGE;
	if ((e = check_unused(s, b)) != ERR_OK)
		return e;
	if (b->number > 0)
		return tbl_indexes_delete(s->tx, k, b->number);
	index_block_pad(&gaps, INDEX_BLOCK);
	return tbl_indexes_put(s->tx, k, &gaps);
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
	struct counters counters;
	enum err e;

	begin_attempt(s, tx);
	if ((e = tbl_counters_get_for_update(tx, &counters)) != ERR_OK ||
	    (e = tbl_indexes_revise(tx)) != ERR_OK)
		return e;
	s->position = counters.position;
	s->locked_at = clock_mono_ms();
	for (; p->retired < p->found && p->reads < READS_AT_ONCE;
	     p->retired++) {
		e = retire_index(s, &s->unused[p->retired]);
		if (e != ERR_OK && e != ERR_TAKEN && e != ERR_NO_EVENT)
			return e == ERR_TOO_LARGE ? ERR_OK : e;
	}
	if (p->retired == p->found)
		p->retired = p->found = 0;
	return ERR_OK;
}

static enum err
write_and_pause(struct env *env, struct sweep *s)
{
	const uint64_t position = s->position;
	int64_t ms;
	enum err e;

	if (!disk_space_allows_upkeep(env, 0))
		return ERR_DISK_FULL;
	e = txn_run_once(env, TXN_WRITE_LATER, retire_unused, s);
	ms = PAUSE_FACTOR * (clock_mono_ms() - s->locked_at + 1);
	if (e == ERR_OK && s->position != position)
		clock_sleep_ms(MIN(ms, MAX_PAUSE));
	return e;
}

enum err
index_sweep_run(struct env *env, bool (*proceed)(void *), void *arg)
{
	struct sweep s = {.tx = NULL};
	const struct progress *p = &s.committed;
	enum err e = ERR_OK;

	while (e == ERR_OK && (!p->is_done || p->found > 0)) {
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		if (p->is_done || p->found == INDEXES_AT_ONCE)
			e = write_and_pause(env, &s);
		else
			e = txn_run_once(env, TXN_READ, find_unused, &s);
		s.committed = s.now;
	}
	return e;
}
