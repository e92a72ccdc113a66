#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/sweep.h"
#include "migrate/comparison/verdicts.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define WALK_EVENTS 4096

/*
 * An event is overdue once so many later ones have come.  A server can be asked
 * whether that was wrong; a folder cannot, so there the walk waits far longer.
 */
#define WINDOW        ((size_t)1 << 16)
#define FOLDER_WINDOW ((size_t)1 << 23)

struct page_work {
	struct sweep *sweep;
	const struct event_page *page;
	struct verdict *verdicts;
};

struct walk {
	struct sweep *sweep;
	struct all_row rows[WALK_EVENTS];
	bool is_matched[WALK_EVENTS];
	struct verdict verdicts[WALK_EVENTS];
	size_t n, done;
	struct page *names;
};

static uint64_t *
heap_items(const struct buf *heap)
{
	return (uint64_t *)(void *)heap->p;
}

static size_t
heap_count(const struct buf *heap)
{
	return heap->n / sizeof(uint64_t);
}

static void
heap_push(struct buf *heap, uint64_t position)
{
	size_t i = heap_count(heap);
	uint64_t *items;

	buf_add(heap, &position, sizeof(position));
	if (buf_failed(heap))
		return;
	items = heap_items(heap);
	for (; i > 0 && items[(i - 1) / 2] > position; i = (i - 1) / 2)
		items[i] = items[(i - 1) / 2];
	items[i] = position;
}

static uint64_t
heap_pop(struct buf *heap)
{
	uint64_t *items = heap_items(heap);
	const size_t n = heap_count(heap) - 1;
	const uint64_t least = items[0], moved = items[n];
	size_t i, child;

	heap->n -= sizeof(*items);
	for (i = 0; (child = 2 * i + 1) < n; i = child) {
		child += child + 1 < n && items[child + 1] < items[child];
		if (items[child] >= moved)
			break;
		items[i] = items[child];
	}
	items[i] = moved;
	return least;
}

void
sweep_init(struct sweep *s, struct scope *scope, bool is_review)
{
	*s = (struct sweep){.scope = scope,
	    .is_review = is_review,
	    .end = UINT64_MAX,
	    .page = page_new()};
}

void
sweep_fini(struct sweep *s)
{
	buf_fini(&s->heap);
	page_free(&s->page);
}

/* A transaction_f. */
static enum err
judge_page(struct txn *tx, void *arg)
{
	const struct page_work *w = arg;
	struct scope *scope = w->sweep->scope;
	enum err e = migrate_links_refresh(tx, &scope->links);
	size_t i;

	for (i = 0; i < w->page->n && e == ERR_OK; i++)
		e = verdict_on_theirs(tx, scope, &w->page->events[i],
		    w->sweep->page, &w->verdicts[i]);
	return e;
}

static void
mark_seen(struct buf *seen, uint64_t id)
{
	while (seen->n <= id / 8 && !buf_failed(seen))
		buf_add_char(seen, '\0');
	if (!buf_failed(seen))
		seen->p[id / 8] = (char)(seen->p[id / 8] | 1 << id % 8);
}

static void
record_theirs(struct sweep *s, const struct verdict *v, uint64_t offset)
{
	struct scope *scope = s->scope;

	verdict_record(scope, v);
	if (v->changes_past && !s->is_review && offset >= scope->began_there)
		scope->needs_review = true;
	if (scope->is_shared && v->stream_id != 0)
		mark_seen(&scope->seen, v->stream_id);
	s->place.streams += v->is_first;
	if (v->end > s->position && v->end <= s->end)
		heap_push(&s->heap, v->end - 1);
	s->arrived_end = MAX(s->arrived_end, v->end);
	/* These may be far ahead of the rest. */
	if (!scope_is_mirrored(scope) ||
	    (!v->is_output && !name_is_system(v->stream)))
		s->matched_end = MAX(s->matched_end, v->end);
}

/* AtomPub has no positions; a Rill's cursor is the position on the wire. */
static uint64_t
offset_of(const struct event_page *page, const struct migrate_event *ev)
{
	if (ev->at.commit > 0)
		return ev->at.commit - page->is_from_rill;
	return MAX(migrate_source_offset(page->next), 1) - 1;
}

enum err
sweep_add_page(struct sweep *s, const struct event_page *page, bool may_overrun)
{
	struct page_work w = {.sweep = s,
	    .page = page,
	    .verdicts = xcalloc(page->n + 1, sizeof(*w.verdicts))};
	size_t i, n;
	enum err e;

	s->scope->is_peer_rill = page->is_from_rill;
	e = scope_read(s->scope, judge_page, &w);
	n = e == ERR_OK ? page->n : 0;
	while (may_overrun && n > 0 && w.verdicts[n - 1].end == 0)
		n--;
	for (i = 0; i < n; i++)
		record_theirs(
		    s, &w.verdicts[i], offset_of(page, &page->events[i]));
	free(w.verdicts);
	if (e != ERR_OK)
		return e;
	if (buf_failed(&s->heap) || buf_failed(&s->scope->seen)) {
		ctl_text_fail(0, "the comparison needs more memory");
		return ERR_NO_MEMORY;
	}
	if (page->next[0] != '\0')
		memcpy(s->place.cursor, page->next, sizeof(page->next));
	s->can_walk = true;
	return ERR_OK;
}

