#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "store/bdb/overlay.h"
#include "store/events/page.h"
#include "store/index/indexing.h"
#include "store/index/numbering.h"
#include "store/maintenance/import/first_events.h"
#include "store/maintenance/import/positions.h"
#include "store/maintenance/rewind/jump.h"
#include "store/write/rows.h"

#define LINKS_AT_ONCE 2048 /* in a bulk transaction, which may fill up */

/* A tbl_streams_each_f. */
static enum err
refuse_ordinary(void *unused, struct slice name, const struct stream_record *r)
{
	(void)unused;
	(void)r;
	return index_entry_may_be_of(name) ? ERR_TAKEN : ERR_OK;
}

enum err
import_positions_check_empty(struct txn *tx)
{
	const struct tbl_streams_walk walk = {.each = refuse_ordinary};

	return tbl_streams_each(tx, &walk);
}

void
import_positions_fini(struct import_positions *p)
{
	buf_fini(&p->links);
	page_free(&p->names);
}

enum err
import_positions_add_link(
    struct import_positions *p, const struct index_link *link)
{
	struct index_link copy = *link;
	enum err e;

	if (p->names == NULL)
		p->names = page_new();
	if (link->stream.n > 0 &&
	    (e = page_copy(p->names, link->stream, &copy.stream)) != ERR_OK)
		return e;
	buf_add(&p->links, &copy, sizeof(copy));
	return buf_error(&p->links);
}

static void
raise_to(uint64_t *value, uint64_t min)
{
	if (*value < min)
		*value = min;
}

enum err
import_positions_begin(
    struct import_positions *p, struct rows *rs, uint64_t first_position)
{
	enum err e = tbl_move_get(rs->tx, &p->move);
	bool is_first = e == ERR_NO_EVENT;

	if (e != ERR_OK && !is_first)
		return e;
	rs->is_preserving = is_first || rs->next.floor != 0;
	if (rs->is_preserving && !indexing_is_complete(rs->indexing))
		return ERR_BEHIND;
	p->min_end = rs->next.position;
	p->vacated = 0;
	p->next_link = p->links_done;
	p->first_deferred = UINT64_MAX;
	if (!is_first || first_position >= rs->next.position)
		return ERR_OK;
	e = first_events_remove(rs);
	p->vacated = p->min_end - rs->next.position;
	return e == ERR_TAKEN ? ERR_OK : e;
}

bool
import_positions_seek(struct import_positions *p, struct rows *rs,
    struct slice stream, uint64_t position)
{
	if (!rs->is_preserving) {
		p->move.renumbered += index_entry_may_be_of(stream);
		return false;
	}
	if (position < rs->next.position) {
		p->move.displaced_end = rs->next.position + 1;
		return false;
	}
	rows_seek(rs, position);
	return true;
}

static int
compare_links(const void *first, const void *second)
{
	const struct index_link *a = first, *b = second;
	int order = index_key_order(&a->key, &b->key);

	return order != 0 ? order
			  : (a->number > b->number) - (a->number < b->number);
}

static enum err
apply_links(struct import_positions *p, struct rows *rs)
{
	struct index_link *links = (void *)p->links.p;
	const size_t n = p->links.n / sizeof(*links),
		     max = overlay_is_bulk(rs->tx) ? LINKS_AT_ONCE : n;
	size_t part;
	enum err e;

	if (n == 0)
		return ERR_OK;
	if (p->links_done == 0)
		qsort(links, n, sizeof(*links), compare_links);
	e = indexing_flush(rs->indexing);
	while (e == ERR_OK && p->next_link < n && !overlay_is_full(rs->tx)) {
		part = MIN(n - p->next_link, max);
		e = index_numbering_apply(
		    rs, &p->move, links + p->next_link, part);
		p->next_link += part;
	}
	p->is_last = p->next_link == n;
	return e;
}

/*
 * Other processes remember the newest blocks of indexes until the next position
 * changes (indexing.h).  Links can change blocks without that, but whoever has
 * such blocks has appended, and so has ended the preserving.
 */
static enum err
advance_move(struct import_positions *p, struct rows *rs)
{
	const struct move *wanted = &p->wanted.move;
	uint64_t end = rs->next.position;
	enum err e = ERR_OK;

	raise_to(&end, p->min_end);
	if (p->is_last)
		raise_to(&end, wanted->end);
	rows_seek(rs, end);
	raise_to(&rs->next.floor, end > 0 ? end : 1);
	raise_to(&rs->next.floor, p->wanted.floor);
	raise_to(&p->move.irregular_end, wanted->irregular_end);
	raise_to(&p->move.unindexed_end, wanted->unindexed_end);
	p->move.has_offsets = p->move.has_offsets || wanted->has_offsets;
	if (p->is_last && (e = apply_links(p, rs)) == ERR_OK && p->is_last)
		raise_to(&p->move.end, wanted->end);
	return e == ERR_OK && p->wanted.may_be_old ? jump_over_unknown(rs) : e;
}

/* The backfill begins at the first event that lacks its id, or at the end. */
static void
schedule_backfill(struct import_positions *p, const struct rows *rs)
{
	struct move_backfill *b = &p->move.backfill;

	if (!b->is_due ||
	    (b->stream_id == 0 && (uint64_t)b->number >= p->min_end))
		*b = (struct move_backfill){.is_due = true,
		    .number =
			(int64_t)MIN(p->first_deferred, rs->next.position)};
}

enum err
import_positions_end(
    struct import_positions *p, struct rows *rs, bool has_all_events)
{
	const struct move *wanted = &p->wanted.move;
	enum err e;

	p->is_last = has_all_events;
	if (rs->is_preserving && (e = advance_move(p, rs)) != ERR_OK)
		return e;
	if (p->defers_ids)
		schedule_backfill(p, rs);
	if (wanted->source[0] != '\0') {
		p->move.selection = wanted->selection;
		if (p->is_last)
			memcpy(p->move.checkpoint, wanted->checkpoint,
			    sizeof(wanted->checkpoint));
		memcpy(p->move.source, wanted->source, sizeof(wanted->source));
	}
	return tbl_move_put(rs->tx, &p->move);
}
