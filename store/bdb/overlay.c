#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/bdb/overlay.h"
#include "store/bdb/tables/tbl.h"

#define BUCKETS   1024
#define MAX_BYTES (4 * TXN_MAX_PENDING_BYTES)

struct overlay_row {
	struct overlay_row *older; /* in its bucket */
	struct overlay_row *next;  /* in the order of the puts */
	enum table table;
	struct slice key, value;
	char bytes[];
};

struct overlay {
	struct overlay_row *buckets[BUCKETS];
	struct overlay_row *first, **last;
	size_t bytes;
	bool is_flushed[TABLES_MAX];
};

struct overlay *
overlay_new(void)
{
	struct overlay *o = xcalloc(1, sizeof(*o));

	o->last = &o->first;
	return o;
}

void
overlay_free(struct overlay **op)
{
	struct overlay *o = *op;
	struct overlay_row *row;

	while (o != NULL && (row = o->first) != NULL) {
		o->first = row->next;
		free(row);
	}
	free(o);
	*op = NULL;
}

bool
overlay_put(
    struct overlay *o, enum table t, struct slice key, struct slice value)
{
	struct overlay_row *row,
	    **bucket = &o->buckets[slice_hash(key) % BUCKETS];
	const size_t size = sizeof(*row) + key.n + value.n;

	if (o->is_flushed[t] || size > MAX_BYTES - o->bytes ||
	    (row = malloc(size)) == NULL)
		return false;
	*row = (struct overlay_row){.older = *bucket,
	    .table = t,
	    .key = {row->bytes, key.n},
	    .value = {row->bytes + key.n, value.n}};
	if (key.n > 0)
		memcpy(row->bytes, key.p, key.n);
	if (value.n > 0)
		memcpy(row->bytes + key.n, value.p, value.n);
	*o->last = *bucket = row;
	o->last = &row->next;
	o->bytes += size;
	return true;
}

static const struct overlay_row *
find_latest_row(const struct overlay *o, enum table t, struct slice key)
{
	const struct overlay_row *row = o->buckets[slice_hash(key) % BUCKETS];

	while (row != NULL && (row->table != t || !slice_eq(row->key, key)))
		row = row->older;
	return row;
}

bool
overlay_get(
    struct overlay *o, enum table t, struct slice key, struct slice *value)
{
	const struct overlay_row *row =
	    o->is_flushed[t] ? NULL : find_latest_row(o, t, key);

	if (row != NULL)
		*value = row->value;
	return row != NULL;
}

enum err
overlay_flush(struct txn *tx, enum table t)
{
	struct overlay *o = tx->overlay;
	const struct overlay_row *row;
	struct buf *writes = tx->writes;
	enum err e = ERR_OK;

	if (o == NULL || o->is_flushed[t])
		return ERR_OK;
	/* The rows go straight to the table, and are in the write set already.
	 */
	tx->overlay = NULL;
	tx->writes = NULL;
	for (row = o->first; row != NULL && e == ERR_OK; row = row->next)
		if (row->table == t && row == find_latest_row(o, t, row->key))
			e = tbl_put(tx, t, row->key, row->value);
	tx->overlay = o;
	tx->writes = writes;
	o->is_flushed[t] = e == ERR_OK;
	return e;
}
