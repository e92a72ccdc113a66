/*
 * bucket - objects by key, in an S3 bucket or in a folder.
 *
 * A URL is a folder's path, file:///PATH, or
 *
 *   s3://BUCKET[/PREFIX][?endpoint=URL&region=NAME&sse=KIND&kms_key_id=ID]
 *
 * A call succeeds only if the server's reply proves it.  A folder that is
 * missing is empty, unless the one above it is missing too.
 *
 * A handle is for one thread at a time.  After any error, its why is a
 * sentence.  Besides its own errors, each call can return:
 *
 *   ERR_BUSY         a temporary failure that outlasted all tries
 *   ERR_DENIED       there are no credentials, or they lack the permission
 *   ERR_UNAVAILABLE  proceed returned false
 *   ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO
 */
#ifndef LIB_BUCKET_BUCKET_H
#define LIB_BUCKET_BUCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"

#define BUCKET_WHY_SIZE  512
#define BUCKET_ETAG_SIZE 128

struct bucket {
	/* The caller sets these, and the rest to zero. */
	const char *url;            /* borrowed */
	unsigned int retries;       /* of each request */
	bool (*proceed)(void *arg); /* asked at least once a second; or NULL */
	void *arg;

	char why[BUCKET_WHY_SIZE];

	const struct bucket_driver *driver; /* private */
	void *state;                        /* the driver's */
	int64_t skew_s; /* the server's clock, less this machine's */
};

/* It sends no request.  ERR_INVALID: a bad URL.  Close it in either case. */
enum err bucket_open(struct bucket *);
void bucket_close(struct bucket *);

/*
 * Replace the buf's contents by an object.  etag may be NULL.  ERR_NO_EVENT:
 * there is none.  ERR_TOO_LARGE: it exceeds the buf's limit.
 */
enum err bucket_get(struct bucket *, const char *key, struct buf *,
    char etag[BUCKET_ETAG_SIZE]);

/*
 * The same for length bytes from an offset on, 1 to BUCKET_MAX_RANGE of them.
 * There are fewer, or none, only if the object ends before.  A server that
 * ignores ranges sends the whole object, which then has the same limit.
 */
#define BUCKET_MAX_RANGE ((size_t)16 << 20)
enum err bucket_get_range(struct bucket *, const char *key, uint64_t offset,
    size_t length, struct buf *);

/*
 * Store an object atomically and durably.  The condition is NULL,
 * BUCKET_IF_ABSENT, or the etag of the object to replace.  ERR_TAKEN: it does
 * not hold, perhaps because a try whose response was lost has succeeded.
 */
#define BUCKET_IF_ABSENT "*"
enum err bucket_put(
    struct bucket *, const char *key, struct slice, const char *condition);

struct bucket_entry {
	char *key;
	char *version; /* NULL: the current one */
};

enum bucket_scope {
	BUCKET_FIRST,   /* only the lowest key */
	BUCKET_CURRENT, /* all keys, in any order */
	BUCKET_VERSIONS /* also old versions, delete markers and drafts */
};

struct bucket_listing {
	const char *prefix; /* ends with a slash */
	enum bucket_scope scope;
	bool (*selects)(void *arg, const char *key); /* NULL: all */
	void *arg;
	struct buf entries; /* out: of struct bucket_entry */
};

/* Add to the listing's entries.  Call bucket_listing_fini() in any case. */
enum err bucket_list(struct bucket *, struct bucket_listing *);
void bucket_listing_fini(struct bucket_listing *);

/* Borrowed.  NULL: there are only so many. */
struct bucket_entry *bucket_listed(const struct bucket_listing *, size_t i);

/* Delete the entries that the listing still selects, unless they are gone. */
enum err bucket_delete(struct bucket *, const struct bucket_listing *);

/*
 * For a copy of a store: from now on, no handle of this process stores or
 * deletes anything.  Those calls return ERR_DENIED, and send no request.
 */
void bucket_forbid_changes(void);

/* ERR_OK or ERR_UNAVAILABLE, as proceed says. */
enum err bucket_proceed(struct bucket *);

/* Set why, in printable ASCII, and return the error. */
enum err bucket_fail(struct bucket *, enum err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
