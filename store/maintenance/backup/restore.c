#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "lib/alloc.h"
#include "lib/files/copy_mark.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/slice.h"
#include "protocol/cluster.pb-c.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/env.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/recovery/log_check.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/provenance.h"
#include "store/connectors/connector.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/convert/convert.h"
#include "store/maintenance/rewind/jump.h"
#include "store/maintenance/verify.h"
#include "store/process/custody.h"
#include "store/process/move_state.h"

#define GRACE_MS 1000

/* Say in a sentence why it fails; e is the result. */
#define FAIL(r, e, ...) (snprintf((r)->why, sizeof((r)->why), __VA_ARGS__), (e))

/*
 * Offsets in a page's head: the file and the offset of the log record that
 * changed it last, and the page's own number.
 */
#define PAGE_LOG_FILE   0
#define PAGE_LOG_OFFSET 4
#define PAGE_NUMBER     8

/*
 * A page of a table has its own number, and names the record of the log that
 * changed it last.  So a page in a wrong place is found, and a log that ends
 * too early, also in layout 2, whose pages have no checksums.
 */
struct table_check {
	uint32_t last_log; /* where the log ends: file and byte */
	uint64_t last_bytes;
	uint64_t pages; /* pages that were right so far */
};

static uint32_t
number_at(const unsigned char *p)
{
	uint32_t n;

	memcpy(&n, p, sizeof(n)); /* in the machine's byte order */
	return n;
}

/* Whether it was never written, though a page behind it was: it is all zero. */
static bool
is_empty(const unsigned char *page)
{
	return page[0] == 0 && memcmp(page, page + 1, ENV_PAGE_BYTES - 1) == 0;
}

static bool
is_right(const struct table_check *t, const unsigned char *page)
{
	uint32_t file = number_at(page + PAGE_LOG_FILE);
	uint32_t offset = number_at(page + PAGE_LOG_OFFSET);

	if (file > t->last_log ||
	    (file == t->last_log && offset >= t->last_bytes))
		return false;
	return number_at(page + PAGE_NUMBER) == t->pages || is_empty(page);
}

/* Check the next pages, all of them whole.  False: one is damaged. */
static bool
check_pages(struct table_check *t, const void *bytes, size_t n)
{
	const unsigned char *page = bytes, *end = page + n;

	for (; page < end; page += ENV_PAGE_BYTES, t->pages++)
		if ((size_t)(end - page) < ENV_PAGE_BYTES || !is_right(t, page))
			return false;
	return true;
}

struct reading {
	struct restore_reading *b;
	char *folder;
	struct table_check table;
	struct log_check log;
	enum { READING_TABLE, READING_SEGMENT, READING_LOG } kind;
	bool is_damaged; /* the file that is being read */
	struct sha256_ctx sum;
	const json_t *known_crc; /* NULL: the sum is compared */
	uLong crc;
};

/* A files_step_f. */
static bool
check_bytes(void *arg, const void *bytes, size_t n)
{
	struct reading *r = arg;

	if (r->kind == READING_LOG)
		r->is_damaged = !log_check_records(&r->log, bytes, n);
	else if (r->kind == READING_TABLE)
		r->is_damaged = !check_pages(&r->table, bytes, n);
	if (r->known_crc != NULL)
		r->crc = crc32_z(r->crc, bytes, n);
	else
		sha256_update(&r->sum, n, bytes);
	return !r->is_damaged &&
	       (r->b->step == NULL || r->b->step(r->b->arg, bytes, n));
}

static enum err
fail_damaged(struct reading *r, const char *path)
{
	if (r->kind == READING_TABLE)
		return FAIL(r->b, ERR_CORRUPT,
		    "%s is damaged: page %" PRIu64 " has unexpected contents.",
		    path, r->table.pages);
	if (r->log.end == 0)
		return FAIL(r->b, ERR_CORRUPT,
		    "%s does not continue where the previous log file ends.",
		    path);
	return FAIL(r->b, ERR_CORRUPT,
	    "%s: the data after byte %" PRIu64 " is incomplete or damaged.",
	    path, r->log.end);
}

static enum err
fail_part(struct reading *r, const struct files_part *part, int error)
{
	if (error == ECANCELED && r->is_damaged)
		return fail_damaged(r, part->from);
	if (error == ECANCELED)
		return FAIL(
		    r->b, ERR_UNAVAILABLE, "The operation was interrupted.");
	if (part->fault == part->from && error == ENOENT)
		return FAIL(r->b, ERR_CORRUPT, "%s is missing.", part->from);
	if (part->fault == part->from && error == ENODATA)
		return FAIL(r->b, ERR_CORRUPT, "%s is too short.", part->from);
	return files_explain(r->b->why, sizeof(r->b->why), part->fault, error);
}

