#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/purge.h"
#include "store/bdb/tables/tbl.h"

#define KEY        slice("\0\177", 2)
#define VALUE_SIZE 16

enum err
tbl_purge_get(struct txn *tx, void *arg)
{
	struct purge_row *row = arg;
	unsigned char raw[VALUE_SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);

	if (e == ERR_OK && v.n != VALUE_SIZE)
		return ERR_CORRUPT;
	row->requested = (int64_t)(be_get64(raw) & INT64_MAX);
	row->ready = (int64_t)(be_get64(raw + 8) & INT64_MAX);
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
