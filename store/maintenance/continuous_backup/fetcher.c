#include "config.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/net/unix_socket.h"
#include "lib/thread.h"
#include "store/maintenance/continuous_backup/blob.h"
#include "store/maintenance/continuous_backup/fetcher.h"

#define THREADS    6
#define RETRIES    3
#define SHARE      4 /* a quarter */
#define MIN_CHUNKS 16
#define MAX_CHUNKS 4096
#define REQUEST_MS 100 /* for a reader to send it */

struct cache_slot {
	struct chunk_name name; /* empty: it is free */
	enum {
		CHUNK_ABSENT,
		CHUNK_COMING,
		CHUNK_CANCELLED,
		CHUNK_PRESENT
	} state;
};

struct fetch_thread {
	struct fetcher *fetcher;
	pthread_t thread;
	struct repository repository;
	struct buf chunk;
};

struct fetcher {
	const char *dir;
	int requests;
	atomic_bool is_stopping;
	struct fetch_thread threads[THREADS];
	size_t nthreads;
	struct mutex mutex; /* guards the slots, and the names of their files */
	struct cache_slot slots[MAX_CHUNKS];
	size_t nslots, oldest;
};

static struct log_burst failures = {.mutex = PTHREAD_MUTEX_INITIALIZER,
    .topic = "backup",
    .what = "failures to fetch offloaded events",
    .period_ms = 60000,
    .most = 3};

uint64_t
fetcher_share(unsigned int limit_mb)
{
	return MIN(((uint64_t)limit_mb << 20) / SHARE,
	    (uint64_t)MAX_CHUNKS * CHUNK_BYTES);
}

static void
free_slot(struct fetcher *f, struct cache_slot *s)
{
	char *path = chunk_cache_path(f->dir, &s->name,
	    s->state == CHUNK_PRESENT ? "" : CHUNK_CACHE_FAILED);

	assert(mutex_is_held(&f->mutex));
	if (s->name.blob[0] != '\0')
		unlink(path);
	free(path);
	*s = (struct cache_slot){0};
}

static bool
is_in_flight(const struct cache_slot *s)
{
	return s->state == CHUNK_COMING || s->state == CHUNK_CANCELLED;
}

/* NULL: the chunk is there, or on its way. */
static struct cache_slot *
claim_slot(struct fetcher *f, const struct chunk_name *name)
{
	struct cache_slot *s = f->slots, *end = s + f->nslots;
	const int fd = chunk_cache_open(f->dir, name);

	if (fd >= 0)
		close(fd);
	while (s < end && (s->name.index != name->index ||
			      strcmp(s->name.blob, name->blob) != 0))
		s++;
	if (fd >= 0 || (s < end && is_in_flight(s)))
		return NULL;
	while (s == end || is_in_flight(s))
		s = &f->slots[f->oldest++ % f->nslots];
	free_slot(f, s);
	*s = (struct cache_slot){*name, CHUNK_COMING};
	return s;
}

/* After a failure the file is empty. */
static enum err
fetch_to_file(
    struct fetch_thread *t, const struct chunk_name *name, const char *path)
{
	struct files_draft file = {.path = path};
	char key[REPOSITORY_KEY_SIZE];
	enum err e;
	int error;

	blob_key(key, name->blob, name->index);
	e = repository_get(&t->repository, key, &t->chunk, NULL);
	if ((error = files_begin(&file)) == 0) {
		if (e == ERR_OK &&
		    (error = files_add(&file, t->chunk.p, t->chunk.n)) != 0 &&
		    ftruncate(file.fd, 0) != 0)
			error = errno;
		files_end(&file, false);
	}
	return e == ERR_OK ? repository_blame_file(&t->repository, path, error)
			   : e;
}

static void
fill_slot(struct fetch_thread *t, struct cache_slot *s)
{
	struct fetcher *f = t->fetcher;
	char *draft = chunk_cache_path(f->dir, &s->name, ".draft");
	const enum err e = fetch_to_file(t, &s->name, draft);
	char *path = chunk_cache_path(
	    f->dir, &s->name, e == ERR_OK ? "" : CHUNK_CACHE_FAILED);

	if (e != ERR_OK && e != ERR_UNAVAILABLE &&
	    log_burst_admit(&failures, clock_mono_ms()))
		log_error("backup", "cannot fetch offloaded events: %s",
		    t->repository.bucket.why);
	mutex_lock(&f->mutex);
	if (s->state == CHUNK_CANCELLED || rename(draft, path) != 0)
		unlink(draft);
	s->state = e == ERR_OK ? CHUNK_PRESENT : CHUNK_ABSENT;
	mutex_unlock(&f->mutex);
	free(draft);
	free(path);
}

static bool
is_running(void *fetcher)
{
	return !atomic_load(&((struct fetcher *)fetcher)->is_stopping);
}

static bool
receive_request(struct fetcher *f, struct chunk_name *name)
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
		   read(p.fd, name, sizeof(*name)) == sizeof(*name);
	close(p.fd);
	return is_whole;
}

static void *
serve_requests(void *arg)
{
	struct fetch_thread *t = arg;
	struct fetcher *f = t->fetcher;
	struct chunk_name name;
	struct cache_slot *s;

	while (is_running(f)) {
		if (!receive_request(f, &name) ||
		    name.blob[BLOB_ID_SIZE - 1] != '\0' ||
		    strspn(name.blob, "0123456789abcdef") != BLOB_ID_SIZE - 1)
			continue;
		mutex_lock(&f->mutex);
		s = claim_slot(f, &name);
		mutex_unlock(&f->mutex);
		if (s != NULL)
			fill_slot(t, s);
	}
	return NULL;
}

/* A files_filter_f. */
static bool
is_cache_file(const char *name)
{
	return strspn(name, "0123456789abcdef") == BLOB_ID_SIZE - 1 ||
	       strcmp(name, CHUNK_CACHE_SOCKET) == 0;
}

int
fetcher_remove_cache(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_CACHE_FOLDER, dir);
	const int error =
	    disposal_remove_dir(folder, is_cache_file, PERMIT_NONE);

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
	    (f->requests = unix_socket_listen(folder, CHUNK_CACHE_SOCKET, 0)) <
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
	t->chunk.limit = BLOB_MAX_CHUNK_BYTES;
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

enum err
fetcher_start(struct fetcher **out, struct repository *r, const char *dir,
    const struct conf *conf)
{
	struct fetcher *f = *out = xcalloc(1, sizeof(*f));
	/* All chunks of the largest block have to be there at once. */
	const uint64_t bytes = MAX(
	    fetcher_share(conf->local_segments_mb), 2 * conf->max_event_bytes);
	int error;

	f->dir = dir;
	f->requests = -1;
	f->nslots = MAX(bytes / CHUNK_BYTES, MIN_CHUNKS);
	mutex_init(&f->mutex);
	error = open_socket(f);
	while (error == 0 && f->nthreads < THREADS)
		error = start_thread(f, r);
	if (error != 0)
		fetcher_stop(out);
	return repository_blame_file(r, dir, error);
}

void
fetcher_clear(struct fetcher *f)
{
	size_t i;

	mutex_lock(&f->mutex);
	for (i = 0; i < f->nslots; i++)
		if (is_in_flight(&f->slots[i]))
			f->slots[i].state = CHUNK_CANCELLED;
		else
			free_slot(f, &f->slots[i]);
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
		buf_fini(&f->threads[i].chunk);
	}
	if (f->requests >= 0)
		close(f->requests);
	fetcher_remove_cache(f->dir);
	mutex_fini(&f->mutex);
	free(f);
	*fp = NULL;
}
