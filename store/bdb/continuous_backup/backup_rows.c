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

#define PREFIX_SIZE 2
#define LOST        BACKUP_LOST_KEY
#define ERASED      slice("\0\155", PREFIX_SIZE)
#define LINE        slice("\0\157", PREFIX_SIZE)
#define SHIPPED     slice("\0\161", PREFIX_SIZE)
#define DUE_LOSS    slice("\0\163", PREFIX_SIZE)
#define KEY_SIZE    (PREFIX_SIZE + 8)
#define STATE_SIZE  40
#define LINE_SIZE   48

/* A reader that was at the end right after a jump may hold one of its last. */
#define REFUSED_AFTER_LOST (BACKUP_JUMP - 16)

#define MAX_LISTED_BYTES ((size_t)8192 * BACKUP_ERASURE_SIZE)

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

enum err
tbl_backup_add_erasure(struct txn *tx, const struct event *ev)
{
	unsigned char key[KEY_SIZE];
	struct backup_state s;
	const enum err e = tbl_backup_get(tx, &s);

	if (e != ERR_OK || s.store == 0)
		return e;
	return tbl_put(tx, TABLE_INDEXES, make_key(key, ERASED, ev->position),
	    slice(&ev->id, sizeof(ev->id)));
}

struct listing {
	struct slice prefix;
	struct buf *records;
};

/* A tbl_scan_f. */
static enum err
list_erasure(void *arg, struct slice key, struct slice value)
{
	const struct listing *l = arg;

	if (!slice_begins(key, l->prefix) || l->records->n == MAX_LISTED_BYTES)
		return ERR_NO_EVENT;
	if (key.n != KEY_SIZE || value.n != sizeof(struct guid))
		return ERR_CORRUPT;
	buf_add_slice(l->records, slice_from(key, PREFIX_SIZE));
	buf_add_slice(l->records, value);
	return buf_error(l->records);
}

static enum err
list_erasures(struct txn *tx, struct slice prefix, struct buf *records)
{
	buf_reset(records);
	return tbl_scan(tx, &(struct tbl_scan){.table = TABLE_INDEXES,
				.from = prefix,
				.each = list_erasure,
				.arg = &(struct listing){prefix, records}});
}

enum err
tbl_backup_list_erasures(struct txn *tx, void *records)
{
	return list_erasures(tx, ERASED, records);
}

/* A tbl_scan_f. */
static enum err
add_erased_id(void *arg, struct slice key, struct slice value)
{
	const struct listing *l = arg;

	if (!slice_begins(key, l->prefix))
		return ERR_NO_EVENT;
	if (value.n != sizeof(struct guid))
		return ERR_CORRUPT;
	buf_add_slice(l->records, value);
	return buf_error(l->records);
}

enum err
tbl_backup_add_erased_ids(struct txn *tx, void *ids)
{
	struct listing l = {ERASED, ids};
	struct tbl_scan scan = {.table = TABLE_INDEXES,
	    .from = ERASED,
	    .each = add_erased_id,
	    .arg = &l};
	const enum err e = tbl_scan(tx, &scan);

	scan.from = l.prefix = SHIPPED;
	return e == ERR_OK ? tbl_scan(tx, &scan) : e;
}

static enum err
move_erasures(
    struct txn *tx, struct slice records, struct slice from, struct slice to)
{
	unsigned char key[KEY_SIZE];
	uint64_t position;
	enum err e;

	for (; records.n > 0;
	     records = slice_from(records, BACKUP_ERASURE_SIZE)) {
		position = be_get64((const unsigned char *)records.p);
		e = tbl_delete(
		    tx, TABLE_INDEXES, make_key(key, from, position));
		if (e == ERR_OK)
			e = tbl_put(tx, TABLE_INDEXES,
			    make_key(key, to, position),
			    slice(records.p + 8, sizeof(struct guid)));
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

enum err
tbl_backup_retire_erasures(struct txn *tx, void *records)
{
	return move_erasures(tx, buf_slice(records), ERASED, SHIPPED);
}

enum err
tbl_backup_renew_erasures(struct txn *tx, void *records)
{
	const enum err e = list_erasures(tx, SHIPPED, records);

	return e == ERR_OK
		   ? move_erasures(tx, buf_slice(records), SHIPPED, ERASED)
		   : e;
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
