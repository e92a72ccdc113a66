#include "config.h"

#include "store/events/field_erasure.h"
#include "store/maintenance/export/comparison.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/export/event_line.h"
#include "store/read/stream.h"

struct counterpart {
	struct txn *tx;
	struct page *page;
	struct stream_record record;
	struct event event;
};

/* Rows past the record's last number are not committed. */
static bool
has_reached(const struct stream_record *r, int64_t number)
{
	return number == EVENT_NUMBER_TOMB ? r->is_deleted : number <= r->last;
}

static enum err
read_counterpart(struct counterpart *c, int64_t number)
{
	if (number < c->record.first || !has_reached(&c->record, number))
		return ERR_NO_EVENT;
	page_reset(c->page);
	c->event = (struct event){.number = number};
	return tbl_events_get(c->tx, c->page, c->record.id, &c->event);
}

/*
 * A stream can have an id twice, so the event's own number is tried first.
 * ERR_NO_EVENT: *absence says why.
 */
static enum err
find_counterpart(
    struct counterpart *c, const struct event *ev, enum event_presence *absence)
{
	int64_t number;
	enum err e = read_counterpart(c, ev->number);

	if (e == ERR_OK ? guid_cmp(&c->event.id, &ev->id) == 0
			: e != ERR_NO_EVENT)
		return e;
	e = tbl_event_ids_get(c->tx, c->record.id, &ev->id, &number);
	if (e == ERR_OK && has_reached(&c->record, number)) {
		*absence = PRESENCE_SCAVENGED;
		return read_counterpart(c, number);
	}
	if (c->record.forgotten > 0 && ev->number < c->record.first)
		*absence = PRESENCE_UNKNOWN;
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

static bool
has_same_content(
    struct slice stream, const struct event *a, const struct event *b)
{
	return slice_eq(a->type, b->type) &&
	       (((a->flags | b->flags) & EVENT_ERASED) != 0 ||
		   event_has_erased_fields(stream, a) ||
		   event_has_erased_fields(stream, b) ||
		   slice_eq(a->data, b->data));
}

static bool
has_lost_more(struct slice stream, const struct event *a, const struct event *b)
{
	return (b->flags & EVENT_ERASED) == 0 &&
	       ((a->flags & EVENT_ERASED) != 0 ||
		   (event_has_erased_fields(stream, a) &&
		       !(slice_eq(a->data, b->data) &&
			   slice_eq(a->metadata, b->metadata))));
}

static enum err
check_visibility(const struct counterpart *c, struct slice name,
    enum event_presence *presence)
{
	struct stream stream;
	const enum err e = stream_lookup(c->tx, name, &stream);

	*presence = c->event.number == EVENT_NUMBER_TOMB ||
			    (e == ERR_OK && stream_shows(&stream, &c->event))
			? PRESENCE_SHARED
			: PRESENCE_DELETED;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

enum err
comparison_look_up(struct txn *tx, const struct event_line *l,
    struct page *page, struct comparison *out)
{
	struct counterpart c = {.tx = tx, .page = page};
	const struct event *ev = &l->event;
	enum err e = tbl_streams_get(tx, l->stream, &c.record);

	*out = (struct comparison){.presence = PRESENCE_MISSING};
	if (e == ERR_OK)
		e = find_counterpart(&c, ev, &out->presence);
	/* An event that the store cannot read is missing too. */
	if (e == ERR_CORRUPT)
		*out = (struct comparison){.presence = PRESENCE_MISSING};
	if (e != ERR_OK)
		return e == ERR_CORRUPT || e == ERR_NO_STREAM ||
			       e == ERR_NO_EVENT
			   ? ERR_OK
			   : e;
	if (!has_same_content(l->stream, &c.event, ev)) {
		out->presence = PRESENCE_MISSING;
		return ERR_OK;
	}
	out->is_in_place =
	    c.event.position == ev->position && c.event.created == ev->created;
	if (!has_lost_more(l->stream, &c.event, ev))
		return check_visibility(&c, l->stream, &out->presence);
	out->presence = PRESENCE_ERASED;
	return ERR_OK;
}
