#include "config.h"

#include <stdlib.h>

#include "store/base/alloc.h"
#include "store/base/buf.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/tbl_all.h"
#include "store/bdb/tbl_events.h"
#include "store/bdb/tbl_indexes.h"
#include "store/bdb/tbl_mark.h"
#include "store/bdb/tbl_streams.h"
#include "store/events/event.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/streams/indexing.h"
#include "store/streams/link.h"

#define CHAINS 1024 /* a power of two */

/* Indexes that are remembered after a transaction: 2 KiB each. */
#define MOST_HEADS 2048

/* The newest block of an index. */
struct head {
	struct head *next;       /* of its chain */
	struct head *next_dirty; /* of those to be written */
	bool is_dirty;
	struct index_key key;
	struct index_block block;
};

struct indexing {
	struct head *chains[CHAINS];
	size_t nheads;
	struct head *dirty;
	struct txn *tx;
	bool is_on;        /* the table was complete when it began */
	bool is_confirmed; /* the heads are those at position */
	uint64_t position;
	uint64_t opening; /* of the tables that they were read from */
	struct buf text;
};

struct indexing *
indexing_new(void)
{
	return xcalloc(1, sizeof(struct indexing));
}

static void
forget(struct indexing *ix)
{
	struct head *h;
	size_t i;

	for (i = 0; i < CHAINS && ix->nheads > 0; i++)
		while ((h = ix->chains[i]) != NULL) {
			ix->chains[i] = h->next;
			ix->nheads--;
			free(h);
		}
	ix->dirty = NULL;
}

void
indexing_free(struct indexing **ixp)
{
	struct indexing *ix = *ixp;

	if (ix == NULL)
		return;
	forget(ix);
	buf_fini(&ix->text);
	free(ix);
	*ixp = NULL;
}

enum err
indexing_begin(struct indexing *ix, struct txn *tx, uint64_t position)
{
	uint64_t opening = env_opening(tx->env), mark;
	enum err e;

	ix->tx = tx;
	if (ix->is_confirmed && ix->position == position &&
	    ix->opening == opening)
		return ERR_OK;
	forget(ix);
	ix->is_confirmed = false;
	ix->opening = opening;
	ix->position = position;
	e = tbl_mark_get(tx, TABLE_INDEXES, &mark);
	ix->is_on = e == ERR_OK && mark == position;
	return e == ERR_UNAVAILABLE || e == ERR_CORRUPT ? ERR_OK : e;
}

/* FNV-1a */
static struct head **
chain_of(struct indexing *ix, const struct index_key *k)
{
	uint32_t sum = 2166136261;
	size_t i;

	for (i = 0; i < k->n; i++)
		sum = (sum ^ k->raw[i]) * 16777619;
	return &ix->chains[(sum ^ sum >> 16) % CHAINS];
}

static enum err
find_head(struct indexing *ix, const struct index_key *k, struct head **hp)
{
	struct head **chain = chain_of(ix, k), *h;
	enum err e;

	for (h = *chain; h != NULL; h = h->next)
		if (slice_eq(
			slice(h->key.raw, h->key.n), slice(k->raw, k->n))) {
			*hp = h;
			return ERR_OK;
		}
	h = xmalloc(sizeof(*h));
	h->key = *k;
	h->is_dirty = false;
	e = tbl_indexes_last(ix->tx, k, &h->block);
	if (e != ERR_OK && e != ERR_NO_EVENT) {
		free(h);
		return e;
	}
	if (e == ERR_NO_EVENT) {
		h->block.number = h->block.len = 0;
		h->block.n = 0;
	}
	h->next = *chain;
	*hp = *chain = h;
	ix->nheads++;
	return ERR_OK;
}

/*
 * What stands there already was written by a transaction that could not go on
 * with an index that is damaged, and left the mark behind.
 */
static enum err
add_entry(struct indexing *ix, struct head *h, const struct index_entry *entry)
{
	enum err e = ERR_OK;

	if (h->block.n > 0 && entry->position <= h->block.last)
		return ERR_OK;
	if (h->block.n == INDEX_BLOCK) {
		if (h->is_dirty)
			e = tbl_indexes_put(ix->tx, &h->key, &h->block);
		h->block.number++;
		h->block.n = 0;
		h->block.len = 0;
	}
	index_block_add(&h->block, entry);
	if (!h->is_dirty) {
		h->is_dirty = true;
		h->next_dirty = ix->dirty;
		ix->dirty = h;
	}
	return e;
}

