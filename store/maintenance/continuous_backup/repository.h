/*
 * repository - the objects of a continuous backup.
 *
 *   catalog            what there is: catalog.h
 *   commits/ID/NUMBER  a timeline's write sets: batch.h
 *   blobs/ID/INDEX     segments, snapshots and erasures, in chunks: blob.h
 *
 * Each is in an envelope (lib/bucket/envelope.h), and only the catalog is ever
 * replaced.  A handle is for one thread at a time.  Every call in this folder
 * that takes one has the errors of lib/bucket/bucket.h, and leaves a sentence
 * in bucket.why after any error.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_REPOSITORY_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_REPOSITORY_H

#include "lib/bucket/bucket.h"
#include "lib/bucket/envelope.h"
#include "lib/buf.h"

#define REPOSITORY_CATALOG   "catalog"
#define REPOSITORY_KEY_SIZE  64
#define REPOSITORY_PATH_SIZE 1024

/* Set up bucket as bucket_open() asks, and the rest to zero. */
struct repository {
	struct bucket bucket;
	struct envelope_key key;
	char key_file[REPOSITORY_PATH_SIZE]; /* absolute; may be empty */
	struct envelope_salt salt; /* of what was got last, or is being taken */
	struct repository *helpers; /* private: those of other threads */
	struct buf sealed;          /* private: reused, to save page faults */
};

/*
 * key_file may be NULL.  ERR_INVALID: the URL or that file is unusable.  Close
 * it in either case.
 */
enum err repository_open(struct repository *, const char *key_file);

/* Open another handle with the same settings. */
enum err repository_clone(
    struct repository *, const struct repository *original);
void repository_close(struct repository *);

/* As bucket_get().  ERR_CORRUPT: it was changed.  ERR_DENIED: a wrong key. */
enum err repository_get(
    struct repository *, const char *key, struct buf *, char *etag);

/* As bucket_put(). */
struct repository_object {
	const char *key, *condition;
	struct slice contents;
	bool compresses;
};
enum err repository_put(struct repository *, const struct repository_object *);

/* ERR_UNSUPPORTED: the server ignores the conditions of writes. */
enum err repository_probe(struct repository *);

/*
 * Get numbered objects, several at a time.  take is called in their order, one
 * call at a time, on any thread.  Its error is returned, and it explains that.
 */
struct download {
	uint64_t first, end;
	size_t max_bytes; /* of one */
	void (*name)(void *arg, uint64_t number, char key[REPOSITORY_KEY_SIZE]);
	enum err (*take)(void *arg, uint64_t number, struct slice contents);
	void *arg;
};
enum err repository_download(struct repository *, const struct download *);

/* Explain an error of the store, or an errno.  Both pass success through. */
enum err repository_blame_store(struct repository *, enum err);
enum err repository_blame_file(
    struct repository *, const char *path, int error);

/* Objects with the numbers from 0 up to, but not including, end. */
struct upload {
	uint64_t end;
	bool is_parallel;
	/* Any thread may call it, with a repository of its own. */
	enum err (*put)(void *arg, struct repository *, uint64_t number);
	void *arg;
};

/* Returns the first failure of put. */
enum err repository_upload(struct repository *, const struct upload *);

#endif
