#include "config.h"

#include <assert.h>

#include "lib/varint.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/event_record.h"

#define PAIR_BYTES  48      /* key, offsets and slack of a pair in bulk */
#define BULK_MOST   1048576 /* unless one record alone has more */
#define FIRST_GUESS 4096
#define GUESS_MOST  1024 /* for records yet to come; more may be wasted */

/*
 * Room for one page and its offsets; it must not be less.  The library copies
 * whole pages while they fit, and then reads one more, wanted or not.
 */
#define BULK_LEAST (ENV_PAGE_BYTES + 1024)

static struct slice
make_key(unsigned char raw[EVENT_KEY_MOST], uint64_t stream_id, int64_t number)
{
	return slice(raw, event_key_put(raw, stream_id, number));
}

enum err
tbl_events_insert(struct txn *tx, uint64_t stream_id, int64_t number,
    const struct new_event *ne)
{
	unsigned char key[EVENT_KEY_MOST];

	return tbl_insert(tx, TABLE_EVENTS, make_key(key, stream_id, number),
	    slice(ne->record, ne->record_len));
}

enum err
tbl_events_replace(struct txn *tx, uint64_t stream_id, int64_t number,
    const struct new_event *ne)
{
	unsigned char key[EVENT_KEY_MOST];

	return tbl_put(tx, TABLE_EVENTS, make_key(key, stream_id, number),
	    slice(ne->record, ne->record_len));
}

bool
tbl_events_is_gap(const struct events_row *row, struct events_gap *gap)
{
	struct slice rest = row->record;
	uint64_t from;

	if (rest.n > VARINT_MOST || !varint_take(&rest, &from) || rest.n > 0)
		return false;
	*gap = (struct events_gap){(int64_t)from, row->number};
	return from <= (uint64_t)row->number;
}

/* Whether a record that was read under a number is a gap's. */
static bool
is_gap(struct slice record, int64_t number)
{
	struct events_row row = {.number = number, .record = record};
	struct events_gap gap;

	return tbl_events_is_gap(&row, &gap);
}

enum err
tbl_events_insert_gap(
    struct txn *tx, uint64_t stream_id, const struct events_gap *gap)
{
	unsigned char key[EVENT_KEY_MOST], value[VARINT_MOST];

	assert(gap->from <= gap->to);
	return tbl_insert(tx, TABLE_EVENTS, make_key(key, stream_id, gap->to),
	    tbl_number(value, (uint64_t)gap->from));
}

static enum err
row_at(const struct tbl_cursor *c, struct events_row *row)
{
	row->record = tbl_cursor_value(c);
	return event_key_read(tbl_cursor_key(c), &row->stream_id, &row->number);
}

/* In a gap there are no events, so its own row is the next one there is. */
enum err
tbl_events_find_gap(
    struct txn *tx, uint64_t stream_id, int64_t number, struct events_gap *gap)
{
	unsigned char key[EVENT_KEY_MOST], raw[VARINT_MOST];
	struct events_row row;
	struct tbl_cursor c;
	enum err e;

	c.value = tbl_dbt(raw, sizeof(raw));
	e = tbl_cursor_open(
	    &c, tx, TABLE_EVENTS, make_key(key, stream_id, number));
	if (e == ERR_OK)
		e = tbl_cursor_get_any(&c, DB_SET_RANGE);
	if (e == ERR_OK)
		e = row_at(&c, &row);
	tbl_cursor_close(&c);
	if (e != ERR_OK)
		return e == ERR_TOO_LARGE ? ERR_NO_EVENT : e;
	return row.stream_id == stream_id && tbl_events_is_gap(&row, gap) &&
		       gap->from <= number
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/* Decode, and note the position: transaction.c may wait until it is on disk. */
static enum err
decode_event(struct txn *tx, struct event *ev, struct slice record)
{
	enum err e = event_decode(ev, record);

	if (e == ERR_OK && ev->position >= tx->seen)
		tx->seen = ev->position + 1;
	return e;
}

enum err
tbl_events_get(
    struct txn *tx, struct page *pg, uint64_t stream_id, struct event *ev)
{
	struct tbl_value v = {.n = FIRST_GUESS};
	unsigned char key[EVENT_KEY_MOST];
	enum err e;

