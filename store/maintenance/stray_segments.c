#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/recovery/rollback.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/segments/segment_array.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/stray_segments.h"

#define REASON \
	"the store does not use these segments, and may lack their events"

/* What the tables and the folder have.  Of most segments, only the name. */
struct inventory {
	struct env *env;
	const char *dir;
	struct segment_array named, replaced; /* in the order of names */
	uint64_t end; /* of the positions that the tables have without a gap */
	struct segment_array strays, pending;
	char *aside; /* the folder for unknown ones, once there is one */
};

static int
compare_by_name(const void *a, const void *b)
{
	char x[SEGMENT_NAME_SIZE], y[SEGMENT_NAME_SIZE];

	segment_file_name(x, a);
	segment_file_name(y, b);
	return strcmp(x, y);
}

static bool
is_among(const struct segment_array *a, const struct segment *s)
{
	return a->n > 0 &&
	       bsearch(s, a->items, a->n, sizeof(*s), compare_by_name) != NULL;
}

/* A txn_body_f.  In a write, the rows are committed ones. */
static enum err
read_inventory(struct txn *tx, void *arg)
{
	struct inventory *v = arg;
	struct counters counters;
	struct open_row row;
	enum err e;

	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (e = tbl_segments_list(tx, &v->named)) != ERR_OK ||
	    (e = tbl_segments_list_replaced(tx, &v->replaced)) != ERR_OK ||
	    (e = tbl_segments_end(tx, &v->end)) != ERR_OK)
		return e;
	if ((e = tbl_open_segment_find(tx, v->end, &row, NULL)) == ERR_OK &&
	    row.first <= v->end &&
	    (e = tbl_open_segment_last(tx, &row)) == ERR_OK)
		v->end = row.last + 1;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A files_each_f. */
static bool
add_to_inventory(void *arg, const char *name)
{
	const char *suffix = strrchr(name, '.');
	const bool is_mark =
	    suffix != NULL && strcmp(suffix, DATA_PENDING_SUFFIX) == 0;
	char *file =
	    xstrndup(name, is_mark ? (size_t)(suffix - name) : strlen(name));
	struct inventory *v = arg;
	struct segment s = {0};

	if (segment_file_is_named(file)) {
		segment_parse_name(&s, file);
		if (is_mark || !is_among(&v->named, &s))
			segment_array_add(
			    is_mark ? &v->pending : &v->strays, &s);
	}
	free(file);
	return true;
}

static enum err
blame_folder(const char *dir, int error)
{
	static struct log_burst failures = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "store",
	    .what = "failures to clear unused segments away",
	    .period_ms = 60000,
	    .most = 1};

	if (error != 0 && log_burst_admit(&failures, clock_mono_ms()))
		log_warn("store", "clearing unused segments out of %s: %s", dir,
		    strerror(error));
	return error == 0 ? ERR_OK : ERR_IO;
}

/* Free it afterwards, whatever is returned. */
static enum err
take_inventory(struct inventory *v, struct env *env)
{
	enum err e;

	*v = (struct inventory){.env = env, .dir = env_dir(env)};
	if ((e = txn_run_once(env, TXN_WRITE_LOCAL, read_inventory, v)) ==
	    ERR_OK)
		e = blame_folder(
		    v->dir, files_each(v->dir, add_to_inventory, v));
	if (v->pending.n > 0)
		qsort(v->pending.items, v->pending.n, sizeof(struct segment),
		    compare_by_name);
	return e;
}

static void
free_inventory(struct inventory *v)
{
	segment_array_fini(&v->named);
	segment_array_fini(&v->replaced);
	segment_array_fini(&v->strays);
	segment_array_fini(&v->pending);
	free(v->aside);
}

/* PERMIT_NONE: the stray is unknown. */
static enum permit
find_permit(const struct inventory *v, const struct segment *stray)
{
	if (is_among(&v->replaced, stray))
		return PERMIT_REPLACED;
	return is_among(&v->pending, stray) ? PERMIT_UNINSTALLED : PERMIT_NONE;
}

/*
 * Look at the files that the table names for a stray's positions.  ERR_CORRUPT:
 * that of *lost is missing, or has no valid header.  ERR_IO, ERR_NO_MEMORY.
 */
static enum err
check_successors(const struct inventory *v, const struct segment *stray,
    struct segment *lost)
{
	char name[SEGMENT_NAME_SIZE];
	struct segment found = {0};
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; e == ERR_OK && i < v->named.n; i++) {
		*lost = v->named.items[i];
		if (lost->first >= stray->end || stray->first >= lost->end)
			continue;
		segment_file_name(name, lost);
		e = segment_file_describe(v->dir, name, &found);
	}
	return e;
}

static int
set_stray_aside(struct inventory *v, const struct segment *stray)
{
	char name[SEGMENT_NAME_SIZE];
	int error;

	segment_file_name(name, stray);
	if (v->aside == NULL &&
	    (error = aside_folder_make(v->dir, REASON, &v->aside)) != 0)
		return error;
	if ((error = files_move(v->dir, v->aside, name)) != 0) {
		/* Or each further try would leave another folder. */
		if (!files_have_any(v->aside, segment_file_is_named))
			aside_folder_remove(v->aside);
		return error;
	}
	log_error("store",
	    "%s was set aside in %s: the store does not use it, and may lack "
	    "its events; see `rillctl set-aside`",
	    name, v->aside);
	return files_flush_names(v->aside);
}

