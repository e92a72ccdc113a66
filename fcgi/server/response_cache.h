/*
 * response_cache - what was answered lately and still holds, to be given again.
 *
 * Many clients ask for the same pages, above all for a stream's newest events.
 * What anybody may read holds until the stream, its metadata or $settings are
 * written to, unless time may change it: see lasting.h.
 *
 * An answer is kept when it was asked for twice in a row, as far as a slot of
 * the table can tell, and until another needs its place.
 */
#ifndef FCGI_SERVER_RESPONSE_CACHE_H
#define FCGI_SERVER_RESPONSE_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/slice.h"
#include "store/node/lasting.h"

struct answer_cache;
struct etag;
struct request;
struct stream;

/* What an answer depends on, as of before anything was read for it. */
struct answer_basis {
	struct lasting stream, settings;
	uint64_t key; /* hash of what identifies the request */
};

struct answer_cache *answer_cache_new(void);
void answer_cache_free(struct answer_cache **);

/* Answer a request again.  False: there is no answer, and it has to be made. */
bool answer_cache_repeat(struct request *);

/*
 * The same for a gRPC call that reads a stream; its message is in the request's
 * body.
 */
bool answer_cache_repeat_call(struct request *, struct slice stream);

/*
 * Keep the reply, which is complete, if it may be given again: for a handler,
 * at its end.  It shows what the page has of this stream.  etag, unless NULL,
 * is a tag that the reply does not carry, but for which a 304 may be sent.
 */
void answer_cache_keep(
    struct request *, const struct stream *, const struct etag *);

#endif
