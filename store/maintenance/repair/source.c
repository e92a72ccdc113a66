#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/disposal.h"
#include "lib/spawn.h"
#include "store/bdb/data_files.h"
#include "store/bdb/layout2/layout2.h"
#include "store/bdb/page_check.h"
#include "store/bdb/recovery/log_check.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/streams.h"
#include "store/events/block.h"
#include "store/events/name.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/repair/source.h"
#include "store/maintenance/verify.h"

#define RETRIES 8 /* of a call on a bucket: about ten seconds */

struct opener {
	struct repair *repair;
	struct repair_source *source;
	bool is_backup; /* in a folder: its pages are of different moments */
	bool is_damaged[TABLES];
	int error; /* of a walk over the files */
};

void
bucket_access_start(
    struct bucket_access *a, const struct repair *r, const char *dir)
{
	*a = (struct bucket_access){
	    .repository.bucket = {.url = r->conf->backup_url}};
	if (r->conf->backup_url != NULL &&
	    repository_open(&a->repository, r->key_file) == ERR_OK)
		fetcher_start(&a->fetcher, &a->repository, dir, r->conf);
}

void
bucket_access_stop(struct bucket_access *a)
{
	fetcher_stop(&a->fetcher);
	repository_close(&a->repository);
}

/* EIO also stands for whatever else keeps the original from being read. */
static int
copy_file(const char *from, const char *name, const char *to)
{
	char *original = xasprintf("%s/%s", from, name);
	char *copy = xasprintf("%s/%s", to, name);
	struct files_part part = {
	    .from = original, .to = copy, .fault = original};
	int error = files_size(original, &part.end);

	if (error == 0)
		error = files_copy(&part);
	if (error != 0 && part.fault == original)
		error = EIO;
	free(original);
	free(copy);
	return error;
}

int
repair_source_share(
    const struct repair_source *s, const char *name, const char *to)
{
	char *original = xasprintf("%s/%s", s->dir, name);
	char *second = xasprintf("%s/%s", to, name);
	const bool is_linked = s->is_own && linkat(AT_FDCWD, original, AT_FDCWD,
						second, AT_SYMLINK_FOLLOW) == 0;

	free(original);
	free(second);
	return is_linked ? 0 : copy_file(s->dir, name, to);
}

/* What a job returns in a child process; ERR_RECOVERY if that has died. */
static enum err
run_in_child(enum err (*job)(const struct opener *), const struct opener *o)
{
	const pid_t child = spawn_fork(SIGKILL);
	int status;

	if (child < 0)
		return ERR_NO_MEMORY;
	if (child == 0) {
		/* The library's complaints would name files of the copy. */
		dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
		_exit((int)job(o));
	}
	if ((status = spawn_wait(child)) < 0 || !WIFEXITED(status))
		return ERR_RECOVERY;
	return (enum err)WEXITSTATUS(status);
}

static struct env_options
scratch_options(const struct opener *o)
{
	return (struct env_options){.dir = o->source->scratch,
	    .cache_bytes = (size_t)o->repair->conf->cache_mb << 20,
	    .recover = true};
}

static enum err
recover_scratch(const struct opener *o)
{
	struct env_options options = scratch_options(o);
	struct env *env;
	enum err e;

	options.from_backup = o->is_backup;
	options.without_tables = true; /* a missing one is to stay missing */
	if ((e = env_open(&env, &options)) != ERR_OK)
		return e;
	if ((e = env_checkpoint(env, 0)) == ERR_OK)
		env_close(&env);
	return e;
}

/* A files_each_f. */
static bool
copy_log_file(void *arg, const char *name)
{
	struct opener *o = arg;

	if (data_files_is_log(name))
		o->error = copy_file(o->source->dir, name, o->source->scratch);
	return o->error == 0;
}

