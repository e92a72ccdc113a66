#include "config.h"

#include <assert.h>

#include "lib/varint.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"
#include "store/events/event_record.h"

static struct slice
make_key(unsigned char raw[EVENT_KEY_MOST], uint64_t stream_id, int64_t number)
{
	return slice(raw, event_key_put(raw, stream_id, number));
}

struct slice
tbl_events_gap_key(
    unsigned char raw[EVENTS_GAP_KEY_SIZE], uint64_t stream_id, int64_t last)
{
	raw[0] = '\0';
	return slice(raw, 1 + event_key_put(raw + 1, stream_id, last));
}

enum err
tbl_events_relist(struct txn *tx, const struct all_row *at)
{
	struct positions_row *row;
	enum err e = tbl_positions_get(tx, at->stream_id, at->number, &row);

	if (e != ERR_OK)
		return e;
	if (row->has_position & positions_bit(at->number))
		return ERR_TAKEN;
	if (row->index > 0 && row->has_position == 0 &&
	    (e = tbl_event_ids_move_to_table(tx, at->stream_id)) != ERR_OK)
		return e;
	row->positions[positions_slot(at->number)] = at->position;
	row->has_position |= positions_bit(at->number);
	row->is_dirty = true;
	return ERR_OK;
}

enum err
tbl_events_insert(struct txn *tx, const struct block_record *r)
{
	const uint64_t position = block_record_position(r);
	unsigned char raw[EVENT_KEY_MOST], number[VARINT_MOST];
	struct slice key;
	enum err e = tbl_events_relist(
	    tx, &(struct all_row){position, r->stream_id, r->number});

	if (e != ERR_OK || (e = event_log_append(tx, r)) != ERR_OK ||
	    tx->writes == NULL)
		return e;
	key = make_key(raw, r->stream_id, r->number);
	write_set_put(tx->writes, WRITE_SET_EVENTS, key, r->event);
	write_set_put(
	    tx->writes, WRITE_SET_ALL, tbl_number(number, position), key);
	return ERR_OK;
}

enum err
tbl_events_replace(struct txn *tx, const struct block_record *r)
{
	unsigned char key[EVENT_KEY_MOST];
	uint64_t position;
	enum err e =
	    tbl_events_position(tx, r->stream_id, r->number, &position);

	if (e == ERR_OK && position != block_record_position(r))
		return ERR_NO_EVENT;
	if (e == ERR_OK)
		e = event_log_remove(tx, position, r);
	if (e == ERR_OK && tx->writes != NULL)
		write_set_put(tx->writes, WRITE_SET_EVENTS,
		    make_key(key, r->stream_id, r->number), r->event);
	return e;
}

static enum err
delete_event(struct txn *tx, struct positions_row *row, int64_t number)
{
	const uint64_t position = row->positions[positions_slot(number)];
	unsigned char key[VARINT_MOST];

	row->has_position &= ~positions_bit(number);
	row->is_dirty = true;
	if (tx->writes != NULL)
		write_set_delete(
		    tx->writes, WRITE_SET_ALL, tbl_number(key, position));
	return event_log_remove(tx, position, NULL);
}

enum err
tbl_events_delete(struct txn *tx, uint64_t stream_id, int64_t number)
{
	unsigned char key[EVENTS_GAP_KEY_SIZE];
	struct positions_row *row;
	enum err e = tbl_positions_get(tx, stream_id, number, &row);

	if (e == ERR_OK)
		e = row->has_position & positions_bit(number)
			? delete_event(tx, row, number)
			: tbl_delete(tx, TABLE_POSITIONS,
			      tbl_events_gap_key(key, stream_id, number));
	if (e == ERR_OK && tx->writes != NULL)
		write_set_delete(tx->writes, WRITE_SET_EVENTS,
		    make_key(key, stream_id, number));
	return e;
}

enum err
tbl_events_position(
    struct txn *tx, uint64_t stream_id, int64_t number, uint64_t *position)
{
	struct positions_row *row;
	enum err e;

	if (number < 0 || stream_id == 0)
		return ERR_NO_EVENT;
	if ((e = tbl_positions_get(tx, stream_id, number, &row)) != ERR_OK)
		return e;
	if ((row->has_position & positions_bit(number)) == 0)
		return ERR_NO_EVENT;
	*position = row->positions[positions_slot(number)];
	return ERR_OK;
}

/* A position that was never committed may have gone to another event since. */
static enum err
find_at(struct txn *tx, const struct all_row *row, struct block_record *r)
{
	enum err e = event_log_get(tx, row->position, r);

	if (e == ERR_OK &&
	    (r->stream_id != row->stream_id || r->number != row->number))
		return ERR_NO_EVENT;
	return e;
}

