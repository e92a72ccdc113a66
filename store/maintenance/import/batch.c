#include "config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "lib/logging/log.h"
#include "store/access/defaults.h"
#include "store/access/login_conflict.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/overlay.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/txn.h"
#include "store/connectors/connector.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/index/indexing.h"
#include "store/index/numbering.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/import/batch.h"
#include "store/maintenance/import/emptied.h"
#include "store/maintenance/import/first_events.h"
#include "store/maintenance/import/import.h"
#include "store/maintenance/import/overlap.h"
#include "store/maintenance/import/positions.h"
#include "store/maintenance/import/surplus.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/wakeup.h"
#include "store/settings/stream.h"
#include "store/write/metadata.h"
#include "store/write/rows.h"
#include "store/write/target.h"
#include "store/write/target_cache.h"

/*
 * Positions have 48 bits in role.c, and a gap in the numbers of a stream takes
 * up as many positions.
 */
#define MOST_POSITIONS (UINT64_C(1) << 47)
#define NO_POSITION    UINT64_MAX

/* What a transaction writes: others who write wait meanwhile. */
#define FULL_EVENTS 2048
#define FULL_BYTES  ((size_t)4 << 20)

/*
 * The same where ids are deferred.  Each event or link may lock a page of an
 * index, and each stream may take a copy of a page in the cache (env_tables.c).
 */
#define BULK_ITEMS   65536
#define BULK_BYTES   ((size_t)24 << 20)
#define BULK_STREAMS (TARGET_CACHE_SLOTS / 3)

/* A batch that is loaded, and has this part of its limit, writes segments. */
#define SEGMENT_PART 8

struct item {
	uint64_t line;
	struct slice stream; /* allocated */
	bool is_next;
	bool yields;            /* its number, if another event has that */
	bool is_apart, is_lost; /* see event_line.h */
	int64_t given, number;  /* each try of the transaction finds number */
	int64_t created;
	uint64_t position;   /* the source's, or NO_POSITION */
	struct new_event ne; /* without a record if is_next */
	bool has_conflict;   /* of its account: see login_conflict.h */
	bool defers_id;      /* each try of the transaction decides it */
	char *refusal;       /* why it was left out; NULL: it was not */
};

struct import_batch {
	struct item *items;
	size_t n, size;
	size_t bytes, links;
	size_t streams; /* an estimate: how many slots their names have hit */
	bool is_hit[TARGET_CACHE_SLOTS];
	bool leaves_out; /* what contradicts the store */
	bool is_export, appends;
	struct surplus *surplus; /* NULL: the lines are not an export's */
	bool preserves;
	bool defers_correlation;
	size_t max_loaded_bytes; /* 0: it is not written in bulk */
	struct import_positions preserving;
	struct move_mark *mark; /* NULL: none */

	/* What its transactions have committed. */
	size_t done; /* items */
	struct import_counts committed;

	/* The state of the transaction; each try begins anew. */
	struct wakeup *wakeup;
	struct rows rows;
	struct target_cache targets;
	struct target *target; /* the one that is written to */
	struct page *page;     /* for reading an event that exists */
	size_t next;           /* item */
	uint64_t serial;       /* of the mark */
	struct import_counts counts;
	const struct item *bad; /* NULL: all fit */
	char fault[IMPORT_WHY_SIZE];
};

struct import_batch *
import_batch_new(bool leaves_out)
{
	struct import_batch *b = xcalloc(1, sizeof(*b));

	b->leaves_out = leaves_out;
	b->page = page_new();
	b->rows.indexing = indexing_new();
	return b;
}

void
import_batch_free(struct import_batch **bp)
{
	struct import_batch *b = *bp;
	size_t i;

	if (b == NULL)
		return;
	for (i = 0; i < b->n; i++) {
		free((char *)(uintptr_t)b->items[i].stream.p);
		free(b->items[i].refusal);
		new_event_fini(&b->items[i].ne);
	}
	free(b->items);
	target_cache_clear(&b->targets);
	import_positions_fini(&b->preserving);
	page_free(&b->page);
	indexing_free(&b->rows.indexing);
	free(b);
	*bp = NULL;
}

