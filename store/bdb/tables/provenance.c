#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/provenance.h"
#include "store/bdb/tables/tbl.h"

#define KEY  slice("\0\166", 2)
#define SIZE 40

enum err
tbl_provenance_get(struct txn *tx, void *provenance)
{
	unsigned char raw[SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);

	*(struct provenance *)provenance =
	    (struct provenance){be_get64(raw), be_get64(raw + 8),
		{be_get64(raw + 16), be_get64(raw + 24), be_get64(raw + 32)}};
	if (e == ERR_OK && v.n != sizeof(raw))
		return ERR_CORRUPT;
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

enum err
tbl_provenance_put(struct txn *tx, void *provenance)
{
	const struct provenance *p = provenance;
	unsigned char raw[SIZE];

	be_put64(raw, p->position);
	be_put64(raw + 8, p->cluster);
	be_put64(raw + 16, p->applied.index);
	be_put64(raw + 24, p->applied.term);
	be_put64(raw + 32, p->applied.digest);
	return tbl_put(tx, TABLE_INDEXES, KEY, slice(raw, sizeof(raw)));
}

enum err
tbl_provenance_forget(struct txn *tx, void *unused)
{
	struct provenance p;
	const enum err e = tbl_provenance_get(tx, &p);

	(void)unused;
	return e == ERR_OK && p.position != 0
		   ? tbl_delete(tx, TABLE_INDEXES, KEY)
		   : e;
}
