#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/data_files.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/env_io.h"
#include "store/bdb/env_log.h"
#include "store/bdb/handles.h"

/*
 * The next log file is made when so much of the present one is used, and only
 * if there is room for so many files.
 */
#define SPARE_FROM (ENV_LOG_FILE_BYTES / 4)
#define SPARE_ROOM 4

/*
 * Zeros spare each flush an update of the file's metadata, but they double what
 * is written.  That does not pay when a flush has so many bytes.
 */
#define BULK_FLUSH_BYTES ((uint64_t)64 << 10)

#define PIECE_BYTES ((size_t)256 << 10)

/*
 * The record of DB_ENV->log_printf(), which recovery skips: type, transaction
 * and previous LSN, then the length of the text; the rest may be zeros.  That
 * call takes only 2 KiB at a time.
 */
#define DEBUG_RECORD      47
#define DEBUG_AT_LENGTH   16
#define DEBUG_OTHER_BYTES 36

#define PADDING_BYTES    (UINT32_C(1) << 20)
#define PADDING_PAUSE_MS 1

#define RENEW_TRIES 10

/*
 * Each piece is flushed, so that others who flush files wait little.  Pages are
 * written singly: Linux caches a long write as one folio, and would go through
 * all of it for each commit that is written there later.
 */
static int
fill_with_zeros(struct files_draft *f, size_t bytes)
{
	static const char zeros[ENV_PAGE_BYTES];
	size_t left;
	int r = 0;

	while (r == 0 && (left = bytes - (size_t)f->n) > 0) {
		r = files_add(f, zeros, MIN(left, sizeof(zeros)));
		if (r == 0 && (size_t)f->n % PIECE_BYTES == 0 &&
		    files_are_flushed() && fdatasync(f->fd) != 0)
			r = errno;
	}
	return r;
}

/* Write the file under another name, and rename it when it is complete. */
int
env_make_spare_log(const char *dir, const char *name, size_t bytes)
{
	char *undone = xasprintf("%s/%s.part", dir, name);
	char *path = xasprintf("%s/%s", dir, name);
	struct files_draft f = {.path = undone};
	int r, end;

	if ((r = files_begin(&f)) == 0) {
		r = fill_with_zeros(&f, bytes);
		end = files_end(&f, r == 0);
		r = r == 0 ? end : r;
	}
	if (r == 0)
		r = disposal_replace(undone, path, PERMIT_NONE);
	if (r != 0)
		disposal_remove(undone, PERMIT_NONE);
	free(undone);
	free(path);
	return r;
}

bool
env_take_spare_log(const char *path)
{
	const char *end;
	char *spare;

	if (!env_io_is_log(path) || access(path, F_OK) == 0)
		return false;
	/* If there is no spare, the library makes the file itself. */
	end = strrchr(path, '/');
	spare = xasprintf("%.*s/" DATA_SPARE_LOG, (int)(end - path), path);
	disposal_replace(spare, path, PERMIT_NONE);
	free(spare);
	return true;
}

uint32_t
env_log_number(const char *path)
{
	const char *dot = strrchr(path, '.');

	return dot == NULL ? 0 : (uint32_t)strtoul(dot + 1, NULL, 10);
}

/*
 * Remove files from the oldest on, and stop at the first that must stay or
 * cannot be removed.  The library does not find files before a gap, so they
 * would stay for ever.  An idle worker still has the file open that it wrote to
 * last, and must not keep its blocks; but a backup may be reading one.
 */
static unsigned int
remove_unneeded(char **names, unsigned int n, const struct env_log_need *need)
{
	uint64_t bytes;
	unsigned int i;
	int r;

	for (i = 0; i < n; i++) {
		bytes = (uint64_t)(n - i) * ENV_LOG_FILE_BYTES;
		if (bytes <= need->backup_bytes)
			break;
		r = need->is_held ? disposal_remove_gradually(
					names[i], PERMIT_CHECKPOINTED)
				  : disposal_remove_while_open(
					names[i], PERMIT_CHECKPOINTED);
		if (r != 0) {
			log_warn(
			    "store", "removing %s: %s", names[i], strerror(r));
			break;
		}
	}
	return i;
}

enum err
env_remove_logs(
    struct env *env, const struct env_log_need *need, unsigned int *n)
{
	DB_ENV *h = env->handle;
	char **names = NULL;
	unsigned int all = 0;
	int r;

	*n = 0;
	if ((r = h->log_archive(h, &names, DB_ARCH_ABS)) != 0)
		return env_err(r);
	while (names != NULL && names[all] != NULL)
		all++;
	if (!need->is_held ||
	    !disk_space_has(env, (uint64_t)all * ENV_LOG_FILE_BYTES))
		*n = remove_unneeded(names, all, need);
	if (need->is_held && *n > 0)
		log_warn("store",
		    "removed %u log files that a backup needs, because disk "
		    "space is low",
		    *n);
	free(names);
	return ERR_OK;
}

