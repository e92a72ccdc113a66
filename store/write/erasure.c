#include "config.h"

#include "lib/json/string.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/events/derived_name.h"
#include "store/events/field_erasure.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/index/removal.h"
#include "store/write/append.h"
#include "store/write/erasure.h"
#include "store/write/erasure_list.h"
#include "store/write/rows.h"

bool
erasure_is_allowed(struct slice stream, int64_t number)
{
	return (!name_is_system(stream) || derived_name_is_result(stream) ||
		   derived_name_is_parked(stream)) &&
	       number >= 0 && number != EVENT_NUMBER_TOMB;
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
erasure_blank(struct slice stream, struct event *ev)
{
	if (!names_event(ev) || derived_name_is_result(stream)) {
		ev->data = slice("", 0);
		ev->flags &= EVENT_LINK_COUNTS;
	}
	ev->metadata = slice_str(ERASURE_METADATA);
	ev->flags &= ~EVENT_FIELDS_ERASED;
	ev->flags |= EVENT_METADATA_IS_JSON | EVENT_ERASED;
}

/* With its quotes, in the metadata; empty: there is none. */
static struct slice
find_reason(const struct event *parked)
{
	struct json_value v;

	if (!json_parse(&v, parked->metadata, NULL) ||
	    (v = json_member(v, "reason")).kind != JSON_KIND_STRING)
		return slice("", 0);
	return v.text;
}

bool
erasure_is_done(struct slice stream, const struct event *ev)
{
	struct slice reason;

	if (!derived_name_is_parked(stream))
		return (ev->flags & (EVENT_ERASED | EVENT_LOST)) != 0;
	reason = find_reason(ev);
	return reason.n == 0 || slice_is(reason, "\"" ERASURE_REASON "\"");
}

static enum err
erase_reason(struct rows *rs, struct target *t, const struct event *before)
{
	const struct slice reason = find_reason(before);
	const size_t at = (size_t)(reason.p - before->metadata.p);
	struct event after = *before;
	struct buf metadata = {0};
	enum err e;

	buf_add_slice(&metadata, slice(before->metadata.p, at));
	json_quote(&metadata, slice_str(ERASURE_REASON));
	buf_add_slice(&metadata, slice_from(before->metadata, at + reason.n));
	after.metadata = buf_slice(&metadata);
	if ((e = buf_error(&metadata)) == ERR_OK)
		e = rows_replace(rs, t, before, &after);
	buf_fini(&metadata);
	return e;
}

static enum err
queue_indexes(struct txn *tx, const struct target *t, const struct event *ev)
{
	const struct indexing_event ie = {t->name, t->record.id, ev};
	struct index_rules rules;
	enum err e = index_settings_read(tx, &rules);

	if (e == ERR_OK)
		e = index_removal_queue(tx, &rules, &ie);
	return e == ERR_UNAVAILABLE ? ERR_OK : e;
}

static enum err
erase_fields(struct rows *rs, struct target *t, const struct event *before,
    struct slice list)
{
	struct field_erasure x = {0};
	struct event after = *before;
	enum err e = field_erasure_apply(&x, list, &after);

	if (e == ERR_OK && x.has_changed &&
	    (e = rows_replace(rs, t, before, &after)) == ERR_OK &&
	    (e = queue_indexes(rs->tx, t, before)) == ERR_OK)
		e = tbl_backup_add_fields(
		    rs->tx, &after, list, rs->next.position);
	field_erasure_fini(&x);
	return e;
}

enum err
erasure_erase_event(struct rows *rs, struct target *t,
    const struct erasure_item *item, struct page *pg)
{
	struct event before = {.number = item->number}, after;
	enum err e;

	page_reset(pg);
	e = tbl_events_get(rs->tx, pg, t->record.id, &before);
	if (e != ERR_OK || erasure_is_done(t->name, &before))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (derived_name_is_parked(t->name))
		return erase_reason(rs, t, &before);
	if (item->fields.n > 0)
		return erase_fields(rs, t, &before, item->fields);
	after = before;
	erasure_blank(t->name, &after);
	e = rows_replace(rs, t, &before, &after);
	return e == ERR_OK ? queue_indexes(rs->tx, t, &before) : e;
}

static bool
explains(struct slice fields, struct event stored, const struct event *copy)
{
	struct field_erasure x = {0};
	const bool does = field_erasure_apply(&x, fields, &stored) == ERR_OK &&
			  x.has_changed && slice_eq(stored.data, copy->data) &&
			  slice_eq(stored.metadata, copy->metadata);

	field_erasure_fini(&x);
	return does;
}

/* Copies have the same time.  Applications may derive ids, and send twice. */
static enum field_values
choose_values(const struct event *stored, const struct event *copy)
{
	if (stored->created != copy->created)
		return FIELD_VALUES_LEFT;
	return (stored->flags & EVENT_FIELDS_ERASED) != 0 ? FIELD_VALUES_NULLED
							  : FIELD_VALUES_TAKEN;
}

/* What this store has erased by itself is taken out of the copy first. */
enum err
erasure_find_fields(struct txn *tx, const struct event *stored,
    struct other_copy other, struct buf *list)
{
	const bool is_marked = (stored->flags & EVENT_FIELDS_ERASED) != 0;
	struct field_erasure x = {0};
	struct event copy = *other.event;
	struct buf own = {0};
	uint64_t unused;
	enum err e = is_marked ? tbl_backup_get_fields(
				     tx, stored->position, &unused, &own)
			       : ERR_OK;

	if (e == ERR_OK || e == ERR_NO_EVENT)
		e = field_erasure_apply(&x, buf_slice(&own), &copy);
	if (e == ERR_OK && (explains(other.fields, *stored, other.event) ||
			       explains(other.fields, *stored, &copy))) {
		buf_add_slice(list, field_list_for(other.fields, stored->type));
		e = buf_error(list);
	} else if (e == ERR_OK) {
		e = field_list_between(
		    list, stored, &copy, choose_values(stored, &copy));
	}
	field_erasure_fini(&x);
	buf_fini(&own);
	return e;
}

enum err
erasure_repeat(struct rows *rs, const struct backup_erasure *x, struct page *pg)
{
	char name[STREAM_MAX_META_NAME];
	struct erasure_item item;
	struct block_record r;
	struct target t;
	struct event ev;
	enum err e;

	if ((e = event_log_get(rs->tx, x->position, &r)) != ERR_OK ||
	    (e = event_decode(&ev, r.event)) != ERR_OK)
		return e;
	if (guid_cmp(&ev.id, &x->id) != 0 || r.stream.n > sizeof(name) ||
	    !erasure_is_allowed(r.stream, r.number))
		return ERR_NO_EVENT;
	memcpy(name, r.stream.p, r.stream.n);
	item =
	    (struct erasure_item){slice(name, r.stream.n), r.number, x->fields};
	if ((e = target_load(rs->tx, &t, item.stream)) != ERR_OK ||
	    (e = erasure_erase_event(rs, &t, &item, pg)) != ERR_OK)
		return e;
	return rows_save(rs, &t);
}

/* Erase the items from *i on that are of one stream, and move *i past them. */
static enum err
erase_in_stream(
    struct rows *rs, const struct erasure *er, size_t *i, struct page *pg)
{
	struct target t;
	enum err e = target_load(rs->tx, &t, er->items[*i].stream);

	if (e == ERR_OK && t.is_new) { /* a purge has taken its name */
		++*i;
		return derived_name_is_result(t.name) ? ERR_OK : ERR_NO_STREAM;
	}
	while (
	    e == ERR_OK && *i < er->n && slice_eq(er->items[*i].stream, t.name))
		e = erasure_erase_event(rs, &t, &er->items[(*i)++], pg);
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
	e = erasure_list_write(er, a, batch);
	pg = page_new();
	while (e == ERR_OK && i < er->n)
		e = erase_in_stream(batch->rows, er, &i, pg);
	page_free(&pg);
	return e == ERR_NO_STREAM ? ERR_CORRUPT : e;
}
