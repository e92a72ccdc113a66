#include "config.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/net/node_socket.h"
#include "lib/thread.h"
#include "store/bdb/segments/segment_array.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/maintenance/continuous_backup/blob.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/maintenance/continuous_backup/stub_mend.h"

#define THREADS    12
#define RETRIES    3
#define REQUEST_MS 100 /* for a reader to send it */

#define SHARE           4 /* a quarter of the limit is the cache's */
#define MAX_CACHE_BYTES ((uint64_t)8 << 30)
#define MIN_CHUNKS      12
#define PARTS_SHARE     4 /* a quarter of that is for parts */
#define MIN_PARTS_BYTES ((uint64_t)8 << 20)
#define MAX_PARTS_BYTES ((uint64_t)256 << 20) /* each takes memory too */
#define FILE_BYTES      4096 /* that a file takes besides its contents */

/* After so many parts of a chunk, the whole is cheaper than further ones. */
#define PARTS_PER_CHUNK 32
#define TALLIES         1024

/* A mend that fails is not repeated for so many times as long as it took. */
#define MEND_PAUSE_RATIO 10
#define FAILED_MENDS     32

struct cache_file {
	STAILQ_ENTRY(cache_file) by_age;
	char *path;
	uint64_t bytes;
};

STAILQ_HEAD(cache_files, cache_file);

struct cache_share {
	struct cache_files files;
	uint64_t bytes, max_bytes;
};

struct part_tally {
	struct chunk_part chunk;
	unsigned int parts;
};

struct failed_mend {
	char blob[BLOB_ID_SIZE], why[BUCKET_WHY_SIZE];
	int64_t until_ms;
};

struct fetch_thread {
	struct fetcher *fetcher;
	pthread_t thread;
	struct repository repository;
	struct buf bytes;

	/* The fetcher's mutex guards these against other threads. */
	struct chunk_request request;
	bool is_busy, is_whole, is_cancelled;
};

struct fetcher {
	const char *dir;
	struct stub_backup backup; /* if the stubs have named it */
	int requests;
	atomic_bool is_stopping;
	struct fetch_thread threads[THREADS];
	size_t nthreads;

	struct mutex mutex; /* guards these, and the names of the files */
	struct cache_share chunks, parts;
	struct part_tally tallies[TALLIES];

	struct mutex mending; /* guards the rest */
	struct env *env;      /* NULL: it is not attached */
	struct keeper *keeper;
	struct failed_mend failed_mends[FAILED_MENDS];
	size_t nfailed_mends; /* ever */
};

static struct log_burst failures = {.mutex = PTHREAD_MUTEX_INITIALIZER,
    .topic = "backup",
    .what = "failures to fetch offloaded events",
    .period_ms = 60000,
    .most = 3};

uint64_t
fetcher_share(unsigned int limit_mb)
{
	return MIN(((uint64_t)limit_mb << 20) / SHARE, MAX_CACHE_BYTES);
}

static void
shrink_share(struct cache_share *share, uint64_t bytes)
{
	struct cache_file *oldest;

	while (share->bytes > bytes) {
		oldest = STAILQ_FIRST(&share->files);
		STAILQ_REMOVE_HEAD(&share->files, by_age);
		share->bytes -= oldest->bytes;
		lease_check();
		unlink(oldest->path);
		free(oldest->path);
		free(oldest);
	}
}

static struct chunk_part
chunk_of(struct chunk_part part)
{
	part.offset = part.bytes = 0;
	return part;
}

/* Count a part.  True: it is time to fetch its whole chunk. */
static bool
tally_part(struct fetcher *f, const struct chunk_part *chunk)
{
	struct part_tally *t =
	    &f->tallies[slice_hash(slice((const char *)chunk, sizeof(*chunk))) %
			TALLIES];

	assert(mutex_is_held(&f->mutex));
	if (memcmp(&t->chunk, chunk, sizeof(*chunk)) != 0)
		*t = (struct part_tally){*chunk, 0};
	return ++t->parts % PARTS_PER_CHUNK == 0;
}

