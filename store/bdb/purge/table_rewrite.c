#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/log.h"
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

static int
copy_rows(DB *from, DB *to)
{
	DBT key = {0}, value = {0};
	DBC *c;
	int r;

	if ((r = from->cursor(from, NULL, &c, 0)) != 0)
		return r;
	while ((r = c->get(c, &key, &value, DB_NEXT)) == 0 &&
	       (r = to->put(to, NULL, &key, &value, 0)) == 0)
		continue;
	c->close(c);
	return r == DB_NOTFOUND ? 0 : r;
}

/* The draft is on the disk if this returns 0. */
static int
write_draft(const char *path, const char *draft)
{
	DB *from = NULL, *to = NULL;
	int r, closed = 0;

	if ((r = disposal_remove(draft, PERMIT_NONE)) != 0)
		return r;
	if ((r = open_file(&from, path, DB_RDONLY | DB_NOMMAP)) == 0 &&
	    (r = open_file(&to, draft, DB_CREATE | DB_EXCL)) == 0 &&
	    (r = copy_rows(from, to)) == 0)
		r = to->sync(to, 0);
	if (to != NULL)
		closed = to->close(to, DB_NOSYNC);
	if (from != NULL)
		from->close(from, DB_NOSYNC);
	return r != 0 ? r : closed;
}

enum err
table_rewrite(const char *dir, enum table t)
{
	char *path = xasprintf("%s/%s", dir, tables_kind(t)->file),
	     *draft = xasprintf("%s/" DRAFT, dir);
	int r = write_draft(path, draft);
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
