#include "config.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <zlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/slice.h"
#include "protocol/cluster.pb-c.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/page_check.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/backup/backup.h"
#include "store/maintenance/backup/divergence.h"
#include "store/maintenance/backup/generations.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/backup/segment_copy.h"
#include "store/maintenance/hot_copy.h"
#include "store/process/job_progress.h"
#include "store/process/move_state.h"

#define PIECE_BYTES ((size_t)1 << 20)

/* Reading a table back is about so many times faster than copying it. */
#define READ_BACK_SPEEDUP 4

#define NEXT_STEP "Stop the node, and run `rillctl repair`."

#define OTHER_FILES                                                           \
	"the previous backup is of another node, or this one has copied the " \
	"store since"

struct work {
	struct backup *b;
	struct manifest old, next;
	bool has_old;
	bool continues_old; /* the same cluster as that backup, and no older */
	bool keeps_old; /* that backup may have events that the store lacks */
	unsigned int unknown; /* see generations_tidy() */
	char *folder;         /* of next */
	char reason[640];     /* why an increment does not fit */
	struct segment_copy segments;

	/* What visits to the store read, and from which environment. */
	uint64_t opening; /* see env_opening(); 0 at first */
	struct hot_copy copy;
	hot_copy_step_f *step;   /* that the copy is taking */
	struct files_draft file; /* that it is writing, if path is not NULL */
	char *path;
	uint64_t kept_bytes;   /* of the first log file, from before */
	uint64_t table_bytes;  /* of all tables */
	json_t *needed;        /* the names in the table of segments */
	struct sha256_ctx sum; /* of the file that is being copied */
	uLong crc;             /* likewise */
	json_t *crcs;          /* of those that have been, by name */
};

/* Say in a sentence why it fails; e is the result. */
#define FAIL(w, e, ...) \
	(snprintf((w)->b->why, sizeof((w)->b->why), __VA_ARGS__), (e))

static enum err
fail_stopped(struct work *w)
{
	return FAIL(w, ERR_UNAVAILABLE,
	    "The store is being recovered, or the agent is stopping: start the "
	    "backup again.");
}

/* Make a result of a file operation's errno, or 0, and say why it failed. */
static enum err
end_file(struct work *w, const char *path, int error)
{
	if (error == 0)
		return ERR_OK;
	if (error == ECANCELED)
		return fail_stopped(w);
	return files_explain(w->b->why, sizeof(w->b->why), path, error);
}

/*
 * Open the store, read a little, and leave it.  This fails if the store was
 * recovered since the visit before: what was read then does not fit any more.
 */
typedef enum err visit_f(struct work *, struct env *);

static enum err
visit_store(struct work *w, visit_f *read)
{
	struct backup *b = w->b;
	struct env *env;
	enum err e;

	if (b->enter(b->arg, &env) != ERR_OK)
		return FAIL(w, ERR_UNAVAILABLE,
		    "The store is not open: it is being recovered, or this "
		    "node does not have it yet.");
	if (w->opening == 0)
		w->opening = env_opening(env);
	e = env_opening(env) == w->opening ? read(w, env) : ERR_UNAVAILABLE;
	b->leave(b->arg, e);
	if (e == ERR_UNAVAILABLE || e == ERR_RECOVERY)
		return fail_stopped(w);
	return e == ERR_OK
		   ? e
		   : FAIL(w, e, "The store cannot be copied: %s.", err_text(e));
}

bool
backup_advance(struct backup *b, uint64_t bytes)
{
	b->done = MIN(b->done + bytes, b->total);
	job_progress_update(b->job, b->done, b->total);
	return b->on_progress == NULL || b->on_progress(b->arg, b);
}

static void
begin_sums(struct work *w)
{
	sha256_init(&w->sum);
	w->crc = 0;
}

/* A files_step_f. */
static bool
sum_up(void *arg, const void *bytes, size_t n)
{
	struct work *w = arg;

	sha256_update(&w->sum, n, bytes);
	w->crc = crc32_z(w->crc, bytes, n);
	return true;
}

static void
end_sums(struct work *w, const char *file)
{
	manifest_set_sum(&w->next, file, &w->sum);
	json_object_set_new(w->crcs, file, json_integer((json_int_t)w->crc));
}

