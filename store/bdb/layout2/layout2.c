#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/hex.h"
#include "lib/logging/log.h"
#include "lib/memory_limit.h"
#include "store/bdb/handles.h"
#include "store/bdb/layout2/layout2.h"
#include "store/bdb/repmgr_store.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

#define LAYOUT 2

/* layout 4 | next position 8 | next stream id 8 | removed 8, and maybe more */
#define COUNTERS_KEY      "next"
#define COUNTERS_MIN_SIZE 28

#define CACHE_BYTES       (8u << 20) /* of each table; the kernel has more */
#define EMPTY_TABLE_BYTES (2 * ENV_PAGE_BYTES)
#define WHY_SIZE          512

static const char *const files[LAYOUT2_TABLES] = {DATA_STREAMS, DATA_EVENTS,
    DATA_ALL, DATA_EVENT_IDS, DATA_COUNTERS, DATA_INDEXES, DATA_GROUPS};

struct layout2 {
	char *dir;
	DB *db[LAYOUT2_TABLES]; /* NULL: the store has no such table */
	DBC *cursors[LAYOUT2_TABLES];
	struct counters counters;
	uint64_t named_id; /* the stream whose name was read last */
	struct slice name;
	char why[WHY_SIZE];
};

const char *
layout2_file(enum layout2_table t)
{
	return files[t];
}

static int
new_handle(DB **db)
{
	int r = db_create(db, NULL, 0);

	if (r != 0)
		return r;
	(*db)->set_errcall(*db, log_library_message);
	(*db)->set_cachesize(*db, 0, CACHE_BYTES, 1);
	return 0;
}

static int
open_file(DB **out, const char *dir, enum layout2_table t)
{
	char *path = xasprintf("%s/%s", dir, files[t]);
	DB *db;
	int r = new_handle(&db);

	if (r == 0) {
		r = db->open(db, NULL, path, NULL, DB_BTREE, DB_RDONLY, 0);
		if (r == 0)
			*out = db;
		else
			db->close(db, 0);
	}
	free(path);
	return r;
}

/* The value is the handle's until its next call. */
static int
get_row(DB *db, struct slice key, struct slice *value)
{
	DBT k = tbl_dbt(key.p, key.n), v = {0};
	const int r = db == NULL ? DB_NOTFOUND : db->get(db, NULL, &k, &v, 0);

	*value = slice(v.data, v.size);
	return r;
}

/* 0: the file does not say, since it is damaged or the row is in the log. */
static uint32_t
peek_layout(const char *dir)
{
	struct slice row;
	uint32_t layout = 0;
	DB *db;

	if (open_file(&db, dir, LAYOUT2_COUNTERS) != 0)
		return 0;
	if (get_row(db, slice_str(COUNTERS_KEY), &row) == 0 &&
	    row.n >= sizeof(layout))
		layout = be_get32((const unsigned char *)row.p);
	db->close(db, 0);
	return layout;
}

bool
layout2_is_in(const char *dir)
{
	const bool has_old =
	    files_have(dir, DATA_EVENTS) || files_have(dir, DATA_ALL);
	const bool has_new = files_have(dir, DATA_POSITIONS);
	uint32_t layout;

	if (has_new && !has_old)
		return false;
	layout = peek_layout(dir);
	return layout == 0 ? has_old && !has_new : layout <= LAYOUT;
}

static uint64_t
file_bytes(const char *dir, enum layout2_table t)
{
	char *path = xasprintf("%s/%s", dir, files[t]);
	uint64_t n = 0;

	files_size(path, &n);
	free(path);
	return n;
}

int
layout2_remove_strays(const char *dir)
{
	enum layout2_table t;
	int error = 0;
	uint64_t bytes;
	char *path;

	for (t = LAYOUT2_EVENTS; t <= LAYOUT2_ALL && error == 0; t++) {
		path = xasprintf("%s/%s", dir, files[t]);
		if (files_size(path, &bytes) == 0 && bytes <= EMPTY_TABLE_BYTES)
			error = disposal_remove(path, PERMIT_EMPTY);
		free(path);
	}
	return error;
}

struct layout2 *
layout2_new(const char *dir)
{
	struct layout2 *l = xcalloc(1, sizeof(*l));

	l->dir = xstrdup(dir);
	return l;
}

const char *
layout2_why(const struct layout2 *l)
{
	return l->why;
}

void
layout2_free(struct layout2 **lp)
{
	struct layout2 *l = *lp;
	enum layout2_table t;

	if (l == NULL)
		return;
	for (t = 0; t < LAYOUT2_TABLES; t++)
		if (l->db[t] != NULL) /* closes its cursor too */
			l->db[t]->close(l->db[t], 0);
	free(l->dir);
	free(l);
	*lp = NULL;
}

