#include "config.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "lib/files/files.h"
#include "lib/memory_limit.h"
#include "lib/mutex.h"
#include "store/maintenance/continuous_backup/repository.h"

#define MAX_KEY_FILE_BYTES 4096
#define MAX_SPARE_BYTES    ((size_t)16 << 20)
#define HELPERS            6
#define HELPER_BYTES       ((size_t)8 << 20) /* what one holds of a batch */
#define GET_TRIES          3 /* a body without a length can be cut unnoticed */

enum err
repository_blame_store(struct repository *r, enum err e)
{
	return e == ERR_OK ? e
			   : bucket_fail(&r->bucket, e,
				 "The store has failed: %s.", err_text(e));
}

enum err
repository_blame_file(struct repository *r, const char *path, int error)
{
	return error == 0 ? ERR_OK
			  : files_explain(r->bucket.why, sizeof(r->bucket.why),
				path, error);
}

static enum err
load_key(struct repository *r, const char *path)
{
	struct buf text = {.limit = MAX_KEY_FILE_BYTES};
	const int error = files_load(path, &text);
	const char *why = error != 0 || buf_failed(&text)
			      ? strerror(error)
			      : envelope_key_read(&r->key, buf_slice(&text));
	char *resolved = path[0] == '/' ? xstrdup(path) : realpath(path, NULL);

	if (resolved != NULL && strlen(resolved) < sizeof(r->key_file))
		snprintf(r->key_file, sizeof(r->key_file), "%s", resolved);
	free(resolved);
	if (text.n > 0)
		explicit_bzero(text.p, text.n);
	buf_fini(&text);
	return why == NULL
		   ? ERR_OK
		   : bucket_fail(&r->bucket, ERR_INVALID,
			 "The key file %s cannot be used: %s.", path, why);
}

enum err
repository_open(struct repository *r, const char *key_file)
{
	const enum err e = bucket_open(&r->bucket);

	return e == ERR_OK && key_file != NULL ? load_key(r, key_file) : e;
}

enum err
repository_clone(struct repository *r, const struct repository *original)
{
	*r = *original;
	r->helpers = NULL;
	r->sealed = (struct buf){0};
	r->bucket.state = NULL;
	return bucket_open(&r->bucket);
}

void
repository_close(struct repository *r)
{
	size_t i;

	for (i = 0; r->helpers != NULL && i < HELPERS; i++)
		repository_close(&r->helpers[i]);
	buf_fini(&r->sealed);
	free(r->helpers);
	r->helpers = NULL;
	bucket_close(&r->bucket);
	explicit_bzero(&r->key, sizeof(r->key));
}

enum err
repository_get(
    struct repository *r, const char *key, struct buf *out, char *etag)
{
	const struct envelope envelope = {.key = &r->key, .name = key};
	const char *why;
	int tries = 0;
	enum err e;

	do {
		if ((e = bucket_get(&r->bucket, key, out, etag)) != ERR_OK)
			return e;
		r->salt = envelope_salt_of(buf_slice(out));
		if ((e = envelope_open(out, &envelope, &why)) == ERR_OK)
			return e;
	} while (e == ERR_CORRUPT && ++tries < GET_TRIES);
	return bucket_fail(&r->bucket, e, "The object %s %s.", key, why);
}

enum err
repository_put(struct repository *r, const struct repository_object *o)
{
	enum err e = envelope_seal(&r->sealed,
	    &(struct envelope){&r->key, o->key, o->compresses}, o->contents);

	if (e == ERR_OK)
		e = bucket_put(
		    &r->bucket, o->key, buf_slice(&r->sealed), o->condition);
	else
		bucket_fail(&r->bucket, e,
		    "There is not enough memory for the object %s.", o->key);
	if (r->sealed.size > MAX_SPARE_BYTES)
		buf_fini(&r->sealed);
	return e;
}

enum err
repository_probe(struct repository *r)
{
	const struct slice text =
	    slice_str("Rill tests conditional writes here.\n");
	struct bucket *b = &r->bucket;
	enum err e = bucket_put(b, "probe", text, BUCKET_IF_ABSENT);

	if (e == ERR_OK)
		e = bucket_put(b, "probe", text, BUCKET_IF_ABSENT);
	if (e == ERR_TAKEN)
		e = bucket_put(
		    b, "probe", text, "00000000000000000000000000000000");
	if (e == ERR_OK || e == ERR_UNSUPPORTED)
		return bucket_fail(b, ERR_UNSUPPORTED,
		    "The server lacks conditional writes (If-None-Match and "
		    "If-Match), so nodes could overwrite each other.");
	return e == ERR_TAKEN ? ERR_OK : e;
}