/* A files_step_f. */
static bool
count_checked(void *arg, const void *bytes, size_t n)
{
	struct work *w = arg;
	struct backup *b = w->b;

	(void)bytes;
	b->checked += n;
	return backup_advance(b, n / READ_BACK_SPEEDUP);
}

static enum err
take_step(struct work *w, struct env *env)
{
	return w->step(&w->copy, env);
}

static enum err
visit_for_copy(struct hot_copy *c, hot_copy_step_f *step)
{
	struct work *w = c->arg;

	w->step = step;
	return visit_store(w, take_step);
}

static enum err
open_file(struct work *w, const char *name)
{
	int r;

	assert(w->file.path == NULL);
	free(w->path);
	w->file.path = w->path = xasprintf("%s/%s", w->folder, name);
	begin_sums(w);
	if ((r = files_resume(&w->file, w->kept_bytes)) != 0)
		w->file.path = NULL;
	w->kept_bytes = 0;
	return end_file(w, w->path, r);
}

static enum err
close_file(struct work *w, const struct hot_copy_piece *p)
{
	const int r = files_end(&w->file, true);

	w->file.path = NULL;
	if (p->is_table)
		manifest_set_length(&w->next.tables, p->file, w->file.n);
	end_sums(w, p->file);
	return end_file(w, w->path, r);
}

/* The part that the backup has already counts only for the checksums. */
static enum err
write_piece(struct hot_copy *c, const struct hot_copy_piece *p)
{
	struct work *w = c->arg;
	struct slice fresh;
	enum err e;
	int r;

	if (p->at == 0 && (e = open_file(w, p->file)) != ERR_OK)
		return e;
	assert(w->file.n >= p->at);
	fresh = slice_from(p->bytes, MIN(w->file.n - p->at, p->bytes.n));
	if ((r = files_add(&w->file, fresh.p, fresh.n)) == 0)
		r = files_write_behind(w->file.fd);
	if ((e = end_file(w, w->path, r)) != ERR_OK)
		return e;
	sum_up(w, p->bytes.p, p->bytes.n);
	w->b->bytes += fresh.n;
	if (!backup_advance(w->b, fresh.n))
		return fail_stopped(w);
	return p->is_last ? close_file(w, p) : ERR_OK;
}

/* The callbacks have explained their own failures. */
static enum err
explain_copy(struct work *w, enum err e)
{
	const struct hot_copy *c = &w->copy;
	char *path = xasprintf("%s/%s", c->dir, c->file);

	if (w->file.path != NULL)
		files_end(&w->file, false);
	w->file.path = NULL;
	if (c->error == ENOENT)
		e = FAIL(w, e,
		    "%s was removed before it could be copied, because disk "
		    "space is low: the backup took too long.",
		    path);
	else if (c->error != 0)
		e = end_file(w, path, c->error);
	else if (e == ERR_CORRUPT && c->is_page_damaged)
		e = FAIL(w, e,
		    "The store's file " PAGE_CHECK_DAMAGE
		    ", so no backup was made. " NEXT_STEP,
		    c->file, c->at / ENV_PAGE_BYTES);
	free(path);
	return e;
}

static char *
log_path(const char *dir, uint32_t file)
{
	char name[ENV_LOG_NAME_SIZE];

	env_copy_log_name(name, file);
	return xasprintf("%s/%s", dir, name);
}

/* A txn_body_f.  A damaged segment is reported when it is copied. */
static enum err
stamp_last_event(struct txn *tx, void *stamp)
{
	struct counters c;
	enum err e = tbl_counters_get(tx, &c);

	if (e == ERR_OK)
		e = tbl_all_stamp_last(tx, c.position, stamp);
	return e == ERR_CORRUPT || e == ERR_IO ? ERR_OK : e;
}

static enum err
find_log_end(struct work *w, struct env *env)
{
	enum err e =
	    txn_run_once(env, TXN_READ, stamp_last_event, &w->next.last);

	if (e != ERR_OK)
		return e;
	w->next.at = clock_now_ticks();
	e = hot_copy_mark_end(&w->copy, env);
	w->next.last_log = w->copy.last_log;
	w->next.last_bytes = w->copy.last_bytes;
	return e;
}