/* A process that has the file open must not keep its blocks. */
static enum err
clear_stray(
    struct inventory *v, const struct segment *stray, enum permit permit)
{
	struct segment lost;
	enum err e = ERR_OK;
	char *path;

	assert(!is_among(&v->named, stray));
	if (permit == PERMIT_NONE &&
	    (permit = find_permit(v, stray)) != PERMIT_NONE)
		e = check_successors(v, stray, &lost);
	if (permit == PERMIT_NONE || e == ERR_CORRUPT)
		return blame_folder(v->dir, set_stray_aside(v, stray));
	if (e != ERR_OK)
		return e;
	path = segment_file_path(v->dir, stray);
	e = blame_folder(v->dir, disposal_remove_while_open(path, permit));
	free(path);
	return e;
}

static enum err
remove_pending_mark(const char *dir, const struct segment *s)
{
	char name[SEGMENT_NAME_SIZE], *mark;
	int error;

	segment_file_name(name, s);
	mark = xasprintf("%s" DATA_PENDING_SUFFIX, name);
	error = files_remove(dir, mark);
	free(mark);
	return blame_folder(dir, error);
}

enum err
stray_segments_confirm(struct env *env, const struct segment *s)
{
	const enum err e = env_flush(env);

	return e == ERR_OK ? remove_pending_mark(env_dir(env), s) : e;
}

/* A txn_body_f for a struct segment_array. */
static enum err
forget_replaced(struct txn *tx, void *arg)
{
	const struct segment_array *gone = arg;
	struct counters counters;
	enum err e = tbl_counters_get_for_update(tx, &counters);
	size_t i;

	for (i = 0; e == ERR_OK && i < gone->n; i++)
		e = tbl_segments_forget_replaced(tx, &gone->items[i]);
	return e;
}

/*
 * A power failure must bring back neither a table that names a deleted file,
 * nor a file without its record.  Hence the two flushes.
 */
static enum err
clear_inventory(struct inventory *v, enum permit for_all)
{
	enum err e = env_flush(v->env);
	size_t i;

	for (i = 0; e == ERR_OK && i < v->strays.n; i++)
		e = clear_stray(v, &v->strays.items[i], for_all);
	if (e == ERR_OK)
		e = blame_folder(v->dir, files_flush_names(v->dir));
	for (i = 0; e == ERR_OK && i < v->pending.n; i++)
		e = remove_pending_mark(v->dir, &v->pending.items[i]);
	return e == ERR_OK && v->replaced.n > 0
		   ? txn_run_once(
			 v->env, TXN_WRITE_LOCAL, forget_replaced, &v->replaced)
		   : e;
}

enum err
stray_segments_discard(struct env *env, enum permit permit)
{
	struct inventory v;
	enum err e = take_inventory(&v, env);

	if (e == ERR_OK && files_have_any(v.dir, segment_file_is_draft))
		e = blame_folder(v.dir,
		    disposal_clear(v.dir, segment_file_is_draft, PERMIT_NONE));
	if (e == ERR_OK && v.strays.n + v.pending.n + v.replaced.n > 0)
		e = clear_inventory(&v, permit);
	free_inventory(&v);
	return e;
}

enum err
stray_segments_sweep(struct env *env)
{
	return stray_segments_discard(env, PERMIT_NONE);
}

/* It has later positions, or is a later generation of a file that is gone. */
static bool
is_newer_than_tables(const struct inventory *v, const struct segment *stray)
{
	struct segment header = {0}, lost = {0};
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, stray);
	if (find_permit(v, stray) != PERMIT_NONE ||
	    segment_file_describe(v->dir, name, &header) != ERR_OK)
		return false;
	return stray->end > v->end ||
	       (check_successors(v, stray, &lost) == ERR_CORRUPT &&
		   header.generation > lost.generation);
}

enum err
stray_segments_check(struct env *env, char why[STRAY_WHY_SIZE])
{
	char name[SEGMENT_NAME_SIZE];
	struct inventory v;
	enum err e = take_inventory(&v, env);
	struct segment first = {0};
	size_t i, n = 0;

	snprintf(
	    why, STRAY_WHY_SIZE, "%s/" DATA_SEGMENTS " cannot be read", v.dir);
	for (i = 0; e == ERR_OK && i < v.strays.n; i++)
		if (is_newer_than_tables(&v, &v.strays.items[i]) &&
		    (n++ == 0 || v.strays.items[i].first < first.first))
			first = v.strays.items[i];
	segment_file_name(name, &first);
	if (n > 0)
		snprintf(why, STRAY_WHY_SIZE,
		    "%s has %zu segment(s) that are newer than its tables, "
		    "from %s on. So the store has lost events, unless those "
		    "files are another store's: then move them out of the "
		    "folder",
		    v.dir, n, name);
	free_inventory(&v);
	if (n > 0)
		return ERR_CORRUPT;
	return e == ERR_OK ? rollback_check(env, why, STRAY_WHY_SIZE) : e;
}