/* Read a file, and copy it if that is wanted: n bytes, or all if n is 0. */
static enum err
read_file(struct reading *r, const char *name, uint64_t n)
{
	char *from = xasprintf("%s/%s", r->folder, name);
	char *to = r->b->to == NULL ? NULL : xasprintf("%s/%s", r->b->to, name);
	struct files_part part = {.from = from,
	    .to = to,
	    .end = n,
	    .step = check_bytes,
	    .arg = r,
	    .fault = from};
	int error = n == 0 ? files_size(from, &part.end) : 0;
	enum err e = ERR_OK;

	r->is_damaged = false;
	r->known_crc = json_object_get(r->b->crcs, name);
	r->crc = 0;
	sha256_init(&r->sum);
	if (error == 0)
		error = to == NULL ? files_read(&part) : files_copy(&part);
	if (error != 0)
		e = fail_part(r, &part, error);
	else if (r->crc != (uLong)json_integer_value(r->known_crc))
		e = FAIL(r->b, ERR_CORRUPT, "%s differs from what was written.",
		    from);
	else if (r->known_crc == NULL &&
		 !manifest_has_sum(r->b->manifest, name, &r->sum))
		e = FAIL(r->b, ERR_CORRUPT,
		    "%s has changed: its SHA-256 does not match.", from);
	free(from);
	free(to);
	return e;
}

/* Read the manifest's tables, or its segments. */
static enum err
read_listed(struct reading *r, json_t *files)
{
	const struct manifest *m = r->b->manifest;
	const char *name;
	json_t *n;
	enum err e;

	r->kind = files == m->tables ? READING_TABLE : READING_SEGMENT;
	json_object_foreach(files, name, n) {
		r->table = (struct table_check){
		    .last_log = m->last_log, .last_bytes = m->last_bytes};
		e = read_file(r, name, (uint64_t)json_integer_value(n));
		if (e != ERR_OK)
			return e;
	}
	return ERR_OK;
}

static enum err
read_log(struct reading *r, uint32_t file)
{
	const struct manifest *m = r->b->manifest;
	uint64_t n = file == m->last_log ? m->last_bytes : 0;
	char name[ENV_LOG_NAME_SIZE];
	enum err e;

	env_copy_log_name(name, file);
	r->log = (struct log_check){
	    .has_last = r->log.has_last, .last = r->log.last};
	if ((e = read_file(r, name, n)) != ERR_OK)
		return e;
	if (r->log.end == 0 || (n > 0 && r->log.end != n))
		return FAIL(r->b, ERR_CORRUPT,
		    "%s/%s ends too early, after %" PRIu64 " bytes.", r->folder,
		    name, r->log.end);
	return ERR_OK;
}

static enum err
read_logs(struct reading *r)
{
	const struct manifest *m = r->b->manifest;
	uint32_t file = r->b->from_log > 0 ? r->b->from_log : m->first_log;
	enum err e = ERR_OK;

	r->kind = READING_LOG;
	for (; file <= m->last_log && e == ERR_OK; file++)
		e = read_log(r, file);
	return e;
}

enum err
restore_read(struct restore_reading *b)
{
	struct reading r = {
	    .b = b, .folder = manifest_folder(b->manifest, b->dir)};
	enum err e = ERR_OK;

	b->why[0] = '\0';
	if (b->from_log == 0)
		e = read_listed(&r, b->manifest->tables);
	if (e == ERR_OK && b->from_log == 0 && !b->skips_segments)
		e = read_listed(&r, b->manifest->segments);
	if (e == ERR_OK)
		e = read_logs(&r);
	free(r.folder);
	return e;
}

static enum err
fail_file(struct restore *r, const char *path, int error)
{
	return files_explain(r->why, sizeof(r->why), path, error);
}

/* A files_each_f: finds a file of a store, a cluster's member or a restore. */
static bool
look_for_store(void *arg, const char *name)
{
	const char *end = strrchr(name, '.');
	bool *found = arg;

	*found = (end != NULL && strcmp(end, DATA_TABLE_SUFFIX) == 0) ||
		 slice_starts(slice_str(name), DATA_LOG_PREFIX) ||
		 slice_starts(slice_str(name), DATA_REGION_PREFIX) ||
		 strcmp(name, DATA_REPMGR_GROUP) == 0 ||
		 strcmp(name, DATA_RESTORING) == 0;
	return !*found;
}