static bool
is_on_its_way(const struct fetcher *f, const struct chunk_part *part)
{
	const struct chunk_part *other;
	const struct fetch_thread *t;

	assert(mutex_is_held(&f->mutex));
	for (t = f->threads; t < f->threads + THREADS; t++) {
		other = &t->request.part;
		if (t->is_busy && other->index == part->index &&
		    strcmp(other->blob, part->blob) == 0 &&
		    (t->is_whole || memcmp(other, part, sizeof(*part)) == 0))
			return true;
	}
	return false;
}

/* False: the request has its answer, or another thread is getting that. */
static bool
claim_request(struct fetch_thread *t, const struct chunk_request *r)
{
	const struct chunk_part chunk = chunk_of(r->part);
	struct fetcher *f = t->fetcher;
	bool is_new;

	mutex_lock(&f->mutex);
	is_new = !is_on_its_way(f, &r->part) &&
		 !chunk_cache_has(f->dir, &r->part) &&
		 !chunk_cache_has_file(f->dir, &r->part, CHUNK_CACHE_FAILED) &&
		 !chunk_cache_has_file(f->dir, &r->part, CHUNK_CACHE_MOVED);
	if (is_new) {
		t->request = *r;
		t->is_busy = true;
		t->is_cancelled = false;
		t->is_whole = r->range_bytes == 0 || tally_part(f, &chunk);
	}
	mutex_unlock(&f->mutex);
	return is_new;
}

/* Put a file into the cache, all or nothing, unless that has been cleared. */
static enum err
add_file(struct fetch_thread *t, const struct chunk_part *name,
    const char *suffix, struct slice contents)
{
	struct fetcher *f = t->fetcher;
	struct cache_share *share = name->bytes == 0 ? &f->chunks : &f->parts;
	struct cache_file *file = xmalloc(sizeof(*file));
	struct files_draft draft;
	char *path;
	int error;

	*file =
	    (struct cache_file){.path = chunk_cache_path(f->dir, name, suffix),
		.bytes = contents.n + FILE_BYTES};
	path = xasprintf("%s.draft%td", file->path, t - f->threads);
	draft = (struct files_draft){.path = path};
	if ((error = files_begin(&draft)) == 0) {
		error = files_add(&draft, contents.p, contents.n);
		files_end(&draft, false);
	}
	mutex_lock(&f->mutex);
	if (error == 0 && !t->is_cancelled) {
		shrink_share(share, share->max_bytes - file->bytes);
		error = rename(path, file->path) == 0 ? 0 : errno;
	}
	if (error == 0 && !t->is_cancelled) {
		STAILQ_INSERT_TAIL(&share->files, file, by_age);
		share->bytes += file->bytes;
	} else {
		unlink(path);
		free(file->path);
		free(file);
	}
	mutex_unlock(&f->mutex);
	free(path);
	return repository_blame_file(&t->repository, f->dir, error);
}

/* ERR_CORRUPT: it is not what the stub says, for whatever reason. */
static enum err
fetch_range(struct fetch_thread *t, const char *key)
{
	const struct chunk_request *r = &t->request;
	struct repository *from = &t->repository;
	enum err e = bucket_get_range(&from->bucket, key,
	    ENVELOPE_HEADER_SIZE + r->range_offset, r->range_bytes, &t->bytes);

	if (e != ERR_OK)
		return e;
	if ((e = envelope_decrypt_range(
		 &t->bytes, &from->key, &r->salt, r->range_offset)) != ERR_OK)
		return repository_blame_store(from, e);
	if (!segment_stub_proves(r, buf_slice(&t->bytes)))
		return ERR_CORRUPT;
	return add_file(t, &r->part, "",
	    slice(
		t->bytes.p + r->part.offset - r->range_offset, r->part.bytes));
}

