#include "config.h"

#include "lib/buf.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/groups.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/groups/export.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/export/export.h"
#include "store/maintenance/export/numbering.h"
#include "store/maintenance/export/stand_ins.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define EVENTS_AT_ONCE  256
#define STREAMS_AT_ONCE 500
#define BLOCKS_AT_ONCE  5000
#define BYTES_AT_ONCE   65536 /* of a stream's lines, before they are written */

struct work {
	struct export *x;
	struct store *store;
	struct buf lines;
	struct page *page;
	size_t want; /* events at once; fewer if they are long */
	bool is_cut; /* the page ends at damage */
	struct stand_ins stand_ins;

	struct group_key group; /* the last one that was printed */

	/* Of a whole export, if the header says that the store was moved in. */
	struct numbering_header header;
	struct numbering_queue queue;
	struct buf cursors; /* of the queue's blocks, as lines */
	struct numbering_cursor cursor;
	struct buf document;
	int64_t documents; /* that were printed */
};

static enum err
write_lines(struct work *w)
{
	enum err e = ERR_OK;

	if (buf_failed(&w->lines))
		return ERR_NO_MEMORY;
	if (w->lines.n > 0)
		e = w->x->write(w->x->arg, buf_slice(&w->lines));
	buf_reset(&w->lines);
	return e;
}

/* Say which number comes next in a stream that has no event to show it. */
static void
add_next(struct buf *lines, struct slice name, const struct stream_record *r)
{
	struct event_line l = {.stream = name, .is_next = true};

	l.event.number = r->first;
	if (r->first > 0 && r->first > r->last && !r->is_deleted)
		event_line_print(lines, &l);
}

