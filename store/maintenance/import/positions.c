#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "store/events/page.h"
#include "store/index/indexing.h"
#include "store/index/numbering.h"
#include "store/maintenance/import/first_events.h"
#include "store/maintenance/import/positions.h"
#include "store/write/rows.h"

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
	size_t n = p->links.n / sizeof(*links);
	enum err e;

	if (n == 0)
		return ERR_OK;
	qsort(links, n, sizeof(*links), compare_links);
	if ((e = indexing_flush(rs->indexing)) != ERR_OK)
		return e;
	return index_numbering_apply(rs, &p->move, links, n);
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

	raise_to(&end, p->min_end);
	raise_to(&end, wanted->end);
	rows_seek(rs, end);
	raise_to(&rs->next.floor, end > 0 ? end : 1);
	raise_to(&rs->next.floor, p->wanted.floor);
	raise_to(&p->move.end, wanted->end);
	raise_to(&p->move.irregular_end, wanted->irregular_end);
	raise_to(&p->move.unindexed_end, wanted->unindexed_end);
	p->move.has_offsets = p->move.has_offsets || wanted->has_offsets;
	return apply_links(p, rs);
}

enum err
import_positions_end(struct import_positions *p, struct rows *rs)
{
	const struct move *wanted = &p->wanted.move;
	enum err e;

	if (rs->is_preserving && (e = advance_move(p, rs)) != ERR_OK)
		return e;
	if (p->defers_ids)
		p->move.backfill = (struct move_backfill){.is_due = true};
	if (wanted->source[0] != '\0') {
		p->move.selection = wanted->selection;
		memcpy(p->move.checkpoint, wanted->checkpoint,
		    sizeof(wanted->checkpoint));
		memcpy(p->move.source, wanted->source, sizeof(wanted->source));
	}
	return tbl_move_put(rs->tx, &p->move);
}