/* ERR_RECOVERY: the copy is of no use. */
static enum err
try_recovery(struct opener *o, bool with_damaged)
{
	struct repair_source *s = o->source;
	const char *file;
	enum table t;
	enum err e;

	o->error =
	    disposal_clear(s->scratch, data_files_is_stored, PERMIT_STAGED);
	if (o->error == 0)
		files_each(s->dir, copy_log_file, o);
	for (t = 0; t < TABLES && o->error == 0; t++)
		if (files_have(s->dir, file = tables_kind(t)->file) &&
		    (with_damaged || !o->is_damaged[t]))
			o->error = copy_file(s->dir, file, s->scratch);
	if (o->error != 0)
		return o->error == EIO
			   ? ERR_RECOVERY
			   : repair_fail_file(o->repair, s->scratch, o->error);
	e = run_in_child(recover_scratch, o);
	if (e == ERR_DISK_FULL || e == ERR_NO_MEMORY)
		return repair_fail(o->repair, e,
		    "The copy in %s cannot be recovered: %s.", s->scratch,
		    err_text(e));
	for (t = 0; t < TABLES && e == ERR_OK; t++)
		s->is_recovered[t] =
		    files_have(s->scratch, tables_kind(t)->file);
	return e == ERR_OK ? e : ERR_RECOVERY;
}

static bool
has_damaged_page(const char *dir, enum table t)
{
	char *path = xasprintf("%s/%s", dir, tables_kind(t)->file);
	uint64_t page;
	const enum err e = page_check_file(path, false, &page);

	free(path);
	return e != ERR_OK;
}

/* Returns whether there is any.  A file that is cut short has sound pages. */
static bool
find_damaged_tables(struct opener *o)
{
	const char *dir = o->source->dir;
	struct table_salvage *rows;
	bool has_any = false;
	enum table t;

	for (t = 0; t < TABLES; t++) {
		o->is_damaged[t] =
		    table_salvage_open(&rows, dir, t) != ERR_OK ||
		    !table_salvage_is_whole(rows) || has_damaged_page(dir, t);
		has_any |= o->is_damaged[t];
		table_salvage_close(&rows);
	}
	return has_any;
}

/* Recovery stops at a damaged page, but skips a table that is not there. */
static enum err
recover_tables(struct opener *o)
{
	struct repair_source *s = o->source;
	char why[LOG_CHECK_WHY_SIZE];
	enum err e;

	s->has_whole_log = files_have_any(s->dir, data_files_is_log) &&
			   (o->is_backup ? log_check_end : log_check_whole)(
			       s->dir, why) == ERR_OK;
	if ((e = repair_fail_file(o->repair, s->scratch,
		 files_make_dir(s->scratch))) != ERR_OK ||
	    !s->has_whole_log)
		return e;
	if ((e = try_recovery(o, true)) == ERR_RECOVERY &&
	    find_damaged_tables(o))
		e = try_recovery(o, false);
	return e == ERR_RECOVERY ? ERR_OK : e;
}

