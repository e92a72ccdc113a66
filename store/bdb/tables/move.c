#include "config.h"

#include <string.h>

#include "lib/be.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/tbl.h"

#define KEY            "move"
#define CORRELATED_KEY slice("\0\3", 2)
#define MARK_PREFIX    slice("\0\144", 2)
#define MARK_KEY_SIZE  (2 + sizeof(struct guid))
#define MARK_AT_TEXT   8

#define AT_END        0
#define AT_DISPLACED  8
#define AT_IRREGULAR  16
#define AT_UNINDEXED  24
#define AT_RENUMBERED 32
#define AT_IS_DUE     40
#define AT_STREAM_ID  48
#define AT_NUMBER     56
#define AT_SELECTION  64
#define AT_OFFSETS    80
#define AT_CHECKPOINT 81

enum err
tbl_move_get(struct txn *tx, struct move *m)
{
	unsigned char raw[sizeof(*m)];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(KEY), &v);
	struct slice checkpoint, source;

	memset(m, 0, sizeof(*m));
	if (e != ERR_OK)
		return e;
	if (v.n <= AT_CHECKPOINT)
		return ERR_CORRUPT;
	source = slice(raw + AT_CHECKPOINT, v.n - AT_CHECKPOINT);
	checkpoint = slice_take(&source, '\0');
	if (source.p == NULL || checkpoint.n >= sizeof(m->checkpoint) ||
	    source.n >= sizeof(m->source))
		return ERR_CORRUPT;
	m->end = be_get64(raw + AT_END);
	m->displaced_end = be_get64(raw + AT_DISPLACED);
	m->irregular_end = be_get64(raw + AT_IRREGULAR);
	m->unindexed_end = be_get64(raw + AT_UNINDEXED);
	m->renumbered = be_get64(raw + AT_RENUMBERED);
	m->backfill.is_due = be_get64(raw + AT_IS_DUE) != 0;
	m->backfill.stream_id = be_get64(raw + AT_STREAM_ID);
	m->backfill.number = (int64_t)(be_get64(raw + AT_NUMBER) & INT64_MAX);
	memcpy(m->selection.b, raw + AT_SELECTION, sizeof(m->selection.b));
	m->has_offsets = raw[AT_OFFSETS] != 0;
	memcpy(m->checkpoint, checkpoint.p, checkpoint.n);
	memcpy(m->source, source.p, source.n);
	return ERR_OK;
}

enum err
tbl_move_put(struct txn *tx, const struct move *m)
{
	size_t checkpoint_size = strlen(m->checkpoint) + 1,
	       n = strlen(m->source);
	unsigned char raw[sizeof(*m)];

	be_put64(raw + AT_END, m->end);
	be_put64(raw + AT_DISPLACED, m->displaced_end);
	be_put64(raw + AT_IRREGULAR, m->irregular_end);
	be_put64(raw + AT_UNINDEXED, m->unindexed_end);
	be_put64(raw + AT_RENUMBERED, m->renumbered);
	be_put64(raw + AT_IS_DUE, m->backfill.is_due);
	be_put64(raw + AT_STREAM_ID, m->backfill.stream_id);
	be_put64(raw + AT_NUMBER, (uint64_t)m->backfill.number);
	memcpy(raw + AT_SELECTION, m->selection.b, sizeof(m->selection.b));
	raw[AT_OFFSETS] = m->has_offsets;
	memcpy(raw + AT_CHECKPOINT, m->checkpoint, checkpoint_size);
	memcpy(raw + AT_CHECKPOINT + checkpoint_size, m->source, n);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(KEY),
	    slice(raw, AT_CHECKPOINT + checkpoint_size + n));
}

static struct slice
mark_key(unsigned char raw[MARK_KEY_SIZE], const struct move_mark *m)
{
	memcpy(raw, MARK_PREFIX.p, MARK_PREFIX.n);
	memcpy(raw + MARK_PREFIX.n, m->source.b, sizeof(m->source.b));
	return slice(raw, MARK_KEY_SIZE);
}

enum err
tbl_move_get_mark(struct txn *tx, struct move_mark *m)
{
	unsigned char key[MARK_KEY_SIZE], raw[MARK_AT_TEXT + MOVE_MARK_SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, mark_key(key, m), &v);

	m->serial = m->n = 0;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (v.n < MARK_AT_TEXT)
		return ERR_CORRUPT;
	m->serial = be_get64(raw);
	m->n = v.n - MARK_AT_TEXT;
	memcpy(m->text, raw + MARK_AT_TEXT, m->n);
	return ERR_OK;
}

enum err
tbl_move_put_mark(struct txn *tx, const struct move_mark *m)
{
	unsigned char key[MARK_KEY_SIZE], raw[MARK_AT_TEXT + MOVE_MARK_SIZE];

	be_put64(raw, m->serial);
	memcpy(raw + MARK_AT_TEXT, m->text, m->n);
	return tbl_put(tx, TABLE_INDEXES, mark_key(key, m),
	    slice(raw, MARK_AT_TEXT + m->n));
}

enum err
tbl_move_get_correlated(struct txn *tx, uint64_t *position)
{
	unsigned char raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, CORRELATED_KEY, &v);

	return e == ERR_OK ? tbl_number_read(slice(raw, v.n), position) : e;
}

enum err
tbl_move_put_correlated(struct txn *tx, uint64_t position)
{
	unsigned char raw[VARINT_MOST];

	return tbl_put(
	    tx, TABLE_INDEXES, CORRELATED_KEY, tbl_number(raw, position));
}

enum err
tbl_move_raise_correlated(struct txn *tx, uint64_t position)
{
	uint64_t before, others;
	enum err e;

	if ((e = tbl_move_get_correlated(tx, &before)) != ERR_OK ||
	    (e = tbl_backfill_get(tx, TABLE_INDEXES, &others)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (position >= others)
		return tbl_delete(tx, TABLE_INDEXES, CORRELATED_KEY);
	return position > before ? tbl_move_put_correlated(tx, position)
				 : ERR_OK;
}

enum err
tbl_move_require_loading(struct txn *tx, void *unused)
{
	struct counters counters;
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	(void)unused;
	if (e != ERR_OK || (e = tbl_counters_get(tx, &counters)) != ERR_OK)
		return e;
	return move.backfill.is_due && counters.floor != 0 ? ERR_OK
							   : ERR_NO_EVENT;
}

bool
tbl_move_is_loading(struct env *env)
{
	return txn_run_once(env, TXN_READ, tbl_move_require_loading, NULL) ==
	       ERR_OK;
}
