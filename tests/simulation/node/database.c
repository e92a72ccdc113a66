#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "cluster-agent/membership/make_room.h"
#include "lib/alloc.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/handles.h"
#include "store/bdb/interrupt.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/undo_log.h"
#include "tests/simulation/node/database.h"
#include "tests/simulation/node/store_files.h"
#include "tests/simulation/world/file_calls.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

/* Each of these begins with the handle that the product gets. */
struct database {
	struct env env;
	DB_ENV handle;
	struct table_changes changes;
	struct file *log;
	pthread_mutex_t write_lock;
};

struct transaction {
	DB_TXN handle;
	struct database *database;
	struct row_set rows;
};

struct cursor {
	DBC handle;
	const struct row_set *rows;
	size_t at;
};

static DB tables[TABLES];

static enum table
table_of(const DB *db)
{
	return (enum table)(db - tables);
}

static struct slice
bytes_of(const DBT *t)
{
	return slice(t->data, t->size);
}

static const struct row_set *
visible_rows(const DB_TXN *handle)
{
	if (handle != NULL)
		return &((const struct transaction *)handle)->rows;
	return store_files_read(
	    disk_find(this_machine()->disk->root, slice_str(STORE_LOG_FILE)));
}

/* Transactions. */

static int
end_transaction(DB_TXN *handle)
{
	struct transaction *t = (struct transaction *)handle;

	pthread_mutex_unlock(&t->database->write_lock);
	free(t);
	return 0;
}

static int
commit_transaction(DB_TXN *handle, uint32_t flags)
{
	struct transaction *t = (struct transaction *)handle;

	store_files_commit(t->database->log, &t->rows);
	return end_transaction(handle);
}

/* The product keeps ids to interrupt threads that hang, which none does here.
 */
static uint32_t
no_id(DB_TXN *handle)
{
	return 0;
}

static void
skip_registration(uint32_t id)
{
}
REPLACE(interrupt_register, skip_registration);

static void
skip_unregistration(void)
{
}
REPLACE(interrupt_unregister, skip_unregistration);

static int
begin_transaction(DB_ENV *env, DB_TXN *parent, DB_TXN **out, uint32_t flags)
{
	struct transaction *t = xmalloc(sizeof(*t));

	t->handle.id = no_id;
	t->handle.abort = end_transaction;
	t->handle.commit = commit_transaction;
	t->database = env->app_private;
	pthread_mutex_lock(&t->database->write_lock);
	t->rows = *store_files_read(t->database->log);
	*out = &t->handle;
	return 0;
}

/* Rows. */

static int
copy_out(DBT *to, struct slice s)
{
	to->size =
	    (uint32_t)(to->flags & DB_DBT_PARTIAL ? MIN(s.n, to->dlen) : s.n);
	if ((to->flags & DB_DBT_MALLOC) != 0)
		to->data = xmalloc((to->ulen = to->size) + 1);
	if (to->size > to->ulen)
		return DB_BUFFER_SMALL;
	if (to->size > 0)
		memcpy(to->data, s.p, to->size);
	return 0;
}

static int
get_row(DB *db, DB_TXN *handle, DBT *key, DBT *value, uint32_t flags)
{
	const struct written_row *row =
	    row_set_find(visible_rows(handle), table_of(db), bytes_of(key));

	return row == NULL ? DB_NOTFOUND : copy_out(value, row->value);
}

static int
put_row(DB *db, DB_TXN *handle, DBT *key, DBT *value, uint32_t flags)
{
	struct transaction *t = (struct transaction *)handle;

	assert(flags == 0 || flags == DB_NOOVERWRITE);
	row_set_put(&t->rows, table_of(db), bytes_of(key), bytes_of(value));
	return 0;
}

static int
delete_row(DB *db, DB_TXN *handle, DBT *key, uint32_t flags)
{
	struct transaction *t = (struct transaction *)handle;

	return row_set_delete(&t->rows, table_of(db), bytes_of(key))
		   ? 0
		   : DB_NOTFOUND;
}

/* Cursors. */

/* A bulk read that brings one row. */
static int
copy_out_bulk(DBT *to, const struct written_row *row)
{
	void *next, *key, *value;

	DB_MULTIPLE_WRITE_INIT(next, to);
	DB_MULTIPLE_KEY_RESERVE_NEXT(
	    next, to, key, (uint32_t)row->key.n, value, (uint32_t)row->value.n);
	if (key == NULL)
		return DB_BUFFER_SMALL;
	memcpy(key, row->key.p, row->key.n);
	memcpy(value, row->value.p, row->value.n);
	return 0;
}

