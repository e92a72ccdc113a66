/*
 * resolve_links - from link events to their targets: stream_resolve().
 */
#include "config.h"

#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/link_format.h"
#include "store/read/stream.h"

/*
 * Read the event that a link points to; entry->link says whether it was found.
 */
static enum err
resolve_target(struct txn *tx, struct page *pg, struct entry *entry,
    const struct stream *target)
{
	enum err e;

	entry->target.number = entry->target_number;
	e = stream_read_shown(tx, target, pg, &entry->target);
	if (e == ERR_OK) {
		entry->link = LINK_RESOLVED;
		entry->via_stream = entry->stream;
		entry->via = entry->event;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
resolve_entry(
    struct txn *tx, struct page *pg, struct entry *entry, struct stream *target)
{
	enum err e;

	entry->link = LINK_BROKEN;
	e = stream_lookup(tx, entry->target_stream, target);
	if (e == ERR_OK)
		return resolve_target(tx, pg, entry, target);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* The try has failed on an offloaded target: have later ones fetched with it.
 */
static void
fetch_later_targets(struct txn *tx, struct page *pg, size_t failed)
{
	struct stream_record r;
	struct slice name;
	uint64_t position;
	int64_t number;
	size_t i;

	for (i = failed + 1; i < page_count(pg); i++)
		if (link_parse(&page_entry(pg, i)->event, &number, &name) &&
		    tbl_streams_get(tx, name, &r) == ERR_OK &&
		    tbl_events_position(tx, r.id, number, &position) ==
			ERR_OK &&
		    !event_log_fetch_also(tx, position))
			return;
}

enum err
stream_resolve(
    struct txn *tx, struct page *pg, stream_may_read_f *may_read, void *arg)
{
	struct stream target;
	struct entry *entry;
	size_t i;
	enum err e;

	for (i = 0; i < page_count(pg); i++) {
		entry = page_entry(pg, i);
		if (entry->link != LINK_NONE)
			continue; /* of an index: it is resolved */
		if (!link_parse(&entry->event, &entry->target_number,
			&entry->target_stream))
			continue;
		e = resolve_entry(tx, pg, entry, &target);
		if (e == ERR_OK && may_read != NULL)
			e = may_read(tx, arg, &target);
		if (e == ERR_DENIED) {
			entry->link = LINK_BROKEN;
			entry->target = (struct event){0};
		} else if (e != ERR_OK) {
			if (e == ERR_DEADLOCK && tx->lacks_chunk)
				fetch_later_targets(tx, pg, i);
			return e;
		}
	}
	return ERR_OK;
}
