#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "store/bdb/env_io.h"
#include "store/bdb/handles.h"
#include "store/bdb/isolation.h"
#include "store/bdb/purge/page_clearing.h"

#define LOCK_WAIT_US 1000000

/* A process recovers one environment at a time. */
static struct {
	uint8_t ids[TABLES_MAX][DB_FILE_ID_LEN];
	bool has_id[TABLES_MAX];
	unsigned int opens; /* env_io_opens() when the lengths were last set */
} recovery;

static int
clear_whole_pages(DB_ENV *h, enum table t, uint8_t id[DB_FILE_ID_LEN])
{
	DB_MPOOLFILE *file;
	int r, closed;

	if ((r = h->memp_fcreate(h, &file, 0)) != 0)
		return r;
	if ((r = file->set_fileid(file, id)) == 0 &&
	    (r = file->set_clear_len(file, ENV_PAGE_BYTES)) == 0)
		r = file->open(file, tables_kind(t)->file, DB_ODDFILESIZE, 0,
		    ENV_PAGE_BYTES);
	closed = file->close(file, 0);
	return r != 0 ? r : closed;
}

static int
get_id(DB *db, uint8_t id[DB_FILE_ID_LEN])
{
	DB_MPOOLFILE *file = db->get_mpf(db);

	return file->get_fileid(file, id);
}

/* False: the file is missing or damaged, which recovery deals with. */
static bool
read_id(const char *dir, enum table t, uint8_t id[DB_FILE_ID_LEN])
{
	char *path;
	bool is_read;
	DB *db;

	if (db_create(&db, NULL, 0) != 0)
		return false;
	db->set_errfile(db, NULL);
	path = xasprintf("%s/%s", dir, tables_kind(t)->file);
	is_read = db->open(db, NULL, path, NULL, DB_BTREE,
		      DB_RDONLY | DB_NOMMAP, 0) == 0 &&
		  get_id(db, id) == 0;
	db->close(db, DB_NOSYNC);
	free(path);
	return is_read;
}

/* Called before each record of the log.  The library logs what fails. */
static void
on_progress(DB_ENV *h, int operation, int percent)
{
	enum table t;

	(void)percent;
	if (operation != DB_RECOVER || env_io_opens() == recovery.opens)
		return;
	for (t = 0; t < tables_count(); t++)
		if (recovery.has_id[t])
			clear_whole_pages(h, t, recovery.ids[t]);
	recovery.opens = env_io_opens();
}

int
page_clearing_follow_recovery(struct env *env)
{
	enum table t;

	for (t = 0; t < tables_count(); t++)
		recovery.has_id[t] = read_id(env->dir, t, recovery.ids[t]);
	recovery.opens = env_io_opens();
	return env->handle->set_feedback(env->handle, on_progress);
}

struct opening {
	bool create;
	int result; /* the library's */
};

/*
 * A txn_body_f.  Pages are only made under the write lock, so none is made
 * between a table's open and the new length.  The wait for the lock is bounded,
 * because a process that is starting cannot be interrupted; the library checks
 * that bound whenever another request for a lock blocks.
 */
static enum err
open_tables(struct txn *tx, void *arg)
{
	struct opening *o = arg;
	uint8_t id[DB_FILE_ID_LEN];
	enum table t;
	DB *db;
	enum err e = env_err(tx->handle->set_timeout(
	    tx->handle, LOCK_WAIT_US, DB_SET_LOCK_TIMEOUT));

	if (e != ERR_OK || (e = isolation_enter(tx)) != ERR_OK)
		return e == ERR_DEADLOCK ? ERR_BUSY : e;
	o->result = env_tables_open(tx->env, o->create);
	for (t = 0; o->result == 0 && t < tables_count(); t++)
		if ((db = env_table(tx->env, t)) != NULL &&
		    (o->result = get_id(db, id)) == 0)
			o->result = clear_whole_pages(tx->env->handle, t, id);
	return env_err(o->result);
}

int
page_clearing_open_tables(struct env *env, bool create)
{
	struct opening o = {.create = create};
	const enum err e = txn_run_once(env, TXN_WRITE_LOCAL, open_tables, &o);

	if (e == ERR_OK || o.result != 0)
		return o.result;
	if (e == ERR_RECOVERY)
		return DB_RUNRECOVERY;
	return e == ERR_NO_MEMORY ? ENOMEM : EBUSY;
}
