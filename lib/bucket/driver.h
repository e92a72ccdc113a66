/*
 * driver - what implements bucket.h, which has the contracts.
 */
#ifndef LIB_BUCKET_DRIVER_H
#define LIB_BUCKET_DRIVER_H

#include "lib/bucket/bucket.h"

#define BUCKET_MAX_DELETED 1000 /* in one call, which is S3's limit */

struct bucket_driver {
	enum err (*open)(struct bucket *);
	void (*close)(void *state);
	enum err (*get)(
	    struct bucket *, const char *key, struct buf *, char *etag);
	enum err (*get_range)(struct bucket *, const char *key, uint64_t offset,
	    size_t length, struct buf *);
	enum err (*put)(struct bucket *, const char *key, struct slice,
	    const char *condition);
	enum err (*list)(struct bucket *, struct bucket_listing *);
	enum err (*remove)(
	    struct bucket *, const struct bucket_entry *, size_t n);
};

extern const struct bucket_driver bucket_folder_driver, bucket_s3_driver;

/* Add a copy of an entry, if the listing wants it.  version may be NULL. */
void bucket_listing_add(
    struct bucket_listing *, const char *key, const char *version);

#endif
