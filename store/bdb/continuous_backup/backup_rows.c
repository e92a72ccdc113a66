#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "lib/be.h"
#include "lib/hash.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/event_record.h"
#include "store/events/field_erasure.h"

#define PREFIX_SIZE    2
#define LOST           BACKUP_LOST_KEY
#define ERASED         slice("\0\155", PREFIX_SIZE)
#define LINE           slice("\0\157", PREFIX_SIZE)
#define SHIPPED        slice("\0\161", PREFIX_SIZE)
#define DUE_LOSS       slice("\0\163", PREFIX_SIZE)
#define FIELDS         slice("\0\146", PREFIX_SIZE)
#define FIELDS_SHIPPED slice("\0\147", PREFIX_SIZE)
#define KEY_SIZE       (PREFIX_SIZE + 8)
#define STATE_SIZE     40
#define LINE_SIZE      48

/* A reader that was at the end right after a jump may hold one of its last. */
#define REFUSED_AFTER_LOST (BACKUP_JUMP - 16)

#define ID_SIZE     sizeof(struct guid)
#define FIELDS_HEAD (ID_SIZE + 8) /* of a row */
#define RECORD_SIZE (8 + ID_SIZE)
#define HAS_FIELDS  (UINT64_C(1) << 63)

#define MAX_LISTED_BYTES (8192 * RECORD_SIZE)

static struct slice
make_key(unsigned char raw[KEY_SIZE], struct slice prefix, uint64_t position)
{
	memcpy(raw, prefix.p, PREFIX_SIZE);
	be_put64(raw + PREFIX_SIZE, position);
	return slice(raw, KEY_SIZE);
}

