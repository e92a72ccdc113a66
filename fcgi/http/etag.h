/*
 * etag - "<position>;<hash>", the tag of what a reader may keep.
 *
 * Values in, bytes out.  The hash is that of the media type's name, so each
 * representation has a tag of its own.
 */
#ifndef FCGI_HTTP_ETAG_H
#define FCGI_HTTP_ETAG_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/http/media.h"
#include "lib/slice.h"

struct buf;

/* What an answer shows. */
struct etag {
	int64_t position; /* of the newest event */
	uint32_t view;    /* 0: all events up to it.  What else changes the
			   * answer, as where the stream begins, is mixed in
			   * here, and then into the hash */
};

/*
 * The hash that .NET's 64-bit CLR had for a string, which here is ASCII:
 * clients know the reference's tags from its documentation.
 */
int32_t etag_hash(const char *name);

/* Append the tag; quoted for a header, plain for a feed's eTag member. */
void etag_print(
    struct buf *, const struct etag *, struct media_choice, bool quoted);

/* Mix a value into the view. */
void etag_mix(struct etag *, int64_t value);

/*
 * The next of a list of tags, without its quotes.  False: there is none, or
 * what comes is none.
 */
struct etag_item {
	struct slice text;
	bool is_weak;
};
bool etag_next(struct slice *list, struct etag_item *);

/*
 * Whether a list has this tag, as printed for a header, or is *.  The tag may
 * have the name of a compression at its end (Apache adds one), or no quotes, as
 * clients take it from a feed.  tag empty: the answer has none.
 */
enum etag_comparison {
	ETAG_WEAK,  /* of If-None-Match; nginx makes weak ones when it
		     * compresses (RFC 9110, 13.1.2) */
	ETAG_STRONG /* of If-Match */
};
bool etag_is_in(struct slice list, struct slice tag, enum etag_comparison);

#endif
