#include "config.h"

#include <nettle/md5.h>

#include "lib/be.h"
#include "store/bdb/move_ahead.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"

#define KEY            slice("\0\156", 2)
#define CHUNK_KEY_SIZE 6

#define AT_CHUNKS    8
#define AT_BEFORE_20 12
#define VALUE_SIZE   13

static struct slice
make_chunk_key(unsigned char raw[CHUNK_KEY_SIZE], uint32_t number)
{
	memcpy(raw, KEY.p, KEY.n);
	be_put32(raw + KEY.n, number);
	return slice(raw, CHUNK_KEY_SIZE);
}

enum err
move_ahead_get(struct txn *tx, void *arg)
{
	struct move_ahead *row = arg;
	unsigned char raw[VALUE_SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);

	if (e != ERR_OK)
		return e;
	if (v.n != VALUE_SIZE)
		return ERR_CORRUPT;
	row->span = be_get64(raw);
	row->chunks = be_get32(raw + AT_CHUNKS);
	row->is_before_20 = raw[AT_BEFORE_20] != 0;
	return ERR_OK;
}

enum err
move_ahead_put(struct txn *tx, void *arg)
{
	const struct move_ahead *row = arg;
	unsigned char raw[VALUE_SIZE];
	struct counters locked;
	const enum err e = tbl_counters_get_for_update(tx, &locked);

	if (e != ERR_OK)
		return e;
	be_put64(raw, row->span);
	be_put32(raw + AT_CHUNKS, row->chunks);
	raw[AT_BEFORE_20] = row->is_before_20;
	return tbl_put(tx, TABLE_INDEXES, KEY, slice(raw, sizeof(raw)));
}

enum err
move_ahead_delete(struct txn *tx, void *arg)
{
	const struct move_ahead *row = arg;
	unsigned char key[CHUNK_KEY_SIZE];
	struct counters locked;
	uint32_t i;
	enum err e = tbl_counters_get_for_update(tx, &locked);

	if (e == ERR_OK)
		e = tbl_delete(tx, TABLE_INDEXES, KEY);
	for (i = 0; i < row->chunks && (e == ERR_OK || e == ERR_NO_EVENT); i++)
		e = tbl_delete(tx, TABLE_INDEXES, make_chunk_key(key, i));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
move_ahead_put_chunk(struct txn *tx, uint32_t number, struct slice md5)
{
	unsigned char key[CHUNK_KEY_SIZE];

	return tbl_put(tx, TABLE_INDEXES, make_chunk_key(key, number), md5);
}

enum err
move_ahead_find_chunk(struct txn *tx, uint32_t number, struct slice md5)
{
	unsigned char key[CHUNK_KEY_SIZE], raw[MD5_DIGEST_SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e =
	    tbl_get(tx, TABLE_INDEXES, make_chunk_key(key, number), &v);

	if (e == ERR_OK && !slice_eq(slice(raw, v.n), md5))
		return ERR_NO_EVENT;
	return e;
}