struct transfer_queue {
	struct repository *repository;
	const struct download *download; /* this, or the other */
	const struct upload *upload;
	struct mutex mutex; /* guards the rest, and is held during take */
	pthread_cond_t taken;
	size_t helpers; /* that have begun */
	uint64_t next, turn;
	enum err outcome;
};

/* The mutex is unlocked meanwhile. */
static void
download_next(
    struct transfer_queue *q, struct repository *own, struct buf *contents)
{
	const struct download *d = q->download;
	const uint64_t number = q->next++;
	char key[REPOSITORY_KEY_SIZE];
	enum err e;

	d->name(d->arg, number, key);
	mutex_unlock(&q->mutex);
	e = repository_get(own, key, contents, NULL);
	mutex_lock(&q->mutex);
	while (q->turn != number)
		mutex_wait(&q->mutex, &q->taken);
	q->repository->salt = own->salt;
	if (q->outcome == ERR_OK)
		q->outcome = e == ERR_OK
				 ? d->take(d->arg, number, buf_slice(contents))
				 : bucket_fail(&q->repository->bucket,
				       e == ERR_NO_EVENT ? ERR_CORRUPT : e,
				       "%s", own->bucket.why);
	q->turn++;
	pthread_cond_broadcast(&q->taken);
}

static void
run_downloads(void *arg)
{
	struct transfer_queue *q = arg;
	struct buf contents = {.limit = q->download->max_bytes};
	struct repository *own;

	mutex_lock(&q->mutex);
	own = &q->repository->helpers[q->helpers++];
	while (q->outcome == ERR_OK && q->next < q->download->end &&
	       !buf_failed(&contents))
		download_next(q, own, &contents);
	mutex_unlock(&q->mutex);
	buf_fini(&contents);
}

static void
run_uploads(void *arg)
{
	struct transfer_queue *q = arg;
	struct repository *own;
	uint64_t number;
	enum err e;

	mutex_lock(&q->mutex);
	own = &q->repository->helpers[q->helpers++];
	while (q->outcome == ERR_OK && (number = q->next++) < q->upload->end) {
		mutex_unlock(&q->mutex);
		e = q->upload->put(q->upload->arg, own, number);
		mutex_lock(&q->mutex);
		if (e != ERR_OK && q->outcome == ERR_OK)
			q->outcome = bucket_fail(
			    &q->repository->bucket, e, "%s", own->bucket.why);
	}
	mutex_unlock(&q->mutex);
}

static enum err
open_helpers(struct repository *r)
{
	struct repository *h;
	enum err e;

	if (r->helpers == NULL)
		r->helpers = xcalloc(HELPERS, sizeof(*r->helpers));
	for (h = r->helpers; h < r->helpers + HELPERS; h++)
		if (h->bucket.state == NULL &&
		    (e = repository_clone(h, r)) != ERR_OK) {
			repository_close(h);
			return bucket_fail(&r->bucket, e, "%s", h->bucket.why);
		}
	return ERR_OK;
}

static enum err
run_helpers(struct transfer_queue *q, void (*run)(void *), uint64_t wanted)
{
	struct background_task tasks[HELPERS - 1];
	size_t n;

	q->outcome = open_helpers(q->repository);
	mutex_init(&q->mutex);
	pthread_cond_init(&q->taken, NULL);
	for (n = 0; n < HELPERS - 1 && n + 1 < wanted; n++) {
		tasks[n] = (struct background_task){.run = run, .arg = q};
		background_task_try_submit(&tasks[n], "bucket-transfer");
	}
	run(q);
	while (n > 0)
		background_task_wait(&tasks[--n]);
	pthread_cond_destroy(&q->taken);
	mutex_fini(&q->mutex);
	return q->outcome;
}

enum err
repository_download(struct repository *r, const struct download *d)
{
	struct transfer_queue q = {
	    .repository = r, .download = d, .next = d->first, .turn = d->first};
	const size_t affordable =
	    memory_limit_cap(HELPERS * HELPER_BYTES) / HELPER_BYTES;

	return run_helpers(
	    &q, run_downloads, MIN(d->end - d->first, affordable));
}

enum err
repository_upload(struct repository *r, const struct upload *u)
{
	struct transfer_queue q = {.repository = r, .upload = u};

	return run_helpers(&q, run_uploads, u->is_parallel ? u->end : 1);
}