enum err
layout2_blame(struct layout2 *l, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(l->why, sizeof(l->why), fmt, ap);
	va_end(ap);
	return ERR_CORRUPT;
}

/* The library's own codes are negative, and it gives EINVAL for a bad file. */
static enum err
explain_error(struct layout2 *l, enum layout2_table t, int r)
{
	if (r == 0 || r == DB_NOTFOUND)
		return env_err(r);
	if (r < 0 || r == EINVAL)
		return layout2_blame(l, "%s/%s is damaged.", l->dir, files[t]);
	snprintf(l->why, sizeof(l->why), "%s/%s cannot be read: %s.", l->dir,
	    files[t], db_strerror(r));
	return env_err(r);
}

/*
 * Whether a table that is missing has existed.  Tables were created in order,
 * and "scavenged" after them, so a first start that was interrupted lacks only
 * the last ones.  Release 0.1 had neither the last two nor a history.
 */
static bool
is_lost(const char *dir, enum layout2_table missing)
{
	enum layout2_table t;

	for (t = missing + 1; t < LAYOUT2_TABLES; t++)
		if (files_have(dir, files[t]))
			return true;
	if (!files_have(dir, DATA_SCAVENGED))
		return false;
	return missing < LAYOUT2_INDEXES || files_have(dir, DATA_RAFT_FOLDER) ||
	       (files_have(dir, DATA_INDEXES) && files_have(dir, DATA_HISTORY));
}

/* Recovery would skip the log records of a missing table. */
static enum err
check_files_exist(struct layout2 *l)
{
	enum layout2_table t;

	for (t = 0; t < LAYOUT2_TABLES; t++)
		if (!files_have(l->dir, files[t]) && is_lost(l->dir, t))
			return layout2_blame(
			    l, "%s/%s is missing.", l->dir, files[t]);
	return ERR_OK;
}

enum err
layout2_recover(struct layout2 *l, size_t cache_bytes, bool is_backup)
{
	const struct env_options o = {.dir = l->dir,
	    .cache_bytes = cache_bytes,
	    .recover = true,
	    .from_backup = is_backup,
	    .without_tables = true,
	    .sync = true};
	struct env *env = NULL;
	enum err e = check_files_exist(l);

	if (e != ERR_OK)
		return e;
	if ((e = env_open(&env, &o)) == ERR_OK &&
	    (e = env_checkpoint(env, 0)) == ERR_OK)
		e = repmgr_store_save_progress(env, l->dir);
	if (env != NULL && env_panicked(env))
		env_abandon(&env);
	env_close(&env);
	if (e == ERR_RECOVERY)
		return layout2_blame(l,
		    "The store in %s cannot be recovered: its log, or a "
		    "table's file, is damaged or missing.",
		    l->dir);
	if (e != ERR_OK)
		snprintf(l->why, sizeof(l->why),
		    "The store in %s cannot be recovered: %s.", l->dir,
		    err_text(e));
	return e;
}

static void
on_feedback(DB *db, int operation, int percent)
{
	const struct layout2_progress *progress = db->app_private;

	(void)operation;
	progress->report(progress->arg, percent / 100.0);
}

enum err
layout2_check_pages(
    struct layout2 *l, enum layout2_table t, struct layout2_progress progress)
{
	/* With less, the library's notes on the pages spill to a file. */
	const size_t cache_bytes =
	    env_automatic_cache_bytes(memory_limit(), false);
	char *path;
	DB *db;
	int r;

	if (!files_have(l->dir, files[t]))
		return ERR_OK;
	path = xasprintf("%s/%s", l->dir, files[t]);
	if ((r = new_handle(&db)) == 0) {
		db->set_cachesize(db, (uint32_t)(cache_bytes >> 30),
		    (uint32_t)(cache_bytes % (1u << 30)), 1);
		db->app_private = &progress;
		db->set_feedback(db, on_feedback);
		r = db->verify(db, path, NULL, NULL, 0); /* closes it, too */
	}
	free(path);
	return explain_error(l, t, r == DB_NOTFOUND ? DB_VERIFY_BAD : r);
}

static enum err
read_counters(struct layout2 *l)
{
	const unsigned char *raw;
	struct slice row;
	const int r =
	    get_row(l->db[LAYOUT2_COUNTERS], slice_str(COUNTERS_KEY), &row);

	l->counters = (struct counters){.stream_id = 1};
	if (r != 0)
		return r == DB_NOTFOUND ? ERR_OK
					: explain_error(l, LAYOUT2_COUNTERS, r);
	raw = (const unsigned char *)row.p;
	if (row.n < COUNTERS_MIN_SIZE || be_get32(raw) != LAYOUT)
		return layout2_blame(l,
		    "The store in %s was created by another version of Rill, "
		    "whose tables this one cannot read.",
		    l->dir);
	l->counters.position = be_get64(raw + 4);
	l->counters.stream_id = be_get64(raw + 12);
	l->counters.removed = be_get64(raw + 20);
	return ERR_OK;
}