/* Without the row, raw stays as it is. */
static enum err
get_row(struct txn *tx, struct slice key, unsigned char *raw, size_t size)
{
	struct tbl_value v = {.value = raw, .size = size};
	const enum err e = tbl_get(tx, TABLE_INDEXES, key, &v);

	if (e == ERR_OK && v.n != size)
		return ERR_CORRUPT;
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

enum err
tbl_backup_get(struct txn *tx, void *state)
{
	unsigned char raw[STATE_SIZE] = {0}, line[LINE_SIZE] = {0};
	enum err e = get_row(tx, BACKUP_STATE_KEY, raw, sizeof(raw));

	if (e == ERR_OK)
		e = get_row(tx, LINE, line, sizeof(line));
	*(struct backup_state *)state =
	    (struct backup_state){be_get64(raw), be_get64(raw + 8),
		be_get64(raw + 16), (int64_t)(be_get64(raw + 24) & INT64_MAX),
		(int64_t)(be_get64(raw + 32) & INT64_MAX),
		be_get64(line) & INT64_MAX, be_get64(line + 8),
		be_get64(line + 16), be_get64(line + 24) & INT64_MAX,
		be_get64(line + 32) & INT64_MAX, be_get64(line + 40)};
	return e;
}

/* A store that has nothing to say there gets no row. */
static enum err
put_line(struct txn *tx, const struct backup_state *s)
{
	unsigned char old[LINE_SIZE] = {0}, line[LINE_SIZE];
	const enum err e = get_row(tx, LINE, old, sizeof(old));

	be_put64(line, s->origin);
	be_put64(line + 8, s->location);
	be_put64(line + 16, s->main_timeline);
	be_put64(line + 24, s->seen);
	be_put64(line + 32, s->last_list);
	be_put64(line + 40, s->heir_timeline);
	if (e != ERR_OK || memcmp(old, line, sizeof(line)) == 0)
		return e;
	return tbl_put(tx, TABLE_INDEXES, LINE, slice(line, sizeof(line)));
}

enum err
tbl_backup_put(struct txn *tx, void *state)
{
	const struct backup_state *s = state;
	unsigned char raw[STATE_SIZE];
	const enum err e = put_line(tx, s);

	be_put64(raw, s->store);
	be_put64(raw + 8, s->timeline);
	be_put64(raw + 16, s->parent);
	be_put64(raw + 24, (uint64_t)s->purge_requested);
	be_put64(raw + 32, (uint64_t)s->purged);
	return e != ERR_OK ? e
			   : tbl_put(tx, TABLE_INDEXES, BACKUP_STATE_KEY,
				 slice(raw, sizeof(raw)));
}

enum err
tbl_backup_first_event(struct txn *tx, void *digest)
{
	struct block_record r;
	struct event ev;
	uint64_t hash;
	enum err e = event_log_get_local(tx, 0, &r);

	*(uint64_t *)digest = 0;
	if (e != ERR_OK || (e = event_decode(&ev, r.event)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	hash = hash_bytes((uint64_t)ev.created, slice(&ev.id, sizeof(ev.id)));
	*(uint64_t *)digest = hash >> 11 | 1;
	return ERR_OK;
}

void
backup_state_fork(struct backup_state *s, enum backup_origin origin)
{
	if (s->timeline != 0)
		s->parent = s->timeline;
	s->timeline = 0;
	s->origin = origin;
}

/* The row may be absent. */
static enum err
delete_row(struct txn *tx, struct slice prefix, uint64_t position)
{
	unsigned char key[KEY_SIZE];
	const enum err e =
	    tbl_delete(tx, TABLE_INDEXES, make_key(key, prefix, position));

	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

enum err
tbl_backup_add_erasure(struct txn *tx, const struct event *ev)
{
	unsigned char key[KEY_SIZE];
	struct backup_state s;
	enum err e;

	if ((e = delete_row(tx, FIELDS, ev->position)) != ERR_OK ||
	    (e = delete_row(tx, FIELDS_SHIPPED, ev->position)) != ERR_OK ||
	    (e = tbl_backup_get(tx, &s)) != ERR_OK || s.store == 0)
		return e;
	return tbl_put(tx, TABLE_INDEXES, make_key(key, ERASED, ev->position),
	    slice(&ev->id, sizeof(ev->id)));
}

/* Replace the contents of a buf by a row.  ERR_NO_EVENT: there is none. */
static enum err
copy_row(struct txn *tx, struct slice prefix, uint64_t position, struct buf *b)
{
	unsigned char key[KEY_SIZE];
	struct tbl_value v = {.n = 256};
	enum err e;

	buf_reset(b);
	do {
		if ((v.value = buf_room(b, v.size = v.n)) == NULL)
			return buf_error(b);
		e = tbl_get_any(
		    tx, TABLE_INDEXES, make_key(key, prefix, position), &v);
	} while (e == ERR_TOO_LARGE);
	b->n = e == ERR_OK ? v.n : 0;
	return e;
}

static enum err
copy_fields_row(struct txn *tx, uint64_t position, struct buf *row)
{
	enum err e = copy_row(tx, FIELDS, position, row);

	if (e == ERR_NO_EVENT)
		e = copy_row(tx, FIELDS_SHIPPED, position, row);
	return e == ERR_OK && row->n <= FIELDS_HEAD ? ERR_CORRUPT : e;
}

enum err
tbl_backup_add_fields(
    struct txn *tx, const struct event *ev, struct slice list, uint64_t end)
{
	unsigned char key[KEY_SIZE], raw[8];
	struct buf row = {0}, all = {0};
	enum err e = copy_fields_row(tx, ev->position, &row);

	if (e == ERR_OK && memcmp(row.p, &ev->id, ID_SIZE) == 0)
		buf_add_slice(&all, slice_from(buf_slice(&row), FIELDS_HEAD));
	field_list_merge(&all, list);
	be_put64(raw, end);
	buf_reset(&row);
	buf_add(&row, &ev->id, ID_SIZE);
	buf_add(&row, raw, sizeof(raw));
	buf_add_slice(&row, buf_slice(&all));
	buf_fini_part(&all, &row);
	if ((e == ERR_OK || e == ERR_NO_EVENT) &&
	    (e = buf_error(&row)) == ERR_OK)
		e = tbl_put(tx, TABLE_INDEXES,
		    make_key(key, FIELDS, ev->position), buf_slice(&row));
	buf_fini(&row);
	return e == ERR_OK ? delete_row(tx, FIELDS_SHIPPED, ev->position) : e;
}

enum err
tbl_backup_get_fields(
    struct txn *tx, uint64_t position, uint64_t *end, struct buf *list)
{
	struct buf row = {0};
	enum err e = copy_fields_row(tx, position, &row);

	if (e == ERR_OK)
		*end = be_get64((const unsigned char *)row.p + ID_SIZE);
	if (e == ERR_OK && list != NULL) {
		buf_add_slice(list, slice_from(buf_slice(&row), FIELDS_HEAD));
		e = buf_error(list);
	}
	buf_fini(&row);
	return e;
}

bool
backup_erasure_next(struct slice *records, struct backup_erasure *out)
{
	const unsigned char *p = (const unsigned char *)records->p;
	size_t size = RECORD_SIZE;

	if (records->n < size)
		return false;
	*out = (struct backup_erasure){.position = be_get64(p) & ~HAS_FIELDS};
	memcpy(&out->id, p + 8, ID_SIZE);
	if ((be_get64(p) & HAS_FIELDS) != 0) {
		if (records->n < 2 * RECORD_SIZE)
			return false;
		out->fields = slice(p + size + 4, be_get32(p + size));
		size = roundup(size + 4 + out->fields.n, RECORD_SIZE);
		if (out->fields.n == 0 || size > records->n)
			return false;
	}
	*records = slice_from(*records, size);
	return true;
}

struct listing {
	struct slice prefix;
	struct buf *records;
	size_t enough; /* bytes */
};

/* A tbl_scan_f. */
static enum err
list_erasure(void *arg, struct slice key, struct slice value)
{
	const struct listing *l = arg;
	const bool has_fields = value.n > FIELDS_HEAD;
	unsigned char raw[8];

	if (!slice_begins(key, l->prefix) || l->records->n >= l->enough)
		return ERR_NO_EVENT;
	if (key.n != KEY_SIZE || (value.n != ID_SIZE && !has_fields))
		return ERR_CORRUPT;
	be_put64(raw, be_get64((const unsigned char *)key.p + PREFIX_SIZE) |
			  (has_fields ? HAS_FIELDS : 0));
	buf_add(l->records, raw, sizeof(raw));
	buf_add(l->records, value.p, ID_SIZE);
	if (has_fields) {
		be_put32(raw, (uint32_t)(value.n - FIELDS_HEAD));
		buf_add(l->records, raw, 4);
		buf_add_slice(l->records, slice_from(value, FIELDS_HEAD));
	}
	while (l->records->n % RECORD_SIZE != 0 && !buf_failed(l->records))
		buf_add_char(l->records, '\0');
	return buf_error(l->records);
}

static struct slice
prefix_of(bool has_fields, bool is_shipped)
{
	if (has_fields)
		return is_shipped ? FIELDS_SHIPPED : FIELDS;
	return is_shipped ? SHIPPED : ERASED;
}

static enum err
add_erasures(struct txn *tx, bool are_shipped, struct listing l)
{
	struct tbl_scan scan = {
	    .table = TABLE_INDEXES, .each = list_erasure, .arg = &l};
	enum err e;

	scan.from = l.prefix = prefix_of(false, are_shipped);
	e = tbl_scan(tx, &scan);
	scan.from = l.prefix = prefix_of(true, are_shipped);
	return e == ERR_OK ? tbl_scan(tx, &scan) : e;
}

enum err
tbl_backup_list_erasures(struct txn *tx, void *records)
{
	buf_reset(records);
	return add_erasures(tx, false,
	    (struct listing){.records = records, .enough = MAX_LISTED_BYTES});
}

/* In this order, no row that is being shipped is missed. */
enum err
tbl_backup_all_erasures(struct txn *tx, void *records)
{
	const struct listing l = {.records = records, .enough = SIZE_MAX};
	enum err e;

	buf_reset(records);
	e = add_erasures(tx, false, l);
	return e == ERR_OK ? add_erasures(tx, true, l) : e;
}

/* An event that has lost more fields since it was listed keeps its row. */
static enum err
move_erasure(struct txn *tx, const struct backup_erasure *x, bool to_shipped,
    struct buf *row)
{
	const bool has_fields = x->fields.n > 0;
	const struct slice from = prefix_of(has_fields, !to_shipped),
			   to = prefix_of(has_fields, to_shipped);
	unsigned char key[KEY_SIZE];
	enum err e = copy_row(tx, from, x->position, row);

	if (e != ERR_OK ||
	    !slice_eq(slice_from(buf_slice(row), MIN(row->n, FIELDS_HEAD)),
		x->fields))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	e = tbl_put(
	    tx, TABLE_INDEXES, make_key(key, to, x->position), buf_slice(row));
	return e == ERR_OK ? delete_row(tx, from, x->position) : e;
}

static enum err
move_erasures(struct txn *tx, struct slice records, bool to_shipped)
{
	struct backup_erasure x;
	struct buf row = {0};
	enum err e = ERR_OK;

	while (e == ERR_OK && backup_erasure_next(&records, &x))
		e = move_erasure(tx, &x, to_shipped, &row);
	buf_fini(&row);
	return e;
}

enum err
tbl_backup_retire_erasures(struct txn *tx, void *records)
{
	return move_erasures(tx, buf_slice(records), true);
}

enum err
tbl_backup_renew_erasures(struct txn *tx, void *records)
{
	enum err e;

	buf_reset(records);
	e = add_erasures(tx, true,
	    (struct listing){.records = records, .enough = MAX_LISTED_BYTES});
	return e == ERR_OK ? move_erasures(tx, buf_slice(records), false) : e;
}

enum err
tbl_backup_add_lost(struct txn *tx, struct position_range lost)
{
	unsigned char key[KEY_SIZE], first[8];

	be_put64(first, lost.first);
	return tbl_put(tx, TABLE_INDEXES, make_key(key, LOST, lost.end),
	    slice(first, sizeof(first)));
}

enum err
tbl_backup_put_due_loss(struct txn *tx, uint64_t positions)
{
	unsigned char raw[8];

	be_put64(raw, positions);
	return tbl_put(tx, TABLE_INDEXES, DUE_LOSS, slice(raw, sizeof(raw)));
}

enum err
tbl_backup_get_due_loss(struct txn *tx, uint64_t *positions)
{
	unsigned char raw[8] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, DUE_LOSS, &v);

	*positions = be_get64(raw);
	if (e == ERR_OK && v.n != sizeof(raw))
		return ERR_CORRUPT;
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

/* A tbl_scan_f.  A later range may enclose earlier ones. */
static enum err
check_range(void *position, struct slice key, struct slice value)
{
	if (!slice_begins(key, LOST))
		return ERR_NO_EVENT;
	if (value.n != sizeof(uint64_t))
		return ERR_CORRUPT;
	return be_get64((const unsigned char *)value.p) <= *(uint64_t *)position
		   ? ERR_PAST_END
		   : ERR_OK;
}

enum err
tbl_backup_check_position(struct txn *tx, int64_t position, uint64_t end)
{
	uint64_t at = (uint64_t)position;
	unsigned char key[KEY_SIZE];

	if (position < 0 || end < 2 * BACKUP_JUMP ||
	    at + BACKUP_JUMP >= end + REFUSED_AFTER_LOST)
		return ERR_OK;
	return tbl_scan(tx, &(struct tbl_scan){.table = TABLE_INDEXES,
				.from = make_key(key, LOST,
				    at + 1 - MIN(at, REFUSED_AFTER_LOST)),
				.each = check_range,
				.arg = &at});
}

/* A tbl_scan_f. */
enum err
tbl_backup_decode_lost(void *range, struct slice key, struct slice value)
{
	struct position_range *lost = range;

	if (!slice_begins(key, LOST))
		return ERR_NO_EVENT;
	if (key.n != KEY_SIZE || value.n != sizeof(uint64_t))
		return ERR_CORRUPT;
	lost->first = be_get64((const unsigned char *)value.p);
	lost->end = be_get64((const unsigned char *)key.p + LOST.n);
	return ERR_OK;
}

enum err
tbl_backup_last_lost(struct txn *tx, void *range)
{
	*(struct position_range *)range = (struct position_range){0};
	return tbl_scan(tx, &(struct tbl_scan){.table = TABLE_INDEXES,
				.from = LOST,
				.each = tbl_backup_decode_lost,
				.arg = range});
}
