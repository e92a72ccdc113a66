#include "config.h"

#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/index/cursor.h"
#include "store/index/settings.h"
#include "store/maintenance/erasure/scan.h"

/* Appends wait while the old records are written to the log. */
#define ENOUGH_BYTES (1u << 20)

static bool
has_capacity(const struct erasure_scan *s, size_t scanned)
{
	return scanned < ERASURE_MAX_EVENTS &&
	       page_bytes(s->page) < ENOUGH_BYTES;
}

static enum err
add_event(struct erasure_scan *s, struct slice stream, uint64_t stream_id,
    const struct event *ev)
{
	struct entry *entry;
	enum err e = page_add(s->page, &entry);

	if (e != ERR_OK)
		return e;
	s->stream_ids[page_count(s->page) - 1] = stream_id;
	entry->event = *ev;
	return page_copy(s->page, stream, &entry->stream);
}

/* Add the event with the next number, or pass the gap that is there. */
static enum err
add_next_number(struct txn *tx, struct erasure_scan *s, uint64_t stream_id)
{
	struct event ev = {.number = s->next++};
	struct events_gap gap;
	enum err e = tbl_events_get(tx, s->page, stream_id, &ev);

	if (e == ERR_OK) {
		s->is_done = ev.position >= s->end;
		return s->is_done
			   ? ERR_OK
			   : add_event(s, s->choice.stream, stream_id, &ev);
	}
	if (e == ERR_NO_EVENT &&
	    (e = tbl_events_find_gap(tx, stream_id, ev.number, &gap)) == ERR_OK)
		s->next = gap.to + 1;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
scan_stream(struct txn *tx, struct erasure_scan *s)
{
	const int64_t only = s->choice.number;
	struct stream_record r;
	int64_t last;
	size_t n;
	enum err e = tbl_streams_get(tx, s->choice.stream, &r);

	if (e != ERR_OK)
		return e;
	if (r.last == EVENT_NUMBER_NONE && !r.is_deleted)
		return ERR_NO_STREAM;
	if (only > r.last)
		return ERR_NO_EVENT;
	last = only == EVENT_NUMBER_NONE ? r.last : only;
	if (s->next < r.first)
		s->next = r.first;
	if (s->next < only)
		s->next = only;
	for (n = 0; s->next <= last && !s->is_done && has_capacity(s, n); n++)
		if ((e = add_next_number(tx, s, r.id)) != ERR_OK)
			return e;
	s->is_done = s->is_done || s->next > last;
	return ERR_OK;
}

/* An index keeps the entries of events that have been scavenged. */
static enum err
add_indexed(
    struct txn *tx, struct erasure_scan *s, const struct index_entry *at)
{
	struct event ev = {.number = at->number};
	char name[STREAM_MAX_META_NAME];
	size_t n;
	enum err e = tbl_events_get(tx, s->page, at->stream_id, &ev);

	s->next = (int64_t)at->position + 1;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	e = tbl_streams_name(tx, at->stream_id, name, &n);
	return e == ERR_OK ? add_event(s, slice(name, n), at->stream_id, &ev)
			   : e;
}

static enum err
scan_tag(struct txn *tx, struct erasure_scan *s)
{
	struct index_name name = {.kind = INDEX_TAG, .of = s->choice.tag};
	struct index_cursor c = {.tx = tx};
	size_t n;
	enum err e = index_settings_require(tx, &name);

	if (e != ERR_OK)
		return e;
	index_key_make(&c.key, &name);
	if ((e = index_cursor_open(&c)) == ERR_OK)
		e = index_cursor_seek(&c, (uint64_t)s->from);
	for (n = 0; e == ERR_OK; n++) {
		s->is_done =
		    c.is_done || index_cursor_entry(&c)->position >= s->end;
		if (s->is_done || !has_capacity(s, n))
			break;
		if ((e = add_indexed(tx, s, index_cursor_entry(&c))) == ERR_OK)
			e = index_cursor_step(&c);
	}
	return e;
}

enum err
erasure_scan_read(struct txn *tx, void *scan)
{
	struct erasure_scan *s = scan;

	page_reset(s->page);
	s->next = s->from;
	s->is_done = false;
	return s->choice.stream.n > 0 ? scan_stream(tx, s) : scan_tag(tx, s);
}
