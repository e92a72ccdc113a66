#include "config.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "lib/be.h"
#include "store/bdb/segments/segment_array.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/segments.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/block.h"

#define REPLACED 'd'
#define REMOVAL  'r'
#define SEGMENT  's'

#define KEY_SIZE    (1 + VARINT_MOST)
#define FIXED_BYTES (8 + 8 + SEGMENT_HASH_SIZE)
#define VALUE_SIZE  (4 * VARINT_MOST + FIXED_BYTES)

static struct slice
make_key(unsigned char raw[KEY_SIZE], unsigned char kind, uint64_t position)
{
	raw[0] = kind;
	return slice(raw, 1 + tbl_number(raw + 1, position).n);
}

/* ERR_NO_EVENT: it is a key of the other kind. */
static enum err
read_key(struct slice key, char kind, uint64_t *position)
{
	if (key.n == 0 || key.p[0] != kind)
		return ERR_NO_EVENT;
	return tbl_number_read(slice_from(key, 1), position);
}

enum err
tbl_segments_decode_removal(uint64_t *position, struct slice key)
{
	return read_key(key, REMOVAL, position);
}

enum err
tbl_segments_decode(struct segment *s, struct slice key, struct slice value)
{
	struct slice rest = value;
	enum err e = read_key(key, SEGMENT, &s->end);

	if (e != ERR_OK)
		return e;
	if (!varint_take(&rest, &s->first) ||
	    !varint_take(&rest, &s->generation) ||
	    !varint_take(&rest, &s->events) || !varint_take(&rest, &s->bytes) ||
	    rest.n != FIXED_BYTES || s->first >= s->end)
		return ERR_CORRUPT;
	s->min_time = (int64_t)be_get64((const unsigned char *)rest.p);
	s->max_time = (int64_t)be_get64((const unsigned char *)rest.p + 8);
	memcpy(s->hash, rest.p + 16, sizeof(s->hash));
	return ERR_OK;
}

static enum err
read_segment(
    struct txn *tx, struct slice key, uint32_t flags, struct segment *s)
{
	unsigned char value[VALUE_SIZE];
	struct tbl_cursor c;
	enum err e = tbl_cursor_open(&c, tx, TABLE_SEGMENTS, key);

	/* Only the start of a value: the last row may be a long removal. */
	c.value = tbl_dbt(value, sizeof(value));
	c.value.flags |= DB_DBT_PARTIAL;
	c.value.dlen = sizeof(value);
	if (e == ERR_OK && (e = tbl_cursor_get(&c, flags)) == ERR_OK)
		e = tbl_segments_decode(
		    s, tbl_cursor_key(&c), tbl_cursor_value(&c));
	tbl_cursor_close(&c);
	return e;
}

enum err
tbl_segments_find(struct txn *tx, uint64_t position, struct segment *s)
{
	unsigned char key[KEY_SIZE];
	enum err e;

	if (position == UINT64_MAX)
		return ERR_NO_EVENT;
	e = read_segment(
	    tx, make_key(key, SEGMENT, position + 1), DB_SET_RANGE, s);
	return e == ERR_OK && s->first > position ? ERR_CORRUPT : e;
}

