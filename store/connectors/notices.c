#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/json/object.h"
#include "lib/json/json.h"
#include "store/access/own_rights.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/connectors/filter.h"
#include "store/connectors/notices.h"
#include "store/events/derived_name.h"
#include "store/settings/stream.h"
#include "store/write/erasure_list.h"

/* One read ends when it has reached any of these. */
#define MAX_SCANNED 50000
#define MAX_NOTICES 1024
#define MAX_BYTES   (4 << 20)

#define MAX_LATER_METADATA 16 /* of a deletion, in which it may be undone */

static bool
is_full(const struct notices *n)
{
	return page_count(n->page) >= MAX_NOTICES ||
	       page_bytes(n->page) >= MAX_BYTES;
}

/* ERR_NO_EVENT: the connector gets no event of this stream. */
static enum err
check_stream(struct txn *tx, const struct notices *n, struct slice name)
{
	struct own_question q = {.stream = name};
	enum err e;

	if (!connector_filter_accepts_stream(n->filter, name))
		return ERR_NO_EVENT;
	e = own_rights_judge(tx, n->rights, &q, 1);
	return e == ERR_OK && q.right == OWN_RIGHT_NEVER_HELD ? ERR_NO_EVENT
							      : e;
}

/* The entry keeps no data or metadata. */
static enum err
add_entry(struct notices *n, const struct event *ev, struct entry **entry)
{
	const enum err e = page_add(n->page, entry);

	if (e == ERR_OK)
		(*entry)->event = (struct event){.position = ev->position,
		    .created = ev->created,
		    .id = ev->id};
	return e;
}

/* The stream that a record deletes; empty: none. */
static struct slice
find_deleted(const struct block_record *r, const struct event *ev)
{
	struct json_fault fault;
	struct settings s;

	if (r->number == EVENT_NUMBER_TOMB)
		return r->stream;
	return name_is_meta(r->stream) && settings_read(&s, ev, &fault) &&
		       settings_soft_deleted(&s)
		   ? name_base(r->stream)
		   : slice("", 0);
}

/* ERR_NO_EVENT: the metadata before this had deleted the stream already. */
static enum err
check_is_new(struct txn *tx, struct slice name, int64_t number)
{
	struct event before = {.number = number - 1};
	char meta[STREAM_MAX_META_NAME];
	struct json_fault fault;
	struct stream_record r;
	bool was_deleted;
	struct settings s;
	struct page *page;
	enum err e;

	if (number == 0 || number == EVENT_NUMBER_TOMB)
		return ERR_OK;
	page = page_new();
	if ((e = tbl_streams_get(tx, name_meta(meta, name), &r)) == ERR_OK)
		e = tbl_events_get(tx, page, r.id, &before);
	was_deleted = e == ERR_OK && settings_read(&s, &before, &fault) &&
		      settings_soft_deleted(&s);
	page_free(&page);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT || e == ERR_NO_STREAM ? ERR_OK : e;
	return was_deleted ? ERR_NO_EVENT : ERR_OK;
}

/*
 * The least $tb of the metadata that follows this number, or of some of it.
 * Metadata that is written to a deleted stream shows nothing, whatever it says:
 * the same commit recreates the stream.
 */
static enum err
find_least_truncation(
    struct txn *tx, struct slice name, int64_t number, int64_t *least)
{
	char meta[STREAM_MAX_META_NAME];
	struct page *page = page_new();
	struct json_fault fault;
	struct stream_record r;
	struct settings s;
	struct event ev;
	bool is_valid, was_deleted = true;
	int64_t n;
	enum err e = tbl_streams_get(tx, name_meta(meta, name), &r);

	for (n = number + 1;
	     e == ERR_OK && n <= MIN(r.last, number + MAX_LATER_METADATA);
	     n++) {
		ev = (struct event){.number = n};
		is_valid =
		    (e = tbl_events_get(tx, page, r.id, &ev)) == ERR_OK &&
		    settings_read(&s, &ev, &fault);
		if (is_valid && !was_deleted)
			*least = MIN(*least, s.truncate_before);
		was_deleted = is_valid && settings_soft_deleted(&s);
		page_reset(page);
	}
	page_free(&page);
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM ? ERR_OK : e;
}

/*
 * ERR_NO_EVENT: the stream has shown an event from before the deletion again.
 * A scavenge that removes the later metadata also removes the deletion.
 */
static enum err
check_still_holds(
    struct txn *tx, struct slice name, int64_t number, uint64_t deleted_at)
{
	struct stream_record r;
	uint64_t position;
	int64_t first;
	enum err e = tbl_streams_get(tx, name, &r);

