/*
 * response_cache - recent responses that are still valid, to be sent again.
 *
 * Many clients ask for the same pages, above all for a stream's newest events.
 * A response that anybody may read stays valid until the stream, its metadata
 * or $settings are written to, unless time can change it: see lasting.h.
 *
 * A response is stored when its slot sees the same key twice in a row, and
 * stays until another one needs the space.
 */
#ifndef FCGI_SERVER_RESPONSE_CACHE_H
#define FCGI_SERVER_RESPONSE_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/process/lasting.h"

struct request;
struct response_cache;
struct stream;

/* What a response depends on, as it was before anything was read for it. */
struct answer_basis {
	struct lasting stream, settings;
	uint64_t key; /* a hash of the key */
};

/* How a protocol identifies and describes a response. */
struct cached {
	/*
	 * The key, beside the request's URI.  Only the last part that is used
	 * may contain a NUL.
	 */
	struct slice key[2];
	/* What the protocol needs apart from headers and body; it is copied. */
	void *extra;
	size_t extra_size;
};

struct response_cache *response_cache_new(void);
void response_cache_free(struct response_cache **);

/*
 * Fill in the reply's headers and body, and the extra, for a read of this
 * stream.  False: they are not cached, and request->basis is set for
 * response_cache_store().
 */
bool response_cache_find(
    struct request *, struct slice stream, const struct cached *);

/*
 * Offer a complete, successful reply, which shows the page's events of this
 * stream.
 */
void response_cache_store(
    struct request *, const struct stream *, const struct cached *);

#endif
