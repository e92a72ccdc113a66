#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "store/bdb/caches/snapshot_cache.h"
#include "store/bdb/handles.h"
#include "store/bdb/isolation.h"
#include "store/bdb/overlay.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"

/* Find a table, or an injected fault.  ERR_UNAVAILABLE: it is not there yet. */
static enum err
find_table(struct env *env, enum table t, DB **db)
{
	*db = env_table(env, t);
	return *db == NULL ? ERR_UNAVAILABLE : env_err(env_fault(env));
}

static bool
is_cached(const struct txn *tx, enum table t)
{
	return tx->kind != TXN_READ && tables_kind(t)->is_cached;
}

/* The same as find_table() for a transaction, which is about to use it. */
static enum err
enter_table(struct txn *tx, enum table t, DB **db)
{
	enum err e = find_table(tx->env, t, db);

	if (e == ERR_OK && (tables_kind(t)->has_versions || is_cached(tx, t)))
		return isolation_enter(tx);
	return e;
}

/* A row to write. */
struct row {
	struct slice key, value;
};

/* Tell the cache what a table now has; NULL: it has changed in another way. */
static void
update_cache(const struct txn *tx, enum table t, const struct row *row)
{
	if (!is_cached(tx, t))
		return;
	assert(tx->has_snapshot);
	if (row != NULL)
		row_cache_put(tx->env->row_cache,
		    &(struct cached_row){t, row->key, row->value, false});
	else
		row_cache_invalidate(tx->env->row_cache, t);
}

static bool
is_recorded(const struct txn *tx, enum table t)
{
	return tx->writes != NULL && !tables_kind(t)->is_local;
}

/* As the library would return it. */
static enum err
copy_value(struct tbl_value *v, struct slice value)
{
	v->n = v->is_head && value.n > v->size ? v->size : value.n;
	if (v->n > v->size)
		return ERR_TOO_LARGE;
	if (v->n > 0)
		memcpy(v->value, value.p, v->n);
	return ERR_OK;
}

/* A read gets the row as it is at the moment: see isolation.h. */
static enum err
read_row(const struct txn *tx, DB *db, struct slice key, struct tbl_value *v)
{
	DBT k = tbl_dbt(key.p, key.n), d = tbl_dbt(v->value, v->size);
	int r;

	if (v->is_head) {
		d.flags |= DB_DBT_PARTIAL;
		d.dlen = (uint32_t)v->size;
	}
	if (tx->kind == TXN_READ)
		r = db->get(db, NULL, &k, &d, DB_READ_UNCOMMITTED);
	else if (overlay_is_bulk(tx)) /* it would hold too many locks */
		r = db->get(db, tx->handle, &k, &d, DB_READ_COMMITTED);
	else
		r = db->get(db, tx->handle, &k, &d, v->for_update ? DB_RMW : 0);
	v->n = d.size;
	return r == DB_BUFFER_SMALL ? ERR_TOO_LARGE : env_err(r);
}

/* Correct what read_row() has found, with e, if the snapshot differs. */
static enum err
roll_back_to_snapshot(
    struct txn *tx, struct undo_key row, struct tbl_value *v, enum err e)
{
	struct buf old = {0};
	bool is_changed;
	enum err found = isolation_find(tx, row, &old, &is_changed);

	if (is_changed)
		e = found == ERR_OK ? copy_value(v, buf_slice(&old)) : found;
	buf_fini(&old);
	return e;
}

/* For a read of a table with versions. */
static enum err
read_snapshot(struct txn *tx, DB *db, struct undo_key name, struct tbl_value *v)
{
	struct snapshot_cache *cache =
	    tables_kind(name.table)->is_cached ? tx->env->snapshot_cache : NULL;
	struct snapshot_row row = {.snapshot = tx->snapshot, .name = name};
	char memory[SNAPSHOT_CACHE_MAX_ROW_BYTES];
	enum err e;

	if (snapshot_cache_get(cache, &row, memory))
		return row.exists ? copy_value(v, row.value) : ERR_NO_EVENT;
	e = read_row(tx, db, name.key, v);
	if (e == ERR_OK || e == ERR_NO_EVENT || e == ERR_TOO_LARGE)
		e = roll_back_to_snapshot(tx, name, v, e);
	if ((row.exists = e == ERR_OK))
		row.value = slice(v->value, v->n);
	if (e == ERR_NO_EVENT || (e == ERR_OK && !v->is_head))
		snapshot_cache_put(cache, &row);
	return e;
}