enum err
import_batch_add(struct import_batch *b, const struct event_line *l,
    uint64_t line, bool yields)
{
	bool *is_hit = &b->is_hit[slice_hash(l->stream) % TARGET_CACHE_SLOTS];
	struct item *it;
	enum err e = ERR_OK;

	if (b->n == b->size) {
		b->size = b->size == 0 ? 64 : 2 * b->size;
		b->items = xrealloc(b->items, b->size * sizeof(*b->items));
	}
	it = &b->items[b->n];
	*it = (struct item){.line = line,
	    .yields = yields,
	    .is_next = l->is_next,
	    .is_apart = l->is_apart,
	    .is_lost = l->is_lost,
	    .given = l->event.number,
	    .position = l->has_position ? l->event.position : NO_POSITION,
	    .created = l->event.created};
	if (!l->is_next)
		e = new_event_init(&it->ne, &l->event);
	if (e != ERR_OK)
		return e;
	it->stream = slice(xstrndup(l->stream.p, l->stream.n), l->stream.n);
	b->bytes += it->stream.n + it->ne.record_len;
	b->streams += !*is_hit;
	*is_hit = true;
	b->n++;
	return ERR_OK;
}

void
import_batch_preserve(struct import_batch *b, const struct import_move *move)
{
	b->preserves = true;
	b->preserving.wanted = *move;
}

void
import_batch_mark(struct import_batch *b, struct move_mark *mark)
{
	b->mark = mark;
}

enum err
import_batch_add_link(struct import_batch *b, const struct index_link *link)
{
	b->links++;
	b->bytes += sizeof(*link) + link->stream.n;
	return import_positions_add_link(&b->preserving, link);
}

void
import_batch_defer_ids(struct import_batch *b)
{
	b->preserving.defers_ids = true;
}

void
import_batch_load(struct import_batch *b, size_t bytes, bool defers_correlation)
{
	b->defers_correlation = defers_correlation;
	b->max_loaded_bytes = bytes;
}

void
import_batch_of_export(struct import_batch *b, bool appends, struct surplus *s)
{
	b->surplus = s;
	b->is_export = true;
	b->appends = appends;
}

size_t
import_batch_count(const struct import_batch *b)
{
	return b->n;
}

bool
import_batch_is_full(const struct import_batch *b)
{
	if (b->max_loaded_bytes > 0)
		return b->bytes + b->n * sizeof(*b->items) >=
		       b->max_loaded_bytes;
	if (b->preserving.defers_ids)
		return b->n + b->links >= BULK_ITEMS ||
		       b->bytes >= BULK_BYTES || b->streams >= BULK_STREAMS;
	return b->n >= FULL_EVENTS || b->bytes >= FULL_BYTES;
}

/* Refuse an item in a sentence: its stream's name, and then what fmt says. */
static enum err __attribute__((format(printf, 3, 4)))
refuse_item(struct import_batch *b, const struct item *it, const char *fmt, ...)
{
	char quoted[LOG_QUOTE_SIZE];
	va_list ap;
	int n = 0;

	if (it->line > 0)
		n = snprintf(
		    b->fault, sizeof(b->fault), "Line %" PRIu64 ": ", it->line);
	n += snprintf(b->fault + n, sizeof(b->fault) - (size_t)n, "stream %s ",
	    log_quote(quoted, it->stream));
	va_start(ap, fmt);
	vsnprintf(b->fault + n, sizeof(b->fault) - (size_t)n, fmt, ap);
	va_end(ap);
	b->bad = it;
	return ERR_OK;
}

static enum err
go_to(struct import_batch *b, struct slice name)
{
	return target_cache_get(&b->targets, &b->rows, name, &b->target);
}