enum err
restore_begin(struct restore *r, struct custody **c, bool may_resume)
{
	const bool resumes = may_resume && restore_is_unfinished(r->data);
	bool found = false;
	int error;

	if ((error = files_make_dir(r->data)) == ENOENT)
		return FAIL(r, ERR_IO,
		    "%s cannot be made: the folder above it does not exist.",
		    r->data);
	if (error != 0 ||
	    (error = files_each(r->data, look_for_store, &found)) != 0)
		return fail_file(r, r->data, error);
	if (found && !resumes)
		return FAIL(r, ERR_TAKEN,
		    "%s already holds a store: restore into a new or empty "
		    "folder.",
		    r->data);
	if (custody_open(c, r->data) != ERR_OK)
		return fail_file(r, r->data, errno);
	if (custody_claim(*c) != ERR_OK)
		return FAIL(r, ERR_TAKEN,
		    "An agent is running on %s: stop it first.", r->data);
	if (custody_seize(*c, GRACE_MS) != ERR_OK)
		return fail_file(r, r->data, errno);
	if (!resumes && (error = files_write(r->data, DATA_RESTORING, "")) != 0)
		return fail_file(r, r->data, error);
	return ERR_OK;
}

/* A files_step_f. */
static bool
count_bytes(void *arg, const void *bytes, size_t n)
{
	struct restore *r = arg;

	(void)bytes;
	r->bytes += n;
	if (r->on_progress != NULL)
		r->on_progress(r->arg, r);
	return true;
}

static enum err
copy_all(struct restore *r, const struct manifest *m)
{
	struct restore_reading b = {.dir = r->dir,
	    .manifest = m,
	    .to = r->data,
	    .step = count_bytes,
	    .arg = r};
	enum err e;
	int error;

	r->all = manifest_total(m->tables) + manifest_total(m->segments);
	if ((e = restore_read(&b)) == ERR_CORRUPT)
		return FAIL(r, e, "The backup is damaged: %s", b.why);
	if (e != ERR_OK)
		return FAIL(r, e, "%s", b.why);
	if ((m->move != NULL &&
		(error = move_state_import(r->data, m->move)) != 0) ||
	    (error = files_flush_names(r->data)) != 0)
		return fail_file(r, r->data, error);
	return ERR_OK;
}

/* All of the log is applied: the tables' pages are of different moments. */
static enum err
recover_store(struct restore *r)
{
	struct env_options o = {.dir = r->data,
	    .cache_bytes = r->cache_bytes,
	    .recover = true,
	    .from_backup = true,
	    .sync = true};
	enum err e;

	if ((e = verify_closed(&o, r->verify)) == ERR_OK)
		return ERR_OK;
	return FAIL(r, e,
	    r->verify->is_recovered
		? "The restored store cannot be verified: %s."
		: "The backup cannot be recovered: %s.",
	    err_text(e));
}

/*
 * Compare the restored log with the backup's.  If recovery took an earlier
 * place for its end, it has written over the rest.
 */
static enum err
check_log(struct restore *r, const struct manifest *m)
{
	char name[ENV_LOG_NAME_SIZE];
	char *folder = manifest_folder(m, r->dir), *from, *to;
	struct files_part part = {.end = m->last_bytes};
	bool is_whole;

	env_copy_log_name(name, m->last_log);
	part.from = from = xasprintf("%s/%s", folder, name);
	part.to = to = xasprintf("%s/%s", r->data, name);
	is_whole = files_are_same(&part);
	free(folder);
	free(from);
	free(to);
	if (is_whole)
		return ERR_OK;
	return FAIL(r, ERR_CORRUPT,
	    "The backup cannot be recovered: its log was not read to the end.");
}

static enum err
make_store(struct restore *r, const struct manifest *m)
{
	struct convert c = {.dir = r->data,
	    .mode = CONVERT_DROP_OLD,
	    .from_backup = true,
	    .cache_bytes = r->cache_bytes,
	    .verify = r->verify};
	enum err e;

	if (!manifest_is_layout_2(m))
		return (e = recover_store(r)) == ERR_OK ? check_log(r, m) : e;
	if ((e = convert_recover(&c)) == ERR_OK &&
	    (e = check_log(r, m)) != ERR_OK)
		return e;
	if (e == ERR_OK)
		e = convert_run(&c);
	return e == ERR_OK ? e : FAIL(r, e, "%s", c.why);
}