/* The part gets a file too, which other chunks do not push out. */
static enum err
fetch_whole(struct fetch_thread *t, const char *key)
{
	const struct chunk_part *part = &t->request.part;
	const struct chunk_part chunk = chunk_of(*part);
	enum err e = repository_get(&t->repository, key, &t->bytes, NULL);

	if (e == ERR_OK && t->bytes.n < (size_t)part->offset + part->bytes)
		e = bucket_fail(&t->repository.bucket, ERR_CORRUPT,
		    "The object %s is shorter than its stub says.", key);
	if (e == ERR_OK)
		e = add_file(t, &chunk, "", buf_slice(&t->bytes));
	if (e == ERR_OK && part->bytes > 0 && part->bytes < t->bytes.n)
		e = add_file(
		    t, part, "", slice(t->bytes.p + part->offset, part->bytes));
	return e;
}

static struct failed_mend *
find_failed_mend(struct fetcher *f, const char *blob)
{
	struct failed_mend *m;

	assert(mutex_is_held(&f->mending));
	for (m = f->failed_mends; m < f->failed_mends + FAILED_MENDS; m++)
		if (strcmp(m->blob, blob) == 0 && clock_mono_ms() < m->until_ms)
			return m;
	return NULL;
}

static enum err
run_mend(struct fetcher *f, const struct stub_mend *mend)
{
	const int64_t began_ms = clock_mono_ms();
	const enum err e = stub_mend_run(mend);
	struct failed_mend *m;

	assert(mutex_is_held(&f->mending));
	if (e != ERR_CORRUPT)
		return e;
	m = &f->failed_mends[f->nfailed_mends++ % FAILED_MENDS];
	snprintf(m->blob, sizeof(m->blob), "%.24s", mend->blob);
	memcpy(m->why, mend->repository->bucket.why, sizeof(m->why));
	m->until_ms = clock_mono_ms();
	m->until_ms += (m->until_ms - began_ms) * MEND_PAUSE_RATIO;
	return e;
}

enum err
fetcher_mend(struct fetcher *f, struct repository *r, uint64_t position,
    const char *blob)
{
	const struct failed_mend *failed;
	enum err e = ERR_NO_EVENT;

	mutex_lock(&f->mending);
	if ((failed = find_failed_mend(f, blob)) != NULL)
		e = bucket_fail(&r->bucket, ERR_CORRUPT, "%s", failed->why);
	else if (f->env != NULL)
		e = run_mend(f,
		    &(struct stub_mend){r, f->env, f->keeper, position, blob});
	mutex_unlock(&f->mending);
	return e;
}

/* A range that fails its proof may be of an object that was uploaded anew, and
 * some servers get ranges wrong. */
static void
answer_request(struct fetch_thread *t)
{
	const struct chunk_request *r = &t->request;
	const char *answer = CHUNK_CACHE_FAILED;
	char key[REPOSITORY_KEY_SIZE];
	enum err e = ERR_CORRUPT;

	blob_key(key, r->part.blob, r->part.index);
	if (!t->is_whole)
		e = fetch_range(t, key);
	if (e == ERR_CORRUPT || e == ERR_IO)
		e = fetch_whole(t, key);
	if (e == ERR_OK)
		return;
	if (e == ERR_NO_EVENT && (e = fetcher_mend(t->fetcher, &t->repository,
				      r->position, r->part.blob)) == ERR_OK)
		answer = CHUNK_CACHE_MOVED;
	else if (e != ERR_UNAVAILABLE &&
		 log_burst_admit(&failures, clock_mono_ms()))
		log_error("backup", "cannot fetch offloaded events: %s",
		    t->repository.bucket.why);
	add_file(t, &r->part, answer, slice("", 0));
}

static bool
is_running(void *fetcher)
{
	return !atomic_load(&((struct fetcher *)fetcher)->is_stopping);
}

