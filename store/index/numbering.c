#include "config.h"

#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/index/entry.h"
#include "store/index/merge.h"
#include "store/index/numbering.h"
#include "store/index/rewrite.h"
#include "store/write/rows.h"

/* The block that was read last: consecutive links mostly share one. */
struct cached_block {
	const struct index_key *key; /* NULL: none */
	struct index_block block;
	struct index_entry entries[INDEX_BLOCK];
};

struct numbering {
	struct rows *rows;
	struct move *move;
	const struct index_link *rest, *end;
	struct index_link link; /* the current one, with its position here */
	bool has_link;
};

static enum err
find_target(struct txn *tx, const struct index_link *link, uint64_t *position)
{
	struct stream_record r;
	enum err e;

	if (link->stream.n == 0)
		return ERR_NO_EVENT;
	if ((e = tbl_streams_get(tx, link->stream, &r)) == ERR_OK)
		e = tbl_events_position(tx, r.id, link->event, position);
	return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
}

/*
 * Correct the position of a link whose event may have been displaced.
 * ERR_NO_EVENT: the event is gone, and no position is left for its entry.
 */
static enum err
locate_link(struct txn *tx, const struct move *move, struct index_link *link)
{
	struct all_row row;
	uint64_t position = 0;
	enum err e;

	if (link->position > 0 && link->position >= move->displaced_end)
		return ERR_OK;
	e = find_target(tx, link, &position);
	/* A target that is older was indexed through a link of the user's. */
	if (e == ERR_OK && position > link->position)
		link->position = position;
	if (link->position == 0 && (e == ERR_OK || e == ERR_NO_EVENT))
		return ERR_NO_EVENT;
	if (e != ERR_NO_EVENT)
		return e;
	if ((e = tbl_all_get(tx, link->position, &row)) == ERR_OK)
		return ERR_NO_EVENT;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
next_link(struct numbering *w)
{
	enum err e = ERR_NO_EVENT;

	while (e == ERR_NO_EVENT && w->rest < w->end) {
		w->link = *w->rest++;
		e = locate_link(w->rows->tx, w->move, &w->link);
	}
	w->has_link = e == ERR_OK;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* KurrentDB follows a link to a link one step further than Rill does. */
static enum err
match_target(struct txn *tx, const struct index_entry *entry,
    const struct index_link *link)
{
	struct stream_record r;
	enum err e = tbl_streams_get(tx, link->stream, &r);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	return r.id == entry->stream_id && link->event == entry->number
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/* ERR_NO_EVENT: the index has something else under the link's number. */
static enum err
match_link(
    struct txn *tx, struct cached_block *c, const struct index_link *link)
{
	const uint64_t block = (uint64_t)link->number / INDEX_BLOCK;
	const struct index_entry *entry =
	    &c->entries[link->number % INDEX_BLOCK];
	enum err e;

	if (c->key == NULL || c->block.number != block ||
	    index_key_order(c->key, &link->key) != 0) {
		e = tbl_indexes_get(tx, &link->key, block, &c->block);
		if (e != ERR_OK)
			return e;
		index_block_read(&c->block, c->entries);
	}
	if (entry >= c->entries + c->block.n)
		return ERR_NO_EVENT;
	if (index_entry_is_gap(entry))
		return link->stream.n == 0 ? ERR_OK : ERR_NO_EVENT;
	if (entry->position != link->position)
		return ERR_NO_EVENT;
	return link->is_indirect ? match_target(tx, entry, link) : ERR_OK;
}

static bool
serves_filters(const struct index_key *key)
{
	static const struct index_rule category = {.kind = INDEX_CATEGORY},
				       type = {.kind = INDEX_TYPE};

	return tbl_indexes_key_has_rule(key, &category) ||
	       tbl_indexes_key_has_rule(key, &type);
}

/* Record that an entry is added or dropped, if its event exists. */
static enum err
record_difference(
    struct numbering *w, const struct index_entry *entry, bool is_dropped)
{
	const uint64_t end = entry->position + 1;
	struct all_row row;
	enum err e = tbl_all_get(w->rows->tx, entry->position, &row);

	if (e != ERR_OK || index_entry_is_notice(entry))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (row.stream_id == entry->stream_id && row.number == entry->number &&
	    end > w->move->irregular_end)
		w->move->irregular_end = end;
	if (is_dropped && serves_filters(&w->link.key) &&
	    end > w->move->unindexed_end)
		w->move->unindexed_end = end;
	return ERR_OK;
}

/* An entry names its stream by id, so a stream without events gets a record. */
static enum err
make_entry(struct numbering *w, struct index_entry *entry)
{
	const struct index_link *link = &w->link;
	struct target t;
	enum err e;

	*entry = (struct index_entry){.position = link->position};
	if (link->stream.n == 0)
		return ERR_OK;
	if ((e = target_load(w->rows->tx, &t, link->stream)) != ERR_OK ||
	    (t.is_new && (e = rows_save(w->rows, &t)) != ERR_OK))
		return e;
	entry->stream_id = t.record.id;
	entry->number = link->event;
	if (name_is_meta(link->stream))
		entry->number |= INDEX_ENTRY_NOTICE;
	return record_difference(w, entry, false);
}

/* Entries before the first link keep their numbers; later ones close up. */
static enum err
merge_link(struct numbering *w, struct index_rewrite *r, bool is_first)
{
	struct index_entry entry = {.stream_id = 0};
	int64_t number;
	enum err e;

	while (r->old != NULL && r->old->position < w->link.position) {
		number = is_first ? r->old_number : r->next;
		e = number < w->link.number
			? index_rewrite_put(r, number, r->old)
			: record_difference(w, r->old, true);
		if (e != ERR_OK)
			return e;
		index_rewrite_advance(r);
	}
	if (r->old != NULL && r->old->position == w->link.position) {
		entry = *r->old;
		index_rewrite_advance(r);
	}
	if ((index_entry_is_gap(&entry) || w->link.is_indirect) &&
	    (e = make_entry(w, &entry)) != ERR_OK)
		return e;
	e = index_rewrite_put(r, w->link.number, &entry);
	return e == ERR_OK ? next_link(w) : e;
}

/* Apply the current link, and those after it for as long as they rise. */
static enum err
rewrite_tail(struct numbering *w)
{
	const struct index_key key = w->link.key;
	struct index_rewrite r = {.tx = w->rows->tx, .key = &key};
	int64_t first;
	enum err e = index_merge_find(r.tx, &key, w->link.position, &first);

	if (first > w->link.number)
		first = w->link.number;
	/* A gap may be all that is left of a retired index. */
	if (e == ERR_OK && w->link.stream.n == 0)
		e = tbl_indexes_revise(r.tx);
	if (e == ERR_OK && (e = index_rewrite_begin(&r, first)) == ERR_OK)
		e = merge_link(w, &r, true);
	while (e == ERR_OK && w->has_link &&
	       index_key_order(&key, &w->link.key) == 0 &&
	       w->link.number >= r.next && w->link.position > r.out.last)
		e = merge_link(w, &r, false);
	for (; e == ERR_OK && r.old != NULL; index_rewrite_advance(&r))
		e = index_rewrite_put(&r, r.next, r.old);
	return index_rewrite_end(&r, e);
}

enum err
index_numbering_apply(struct rows *rows, struct move *move,
    const struct index_link *links, size_t n)
{
	struct numbering w = {
	    .rows = rows, .move = move, .rest = links, .end = links + n};
	struct cached_block cache = {.key = NULL};
	enum err e = next_link(&w);

	while (e == ERR_OK && w.has_link) {
		e = match_link(rows->tx, &cache, &w.link);
		cache.key = e == ERR_OK ? &w.rest[-1].key : NULL;
		if (e == ERR_OK)
			e = next_link(&w);
		else if (e == ERR_NO_EVENT)
			e = rewrite_tail(&w);
	}
	return e;
}

enum err
index_numbering_check(
    struct txn *tx, const struct move *move, const struct index_link *link)
{
	struct cached_block cache = {.key = NULL};
	struct index_link located = *link;
	enum err e = locate_link(tx, move, &located);

	if (e == ERR_NO_EVENT)
		return ERR_OK;
	return e == ERR_OK ? match_link(tx, &cache, &located) : e;
}