static enum err
read_cluster_id(struct txn *tx, uint64_t *id)
{
	struct buf packed = {0};
	Pb__Cluster *c = NULL;
	enum err e = tbl_cluster_get(tx, &packed);

	if (e == ERR_OK && (e = buf_error(&packed)) == ERR_OK && packed.n > 0)
		c = pb__cluster__unpack(NULL, packed.n, (uint8_t *)packed.p);
	*id = c != NULL ? c->id : 0;
	pb__cluster__free_unpacked(c, NULL);
	buf_fini(&packed);
	return e;
}

/* An older version may have added events, and left the cluster's rows. */
static enum err
record_provenance(struct txn *tx)
{
	struct provenance p = {0};
	struct counters counters;
	uint64_t in_cluster;
	enum err e;

	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (e = tbl_cluster_get_applied(tx, &p.applied)) != ERR_OK ||
	    (e = tbl_cluster_get_position(tx, &in_cluster)) != ERR_OK ||
	    (in_cluster == counters.position &&
		(e = read_cluster_id(tx, &p.cluster)) != ERR_OK))
		return e;
	p.position = counters.position;
	return p.position == 0 ? ERR_OK : tbl_provenance_put(tx, &p);
}

/* A txn_body_f: all that sets a restored store apart from its original. */
static enum err
detach_store(struct txn *tx, void *restore)
{
	struct restore *r = restore;
	struct backup_state state;
	enum err e;

	if ((e = record_provenance(tx)) != ERR_OK ||
	    (e = jump_store(tx, NULL)) != ERR_OK ||
	    (e = connector_find_any(tx, &r->has_connectors)) != ERR_OK ||
	    (e = tbl_connector_hold_for_person(tx, NULL)) != ERR_OK ||
	    (e = tbl_cluster_delete(tx, NULL)) != ERR_OK ||
	    (e = tbl_backup_get(tx, &state)) != ERR_OK || state.store == 0)
		return e;
	backup_state_fork(&state, BACKUP_ORIGIN_RESTORED);
	return tbl_backup_put(tx, &state);
}

/* A store whose tables are too damaged for it is left to its repair. */
static enum err
detach_restored(struct restore *r)
{
	const struct env_options o = {.dir = r->data,
	    .cache_bytes = r->cache_bytes,
	    .recover = true,
	    .sync = true};
	struct env *env;
	enum err e;

	if (r->verify->faults > 0 && r->verify->events == 0)
		return ERR_OK;
	if ((e = env_open(&env, &o)) == ERR_OK) {
		if ((e = txn_run_once(env, TXN_WRITE_LOCAL, detach_store, r)) ==
		    ERR_OK)
			e = env_checkpoint(env, 0);
		if (env_panicked(env))
			env_abandon(&env);
		env_close(&env);
	}
	return e == ERR_OK || r->verify->faults > 0
		   ? ERR_OK
		   : FAIL(r, e, "The restored store cannot be written: %s.",
			 err_text(e));
}

/* A files_each_f.  Recovery may have made files of replication again. */
static bool
remove_group_file(void *arg, const char *name)
{
	const struct restore *r = arg;

	if (strncmp(name, "__db.rep", 8) == 0)
		files_remove(r->data, name);
	return true;
}

enum err
restore_finish(struct restore *r)
{
	int error = files_each(r->data, remove_group_file, r);

	/* A rewind has taken events back. */
	if (error == 0)
		error = files_remove(r->data, DATA_FLUSHED);
	if (error == 0 && r->as_copy)
		error = copy_mark_write(r->data);
	if (error == 0)
		error = files_give(r->data);
	if (error == 0)
		error = files_flush_names(r->data);
	if (error == 0)
		error = files_remove(r->data, DATA_RESTORING);
	if (error == 0)
		error = files_flush_names(r->data);
	return error == 0 ? ERR_OK : fail_file(r, r->data, error);
}

enum err
restore_run(struct restore *r)
{
	struct custody *c = NULL;
	char why[MANIFEST_WHY_SIZE];
	struct manifest m;
	enum err e;

	r->bytes = r->all = 0;
	if ((e = manifest_read(&m, r->dir, why)) == ERR_NO_EVENT)
		return FAIL(r, e,
		    "%s holds no backup, or only an unfinished one.", r->dir);
	if (e != ERR_OK)
		return FAIL(r, e, "%s: %s", r->dir, why);
	r->at = m.at;
	if ((e = restore_begin(r, &c, false)) == ERR_OK &&
	    (e = copy_all(r, &m)) == ERR_OK &&
	    (e = make_store(r, &m)) == ERR_OK &&
	    (e = detach_restored(r)) == ERR_OK)
		e = restore_finish(r);
	manifest_fini(&m);
	custody_close(&c);
	return e;
}

bool
restore_is_unfinished(const char *data)
{
	return files_have(data, DATA_RESTORING);
}
