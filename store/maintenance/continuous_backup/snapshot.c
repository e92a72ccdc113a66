#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/bdb/data_files.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/maintenance/hot_copy.h"
#include "store/maintenance/continuous_backup/snapshot.h"

#define NAME_SIZE 32
#define HEAD_SIZE (NAME_SIZE + 8)

struct snapshot_writer {
	struct repository *repository;
	struct env *env;
	struct snapshot *snapshot;
	struct segment_array *segments;
	struct hot_copy copy;
	char *chunk; /* a head, and then the room of the copy */
};

/* The agent's own job keeps its environment open. */
static enum err
visit_store(struct hot_copy *c, hot_copy_step_f *step)
{
	struct snapshot_writer *w = c->arg;

	return repository_blame_store(w->repository, step(c, w->env));
}

static enum err
upload_piece(struct hot_copy *c, const struct hot_copy_piece *p)
{
	struct snapshot_writer *w = c->arg;

	memset(w->chunk, 0, NAME_SIZE);
	snprintf(w->chunk, NAME_SIZE, "%s", p->file);
	be_put64((unsigned char *)w->chunk + NAME_SIZE, p->at);
	return blob_add(w->repository, &w->snapshot->blob,
	    slice(w->chunk, HEAD_SIZE + p->bytes.n), true);
}

/* A txn_body_f.  The write lock makes the log end with exactly this commit. */
static enum err
mark_commit(struct txn *tx, void *arg)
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
	return hot_copy_mark_end(&w->copy, tx->env);
}

static enum err
find_end(struct hot_copy *c, struct env *env)
{
	const enum err e = env_flush(env);

	return e == ERR_OK
		   ? txn_run_once(env, TXN_WRITE_LOCAL, mark_commit, c->arg)
		   : e;
}

static enum err
upload_files(struct snapshot_writer *w)
{
	struct hot_copy *c = &w->copy;
	char *path;
	enum err e;

	*c = (struct hot_copy){.dir = env_dir(w->env),
	    .room = w->chunk + HEAD_SIZE,
	    .size = CHUNK_BYTES,
	    .visit = visit_store,
	    .find_end = find_end,
	    .put = upload_piece,
	    .arg = w};
	e = hot_copy_run(c);
	/* It tells rill(1) that the restored store requires sign-in. */
	if (e == ERR_OK && files_have(c->dir, DATA_MOVE_RECORD))
		e = hot_copy_file(c, DATA_MOVE_RECORD);
	if (c->error == 0)
		return e;
	path = xasprintf("%s/%s", c->dir, c->file);
	e = repository_blame_file(w->repository, path, c->error);
	free(path);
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
