#include "config.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "lib/be.h"
#include "lib/files/external_sort.h"
#include "migrate/backfill.h"
#include "store/bdb/overlay.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/index/indexing.h"
#include "store/process/transaction.h"
#include "store/write/rows.h"

#define SORTED_AT_ONCE ((size_t)1 << 18)

/* The limits of one transaction. */
#define READ_AT_ONCE    65536
#define WRITTEN_AT_ONCE 16384

/* Their numbers are big-endian, so that of two with one key the older is first.
 */
struct id_record {
	unsigned char stream_id[8];
	struct guid id;
	unsigned char number[8];
};
struct entry_record {
	unsigned char key[18]; /* a correlation id is stored as its digest */
	unsigned char position[6], stream_id[8], number[8];
};

/* The rows for one table. */
struct deferred {
	uint64_t from; /* the first position that may lack them */
	struct external_sort *sort;
};

struct backfill {
	const struct backfill_request *request;
	bool is_due, is_stopped;
	struct deferred ids, entries;
	uint64_t first, next, end; /* the positions that are read */
	uint64_t revision;         /* of the indexes, before that */
	bool is_outdated;          /* an erasure may have made entries wrong */
	uint64_t collected, written;
	struct buf text;
	struct buf records; /* that the current transaction writes */
};

/*
 * The move's row has a position in place of a number.  Release 0.4 went stream
 * by stream, and named one; its work is begun again.
 */
static enum err
read_due(struct txn *tx, void *arg)
{
	struct backfill *b = arg;
	struct counters counters;
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	if (!(b->is_due = e == ERR_OK && move.backfill.is_due))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (e = tbl_indexes_get_revision(tx, &b->revision)) != ERR_OK)
		return e;
	b->ids.from = b->entries.from = b->end = counters.position;
	if (b->request->with_ids)
		b->ids.from = move.backfill.stream_id == 0
				  ? (uint64_t)move.backfill.number
				  : 0;
	e = tbl_move_get_correlated(tx, &b->entries.from);
	b->next = b->first = MIN(b->ids.from, b->entries.from);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
collect_id(struct backfill *b, const struct indexing_event *ie)
{
	struct id_record record = {.id = ie->event->id};

	be_put64(record.stream_id, ie->stream_id);
	be_put64(record.number, (uint64_t)ie->event->number);
	b->collected++;
	return external_sort_add(b->ids.sort, &record);
}

static enum err
collect_entry(
    struct txn *tx, struct backfill *b, const struct indexing_event *ie)
{
	static const struct index_rule rule = {.kind = INDEX_CORRELATION};
	struct index_placing p = {.text = &b->text};
	struct entry_record record;
	enum err e = index_entry_find(tx, &rule, ie, &p);

	if (buf_failed(&b->text))
		return ERR_NO_MEMORY;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	assert(p.key.n == sizeof(record.key));
	memcpy(record.key, p.key.raw, sizeof(record.key));
	be_put48(record.position, p.entry.position);
	be_put64(record.stream_id, p.entry.stream_id);
	be_put64(record.number, (uint64_t)p.entry.number);
	b->collected++;
	return external_sort_add(b->entries.sort, &record);
}

/* If it runs again, it goes on after the last event that it has taken. */
static enum err
collect_rows(struct txn *tx, void *arg)
{
	struct backfill *b = arg;
	struct indexing_event ie;
	struct block_record r;
	struct event ev;
	enum err e = ERR_OK;
	size_t n;

	for (n = 0; n < READ_AT_ONCE && e == ERR_OK; n++) {
		if ((e = event_log_next(tx, b->next, &r)) == ERR_OK)
			e = event_decode(&ev, r.event);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		if (e == ERR_NO_EVENT || ev.position >= b->end) {
			b->next = b->end;
			return ERR_OK;
		}
		b->next = ev.position + 1;
		ev.number = r.number;
		ie = (struct indexing_event){r.stream, r.stream_id, &ev};
		/* Release 0.4, which leaves 0, deferred the first ids too. */
		if (ev.position >= b->ids.from &&
		    (ev.number >= EVENT_IDS_IN_ROW || b->ids.from == 0))
			e = collect_id(b, &ie);
		if (e == ERR_OK && ev.position >= b->entries.from)
			e = collect_entry(tx, b, &ie);
	}
	return e;
}

/* Write the ids of the next stream, and move *at past them. */
static enum err
write_stream_ids(
    struct rows *rs, const struct id_record **at, const struct id_record *end)
{
	struct id_row row = {.stream_id = be_get64((*at)->stream_id)};
	char name[STREAM_MAX_META_NAME];
	struct target t;
	uint64_t forgotten;
	size_t n;
	enum err e = tbl_streams_name(rs->tx, row.stream_id, name, &n);

