#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/maintenance/continuous_backup/snapshot.h"

#define NAME_SIZE 32
#define HEAD_SIZE (NAME_SIZE + 8)

struct snapshot_writer {
	struct repository *repository;
	struct env *env;
	struct snapshot *snapshot;
	struct segment_array *segments;
	char *chunk;
	uint32_t last_log;
	uint64_t last_bytes;
};

static enum err
upload_piece(
    struct snapshot_writer *w, const char *name, uint64_t offset, size_t n)
{
	memset(w->chunk, 0, NAME_SIZE);
	snprintf(w->chunk, NAME_SIZE, "%s", name);
	be_put64((unsigned char *)w->chunk + NAME_SIZE, offset);
	return blob_add(w->repository, &w->snapshot->blob,
	    slice(w->chunk, HEAD_SIZE + n), true);
}

static enum err
upload_table(struct snapshot_writer *w, enum table t)
{
	struct env_pages p = {
	    .table = t, .bytes = w->chunk + HEAD_SIZE, .size = CHUNK_BYTES};
	enum err e;

	do {
		e = repository_blame_store(
		    w->repository, env_copy_pages(w->env, &p));
		if (e == ERR_OK)
			e = upload_piece(w, tables_kind(t)->file, p.at, p.n);
		p.at += p.n;
	} while (e == ERR_OK && p.at < p.end);
	return e;
}

/* Its first bytes, or with 0 all of it. */
static enum err
upload_file(struct snapshot_writer *w, const char *name, uint64_t bytes)
{
	char *path = xasprintf("%s/%s", env_dir(w->env), name);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	int error = fd < 0 ? errno : bytes == 0 ? files_size(path, &bytes) : 0;
	enum err e = ERR_OK;
	uint64_t at = 0;
	ssize_t n;

	for (; fd >= 0 && error == 0 && e == ERR_OK && at < bytes;
	     at += (uint64_t)n)
		if ((n = pread(fd, w->chunk + HEAD_SIZE,
			 MIN(bytes - at, CHUNK_BYTES), (off_t)at)) > 0)
			e = upload_piece(w, name, at, (size_t)n);
		else
			error = n < 0 ? errno : ENODATA;
	if (fd >= 0)
		close(fd);
	if (e == ERR_OK)
		e = repository_blame_file(w->repository, path, error);
	free(path);
	return e;
}

/* A txn_body_f.  The write lock makes the log end with exactly this commit. */
static enum err
find_end(struct txn *tx, void *arg)
{
	struct snapshot_writer *w = arg;
	struct commit_mark mark;
	enum err e;

	if ((e = commit_mark_get(tx, &mark)) != ERR_OK ||
	    (e = tbl_segments_list(tx, w->segments)) != ERR_OK)
		return e;
	w->snapshot->sequence = mark.sequence;
	w->snapshot->position = mark.position;
	w->snapshot->time = mark.time;
	return env_copy_log_end(tx->env, &w->last_log, &w->last_bytes);
}

static enum err
upload_files(struct snapshot_writer *w)
{
	char name[ENV_LOG_NAME_SIZE];
	uint32_t log;
	enum table t;
	enum err e = repository_blame_store(
	    w->repository, env_copy_first_log(w->env, &log));

	for (t = 0; e == ERR_OK && t < tables_count(); t++)
		e = upload_table(w, t);
	if (e == ERR_OK && (e = repository_blame_store(
				w->repository, env_flush(w->env))) == ERR_OK)
		e = repository_blame_store(w->repository,
		    txn_run_once(w->env, TXN_WRITE_LOCAL, find_end, w));
	for (; e == ERR_OK && log <= w->last_log; log++) {
		env_copy_log_name(name, log);
		e = upload_file(
		    w, name, log == w->last_log ? w->last_bytes : 0);
	}
	/* It tells rill(1) that the restored store requires sign-in. */
	if (e == ERR_OK && files_have(env_dir(w->env), DATA_MOVE_RECORD))
		e = upload_file(w, DATA_MOVE_RECORD, 0);
	return e;
}

enum err
snapshot_upload(struct repository *r, struct env *env, struct snapshot *s,
    struct segment_array *segments)
{
	struct snapshot_writer w = {.repository = r,
	    .env = env,
	    .snapshot = s,
	    .segments = segments,
	    .chunk = malloc(HEAD_SIZE + CHUNK_BYTES)};
	const enum err e = w.chunk != NULL
			       ? upload_files(&w)
			       : repository_blame_store(r, ERR_NO_MEMORY);
	size_t i;

	for (i = 0; i < segments->n; i++)
		s->segment_bytes += segments->items[i].bytes;
	free(w.chunk);
	return e;
}

enum err
snapshot_write_chunk(struct repository *r, const char *dir, struct slice chunk)
{
	const char *name = chunk.p;
	struct files_draft f = {0};
	int error, closed;

	if (chunk.n < HEAD_SIZE || name[NAME_SIZE - 1] != '\0' ||
	    !(data_files_is_table(name) || data_files_is_log(name) ||
		strcmp(name, DATA_MOVE_RECORD) == 0))
		return bucket_fail(&r->bucket, ERR_CORRUPT,
		    "The snapshot has a file that no store has.");
	if ((f.fd = files_open(dir, name)) < 0)
		return repository_blame_file(r, dir, errno);
	f.n = be_get64((const unsigned char *)chunk.p + NAME_SIZE);
	error = files_add(&f, chunk.p + HEAD_SIZE, chunk.n - HEAD_SIZE);
	closed = files_end(&f, error == 0);
	return repository_blame_file(r, dir, error != 0 ? error : closed);
}
