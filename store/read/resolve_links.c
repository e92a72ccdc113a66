/*
 * resolve_links - from link events to their targets: stream_resolve().
 */
#include "config.h"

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
			return e;
		}
	}
	return ERR_OK;
}
