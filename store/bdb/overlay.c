#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "lib/alloc.h"
#include "store/bdb/overlay.h"
#include "store/bdb/tables/bulk.h"

#define BUCKETS   1024
#define MAX_BYTES (4 * TXN_MAX_PENDING_BYTES)

#define BULK_BUCKETS 262144

/* Each may lock a page, and a split another: see MAX_LOCKS in env.c. */
#define BULK_ROWS 81920

/* One for each table, and for each first byte of a key in that of indexes. */
#define BULK_LISTS (TABLES_MAX + 256)

struct overlay_row {
	struct overlay_row *next; /* in its bucket */
	TAILQ_ENTRY(overlay_row) link;
	enum table table;
	uint32_t hash; /* of the key */
	struct slice key, value;
	char bytes[];
};

/* Rows that are flushed together, in the order of their puts. */
TAILQ_HEAD(row_list, overlay_row);

enum overlay_kind { OVERLAY_PIPELINED, OVERLAY_GROUP, OVERLAY_BULK };

struct overlay {
	enum overlay_kind kind;
	size_t bytes, rows; /* so far, flushed or not */
	char
	    *arena; /* MAX_BYTES for all rows, unless it is bulk; may be NULL */
	bool is_bypassed[TABLES_MAX];
	struct overlay_row **buckets;
	size_t nbuckets; /* a power of two */
	size_t nlists;
	struct row_list lists[];
};

static struct overlay *
new_overlay(enum overlay_kind kind)
{
	const size_t nbuckets = kind == OVERLAY_BULK ? BULK_BUCKETS : BUCKETS,
		     nlists = kind == OVERLAY_BULK ? BULK_LISTS : TABLES_MAX;
	struct overlay *o = xcalloc(1, sizeof(*o) + nlists * sizeof(*o->lists));

	o->kind = kind;
	o->buckets = xcalloc(nbuckets, sizeof(*o->buckets));
	o->nbuckets = nbuckets;
	for (; o->nlists < nlists; o->nlists++)
		TAILQ_INIT(&o->lists[o->nlists]);
	return o;
}

struct overlay *
overlay_new(void)
{
	return new_overlay(OVERLAY_PIPELINED);
}

/* The modules of the other large tables collect their rows themselves. */
void
overlay_begin_group(struct txn *tx)
{
	enum table t;

	assert(tx->kind != TXN_READ);
	if (tx->overlay != NULL)
		return;
	tx->overlay = new_overlay(OVERLAY_GROUP);
	for (t = 0; t < tables_count(); t++)
		tx->overlay->is_bypassed[t] =
		    t != TABLE_STREAMS && t != TABLE_INDEXES;
}

void
overlay_begin_bulk(struct txn *tx)
{
	enum table t;

	if (tx->writes != NULL)
		return;
	assert(tx->kind != TXN_READ && tx->overlay == NULL);
	tx->overlay = new_overlay(OVERLAY_BULK);
	for (t = 0; t < tables_count(); t++)
		tx->overlay->is_bypassed[t] = !tables_kind(t)->is_cached;
}

bool
overlay_is_bulk(const struct txn *tx)
{
	return tx->overlay != NULL && tx->overlay->kind == OVERLAY_BULK;
}

bool
overlay_is_group(const struct txn *tx)
{
	return tx->overlay != NULL && tx->overlay->kind == OVERLAY_GROUP;
}

bool
overlay_takes(const struct txn *tx, enum table t)
{
	return tx->overlay != NULL && !tx->overlay->is_bypassed[t];
}

bool
overlay_is_full(const struct txn *tx)
{
	return overlay_is_bulk(tx) && tx->overlay->rows >= BULK_ROWS;
}

/* What points to the row with this key, or to NULL at the end of its bucket. */
static struct overlay_row **
find_row(const struct overlay *o, enum table t, struct slice key, uint32_t hash)
{
	struct overlay_row **at = &o->buckets[hash & (o->nbuckets - 1)];

	while (*at != NULL && ((*at)->hash != hash || (*at)->table != t ||
				  !slice_eq((*at)->key, key)))
		at = &(*at)->next;
	return at;
}

/*
 * NULL: there is no room.  A malloc() and free() for each row would cost a
 * commit group more than it gains.
 */
static struct overlay_row *
allocate_row(struct overlay *o, size_t size)
{
	const size_t at = o->bytes;

	if (o->kind == OVERLAY_BULK)
		return malloc(size);
	size = roundup(size, _Alignof(struct overlay_row));
	if (size > MAX_BYTES - at ||
	    (o->arena == NULL && (o->arena = malloc(MAX_BYTES)) == NULL))
		return NULL;
	o->bytes += size;
	return (void *)(o->arena + at);
}

static void
free_row(const struct overlay *o, struct overlay_row *row)
{
	if (o->kind == OVERLAY_BULK)
		free(row);
}

static void
drop_rows(struct overlay *o, struct row_list *list)
{
	struct overlay_row *row, *next;

	for (row = TAILQ_FIRST(list); row != NULL; row = next) {
		next = TAILQ_NEXT(row, link);
		*find_row(o, row->table, row->key, row->hash) = row->next;
		free_row(o, row);
	}
	TAILQ_INIT(list);
}

