#include "config.h"

#include <assert.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/param.h>
#define ZLIB_CONST
#include <zlib.h>

#include "fcgi/grpc/compression.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/be.h"
#include "lib/config/conf.h"
#include "store/events/protobuf.h"

#define STEP_BYTES ((size_t)64 << 10)

/*
 * For an event's encoding.  One that is only this much too large is decoded, so
 * that its error can name it.
 */
#define FIELD_MARGIN ((size_t)16 << 20)

/* Added to zlib's window bits: accept either header, or write gzip's. */
#define ANY_HEADER  32
#define GZIP_HEADER 16

#define PREFIX    5   /* whether a message is compressed, and its length */
#define MIN_BYTES 256 /* of a response that is compressed */

/* zlib clears its hash table for each message; this makes that 16 KiB. */
#define MEMORY_LEVEL 6

static const int levels[] = {[CONF_COMPRESSION_AUTO] = Z_BEST_SPEED,
    [CONF_COMPRESSION_FASTEST] = Z_BEST_SPEED,
    [CONF_COMPRESSION_OPTIMAL] = Z_DEFAULT_COMPRESSION,
    [CONF_COMPRESSION_SMALLEST] = Z_BEST_COMPRESSION};

/* By the first two bytes, as RFC 1952 and RFC 1950 define them. */
static bool
has_known_header(struct slice s)
{
	const unsigned char *p = (const unsigned char *)s.p;

	return s.n >= 2 && ((p[0] == 0x1f && p[1] == 0x8b) ||
			       ((p[0] & 0x0f) == Z_DEFLATED &&
				   (p[0] << 8 | p[1]) % 31 == 0));
}

static void *
allocate_items(void *unused, unsigned int n, unsigned int size)
{
	(void)unused;
	return calloc(n, size);
}

/* zlib's window has a copy of the message, which may contain a password. */
static void
wipe_and_free(void *unused, void *p)
{
	(void)unused;
	explicit_bzero(p, malloc_usable_size(p));
	free(p);
}

/*
 * Check the sizes that the message's fields declare, from the one at *next on.
 * None is larger than an event.  What cannot be told apart counts as one field.
 */
static enum err
check_fields(const struct request *r, size_t *next, size_t max)
{
	size_t max_field = r->server->conf->max_event_bytes + FIELD_MARGIN;
	struct slice rest;
	uint64_t size;

	for (; *next < r->body.n; *next += (size_t)size) {
		rest = slice_from(buf_slice(&r->body), *next);
		if ((size = protobuf_field_size(rest)) == 0)
			return rest.n > max_field ? ERR_EVENT_TOO_LARGE
						  : ERR_OK;
		if (*next + size > max)
			return ERR_TOO_LARGE;
		if (size > max_field)
			return ERR_EVENT_TOO_LARGE;
	}
	return ERR_OK;
}

static enum err
inflate_all(struct request *r, z_stream *z, size_t max)
{
	int result = Z_OK;
	size_t n, next_field = 0;
	enum err e = ERR_OK;

	while (result == Z_OK && e == ERR_OK && r->body.n <= max) {
		n = max + 1 - r->body.n;
		z->avail_out = (uInt)MIN(n, STEP_BYTES);
		z->next_out = (Bytef *)request_body_reserve(r, z->avail_out);
		if (z->next_out == NULL)
			return ERR_NO_MEMORY;
		result = inflate(z, Z_NO_FLUSH);
		buf_end(&r->body, (char *)z->next_out);
		if (result == Z_OK)
			e = check_fields(r, &next_field, max);
	}
	if (r->body.n > max)
		return ERR_TOO_LARGE;
	if (e != ERR_OK)
		return e;
	if (result == Z_MEM_ERROR)
		return ERR_NO_MEMORY;
	return result == Z_STREAM_END && z->avail_in == 0 ? ERR_OK
							  : ERR_INVALID;
}

enum err
compression_inflate(struct request *r, struct slice message, size_t max)
{
	z_stream z = {.next_in = (const Bytef *)message.p,
	    .avail_in = (uInt)message.n,
	    .zalloc = allocate_items,
	    .zfree = wipe_and_free};
	enum err e;

	buf_reset(&r->body);
	if (!has_known_header(message))
		return ERR_UNSUPPORTED;
	if (inflateInit2(&z, MAX_WBITS + ANY_HEADER) != Z_OK)
		return ERR_NO_MEMORY;
	e = inflate_all(r, &z, max);
	inflateEnd(&z);
	return e;
}

static bool
lists_gzip(struct slice list)
{
	while (list.n > 0)
		if (slice_is(header_trim(slice_take(&list, ',')), "gzip"))
			return true;
	return false;
}

bool
compression_is_wanted(const struct request *r)
{
	enum conf_compression how = r->server->conf->grpc_compression;
	struct slice sent = request_header(r, HEADER_RPC_ENCODING);

	if (how == CONF_COMPRESSION_OFF ||
	    (how == CONF_COMPRESSION_AUTO &&
		(sent.n == 0 || slice_is(sent, "identity"))))
		return false;
	return lists_gzip(request_header(r, HEADER_RPC_ACCEPT_ENCODING));
}

/* Returns the shorter form, which is in scratch, or else the message. */
static struct slice
deflate_message(z_stream *z, struct slice message, struct buf *scratch)
{
	if (message.n < MIN_BYTES || deflateReset(z) != Z_OK ||
	    (z->next_out = (Bytef *)buf_room(scratch, message.n)) == NULL)
		return message;
	z->next_in = (const Bytef *)message.p;
	z->avail_in = (uInt)message.n;
	z->avail_out = (uInt)message.n - 1;
	return deflate(z, Z_FINISH) == Z_STREAM_END
		   ? slice(scratch->p, z->total_out)
		   : message;
}

void
compression_deflate(struct request *r)
{
	struct buf *body = &r->reply.body, scratch = {0};
	struct slice rest = buf_slice(body), message, sent;
	char *to = body->p;
	z_stream z = {0};

	if (rest.n < MIN_BYTES || buf_failed(body) ||
	    !compression_is_wanted(r) ||
	    deflateInit2(&z, levels[r->server->conf->grpc_compression],
		Z_DEFLATED, MAX_WBITS + GZIP_HEADER, MEMORY_LEVEL,
		Z_DEFAULT_STRATEGY) != Z_OK)
		return;
	while (protobuf_next(&rest, &message)) {
		sent = deflate_message(&z, message, &scratch);
		to[0] = (char)(sent.n < message.n);
		be_put32((unsigned char *)to + 1, (uint32_t)sent.n);
		memmove(to + PREFIX, sent.p, sent.n);
		to += PREFIX + sent.n;
	}
	assert(rest.n == 0);
	body->n = (size_t)(to - body->p);
	deflateEnd(&z);
	buf_fini(&scratch);
}