/* Accounts and links are checked against the records of other streams. */
static enum err
save_consulted(struct import_batch *b, const struct item *it)
{
	struct slice name;
	struct event ev;
	int64_t number;
	enum err e;

	if (name_is_account(it->stream))
		return target_cache_save_all(&b->targets, &b->rows);
	e = event_decode(&ev, slice(it->ne.record, it->ne.record_len));
	if (e == ERR_OK && link_parse(&ev, &number, &name))
		e = target_cache_save(&b->targets, &b->rows, name);
	return e;
}

/*
 * Let the stream go on with this number: as if scavenging had removed what is
 * before it, or, where the stream has events, behind a gap.
 */
static enum err
go_on_at(struct import_batch *b, const struct item *it)
{
	const struct stream_record *r = &b->target->record;
	uint64_t gap = (uint64_t)(it->number - r->last - 1);

	if (gap > MOST_POSITIONS ||
	    b->rows.next.position > MOST_POSITIONS - gap)
		return refuse_item(
		    b, it, "continues at an event number that is too large.");
	if (r->last >= r->first) {
		b->counts.missing += gap;
		return rows_leave_gap(&b->rows, b->target, it->number);
	}
	rows_begin_at(&b->rows, b->target, it->number);
	return ERR_OK;
}

/*
 * Check whether an account has a login conflict.  It is imported all the same,
 * since the export of a store that has such accounts must be importable as a
 * whole, but the user is told.
 */
static enum err
check_login_conflict(struct import_batch *b, struct item *it)
{
	char why[LOGIN_CONFLICT_WHY_SIZE];
	enum err e;

	it->has_conflict = false;
	if (!name_is_account(b->target->name) ||
	    it->number == EVENT_NUMBER_TOMB ||
	    b->target->record.last >= b->target->record.first)
		return ERR_OK;
	e = login_conflict_check(b->rows.tx, b->target->name, why);
	it->has_conflict = e == ERR_TAKEN;
	return e == ERR_TAKEN ? ERR_OK : e;
}

static void
report_login_conflicts(const struct import_batch *b)
{
	char quoted[LOG_QUOTE_SIZE];
	size_t i;

	for (i = 0; i < b->n; i++)
		if (b->items[i].has_conflict)
			log_warn("import",
			    "stream=%s is an account whose login differs from "
			    "another only in case: each has the permissions of "
			    "both",
			    log_quote(quoted, b->items[i].stream));
}

/*
 * Events of system streams are recognized by their ids while they move in.
 * The id of a hidden event must lead to its newer one (rows.h).  The
 * ids of a short stream cost no write of their own.
 */
static enum err
decide_deferral(const struct import_batch *b, struct item *it)
{
	struct settings s = b->target->record.settings;
	enum err e;

	it->defers_id = false;
	if (!b->preserving.defers_ids || it->number < EVENT_IDS_IN_ROW ||
	    name_is_system(it->stream) || it->number == EVENT_NUMBER_TOMB)
		return ERR_OK;
	e = defaults_add_retention(b->rows.tx, it->stream, &s);
	it->defers_id =
	    s.truncate_before == 0 && s.max_count == 0 && s.max_age == 0;
	/* Damaged $settings do not stop a move. */
	return e == ERR_CORRUPT ? ERR_OK : e;
}

/* The histories have parted at the first event that is not in its place. */
static void
note_place(struct import_batch *b, const struct item *it, bool is_in_place)
{
	if (b->counts.has_parted || it->position == NO_POSITION)
		return;
	b->counts.has_parted = !is_in_place;
	b->counts.is_related |= is_in_place;
	b->counts.shared_end = it->position;
}

