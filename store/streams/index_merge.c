#include "config.h"

#include <stdlib.h>

#include "store/base/alloc.h"
#include "store/bdb/tbl_all.h"
#include "store/streams/index_merge.h"

/* Where the reading of an index is. */
struct lane {
	const struct index_key *key;
	struct index_block block;
	struct index_entry entries[INDEX_BLOCK];
	unsigned int i; /* of the next entry */
	bool is_over;
};

static enum err
load(struct txn *tx, struct lane *l, uint64_t number)
{
	enum err e = tbl_indexes_get(tx, l->key, number, &l->block);

	if (e == ERR_OK)
		index_block_read(&l->block, l->entries);
	return e;
}

/*
 * Go to the first entry from a position on, or behind the last one.  Who
 * follows a feed looks for the newest, so the last block is looked at first.
 */
static enum err
seek(struct txn *tx, struct lane *l, uint64_t position)
{
	uint64_t low = 0, high, middle;
	enum err e = tbl_indexes_last(tx, l->key, &l->block);

	if (e != ERR_OK)
		return e;
	high = l->block.number;
	index_block_read(&l->block, l->entries);
	if (l->entries[0].position < position)
		low = high;
	while (low < high && e == ERR_OK) {
		middle = low + (high - low) / 2;
		e = tbl_indexes_get(tx, l->key, middle, &l->block);
		if (l->block.last >= position)
			high = middle;
		else
			low = middle + 1;
	}
	if (e == ERR_OK && l->block.number != low)
		e = tbl_indexes_get(tx, l->key, low, &l->block);
	if (e != ERR_OK)
		return e;
	index_block_read(&l->block, l->entries);
	for (l->i = 0; l->i < l->block.n; l->i++)
		if (l->entries[l->i].position >= position)
			break;
	return ERR_OK;
}

static enum err
step_on(struct txn *tx, struct lane *l)
{
	enum err e;

	if (++l->i < l->block.n)
		return ERR_OK;
	if (l->block.n < INDEX_BLOCK)
		return ERR_NO_EVENT;
	if ((e = load(tx, l, l->block.number + 1)) == ERR_OK)
		l->i = 0;
	return e;
}

static enum err
step_back(struct txn *tx, struct lane *l)
{
	enum err e;

	if (l->i-- > 0)
		return ERR_OK;
	if (l->block.number == 0)
		return ERR_NO_EVENT;
	if ((e = load(tx, l, l->block.number - 1)) == ERR_OK)
		l->i = l->block.n - 1;
	return e;
}

/* Holes share a position, and there may be millions in a row. */
static enum err
pass_holes(struct txn *tx, struct lane *l, bool is_back)
{
	enum err e = seek(tx, l, l->entries[l->i].position + !is_back);

	if (e != ERR_OK || l->i == l->block.n)
		return e == ERR_OK ? ERR_NO_EVENT : e;
	return is_back && index_entry_is_hole(&l->entries[l->i])
		   ? step_back(tx, l)
		   : ERR_OK;
}

/* Not finding an entry is the end of the lane. */
static enum err
settle(struct txn *tx, struct lane *l, bool is_back, enum err e)
{
	while (e == ERR_OK && index_entry_is_hole(&l->entries[l->i]))
		e = pass_holes(tx, l, is_back);
	l->is_over = e == ERR_NO_EVENT;
	return l->is_over ? ERR_OK : e;
}

static enum err
begin_lane(struct txn *tx, struct lane *l, const struct index_merge_rows *out)
{
	enum err e = seek(tx, l, out->at);

	if (e == ERR_OK && out->is_back)
		e = step_back(tx, l);
	else if (e == ERR_OK && l->i == l->block.n)
		e = ERR_NO_EVENT;
	return settle(tx, l, out->is_back, e);
}

struct merge {
	struct txn *tx;
	struct lane *lanes;
	size_t n;
	bool is_back;
};

/* The lane whose entry comes next; NULL: all are over. */
static struct lane *
next_of(const struct merge *m)
{
	struct lane *next = NULL, *l;
	uint64_t a, b;

	for (l = m->lanes; l < m->lanes + m->n; l++) {
		if (l->is_over)
			continue;
		a = l->entries[l->i].position;
		b = next == NULL ? a : next->entries[next->i].position;
		if (next == NULL || (m->is_back ? a > b : a < b))
			next = l;
	}
	return next;
}

/* Pass over an entry in all lanes that have it. */
static enum err
pass(const struct merge *m, uint64_t position)
{
	struct lane *l;
	enum err e = ERR_OK;

	for (l = m->lanes; l < m->lanes + m->n && e == ERR_OK; l++)
		if (!l->is_over && l->entries[l->i].position == position)
			e = settle(m->tx, l, m->is_back,
			    (m->is_back ? step_back : step_on)(m->tx, l));
	return e;
}

enum err
index_merge_read(struct txn *tx, const struct index_merge *indexes,
    struct index_merge_rows *out)
{
	struct merge m = {.tx = tx,
	    .lanes = xcalloc(indexes->n, sizeof(*m.lanes)),
	    .n = indexes->n,
	    .is_back = out->is_back};
	struct index_entry entry;
	struct lane *l;
	size_t i, most = out->n;
	enum err e = ERR_OK;

	for (i = 0; i < m.n && e == ERR_OK; i++) {
		m.lanes[i].key = &indexes->keys[i];
		e = begin_lane(tx, &m.lanes[i], out);
	}
	out->n = 0;
	while (e == ERR_OK && out->n < most && (l = next_of(&m)) != NULL) {
		entry = l->entries[l->i];
		out->rows[out->n++] = (struct all_row){
		    entry.position, entry.stream_id, entry.number};
		e = pass(&m, entry.position);
	}
	free(m.lanes);
	return e;
}

enum err
index_merge_find(struct txn *tx, const struct index_key *key, uint64_t position,
    int64_t *number)
{
	struct lane l = {.key = key};
	enum err e = seek(tx, &l, position);

	*number = 0;
	if (e == ERR_OK)
		*number = (int64_t)(l.block.number * INDEX_BLOCK + l.i);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
index_merge_find_event(struct txn *tx, const struct index_key *key,
    const struct index_entry *event, int64_t *number)
{
	struct lane l = {.key = key};
	enum err e = seek(tx, &l, event->position);

	if (e == ERR_OK && l.i == l.block.n)
		e = ERR_NO_EVENT;
	while (e == ERR_OK && (l.entries[l.i].stream_id != event->stream_id ||
				  l.entries[l.i].number != event->number))
		e = step_on(tx, &l);
	if (e == ERR_OK)
		*number = (int64_t)(l.block.number * INDEX_BLOCK + l.i);
	return e;
}