	if (e != ERR_OK || r.is_deleted)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	first = r.settings.truncate_before;
	if ((e = find_least_truncation(tx, name, number, &first)) != ERR_OK ||
	    (first = MAX(first, r.first)) > r.last)
		return e;
	if ((e = tbl_events_locate(tx, r.id, &first, &position)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	return position < deleted_at ? ERR_NO_EVENT : ERR_OK;
}

static enum err
add_deletion(struct txn *tx, struct notices *n, const struct block_record *r)
{
	const int64_t number = r->number;
	char raw[STREAM_MAX_META_NAME];
	struct entry *entry;
	struct slice name;
	struct event ev;
	enum err e = event_decode(&ev, r->event);

	if (e != ERR_OK || (name = find_deleted(r, &ev)).n == 0)
		return e;
	if (name.n > sizeof(raw))
		return ERR_CORRUPT;
	/* The check may read other events, which ends the record's life. */
	name = slice(memcpy(raw, name.p, name.n), name.n);
	if ((e = check_stream(tx, n, name)) == ERR_OK &&
	    (e = check_is_new(tx, name, number)) == ERR_OK &&
	    (e = check_still_holds(tx, name, number, ev.position)) == ERR_OK &&
	    (e = add_entry(n, &ev, &entry)) == ERR_OK)
		e = page_copy(n->page, name, &entry->target_stream);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* ERR_NO_EVENT: the event is gone, or a purge has taken the name. */
static enum err
restore_name(struct txn *tx, json_t *item)
{
	char name[STREAM_MAX_META_NAME];
	struct all_row row;
	size_t n;
	enum err e =
	    tbl_all_get(tx, (uint64_t)object_int(item, "position"), &row);

	if (e != ERR_OK ||
	    (e = tbl_streams_name(tx, row.stream_id, name, &n)) != ERR_OK)
		return e;
	if (row.number != object_int(item, "eventNumber") ||
	    !derived_name_is_result(slice(name, n)))
		return ERR_NO_EVENT;
	json_object_set_new(item, "streamId", json_stringn(name, n));
	return ERR_OK;
}

static struct slice
text_of(const json_t *item, const char *member)
{
	return slice(object_text(item, member),
	    json_string_length(json_object_get(item, member)));
}

/*
 * Complete an item of a list.  ERR_NO_EVENT: it is not for this connector.
 * is_moved: its position is wrong, so only its stream and number name it.
 */
static enum err
prepare_item(
    struct txn *tx, const struct notices *n, json_t *item, bool is_moved)
{
	const struct event ev = {.type = text_of(item, "eventType")};
	const char *why;
	enum err e;

	if (json_object_get(item, "streamId") == NULL && !is_moved &&
	    (e = restore_name(tx, item)) != ERR_OK)
		return e;
	if (!name_check(text_of(item, "streamId"), &why) ||
	    (json_object_get(item, "eventType") != NULL &&
		!connector_filter_accepts(
		    n->filter, text_of(item, "streamId"), &ev)))
		return ERR_NO_EVENT;
	if (is_moved && json_object_del(item, "position") == 0) {
		json_object_del(item, "eventId");
		json_object_del(item, "eventType");
		object_set_int(
		    item, "lastNumber", object_int(item, "eventNumber"));
	}
	return check_stream(tx, n, text_of(item, "streamId"));
}

static enum err
add_items(struct notices *n, const struct event *ev, const json_t *items)
{
	char *text = json_dumps(items, JSON_COMPACT);
	struct entry *entry;
	enum err e = text != NULL ? add_entry(n, ev, &entry) : ERR_NO_MEMORY;

	if (e == ERR_OK)
		e = page_copy(n->page, slice_str(text), &entry->event.data);
	free(text);
	return e;
}

/* The event's data is not used after the first other read. */
static enum err
add_erasure(struct txn *tx, struct notices *n, const struct block_record *r)
{
	json_t *list, *items, *item;
	struct event ev;
	size_t i = 0;
	enum err e = event_decode(&ev, r->event);

	if (e != ERR_OK)
		return e;
	list = json_loadb(ev.data.p, ev.data.n, JSON_ALLOW_NUL, NULL);
	items = json_object_get(list, "events");
	while (e == ERR_OK && (item = json_array_get(items, i++)) != NULL)
		if ((e = prepare_item(tx, n, item,
			 object_int(list, "position") !=
			     (int64_t)ev.position)) == ERR_NO_EVENT) {
			json_array_remove(items, --i);
			e = ERR_OK;
		}
	if (e == ERR_OK && json_array_size(items) > 0)
		e = add_items(n, &ev, items);
	json_decref(list);
	return e;
}

/* Move next to the first list from there on.  ERR_NO_EVENT: there is none. */
static enum err
seek_list(struct txn *tx, struct notices *n)
{
	struct stream_record r;
	uint64_t position;
	int64_t number = 0;
	enum err e = tbl_streams_get(tx, slice_str(ERASURE_LIST_STREAM), &r);

	if (e == ERR_OK)
		e = tbl_events_find_position(tx,
		    (struct events_range){r.id, r.first, r.last},
		    (uint64_t)n->next, &number);
	if (e != ERR_OK || number > r.last)
		return e == ERR_OK || e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	if ((e = tbl_events_locate(tx, r.id, &number, &position)) == ERR_OK)
		n->next = (int64_t)position;
	return e == ERR_OK && n->next >= n->end ? ERR_NO_EVENT : e;
}

/*
 * Deletions need a scan: the index of their type lacks those that earlier
 * versions wrote, and those of system streams.  ERR_NO_EVENT: nothing is left.
 */
static enum err
visit_next(struct txn *tx, struct notices *n)
{
	struct block_record r;
	enum err e = n->with_deletions ? ERR_OK : seek_list(tx, n);

	if (e != ERR_OK ||
	    (e = event_log_next(tx, (uint64_t)n->next, &r)) != ERR_OK)
		return e;
	if ((n->next = (int64_t)block_record_position(&r) + 1) > n->end)
		return ERR_NO_EVENT;
	if (n->with_erasures && slice_is(r.stream, ERASURE_LIST_STREAM))
		return add_erasure(tx, n, &r);
	return n->with_deletions ? add_deletion(tx, n, &r) : ERR_OK;
}

enum err
notices_read(struct txn *tx, void *arg)
{
	struct notices *n = arg;
	size_t scanned = 0;
	enum err e =
	    n->with_deletions || n->with_erasures ? ERR_OK : ERR_NO_EVENT;

	page_reset(n->page);
	n->next = n->from;
	while (e == ERR_OK && n->next < n->end && !is_full(n) &&
	       scanned++ < MAX_SCANNED)
		e = visit_next(tx, n);
	if (e == ERR_NO_EVENT)
		n->next = n->end;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
