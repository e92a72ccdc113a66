#include "config.h"

#include "store/access/own_rights.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/scavenged.h"
#include "store/bdb/tables/sweep_queue.h"
#include "store/bdb/tables/switchover.h"
#include "store/index/removal.h"
#include "store/maintenance/scavenge_batch.h"
#include "store/write/rows.h"
#include "store/write/target.h"

struct work {
	struct scavenge_batch *batch;
	struct rows rows;
	struct page *page;
	uint64_t horizon; /* events from this position on stay */
	bool knows_sizes; /* nothing was erased since the plan */
	bool reads_acls;  /* of metadata that it removes */
	bool queues;      /* indexes for the sweep, by these rules */
	struct index_rules rules;
	struct scavenged_row scavenged;
};

/* Without a table of indexes there is nothing to sweep. */
static enum err
read_index_state(struct txn *tx, struct work *w)
{
	uint64_t revision, limit;
	enum err e;

	if ((e = tbl_indexes_get_revision(tx, &revision)) == ERR_OK &&
	    (e = tbl_sweep_queue_get_limit(tx, &limit)) == ERR_OK) {
		w->knows_sizes = revision == w->batch->revision;
		w->queues = w->rows.next.removed < limit &&
			    (e = index_settings_read(tx, &w->rules)) == ERR_OK;
	}
	return e == ERR_UNAVAILABLE || e == ERR_CORRUPT ? ERR_OK : e;
}

/* Read the stream's first event, for its size and its indexes. */
static enum err
inspect_first(struct work *w, const struct target *t, size_t *bytes)
{
	struct event ev = {.number = t->record.first};
	const struct indexing_event ie = {t->name, t->record.id, &ev};
	enum err e;

	page_reset(w->page);
	e = tbl_events_get(w->rows.tx, w->page, t->record.id, &ev);
	if (e != ERR_OK)
		return e;
	*bytes = event_record_size(&ev);
	return w->queues ? index_removal_queue(w->rows.tx, &w->rules, &ie)
			 : ERR_OK;
}

/* Its append may yet be retried, unless the stream takes no more appends. */
static enum err
record_if_recent(
    struct work *w, const struct candidate *c, const struct victim *v)
{
	if (c->is_gone || !position_is_recent(&w->rows.next, v->position))
		return ERR_OK;
	return tbl_scavenged_add(w->rows.tx, &w->scavenged,
	    &(struct all_row){v->position, c->id, v->number});
}

