#include "config.h"

#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/tbl.h"

#define KEY slice("", 1)

enum err
tbl_backfill_get(struct txn *tx, enum table t, uint64_t *position)
{
	unsigned char raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e;

	*position = 0;
	if ((e = tbl_get(tx, t, KEY, &v)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	return tbl_number_read(slice(raw, v.n), position);
}

enum err
tbl_backfill_put(struct txn *tx, enum table t, uint64_t position)
{
	unsigned char raw[VARINT_MOST];

	return tbl_put(tx, t, KEY, tbl_number(raw, position));
}
