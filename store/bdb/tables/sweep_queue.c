#include "config.h"

#include <string.h>

#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/sweep_queue.h"
#include "store/bdb/tables/tbl.h"

#define LIMIT_KEY slice("\0\171", 2)
#define PREFIX    slice("\0\172", 2)

static struct slice
make_key(unsigned char raw[INDEX_ROW_KEY_MAX], const struct index_key *k)
{
	memcpy(raw, PREFIX.p, PREFIX.n);
	memcpy(raw + PREFIX.n, k->raw, k->n);
	return slice(raw, PREFIX.n + k->n);
}

static enum err
get_number(struct txn *tx, struct slice key, uint64_t *n)
{
	unsigned char raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, key, &v);

	return e == ERR_OK ? tbl_number_read(slice(raw, v.n), n) : e;
}

enum err
tbl_sweep_queue_add(struct txn *tx, const struct index_key *k)
{
	unsigned char key[INDEX_ROW_KEY_MAX], value[VARINT_MOST];
	uint64_t revision;
	enum err e;

	if (!tbl_indexes_key_is_concealed(k))
		return ERR_OK;
	if ((e = tbl_indexes_get_revision(tx, &revision)) != ERR_OK)
		return e;
	return tbl_put(
	    tx, TABLE_INDEXES, make_key(key, k), tbl_number(value, revision));
}

enum err
tbl_sweep_queue_next(struct txn *tx, struct queued_index *q)
{
	unsigned char key[INDEX_ROW_KEY_MAX] = {0};
	struct slice after = make_key(key, &q->key), found;
	struct tbl_cursor c;
	enum err e;

	after.n++;
	c.value = (DBT){.flags = DB_DBT_USERMEM | DB_DBT_PARTIAL};
	e = tbl_cursor_begin(&c, tx, TABLE_INDEXES, after);
	tbl_cursor_close(&c);
	if (e != ERR_OK)
		return e;
	if (!slice_begins(found = tbl_cursor_key(&c), PREFIX))
		return ERR_NO_EVENT;
	if (!tbl_indexes_key_parse(&q->key, slice_from(found, PREFIX.n)) ||
	    !tbl_indexes_key_lacks_name(&q->key))
		return ERR_CORRUPT;
	return get_number(tx, found, &q->revision);
}

enum err
tbl_sweep_queue_remove(struct txn *tx, const struct queued_index *q)
{
	unsigned char raw[INDEX_ROW_KEY_MAX];
	const struct slice key = make_key(raw, &q->key);
	uint64_t revision;
	enum err e = get_number(tx, key, &revision);

	if (e == ERR_OK && revision == q->revision)
		e = tbl_delete(tx, TABLE_INDEXES, key);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_sweep_queue_get_limit(struct txn *tx, uint64_t *removed)
{
	enum err e;

	*removed = SWEEP_QUEUE_FIRST_LIMIT;
	e = get_number(tx, LIMIT_KEY, removed);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_sweep_queue_put_limit(struct txn *tx, uint64_t removed)
{
	unsigned char raw[VARINT_MOST];

	return tbl_put(tx, TABLE_INDEXES, LIMIT_KEY, tbl_number(raw, removed));
}
