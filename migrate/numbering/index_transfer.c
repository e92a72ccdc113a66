#include "config.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/buf.h"
#include "migrate/numbering/index_transfer.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/process/transaction.h"

#define STEPS_PER_TRANSACTION 2000

/* How far a phase has come.  All zero at its start. */
struct phase_cursor {
	struct index_key key;
	uint64_t block, position;
	bool is_done;
};

struct transfer {
	const struct index_transfer *wanted;
	enum err (*step)(struct transfer *); /* changes a few rows at most */
	struct phase_cursor committed, cursor;
	struct txn *tx;
	struct counters counters;
	struct page *page;
	struct buf text;
};

/* Filters and verify can no longer derive these indexes from the events. */
static enum err
record_in_move(struct transfer *t)
{
	const struct index_rule *to = &t->wanted->to;
	const uint64_t end = MIN(t->wanted->end, t->counters.position);
	struct move move;
	enum err e;

	t->cursor.is_done = true;
	if (t->counters.floor == 0)
		return ERR_TAKEN;
	if ((e = tbl_move_get(t->tx, &move)) != ERR_OK)
		return e;
	move.irregular_end = MAX(move.irregular_end, end);
	if (to->kind == INDEX_CATEGORY && to->id == 0)
		move.unindexed_end = t->counters.position;
	return tbl_move_put(t->tx, &move);
}

/* ERR_NO_EVENT: the index has none left. */
static enum err
delete_last_block(struct txn *tx, const struct index_key *key)
{
	struct index_block block;
	enum err e = tbl_indexes_last(tx, key, &block);

	return e == ERR_OK ? tbl_indexes_delete(tx, key, block.number) : e;
}

static enum err
next_index(struct transfer *t, const struct index_rule *rule)
{
	enum err e = tbl_indexes_next(t->tx, rule, &t->cursor.key);

	t->cursor.block = UINT64_MAX;
	t->cursor.is_done = e == ERR_NO_EVENT;
	return t->cursor.is_done ? ERR_OK : e;
}

/* The new rule has rows if it is the default, or was set before. */
static enum err
clear_new_rule(struct transfer *t)
{
	enum err e = t->cursor.key.n == 0
			 ? ERR_NO_EVENT
			 : delete_last_block(t->tx, &t->cursor.key);

	return e == ERR_NO_EVENT ? next_index(t, &t->wanted->to) : e;
}

/* A tbl_indexes_each_f that copies one block: ERR_NO_EVENT ends the walk. */
static enum err
copy_block(
    void *arg, const struct index_key *key, const struct index_block *block)
{
	struct transfer *t = arg;
	struct index_block copy = {.number = block->number};
	struct index_entry entries[INDEX_BLOCK];
	struct index_key target = *key;
	enum err e = ERR_OK;

	if (!tbl_indexes_key_has_rule(key, &t->wanted->from))
		return ERR_NO_EVENT;
	t->cursor = (struct phase_cursor){.key = *key, .block = block->number};
	index_block_read(block, entries);
	while (copy.n < block->n && entries[copy.n].position < t->wanted->end)
		index_block_add(&copy, &entries[copy.n]);
	index_key_set_rule(&target, &t->wanted->to);
	if (copy.n > 0)
		e = tbl_indexes_put(t->tx, &target, &copy);
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

static enum err
copy_old_rule(struct transfer *t)
{
	const struct tbl_indexes_walk walk = {.key = t->cursor.key,
	    .number = t->cursor.block,
	    .each = copy_block,
	    .arg = t};

	if (t->cursor.key.n == 0)
		return next_index(t, &t->wanted->from);
	t->cursor.is_done = true; /* unless the walk finds a block */
	return tbl_indexes_each(t->tx, &walk);
}

/* Delete a block of the event's index.  ERR_NO_EVENT: there is none. */
static enum err
shorten_index_of(struct transfer *t, const struct all_row *row)
{
	char name[STREAM_MAX_META_NAME];
	struct event ev = {.number = row->number};
	struct indexing_event ie = {{name, 0}, row->stream_id, &ev};
	struct index_placing placing = {.text = &t->text};
	enum err e =
	    tbl_streams_name(t->tx, row->stream_id, name, &ie.stream.n);

	page_reset(t->page);
	if (e == ERR_OK)
		e = tbl_events_get(t->tx, t->page, row->stream_id, &ev);
	if (e == ERR_OK)
		e = index_entry_find(t->tx, &t->wanted->to, &ie, &placing);
	return e == ERR_OK ? delete_last_block(t->tx, &placing.key) : e;
}

static enum err
clear_restarted(struct transfer *t)
{
	struct all_row row;
	size_t n = 1;
	enum err e = tbl_all_read(t->tx, t->cursor.position, &row, &n);

	t->cursor.is_done = n == 0;
	if (e != ERR_OK || n == 0 ||
	    (e = shorten_index_of(t, &row)) != ERR_NO_EVENT)
		return e;
	t->cursor.position = row.position + 1;
	return ERR_OK;
}

/* This comes last, because the agent starts to fill as soon as it sees it. */
static enum err
set_backfill_position(struct transfer *t)
{
	const struct index_transfer *w = t->wanted;

	t->cursor.is_done = true;
	return tbl_indexes_put_backfill(
	    t->tx, &w->to, w->is_reset ? 0 : MIN(w->end, t->counters.position));
}

static enum err
run_steps(struct txn *tx, void *arg)
{
	struct transfer *t = arg;
	enum err e = tbl_counters_get_for_update(tx, &t->counters);
	int i;

	t->tx = tx;
	t->cursor = t->committed;
	for (i = 0;
	     e == ERR_OK && !t->cursor.is_done && i < STEPS_PER_TRANSACTION;
	     i++)
		e = t->step(t);
	return e == ERR_OK ? tbl_indexes_revise(tx) : e;
}

static enum err
run_phase(
    struct store *st, struct transfer *t, enum err (*step)(struct transfer *))
{
	enum err e = ERR_OK;

	t->step = step;
	t->committed = (struct phase_cursor){.is_done = false};
	while (!t->committed.is_done &&
	       (e = transaction_write(st, run_steps, t)) == ERR_OK)
		t->committed = t->cursor;
	return e;
}

enum err
index_transfer_run(struct store *st, const struct index_transfer *wanted)
{
	struct transfer t = {.wanted = wanted, .page = page_new()};
	const bool is_new_rule = wanted->from.id != wanted->to.id;
	enum err e;

	assert(wanted->from.kind == wanted->to.kind);
	assert(is_new_rule || wanted->is_reset);
	e = run_phase(st, &t, record_in_move);
	if (e == ERR_OK && is_new_rule &&
	    (e = run_phase(st, &t, clear_new_rule)) == ERR_OK)
		e = run_phase(st, &t, copy_old_rule);
	if (e == ERR_OK && wanted->is_reset)
		e = run_phase(st, &t, clear_restarted);
	if (e == ERR_OK)
		e = run_phase(st, &t, set_backfill_position);
	page_free(&t.page);
	buf_fini(&t.text);
	return e;
}
