#include "config.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/handles.h"
#include "store/bdb/repmgr_store.h"
#include "store/bdb/tables/tbl.h"

#define SYSTEM_FILE "__db.rep.system"

/* A generation and a commit, in decimal. */
#define PROGRESS_FILE "group-progress"
#define PROGRESS_SIZE 40

/*
 * Each new master adds a row to this table, in its replicated log (5.3.28,
 * rep/rep.msg).  The key is version 4 | generation 4; the value begins with the
 * id of the master's environment.
 */
#define HISTORY_TABLE "__db.lsn.history"

/* A commit record (5.3.28, txn/txn.src: regop), which is little-endian. */
#define COMMIT_TYPE  10
#define COMMIT_AT_ID 24
#define COMMIT_SIZE  28

/* GROUP_FILE goes last: while it is there, the others may be, too. */
static const char *const repmgr_files[] = {"__db.rep.gen", "__db.rep.egen",
    "__db.rep.db", "__db.reppg.db", "__db.spare-log", DATA_REPMGR_INIT,
    "settled", "whole", PROGRESS_FILE, SYSTEM_FILE, DATA_REPMGR_GROUP, NULL};

bool
repmgr_store_exists(const char *dir)
{
	return files_have(dir, DATA_REPMGR_GROUP);
}

bool
repmgr_store_is_partial(const char *dir)
{
	return repmgr_store_exists(dir) && files_have(dir, DATA_REPMGR_INIT);
}

int
repmgr_store_clear(const char *dir)
{
	int error = files_remove(dir, SYSTEM_FILE);

	if (error == 0 && (error = files_remove(dir, PROGRESS_FILE)) == 0 &&
	    (error = files_remove(dir, DATA_REPMGR_INIT)) == 0)
		error = files_flush_names(dir);
	return error;
}

/*
 * The last master in the history.  The file __db.rep.gen will not do: a replica
 * records a new master there before it has any of that master's log.
 */
static int
read_last_master(const char *path, uint32_t *generation, uint32_t *master)
{
	unsigned char key[16], value[64];
	DBT k = tbl_dbt(key, sizeof(key)), v = tbl_dbt(value, sizeof(value));
	DBC *cursor;
	DB *db;
	int r;

	if ((r = db_create(&db, NULL, 0)) != 0)
		return r;
	r = db->open(db, NULL, path, HISTORY_TABLE, DB_BTREE, DB_RDONLY, 0);
	if (r == 0 && (r = db->cursor(db, NULL, &cursor, 0)) == 0) {
		if ((r = cursor->get(cursor, &k, &v, DB_LAST)) == 0) {
			*generation = be_get32(key + 4);
			*master = be_get32(value);
		}
		cursor->close(cursor);
	}
	db->close(db, 0);
	return r == ENOENT || r == DB_NOTFOUND ? 0 : r;
}

static bool
is_commit_of(const DBT *record, uint32_t master)
{
	uint32_t type, id;

	if (record->size < COMMIT_SIZE)
		return false;
	memcpy(&type, record->data, sizeof(type));
	memcpy(&id, (const char *)record->data + COMMIT_AT_ID, sizeof(id));
	return le32toh(type) == COMMIT_TYPE && le32toh(id) == master;
}

/* Each start of a replica logs commits of its own, which must not count. */
static int
find_last_commit(DB_ENV *h, uint32_t master, uint64_t *commit)
{
	DBT record = {.flags = DB_DBT_REALLOC};
	DB_LOGC *cursor;
	DB_LSN at;
	int r;

	if ((r = h->log_cursor(h, &cursor, 0)) != 0)
		return r;
	r = cursor->get(cursor, &at, &record, DB_LAST);
	while (r == 0 && !is_commit_of(&record, master))
		r = cursor->get(cursor, &at, &record, DB_PREV);
	if (r == 0)
		*commit = (uint64_t)at.file << 32 | at.offset;
	cursor->close(cursor, 0);
	free(record.data);
	return r == DB_NOTFOUND ? 0 : r;
}

enum err
repmgr_store_save_progress(struct env *env, const char *dir)
{
	struct repmgr_progress p = {0};
	char text[PROGRESS_SIZE], *path;
	uint32_t master = 0;
	int r;

	if (!repmgr_store_exists(dir))
		return ERR_OK;
	path = xasprintf("%s/" SYSTEM_FILE, dir);
	r = read_last_master(path, &p.generation, &master);
	if (r == 0 && p.generation != 0)
		r = find_last_commit(env->handle, master, &p.commit);
	snprintf(text, sizeof(text), "%" PRIu32 " %" PRIu64 "\n", p.generation,
	    p.commit);
	if (r != 0)
		log_error("store", "reading %s: %s", path, db_strerror(r));
	else if ((r = files_write(dir, PROGRESS_FILE, text)) != 0)
		log_error(
		    "store", "%s/" PROGRESS_FILE ": %s", dir, strerror(r));
	free(path);
	return r == 0 ? ERR_OK : ERR_IO;
}

static bool
parse_progress(FILE *file, struct repmgr_progress *p)
{
	char text[PROGRESS_SIZE], *end;

	if (fgets(text, sizeof(text), file) == NULL)
		return false;
	p->generation = (uint32_t)strtoul(text, &end, 10);
	p->commit = strtoull(end, &end, 10);
	return *end == '\n';
}

enum err
repmgr_store_progress(const char *dir, struct repmgr_progress *p)
{
	char *path = xasprintf("%s/" PROGRESS_FILE, dir);
	FILE *file = fopen(path, "re");
	int error = file != NULL || errno == ENOENT ? 0 : errno;

	*p = (struct repmgr_progress){0};
	if (file != NULL) {
		error = parse_progress(file, p) ? 0 : EBADMSG;
		fclose(file);
	}
	if (error != 0)
		log_error("store", "reading %s: %s", path, strerror(error));
	free(path);
	return error == 0 ? ERR_OK : ERR_IO;
}

enum err
repmgr_store_forget(const char *dir)
{
	const char *const *name;
	int error = 0;

	if (!repmgr_store_exists(dir))
		return ERR_OK;
	for (name = repmgr_files; *name != NULL && error == 0; name++)
		error = files_remove(dir, *name);
	if (error == 0 && (error = files_flush_names(dir)) == 0)
		return ERR_OK;
	log_error("store", "removing the old cluster's files from %s: %s", dir,
	    strerror(error));
	return ERR_IO;
}