void
overlay_free(struct overlay **op)
{
	struct overlay *o = *op;
	size_t i;

	if (o == NULL)
		return;
	for (i = 0; i < o->nlists; i++)
		drop_rows(o, &o->lists[i]);
	free(o->arena);
	free(o->buckets);
	free(o);
	*op = NULL;
}

static struct row_list *
list_of(struct overlay *o, enum table t, struct slice key)
{
	if (o->kind == OVERLAY_BULK && t == TABLE_INDEXES && key.n > 0)
		return &o->lists[TABLES_MAX + (unsigned char)key.p[0]];
	return &o->lists[t];
}

bool
overlay_put(
    struct overlay *o, enum table t, struct slice key, struct slice value)
{
	struct row_list *list = list_of(o, t, key);
	const uint32_t hash = slice_hash(key);
	struct overlay_row *row, **at = find_row(o, t, key, hash), *old = *at;
	const size_t size = sizeof(*row) + key.n + value.n;

	if (o->kind != OVERLAY_PIPELINED && old != NULL &&
	    old->value.n == value.n && value.n > 0) {
		memcpy(old->bytes + key.n, value.p, value.n);
		return true;
	}
	o->rows += old == NULL;
	if (o->is_bypassed[t] || (row = allocate_row(o, size)) == NULL)
		return false;
	*row = (struct overlay_row){.table = t,
	    .hash = hash,
	    .key = {row->bytes, key.n},
	    .value = {row->bytes + key.n, value.n}};
	if (key.n > 0)
		memcpy(row->bytes, key.p, key.n);
	if (value.n > 0)
		memcpy(row->bytes + key.n, value.p, value.n);
	*at = row;
	TAILQ_INSERT_TAIL(list, row, link);
	if (old != NULL) {
		row->next = old->next;
		TAILQ_REMOVE(list, old, link);
		free_row(o, old);
	}
	return true;
}

bool
overlay_get(
    struct overlay *o, enum table t, struct slice key, struct slice *value)
{
	const struct overlay_row *row = *find_row(o, t, key, slice_hash(key));

	if (row != NULL)
		*value = row->value;
	return row != NULL;
}

static int
compare_rows(const void *a, const void *b)
{
	return slice_order((*(struct overlay_row *const *)a)->key,
	    (*(struct overlay_row *const *)b)->key);
}

/* Without memory they stay as they are, which is only slower. */
static void
sort_rows(struct row_list *list)
{
	struct overlay_row *row, **rows;
	struct buf all = {0};
	size_t i, n;

	for (row = TAILQ_FIRST(list); row != NULL; row = TAILQ_NEXT(row, link))
		buf_add(&all, &row, sizeof(row));
	rows = (void *)all.p;
	n = all.n / sizeof(*rows);
	if (n > 1 && !buf_failed(&all)) {
		qsort(rows, n, sizeof(*rows), compare_rows);
		TAILQ_INIT(list);
		for (i = 0; i < n; i++)
			TAILQ_INSERT_TAIL(list, rows[i], link);
	}
	buf_fini(&all);
}

static enum err
put_singly(struct txn *tx, const struct overlay_row *row)
{
	enum err e = ERR_OK;

	for (; row != NULL && e == ERR_OK; row = TAILQ_NEXT(row, link))
		e = tbl_put(tx, row->table, row->key, row->value);
	return e;
}

static enum err
put_together(struct txn *tx, const struct overlay_row *row)
{
	struct tbl_bulk *bulk = xmalloc(sizeof(*bulk));
	enum err e;

	tbl_bulk_begin(bulk, tx, row->table);
	for (; row != NULL; row = TAILQ_NEXT(row, link))
		tbl_bulk_put(bulk, row->key, row->value);
	e = tbl_bulk_end(bulk);
	free(bulk);
	return e;
}

/* The rows go straight to the table, and are in the write set already. */
static enum err
flush_list(struct txn *tx, struct row_list *list)
{
	struct overlay *o = tx->overlay;
	struct buf *writes = tx->writes;
	const struct overlay_row *first;
	const bool is_sorted = o->kind != OVERLAY_PIPELINED;
	enum err e;

	if (is_sorted)
		sort_rows(list);
	if ((first = TAILQ_FIRST(list)) == NULL)
		return ERR_OK;
	tx->overlay = NULL;
	tx->writes = NULL;
	e = is_sorted && !tables_kind(first->table)->has_versions
		? put_together(tx, first)
		: put_singly(tx, first);
	tx->overlay = o;
	tx->writes = writes;
	if (e == ERR_OK)
		drop_rows(o, list);
	return e;
}

enum err
overlay_flush(struct txn *tx, enum table t, struct slice key)
{
	struct overlay *o = tx->overlay;

	if (o == NULL)
		return ERR_OK;
	if (o->kind == OVERLAY_PIPELINED)
		o->is_bypassed[t] = true;
	return flush_list(tx, list_of(o, t, key));
}

enum err
overlay_flush_all(struct txn *tx)
{
	struct overlay *o = tx->overlay;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; o != NULL && i < o->nlists && e == ERR_OK; i++)
		e = flush_list(tx, &o->lists[i]);
	overlay_free(&tx->overlay);
	return e;
}
