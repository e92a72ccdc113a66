#include "config.h"

#include <assert.h>

#include "lib/be.h"
#include "store/bdb/tables/releases.h"
#include "store/bdb/tables/tbl.h"

#define KEY        slice("\0\162", 2)
#define ENTRY_SIZE 9

enum err
tbl_releases_get(struct txn *tx, void *arg)
{
	unsigned char raw[RELEASES_MAX * ENTRY_SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	struct releases *r = arg;
	const enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);

	for (r->n = 0; e == ERR_OK && r->n < v.n / ENTRY_SIZE; r->n++) {
		r->members[r->n] = be_get64(raw + r->n * ENTRY_SIZE);
		r->releases[r->n] = raw[r->n * ENTRY_SIZE + 8];
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_releases_put(struct txn *tx, void *arg)
{
	unsigned char raw[RELEASES_MAX * ENTRY_SIZE];
	const struct releases *r = arg;
	size_t i;

	assert(r->n > 0 && r->n <= RELEASES_MAX);
	for (i = 0; i < r->n; i++) {
		be_put64(raw + i * ENTRY_SIZE, r->members[i]);
		raw[i * ENTRY_SIZE + 8] = r->releases[i];
	}
	return tbl_put(tx, TABLE_INDEXES, KEY, slice(raw, r->n * ENTRY_SIZE));
}
