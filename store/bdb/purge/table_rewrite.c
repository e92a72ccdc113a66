#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/handles.h"
#include "store/bdb/purge/table_rewrite.h"

#define DRAFT "table-draft"

/* Outside the environment.  The caller closes *db, also after an error. */
static int
open_file(DB **db, const char *path, uint32_t flags)
{
	int r;

	if ((r = db_create(db, NULL, 0)) != 0)
		return r;
	(*db)->set_errcall(*db, log_library_message);
	if ((r = (*db)->set_pagesize(*db, ENV_PAGE_BYTES)) != 0 ||
	    (r = (*db)->set_flags(*db, DB_CHKSUM)) != 0)
		return r;
	return (*db)->open(*db, NULL, path, NULL, DB_BTREE, flags, 0600);
}

static bool
is_mark(enum table t, const DBT *key)
{
	return t == TABLE_PROJECTION_STREAMS &&
	       slice_eq(slice(key->data, key->size), TABLE_REWRITE_MARK);
}

static int
copy_rows(DB *from, DB *to, enum table t)
{
	DBT key = {0}, value = {0};
	DBC *in, *out;
	int r, closed;

	if ((r = from->cursor(from, NULL, &in, 0)) != 0)
		return r;
	if ((r = to->cursor(to, NULL, &out, DB_CURSOR_BULK)) != 0) {
		in->close(in);
		return r;
	}
	while (r == 0 && (r = in->get(in, &key, &value, DB_NEXT)) == 0)
		if (!is_mark(t, &key))
			r = out->put(out, &key, &value, DB_KEYLAST);
	closed = out->close(out);
	in->close(in);
	return r == DB_NOTFOUND ? closed : r;
}

/* The draft is on the disk if this returns 0. */
static int
write_draft(const char *path, const char *draft, enum table t)
{
	DB *from = NULL, *to = NULL;
	int r, closed = 0;

	if ((r = disposal_remove(draft, PERMIT_NONE)) != 0)
		return r;
	if ((r = open_file(&from, path, DB_RDONLY | DB_NOMMAP)) == 0 &&
	    (r = open_file(&to, draft, DB_CREATE | DB_EXCL)) == 0 &&
	    (r = copy_rows(from, to, t)) == 0)
		r = to->sync(to, 0);
	if (to != NULL)
		closed = to->close(to, DB_NOSYNC);
	if (from != NULL)
		from->close(from, DB_NOSYNC);
	return r != 0 ? r : closed;
}

static enum err
rewrite_table(const char *dir, enum table t)
{
	char *path = xasprintf("%s/%s", dir, tables_kind(t)->file),
	     *draft = xasprintf("%s/" DRAFT, dir);
	int r = write_draft(path, draft, t);
	enum err e = ERR_OK;

	if (r == 0)
		r = disposal_replace(draft, path, PERMIT_REWRITTEN);
	if (r != 0) {
		disposal_remove(draft, PERMIT_NONE);
		e = r == DB_RUNRECOVERY ? ERR_CORRUPT : env_err(r);
	} else if ((r = files_flush_names(dir)) != 0) {
		e = ERR_RECOVERY;
	}
	if (r != 0)
		log_error("store", "rewriting %s: %s", path, db_strerror(r));
	free(path);
	free(draft);
	return e;
}

/* True also if that cannot be read, since a needless rewrite does no harm. */
static bool
has_lost_name(const char *dir)
{
	char *path = xasprintf(
	    "%s/%s", dir, tables_kind(TABLE_PROJECTION_STREAMS)->file);
	const struct slice mark = TABLE_REWRITE_MARK;
	DBT key = {.data = (void *)(uintptr_t)mark.p, .size = (uint32_t)mark.n};
	DB *db = NULL;
	int r = open_file(&db, path, DB_RDONLY | DB_NOMMAP);

	if (r == 0)
		r = db->exists(db, NULL, &key, 0);
	if (db != NULL)
		db->close(db, DB_NOSYNC);
	free(path);
	return r != DB_NOTFOUND;
}

enum err
table_rewrite_all(const char *dir)
{
	enum err e =
	    has_lost_name(dir) ? rewrite_table(dir, TABLE_STREAMS) : ERR_OK;
	enum table t;

	for (t = 0; e == ERR_OK && t < tables_count(); t++)
		if (tables_kind(t)->holds_event_data &&
		    (!tables_kind(t)->is_later ||
			files_have(dir, tables_kind(t)->file)))
			e = rewrite_table(dir, t);
	return e;
}
