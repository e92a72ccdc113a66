#include "config.h"

#include "store/bdb/tbl_events.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/streams/append.h"
#include "store/streams/erasure.h"
#include "store/streams/link.h"
#include "store/streams/rows.h"

bool
erasure_is_allowed(const struct erasure_item *item)
{
	return !name_is_system(item->stream) && item->number >= 0 &&
	       item->number != EVENT_NUMBER_TOMB;
}

/* An event can have the type of a link and any data. */
static bool
names_event(const struct event *ev)
{
	struct slice stream;
	const char *why;
	int64_t number;

	return link_parse_leniently(ev, &number, &stream) &&
	       name_check(stream, &why);
}

void
erasure_blank(struct event *ev)
{
	if (!names_event(ev)) {
		ev->data = slice("", 0);
		ev->flags &= EVENT_LINK_COUNTS;
	}
	ev->metadata = slice_str(ERASURE_METADATA);
	ev->flags |= EVENT_METADATA_IS_JSON | EVENT_ERASED;
}

static enum err
erase_event(struct rows *rs, struct target *t, int64_t number, struct page *pg)
{
	struct event before = {.number = number}, after;
	enum err e;

	page_reset(pg);
	e = tbl_events_get(rs->tx, pg, t->record.id, &before);
	if (e != ERR_OK || (before.flags & EVENT_ERASED) != 0)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	after = before;
	erasure_blank(&after);
	return rows_replace(rs, t, &before, &after);
}

/* Erase the items from *i on that are of one stream, and move *i past them. */
static enum err
erase_in_stream(
    struct rows *rs, const struct erasure *er, size_t *i, struct page *pg)
{
	struct target t;
	enum err e = target_load(rs->tx, &t, er->items[*i].stream);

	if (e == ERR_OK && t.is_new)
		return ERR_NO_STREAM;
	while (
	    e == ERR_OK && *i < er->n && slice_eq(er->items[*i].stream, t.name))
		e = erase_event(rs, &t, er->items[(*i)++].number, pg);
	return e == ERR_OK ? rows_save(rs, &t) : e;
}

enum err
erasure_apply(
    const struct erasure *er, struct append *a, struct append_batch *batch)
{
	const uint64_t before = batch->rows->next.position;
	struct page *pg;
	size_t i = 0;
	enum err e = append_apply(a, batch);

	if (e != ERR_OK || batch->rows->next.position == before)
		return e;
	pg = page_new();
	while (e == ERR_OK && i < er->n)
		e = erase_in_stream(batch->rows, er, &i, pg);
	page_free(&pg);
	return e == ERR_NO_STREAM ? ERR_CORRUPT : e;
}
