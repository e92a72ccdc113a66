#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/purge.h"
#include "store/bdb/tables/tbl.h"

#define KEY        slice("\0\177", 2)
#define VALUE_SIZE 16

#define TIME_KEY slice("\0\170", 2)

#define REMOVALS_KEY  slice("\0\173", 2)
#define REMOVALS_SIZE 40

#define HELD_KEY slice("\0\165", 2)

#define SKIPS_KEY  slice("\0\164", 2)
#define SKIPS_IDS  10 /* where they begin */
#define SKIPS_SIZE (SKIPS_IDS + 8 * PURGE_MAX_SKIPPED_IDS)

static int64_t
get_ticks(const unsigned char *raw)
{
	return (int64_t)(be_get64(raw) & INT64_MAX);
}

enum err
tbl_purge_get(struct txn *tx, void *arg)
{
	struct purge_row *row = arg;
	unsigned char raw[VALUE_SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);

	if (e == ERR_OK && v.n != VALUE_SIZE)
		return ERR_CORRUPT;
	row->requested = get_ticks(raw);
	row->ready = get_ticks(raw + 8);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_purge_put(struct txn *tx, const struct purge_row *row)
{
	unsigned char raw[VALUE_SIZE];

	be_put64(raw, (uint64_t)row->requested);
	be_put64(raw + 8, (uint64_t)row->ready);
	return tbl_put(tx, TABLE_INDEXES, KEY, slice(raw, sizeof(raw)));
}

enum err
tbl_purge_get_time(struct txn *tx, int64_t *ticks)
{
	unsigned char raw[sizeof(*ticks)] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, TIME_KEY, &v);

	if (e == ERR_OK && v.n != sizeof(raw))
		return ERR_CORRUPT;
	*ticks = get_ticks(raw);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_purge_put_time(struct txn *tx, int64_t ticks)
{
	unsigned char raw[sizeof(ticks)];

	be_put64(raw, (uint64_t)ticks);
	return tbl_put(tx, TABLE_INDEXES, TIME_KEY, slice(raw, sizeof(raw)));
}

enum err
tbl_purge_get_removals(struct txn *tx, struct purge_removals *r)
{
	unsigned char raw[REMOVALS_SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, REMOVALS_KEY, &v);

	if (e == ERR_OK && v.n != REMOVALS_SIZE)
		return ERR_CORRUPT;
	r->waiting.request = get_ticks(raw);
	r->waiting.before = get_ticks(raw + 8);
	r->carrier = get_ticks(raw + 16);
	r->due.request = get_ticks(raw + 24);
	r->due.before = get_ticks(raw + 32);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_purge_put_removals(struct txn *tx, const struct purge_removals *r)
{
	unsigned char raw[REMOVALS_SIZE];

	be_put64(raw, (uint64_t)r->waiting.request);
	be_put64(raw + 8, (uint64_t)r->waiting.before);
	be_put64(raw + 16, (uint64_t)r->carrier);
	be_put64(raw + 24, (uint64_t)r->due.request);
	be_put64(raw + 32, (uint64_t)r->due.before);
	return tbl_put(
	    tx, TABLE_INDEXES, REMOVALS_KEY, slice(raw, sizeof(raw)));
}

enum err
tbl_purge_get_skips(struct txn *tx, void *arg)
{
	struct purge_skips *s = arg;
	unsigned char raw[SKIPS_SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, SKIPS_KEY, &v);
	size_t i;

	if (e == ERR_OK && v.n != SKIPS_SIZE)
		return ERR_CORRUPT;
	s->streams = be_get64(raw);
	s->has_indexes = raw[8] != 0;
	s->is_for_backup = raw[9] != 0;
	for (i = 0; i < PURGE_MAX_SKIPPED_IDS; i++)
		s->ids[i] = be_get64(raw + SKIPS_IDS + 8 * i);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_purge_put_skips(struct txn *tx, const struct purge_skips *s)
{
	unsigned char raw[SKIPS_SIZE];
	enum err e;
	size_t i;

	if (!purge_has_skips(s)) {
		e = tbl_delete(tx, TABLE_INDEXES, SKIPS_KEY);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	be_put64(raw, s->streams);
	raw[8] = s->has_indexes;
	raw[9] = s->is_for_backup;
	for (i = 0; i < PURGE_MAX_SKIPPED_IDS; i++)
		be_put64(raw + SKIPS_IDS + 8 * i, s->ids[i]);
	return tbl_put(tx, TABLE_INDEXES, SKIPS_KEY, slice(raw, sizeof(raw)));
}

enum err
tbl_purge_get_held(struct txn *tx, uint64_t *events)
{
	unsigned char raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, HELD_KEY, &v);

	*events = 0;
	if (e == ERR_OK)
		return tbl_number_read(slice(raw, v.n), events);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_purge_put_held(struct txn *tx, uint64_t events)
{
	unsigned char raw[VARINT_MOST];
	const enum err e = events > 0 ? tbl_put(tx, TABLE_INDEXES, HELD_KEY,
					    tbl_number(raw, events))
				      : tbl_delete(tx, TABLE_INDEXES, HELD_KEY);

	return e == ERR_NO_EVENT ? ERR_OK : e;
}
