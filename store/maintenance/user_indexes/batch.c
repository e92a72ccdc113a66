#include "config.h"

#include <sys/param.h>

#include "lib/clock.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/consumers.h"
#include "store/events/name.h"
#include "store/index/indexing.h"
#include "store/maintenance/user_indexes/batch.h"
#include "store/write/rows.h"

#define ROWS_AT_ONCE 1000

/* indexing_catch_up() clears the progress in the table's first transaction. */
static enum err
require_table(struct txn *tx)
{
	uint64_t filled = 0;
	const enum err e = tbl_backfill_get(tx, TABLE_INDEXES, &filled);

	return e == ERR_UNAVAILABLE || (e == ERR_OK && filled == 0) ? ERR_BEHIND
								    : e;
}

static enum err
claim_slot(struct user_index_state *s, const struct index_slot *from,
    uint64_t position)
{
	const struct user_index *x = user_indexes_find_id(s->indexes, from->id);
	struct index_progress *p = &s->progress;
	struct index_slot *slot = index_progress_find(p, from->id);

	if (slot == NULL && p->n == INDEX_PROGRESS_SLOTS)
		return ERR_BEHIND;
	if (slot == NULL)
		*(slot = &p->slots[p->n++]) =
		    (struct index_slot){.id = from->id};
	if (x == NULL || !x->is_started || slot->position != from->position ||
	    position > s->end)
		return ERR_CONFLICT;
	slot->position = MAX(slot->position, position);
	return ERR_OK;
}

static enum err
write_progress(struct txn *tx, const struct posting_batch *b)
{
	const bool is_last = b->reached == postings_count(&b->postings);
	struct user_index_state s = {.indexes = NULL};
	size_t i;
	enum err e = user_index_state_read(tx, &s);

	for (i = 0; i < b->from.n && e == ERR_OK; i++)
		e = claim_slot(&s, &b->from.slots[i], is_last ? b->end : 0);
	user_indexes_release(&s.indexes);
	if (is_last)
		tbl_consumers_wake(tx, slice_str(NAME_OF_ALL_INDEXES));
	return e == ERR_OK ? tbl_index_progress_put(tx, &s.progress) : e;
}

static enum err
write_postings(struct indexing *ix, struct posting_batch *b)
{
	const int64_t begun_ms = clock_mono_ms();
	const struct posting *p, *last = NULL;
	struct index_key key;
	size_t rows = 0;
	enum err e = ERR_OK;

	for (b->reached = b->written;
	     b->reached < postings_count(&b->postings) && rows < ROWS_AT_ONCE &&
	     e == ERR_OK;
	     last = p) {
		p = postings_at(&b->postings, b->reached++);
		if (last == NULL || b->reached % INDEX_BLOCK == 0 ||
		    memcmp(&last->term, &p->term, sizeof(p->term)) != 0) {
			index_key_make_user(
			    &key, p->term.index, p->term.digest);
			rows++;
		}
		e = indexing_add_sorted(ix, &key, &p->entry);
	}
	if (e == ERR_OK)
		e = indexing_write(ix);
	b->locked_ms = clock_mono_ms() - begun_ms;
	return e;
}

enum err
posting_batch_write(struct txn *tx, void *batch)
{
	struct rows rows = {.indexing = indexing_new(), .is_upkeep = true};
	enum err e;

	tx->kind = TXN_WRITE_LATER; /* what a crash loses is computed again */
	if ((e = rows_begin(&rows, tx)) == ERR_OK &&
	    (e = require_table(tx)) == ERR_OK)
		e = write_postings(rows.indexing, batch);
	indexing_free(&rows.indexing);
	return e == ERR_OK ? write_progress(tx, batch) : e;
}
