/*
 * huffman_cache - decodes a connection's bearer token once, not for each call.
 *
 * Clients that use nghttp2, such as Node.js, keep "authorization" out of
 * HPACK's table, and send it Huffman-coded with each call.  Decoding a token of
 * 1 KB adds a tenth to the cost of an append, and nghttp2 has no hook for that.
 * So such a HEADERS frame is replaced by an equivalent one with the token in
 * plain form.  All else passes unchanged, and nghttp2 still validates it all.
 */
#ifndef GATEWAY_HTTP2_HUFFMAN_CACHE_H
#define GATEWAY_HTTP2_HUFFMAN_CACHE_H

#include "lib/buf.h"

struct huffman_cache {
	size_t left;             /* bytes until the next frame */
	size_t length, nlength;  /* a frame's length, and its bytes so far */
	struct buf coded, plain; /* the last token's field, in both forms */
	struct buf frame;
};

/* For a connection whose preface is yet to come. */
void huffman_cache_init(struct huffman_cache *);
void huffman_cache_fini(struct huffman_cache *);

/*
 * Take at least one byte from the client's input, which must not be empty.
 * Returns what nghttp2 is to read instead, borrowed until the next call.
 */
struct slice huffman_cache_take(struct huffman_cache *, struct slice *input);

#endif
