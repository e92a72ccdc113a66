#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/config/conf.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "migrate/batches.h"
#include "migrate/history/continuity.h"
#include "migrate/history/erasures.h"
#include "migrate/history/history.h"
#include "migrate/history/pairing.h"
#include "migrate/history/removals.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/streams.h"
#include "store/events/field_erasure.h"
#include "store/write/erasure.h"

struct carriage {
	struct migration *migration;
	uint64_t record; /* its position, there */
	bool is_complete;
	struct slice fields; /* of the record; empty: it erases everything */
	struct removals removals;
	struct page *page; /* scratch */

	/* From here on the store has only copies, at the source's positions. */
	uint64_t alike_from;

	bool needs_sweep;
	const struct migrate_event *event; /* for erase_one() */
	const struct event_page *swept;    /* for sweep_page() */
};

/* A txn_body_f. */
static enum err
find_alike(struct txn *tx, void *arg)
{
	struct carriage *c = arg;
	struct counters counters;
	struct move move;
	enum err e = tbl_counters_get(tx, &counters);

	c->alike_from = UINT64_MAX;
	if (e == ERR_OK && (e = tbl_move_get(tx, &move)) == ERR_OK &&
	    counters.floor != 0 && c->migration->context.is_preserving)
		c->alike_from = move.displaced_end;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
add_erasure(struct carriage *c, uint64_t position)
{
	return removals_add(&c->removals,
	    (struct removal){.position = position, .kind = REMOVAL_OF_CONTENT});
}

static enum err
add_fields(struct txn *tx, struct carriage *c, const struct event *copy,
    const struct event *there)
{
	struct buf list = {0};
	enum err e = erasure_find_fields(
	    tx, copy, (struct other_copy){there, c->fields}, &list);

	if (e == ERR_OK && list.n > 0)
		e = removals_add(
		    &c->removals, (struct removal){.position = copy->position,
				      .kind = REMOVAL_OF_CONTENT,
				      .fields = buf_slice(&list)});
	buf_fini(&list);
	return e;
}

/* ERR_NO_EVENT: that number is not this event's. */
static enum err
find_copy(struct txn *tx, struct carriage *c, uint64_t stream_id,
    const struct event *there, struct event *copy)
{
	enum err e;

	page_reset(c->page);
	e = tbl_events_get(tx, c->page, stream_id, copy);
	return e == ERR_OK && guid_cmp(&copy->id, &there->id) != 0
		   ? ERR_NO_EVENT
		   : e;
}

/* A projection's result may have another number here. */
static enum err
erase_copy(struct txn *tx, struct carriage *c, const struct event_line *l)
{
	struct event copy = {.number = l->event.number};
	struct stream_record r;
	enum err e;

	if (!erasure_is_allowed(l->stream, copy.number))
		return ERR_OK;
	if ((e = tbl_streams_get(tx, l->stream, &r)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	e = find_copy(tx, c, r.id, &l->event, &copy);
	if (e == ERR_NO_EVENT && name_is_system(l->stream) &&
	    (e = tbl_event_ids_get(tx, r.id, &l->event.id, &copy.number)) ==
		ERR_OK)
		e = find_copy(tx, c, r.id, &l->event, &copy);
	if (e != ERR_OK || erasure_is_done(l->stream, &copy))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	return event_has_erased_fields(l->stream, &l->event)
		   ? add_fields(tx, c, &copy, &l->event)
		   : add_erasure(c, copy.position);
}

/* A txn_body_f. */
static enum err
erase_one(struct txn *tx, void *arg)
{
	struct carriage *c = arg;

	return erase_copy(tx, c, &c->event->line);
}

/* The events of a stream come without their flags. */
static bool
looks_erased(const struct event *ev)
{
	struct json_value v;

	return json_parse(&v, ev->metadata, NULL) &&
	       slice_is(json_member(v, "$erased").text, "true");
}

/*
 * An erasure takes hidden events too, and spares those that are appended
 * meanwhile.  Only its last record says that it got through.
 */
static enum err
erase_pair(void *arg, const struct pair *p)
{
	struct carriage *c = arg;

	if (!p->is_here)
		return ERR_OK;
	if ((c->event = p->there) != NULL)
		return looks_erased(&p->there->line.event)
			   ? history_read_store(c->migration, erase_one, c)
			   : ERR_OK;
	if (!c->is_complete)
		return ERR_OK;
	if (p->position >= c->alike_from)
		return p->position < c->record ? add_erasure(c, p->position)
					       : ERR_TAKEN;
	c->needs_sweep = true;
	return ERR_TAKEN;
}

/* A txn_body_f: leave out the numbers that the store does not have. */
static enum err
narrow_range(struct txn *tx, void *pairing)
{
	struct pairing *p = pairing;
	struct stream_record r;
	const enum err e = tbl_streams_get(tx, p->stream, &r);

	if (e == ERR_NO_STREAM)
		tbl_streams_init(&r);
	else if (e != ERR_OK)
		return e;
	p->from = MAX(p->from, r.first);
	p->to = MIN(p->to, r.last);
	return ERR_OK;
}

static enum err
erase_in_stream(struct carriage *c, struct json_value data)
{
	struct pairing pairing = {
	    .to = EVENT_NUMBER_TOMB - 1, .each = erase_pair, .arg = c};
	struct buf name = {0};
	const char *why;
	enum err e = ERR_OK;

	if (json_int(json_member(data, "number").text, &pairing.from))
		pairing.to = pairing.from;
	json_unescape(&name, json_member(data, "stream").text);
	pairing.stream = buf_slice(&name);
	if (buf_failed(&name) || !name_check(pairing.stream, &why) ||
	    name_is_system(pairing.stream) || pairing.from < 0)
		c->needs_sweep = true;
	else if (selection_selects(&c->migration->selection, pairing.stream) &&
		 (e = history_read_store(
		      c->migration, narrow_range, &pairing)) == ERR_OK)
		e = pairing_run(c->migration, &pairing);
	buf_fini(&name);
	return e;
}

/* The source may have scavenged an erased event before it was asked. */
static enum err
remove_between(struct txn *tx, struct carriage *c, uint64_t from, uint64_t end)
{
	struct block_record r;
	enum err e = ERR_OK;

	for (from = MAX(from, c->alike_from); from < end && e == ERR_OK;
	     from++) {
		if ((e = event_log_next(tx, from, &r)) != ERR_OK ||
		    (from = block_record_position(&r)) >= end)
			break;
		if (!name_is_system(r.stream))
			e = removals_add(
			    &c->removals, (struct removal){.position = from});
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A txn_body_f.  A removal that is added twice does no harm. */
static enum err
sweep_page(struct txn *tx, void *arg)
{
	struct carriage *c = arg;
	const struct migrate_event *ev = c->swept->events;
	uint64_t next = migrate_source_offset(c->swept->from), position;
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < c->swept->n && next < c->record && e == ERR_OK; i++) {
		position = MAX(ev[i].at.commit, 1) - 1;
		e = remove_between(tx, c, next, MIN(position, c->record));
		if (e == ERR_OK &&
		    ((ev[i].line.event.flags & EVENT_ERASED) != 0 ||
			event_has_erased_fields(
			    ev[i].line.stream, &ev[i].line.event)))
			e = erase_copy(tx, c, &ev[i].line);
		next = MAX(next, position + 1);
	}
	return e;
}

static enum err
sweep_from(struct carriage *c, uint64_t offset)
{
	struct migration *m = c->migration;
	char cursor[EVENT_PAGE_CURSOR];
	struct migrate_source *source;
	struct event_page *page;
	enum err e = ERR_OK;

	snprintf(cursor, sizeof(cursor), "%" PRIu64, offset);
	source =
	    migrate_source_open(m->context.http, cursor, m->options->follow);
	migrate_source_poll(source, false);
	while (offset < c->record &&
	       (e = migrate_source_next(source, &page)) == ERR_OK &&
	       page->n > 0) {
		c->swept = page;
		if ((e = history_read_store(m, sweep_page, c)) != ERR_OK)
			break;
		offset = migrate_source_offset(page->next);
	}
	migrate_source_close(&source);
	return continuity_explain(m, e);
}

/* Later records up to the source's present end need only the later events. */
static enum err
sweep(struct carriage *c)
{
	struct migration *m = c->migration;
	struct history *h = &m->history;
	uint64_t from = h->swept_to;

	if (c->record >= h->swept_for) {
		h->swept_for =
		    migrate_source_find_end(m->source, m->context.http);
		from = 0;
	}
	h->swept_to = MAX(from, c->record);
	return from < c->record ? sweep_from(c, from) : ERR_OK;
}

static enum err
find_erased(struct carriage *c, const struct event *record)
{
	struct json_value data = {0};
	enum err e = history_read_store(c->migration, find_alike, c);

	json_parse(&data, record->data, NULL);
	c->fields = json_member(data, "fields").text;
	c->needs_sweep = c->fields.n > 0 ||
			 json_member(data, "stream").kind != JSON_KIND_STRING;
	if (e == ERR_OK && !c->needs_sweep)
		e = erase_in_stream(c, data);
	return e == ERR_OK && c->needs_sweep ? sweep(c) : e;
}

enum err
erasures_carry(struct migration *m, const struct migrate_event *ev)
{
	struct carriage c;
	enum err e;

	if (!m->context.is_rill || ev->line.is_next ||
	    ev->at.commit <= m->history.settled ||
	    !slice_is(event_page_stream(ev), ERASURE_STREAM))
		return ERR_OK;
	c = (struct carriage){.migration = m,
	    .record = ev->at.commit - 1,
	    .is_complete = slice_is(ev->line.event.type, ERASURE_COMPLETED),
	    .removals.dir = m->options->conf->data,
	    .page = page_new()};
	if ((e = batches_write(m)) == ERR_OK &&
	    (e = find_erased(&c, &ev->line.event)) == ERR_OK)
		e = continuity_commit(m, &c.removals);
	removals_fini(&c.removals);
	page_free(&c.page);
	return e;
}