static bool
receive_request(struct fetcher *f, struct chunk_request *r)
{
	struct pollfd p = {.fd = accept4(f->requests, NULL, NULL, SOCK_CLOEXEC),
	    .events = POLLIN};
	bool is_whole;

	if (p.fd < 0) {
		if (is_running(f)) /* descriptors have run out */
			clock_sleep_ms(REQUEST_MS);
		return false;
	}
	is_whole = poll(&p, 1, REQUEST_MS) == 1 &&
		   read(p.fd, r, sizeof(*r)) == sizeof(*r);
	close(p.fd);
	return is_whole;
}

static bool
is_valid(const struct chunk_request *r)
{
	const uint64_t end = (uint64_t)r->part.offset + r->part.bytes;
	const uint64_t range_end = (uint64_t)r->range_offset + r->range_bytes;

	if (r->part.blob[BLOB_ID_SIZE - 1] != '\0' ||
	    strspn(r->part.blob, "0123456789abcdef") != BLOB_ID_SIZE - 1 ||
	    end > CHUNK_BYTES)
		return false;
	return r->range_bytes == 0 ||
	       (r->part.bytes > 0 && r->range_offset <= r->part.offset &&
		   r->range_offset % ENVELOPE_CIPHER_STEP == 0 &&
		   range_end >= end && range_end <= CHUNK_BYTES);
}

static void *
serve_requests(void *arg)
{
	struct fetch_thread *t = arg;
	struct fetcher *f = t->fetcher;
	struct chunk_request request;

	while (is_running(f)) {
		if (!receive_request(f, &request) || !is_valid(&request) ||
		    !claim_request(t, &request))
			continue;
		answer_request(t);
		mutex_lock(&f->mutex);
		t->is_busy = false;
		mutex_unlock(&f->mutex);
	}
	return NULL;
}

/* A files_filter_f. */
static bool
is_cache_file(const char *name)
{
	return strspn(name, "0123456789abcdef") == BLOB_ID_SIZE - 1;
}

int
fetcher_remove_cache(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_CACHE_FOLDER, dir);
	int error;

	node_socket_remove(dir, DATA_FETCHER_SOCKET);
	if ((error = segment_transfer_clear(folder)) == 0) /* of a mend */
		error = disposal_remove_dir(folder, is_cache_file, PERMIT_NONE);
	free(folder);
	return error == ENOTEMPTY ? 0 : error;
}

static int
open_socket(struct fetcher *f)
{
	char *folder = xasprintf("%s/" DATA_CACHE_FOLDER, f->dir);
	int error;

	if ((error = fetcher_remove_cache(f->dir)) == 0 &&
	    (error = files_make_dir(folder)) == 0 &&
	    (f->requests = node_socket_listen(f->dir, DATA_FETCHER_SOCKET, 0)) <
		0)
		error = -f->requests;
	free(folder);
	return error;
}

static int
start_thread(struct fetcher *f, const struct repository *r)
{
	struct fetch_thread *t = &f->threads[f->nthreads];
	int error = repository_clone(&t->repository, r) == ERR_OK ? 0 : ENOMEM;

	t->fetcher = f;
	t->bytes.limit = BLOB_MAX_CHUNK_BYTES;
	t->repository.bucket.retries = RETRIES;
	t->repository.bucket.proceed = is_running;
	t->repository.bucket.arg = f;
	if (error == 0 && (error = thread_create(&t->thread, "bucket-fetch",
			       serve_requests, t)) == 0)
		f->nthreads++;
	else
		repository_close(&t->repository);
	return error;
}

static struct fetcher *
new_fetcher(const char *dir, const struct conf *conf)
{
	const uint64_t bytes = fetcher_share(conf->local_segments_mb);
	const uint64_t for_parts = MIN(bytes / PARTS_SHARE, MAX_PARTS_BYTES);
	struct fetcher *f = xcalloc(1, sizeof(*f));

	f->dir = dir;
	f->requests = -1;
	f->chunks.max_bytes =
	    MAX(bytes - for_parts, MIN_CHUNKS * (CHUNK_BYTES + FILE_BYTES));
	/* A write holds nothing, so all parts of its block must be here at
	 * once. */
	f->parts.max_bytes =
	    MAX(MAX(for_parts, MIN_PARTS_BYTES), 2 * conf->max_event_bytes);
	STAILQ_INIT(&f->chunks.files);
	STAILQ_INIT(&f->parts.files);
	mutex_init(&f->mutex);
	mutex_init(&f->mending);
	return f;
}