	do {
		v.size = v.n;
		if ((e = page_alloc(pg, v.size, &v.value)) != ERR_OK)
			return e;
		e = tbl_get_any(
		    tx, TABLE_EVENTS, make_key(key, stream_id, ev->number), &v);
		page_trim(pg, e == ERR_OK ? v.size - v.n : v.size);
	} while (e == ERR_TOO_LARGE);
	if (e != ERR_OK)
		return e;
	if (is_gap(slice(v.value, v.n), ev->number))
		return ERR_NO_EVENT;
	return decode_event(tx, ev, slice(v.value, v.n));
}

enum err
tbl_events_delete(struct txn *tx, uint64_t stream_id, int64_t number)
{
	unsigned char key[EVENT_KEY_MOST];

	return tbl_delete(tx, TABLE_EVENTS, make_key(key, stream_id, number));
}

/* Pages are filled completely: no event will ever be put between these. */
enum err
tbl_events_join(
    struct env *env, const struct events_range *range, uint32_t *pages)
{
	DB_COMPACT data = {.compact_fillpercent = 100};
	unsigned char first[EVENT_KEY_MOST], last[EVENT_KEY_MOST];
	struct tbl_span span = {
	    .first = make_key(first, range->stream_id, range->from),
	    .last = make_key(last, range->stream_id, range->to)};
	enum err e;

	e = tbl_compact(env, TABLE_EVENTS, &span, &data);
	*pages = data.compact_pages_free;
	return e;
}

/* Read the first n bytes of a record. */
static enum err
read_head(struct txn *tx, struct slice key, unsigned char *raw, size_t n)
{
	struct tbl_value head = {.value = raw, .size = n, .is_head = true};
	enum err e = tbl_get(tx, TABLE_EVENTS, key, &head);

	return e == ERR_OK && head.n < n ? ERR_CORRUPT : e;
}

enum err
tbl_events_position(
    struct txn *tx, uint64_t stream_id, int64_t number, uint64_t *position)
{
	unsigned char key[EVENT_KEY_MOST], raw[EVENT_POSITION_SIZE];
	enum err e =
	    read_head(tx, make_key(key, stream_id, number), raw, sizeof(raw));

	if (e == ERR_OK)
		*position = event_position(raw);
	return e;
}

enum err
tbl_events_created(
    struct txn *tx, uint64_t stream_id, int64_t number, int64_t *created)
{
	unsigned char key[EVENT_KEY_MOST], raw[EVENT_PLACE_SIZE];
	enum err e =
	    read_head(tx, make_key(key, stream_id, number), raw, sizeof(raw));

	if (e == ERR_OK)
		*created = event_created(raw);
	return e;
}

/* A row that is too short for them is a gap's. */
enum err
tbl_events_flags(
    struct txn *tx, uint64_t stream_id, int64_t number, unsigned int *flags)
{
	unsigned char key[EVENT_KEY_MOST];
	unsigned char raw[EVENT_PLACE_SIZE + sizeof(struct guid) + 1] = {0};
	struct tbl_value head = {
	    .value = raw, .size = sizeof(raw), .is_head = true};
	enum err e =
	    tbl_get(tx, TABLE_EVENTS, make_key(key, stream_id, number), &head);

	if (e != ERR_OK || head.n < sizeof(raw))
		return e == ERR_OK ? ERR_NO_EVENT : e;
	*flags = raw[sizeof(raw) - 1];
	return ERR_OK;
}

struct reader {
	struct page *page;
	const struct events_range *range;
	struct tbl_cursor cursor; /* its value is the bulk buffer */
	uint32_t flags;
	int64_t next;       /* the next number to read */
	size_t rows, bytes; /* that were read so far */
};

/* If the range does not say, the records that came first tell. */
static size_t
mean_bytes(const struct reader *r)
{
	if (r->range->mean_bytes > 0 || r->rows == 0)
		return r->range->mean_bytes;
	return r->bytes / r->rows < GUESS_MOST ? r->bytes / r->rows
					       : GUESS_MOST;
}

static size_t
bulk_size(const struct reader *r)
{
	uint64_t events = (uint64_t)(r->range->to - r->next) + 1, bytes;

	if (events > PAGE_MAX_EVENTS)
		events = PAGE_MAX_EVENTS;
	bytes = events * (mean_bytes(r) + PAIR_BYTES);
	if (bytes < BULK_LEAST)
		return BULK_LEAST;
	return bytes > BULK_MOST ? BULK_MOST : bytes;
}

/* Read the next records into a buffer that has room for one at least. */
static enum err
bulk_get(struct reader *r)
{
	size_t size = bulk_size(r);
	void *room;
	enum err e;

	do {
		/* The library wants a multiple of 1024. */
		size = (size + 1023) & ~(size_t)1023;
		if ((e = page_alloc(r->page, size, &room)) != ERR_OK)
			return e;
		r->cursor.value = tbl_dbt(room, size);
		e = tbl_cursor_get_any(&r->cursor, r->flags | DB_MULTIPLE_KEY);
		if (e != ERR_TOO_LARGE)
			return e;
		page_trim(r->page, size);
		size = (size_t)r->cursor.value.size + BULK_LEAST;
	} while (size <= PAGE_MAX_BYTES);
	return ERR_TOO_LARGE;
}

/* Add an event to the page.  ERR_NO_EVENT: it is behind the range. */
static enum err
add_entry(struct reader *r, struct slice key, struct slice record)
{
	struct entry *entry;
	uint64_t stream_id;
	int64_t number;
	enum err e;

	if ((e = event_key_read(key, &stream_id, &number)) != ERR_OK)
		return e;
	if (stream_id != r->range->stream_id || number > r->range->to)
		return ERR_NO_EVENT;
	r->next = number + 1;
	r->rows++;
	r->bytes += record.n;
	if (is_gap(record, number))
		return ERR_OK;
	if ((e = page_add(r->page, &entry)) != ERR_OK)
		return e;
	entry->event.number = number;
	return decode_event(r->cursor.tx, &entry->event, record);
}

static enum err
add_bulk(struct reader *r)
{
	struct slice key, record;
	enum err e = ERR_OK;

	while (e == ERR_OK && tbl_cursor_take(&r->cursor, &key, &record)) {
		e = add_entry(r, key, record);
		if (e == ERR_OK && r->next > r->range->to)
			e = ERR_NO_EVENT;
	}
	return e;
}

enum err
tbl_events_read(
    struct txn *tx, struct page *pg, const struct events_range *range)
{
	unsigned char key[EVENT_KEY_MOST];
	struct reader r;
	enum err e;