/* A tbl_streams_each_f.  ERR_TOO_LARGE: enough streams for one snapshot. */
static enum err
look_at_stream(void *arg, struct slice name, const struct stream_record *r)
{
	struct export_names *n = arg;

	add_next(n->lines, name, r);
	memcpy(n->last, name.p, name.n);
	n->last_len = name.n;
	return ++n->looked_at < STREAMS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

enum err
export_empty_streams(struct txn *tx, void *names)
{
	struct export_names *n = names;
	struct tbl_streams_walk walk = {
	    .after = n->after, .each = look_at_stream, .arg = n};
	enum err e;

	buf_reset(n->lines);
	n->looked_at = n->last_len = 0;
	e = tbl_streams_each(tx, &walk);
	n->is_over = e == ERR_OK;
	return e == ERR_TOO_LARGE ? ERR_OK : e;
}

static void
add_event(struct work *w, const struct entry *entry, bool is_lost)
{
	const struct event_line l = {
	    .stream = entry->stream, .is_lost = is_lost, .event = entry->event};

	event_line_print(&w->lines, &l);
	w->x->events++;
	w->x->position = entry->event.position + 1;
	w->x->stand_ins += is_lost || (entry->event.flags & EVENT_LOST) != 0;
	w->x->lost_events += is_lost;
	if (is_lost)
		w->x->on_lost(w->x->arg, entry);
}

static enum err
read_all(struct txn *tx, void *arg)
{
	struct work *w = arg;
	enum err e;

	page_reset(w->page);
	e = stream_all(tx, w->x->position, w->want, w->page);
	w->is_cut = stand_ins_are_needed(e);
	return w->is_cut ? ERR_OK : e;
}

/* A tbl_indexes_each_f.  ERR_TOO_LARGE: enough blocks for one snapshot. */
static enum err
queue_block(void *arg, const struct index_key *key, const struct index_block *b)
{
	struct work *w = arg;
	const struct numbering_slot slot = {
	    b->last < w->x->end ? b->last : w->x->end - 1, w->cursors.n};

	w->cursor = (struct numbering_cursor){*key, b->number};
	numbering_print_cursor(&w->cursors, &w->cursor);
	buf_add_char(&w->cursors, '\n');
	buf_add(&w->queue.slots, &slot, sizeof(slot));
	if (buf_failed(&w->cursors) || buf_failed(&w->queue.slots))
		return ERR_NO_MEMORY;
	return w->queue.slots.n / sizeof(slot) % BLOCKS_AT_ONCE == 0
		   ? ERR_TOO_LARGE
		   : ERR_OK;
}

/* If it runs again, it goes on after the last block that it queued. */
static enum err
queue_blocks(struct txn *tx, void *arg)
{
	struct work *w = arg;
	const struct tbl_indexes_walk walk = {.key = w->cursor.key,
	    .number = w->cursor.block,
	    .each = queue_block,
	    .arg = w};

	return tbl_indexes_each(tx, &walk);
}

static void
add_document(struct work *w, const char *type, uint64_t position)
{
	struct event_line l = {.stream = slice_str(NUMBERING_STREAM),
	    .event = {.number = w->documents++,
		.position = position,
		.flags = EVENT_DATA_IS_JSON,
		.type = slice_str(type),
		.data = buf_slice(&w->document)}};

	guid_from_name(&l.event.id, l.event.data);
	event_line_print(&w->lines, &l);
	buf_fail_with(&w->lines, &w->document);
}

/* Its index may have been retired since it was queued. */
static enum err
print_block(struct txn *tx, void *arg)
{
	struct work *w = arg;
	enum err e;

	buf_reset(&w->document);
	e = numbering_print_block(tx, &w->document, &w->cursor, w->x->end);
	if (stand_ins_are_needed(e)) {
		buf_reset(&w->document);
		w->x->lost_blocks++;
		return ERR_OK;
	}
	return e == ERR_NO_EVENT && w->document.n == 0 ? ERR_OK : e;
}

/* Add the blocks of indexes that end below a position. */
static enum err
add_blocks(struct work *w, uint64_t end)
{
	const struct numbering_slot *slot;
	struct slice rest;
	enum err e = ERR_OK;

	while (e == ERR_OK && (slot = numbering_pop(&w->queue, end)) != NULL) {
		rest = slice_from(buf_slice(&w->cursors), slot->offset);
		if (!numbering_parse_cursor(
			&w->cursor, slice_take(&rest, '\n')))
			return ERR_CORRUPT;
		if ((e = transaction_read(w->store, print_block, w)) == ERR_OK)
			e = buf_error(&w->document);
		if (e == ERR_OK && w->document.n > 0)
			add_document(w, NUMBERING_BLOCK, slot->position);
		if (e == ERR_OK && w->lines.n >= BYTES_AT_ONCE)
			e = write_lines(w);
	}
	return e;
}

static enum err
add_page(struct work *w, bool is_lost)
{
	size_t i, n = page_count(w->page);
	struct entry *entry;
	enum err e;

	for (i = 0; i < n; i++) {
		entry = page_entry(w->page, i);
		if (entry->event.position >= w->x->end)
			break;
		if ((e = add_blocks(w, entry->event.position)) != ERR_OK)
			return e;
		add_event(w, entry, is_lost);
	}
	if (i < n || (n < w->want && !w->is_cut))
		w->x->position = w->x->end;
	return write_lines(w);
}

static enum err
pass_damage(struct work *w)
{
	uint64_t next = w->x->position;
	enum err e = stand_ins_read(&w->stand_ins, &next, w->page);

	if (e == ERR_OK && (e = add_page(w, true)) == ERR_OK)
		w->x->position = next;
	return e;
}

/* Go on until at least so many events are written, or all. */
static enum err
export_events(struct work *w, uint64_t count)
{
	enum err e = ERR_OK;

	while (
	    e == ERR_OK && w->x->position < w->x->end && w->x->events < count) {
		e = transaction_read(w->store, read_all, w);
		if (e == ERR_TOO_LARGE && w->want > 1) {
			w->want /= 2;
			e = ERR_OK;
		} else if (e == ERR_OK) {
			e = w->is_cut && page_count(w->page) == 0
				? pass_damage(w)
				: add_page(w, false);
		}
	}
	return e;
}

/*
 * If positions are to be kept, the first events must be in an import's first
 * batch (import_positions_begin()), however many emptied streams there are.
 */
static enum err
export_emptied(struct work *w)
{
	struct export_names names = {.lines = &w->lines};
	char after[STREAM_MAX_META_NAME];
	enum err e;

	do {
		memcpy(after, names.last, names.last_len);
		names.after = slice(after, names.last_len);
		e = transaction_read(w->store, export_empty_streams, &names);
		if (e == ERR_OK)
			e = write_lines(w);
		if (e == ERR_OK && w->header.is_migrated)
			e = export_events(w, EVENTS_AT_ONCE);
	} while (e == ERR_OK && !names.is_over);
	return e;
}

static enum err
export_moved(struct work *w)
{
	enum err e;

	do
		e = transaction_read(w->store, queue_blocks, w);
	while (e == ERR_TOO_LARGE);
	numbering_print_header(&w->document, &w->header);
	add_document(w, NUMBERING_HEADER, 0);
	if (e != ERR_OK || (e = write_lines(w)) != ERR_OK ||
	    (e = export_emptied(w)) != ERR_OK ||
	    (e = export_events(w, UINT64_MAX)) != ERR_OK ||
	    (e = add_blocks(w, w->x->end)) != ERR_OK)
		return e;
	buf_reset(&w->document);
	buf_add_str(&w->document, "{}");
	add_document(w, NUMBERING_END, w->x->end - 1);
	return write_lines(w);
}

static enum err
read_header(struct txn *tx, void *arg)
{
	struct numbering_header *h = arg;
	const enum err e = numbering_read_header(tx, h);

	return stand_ins_are_needed(e) && h->floor > 0 ? ERR_OK : e;
}

static enum err
export_all(struct work *w)
{
	enum err e = transaction_read(w->store, read_header, &w->header);

	if (e != ERR_OK)
		return e;
	w->x->end = w->header.end;
	w->stand_ins = (struct stand_ins){
	    .store = w->store, .end = w->x->end, .window = EXPORT_WINDOW};
	if (w->header.is_migrated && w->x->end > 0)
		return export_moved(w);
	e = export_emptied(w);
	return e == ERR_OK ? export_events(w, UINT64_MAX) : e;
}

/* A stream, or its metastream: their events are merged in the order of $all. */
struct source {
	struct slice name;
	struct stream_record record; /* id 0: there is no such stream */
	struct page *page;
	size_t at;         /* in the page */
	int64_t next;      /* the number to read from */
	bool is_exhausted; /* no events follow those of the page */
	bool is_lost;      /* the page has a stand-in */
};

/* For the first event from this number on, which cannot be read. */
static enum err
add_stand_in(struct txn *tx, struct source *s, int64_t number)
{
	struct all_row row = {.stream_id = s->record.id, .number = number};
	size_t n = 1;
	const enum err e = tbl_events_list(tx, row, &row, &n);

	if (e != ERR_OK)
		return e;
	s->is_lost = true;
	return n == 1 && row.stream_id == s->record.id
		   ? stand_ins_add(tx, &row, s->page)
		   : ERR_CORRUPT;
}

static enum err
add_tombstone(struct txn *tx, struct source *s)
{
	struct entry *entry;
	struct event ev = {.number = EVENT_NUMBER_TOMB};
	enum err e;

	s->is_exhausted = true;
	e = tbl_events_get(tx, s->page, s->record.id, &ev);
	if (stand_ins_are_needed(e))
		return add_stand_in(tx, s, EVENT_NUMBER_TOMB);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	if ((e = page_add(s->page, &entry)) == ERR_OK)
		entry->event = ev;
	return e;
}

/* No event has one of the next numbers: go on behind them. */
static enum err
pass_gap(struct txn *tx, struct source *s)
{
	struct events_gap gap;
	enum err e = tbl_events_find_gap(tx, s->record.id, s->next, &gap);

	if (e == ERR_OK)
		s->next = gap.to + 1;
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

static enum err
read_source(struct txn *tx, void *arg)
{
	struct source *s = arg;
	const struct stream_record *r = &s->record;
	struct events_range range;
	enum err e;

	page_reset(s->page);
	s->at = 0;
	s->is_lost = false;
	e = tbl_streams_get(tx, s->name, &s->record);
	s->is_exhausted = e == ERR_NO_STREAM;
	if (e != ERR_OK)
		return s->is_exhausted ? ERR_OK : e;
	if (s->next < r->first)
		s->next = r->first;
	if (s->next > r->last && r->is_deleted)
		return add_tombstone(tx, s);
	s->is_exhausted = s->next > r->last;
	if (s->is_exhausted)
		return ERR_OK;
	range = (struct events_range){.stream_id = r->id,
	    .from = s->next,
	    .to = s->next + EVENTS_AT_ONCE - 1};
	if (range.to > r->last)
		range.to = r->last;
	e = tbl_events_read(tx, s->page, &range);
	if (e == ERR_OK && page_count(s->page) == 0)
		return pass_gap(tx, s);
	if (stand_ins_are_needed(e))
		return page_count(s->page) > 0 ? ERR_OK
					       : add_stand_in(tx, s, s->next);
	/* The events are long: go on with those that fit. */
	return e == ERR_TOO_LARGE && page_count(s->page) > 0 ? ERR_OK : e;
}

/* Find the source's next event; NULL: there is none. */
static enum err
find_next(struct work *w, struct source *s, const struct event **ev)
{
	enum err e = ERR_OK;

	*ev = NULL;
	while (e == ERR_OK && s->at == page_count(s->page) && !s->is_exhausted)
		e = transaction_read(w->store, read_source, s);
	if (e != ERR_OK || s->at == page_count(s->page))
		return e;
	*ev = &page_entry(s->page, s->at)->event;
	if ((*ev)->position >= w->x->end)
		*ev = NULL;
	return ERR_OK;
}

static void
add_next_event(struct work *w, struct source *s, const struct event *ev)
{
	struct entry *entry = page_entry(s->page, s->at);

	entry->stream = s->name;
	add_event(w, entry, s->is_lost);
	s->next = ev->number;
	s->next += ev->number < EVENT_NUMBER_TOMB;
	s->at++;
}

static enum err
merge_events(struct work *w, struct source *a, struct source *b)
{
	const struct event *x, *y;
	enum err e;

	for (;;) {
		if ((e = find_next(w, a, &x)) != ERR_OK ||
		    (e = find_next(w, b, &y)) != ERR_OK)
			return e;
		if (x == NULL && y == NULL)
			return write_lines(w);
		if (y == NULL || (x != NULL && x->position < y->position))
			add_next_event(w, a, x);
		else
			add_next_event(w, b, y);
		if (w->lines.n >= BYTES_AT_ONCE &&
		    (e = write_lines(w)) != ERR_OK)
			return e;
	}
}

static enum err
export_stream(struct work *w)
{
	/* With room for the metastream of a metastream. */
	char raw[STREAM_MAX_META_NAME + 2];
	struct source s[] = {{.name = w->x->stream, .page = page_new()},
	    {.name = name_meta(raw, w->x->stream), .page = page_new()}};
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < 2 && e == ERR_OK; i++) {
		e = transaction_read(w->store, read_source, &s[i]);
		add_next(&w->lines, s[i].name, &s[i].record);
	}
	if (e == ERR_OK && s[0].record.id == 0 && s[1].record.id == 0)
		e = ERR_NO_STREAM;
	if (e == ERR_OK)
		e = merge_events(w, &s[0], &s[1]);
	page_free(&s[0].page);
	page_free(&s[1].page);
	return e;
}

static enum err
look_at_group(struct txn *tx, void *arg)
{
	struct work *w = arg;
	struct group_key key = w->group;
	enum err e;

	buf_reset(&w->lines);
	e = group_export_next(tx, w->x->stream, &key, &w->lines);
	if (stand_ins_are_needed(e) &&
	    !slice_eq(slice(key.raw, key.n), slice(w->group.raw, w->group.n))) {
		buf_reset(&w->lines);
		w->x->lost_groups++;
		e = ERR_OK;
	}
	if (e == ERR_OK)
		w->group = key;
	return e;
}

/*
 * They stand behind the events that they name.  Each has a snapshot of its own.
 */
static enum err
export_groups(struct work *w)
{
	enum err e = ERR_OK;

	while (e == ERR_OK)
		if ((e = transaction_read(w->store, look_at_group, w)) ==
		    ERR_OK)
			e = write_lines(w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
export_run(struct store *st, struct export *x)
{
	struct work w = {
	    .x = x, .store = st, .page = page_new(), .want = EVENTS_AT_ONCE};
	enum err e;

	x->events = x->position = x->stand_ins = 0;
	x->lost_events = x->lost_groups = x->lost_blocks = 0;
	if ((e = transaction_read_end(st, &x->end)) == ERR_OK)
		e = x->stream.n > 0 ? export_stream(&w) : export_all(&w);
	if (e == ERR_OK)
		e = export_groups(&w);
	buf_fini(&w.lines);
	buf_fini(&w.document);
	buf_fini(&w.cursors);
	buf_fini(&w.stand_ins.rows);
	buf_fini(&w.queue.slots);
	page_free(&w.page);
	return e;
}