/* Log and flush a record of so many bytes, which says nothing. */
static int
put_padding(DB_ENV *h, uint32_t bytes, DB_LSN *lsn)
{
	const uint32_t type = DEBUG_RECORD, length = bytes - DEBUG_OTHER_BYTES;
	DBT record = {.data = xcalloc(1, bytes), .size = bytes};
	int r;

	memcpy(record.data, &type, sizeof(type));
	memcpy((char *)record.data + DEBUG_AT_LENGTH, &length, sizeof(length));
	/* env_io.c takes a long run of zeros for the end of the log. */
	((char *)record.data)[DEBUG_AT_LENGTH + sizeof(length) + length - 1] =
	    '.';
	r = h->log_put(h, lsn, &record, DB_FLUSH);
	free(record.data);
	return r;
}

/*
 * The library has no call that ends a file.  The first record is as long as the
 * log's buffer, and so overwrites all of it.  The others are short and leave
 * gaps in time, since writers wait for each.  *file gets the new one's number.
 */
static int
pad_log(DB_ENV *h, uint32_t *file)
{
	DB_LSN first = {0}, lsn = {0};
	int r = put_padding(h, ENV_LOG_BUFFER_BYTES, &first);

	while (r == 0 && lsn.file <= first.file) {
		clock_sleep_ms(PADDING_PAUSE_MS);
		r = put_padding(h, PADDING_BYTES, &lsn);
	}
	*file = lsn.file;
	return r;
}

struct log_removal {
	const char *dir;
	uint32_t first; /* the oldest file that recovery may need */
	int error;
};

/* A files_each_f. */
static bool
remove_if_checkpointed(void *arg, const char *name)
{
	struct log_removal *r = arg;
	char *path;

	if (!data_files_is_log(name) || env_log_number(name) >= r->first)
		return true;
	path = xasprintf("%s/%s", r->dir, name);
	r->error = disposal_remove_gradually(path, PERMIT_CHECKPOINTED);
	free(path);
	return r->error == 0;
}

/* A folder that was copied twice has old files before a gap. */
static enum err
remove_logs_before(const char *dir, uint32_t first)
{
	struct log_removal r = {.dir = dir, .first = first};
	int error = files_each(dir, remove_if_checkpointed, &r);

	if (error == 0 && (error = r.error) == 0)
		error = files_flush_names(dir);
	return env_err(error);
}

/* A checkpoint reaches back to where the oldest open transaction began. */
enum err
env_renew_log(struct env *env)
{
	const struct env_log_need nothing = {0};
	char name[ENV_LOG_NAME_SIZE];
	unsigned int try, removed;
	const char *dir = env->dir;
	uint32_t file;
	enum err e;

	if ((e = env_err(pad_log(env->handle, &file))) != ERR_OK)
		return e;
	env_copy_log_name(name, file - 1);
	for (try = 0; try < RENEW_TRIES; try++) {
		if ((e = env_checkpoint(env, 0)) != ERR_OK ||
		    (e = env_remove_logs(env, &nothing, &removed)) != ERR_OK)
			return e;
		if (!files_have(dir, name))
			return remove_logs_before(dir, file);
		clock_sleep_ms(1 << try);
	}
	return ERR_BUSY;
}

static int
read_log_stat(struct env *env, DB_LOG_STAT **stat)
{
	int r;

	env_pin(env);
	r = env->handle->log_stat(env->handle, stat, 0);
	env_unpin(env);
	return r;
}

static bool
wants_spare(struct env *env)
{
	const struct env_log_totals before = env->log_totals;
	struct env_log_totals *now = &env->log_totals;
	DB_LOG_STAT *stat;
	bool is_time;

	if (read_log_stat(env, &stat) != 0)
		return false;
	is_time = stat->st_cur_offset >= SPARE_FROM;
	now->bytes = ((uint64_t)stat->st_w_mbytes << 20) + stat->st_w_bytes;
	now->flushes = stat->st_scount;
	free(stat);
	return is_time && (now->bytes - before.bytes) / BULK_FLUSH_BYTES <
			      MAX(now->flushes - before.flushes, 1);
}

enum err
env_prepare_log(struct env *env)
{
	const char *dir = env->dir;
	int r;

	if (!wants_spare(env) || files_have(dir, DATA_SPARE_LOG) ||
	    !disk_space_has(env, (uint64_t)SPARE_ROOM * ENV_LOG_FILE_BYTES))
		return ERR_OK;
	if ((r = env_make_spare_log(dir, DATA_SPARE_LOG, ENV_LOG_FILE_BYTES)) ==
	    0)
		return ERR_OK;
	log_warn("store", "creating the next log file: %s", strerror(r));
	return env_err(r);
}

enum err
env_log_since_checkpoint(struct env *env, uint64_t *bytes)
{
	DB_LOG_STAT *stat;
	int r = read_log_stat(env, &stat);

	if (r != 0)
		return env_err(r);
	*bytes = ((uint64_t)stat->st_wc_mbytes << 20) + stat->st_wc_bytes;
	free(stat);
	return ERR_OK;
}

enum err
env_clean_cache(struct env *env)
{
	int r;

	env_pin(env);
	r = env->handle->memp_trickle(env->handle, 50, NULL);
	env_unpin(env);
	return env_err(r);
}
