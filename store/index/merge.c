#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/bdb/tables/all.h"
#include "store/index/cursor.h"
#include "store/index/merge.h"

struct merge {
	struct index_cursor *cursors;
	size_t n;
};

/* The entry that comes next; NULL: all cursors are over. */
static const struct index_entry *
next_of(const struct merge *m)
{
	const struct index_entry *next = NULL, *entry;
	const struct index_cursor *c;

	for (c = m->cursors; c < m->cursors + m->n; c++) {
		if (c->is_done)
			continue;
		entry = index_cursor_entry(c);
		if (next == NULL ||
		    (c->is_back ? entry->position > next->position
				: entry->position < next->position))
			next = entry;
	}
	return next;
}

/* Pass over an entry in all indexes that have it. */
static enum err
pass(const struct merge *m, uint64_t position)
{
	struct index_cursor *c;
	enum err e = ERR_OK;

	for (c = m->cursors; c < m->cursors + m->n && e == ERR_OK; c++)
		if (!c->is_done && index_cursor_entry(c)->position == position)
			e = index_cursor_step(c);
	return e;
}

static enum err
begin_merge(struct txn *tx, struct merge *m, const struct index_merge *indexes,
    const struct index_merge_rows *out)
{
	struct index_cursor *c;
	enum err e = ERR_OK;

	m->cursors = xcalloc(indexes->n, sizeof(*m->cursors));
	m->n = out->is_back && out->at == 0 ? 0 : indexes->n;
	for (c = m->cursors; c < m->cursors + m->n && e == ERR_OK; c++) {
		c->tx = tx;
		c->key = indexes->keys[c - m->cursors];
		c->is_back = out->is_back;
		if ((e = index_cursor_open(c)) == ERR_OK)
			e = index_cursor_seek(c, out->at - out->is_back);
	}
	return e;
}

enum err
index_merge_read(struct txn *tx, const struct index_merge *indexes,
    struct index_merge_rows *out)
{
	const struct index_entry *entry;
	size_t max = out->n;
	struct merge m;
	enum err e = begin_merge(tx, &m, indexes, out);

	out->n = 0;
	while (e == ERR_OK && out->n < max && (entry = next_of(&m)) != NULL) {
		out->rows[out->n++] = (struct all_row){
		    entry->position, entry->stream_id, entry->number};
		e = pass(&m, entry->position);
	}
	free(m.cursors);
	return e;
}

enum err
index_merge_find(struct txn *tx, const struct index_key *key, uint64_t position,
    int64_t *number)
{
	struct index_cursor c = {.tx = tx, .key = *key};
	enum err e = index_cursor_open(&c);

	*number = 0;
	if (!c.is_done && (e = index_cursor_locate(&c, position)) == ERR_OK)
		*number = index_cursor_number(&c);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static bool
shows_event(const struct index_cursor *c, const struct index_entry *event)
{
	const struct index_entry *entry = index_cursor_entry(c);

	return entry->stream_id == event->stream_id &&
	       entry->number == event->number;
}

enum err
index_merge_find_event(struct txn *tx, const struct index_key *key,
    const struct index_entry *event, int64_t *number)
{
	struct index_cursor c = {.tx = tx, .key = *key};
	enum err e = index_cursor_open(&c);

	if (e == ERR_OK)
		e = index_cursor_seek(&c, event->position);
	while (!c.is_done && !shows_event(&c, event))
		e = index_cursor_step(&c);
	if (c.is_done)
		return e == ERR_OK ? ERR_NO_EVENT : e;
	*number = index_cursor_number(&c);
	return ERR_OK;
}
