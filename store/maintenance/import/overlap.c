#include "config.h"

#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/events/field_erasure.h"
#include "store/maintenance/export/stand_ins.h"
#include "store/maintenance/import/import.h"
#include "store/maintenance/import/overlap.h"
#include "store/write/erasure.h"
#include "store/write/rows.h"

/*
 * Only the id is left to compare, and that may be forgotten, or lead to another
 * event that had it: see rows_add().
 */
static enum err
compare_ids(struct overlap *o, const struct event *ev)
{
	const struct stream_record *r = &o->target->record;
	int64_t known = EVENT_NUMBER_NONE;
	const enum err e =
	    tbl_event_ids_get(o->rows->tx, r->id, &ev->id, &known);

	o->kind = known == ev->number || r->forgotten > 0 ? OVERLAP_REMOVED
							  : OVERLAP_OTHER;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
overlap_compare(struct overlap *o, const struct event *ev)
{
	const struct stream_record *r = &o->target->record;
	struct event stored = {.number = ev->number};
	struct events_gap gap;
	bool has_same_id;
	enum err e;

	if (ev->number < r->first)
		return compare_ids(o, ev);
	page_reset(o->page);
	e = tbl_events_get(o->rows->tx, o->page, r->id, &stored);
	if (stand_ins_are_needed(e)) {
		o->kind = OVERLAP_DAMAGED;
		return ERR_OK;
	}
	if (e == ERR_NO_EVENT) {
		o->kind = OVERLAP_GAP;
		e = tbl_events_find_gap(o->rows->tx, r->id, ev->number, &gap);
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	}
	if (e != ERR_OK)
		return e;
	has_same_id = guid_cmp(&stored.id, &ev->id) == 0;
	if ((stored.flags & EVENT_LOST) != 0)
		o->kind = OVERLAP_DAMAGED;
	else if ((ev->flags & EVENT_LOST) != 0)
		o->kind = OVERLAP_OTHER; /* a repair may have kept the id */
	else if (!has_same_id)
		o->kind = OVERLAP_OTHER;
	else if (stored.position == ev->position &&
		 stored.created == ev->created)
		o->kind = OVERLAP_IN_PLACE;
	else
		o->kind = OVERLAP_SAME;
	return ERR_OK;
}

static enum err
repeat_erasure(struct overlap *o, const struct event *ev, uint64_t *erased)
{
	struct target *t = o->target;
	const bool is_partial = event_has_erased_fields(t->name, ev);
	struct event stored = {.number = ev->number};
	struct buf list = {0};
	enum err e;

	if (!erasure_is_allowed(t->name, ev->number) ||
	    !(is_partial || erasure_is_done(t->name, ev)))
		return ERR_OK;
	page_reset(o->page);
	e = tbl_events_get(o->rows->tx, o->page, t->record.id, &stored);
	if (e != ERR_OK || erasure_is_done(t->name, &stored))
		return e;
	if (!is_partial ||
	    ((e = erasure_find_fields(o->rows->tx, &stored,
		  (struct other_copy){.event = ev}, &list)) == ERR_OK &&
		list.n > 0)) {
		++*erased;
		e = erasure_erase_event(o->rows, t,
		    &(struct erasure_item){
			t->name, ev->number, buf_slice(&list)},
		    o->page);
	}
	buf_fini(&list);
	return e;
}

enum err
overlap_count(struct overlap *o, const struct event *ev, bool is_lost,
    struct import_counts *counts)
{
	const bool is_same =
	    o->kind == OVERLAP_SAME || o->kind == OVERLAP_IN_PLACE;

	/* If the store has the event itself, the stand-in is not needed. */
	if (is_lost && o->kind == OVERLAP_OTHER)
		counts->spared++;
	else if (is_lost)
		counts->lost += o->kind != OVERLAP_REMOVED;
	else if (o->kind == OVERLAP_DAMAGED)
		counts->damaged++;
	else if (is_same)
		return repeat_erasure(o, ev, &counts->erased);
	return ERR_OK;
}