static enum err
open_tables_of(struct opener *o)
{
	struct repair_source *s = o->source;
	struct salvage_cursor c = {0};
	enum err e = ERR_OK;
	enum table t;

	for (t = 0; t < TABLES; t++)
		if ((e = table_salvage_open(&s->tables[t],
			 s->is_recovered[t] ? s->scratch : s->dir, t)) !=
		    ERR_OK)
			return repair_fail(o->repair, e, "%s/%s: %s.", s->dir,
			    tables_kind(t)->file, strerror(errno));
	c.table = s->tables[TABLE_COUNTERS];
	while (e == ERR_OK && (e = salvage_cursor_next(&c)) == ERR_OK)
		e = tbl_counters_decode(
		    &s->counters, &s->skipped, c.key, c.value);
	salvage_cursor_fini(&c);
	if (e == ERR_CORRUPT)
		return repair_fail(o->repair, ERR_INVALID,
		    "Another version of Rill has written the store in %s.",
		    s->dir);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A files_each_f. */
static bool
share_segment(void *arg, const char *name)
{
	const struct repair_source *s = arg;

	if (segment_file_is_named(name))
		repair_source_share(s, name, s->scratch);
	return true;
}

/* A verify_fault_f.  One fault is enough, and this is a child. */
static void
exit_on_fault(void *arg, const char *sentence)
{
	(void)arg, (void)sentence;
	_exit(ERR_CORRUPT);
}

static enum err
verify_scratch(const struct opener *o)
{
	const struct env_options options = scratch_options(o);
	struct verify v = {.on_fault = exit_on_fault};
	struct repair_source *s = o->source;
	struct bucket_access access;
	enum err e;

	files_each(s->dir, share_segment, s);
	copy_file(s->dir, DATA_FLUSHED, s->scratch);
	bucket_access_start(&access, o->repair, s->scratch);
	e = verify_closed(&options, &v);
	bucket_access_stop(&access);
	return e;
}

static bool
seems_sound(const struct opener *o)
{
	const struct repair_source *s = o->source;
	enum table t;

	for (t = 0; t < TABLES; t++)
		if (!s->is_recovered[t] || has_damaged_page(s->dir, t) ||
		    !files_have(s->dir, tables_kind(t)->file))
			return false;
	return true;
}

enum err
repair_source_open_own(
    struct repair_source *s, struct repair *r, bool *is_sound)
{
	struct opener o = {.repair = r, .source = s};
	enum err e;

	*s = (struct repair_source){.name = r->conf->data,
	    .dir = xstrdup(r->conf->data),
	    .scratch =
		xasprintf("%s/" DATA_REPAIR_FOLDER "/old", r->conf->data),
	    .is_own = true};
	*is_sound = (e = recover_tables(&o)) == ERR_OK && seems_sound(&o) &&
		    run_in_child(verify_scratch, &o) == ERR_OK;
	return e != ERR_OK || *is_sound ? e : open_tables_of(&o);
}

/* A verify_fault_f.  The repair verifies what it takes. */
static void
ignore_fault(void *arg, const char *sentence)
{
	(void)arg, (void)sentence;
}

/* A restore_progress_f. */
static void
show_restored(void *arg, const struct restore *restore)
{
	const struct repair *r = arg;

	r->on_progress(
	    r->arg, "MiB restored", restore->bytes >> 20, restore->all >> 20);
}

/* Only a store has the backup's latest commits, and its erasures, in place. */
static enum err
restore_latest(struct repair_source *s, struct repair *r)
{
	struct repository repository = {
	    .bucket = {.url = s->name, .retries = RETRIES}};
	struct verify v = {.on_fault = ignore_fault};
	struct restore_plan plan = {
	    .accepts_less = true, .may_lose_segments = true};
	struct point_in_time p = {.repository = &repository,
	    .plan = &plan,
	    .conf = r->conf,
	    .restore = {.data = s->dir,
		.cache_bytes = (size_t)r->conf->cache_mb << 20,
		.on_progress = show_restored,
		.verify = &v,
		.arg = r}};
	enum table t;
	enum err e;

	if ((e = repository_open(&repository, r->key_file)) != ERR_OK ||
	    (e = restore_plan_make(&repository, &plan)) != ERR_OK ||
	    (e = point_in_time_restore(&p)) != ERR_OK)
		repair_fail(r, e, "%s", repository.bucket.why);
	else if (p.followed.is_cut_short)
		repair_report_add(r->report.notes,
		    "The backup in %s has later commits, but lacks some before "
		    "them. %s",
		    s->name, p.followed.damage);
	catalog_fini(&plan.catalog);
	repository_close(&repository);
	for (t = 0; t < TABLES; t++)
		s->is_recovered[t] = true;
	s->is_own = s->has_whole_log = true;
	return e;
}

/* The subfolder that has the files of a folder backup, or of rill(1). */
static char *
find_files(const char *folder, bool *is_backup)
{
	char why[MANIFEST_WHY_SIZE], *dir;
	struct manifest m;

	if ((*is_backup = manifest_read(&m, folder, why) == ERR_OK)) {
		dir = manifest_folder(&m, folder);
		manifest_fini(&m);
		return dir;
	}
	return files_have(folder, DATA_STORE_FOLDER)
		   ? xasprintf("%s/" DATA_STORE_FOLDER, folder)
		   : xstrdup(folder);
}

enum err
repair_source_open_backup(
    struct repair_source *s, struct repair *r, const char *name, size_t number)
{
	struct opener o = {.repair = r, .source = s};
	enum err e;

	*s = (struct repair_source){.name = name,
	    .scratch = xasprintf(
		"%s/" DATA_REPAIR_FOLDER "/backup-%zu", r->conf->data, number)};
	if (strstr(name, "://") != NULL ||
	    files_have(name, REPOSITORY_CATALOG)) {
		s->dir = xstrdup(s->scratch);
		e = restore_latest(s, r);
		return e == ERR_OK ? open_tables_of(&o) : e;
	}
	s->dir = find_files(name, &o.is_backup);
	if (!files_have_any(s->dir, data_files_is_stored))
		return repair_fail(r, ERR_NO_EVENT,
		    "%s has no backup, and no files of a store.", name);
	if (layout2_is_in(s->dir))
		return repair_fail(r, ERR_INVALID,
		    "%s has an older layout: restore it with `rillctl restore "
		    "--to FOLDER`, and name that folder.",
		    name);
	e = recover_tables(&o);
	return e == ERR_OK ? open_tables_of(&o) : e;
}

void
repair_source_close(struct repair_source *s)
{
	enum table t;

	for (t = 0; t < TABLES; t++)
		table_salvage_close(&s->tables[t]);
	buf_fini(&s->taken);
	free(s->dir);
	free(s->scratch);
	*s = (struct repair_source){0};
}

static enum err
find_row(struct salvage_cursor *c, struct slice key)
{
	const enum err e = salvage_cursor_seek(c, key);

	return e == ERR_OK && !slice_eq(c->key, key) ? ERR_NO_EVENT : e;
}

enum err
repair_source_stream(
    const struct repair_source *s, struct slice name, struct stream_record *r)
{
	struct salvage_cursor c = {.table = s->tables[tbl_streams_table(name)]};
	enum err e = find_row(&c, name);

	if (e == ERR_OK)
		e = tbl_streams_decode(r, c.key, c.value);
	salvage_cursor_fini(&c);
	return e == ERR_NO_EVENT || e == ERR_CORRUPT ? ERR_NO_STREAM : e;
}

bool
repair_source_has_row(
    const struct repair_source *s, enum table t, struct slice key)
{
	struct salvage_cursor c = {.table = s->tables[t]};
	const enum err e = find_row(&c, key);

	salvage_cursor_fini(&c);
	return e == ERR_OK;
}

/* ERR_NO_EVENT: no row has the event's number. */
static enum err
find_place(const struct repair_source *s, const struct block_record *r,
    struct positions_row *row)
{
	struct salvage_cursor c = {.table = s->tables[TABLE_POSITIONS]};
	unsigned char key[EVENT_KEY_MOST];
	const size_t n =
	    event_key_put(key, r->stream_id, r->number / POSITIONS_PER_ROW);
	enum err e = find_row(&c, slice(key, n));

	if (e == ERR_OK &&
	    (tbl_positions_decode(row, c.key, c.value) != ERR_OK ||
		(row->has_position & positions_bit(r->number)) == 0))
		e = ERR_NO_EVENT;
	salvage_cursor_fini(&c);
	return e;
}

static enum err
confirm_id(const struct repair_source *s, const struct positions_row *row,
    const struct event *ev)
{
	const unsigned int slot = positions_slot(ev->number);
	unsigned char key[EVENT_IDS_KEY_MOST];

	if (row->positions[slot] != ev->position)
		return ERR_INVALID;
	if ((row->has_id & positions_bit(ev->number)) != 0)
		return guid_cmp(&row->ids[slot], &ev->id) == 0 ? ERR_OK
							       : ERR_INVALID;
	if (repair_source_has_row(s, TABLE_EVENT_IDS,
		tbl_event_ids_key(key, row->stream_id, &ev->id)))
		return ERR_OK;
	return repair_source_trusts(s, TABLE_EVENT_IDS) &&
		       (row->index > 0 || row->are_ids_in_table)
		   ? ERR_INVALID
		   : ERR_NO_EVENT;
}

/* A purge frees the names of system streams, and a tombstone drops the ids. */
enum err
repair_source_confirm(const struct repair_source *s,
    const struct block_record *r, const struct event *ev)
{
	struct stream_record stream;
	struct positions_row row;
	enum err e;
	bool has_stream;

	if (ev->position >= s->counters.position || name_is_system(r->stream) ||
	    r->number == EVENT_NUMBER_TOMB)
		return ERR_NO_EVENT;
	e = repair_source_stream(s, r->stream, &stream);
	if (!(has_stream = e == ERR_OK) && e != ERR_NO_STREAM)
		return e;
	if (has_stream && stream.id != r->stream_id)
		return ERR_INVALID;
	if (has_stream && stream.is_deleted)
		return ERR_NO_EVENT;
	if ((e = find_place(s, r, &row)) != ERR_NO_EVENT)
		return e == ERR_OK ? confirm_id(s, &row, ev) : e;
	return repair_source_trusts(s, TABLE_POSITIONS) &&
		       repair_source_trusts(s, TABLE_STREAMS) &&
		       (!has_stream || r->number > stream.last)
		   ? ERR_INVALID
		   : ERR_NO_EVENT;
}
