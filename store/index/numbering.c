#include "config.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "lib/buf.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/index/entry.h"
#include "store/index/merge.h"
#include "store/index/numbering.h"
#include "store/write/rows.h"

#define HEAD_SIZE offsetof(struct index_block, raw)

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

/*
 * Replaces the tail of an index, in one transaction.  The old entries are read
 * into memory first, at about 6 bytes each.  Then those that stay are written
 * one by one under their new numbers.
 */
struct rewrite {
	struct txn *tx;
	const struct index_key *key;

	/* The next old entry that is not a gap; NULL if none is left. */
	const struct index_entry *old;
	int64_t old_number;

	int64_t next;           /* the lowest number that can be written */
	struct index_block out; /* its "last" is the last position written */

	struct buf blocks;
	size_t read_at, stale_at; /* offsets in blocks */
	struct index_block in;
	struct index_entry entries[INDEX_BLOCK];
	unsigned int i;
};

/* A tbl_indexes_each_f.  ERR_NO_EVENT ends the walk at the next index. */
static enum err
save_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct rewrite *r = arg;

	if (index_key_order(k, r->key) != 0)
		return ERR_NO_EVENT;
	buf_add(&r->blocks, b, HEAD_SIZE + b->len);
	return buf_error(&r->blocks);
}

/* Returns the offset of the block after it. */
static size_t
restore_block(const struct rewrite *r, size_t at, struct index_block *b)
{
	memcpy(b, r->blocks.p + at, HEAD_SIZE);
	memcpy(b->raw, r->blocks.p + at + HEAD_SIZE, b->len);
	return at + HEAD_SIZE + b->len;
}

/* Move on to the next old entry. */
static void
rewrite_advance(struct rewrite *r)
{
	do {
		if (r->i == r->in.n && r->read_at == r->blocks.n) {
			r->old = NULL;
			return;
		}
		if (r->i == r->in.n) {
			r->read_at = restore_block(r, r->read_at, &r->in);
			index_block_read(&r->in, r->entries);
			r->i = 0;
		}
		r->old_number = (int64_t)(r->in.number * INDEX_BLOCK + r->i);
		r->old = &r->entries[r->i++];
	} while (index_entry_is_gap(r->old));
}

/*
 * Start at this number or somewhat before it; the index must reach that far.
 * tx and key are set, and the rest is zero.  ERR_NO_MEMORY.
 */
static enum err
rewrite_begin(struct rewrite *r, int64_t number)
{
	const uint64_t first = (uint64_t)number / INDEX_BLOCK;
	const struct tbl_indexes_walk walk = {
	    .key = *r->key, .number = first - 1, .each = save_block, .arg = r};
	enum err e = ERR_OK;

	if (first > 0)
		e = tbl_indexes_get(r->tx, r->key, first - 1, &r->out);
	if (e != ERR_OK || (e = tbl_indexes_each(r->tx, &walk)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	index_block_begin(&r->out, first);
	r->next = (int64_t)(first * INDEX_BLOCK);
	rewrite_advance(r);
	return ERR_OK;
}

/* Write the current block, and delete the old ones between it and the next. */
static enum err
flush_block(struct rewrite *r, uint64_t next)
{
	struct index_block old;
	size_t after;
	enum err e = ERR_OK;

	if (r->out.n > 0)
		e = tbl_indexes_put(r->tx, r->key, &r->out);
	while (e == ERR_OK && r->stale_at < r->blocks.n) {
		after = restore_block(r, r->stale_at, &old);
		if (old.number >= next)
			break;
		if (old.number > r->out.number || r->out.n == 0)
			e = tbl_indexes_delete(r->tx, r->key, old.number);
		r->stale_at = after;
	}
	index_block_begin(&r->out, next);
	return e;
}

/* Numbers and positions must rise.  Skipped numbers become gaps. */
static enum err
rewrite_put(struct rewrite *r, int64_t number, const struct index_entry *entry)
{
	const uint64_t block = (uint64_t)number / INDEX_BLOCK;
	enum err e;

	assert(number >= r->next);
	if (block > r->out.number) {
		index_block_pad(&r->out, INDEX_BLOCK);
		if ((e = flush_block(r, block)) != ERR_OK)
			return e;
	}
	index_block_pad(&r->out, (unsigned int)(number % INDEX_BLOCK));
	index_block_add(&r->out, entry);
	r->next = number + 1;
	return r->out.n == INDEX_BLOCK ? flush_block(r, block + 1) : ERR_OK;
}

/* Always call it.  If e is ERR_OK, the index now ends with what was written. */
static enum err
rewrite_end(struct rewrite *r, enum err e)
{
	if (e == ERR_OK)
		e = flush_block(r, UINT64_MAX);
	buf_fini(&r->blocks);
	return e;
}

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
merge_link(struct numbering *w, struct rewrite *r, bool is_first)
{
	struct index_entry entry = {.stream_id = 0};
	int64_t number;
	enum err e;

	while (r->old != NULL && r->old->position < w->link.position) {
		number = is_first ? r->old_number : r->next;
		e = number < w->link.number
			? rewrite_put(r, number, r->old)
			: record_difference(w, r->old, true);
		if (e != ERR_OK)
			return e;
		rewrite_advance(r);
	}
	if (r->old != NULL && r->old->position == w->link.position) {
		entry = *r->old;
		rewrite_advance(r);
	}
	if ((index_entry_is_gap(&entry) || w->link.is_indirect) &&
	    (e = make_entry(w, &entry)) != ERR_OK)
		return e;
	e = rewrite_put(r, w->link.number, &entry);
	return e == ERR_OK ? next_link(w) : e;
}

/* Apply the current link, and those after it for as long as they rise. */
static enum err
rewrite_tail(struct numbering *w)
{
	const struct index_key key = w->link.key;
	struct rewrite r = {.tx = w->rows->tx, .key = &key};
	int64_t first;
	enum err e = index_merge_find(r.tx, &key, w->link.position, &first);

	if (first > w->link.number)
		first = w->link.number;
	/* A gap may be all that is left of a retired index. */
	if (e == ERR_OK && w->link.stream.n == 0)
		e = tbl_indexes_revise(r.tx);
	if (e == ERR_OK && (e = rewrite_begin(&r, first)) == ERR_OK)
		e = merge_link(w, &r, true);
	while (e == ERR_OK && w->has_link &&
	       index_key_order(&key, &w->link.key) == 0 &&
	       w->link.number >= r.next && w->link.position > r.out.last)
		e = merge_link(w, &r, false);
	for (; e == ERR_OK && r.old != NULL; rewrite_advance(&r))
		e = rewrite_put(&r, r.next, r.old);
	return rewrite_end(&r, e);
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