/* It changes a copy of the event, since the transaction may run again. */
static enum err
add_event(struct import_batch *b, struct item *it, bool is_double)
{
	struct new_event ne = it->ne;
	struct rows_event re = {
	    &ne, it->number, it->created, is_double, it->is_apart};
	enum err e;

	if ((e = save_consulted(b, it)) != ERR_OK ||
	    (e = check_login_conflict(b, it)) != ERR_OK)
		return e;
	if (slice_starts(it->stream, CONNECTOR_DEFINITIONS)) {
		if ((e = tbl_connector_hold_for_person(b->rows.tx, NULL)) !=
		    ERR_OK)
			return e;
		b->counts.has_connectors = true;
	}
	if (it->defers_id) {
		rows_defer_id(b->target, it->number);
		if (b->preserving.first_deferred == NO_POSITION)
			b->preserving.first_deferred = b->rows.next.position;
	}
	note_place(b, it, false);
	b->counts.lost += it->is_lost;
	/* An account that replaces the store's own counts as present. */
	if (it->position < b->preserving.vacated &&
	    first_events_are_in(it->stream))
		b->counts.skipped++;
	else
		b->counts.written++;
	if (b->preserves && it->position != NO_POSITION &&
	    !import_positions_seek(
		&b->preserving, &b->rows, it->stream, it->position))
		b->counts.displaced += index_entry_may_be_of(it->stream);
	return rows_add(&b->rows, b->target, &re);
}

/* Let the newest metadata take effect on its stream. */
static enum err
adopt_settings(struct import_batch *b, const struct item *it)
{
	struct slice name = it->stream;
	struct json_fault fault;
	struct settings settings;
	struct event ev;
	enum err e;

	if (!name_is_meta(name) || name_is_meta(name_base(name)) ||
	    it->number == EVENT_NUMBER_TOMB)
		return ERR_OK;
	e = event_decode(&ev, slice(it->ne.record, it->ne.record_len));
	if (e == ERR_OK)
		e = go_to(b, name_base(name));
	if (e != ERR_OK)
		return e;
	if (!settings_read_leniently(&settings, &ev, &fault))
		return ERR_CORRUPT;
	rows_assign_id(&b->rows, b->target);
	b->target->record.settings = settings;
	return ERR_OK;
}

static enum err
skip_item(struct import_batch *b)
{
	b->counts.skipped++;
	return ERR_OK;
}

/* Compare an item with what has its number here, and count what is found. */
static enum err
compare_item(struct import_batch *b, struct item *it, enum overlap_kind *kind)
{
	struct overlap o = {
	    .rows = &b->rows, .target = b->target, .page = b->page};
	struct event ev;
	enum err e = event_decode(&ev, slice(it->ne.record, it->ne.record_len));

	ev.number = it->number;
	ev.position = it->position;
	ev.created = it->created;
	if (e != ERR_OK || (e = overlap_compare(&o, &ev)) != ERR_OK)
		return e;
	*kind = o.kind;
	if (!b->is_export)
		return o.kind == OVERLAP_DAMAGED ? ERR_CORRUPT : ERR_OK;
	return overlap_count(&o, &ev, it->is_lost, &b->counts);
}

/* The stream knows the item's id, by the number that the item now has. */
static enum err
skip_known(struct import_batch *b, struct item *it)
{
	enum overlap_kind kind = OVERLAP_SAME;
	const enum err e = b->is_export ? compare_item(b, it, &kind) : ERR_OK;

	if (e == ERR_DEADLOCK && b->rows.tx->lacks_chunk)
		b->rows.tx->lacks_chunk = false; /* the bucket has it */
	else if (e != ERR_OK)
		return e;
	b->counts.damaged += kind == OVERLAP_GAP;
	return skip_item(b);
}

static enum err
refuse_document(struct import_batch *b, const struct item *it)
{
	struct buf why = {0};
	enum err e = ERR_NO_MEMORY;

	metadata_explain(&why, it->stream, &it->ne);
	buf_add_char(&why, '\0');
	if (!buf_failed(&why))
		e = refuse_item(
		    b, it, "would get an invalid document: %s.", why.p);
	buf_fini(&why);
	return e;
}

/*
 * Whether another event of the stream has the item's id.  Hardly any has, so
 * the id of the next event is written without a search before: that saves a
 * tenth of an import's time.
 */