	assert(range->from <= range->to);
	r.page = pg;
	r.range = range;
	r.flags = DB_SET_RANGE;
	r.next = range->from;
	r.rows = r.bytes = 0;
	e = tbl_cursor_open(&r.cursor, tx, TABLE_EVENTS,
	    make_key(key, range->stream_id, range->from));
	for (; e == ERR_OK; r.flags = DB_NEXT)
		if ((e = bulk_get(&r)) == ERR_OK)
			e = add_bulk(&r);
	return tbl_cursor_end(&r.cursor, e);
}

static bool
continues_run(const struct events_run *run, const struct events_row *row)
{
	return row->number - run->first == (int64_t)run->n &&
	       !is_gap(row->record, row->number);
}

enum err
tbl_events_read_run(struct txn *tx, uint64_t stream_id, struct events_run *run)
{
	unsigned char start[EVENT_KEY_MOST];
	struct events_row row;
	struct tbl_cursor c;
	struct slice key;
	enum err e = tbl_cursor_open(
	    &c, tx, TABLE_EVENTS, make_key(start, stream_id, run->first));

	run->n = 0;
	c.value = tbl_dbt(run->memory, sizeof(run->memory));
	if (e == ERR_OK)
		e = tbl_cursor_get_any(&c, DB_SET_RANGE | DB_MULTIPLE_KEY);
	while (e == ERR_OK && run->n < EVENTS_RUN_MOST &&
	       tbl_cursor_take(&c, &key, &row.record)) {
		e = event_key_read(key, &row.stream_id, &row.number);
		if (e != ERR_OK || row.stream_id != stream_id ||
		    !continues_run(run, &row))
			break;
		run->records[run->n].at =
		    (uint16_t)(row.record.p - (const char *)run->memory);
		run->records[run->n++].n = (uint16_t)row.record.n;
	}
	return tbl_cursor_end(&c, e == ERR_TOO_LARGE ? ERR_OK : e);
}

struct slice
tbl_events_run_record(const struct events_run *run, size_t i)
{
	assert(i < run->n);
	return slice(
	    (const char *)run->memory + run->records[i].at, run->records[i].n);
}

/* A tbl_scan_f. */
static enum err
visit_event(void *walk, struct slice key, struct slice record)
{
	const struct tbl_events_walk *w = walk;
	struct events_row row = {.record = record};
	enum err e = event_key_read(key, &row.stream_id, &row.number);

	return e == ERR_OK ? w->each(w->arg, &row) : e;
}

enum err
tbl_events_each(struct txn *tx, const struct tbl_events_walk *w)
{
	struct tbl_events_walk walk = *w;
	unsigned char key[EVENT_KEY_MOST];
	const struct tbl_scan scan = {.table = TABLE_EVENTS,
	    .from = make_key(key, w->stream_id, w->number),
	    .is_exclusive = true,
	    .each = visit_event,
	    .arg = &walk};

	return tbl_scan(tx, &scan);
}

enum err
tbl_events_put_many(struct txn *tx, const struct events_row *rows, size_t n)
{
	unsigned char key[EVENT_KEY_MOST];
	const struct events_row *row;
	struct tbl_bulk bulk;

	tbl_bulk_begin(&bulk, tx, TABLE_EVENTS);
	for (row = rows; row < rows + n; row++)
		tbl_bulk_put(&bulk, make_key(key, row->stream_id, row->number),
		    row->record);
	return tbl_bulk_end(&bulk);
}
