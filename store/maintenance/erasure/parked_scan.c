#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/streams.h"
#include "store/events/derived_name.h"
#include "store/events/field_erasure.h"
#include "store/events/link_format.h"
#include "store/index/settings.h"
#include "store/maintenance/erasure/parked_scan.h"
#include "store/process/transaction.h"

#define MAX_READS 256 /* messages or streams in one snapshot */
#define MAX_LINKS 4   /* from a message to its event */

/* A transaction that is retried continues where it left off. */
struct progress {
	struct parked_scan *scan;
	struct page *page;
	char raw[STREAM_MAX_META_NAME];
	struct slice stream; /* that is being read */
	uint64_t stream_id;
	int64_t next, last;
	bool is_done;
};

/*
 * Replace an entry of an index by its event.  ERR_DELETED: the event has left
 * the index, as an erased or a scavenged one does.
 */
static enum err
resolve_entry(struct txn *tx, struct page *pg, struct erasure_item *at)
{
	struct index_entry entries[INDEX_BLOCK] = {{0}};
	const struct index_entry *entry = &entries[at->number % INDEX_BLOCK];
	char name[STREAM_MAX_META_NAME];
	struct index_block block;
	struct index_name index;
	struct index_key key;
	size_t n;
	enum err e;

	if (!index_name_parse(at->stream, &index))
		return ERR_OK;
	if ((e = index_settings_resolve(tx, &index)) != ERR_OK)
		return e;
	index_key_make(&key, &index);
	e = tbl_indexes_get(
	    tx, &key, (uint64_t)at->number / INDEX_BLOCK, &block);
	if (e == ERR_OK)
		index_block_read(&block, entries);
	else if (e != ERR_NO_EVENT)
		return e;
	if (index_entry_is_gap(entry))
		return e == ERR_OK || index_is_of_content(index.kind)
			   ? ERR_DELETED
			   : ERR_NO_EVENT;
	at->number = entry->number;
	e = tbl_streams_name(tx, entry->stream_id, name, &n);
	return e == ERR_OK ? page_copy(pg, slice(name, n), &at->stream) : e;
}

/* Replace a link by its target.  ERR_DELETED: that is erased, or chosen. */
static enum err
follow_link(struct txn *tx, const struct progress *p, struct event *ev)
{
	struct stream_record record;
	struct erasure_item at;
	const char *why;
	enum err e;

	if (!link_parse(ev, &at.number, &at.stream) || at.number < 0 ||
	    !name_check(at.stream, &why))
		return ERR_NO_EVENT;
	if ((e = resolve_entry(tx, p->page, &at)) != ERR_OK)
		return e;
	if (p->scan->is_chosen(p->scan->arg, &at))
		return ERR_DELETED;
	ev->number = at.number;
	if ((e = tbl_streams_get(tx, at.stream, &record)) != ERR_OK ||
	    (e = tbl_events_get(tx, p->page, record.id, ev)) != ERR_OK)
		return e;
	return (ev->flags & EVENT_ERASED) != 0 ||
		       event_has_erased_fields(at.stream, ev)
		   ? ERR_DELETED
		   : ERR_OK;
}

static enum err
add_found(const struct progress *p)
{
	struct parked_scan *s = p->scan;
	struct erasure_item item = {.number = p->next};
	enum err e = ERR_OK;

	if (s->n > 0 && slice_eq(s->found[s->n - 1].stream, p->stream))
		item.stream = s->found[s->n - 1].stream;
	else if ((e = page_copy(s->names, p->stream, &item.stream)) != ERR_OK)
		return e;
	s->found = xrealloc(s->found, (s->n + 1) * sizeof(item));
	s->found[s->n++] = item;
	return e;
}

static enum err
check_message(struct txn *tx, struct progress *p)
{
	struct event ev = {.number = p->next};
	int i;
	enum err e;

	page_reset(p->page);
	e = tbl_events_get(tx, p->page, p->stream_id, &ev);
	if (e == ERR_OK && erasure_is_done(p->stream, &ev))
		return ERR_OK;
	for (i = 0; i < MAX_LINKS && e == ERR_OK; i++)
		e = follow_link(tx, p, &ev);
	if (e == ERR_DELETED)
		return add_found(p);
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM ? ERR_OK : e;
}

/* A tbl_streams_each_f.  ERR_TAKEN ends the walk. */
static enum err
enter_stream(void *arg, struct slice name, const struct stream_record *r)
{
	struct progress *p = arg;

	memcpy(p->raw, name.p, name.n);
	p->stream = slice(p->raw, name.n);
	p->stream_id = r->id;
	p->next = r->first;
	p->last = derived_name_is_parked(name) ? r->last : EVENT_NUMBER_NONE;
	return ERR_TAKEN;
}

static enum err
next_stream(struct txn *tx, struct progress *p)
{
	const struct tbl_streams_walk walk = {
	    .after = p->stream, .each = enter_stream, .arg = p};
	enum err e = tbl_streams_each(tx, &walk);

	p->is_done =
	    e == ERR_OK || !slice_starts(p->stream, DERIVED_GROUP_PREFIX);
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
scan_some(struct txn *tx, void *arg)
{
	struct progress *p = arg;
	int i;
	enum err e = ERR_OK;

	for (i = 0; i < MAX_READS && e == ERR_OK && !p->is_done; i++) {
		if (p->next > p->last)
			e = next_stream(tx, p);
		else if ((e = check_message(tx, p)) == ERR_OK)
			p->next++;
		p->is_done = p->is_done || p->scan->n == PARKED_SCAN_MAX;
	}
	return e;
}

enum err
parked_scan_run(struct store *st, struct parked_scan *s)
{
	struct progress p = {.scan = s,
	    .page = page_new(),
	    .stream = slice_str(DERIVED_GROUP_PREFIX),
	    .last = EVENT_NUMBER_NONE};
	enum err e = ERR_OK;

	s->names = page_new();
	while (e == ERR_OK && !p.is_done)
		e = transaction_read(st, scan_some, &p);
	page_free(&p.page);
	return e;
}

void
parked_scan_fini(struct parked_scan *s)
{
	free(s->found);
	page_free(&s->names);
}