/* A txn_body_f. */
static enum err
list_needed(struct txn *tx, void *arg)
{
	struct work *w = arg;
	char name[SEGMENT_NAME_SIZE];
	struct segment s = {0};
	enum err e;

	json_array_clear(w->needed);
	while ((e = tbl_segments_find(tx, s.end, &s)) == ERR_OK) {
		segment_file_name(name, &s);
		json_array_append_new(w->needed, json_string(name));
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
find_needed(struct work *w, struct env *env)
{
	return txn_run_once(env, TXN_READ, list_needed, w);
}

/*
 * The folder has every segment that the table has named since the hold began.
 * The table's own list shows whether the disk has lost one.
 */
static enum err
copy_segments(struct work *w)
{
	enum err e = visit_store(w, find_needed);
	size_t i;

	if (e != ERR_OK)
		return e;
	for (i = 0; e == ERR_OK && i < json_array_size(w->needed); i++)
		e = segment_copy_one(&w->segments,
		    json_string_value(json_array_get(w->needed, i)));
	if (e == ERR_OK)
		e = segment_copy_all(&w->segments);
	return e == ERR_UNAVAILABLE ? fail_stopped(w) : e;
}

/* Of tables or logs. */
static void
expect_bytes(struct backup *b, uint64_t n)
{
	b->all += n;
	b->total += n + n / READ_BACK_SPEEDUP;
}

/* A hot_copy_step_f. */
static enum err
find_copy_end(struct hot_copy *c, struct env *env)
{
	struct work *w = c->arg;
	const enum err e = find_log_end(w, env);

	if (e != ERR_OK)
		return e;
	if (!w->b->is_increment) {
		w->next.first_log = c->first_log;
		w->next.full_at = w->next.at;
	}
	expect_bytes(
	    w->b, (uint64_t)(c->last_log - c->first_log) * ENV_LOG_FILE_BYTES +
		      c->last_bytes - w->kept_bytes);
	return ERR_OK;
}

/*
 * The tables and the log, or what is new in the log; and the segments that it
 * names.
 */
static enum err
copy_files(struct work *w)
{
	const bool is_increment = w->b->is_increment;
	enum err e;

	w->kept_bytes = is_increment ? w->old.last_bytes : 0;
	e = is_increment ? hot_copy_log(&w->copy, w->old.last_log)
			 : hot_copy_run(&w->copy);
	return e == ERR_OK ? copy_segments(w) : explain_copy(w, e);
}

/* It reads no pages, but fails if they could not have been read. */
static enum err
probe_store(struct work *w, struct env *env)
{
	(void)w;
	return env_copy_pages(env, &(struct env_pages){.table = TABLE_STREAMS});
}

/*
 * Read what was written to the backup again.  from_log is the first log file of
 * an increment; 0: everything.
 */
static enum err
check_copy(struct work *w, uint32_t from_log)
{
	struct restore_reading r = {.dir = w->b->dir,
	    .manifest = &w->next,
	    .from_log = from_log,
	    .skips_segments = true,
	    .crcs = w->crcs,
	    .step = count_checked,
	    .arg = w};
	enum err e;

	if ((e = visit_store(w, probe_store)) != ERR_OK ||
	    (e = restore_read(&r)) == ERR_OK)
		return e;
	if (e == ERR_UNAVAILABLE)
		return fail_stopped(w);
	return FAIL(w, e, "The copy failed verification: %s", r.why);
}

static enum err
finish_backup(struct work *w)
{
	const char *dir = w->b->dir;
	enum err e;
	int r;

	w->next.move = move_state_export(w->b->data);
	w->keeps_old |= segment_copy_has_new_damage(&w->segments);
	if (w->has_old && !w->b->is_increment &&
	    (r = generations_retire(dir, &w->old, w->keeps_old)) != 0)
		return end_file(w, dir, r);
	if ((e = end_file(w, w->folder, files_give(w->folder))) != ERR_OK ||
	    (e = end_file(w, w->folder, files_flush_names(w->folder))) !=
		ERR_OK ||
	    (e = end_file(w, dir, manifest_write(&w->next, dir))) != ERR_OK ||
	    (e = end_file(w, dir, files_give(dir))) != ERR_OK)
		return e;
	if ((r = segment_copy_drop_others(&w->segments)) != 0)
		return end_file(w, w->folder, r);
	return end_file(
	    w, dir, generations_tidy(dir, w->next.folder, &w->unknown));
}

/*
 * A txn_body_f.  Each node has files and a log of its own, and gets new ones
 * with a copy of the store, so only the cluster's id says that it is the same
 * store.
 */
static enum err
look_at_cluster(struct txn *tx, void *arg)
{
	struct work *w = arg;
	struct log_point applied;
	struct buf packed = {0};
	Pb__Cluster *c = NULL;
	enum err e;

	if ((e = tbl_cluster_get_applied(tx, &applied)) == ERR_OK &&
	    (e = tbl_cluster_get(tx, &packed)) == ERR_OK && packed.n > 0)
		c = pb__cluster__unpack(NULL, packed.n, (uint8_t *)packed.p);
	buf_fini(&packed);
	if (c == NULL || c->origin == NULL) {
		pb__cluster__free_unpacked(c, NULL);
		return e;
	}
	w->next.cluster = c->id & INT64_MAX; /* as JSON takes it */
	w->next.applied = applied.index;
	if (w->old.cluster != 0)
		w->continues_old = w->old.cluster == w->next.cluster &&
				   w->old.applied <= applied.index;
	else
		w->continues_old =
		    c->origin->kind == PB__STORE_VERSION__KIND__REPMGR &&
		    strcmp(c->origin->id, w->old.id) == 0;
	pb__cluster__free_unpacked(c, NULL);
	return ERR_OK;
}

/* Find out which store it is, and how large its tables are. */
static enum err
look_at_store(struct work *w, struct env *env)
{
	const enum err e = env_copy_id(env, w->next.id);
	enum table t;

	for (t = 0; t < tables_count(); t++)
		w->table_bytes += env_table_bytes(env, t);
	return e == ERR_OK ? txn_run_once(env, TXN_READ, look_at_cluster, w)
			   : e;
}

static enum err
compare_with_old(struct work *w, struct env *env)
{
	const struct divergence d = {.old = &w->old,
	    .dir = w->b->dir,
	    .has_same_id = strcmp(w->old.id, w->next.id) == 0,
	    .continues_cluster = w->continues_old};
	const enum err e = divergence_check(env, d);

	w->keeps_old = e == ERR_WRONG_VERSION;
	return w->keeps_old ? ERR_OK : e;
}

/* Make a full backup. */
static enum err
copy_all(struct work *w)
{
	struct manifest *m = &w->next;
	enum err e;
	int r;

	w->b->is_increment = false;
	segment_copy_estimate(&w->segments);
	expect_bytes(w->b, w->table_bytes);
	m->folder = w->has_old ? w->old.folder : 0;
	if ((r = generations_tidy(w->b->dir, m->folder, &w->unknown)) == 0)
		r = generations_begin(w->b->dir, m);
	w->folder = manifest_folder(m, w->b->dir);
	if (r != 0)
		return end_file(w, w->b->dir, r);
	if (w->has_old && (e = visit_store(w, compare_with_old)) != ERR_OK)
		return e;
	if ((e = copy_segments(w)) == ERR_OK && (e = copy_files(w)) == ERR_OK &&
	    (e = check_copy(w, 0)) == ERR_OK)
		e = finish_backup(w);
	return e;
}

/* A files_step_f. */
static bool
count_read(void *backup, const void *bytes, size_t n)
{
	(void)bytes;
	return backup_advance(backup, n);
}

/* If the previous backup is damaged, w->reason says where. */
static enum err
read_old(struct work *w)
{
	struct restore_reading r = {.dir = w->b->dir,
	    .manifest = &w->old,
	    .step = count_read,
	    .arg = w->b};
	const struct manifest *m = &w->old;
	enum err e;

	w->b->total +=
	    manifest_total(m->tables) + manifest_total(m->segments) +
	    (uint64_t)(m->last_log - m->first_log) * ENV_LOG_FILE_BYTES +
	    m->last_bytes;
	if ((e = restore_read(&r)) == ERR_UNAVAILABLE)
		return fail_stopped(w);
	if (e != ERR_OK)
		snprintf(w->reason, sizeof(w->reason),
		    "the previous backup is damaged: %.*s",
		    (int)strlen(r.why) - 1, r.why);
	return ERR_OK;
}

/* Whether the backup's last log file is unchanged. */
static bool
has_last_log(struct work *w, const char *path)
{
	struct files_part part = {
	    .from = path, .end = w->old.last_bytes, .step = sum_up, .arg = w};

	begin_sums(w);
	if (files_read(&part) == 0 &&
	    manifest_has_sum(&w->old, strrchr(path, '/') + 1, &w->sum))
		return true;
	snprintf(w->reason, sizeof(w->reason),
	    "%s in the previous backup was modified", path);
	return false;
}

/*
 * Find out whether an increment fits: the store's log must go on where the
 * backup's ends.  If it does not, and a full backup may be made instead,
 * w->reason says why.
 */
static enum err
find_reason(struct work *w)
{
	char *ours = log_path(w->b->data, w->old.last_log);
	char *theirs = log_path(w->folder, w->old.last_log);
	struct files_part part = {
	    .from = ours, .to = theirs, .end = w->old.last_bytes};
	uint64_t n;
	enum err e = visit_store(w, find_log_end);

	if (e != ERR_OK || files_are_same(&part) || !has_last_log(w, theirs))
		goto out;
	if (w->old.last_log < w->next.last_log && files_size(ours, &n) != 0)
		snprintf(w->reason, sizeof(w->reason),
		    "the log written since the previous backup is no longer "
		    "available: it was purged, or exceeded backup_log_mb");
	else if (w->continues_old)
		snprintf(w->reason, sizeof(w->reason), OTHER_FILES);
	else if (w->b->may_replace)
		snprintf(w->reason, sizeof(w->reason),
		    "the store has diverged from the previous backup");
	else
		e = FAIL(w, ERR_WRONG_VERSION,
		    "The store has diverged from the backup in %s, or was "
		    "restored: choose another folder, or replace the backup "
		    "with --full.",
		    w->b->dir);
out:
	free(ours);
	free(theirs);
	return e;
}

/* An increment keeps the tables and the log; its segments are listed anew. */
static void
continue_manifest(struct manifest *next, const struct manifest *old)
{
	const char *name;
	json_t *sum;

	next->folder = old->folder;
	next->full_at = old->full_at;
	next->first_log = old->first_log;
	next->tables = json_incref(old->tables);
	json_object_foreach(old->sums, name, sum)
		if (!segment_file_is_named(name))
			manifest_copy_sum(next, old, name);
}

/* If damage stands in its way, w->reason says so, and a full one is needed. */
static enum err
add_increment(struct work *w)
{
	enum err e;

	segment_copy_estimate(&w->segments);
	if ((e = read_old(w)) != ERR_OK || w->reason[0] != '\0')
		return e;
	continue_manifest(&w->next, &w->old);
	e = copy_files(w);
	if (e == ERR_OK && (e = check_copy(w, w->old.last_log)) == ERR_OK)
		return finish_backup(w);
	if (w->next.damaged == NULL)
		return e;
	snprintf(w->reason, sizeof(w->reason), "a new segment is damaged");
	return ERR_OK;
}

static enum err
copy_since(struct work *w)
{
	enum err e;

	w->b->is_increment = true;
	w->folder = manifest_folder(&w->old, w->b->dir);
	if (strcmp(w->old.id, w->next.id) != 0 && w->continues_old)
		snprintf(w->reason, sizeof(w->reason), OTHER_FILES);
	else if (strcmp(w->old.id, w->next.id) != 0)
		return FAIL(w, ERR_WRONG_VERSION,
		    "%s is the backup of another store, or from before a "
		    "repair: choose another folder. --full would replace it, "
		    "and lose any events that only it has.",
		    w->b->dir);
	else if (manifest_is_layout_2(&w->old))
		snprintf(w->reason, sizeof(w->reason),
		    "the previous backup is from before the store was "
		    "converted");
	else if ((e = find_reason(w)) != ERR_OK)
		return e;
	if (w->reason[0] == '\0' && w->old.damaged != NULL)
		snprintf(w->reason, sizeof(w->reason),
		    "the previous backup is of a damaged store");
	if (w->reason[0] == '\0' &&
	    ((e = add_increment(w)) != ERR_OK || w->reason[0] == '\0'))
		return e;
	free(w->folder);
	manifest_fini(&w->next);
	w->b->bytes = w->b->all = 0;
	w->b->total = w->b->done;
	return copy_all(w);
}

static enum err
open_dir(struct work *w)
{
	const char *dir = w->b->dir;
	char why[MANIFEST_WHY_SIZE];
	const int r = files_make_dir(dir);
	enum err e;

	if (r == ENOENT)
		return FAIL(w, ERR_IO,
		    "%s cannot be made: the folder above it does not exist.",
		    dir);
	if (r != 0)
		return end_file(w, dir, r);
	e = manifest_read(&w->old, dir, why);
	w->has_old = e == ERR_OK;
	w->segments =
	    (struct segment_copy){w->b, w->has_old ? &w->old : NULL, &w->next};
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return FAIL(w, e,
		    "%s: %s If you no longer need that backup, remove the "
		    "file.",
		    dir, why);
	if (!w->has_old && files_have_any(dir, generations_is_foreign))
		return FAIL(w, ERR_INVALID,
		    "%s contains other files and no backup: choose a new or "
		    "empty folder.",
		    dir);
	return ERR_OK;
}

static void
explain_result(const struct work *w)
{
	const char *joint = w->reason[0] != '\0' ? "; " : "";
	struct backup *b = w->b;

	b->has_kept = w->keeps_old || w->unknown != 0;
	if (w->keeps_old)
		snprintf(b->why, sizeof(b->why),
		    "%s%sthe previous backup may have events that the store "
		    "lacks, so it is kept in %s/" GENERATIONS_KEPT
		    "%u until you remove it",
		    w->reason, joint, b->dir, w->old.folder);
	else if (w->unknown != 0)
		snprintf(b->why, sizeof(b->why),
		    "%s%s%s/" MANIFEST_FOLDER "%u is not part of this backup, "
		    "and is kept until you remove it",
		    w->reason, joint, b->dir, w->unknown);
	else
		snprintf(b->why, sizeof(b->why), "%s", w->reason);
}

static enum err
report_damage(const struct work *w)
{
	struct backup *b = w->b;
	const char *name;
	json_t *sentence;
	char *kept = xstrdup(b->why);

	json_object_foreach(w->next.damaged, name, sentence)
		if (b->on_damage != NULL)
			b->on_damage(b->arg, json_string_value(sentence));
	snprintf(b->why, sizeof(b->why),
	    "The store has %zu damaged segment(s), and the backup has all that "
	    "can still be read. Unless the node mends them within minutes, "
	    "stop it and run `rillctl repair`.%s%s%s",
	    json_object_size(w->next.damaged), b->has_kept ? " Note: " : "",
	    b->has_kept ? kept : "", b->has_kept ? "." : "");
	free(kept);
	b->is_damaged = true;
	return ERR_CORRUPT;
}

/* To a copy, the original's backup looks like its own. */
static enum err
refuse_copy(struct work *w)
{
	if (!files_have(w->b->data, DATA_IS_COPY) ||
	    !files_have(w->b->dir, MANIFEST_FILE))
		return ERR_OK;
	return FAIL(w, ERR_WRONG_VERSION,
	    "This node is a copy, and the backup in %s may be the original's: "
	    "back up into a new or empty folder.",
	    w->b->dir);
}

enum err
backup_run(struct backup *b)
{
	struct work w = {.b = b, .needed = json_array(), .crcs = json_object()};
	enum err e;

	w.copy = (struct hot_copy){.dir = b->data,
	    .room = xmalloc(PIECE_BYTES),
	    .size = PIECE_BYTES,
	    .visit = visit_for_copy,
	    .find_end = find_copy_end,
	    .put = write_piece,
	    .arg = &w};
	b->bytes = b->all = b->checked = b->done = b->total = 0;
	b->job = job_progress_begin(b->data, JOB_BACKUP);
	b->is_increment = b->is_damaged = false;
	b->why[0] = '\0';
	if ((e = refuse_copy(&w)) == ERR_OK && (e = open_dir(&w)) == ERR_OK &&
	    (e = visit_store(&w, look_at_store)) == ERR_OK)
		e = w.has_old && !b->full ? copy_since(&w) : copy_all(&w);
	if (e == ERR_OK)
		explain_result(&w);
	if (e == ERR_OK && w.next.damaged != NULL)
		e = report_damage(&w);
	job_progress_end(&b->job);
	manifest_fini(&w.old);
	manifest_fini(&w.next);
	json_decref(w.needed);
	json_decref(w.crcs);
	free(w.copy.room);
	free(w.path);
	free(w.folder);
	return e;
}