static enum err
remove_victim(struct work *w, struct target *t, const struct batch_part *p,
    const struct victim *v, bool needs_size)
{
	size_t bytes = w->knows_sizes ? v->bytes : 0;
	enum err e = ERR_OK;

	if (v->number != t->record.first)
		e = rows_remove_gap(&w->rows, t);
	if (e == ERR_OK && v->number != t->record.first)
		return ERR_CORRUPT;
	if (e == ERR_OK && (w->queues || (needs_size && bytes == 0)))
		e = inspect_first(w, t, &bytes);
	if (e == ERR_OK && !p->stream->is_gone) {
		w->reads_acls |= name_is_meta(t->name);
		e = own_rights_remember_first(w->rows.tx, t->name, &t->record);
	}
	if (e == ERR_OK)
		e = rows_remove_first(&w->rows, t, bytes);
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

/* Those below the horizon; the others are counted as held back. */
static size_t
count_released(struct work *w, const struct batch_part *p)
{
	size_t n = p->nvictims;

	while (n > 0 && p->victims[n - 1].position >= w->horizon)
		n--;
	w->batch->held += p->nvictims - n;
	return n;
}

/*
 * The stream's settings may show the events again by now.  They then stay, and
 * so do those of its later parts.
 */
static enum err
count_removable(struct txn *tx, const struct target *t,
    const struct batch_part *p, size_t *n)
{
	const struct candidate *c = p->stream;
	const int64_t first =
	    p->victims == c->victims ? c->first : p->victims[-1].number + 1;
	struct settings_limits limits;
	enum err e = scavenge_plan_limits(tx, c, &t->record, &limits);

	*n = 0;
	while (e == ERR_OK && t->record.first == first && *n < p->nvictims &&
	       victim_is_hidden(&p->victims[*n], &limits))
		++*n;
	return e;
}

static enum err
remove_events(struct work *w, struct target *t, const struct batch_part *p)
{
	const uint64_t bytes = t->record.bytes;
	bool empties;
	size_t i, n;
	enum err e = count_removable(w->rows.tx, t, p, &n);

	empties = n > 0 && p->victims[n - 1].number == t->record.last &&
		  t->record.is_deleted == p->stream->has_tombstone;
	for (i = 0; i < n && e == ERR_OK; i++)
		if ((e = remove_victim(w, t, p, &p->victims[i], !empties)) ==
		    ERR_OK)
			e = record_if_recent(w, p->stream, &p->victims[i]);
	if (empties)
		t->record.bytes = p->stream->tombstone_bytes;
	w->batch->events += n;
	w->batch->bytes += bytes - t->record.bytes;
	return e;
}

/* Of a stream in which an earlier event stays. */
static enum err
remove_behind(struct work *w, struct target *t, const struct batch_part *p)
{
	struct txn *tx = w->rows.tx;
	struct settings_limits limits;
	struct event ev;
	const struct indexing_event ie = {t->name, t->record.id, &ev};
	enum err e = scavenge_plan_limits(tx, p->stream, &t->record, &limits);
	size_t i;

	for (i = 0; i < p->nvictims && e == ERR_OK; i++) {
		ev.number = p->victims[i].number;
		if (ev.number < t->record.first ||
		    ev.number == t->record.last ||
		    !victim_is_hidden(&p->victims[i], &limits))
			continue;
		page_reset(w->page);
		if ((e = tbl_events_get(tx, w->page, t->record.id, &ev)) !=
			ERR_OK ||
		    (e = rows_remove(&w->rows, t, &ev)) != ERR_OK)
			break;
		w->batch->events++;
		w->batch->bytes += event_record_size(&ev);
		e = record_if_recent(w, p->stream, &p->victims[i]);
		if (e == ERR_OK && w->queues)
			e = index_removal_queue(tx, &w->rules, &ie);
	}
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

static enum err
write_part(struct work *w, const struct batch_part *planned)
{
	struct batch_part released = *planned;
	const struct batch_part *p = &released;
	size_t ids = p->max_ids;
	struct target t;
	enum err e;

	released.nvictims = count_released(w, planned);
	if (released.nvictims == 0 && planned->nvictims > 0)
		return ERR_OK;
	if ((e = target_load(w->rows.tx, &t, p->stream->name)) != ERR_OK)
		return e;
	if (t.record.id != p->stream->id)
		return ERR_CORRUPT;
	e = (p->stream->is_behind ? remove_behind : remove_events)(w, &t, p);
	if (e == ERR_OK && ids > 0 && t.record.first > t.record.last &&
	    (e = rows_forget_ids(&w->rows, &t, &ids)) == ERR_OK)
		w->batch->ids += ids;
	return e == ERR_OK ? rows_save(&w->rows, &t) : e;
}

enum err
scavenge_batch_write(struct txn *tx, void *batch)
{
	struct scavenge_batch *b = batch;
	struct work w = {
	    .batch = b, .rows.is_upkeep = true, .page = page_new()};
	enum err e = rows_begin(&w.rows, tx);

	b->events = b->bytes = b->ids = b->held = b->parts_done = 0;
	if (e == ERR_OK &&
	    (e = tbl_switchover_get_horizon(tx, &w.horizon)) == ERR_OK)
		e = read_index_state(tx, &w);
	while (e == ERR_OK && b->parts_done < b->nparts &&
	       (e = write_part(&w, &b->parts[b->parts_done])) == ERR_OK)
		b->parts_done++;
	if (e == ERR_OK)
		e = tbl_scavenged_flush(tx, &w.scavenged);
	b->used_plan = w.knows_sizes && !w.queues && !w.reads_acls;
	page_free(&w.page);
	return e == ERR_OK ? rows_end(&w.rows) : e;
}