static enum err
find_record(
    struct txn *tx, uint64_t stream_id, int64_t number, struct block_record *r)
{
	struct all_row row = {.stream_id = stream_id, .number = number};
	enum err e = tbl_events_position(tx, stream_id, number, &row.position);

	return e == ERR_OK ? find_at(tx, &row, r) : e;
}

/* It notes the position: transaction.c may wait until that is on the disk. */
enum err
tbl_events_copy(struct txn *tx, struct page *pg, const struct block_record *r,
    struct event *ev)
{
	struct slice copy;
	enum err e = page_copy(pg, r->event, &copy);

	if (e != ERR_OK || (e = event_decode(ev, copy)) != ERR_OK)
		return e;
	ev->number = r->number;
	if (ev->position >= tx->seen)
		tx->seen = ev->position + 1;
	return ERR_OK;
}

enum err
tbl_events_get(
    struct txn *tx, struct page *pg, uint64_t stream_id, struct event *ev)
{
	struct block_record r;
	enum err e = find_record(tx, stream_id, ev->number, &r);

	return e == ERR_OK ? tbl_events_copy(tx, pg, &r, ev) : e;
}

enum err
tbl_events_get_at(struct txn *tx, struct page *pg, const struct all_row *row,
    struct event *ev)
{
	struct block_record r;
	enum err e = find_at(tx, row, &r);

	ev->number = row->number;
	if (e == ERR_NO_EVENT)
		return tbl_events_get(tx, pg, row->stream_id, ev);
	return e == ERR_OK ? tbl_events_copy(tx, pg, &r, ev) : e;
}

enum err
tbl_events_created(
    struct txn *tx, uint64_t stream_id, int64_t number, int64_t *created)
{
	struct block_record r;
	enum err e = find_record(tx, stream_id, number, &r);

	if (e == ERR_OK)
		*created = event_created((const unsigned char *)r.event.p);
	return e;
}

enum err
tbl_events_check_age(
    struct txn *tx, uint64_t stream_id, int64_t number, int64_t oldest)
{
	uint64_t position;
	int64_t created;
	enum err e;

	if (oldest <= 0)
		return tbl_events_position(tx, stream_id, number, &position);
	e = tbl_events_created(tx, stream_id, number, &created);
	return e == ERR_OK && created < oldest ? ERR_NO_EVENT : e;
}

enum err
tbl_events_flags(
    struct txn *tx, uint64_t stream_id, int64_t number, unsigned int *flags)
{
	struct block_record r;
	struct event ev;
	enum err e = find_record(tx, stream_id, number, &r);

	if (e == ERR_OK && (e = event_decode(&ev, r.event)) == ERR_OK)
		*flags = ev.flags;
	return e;
}

/* Go to the first event from there on that this row of positions has. */
static bool
advance_within(const struct positions_row *row, struct all_row *at)
{
	const unsigned int slot = positions_slot(at->number);
	const uint32_t rest = row->has_position >> slot;

	if (rest == 0)
		return false;
	at->number += __builtin_ctz(rest);
	at->position = row->positions[positions_slot(at->number)];
	return true;
}

/* Go to the first event from there on, as far as this stream and number. */
static enum err
advance_until(
    struct txn *tx, struct all_row *at, uint64_t last_stream, int64_t last)
{
	struct positions_row *row;
	enum err e = tbl_positions_get(tx, at->stream_id, at->number, &row);
	int64_t row_end;

	while (e == ERR_OK && !advance_within(row, at)) {
		row_end = at->number | (POSITIONS_PER_ROW - 1);
		if (at->stream_id > last_stream ||
		    (at->stream_id == last_stream && row_end >= last))
			return ERR_NO_EVENT;
		e = row_end == INT64_MAX
			? tbl_positions_next(tx, at->stream_id + 1, 0, &row)
			: tbl_positions_next(
			      tx, at->stream_id, row_end + 1, &row);
		if (e == ERR_OK) {
			at->stream_id = row->stream_id;
			at->number = (int64_t)row->index * POSITIONS_PER_ROW;
		}
	}
	return e;
}

struct listing {
	struct all_row from, *rows;
	size_t n, max;
};

static enum err
list_row(void *arg, const struct positions_row *row)
{
	const int64_t first = (int64_t)row->index * POSITIONS_PER_ROW;
	struct listing *l = arg;
	unsigned int slot = 0;

	if (row->stream_id == l->from.stream_id && first < l->from.number)
		slot = positions_slot(l->from.number);
	for (; slot < POSITIONS_PER_ROW && l->n < l->max; slot++)
		if (row->has_position >> slot & 1)
			l->rows[l->n++] = (struct all_row){
			    row->positions[slot], row->stream_id, first + slot};
	return l->n < l->max ? ERR_OK : ERR_NO_EVENT;
}