enum err
indexing_entry(struct txn *tx, const struct indexing_event *ie,
    enum index_kind kind, struct index_entry *entry)
{
	const struct event *ev = ie->event;
	struct stream_record target;
	struct slice name;
	enum err e;

	*entry = (struct index_entry){ev->position, ie->stream_id, ev->number};
	if (kind != INDEX_CATEGORY || !link_parse(ev, &entry->number, &name) ||
	    slice_eq(name, ie->stream))
		return ERR_OK;
	e = tbl_streams_get(tx, name, &target);
	entry->stream_id = target.id;
	return e;
}

enum err
indexing_add(struct indexing *ix, const struct indexing_event *ie)
{
	struct index_entry entry;
	struct index_names names;
	struct index_key key;
	struct head *h;
	size_t i;
	enum err e = ERR_OK;

	if (!ix->is_on)
		return ERR_OK;
	ix->is_confirmed = false;
	index_names_of(&names, ie->stream, ie->event, &ix->text);
	for (i = 0; i < names.n && e == ERR_OK; i++) {
		e = indexing_entry(ix->tx, ie, names.names[i].kind, &entry);
		if (e == ERR_NO_STREAM) {
			e = ERR_OK;
			continue;
		}
		index_key_make(&key, &names.names[i]);
		if (e == ERR_OK)
			e = find_head(ix, &key, &h);
		if (e == ERR_OK)
			e = add_entry(ix, h, &entry);
	}
	if (e == ERR_CORRUPT)
		ix->is_on = false;
	return e == ERR_CORRUPT ? ERR_OK : e;
}

enum err
indexing_last(struct indexing *ix, const struct index_name *name, int64_t *last)
{
	struct index_key key;
	struct head *h;
	enum err e;

	if (!ix->is_on)
		return ERR_BEHIND;
	index_key_make(&key, name);
	if ((e = find_head(ix, &key, &h)) == ERR_OK)
		*last =
		    (int64_t)(h->block.number * INDEX_BLOCK + h->block.n) - 1;
	return e;
}

static enum err
write_heads(struct indexing *ix)
{
	struct head *h;
	enum err e = ERR_OK;

	for (h = ix->dirty; h != NULL && e == ERR_OK; h = h->next_dirty) {
		e = tbl_indexes_put(ix->tx, &h->key, &h->block);
		h->is_dirty = false;
	}
	ix->dirty = NULL;
	return e;
}

enum err
indexing_end(struct indexing *ix, uint64_t position)
{
	enum err e;

	ix->is_confirmed = false;
	if (!ix->is_on)
		return ERR_OK;
	ix->position = position;
	if ((e = write_heads(ix)) != ERR_OK)
		return e;
	return tbl_mark_put(ix->tx, TABLE_INDEXES, position);
}

void
indexing_confirm(struct indexing *ix)
{
	if (ix->nheads > MOST_HEADS)
		forget(ix);
	ix->is_confirmed = ix->is_on;
}

/* An event that is damaged is left out: verifying tells of it. */
static enum err
catch_up_with(struct indexing *ix, const struct all_row *row, struct page *pg)
{
	char name[STREAM_MAX_META_NAME];
	struct event ev = {.number = row->number};
	struct indexing_event ie = {.stream_id = row->stream_id, .event = &ev};
	size_t n;
	enum err e;

	page_reset(pg);
	e = tbl_streams_name(ix->tx, row->stream_id, name, &n);
	if (e == ERR_OK && name_is_system(slice(name, n)))
		return ERR_OK;
	if (e == ERR_OK)
		e = tbl_events_get(ix->tx, pg, row->stream_id, &ev);
	if (e == ERR_NO_EVENT || e == ERR_CORRUPT)
		return ERR_OK;
	if (e != ERR_OK)
		return e;
	ie.stream = slice(name, n);
	ev.position = row->position;
	e = indexing_add(ix, &ie);
	return e == ERR_OK && !ix->is_on ? ERR_CORRUPT : e;
}

enum err
indexing_catch_up(struct txn *tx, const struct all_row *rows, size_t n)
{
	struct indexing *ix = indexing_new();
	struct page *pg = page_new();
	size_t i;
	enum err e = ERR_OK;

	ix->tx = tx;
	ix->is_on = true;
	for (i = 0; i < n && e == ERR_OK; i++)
		e = catch_up_with(ix, &rows[i], pg);
	if (e == ERR_OK)
		e = write_heads(ix);
	page_free(&pg);
	indexing_free(&ix);
	return e;
}