static int
move_cursor(DBC *handle, DBT *key, DBT *value, uint32_t flags)
{
	struct cursor *c = (struct cursor *)handle;
	const enum table t = table_of(handle->dbp);

	if ((flags & ~(uint32_t)DB_MULTIPLE_KEY) == DB_SET_RANGE)
		c->at = row_set_seek(c->rows, t, bytes_of(key));
	else if (flags == DB_LAST)
		c->at = row_set_seek(c->rows, t + 1, slice_str("")) - 1;
	else if (flags == DB_NEXT)
		c->at++;
	else if (flags == DB_PREV)
		c->at--;
	else
		trace_fail("database.c lacks the cursor's flags %#x", flags);
	if (c->at >= c->rows->n || c->rows->sorted[c->at]->table != t)
		return DB_NOTFOUND;
	if ((flags & DB_MULTIPLE_KEY) != 0)
		return copy_out_bulk(value, c->rows->sorted[c->at]);
	copy_out(key, c->rows->sorted[c->at]->key);
	return copy_out(value, c->rows->sorted[c->at]->value);
}

static int
close_cursor(DBC *handle)
{
	free(handle);
	return 0;
}

static int
open_cursor(DB *db, DB_TXN *handle, DBC **out, uint32_t flags)
{
	struct cursor *c = xmalloc(sizeof(*c));

	*c = (struct cursor){.rows = visible_rows(handle),
	    .handle = {.dbp = db, .get = move_cursor, .close = close_cursor}};
	*out = &c->handle;
	return 0;
}

/* The environment. */

/* A transaction has had the write lock since it began. */
static int
grant_lock(DB_ENV *env, uint32_t locker, uint32_t flags, DBT *object,
    db_lockmode_t mode, DB_LOCK *lock)
{
	return 0;
}

/* Among them would be that of a panic. */
static int
get_no_flags(DB_ENV *env, uint32_t *flags)
{
	*flags = 0;
	return 0;
}

struct env *
database_open(struct file *log)
{
	struct database *d = xcalloc(1, sizeof(*d));

	for (enum table t = 0; t < TABLES; t++)
		tables[t] = (DB){.get = get_row,
		    .put = put_row,
		    .del = delete_row,
		    .cursor = open_cursor};
	d->env.handle = &d->handle;
	d->env.dir = xstrdup(DISK_MOUNT);
	d->env.undo_log = xcalloc(1, UNDO_LOG_BYTES);
	d->env.row_cache = row_cache_new(&d->changes);
	d->handle.app_private = d;
	d->handle.txn_begin = begin_transaction;
	d->handle.lock_get = grant_lock;
	d->handle.get_flags = get_no_flags;
	d->log = log;
	return &d->env;
}

static DB *
sim_table(struct env *env, enum table t)
{
	return &tables[t];
}
REPLACE(env_table, sim_table);

static enum err
sim_flush(struct env *env)
{
	file_calls_flush(((struct database *)env)->log);
	return ERR_OK;
}
REPLACE(env_flush, sim_flush);

/* The model has no segments. */
static void
invalidate_no_block(struct env *env)
{
}
REPLACE(block_reader_invalidate, invalidate_no_block);

static bool
is_disk_full(struct env *env)
{
	return now < this_machine()->full_disk_until;
}
REPLACE(disk_space_is_low, is_disk_full);
REPLACE(disk_space_is_full_for_member, is_disk_full);

static bool
is_in_reserve(struct env *env)
{
	return is_disk_full(env);
}
REPLACE(disk_space_is_in_reserve, is_in_reserve);

static bool
make_room(struct env *env)
{
	return !is_disk_full(env);
}
REPLACE(disk_space_make_room_to_delete, make_room);
REPLACE(disk_space_make_room_to_replicate, make_room);

/* It is not the model's stores that fill its disks. */
static bool
keep_store(const struct room_request *request)
{
	return false;
}
REPLACE(make_room_request, keep_store);

static bool
has_space(struct env *env, uint64_t bytes)
{
	return !is_disk_full(env);
}
REPLACE(disk_space_has, has_space);
