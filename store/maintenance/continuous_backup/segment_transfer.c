#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"

/* The newest always stays: a node reads its last event before it serves. */
size_t
segment_transfer_count_excess(
    const struct segment_array *all, unsigned int limit_mb)
{
	const uint64_t room =
	    ((uint64_t)limit_mb << 20) - fetcher_share(limit_mb);
	size_t n = limit_mb == 0 ? 0 : all->n;
	uint64_t bytes = 0;

	while (n > 0 && (bytes == 0 || bytes + all->items[n - 1].bytes <= room))
		bytes += all->items[--n].bytes;
	return n;
}

static char *
path_in(const struct segment_transfer *t, const char *subfolder)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, t->segment);
	return xasprintf("%s/%s%s", t->dir, subfolder, name);
}

static void
on_damage(void *bucket, const struct segment_damage *damage)
{
	bucket_fail(bucket, ERR_CORRUPT, "%s", damage->sentence);
}

static enum err
check_file(const struct segment_transfer *t, const char *dir)
{
	const struct segment_check how = {.on_damage = on_damage,
	    .arg = &t->repository->bucket,
	    .skips_hash = true};
	const enum err e = segment_file_check(dir, t->segment, &how);

	return e == ERR_CORRUPT ? e : repository_blame_store(t->repository, e);
}

struct segment_upload {
	const struct blob *blob;
	const char *path;
	int fd;
};

static enum err
put_chunk(void *arg, struct repository *r, uint64_t index)
{
	const struct segment_upload *u = arg;
	const uint64_t offset = index * CHUNK_BYTES;
	const size_t n = (size_t)MIN(CHUNK_BYTES, u->blob->bytes - offset);
	char key[REPOSITORY_KEY_SIZE], *chunk = malloc(n);
	enum err e;

	blob_key(key, u->blob->id, index);
	if (chunk == NULL)
		e = repository_blame_store(r, ERR_NO_MEMORY);
	else if (pread(u->fd, chunk, n, (off_t)offset) != (ssize_t)n)
		e = bucket_fail(&r->bucket, ERR_CORRUPT,
		    "%s cannot be read to its end.", u->path);
	else
		e = repository_put(r, &(struct repository_object){.key = key,
					  .contents = slice(chunk, n)});
	free(chunk);
	return e;
}

/* A file that is deleted is cut short, so its size comes from its name. */
static enum err
upload_chunks(struct segment_transfer *t, const char *path)
{
	struct segment_upload u = {
	    &t->blob, path, open(path, O_RDONLY | O_CLOEXEC)};
	const int error = u.fd < 0 ? errno : files_size(path, &t->blob.bytes);
	enum err e = repository_blame_file(t->repository, path, error);

	t->blob.chunks = howmany(t->blob.bytes, CHUNK_BYTES);
	if (e == ERR_OK)
		e = repository_upload(
		    t->repository, &(struct upload){t->blob.chunks,
				       t->is_backlog, put_chunk, &u});
	if (u.fd >= 0)
		close(u.fd);
	return e;
}

enum err
segment_transfer_upload(struct segment_transfer *t)
{
	char *path = path_in(t, "");
	struct segment_stub stub;
	enum err e;

	if (segment_stub_find(t->dir, t->segment, &stub))
		e = bucket_fail(&t->repository->bucket, ERR_CORRUPT,
		    "%s was offloaded, but this backup does not have it. If "
		    "\"backup_url\" has changed, set it back.",
		    path);
	else if ((e = check_file(t, t->dir)) == ERR_OK)
		e = upload_chunks(t, path);
	free(path);
	return e;
}

struct segment_download {
	const struct segment_transfer *transfer;
	struct files_draft file;
	struct envelope_salt *salts; /* of the chunks */
};

static void
name_chunk(void *arg, uint64_t index, char key[REPOSITORY_KEY_SIZE])
{
	const struct segment_download *d = arg;

	blob_key(key, d->transfer->blob.id, index);
}

static enum err
write_chunk(void *arg, uint64_t index, struct slice chunk)
{
	struct segment_download *d = arg;

	d->salts[index] = d->transfer->repository->salt;
	return repository_blame_file(d->transfer->repository, d->file.path,
	    files_add(&d->file, chunk.p, chunk.n));
}