static enum err
start_fetching(struct fetcher *f, struct repository *r)
{
	int error = open_socket(f);

	while (error == 0 && f->nthreads < THREADS)
		error = start_thread(f, r);
	return repository_blame_file(r, f->dir, error);
}

enum err
fetcher_start(struct fetcher **out, struct repository *r, const char *dir,
    const struct conf *conf)
{
	const enum err e = start_fetching(*out = new_fetcher(dir, conf), r);

	if (e != ERR_OK)
		fetcher_stop(out);
	return e;
}

/* False: the folder has no stubs.  The newest that names a backup counts. */
static bool
find_stubs(const char *dir, struct stub_backup *backup)
{
	struct segment_array all = {0};
	struct segment_stub stub;
	bool has = false;
	size_t i;

	segment_array_scan(&all, dir);
	for (i = all.n; i-- > 0 && backup->url[0] == '\0';)
		if (segment_stub_find(dir, &all.items[i], &stub)) {
			has = true;
			segment_stub_find_backup(dir, &all.items[i], backup);
		}
	segment_array_fini(&all);
	return has;
}

enum err
fetcher_open(struct fetcher **out, const char *dir, const struct conf *conf,
    char why[BUCKET_WHY_SIZE])
{
	struct repository r = {.bucket.url = conf->backup_url};
	const char *key_file = conf->backup_key_file;
	struct stub_backup named = {"", ""};
	struct fetcher *f;
	enum err e;

	*out = NULL;
	if (!find_stubs(dir, &named))
		return ERR_OK;
	*out = f = new_fetcher(dir, conf);
	f->backup = named;
	if (r.bucket.url == NULL) {
		r.bucket.url = f->backup.url;
		if (key_file == NULL && named.key_file[0] != '\0')
			key_file = named.key_file;
	}
	if (r.bucket.url[0] == '\0')
		e = bucket_fail(&r.bucket, ERR_INVALID,
		    "%s has offloaded events, but \"backup_url\" is not set.",
		    dir);
	else if ((e = repository_open(&r, key_file)) == ERR_OK)
		e = start_fetching(f, &r);
	memcpy(why, r.bucket.why, BUCKET_WHY_SIZE);
	repository_close(&r);
	if (e != ERR_OK)
		fetcher_stop(out);
	return e;
}

void
fetcher_attach(struct fetcher *f, struct env *env, struct keeper *keeper)
{
	mutex_lock(&f->mending);
	f->env = env;
	f->keeper = keeper;
	mutex_unlock(&f->mending);
}

void
fetcher_clear(struct fetcher *f)
{
	size_t i;

	mutex_lock(&f->mutex);
	for (i = 0; i < THREADS; i++)
		f->threads[i].is_cancelled = true;
	shrink_share(&f->chunks, 0);
	shrink_share(&f->parts, 0);
	mutex_unlock(&f->mutex);
}

void
fetcher_stop(struct fetcher **fp)
{
	struct fetcher *f = *fp;
	size_t i;

	if (f == NULL)
		return;
	atomic_store(&f->is_stopping, true);
	if (f->requests >= 0)
		shutdown(f->requests, SHUT_RDWR); /* it ends accept() */
	for (i = 0; i < f->nthreads; i++) {
		pthread_join(f->threads[i].thread, NULL);
		repository_close(&f->threads[i].repository);
		buf_fini(&f->threads[i].bytes);
	}
	if (f->requests >= 0)
		close(f->requests);
	fetcher_clear(f);
	fetcher_remove_cache(f->dir);
	mutex_fini(&f->mutex);
	mutex_fini(&f->mending);
	free(f);
	*fp = NULL;
}