	if (e != ERR_OK ||
	    (e = target_load(rs->tx, &t, slice(name, n))) != ERR_OK)
		return e;
	forgotten = t.record.forgotten;
	for (; *at < end && be_get64((*at)->stream_id) == row.stream_id;
	     ++*at) {
		row.id = (*at)->id;
		row.number = (int64_t)be_get64((*at)->number);
		if (forgotten > 0 &&
		    (e = rows_restore_id(rs, &t, &row)) != ERR_OK)
			return e;
	}
	return t.record.forgotten != forgotten ? rows_save(rs, &t) : ERR_OK;
}

static enum err
write_ids(struct txn *tx, void *arg)
{
	const struct backfill *b = arg;
	const struct id_record *at = (const void *)b->records.p,
			       *end = at + b->records.n / sizeof(*at);
	struct rows rows = {.indexing = NULL};
	enum err e = rows_begin(&rows, tx);

	tx->kind = TXN_WRITE_HELD;
	while (e == ERR_OK && at < end)
		e = write_stream_ids(&rows, &at, end);
	return e;
}

static enum err
write_entry(struct indexing *ix, const struct entry_record *record)
{
	const struct index_entry entry = {be_get48(record->position),
	    be_get64(record->stream_id), (int64_t)be_get64(record->number)};
	struct index_key key = {.n = sizeof(record->key)};

	memcpy(key.raw, record->key, key.n);
	return indexing_add_sorted(ix, &key, &entry);
}

static enum err
write_entries(struct txn *tx, void *arg)
{
	struct backfill *b = arg;
	const struct entry_record *at = (const void *)b->records.p,
				  *end = at + b->records.n / sizeof(*at);
	struct rows rows = {.indexing = indexing_new()};
	uint64_t revision;
	enum err e;

	tx->kind = TXN_WRITE_HELD;
	overlay_begin_bulk(tx);
	if ((e = rows_begin(&rows, tx)) == ERR_OK &&
	    (e = tbl_indexes_get_revision(tx, &revision)) == ERR_OK)
		b->is_outdated = revision != b->revision;
	for (; e == ERR_OK && !b->is_outdated && at < end; at++)
		e = write_entry(rows.indexing, at);
	if (e == ERR_OK)
		e = indexing_write(rows.indexing);
	indexing_free(&rows.indexing);
	return e;
}

/* Reading counts as one half of the work. */
static bool
may_proceed(struct backfill *b)
{
	const double read = (double)(b->next - b->first) /
			    (double)MAX(b->end - b->first, 1),
		     written =
			 (double)b->written / (double)MAX(b->collected, 1);

	if (!b->request->proceed(
		b->request->arg, (read + written) / 2, b->written))
		b->is_stopped = true;
	return !b->is_stopped && !b->is_outdated;
}

static enum err
write_sorted(struct backfill *b, struct external_sort *sort,
    size_t record_bytes, transaction_f *write_records)
{
	enum err e;

	while ((e = external_sort_read(sort, &b->records, WRITTEN_AT_ONCE)) ==
		   ERR_OK &&
	       b->records.n > 0 && may_proceed(b) &&
	       (e = transaction_write(b->request->store, write_records, b)) ==
		   ERR_OK)
		b->written += b->records.n / record_bytes;
	return e;
}

/* Events that came meanwhile are left to the agent, or to the next call. */
static enum err
record_completion(struct txn *tx, void *arg)
{
	const struct backfill *b = arg;
	struct move move;
	enum err e;

	if ((e = tbl_move_get(tx, &move)) != ERR_OK ||
	    (e = tbl_move_raise_correlated(tx, b->end)) != ERR_OK ||
	    !b->request->with_ids)
		return e;
	move.backfill = (struct move_backfill){.is_due = false};
	return tbl_move_put(tx, &move);
}

static enum err
sort_and_write(struct backfill *b)
{
	const struct backfill_request *r = b->request;
	enum err e = ERR_OK;

	b->ids.sort =
	    external_sort_new(r->dir, sizeof(struct id_record), SORTED_AT_ONCE);
	b->entries.sort = external_sort_new(
	    r->dir, sizeof(struct entry_record), SORTED_AT_ONCE);
	while (e == ERR_OK && b->next < b->end && may_proceed(b))
		e = transaction_read(r->store, collect_rows, b);
	if (e == ERR_OK)
		e = write_sorted(
		    b, b->ids.sort, sizeof(struct id_record), write_ids);
	external_sort_free(&b->ids.sort);
	if (e == ERR_OK)
		e = write_sorted(b, b->entries.sort,
		    sizeof(struct entry_record), write_entries);
	external_sort_free(&b->entries.sort);
	buf_fini(&b->text);
	buf_fini(&b->records);
	return e;
}

enum err
backfill_run(const struct backfill_request *r)
{
	struct backfill b;
	enum err e;

	do {
		b = (struct backfill){.request = r};
		if ((e = transaction_read(r->store, read_due, &b)) != ERR_OK ||
		    !b.is_due || (e = sort_and_write(&b)) != ERR_OK ||
		    b.is_stopped)
			return e;
	} while (b.is_outdated);
	return transaction_write(r->store, record_completion, &b);
}