static enum err
make_stub(const struct segment_download *d, const char *folder)
{
	const struct segment_transfer *t = d->transfer;
	const struct repository *r = t->repository;
	struct stub_origin origin = {.blob = t->blob.id, .salts = d->salts};
	const char *url = r->bucket.url;
	char *resolved = url[0] == '/' ? NULL : realpath(url, NULL);

	snprintf(origin.backup.url, sizeof(origin.backup.url), "%s",
	    resolved != NULL ? resolved : url);
	snprintf(origin.backup.key_file, sizeof(origin.backup.key_file), "%s",
	    r->key_file);
	free(resolved);
	if (d->file.n > t->blob.chunks * CHUNK_BYTES)
		return repository_blame_store(t->repository, ERR_CORRUPT);
	return repository_blame_store(
	    t->repository, segment_stub_make(folder, t->segment, &origin));
}

static enum err
download_file(struct segment_download *d)
{
	const struct segment_transfer *t = d->transfer;
	int error = files_begin(&d->file);
	enum err e = ERR_OK;

	if (error == 0) {
		e = repository_download(t->repository,
		    &(struct download){0, t->blob.chunks, BLOB_MAX_CHUNK_BYTES,
			name_chunk, write_chunk, d});
		error = files_end(&d->file, e == ERR_OK && !t->as_stub);
	}
	return e == ERR_OK
		   ? repository_blame_file(t->repository, d->file.path, error)
		   : e;
}

enum err
segment_transfer_fetch(const struct segment_transfer *t)
{
	char *folder = xasprintf("%s/" DATA_DOWNLOAD_FOLDER, t->dir);
	char *path = path_in(t, DATA_DOWNLOAD_FOLDER "/");
	struct segment_download d = {
	    t, {.path = path}, calloc(t->blob.chunks + 1, sizeof(*d.salts))};
	enum err e = repository_blame_file(t->repository, folder,
	    d.salts == NULL ? ENOMEM : files_make_dir(folder));

	/* To make a stub, every block is read and unpacked. */
	if (e == ERR_OK && (e = download_file(&d)) == ERR_OK && t->as_stub)
		e = make_stub(&d, folder);
	if (e != ERR_OK)
		disposal_remove(path, PERMIT_STAGED);
	free(d.salts);
	free(path);
	free(folder);
	return e;
}

enum err
segment_transfer_download(const struct segment_transfer *t)
{
	char *folder = xasprintf("%s/" DATA_DOWNLOAD_FOLDER, t->dir);
	char *path = path_in(t, DATA_DOWNLOAD_FOLDER "/");
	enum err e = segment_transfer_fetch(t);

	if (e == ERR_OK && (e = check_file(t, folder)) != ERR_OK)
		disposal_remove(path, PERMIT_STAGED);
	free(path);
	free(folder);
	return e;
}

/* Workers may have the old file open for a long time, so it is emptied. */
enum err
segment_transfer_install(const struct segment_transfer *t, struct env *env)
{
	char *from = path_in(t, DATA_DOWNLOAD_FOLDER "/"), *to = path_in(t, "");
	const int old = open(to, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
	int error = disposal_replace(from, to, PERMIT_REWRITTEN);
	struct stat st;
	enum err e;

	if (error == 0)
		error = files_flush_names(t->dir);
	block_reader_invalidate(env);
	if (error == 0 && old >= 0 && fstat(old, &st) == 0 && st.st_nlink == 0)
		error = disposal_truncate(old, to, 0, PERMIT_REWRITTEN);
	if (old >= 0)
		close(old);
	e = repository_blame_file(t->repository, to, error);
	free(from);
	free(to);
	return e;
}

/* A files_filter_f. */
static bool
is_download(const char *name)
{
	return slice_starts(slice_str(name), "segment-");
}

int
segment_transfer_clear(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_DOWNLOAD_FOLDER, dir);
	const int error =
	    disposal_remove_dir(folder, is_download, PERMIT_STAGED);

	free(folder);
	return error;
}