enum err
tbl_events_list(
    struct txn *tx, struct all_row from, struct all_row *rows, size_t *n)
{
	struct listing l = {.from = from, .rows = rows, .max = *n};
	enum err e;

	if (from.stream_id == 0)
		l.from = (struct all_row){.stream_id = 1};
	e = tbl_positions_each(tx, (struct tbl_positions_walk){l.from.stream_id,
				       l.from.number, list_row, &l});
	*n = l.n;
	return e;
}

static enum err
add_entry(struct txn *tx, struct page *pg, const struct all_row *at)
{
	struct block_record r;
	struct entry *entry;
	struct event ev;
	enum err e = find_at(tx, at, &r);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if ((e = tbl_events_copy(tx, pg, &r, &ev)) == ERR_OK &&
	    (e = page_add(pg, &entry)) == ERR_OK)
		entry->event = ev;
	return e;
}

enum err
tbl_events_read(
    struct txn *tx, struct page *pg, const struct events_range *range)
{
	struct all_row at = {
	    .stream_id = range->stream_id, .number = range->from};
	enum err e;

	assert(range->from >= 0 && range->from <= range->to);
	while ((e = advance_until(tx, &at, range->stream_id, range->to)) ==
		   ERR_OK &&
	       at.stream_id == range->stream_id && at.number <= range->to &&
	       (e = add_entry(tx, pg, &at)) == ERR_OK && at.number < range->to)
		at.number++;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_events_insert_gap(
    struct txn *tx, uint64_t stream_id, const struct events_gap *gap)
{
	unsigned char key[EVENTS_GAP_KEY_SIZE], raw[VARINT_MOST];
	const struct slice value = tbl_number(raw, (uint64_t)gap->from);
	enum err e;

	assert(gap->from <= gap->to);
	e = tbl_put(tx, TABLE_POSITIONS,
	    tbl_events_gap_key(key, stream_id, gap->to), value);
	if (e == ERR_OK && tx->writes != NULL)
		write_set_put(tx->writes, WRITE_SET_EVENTS,
		    make_key(key, stream_id, gap->to), value);
	return e;
}

enum err
tbl_events_next_gap(
    struct txn *tx, uint64_t *stream_id, int64_t number, struct events_gap *gap)
{
	unsigned char key[EVENTS_GAP_KEY_SIZE], raw[VARINT_MOST];
	struct tbl_cursor c;
	struct slice value;
	enum err e;

	/* Only the start of a value: the row after the last gap is longer. */
	c.value = tbl_dbt(raw, sizeof(raw));
	c.value.flags |= DB_DBT_PARTIAL;
	c.value.dlen = sizeof(raw);
	e = tbl_cursor_begin(&c, tx, TABLE_POSITIONS,
	    tbl_events_gap_key(key, *stream_id, number));
	tbl_cursor_close(&c);
	if (e != ERR_OK || c.raw[0] != '\0')
		return e == ERR_OK ? ERR_NO_EVENT : e;
	value = tbl_cursor_value(&c);
	e = event_key_read(
	    slice_from(tbl_cursor_key(&c), 1), stream_id, &gap->to);
	if (e == ERR_OK && (!varint_take_number(&value, &gap->from) ||
			       value.n > 0 || gap->from > gap->to))
		return ERR_CORRUPT;
	return e;
}

enum err
tbl_events_find_gap(
    struct txn *tx, uint64_t stream_id, int64_t number, struct events_gap *gap)
{
	uint64_t found = stream_id;
	enum err e = tbl_events_next_gap(tx, &found, number, gap);

	if (e == ERR_OK && (found != stream_id || gap->from > number))
		return ERR_NO_EVENT;
	return e;
}

/* A scavenge may extend the gap meanwhile. */
enum err
tbl_events_locate(
    struct txn *tx, uint64_t stream_id, int64_t *number, uint64_t *position)
{
	struct events_gap gap;
	enum err e;

	while (
	    (e = tbl_events_position(tx, stream_id, *number, position)) ==
		ERR_NO_EVENT &&
	    (e = tbl_events_find_gap(tx, stream_id, *number, &gap)) == ERR_OK) {
		if (gap.to == EVENT_NUMBER_TOMB)
			return ERR_CORRUPT;
		*number = gap.to + 1;
	}
	return e;
}

enum err
tbl_events_find_position(
    struct txn *tx, struct events_range r, uint64_t position, int64_t *number)
{
	int64_t middle, at;
	uint64_t found;
	enum err e;

	*number = r.to + 1;
	while (r.from < *number) {
		at = middle = r.from + (*number - r.from) / 2;
		e = tbl_events_locate(tx, r.stream_id, &at, &found);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		if (e == ERR_OK && found >= position)
			*number = middle;
		else
			r.from = middle + 1;
	}
	return ERR_OK;
}