enum err
tbl_segments_end(struct txn *tx, uint64_t *position)
{
	struct segment last;
	enum err e = read_segment(tx, slice("", 0), DB_LAST, &last);

	*position = e == ERR_OK ? last.end : 0;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_segments_list(struct txn *tx, void *segments)
{
	struct segment_array *all = segments;
	struct segment s = {0};
	enum err e;

	all->n = 0;
	while ((e = tbl_segments_find(tx, s.end, &s)) == ERR_OK)
		segment_array_add(all, &s);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static struct slice
make_replaced_key(char raw[1 + SEGMENT_NAME_SIZE], const struct segment *s)
{
	raw[0] = REPLACED;
	segment_file_name(raw + 1, s);
	return slice_str(raw);
}

static enum err
put_replaced(struct txn *tx, const struct segment *s)
{
	char key[1 + SEGMENT_NAME_SIZE];

	return tbl_put(
	    tx, TABLE_SEGMENTS, make_replaced_key(key, s), slice("", 0));
}

/* A tbl_scan_f. */
static enum err
add_replaced(void *segments, struct slice key, struct slice value)
{
	char name[SEGMENT_NAME_SIZE] = "";
	struct segment s = {0};

	(void)value;
	if (key.n == 0 || key.p[0] != REPLACED)
		return ERR_NO_EVENT;
	memcpy(name, key.p + 1, MIN(key.n, sizeof(name)) - 1);
	if (!segment_file_is_named(name))
		return ERR_CORRUPT;
	segment_parse_name(&s, name);
	segment_array_add(segments, &s);
	return ERR_OK;
}

enum err
tbl_segments_list_replaced(struct txn *tx, struct segment_array *segments)
{
	static const char kind = REPLACED;

	segments->n = 0;
	return tbl_scan(tx, &(struct tbl_scan){.table = TABLE_SEGMENTS,
				.from = slice(&kind, 1),
				.each = add_replaced,
				.arg = segments});
}

enum err
tbl_segments_forget_replaced(struct txn *tx, const struct segment *s)
{
	char key[1 + SEGMENT_NAME_SIZE];

	return tbl_delete(tx, TABLE_SEGMENTS, make_replaced_key(key, s));
}

static enum err
put_row(struct txn *tx, const struct segment *s)
{
	unsigned char key[KEY_SIZE], value[VALUE_SIZE], *p = value;

	p = varint_put(p, s->first);
	p = varint_put(p, s->generation);
	p = varint_put(p, s->events);
	p = varint_put(p, s->bytes);
	be_put64(p, (uint64_t)s->min_time);
	be_put64(p + 8, (uint64_t)s->max_time);
	memcpy(p + 16, s->hash, sizeof(s->hash));
	return tbl_put(tx, TABLE_SEGMENTS, make_key(key, SEGMENT, s->end),
	    slice(value, (size_t)(p - value) + FIXED_BYTES));
}

/*
 * The new row comes first, and the old ones go from the last on.  So the first
 * row that a reader finds from a position on always has that position.
 */
enum err
tbl_segments_put(struct txn *tx, const struct segment *s)
{
	unsigned char key[KEY_SIZE];
	struct segment old;
	enum err e = tbl_segments_find(tx, s->end - 1, &old);

	assert(s->first < s->end);
	if (e == ERR_NO_EVENT)
		e = tbl_segments_end(tx, &old.first);
	else if (e == ERR_OK && old.end == s->end &&
		 !segment_is_equivalent(&old, s))
		e = put_replaced(tx, &old);
	if (e == ERR_OK)
		e = put_row(tx, s);
	while (e == ERR_OK && old.first > s->first &&
	       (e = tbl_segments_find(tx, old.first - 1, &old)) == ERR_OK &&
	       (e = put_replaced(tx, &old)) == ERR_OK)
		e = tbl_delete(
		    tx, TABLE_SEGMENTS, make_key(key, SEGMENT, old.end));
	return e;
}

enum err
tbl_segments_put_removal(
    struct txn *tx, uint64_t position, struct slice replacement)
{
	unsigned char key[KEY_SIZE];

	return tbl_put(
	    tx, TABLE_SEGMENTS, make_key(key, REMOVAL, position), replacement);
}

enum err
tbl_segments_put_removals(struct txn *tx, const uint64_t *positions, size_t n)
{
	unsigned char key[KEY_SIZE];
	struct tbl_bulk bulk;
	size_t i;

	tbl_bulk_begin(&bulk, tx, TABLE_SEGMENTS);
	for (i = 0; i < n; i++)
		tbl_bulk_put(
		    &bulk, make_key(key, REMOVAL, positions[i]), slice("", 0));
	return tbl_bulk_end(&bulk);
}

enum err
tbl_segments_next_removal(
    struct txn *tx, uint64_t *position, struct buf *replacement)
{
	unsigned char key[KEY_SIZE];
	struct tbl_cursor c;
	enum err e = tbl_cursor_open(
	    &c, tx, TABLE_SEGMENTS, make_key(key, REMOVAL, *position));

	if (e == ERR_OK && (e = tbl_cursor_seek_into(
				&c, replacement, BLOCK_MAX_BYTES)) == ERR_OK)
		e = read_key(tbl_cursor_key(&c), REMOVAL, position);
	tbl_cursor_close(&c);
	return e;
}

struct removal_walk {
	tbl_segments_removal_f *each;
	void *arg;
};

/* A tbl_scan_f. */
static enum err
visit_removal(void *arg, struct slice key, struct slice value)
{
	const struct removal_walk *w = arg;
	uint64_t position;
	enum err e = read_key(key, REMOVAL, &position);

	return e == ERR_OK ? w->each(w->arg, position, value) : e;
}

enum err
tbl_segments_each_removal(
    struct txn *tx, uint64_t from, tbl_segments_removal_f *each, void *arg)
{
	unsigned char key[KEY_SIZE];
	const struct tbl_scan scan = {.table = TABLE_SEGMENTS,
	    .from = make_key(key, REMOVAL, from),
	    .each = visit_removal,
	    .arg = &(struct removal_walk){each, arg}};

	return tbl_scan(tx, &scan);
}

struct count {
	uint64_t end, n;
};

/* A tbl_segments_removal_f. */
static enum err
count_removal(void *arg, uint64_t position, struct slice replacement)
{
	struct count *count = arg;

	(void)replacement;
	count->n += position < count->end;
	return position < count->end ? ERR_OK : ERR_NO_EVENT;
}

enum err
tbl_segments_count_removals(
    struct txn *tx, uint64_t first, uint64_t end, uint64_t *n)
{
	struct count count = {.end = end};
	enum err e =
	    tbl_segments_each_removal(tx, first, count_removal, &count);

	*n = count.n;
	return e;
}

enum err
tbl_segments_delete_removal(struct txn *tx, uint64_t position)
{
	unsigned char key[KEY_SIZE];

	return tbl_delete(tx, TABLE_SEGMENTS, make_key(key, REMOVAL, position));
}

enum err
tbl_segments_clear(struct txn *tx)
{
	struct segment s = {0};
	struct tbl_cursor c;
	enum err e;

	while ((e = tbl_segments_find(tx, s.end, &s)) == ERR_OK &&
	       (e = put_replaced(tx, &s)) == ERR_OK)
		continue;
	if (e != ERR_NO_EVENT)
		return e;
	e = tbl_cursor_open(&c, tx, TABLE_SEGMENTS, slice("", 0));
	c.value = (DBT){.flags = DB_DBT_USERMEM | DB_DBT_PARTIAL};
	while (e == ERR_OK && (e = tbl_cursor_get(&c, DB_LAST)) == ERR_OK &&
	       c.raw[0] != REPLACED)
		e = tbl_cursor_delete(&c);
	return tbl_cursor_end(&c, e);
}