/* For a write. */
static enum err
read_cached(struct txn *tx, DB *db, struct undo_key name, struct tbl_value *v)
{
	struct cached_row row = {.table = name.table, .key = name.key};
	enum err e;

	if (row_cache_get(tx->env->row_cache, &row))
		return row.is_absent ? ERR_NO_EVENT : copy_value(v, row.value);
	if ((e = read_row(tx, db, name.key, v)) == ERR_NO_EVENT)
		row_cache_note_absent(tx->env->row_cache, name.table, name.key);
	return e;
}

/* Log a row that was read for an update, so that it need not be read again. */
static void
log_if_whole(
    struct txn *tx, struct undo_key row, const struct tbl_value *v, enum err e)
{
	struct undo_log *log = tx->env->undo_log;
	const struct undo_record record = {.row = row,
	    .existed = e == ERR_OK,
	    .value = slice(v->value, e == ERR_OK ? v->n : 0)};

	if (!v->is_head && !undo_log_has(log, tx->snapshot, row))
		undo_log_add(log, &record);
}

enum err
tbl_get_any(struct txn *tx, enum table t, struct slice key, struct tbl_value *v)
{
	const struct undo_key row = {t, key};
	struct cached_row recent = {.table = t, .key = key};
	struct slice found;
	DB *db;
	enum err e;

	assert(!v->for_update || tx->kind != TXN_READ);
	if ((e = enter_table(tx, t, &db)) != ERR_OK)
		return e;
	/* The page of a row that was just written is still in the cache. */
	if (tx->is_prefetch &&
	    row_cache_peek(tx->env->row_cache, &recent, v->value, v->size)) {
		v->n = recent.value.n;
		return recent.is_absent ? ERR_NO_EVENT : ERR_OK;
	}
	if (tx->kind == TXN_READ && tables_kind(t)->has_versions)
		return read_snapshot(tx, db, row, v);
	if (overlay_takes(tx, t) && overlay_get(tx->overlay, t, key, &found))
		return copy_value(v, found);
	e = is_cached(tx, t) ? read_cached(tx, db, row, v)
			     : read_row(tx, db, key, v);
	if (tables_kind(t)->has_versions && v->for_update &&
	    (tx->overlay == NULL || overlay_is_group(tx)) &&
	    (e == ERR_OK || e == ERR_NO_EVENT))
		log_if_whole(tx, row, v, e);
	return e;
}

