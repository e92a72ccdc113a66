#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "lib/json/string.h"
#include "store/bdb/tables/events.h"
#include "store/events/derived_name.h"
#include "store/write/append.h"
#include "store/write/erasure.h"
#include "store/write/erasure_list.h"
#include "store/write/rows.h"

/* Every definition is announced there: see store/connectors/connector.h. */
#define ANY_CONNECTOR NAME_OF_CONNECTORS "-changes"

/* Of one stream.  The last range covers all further gaps. */
#define MAX_GAPS 256

struct listing {
	struct txn *tx;
	struct page *page;
	struct buf items;
	struct slice fields; /* of the item in hand */
};

static void
begin_item(struct listing *l, struct slice stream, int64_t number)
{
	buf_add_str(&l->items, l->items.n > 0 ? ",{" : "{");
	if (!name_is_system(stream)) {
		buf_add_str(&l->items, "\"streamId\":");
		json_quote(&l->items, stream);
		buf_add_char(&l->items, ',');
	}
	if (l->fields.n > 0) {
		buf_add_str(&l->items, "\"fields\":");
		json_quote(&l->items, l->fields);
		buf_add_char(&l->items, ',');
	}
	buf_printf(&l->items, "\"eventNumber\":%" PRId64, number);
}

static void
add_scavenged(struct listing *l, struct slice stream, struct events_gap range)
{
	if (name_is_system(stream))
		return;
	begin_item(l, stream, range.from);
	buf_printf(&l->items, ",\"lastNumber\":%" PRId64 "}", range.to);
}

static enum err
add_item(struct listing *l, const struct erasure_item *item)
{
	struct event ev = {.number = item->number};
	char id[GUID_TEXT_LEN + 1];
	struct stream_record r;
	enum err e = tbl_streams_get(l->tx, item->stream, &r);

	page_reset(l->page);
	l->fields = item->fields;
	if (e != ERR_OK || derived_name_is_parked(item->stream))
		return e == ERR_NO_STREAM ? ERR_OK : e;
	if ((e = tbl_events_get(l->tx, l->page, r.id, &ev)) == ERR_NO_EVENT)
		add_scavenged(
		    l, item->stream, (struct events_gap){ev.number, ev.number});
	if (e != ERR_OK || erasure_is_done(item->stream, &ev))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	guid_print(id, &ev.id);
	begin_item(l, item->stream, ev.number);
	buf_printf(&l->items,
	    ",\"position\":%" PRIu64 ",\"eventId\":\"%s\",\"eventType\":",
	    ev.position, id);
	json_quote(&l->items, ev.type);
	buf_add_char(&l->items, '}');
	return ERR_OK;
}

/* Add the chosen numbers of a stream that have no event. */
static enum err
add_gaps(struct listing *l, struct slice stream, struct events_gap chosen)
{
	struct stream_record r;
	struct events_gap gap;
	uint64_t id;
	size_t n;
	enum err e = tbl_streams_get(l->tx, stream, &r);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	chosen.to = MIN(chosen.to, r.last);
	if (chosen.from < r.first && chosen.from <= chosen.to) {
		gap = (struct events_gap){
		    chosen.from, MIN(chosen.to, r.first - 1)};
		add_scavenged(l, stream, gap);
		chosen.from = r.first;
	}
	for (n = 1, id = r.id; chosen.from <= chosen.to; n++) {
		e = tbl_events_next_gap(l->tx, &id, chosen.from, &gap);
		if (e != ERR_OK || id != r.id || gap.from > chosen.to)
			break;
		gap.from = MAX(gap.from, chosen.from);
		gap.to = n < MAX_GAPS ? MIN(gap.to, chosen.to) : chosen.to;
		add_scavenged(l, stream, gap);
		chosen.from = gap.to + 1;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * The record that ends an erasure says what was chosen.  It is read here, since
 * a member with an older release forwards nothing else.
 */
static enum err
add_chosen(struct listing *l, const struct new_event *record)
{
	struct events_gap chosen = {0, EVENT_NUMBER_TOMB - 1};
	struct json_value data, stream;
	struct buf name = {0};
	struct event ev;
	enum err e =
	    event_decode(&ev, slice(record->record, record->record_len));

	if (e != ERR_OK || !slice_is(ev.type, ERASURE_COMPLETED) ||
	    !json_parse(&data, ev.data, NULL) ||
	    (stream = json_member(data, "stream")).kind != JSON_KIND_STRING)
		return e;
	if (json_int(json_member(data, "number").text, &chosen.from))
		chosen.to = chosen.from;
	l->fields = json_member(data, "fields").text;
	json_unescape(&name, stream.text);
	if ((e = buf_error(&name)) == ERR_OK)
		e = add_gaps(l, buf_slice(&name), chosen);
	buf_fini(&name);
	return e;
}

/* An erasure goes ahead even if somebody has deleted the list's stream. */
static enum err
append_list(struct append_batch *batch, struct slice items)
{
	const struct slice stream = slice_str(ERASURE_LIST_STREAM);
	struct event ev = {
	    .type = slice_str("$EventsErased"), .flags = EVENT_DATA_IS_JSON};
	struct buf data = {0};
	enum err e, outcome;

	buf_printf(&data, "{\"position\":%" PRIu64 ",\"events\":[",
	    rows_next_position(batch->rows, stream));
	buf_add_slice(&data, items);
	buf_add_str(&data, "]}");
	ev.data = buf_slice(&data);
	guid_random(&ev.id);
	if ((e = buf_error(&data)) == ERR_OK)
		e = append_as_server(batch, stream, &ev, &outcome);
	buf_fini(&data);
	return e;
}

enum err
erasure_list_write(const struct erasure *er, const struct append *a,
    struct append_batch *batch)
{
	struct listing l = {.tx = batch->rows->tx};
	struct stream_record unused;
	size_t i;
	enum err e = tbl_streams_get(l.tx, slice_str(ANY_CONNECTOR), &unused);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	l.page = page_new();
	if (a->n > 0)
		e = add_chosen(&l, &a->events[0]);
	for (i = 0; i < er->n && e == ERR_OK; i++)
		e = add_item(&l, &er->items[i]);
	if (e == ERR_OK && (e = buf_error(&l.items)) == ERR_OK && l.items.n > 0)
		e = append_list(batch, buf_slice(&l.items));
	buf_fini(&l.items);
	page_free(&l.page);
	return e;
}