/* A transaction_f. */
static enum err
list_rows(struct txn *tx, void *arg)
{
	struct walk *w = arg;
	uint64_t end;
	enum err e = stream_end(tx, &end);

	w->n = WALK_EVENTS;
	if (e == ERR_OK)
		e = tbl_all_read(tx, w->sweep->position, w->rows, &w->n);
	end = MIN(end, w->sweep->end);
	while (e == ERR_OK && w->n > 0 && w->rows[w->n - 1].position >= end)
		w->n--;
	return e;
}

/* Whether the peer's log may still bring this event, or its stream. */
static bool
is_awaited(const struct walk *w, size_t i)
{
	const struct sweep *s = w->sweep;
	const struct verdict *v = &w->verdicts[i];
	const uint64_t position = w->rows[i].position;

	if (position < s->overdue)
		return false;
	if (v->is_own)
		return position >= s->matched_end;
	/* A mirror leaves out output, and some metadata. */
	if (v->difference.kind == DIFFERENCE_NONE || v->is_output ||
	    (scope_is_mirrored(s->scope) && name_is_system(v->stream)))
		return false;
	return heap_count(&s->heap) <
	       (scope_is_folder(s->scope) ? FOLDER_WINDOW : WINDOW);
}

static enum err
judge_row(struct txn *tx, struct walk *w, size_t i)
{
	char name[STREAM_MAX_META_NAME];
	struct verdict *v = &w->verdicts[i];
	size_t n;
	enum err e = tbl_streams_name(tx, w->rows[i].stream_id, name, &n);

	if (e == ERR_OK)
		e = page_copy(w->names, slice(name, n), &v->stream);
	if (e != ERR_OK)
		return e;
	return verdict_on_leftover(
	    tx, w->sweep->scope, &w->rows[i], w->sweep->page, v);
}

/* A transaction_f.  It stops at the first row that is awaited. */
static enum err
judge_leftovers(struct txn *tx, void *arg)
{
	struct walk *w = arg;
	enum err e = migrate_links_refresh(tx, &w->sweep->scope->links);

	page_reset(w->names);
	for (w->done = 0; w->done < w->n && e == ERR_OK; w->done++)
		if (!w->is_matched[w->done] &&
		    (e = judge_row(tx, w, w->done)) == ERR_OK &&
		    is_awaited(w, w->done))
			break;
	return e;
}

static void
strike_off(struct walk *w)
{
	struct buf *heap = &w->sweep->heap;
	size_t i;

	for (i = 0; i < w->n; i++)
		while (
		    heap->n > 0 && heap_items(heap)[0] <= w->rows[i].position)
			w->is_matched[i] =
			    heap_pop(heap) == w->rows[i].position;
}

static void
record_ours(struct sweep *s, const struct verdict *v, uint64_t position)
{
	struct scope *scope = s->scope;

	verdict_record(scope, v);
	if (v->changes_past && !s->is_review && position >= scope->began_here)
		scope->needs_review = true;
	if (v->is_own && !name_is_system(v->stream))
		scope->has_own_streams = true;
}

static void
update_safe_place(struct sweep *s)
{
	if (s->position < s->next_safe_end)
		return;
	s->safe = s->position < s->matched_end ? s->next_safe : s->place;
	s->next_safe = s->place;
	s->next_safe_end = s->matched_end;
}

enum err
sweep_walk(struct sweep *s)
{
	struct walk *w = xcalloc(1, sizeof(*w));
	size_t i;
	enum err e;

	w->sweep = s;
	w->names = page_new();
	if ((e = scope_read(s->scope, list_rows, w)) != ERR_OK)
		w->n = 0;
	strike_off(w);
	if (w->n > 0 &&
	    (e = scope_read(s->scope, judge_leftovers, w)) != ERR_OK)
		w->done = 0;
	for (i = 0; i < w->n; i++)
		if (i < w->done && !w->is_matched[i])
			record_ours(s, &w->verdicts[i], w->rows[i].position);
		else if (i >= w->done && w->is_matched[i])
			heap_push(&s->heap, w->rows[i].position);
	if (w->done > 0)
		s->position = w->rows[w->done - 1].position + 1;
	if (e == ERR_OK) {
		s->can_walk = w->done == WALK_EVENTS;
		update_safe_place(s);
	}
	page_free(&w->names);
	free(w);
	return e;
}

void
sweep_give_up(struct sweep *s, uint64_t position)
{
	s->overdue = MAX(s->overdue, position);
	s->can_walk = s->can_walk || s->position < s->overdue;
}