static enum err
look_for_double(struct import_batch *b, const struct item *it, bool *is_double)
{
	const struct stream_record *r = &b->target->record;
	char meta[STREAM_MAX_META_NAME];
	int64_t known;
	enum err e = ERR_TAKEN;

	*is_double = false;
	if (it->defers_id)
		return ERR_OK;
	if (r->id != 0 && it->number == r->last + 1)
		e = rows_claim_ids(&b->rows, b->target, &it->ne, 1);
	if (e != ERR_TAKEN)
		return e;
	/* That asks the metastream whether the stream was deleted. */
	if (r->settings.truncate_before > 0 && !name_is_meta(it->stream) &&
	    (e = target_cache_save(
		 &b->targets, &b->rows, name_meta(meta, it->stream))) != ERR_OK)
		return e;
	e = target_find_id(b->rows.tx, b->target, &it->ne.id, &known);
	*is_double = e == ERR_OK;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
place_event(struct import_batch *b, struct item *it)
{
	const struct stream_record *r = &b->target->record;
	bool is_tomb = it->number == EVENT_NUMBER_TOMB, is_double;
	enum err e;

	if (r->is_deleted)
		return refuse_item(b, it, "is hard-deleted in this store.");
	if (b->preserves && it->position != NO_POSITION &&
	    it->position > MOST_POSITIONS)
		return refuse_item(b, it, "has a position that is too large.");
	if (!is_tomb && !metadata_is_usable(it->stream, &it->ne))
		return refuse_document(b, it);
	if ((e = decide_deferral(b, it)) != ERR_OK)
		return e;
	e = look_for_double(b, it, &is_double);
	if (e == ERR_OK && !is_tomb && it->number > r->last + 1)
		e = go_on_at(b, it);
	if (e == ERR_OK && b->bad == NULL)
		e = add_event(b, it, is_double);
	return e == ERR_OK && b->bad == NULL ? adopt_settings(b, it) : e;
}

static enum err
place_next(struct import_batch *b, const struct item *it)
{
	const struct stream_record *r = &b->target->record;
	enum err e;

	if (r->last >= it->number || r->is_deleted)
		return skip_item(b);
	b->counts.postponed += r->last >= r->first;
	if (r->last == it->number - 1)
		return skip_item(b);
	if (b->rows.is_preserving && !name_is_system(it->stream) &&
	    (e = emptied_remove_all(&b->rows, b->target, b->page)) != ERR_OK)
		return e;
	if (r->last >= r->first && b->is_export &&
	    (uint64_t)it->number <= MOST_POSITIONS)
		return ERR_OK;
	if (r->last >= r->first)
		return refuse_item(b, it,
		    "ends at number %" PRId64 " and cannot continue at %" PRId64
		    ".",
		    r->last, it->number);
	return go_on_at(b, it);
}

static enum err
place_last(struct import_batch *b, struct item *it)
{
	const struct stream_record *r = &b->target->record;
	enum err e = ERR_NO_EVENT;

	if (r->last != EVENT_NUMBER_NONE)
		e = tbl_event_ids_get(
		    b->rows.tx, r->id, &it->ne.id, &it->number);
	if (e != ERR_NO_EVENT)
		return e == ERR_OK ? skip_known(b, it) : e;
	it->number = r->last + 1;
	return place_event(b, it);
}

/* Skip the same event; refuse the item if its number belongs to another. */
static enum err
skip_or_refuse(struct import_batch *b, struct item *it)
{
	enum overlap_kind kind = OVERLAP_OTHER;
	const enum err e = compare_item(b, it, &kind);

	if (e != ERR_OK)
		return e;
	if (kind == OVERLAP_SAME || kind == OVERLAP_IN_PLACE)
		note_place(b, it, kind == OVERLAP_IN_PLACE);
	if (it->is_lost || (kind != OVERLAP_OTHER && kind != OVERLAP_GAP))
		return skip_item(b);
	if (it->yields)
		return place_last(b, it);
	if (kind == OVERLAP_GAP)
		return refuse_item(b, it,
		    "is already past number %" PRId64
		    ", which was missing; lines must be in event number order.",
		    it->number);
	if (it->number == EVENT_NUMBER_TOMB)
		return refuse_item(
		    b, it, "was deleted in this store by a different event.");
	return refuse_item(b, it,
	    "already has a different event with number %" PRId64 ".",
	    it->number);
}

/* Leaving it out could open the events that follow to everybody. */
static enum err
append_metadata(struct import_batch *b, struct item *it, const struct event *ev)
{
	const struct stream_record *r;
	struct json_fault fault;
	struct settings s;
	enum err e;

	if (it->given <= b->target->record.last)
		return refuse_item(b, it,
		    "has other metadata in this store; merge the two by hand, "
		    "and remove this line.");
	if ((e = go_to(b, name_base(it->stream))) != ERR_OK)
		return e;
	r = &b->target->record;
	if (settings_read_leniently(&s, ev, &fault) &&
	    (s.truncate_before != r->settings.truncate_before ||
		(r->last != EVENT_NUMBER_NONE &&
		    (s.max_count != r->settings.max_count ||
			s.max_age != r->settings.max_age))))
		return refuse_item(b, it,
		    "would change which events are hidden; do that by hand, "
		    "and remove this line.");
	e = go_to(b, it->stream);
	return e == ERR_OK ? place_last(b, it) : e;
}

static enum err
append_item(struct import_batch *b, struct item *it)
{
	const struct stream_record *r = &b->target->record;
	struct event ev;
	enum err e;

	if (it->is_next || (it->given == EVENT_NUMBER_TOMB && r->is_deleted))
		return skip_item(b);
	if (it->is_lost) { /* it would only keep a number, and none is kept */
		b->counts.lost++;
		return ERR_OK;
	}
	e = tbl_event_ids_get(b->rows.tx, r->id, &it->ne.id, &it->number);
	if (e != ERR_NO_EVENT)
		return e == ERR_OK ? skip_known(b, it) : e;
	if ((e = event_decode(&ev, slice(it->ne.record, it->ne.record_len))) !=
	    ERR_OK)
		return e;
	if (event_line_is_tied_to_store(it->stream, &ev)) {
		b->counts.left_out++;
		return ERR_OK;
	}
	if (it->given == EVENT_NUMBER_TOMB)
		return refuse_item(b, it,
		    "would be deleted for good; do that by hand, or remove "
		    "this line.");
	if (name_is_meta(it->stream))
		return append_metadata(b, it, &ev);
	if (r->settings.truncate_before > r->last + 1)
		return refuse_item(b, it,
		    "is deleted in this store; remove its lines, or name "
		    "another stream in them.");
	return place_last(b, it);
}

static enum err
place_item(struct import_batch *b, struct item *it)
{
	const struct stream_record *r;
	bool is_tomb = it->given == EVENT_NUMBER_TOMB;
	enum err e;

	it->number = it->given;
	if ((e = go_to(b, it->stream)) != ERR_OK)
		return e;
	r = &b->target->record;
	if (b->appends)
		return append_item(b, it);
	if (it->given == EVENT_NUMBER_NONE)
		return place_last(b, it);
	if (it->is_next)
		return place_next(b, it);
	if (b->surplus != NULL && it->position != NO_POSITION &&
	    (e = surplus_note(b->surplus, &b->rows, b->target,
		 it->is_lost ? 0 : it->number)) != ERR_OK)
		return e;
	if (b->preserves && !is_tomb && !it->is_lost &&
	    r->last != EVENT_NUMBER_NONE && first_events_are_in(it->stream))
		return place_last(b, it);
	if (is_tomb ? r->is_deleted : it->number <= r->last)
		return skip_or_refuse(b, it);
	return place_event(b, it);
}

/* Apply an item, and go on as if it had not been there if it is refused. */
static enum err
apply_or_leave_out(struct import_batch *b, struct item *it)
{
	enum err e = place_item(b, it);

	free(it->refusal);
	it->refusal = b->bad == NULL ? NULL : xstrdup(b->fault);
	if (b->leaves_out)
		b->bad = NULL;
	return e;
}

/* The first position of a batch that brings an administrator. */
static uint64_t
position_to_vacate(const struct import_batch *b)
{
	uint64_t first = NO_POSITION;
	const struct item *it;
	size_t i;

	for (i = 0; i < b->n; i++) {
		it = &b->items[i];
		if (it->position < first)
			first = it->position;
		if (!it->is_next && !it->is_lost &&
		    slice_is(it->stream, "$user-admin"))
			return first;
	}
	return NO_POSITION;
}

static enum err
write_mark(struct import_batch *b, struct txn *tx)
{
	struct move_mark stored = {.source = b->mark->source}, mark = *b->mark;
	const enum err e = tbl_move_get_mark(tx, &stored);

	if (e != ERR_OK || stored.serial < mark.serial)
		return e == ERR_OK ? ERR_CONFLICT : e;
	b->serial = mark.serial = stored.serial + 1;
	return tbl_move_put_mark(tx, &mark);
}

static enum err
begin_transaction(struct import_batch *b, struct txn *tx)
{
	enum err e;

	target_cache_clear(&b->targets);
	b->next = b->done;
	b->counts = b->committed;
	b->bad = NULL;
	if (b->preserving.defers_ids)
		tx->kind = TXN_WRITE_HELD;
	if (b->max_loaded_bytes > 0 && b->preserves)
		overlay_begin_bulk(tx);
	if ((e = rows_begin(&b->rows, tx)) != ERR_OK ||
	    (b->mark != NULL && (e = write_mark(b, tx)) != ERR_OK))
		return e;
	if (overlay_is_bulk(tx) &&
	    b->bytes >= b->max_loaded_bytes / SEGMENT_PART)
		e = event_log_begin_segment(tx);
	if (e == ERR_OK && b->preserves)
		e = import_positions_begin(
		    &b->preserving, &b->rows, position_to_vacate(b));
	if (b->defers_correlation && b->rows.is_preserving)
		indexing_defer_correlation(b->rows.indexing);
	return e;
}

static bool
has_more_items(const struct import_batch *b)
{
	return b->next < b->n && b->bad == NULL;
}

static enum err
write_items(struct txn *tx, void *arg)
{
	struct import_batch *b = arg;
	size_t i;
	enum err e;

	if (tx->is_in_reserve && disk_space_is_exhausted(tx->env))
		return ERR_DISK_FULL;
	e = begin_transaction(b, tx);
	while (e == ERR_OK && has_more_items(b) && !overlay_is_full(tx))
		e = apply_or_leave_out(b, &b->items[b->next++]);
	if (b->bad != NULL) /* the lines after it will need their positions */
		b->preserving.wanted.move.end = 0;
	if (e == ERR_OK)
		e = target_cache_save_all(&b->targets, &b->rows);
	if (e == ERR_OK && b->preserves)
		e = import_positions_end(
		    &b->preserving, &b->rows, !has_more_items(b));
	for (i = b->done; i < b->next && e == ERR_OK; i++)
		wakeup_announce(
		    b->wakeup, b->items[i].stream, b->rows.next.position);
	return e == ERR_OK ? rows_end(&b->rows) : e;
}

enum err
import_batch_write(struct import_batch *b, struct store *st,
    struct import_counts *counts, const char **fault)
{
	enum err e;

	b->wakeup = store_wakeup(st);
	while ((e = transaction_write(st, write_items, b)) == ERR_OK) {
		indexing_confirm(b->rows.indexing);
		if (b->mark != NULL)
			b->mark->serial = b->serial;
		if (!b->preserves || b->preserving.is_last) {
			report_login_conflicts(b);
			break;
		}
		b->done = b->next;
		b->preserving.links_done = b->preserving.next_link;
		b->committed = b->counts;
	}
	*counts = b->counts;
	counts->end = b->rows.next.position;
	*fault = b->bad == NULL ? NULL : b->fault;
	return e;
}

const char *
import_batch_refusal(const struct import_batch *b, size_t i)
{
	return b->items[i].refusal;
}
