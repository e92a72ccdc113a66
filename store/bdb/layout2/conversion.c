#include "config.h"

#include <string.h>

#include "lib/be.h"
#include "store/bdb/layout2/conversion.h"
#include "store/bdb/tables/tbl.h"

#define KEY "conversion"

#define AT_STEP    (ENV_ID_SIZE - 1)
#define AT_ROWS    (AT_STEP + 1)
#define AT_EVENTS  (AT_ROWS + 8)
#define AT_RECORDS (AT_EVENTS + 8)
#define SIZE       (AT_RECORDS + 8)

enum err
conversion_get(struct txn *tx, void *conversion)
{
	struct conversion *c = conversion;
	unsigned char raw[SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(KEY), &v);

	if (e != ERR_OK)
		return e;
	if (v.n != SIZE)
		return ERR_CORRUPT;
	*c = (struct conversion){.step = raw[AT_STEP],
	    .rows = be_get64(raw + AT_ROWS),
	    .events = be_get64(raw + AT_EVENTS),
	    .records = be_get64(raw + AT_RECORDS)};
	memcpy(c->id, raw, AT_STEP);
	return ERR_OK;
}

enum err
conversion_put(struct txn *tx, const struct conversion *c)
{
	unsigned char raw[SIZE];

	memcpy(raw, c->id, AT_STEP);
	raw[AT_STEP] = (unsigned char)c->step;
	be_put64(raw + AT_ROWS, c->rows);
	be_put64(raw + AT_EVENTS, c->events);
	be_put64(raw + AT_RECORDS, c->records);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(KEY), slice(raw, SIZE));
}
