#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/memory_limit.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/handles.h"
#include "store/bdb/page_check.h"

#define CHECK_EVERY_MS 1000

struct env_tables {
	DB *_Atomic db[TABLES_MAX]; /* NULL: not open */
	struct mutex later; /* held while a later version's table is opened */
	int64_t check_ms[TABLES_MAX]; /* next check for a missing one */
	uint64_t opening;
};

struct env_tables *
env_tables_new(void)
{
	static atomic_ullong openings;
	struct env_tables *ts = xcalloc(1, sizeof(*ts));

	mutex_init(&ts->later);
	ts->opening = 1 + atomic_fetch_add(&openings, 1);
	return ts;
}

void
env_tables_free(struct env_tables **tsp)
{
	mutex_fini(&(*tsp)->later);
	free(*tsp);
	*tsp = NULL;
}

static int
open_table(struct env *env, enum table t, bool create)
{
	uint32_t flags = DB_AUTO_COMMIT | DB_THREAD | DB_READ_UNCOMMITTED;
	DB *db;
	int r;

	if ((r = db_create(&db, env->handle, 0)) != 0)
		return r;
	if (create)
		flags |= DB_CREATE;
	if ((r = db->set_pagesize(db, ENV_PAGE_BYTES)) == 0 &&
	    (r = db->set_flags(db, DB_CHKSUM)) == 0)
		r = db->open(db, NULL, tables_kind(t)->file, NULL, DB_BTREE,
		    flags, 0600);
	if (r == 0)
		env->tables->db[t] = db;
	else
		db->close(db, DB_NOSYNC);
	return r;
}

int
env_tables_open(struct env *env, bool create)
{
	struct env_tables *ts = env->tables;
	enum table t;
	int r = 0;

	for (t = 0; r == 0 && t < tables_count(); t++) {
		if (ts->db[t] == NULL)
			r = open_table(env, t, create);
		if (r == ENOENT && tables_kind(t)->is_later)
			r = 0;
	}
	return r;
}

void
env_tables_close(struct env *env)
{
	struct env_tables *ts = env->tables;
	enum table t;

	for (t = 0; t < TABLES_MAX; t++) {
		if (ts->db[t] != NULL)
			ts->db[t]->close(ts->db[t], DB_NOSYNC);
		ts->db[t] = NULL;
	}
}

/*
 * Open a table that a later version added, if it exists.  It is looked for once
 * a second, since that takes system calls.
 */
static int
open_later(struct env *env, enum table t, bool create)
{
	struct env_tables *ts = env->tables;
	int64_t now = clock_mono_ms();
	int r = 0;

	mutex_lock(&ts->later);
	if (ts->db[t] == NULL && (create || now >= ts->check_ms[t])) {
		ts->check_ms[t] = now + CHECK_EVERY_MS;
		r = open_table(env, t, create);
	}
	mutex_unlock(&ts->later);
	return r;
}

DB *
env_table(struct env *env, enum table t)
{
	struct env_tables *ts = env->tables;

	assert(ts->db[t] != NULL || tables_kind(t)->is_later);
	if (ts->db[t] == NULL)
		open_later(env, t, false);
	return ts->db[t];
}

enum err
env_make_table(struct env *env, enum table t)
{
	assert(tables_kind(t)->is_later);
	return env_err(open_later(env, t, true));
}

uint64_t
env_opening(struct env *env)
{
	return env->tables->opening;
}

uint64_t
env_table_bytes(struct env *env, enum table t)
{
	DB_BTREE_STAT *stat;
	uint64_t n = 0;
	DB *db;
	int r = 0;

	env_pin(env);
	db = env_table(env, t);
	if (db != NULL && (r = db->stat(db, NULL, &stat, DB_FAST_STAT)) == 0) {
		n = (uint64_t)stat->bt_pagecnt * stat->bt_pagesize;
		free(stat);
	}
	env_unpin(env);
	if (r != 0)
		log_warn(
		    "store", "%s: %s", tables_kind(t)->file, db_strerror(r));
	return n;
}

uint64_t
env_tables_file_bytes(const char *dir)
{
	uint64_t n = 0, bytes;
	enum table t;
	char *path;

	for (t = 0; t < tables_count(); t++) {
		path = xasprintf("%s/%s", dir, tables_kind(t)->file);
		if (files_size(path, &bytes) == 0)
			n += bytes;
		free(path);
	}
	return n;
}

/* With the default of 256 KiB, the library's work tables spill to a file. */
#define VERIFY_CACHE_BYTES (32 << 20)

enum err
env_verify_file(const char *dir, enum table t)
{
	char *path = xasprintf("%s/%s", dir, tables_kind(t)->file);
	uint64_t page;
	DB *db;
	int r = DB_VERIFY_BAD;

	if (page_check_file(path, false, &page) == ERR_CORRUPT)
		log_warn("store", PAGE_CHECK_DAMAGE, path, page);
	else if ((r = db_create(&db, NULL, 0)) != 0 ||
		 (r = db->set_cachesize(db, 0,
		      (uint32_t)memory_limit_cap(VERIFY_CACHE_BYTES), 1)) !=
		     0 ||
		 /* That closes it, too. */
		 (r = db->verify(db, path, NULL, NULL, 0)) != 0)
		log_warn("store", "%s: %s", path, db_strerror(r));
	free(path);
	return r == DB_VERIFY_BAD ? ERR_CORRUPT : env_err(r);
}
