#include "config.h"

#include <inttypes.h>

#include "lib/clock.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/events.h"
#include "store/index/indexing.h"
#include "store/index/removal.h"
#include "store/maintenance/import/emptied.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/wakeup.h"
#include "store/write/rows.h"

/* Streams and events in one transaction: others who write wait meanwhile. */
#define STEPS_AT_ONCE 1024

/* Which events may go. */
struct permission {
	struct settings_limits hidden;
	uint64_t shared_end;
};

struct removal {
	struct rows *rows;
	struct page *page;
	size_t steps;    /* that are left */
	uint64_t events; /* that were removed */
};

enum err
emptied_add(struct emptied *em, struct slice stream, int64_t next)
{
	buf_printf(&em->streams, "%" PRId64 " ", next);
	buf_add_slice(&em->streams, stream);
	buf_add_char(&em->streams, '\n');
	return buf_error(&em->streams);
}

/* So that a purge finds the indexes that are named after its tags. */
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

/* ERR_TAKEN: the first event that is left may not go. */
static enum err
remove_events(struct removal *rm, struct target *t, const struct permission *p)
{
	const struct stream_record *r = &t->record;
	struct event ev;
	enum err e = ERR_OK;

	for (; e == ERR_OK && r->first <= r->last && rm->steps > 0;
	     rm->steps--) {
		ev.number = r->first;
		page_reset(rm->page);
		e = tbl_events_get(rm->rows->tx, rm->page, r->id, &ev);
		if (e == ERR_NO_EVENT) {
			e = rows_remove_gap(rm->rows, t);
			continue;
		}
		if (e == ERR_OK && ev.number >= p->hidden.first &&
		    ev.created >= p->hidden.oldest &&
		    ev.position >= p->shared_end)
			return ERR_TAKEN;
		if (e == ERR_OK &&
		    (e = queue_indexes(rm->rows->tx, t, &ev)) == ERR_OK)
			e = rows_remove_first(
			    rm->rows, t, event_record_size(&ev));
		rm->events++;
	}
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

enum err
emptied_remove_all(struct rows *rs, struct target *t, struct page *pg)
{
	struct removal rm = {.rows = rs, .page = pg, .steps = SIZE_MAX};

	return remove_events(
	    &rm, t, &(struct permission){.shared_end = UINT64_MAX});
}

/* The newest metadata counts until its stream is deleted for good. */
static enum err
find_hidden(struct txn *tx, const struct target *t, struct settings_limits *l)
{
	struct settings s = t->record.settings;
	struct stream_record base;
	enum err e;

	if (!name_is_meta(t->name)) {
		e = defaults_add_retention(tx, t->name, &s);
		*l = settings_limits(&s, t->record.last, clock_now_ticks());
		return e;
	}
	e = tbl_streams_get(tx, name_base(t->name), &base);
	*l = (struct settings_limits){
	    .first = e == ERR_OK && base.is_deleted ? INT64_MAX : 0,
	    .oldest = INT64_MIN};
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* One try of a transaction, which leaves its results here. */
struct pass {
	const struct emptied *before;
	struct slice streams; /* that are still to be done */
	struct wakeup *wakeup;
	struct page *page;

	struct emptied after;
	struct slice rest;
	struct rows rows;
};

/* ERR_TOO_LARGE: the transaction is full, and the stream is not done. */
static enum err
empty_stream(struct pass *p, struct removal *rm, struct slice line)
{
	struct permission permission = {.shared_end = p->before->shared_end};
	const struct slice number = slice_take(&line, ' ');
	struct target t;
	const struct stream_record *r = &t.record;
	int64_t next = 0;
	bool is_kept;
	enum err e = target_load(p->rows.tx, &t, line);

	json_int(number, &next);
	if (e != ERR_OK || r->is_deleted || r->last >= next ||
	    (r->first > r->last && r->last == next - 1) ||
	    (e = find_hidden(p->rows.tx, &t, &permission.hidden)) != ERR_OK)
		return e;
	e = remove_events(rm, &t, &permission);
	if (!(is_kept = e == ERR_TAKEN) && e != ERR_OK)
		return e;
	if (is_kept && r->last < next - 1 && p->after.kept++ == 0)
		p->after.first_kept = line;
	if (r->first > r->last)
		rows_begin_at(&p->rows, &t, next);
	wakeup_announce(p->wakeup, line, p->rows.next.position);
	if ((e = rows_save(&p->rows, &t)) != ERR_OK)
		return e;
	return is_kept || r->first > r->last ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
empty_streams(struct txn *tx, void *arg)
{
	struct pass *p = arg;
	struct removal rm = {
	    .rows = &p->rows, .page = p->page, .steps = STEPS_AT_ONCE};
	struct slice rest = p->rest = p->streams;
	enum err e = rows_begin(&p->rows, tx);

	p->after = *p->before;
	while (e == ERR_OK && rest.n > 0 && rm.steps > 0) {
		rm.steps--;
		e = empty_stream(p, &rm, slice_take(&rest, '\n'));
		if (e == ERR_OK)
			p->rest = rest;
	}
	p->after.removed += rm.events;
	return e == ERR_OK || e == ERR_TOO_LARGE ? rows_end(&p->rows) : e;
}

enum err
emptied_apply(struct emptied *em, struct store *st)
{
	struct pass p = {.before = em,
	    .streams = buf_slice(&em->streams),
	    .wakeup = store_wakeup(st),
	    .page = page_new(),
	    .rows.indexing = indexing_new()};
	enum err e = ERR_OK;

	while (p.streams.n > 0 &&
	       (e = transaction_write(st, empty_streams, &p)) == ERR_OK) {
		indexing_confirm(p.rows.indexing);
		role_raise_acked(store_role(st), p.rows.next.position);
		wakeup_bump_all(p.wakeup);
		*em = p.after;
		p.streams = p.rest;
	}
	indexing_free(&p.rows.indexing);
	page_free(&p.page);
	return e;
}