enum err
tbl_get(struct txn *tx, enum table t, struct slice key, struct tbl_value *v)
{
	enum err e = tbl_get_any(tx, t, key, v);

	return e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

/* Keep a row for older snapshots, if its table has versions. */
static enum err
log_before_change(struct txn *tx, DB *db, struct undo_key row, bool is_delete)
{
	struct undo_log *log = tx->env->undo_log;
	DBT key = tbl_dbt(row.key.p, row.key.n), old = {.flags = DB_DBT_MALLOC};
	int r;

	if (!tables_kind(row.table)->has_versions ||
	    (!is_delete && undo_log_has(log, tx->snapshot, row)))
		return ERR_OK;
	if (row.key.n >= TBL_KEY_MOST)
		return ERR_CORRUPT;
	r = db->get(db, tx->handle, &key, &old, DB_RMW);
	if (r != 0 && r != DB_NOTFOUND)
		return env_err(r);
	undo_log_add(log, &(struct undo_record){.row = row,
			      .existed = r == 0,
			      .value = slice(old.data, r == 0 ? old.size : 0),
			      .is_delete = is_delete});
	free(old.data);
	return ERR_OK;
}

static enum err
write_row(struct txn *tx, enum table t, struct row row, uint32_t flags)
{
	DBT key = tbl_dbt(row.key.p, row.key.n),
	    value = tbl_dbt(row.value.p, row.value.n);
	DB *db;
	enum err e;

	if ((e = enter_table(tx, t, &db)) != ERR_OK)
		return e;
	if ((tx->overlay == NULL ||
		!overlay_put(tx->overlay, t, row.key, row.value)) &&
	    (e = overlay_flush(tx, t, row.key)) == ERR_OK &&
	    (e = log_before_change(
		 tx, db, (struct undo_key){t, row.key}, false)) == ERR_OK) {
		e = env_err(db->put(db, tx->handle, &key, &value, flags));
		update_cache(tx, t, e == ERR_OK ? &row : NULL);
	}
	if (e == ERR_OK && is_recorded(tx, t))
		write_set_put(tx->writes, t, row.key, row.value);
	return e;
}

enum err
tbl_put(struct txn *tx, enum table t, struct slice key, struct slice value)
{
	return write_row(tx, t, (struct row){key, value}, 0);
}

enum err
tbl_insert(struct txn *tx, enum table t, struct slice key, struct slice value)
{
	char unused;
	struct tbl_value none = {.value = &unused, .is_head = true};
	enum err e;

	if (overlay_takes(tx, t) &&
	    (e = tbl_get(tx, t, key, &none)) != ERR_NO_EVENT)
		return e == ERR_OK ? ERR_TAKEN : e;
	return write_row(tx, t, (struct row){key, value}, DB_NOOVERWRITE);
}

void
tbl_bulk_begin(struct tbl_bulk *b, struct txn *tx, enum table t)
{
	assert(!tables_kind(t)->has_versions);
	b->tx = tx;
	b->table = t;
	b->error = ERR_OK;
	b->rows = tbl_dbt(b->memory, sizeof(b->memory));
	DB_MULTIPLE_WRITE_INIT(b->next, &b->rows);
}

enum err
tbl_bulk_end(struct tbl_bulk *b)
{
	DBT unused = {0};
	DB *db;

	if (b->error == ERR_OK && !overlay_takes(b->tx, b->table) &&
	    (b->error = find_table(b->tx->env, b->table, &db)) == ERR_OK)
		b->error = env_err(db->put(
		    db, b->tx->handle, &b->rows, &unused, DB_MULTIPLE_KEY));
	if (b->error != ERR_OK)
		update_cache(b->tx, b->table, NULL);
	DB_MULTIPLE_WRITE_INIT(b->next, &b->rows);
	return b->error;
}

void
tbl_bulk_put(struct tbl_bulk *b, struct slice key, struct slice value)
{
	void *k = NULL, *v = NULL;

	if (!overlay_takes(b->tx, b->table))
		DB_MULTIPLE_KEY_RESERVE_NEXT(b->next, &b->rows, k,
		    (uint32_t)key.n, v, (uint32_t)value.n);
	if (k == NULL) {
		if (tbl_bulk_end(b) == ERR_OK)
			b->error = tbl_put(b->tx, b->table, key, value);
		return;
	}
	memcpy(k, key.p, key.n);
	memcpy(v, value.p, value.n);
	update_cache(b->tx, b->table, &(struct row){key, value});
	if (is_recorded(b->tx, b->table))
		write_set_put(b->tx->writes, b->table, key, value);
}

enum err
tbl_delete(struct txn *tx, enum table t, struct slice key)
{
	DBT k = tbl_dbt(key.p, key.n);
	DB *db;
	enum err e;

	if ((e = enter_table(tx, t, &db)) != ERR_OK ||
	    (e = overlay_flush(tx, t, key)) != ERR_OK ||
	    (e = log_before_change(tx, db, (struct undo_key){t, key}, true)) !=
		ERR_OK)
		return e;
	e = env_err(db->del(db, tx->handle, &k, 0));
	if (e != ERR_NO_EVENT)
		update_cache(tx, t, NULL);
	if (e == ERR_OK && is_recorded(tx, t))
		write_set_delete(tx->writes, t, key);
	return e;
}

enum err
tbl_cursor_open(
    struct tbl_cursor *c, struct txn *tx, enum table t, struct slice from)
{
	uint32_t flags = DB_CURSOR_BULK;
	DB_TXN *txn = tx->handle;
	DB *db;
	enum err e;

	assert(from.n <= sizeof(c->raw));
	memcpy(c->raw, from.p, from.n);
	c->key = tbl_dbt(c->raw, sizeof(c->raw));
	c->key.size = (uint32_t)from.n;
	c->tx = tx;
	c->table = t;
	c->dbc = NULL;
	if ((e = enter_table(tx, t, &db)) != ERR_OK ||
	    (e = overlay_flush(tx, t, from)) != ERR_OK)
		return e;
	if (tx->kind == TXN_READ) {
		txn = NULL;
		flags |= DB_READ_UNCOMMITTED;
	} else if (overlay_is_bulk(tx)) {
		flags |= DB_READ_COMMITTED;
	}
	return env_err(db->cursor(db, txn, &c->dbc, flags));
}

enum err
tbl_cursor_begin(
    struct tbl_cursor *c, struct txn *tx, enum table t, struct slice from)
{
	enum err e = tbl_cursor_open(c, tx, t, from);

	return e == ERR_OK ? tbl_cursor_get(c, DB_SET_RANGE) : e;
}

enum err
tbl_cursor_begin_below(
    struct tbl_cursor *c, struct txn *tx, enum table t, struct slice end)
{
	enum err e;

	if ((e = tbl_cursor_open(c, tx, t, end)) != ERR_OK)
		return e;
	if ((e = tbl_cursor_get(c, DB_SET_RANGE)) == ERR_OK)
		return tbl_cursor_get(c, DB_PREV);
	return e == ERR_NO_EVENT ? tbl_cursor_get(c, DB_LAST) : e;
}

enum err
tbl_cursor_get_any(struct tbl_cursor *c, uint32_t flags)
{
	int r;

	if ((r = env_fault(c->tx->env)) == 0)
		r = c->dbc->get(c->dbc, &c->key, &c->value, flags);
	if (r == 0 && (flags & DB_MULTIPLE_KEY) != 0)
		DB_MULTIPLE_INIT(c->bulk, &c->value);
	if (r != DB_BUFFER_SMALL)
		return env_err(r);
	/* A key that does not fit was not written by us. */
	return c->key.size > c->key.ulen ? ERR_CORRUPT : ERR_TOO_LARGE;
}

enum err
tbl_cursor_get(struct tbl_cursor *c, uint32_t flags)
{
	enum err e = tbl_cursor_get_any(c, flags);

	return e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

enum err
tbl_cursor_seek_into(struct tbl_cursor *c, struct buf *value, size_t max)
{
	unsigned char from[TBL_KEY_MOST];
	const uint32_t from_len = c->key.size;
	size_t size = ENV_PAGE_BYTES;
	enum err e;

	memcpy(from, c->raw, from_len);
	buf_reset(value);
	do {
		if (size > max || !buf_reserve(value, size))
			return size > max ? ERR_CORRUPT : ERR_NO_MEMORY;
		/* The library may have returned the key of a long row. */
		memcpy(c->raw, from, c->key.size = from_len);
		c->value = tbl_dbt(value->p, value->size);
		e = tbl_cursor_get_any(c, DB_SET_RANGE);
		size = c->value.size;
	} while (e == ERR_TOO_LARGE);
	if (e == ERR_OK)
		buf_end(value, value->p + size);
	return e;
}

bool
tbl_cursor_take(struct tbl_cursor *c, struct slice *key, struct slice *value)
{
	void *k, *v;
	uint32_t k_len, v_len;

	DB_MULTIPLE_KEY_NEXT(c->bulk, &c->value, k, k_len, v, v_len);
	if (c->bulk == NULL)
		return false;
	*key = slice(k, k_len);
	*value = slice(v, v_len);
	return true;
}

enum err
tbl_cursor_delete(struct tbl_cursor *c)
{
	int r;

	assert(!tables_kind(c->table)->has_versions);
	if ((r = env_fault(c->tx->env)) == 0)
		r = c->dbc->del(c->dbc, 0);
	update_cache(c->tx, c->table, NULL);
	if (r == 0 && is_recorded(c->tx, c->table))
		write_set_delete(c->tx->writes, c->table, tbl_cursor_key(c));
	return env_err(r);
}

void
tbl_cursor_close(struct tbl_cursor *c)
{
	if (c->dbc != NULL)
		c->dbc->close(c->dbc);
	c->dbc = NULL;
}

enum err
tbl_cursor_end(struct tbl_cursor *c, enum err e)
{
	tbl_cursor_close(c);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_count(struct txn *tx, enum table t, struct slice from, uint64_t *n)
{
	struct tbl_cursor c;
	enum err e;

	c.value = (DBT){.flags = DB_DBT_USERMEM | DB_DBT_PARTIAL};
	e = tbl_cursor_begin(&c, tx, t, from);
	for (*n = 0; e == ERR_OK; ++*n)
		e = tbl_cursor_get(&c, DB_NEXT);
	return tbl_cursor_end(&c, e);
}