enum err
layout2_open(struct layout2 *l)
{
	enum layout2_table t;
	enum err e = check_files_exist(l);
	int r;

	for (t = 0; t < LAYOUT2_TABLES && e == ERR_OK; t++) {
		if ((r = open_file(&l->db[t], l->dir, t)) == 0)
			r = l->db[t]->cursor(l->db[t], NULL, &l->cursors[t], 0);
		e = r == ENOENT ? ERR_OK : explain_error(l, t, r);
	}
	return e == ERR_OK ? read_counters(l) : e;
}

void
layout2_id(struct layout2 *l, char id[ENV_ID_SIZE])
{
	DB *db = l->db[LAYOUT2_STREAMS];
	uint8_t bytes[DB_FILE_ID_LEN] = {0};

	if (db != NULL)
		db->get_mpf(db)->get_fileid(db->get_mpf(db), bytes);
	hex_print(id, bytes, sizeof(bytes));
	id[ENV_ID_SIZE - 1] = '\0';
}

const struct counters *
layout2_counters(const struct layout2 *l)
{
	return &l->counters;
}

uint64_t
layout2_bytes(const struct layout2 *l, enum layout2_table t)
{
	return file_bytes(l->dir, t);
}

double
layout2_fraction(struct layout2 *l, enum layout2_table t, struct slice key)
{
	DBT k = tbl_dbt(key.p, key.n);
	DB_KEY_RANGE range = {0};

	if (l->db[t] != NULL)
		l->db[t]->key_range(l->db[t], NULL, &k, &range, 0);
	return range.less;
}

static enum err
move_cursor(struct layout2 *l, struct layout2_row *row, uint32_t flags)
{
	DBC *cursor = l->cursors[row->table];
	DBT k = {.data = (void *)(uintptr_t)row->key.p,
	    .size = (uint32_t)row->key.n};
	DBT v = {0};
	int r;

	if (cursor == NULL)
		return ERR_NO_EVENT;
	if (row->table == LAYOUT2_EVENTS)
		v = (DBT){.flags = DB_DBT_PARTIAL, .dlen = EVENT_LEAST_HEAD};
	if ((r = cursor->get(cursor, &k, &v, flags)) == 0 &&
	    (k.size == 0 || k.size > TBL_KEY_MOST))
		r = DB_VERIFY_BAD;
	row->key = slice(k.data, k.size);
	row->value = slice(v.data, v.size);
	return explain_error(l, row->table, r);
}

enum err
layout2_seek(struct layout2 *l, struct layout2_row *row, struct slice key)
{
	enum err e;

	row->key = key;
	e = move_cursor(l, row, key.n == 0 ? DB_FIRST : DB_SET_RANGE);
	return e == ERR_OK && slice_eq(row->key, key) ? layout2_next(l, row)
						      : e;
}

enum err
layout2_next(struct layout2 *l, struct layout2_row *row)
{
	return move_cursor(l, row, DB_NEXT);
}

static enum err
read_name(struct layout2 *l, uint64_t id)
{
	unsigned char key[1 + VARINT_MOST] = {0};
	const size_t n = (size_t)(varint_put(key + 1, id) - key);
	int r;

	if (id == l->named_id && id != 0)
		return ERR_OK;
	r = get_row(l->db[LAYOUT2_STREAMS], slice(key, n), &l->name);
	l->named_id = r == 0 ? id : 0;
	if (r == DB_NOTFOUND)
		return layout2_blame(l,
		    "%s/%s has no name for stream %" PRIu64 ".", l->dir,
		    DATA_STREAMS, id);
	return explain_error(l, LAYOUT2_STREAMS, r);
}

enum err
layout2_read_event(
    struct layout2 *l, const struct layout2_row *row, struct block_record *out)
{
	struct event ev;
	uint64_t position;
	enum err e;
	int r;

	if (tbl_number_read(row->key, &position) != ERR_OK ||
	    event_key_read(row->value, &out->stream_id, &out->number) != ERR_OK)
		return explain_error(l, LAYOUT2_ALL, DB_VERIFY_BAD);
	r = get_row(l->db[LAYOUT2_EVENTS], row->value, &out->event);
	if (r != 0 && r != DB_NOTFOUND)
		return explain_error(l, LAYOUT2_EVENTS, r);
	if (r != 0 || event_decode(&ev, out->event) != ERR_OK ||
	    ev.position != position)
		return layout2_blame(l,
		    "The event at position %" PRIu64 " is %s in %s/%s.",
		    position, r != 0 ? "missing" : "damaged", l->dir,
		    DATA_EVENTS);
	e = read_name(l, out->stream_id);
	out->stream = l->name;
	return e;
}
