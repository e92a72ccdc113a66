#include "config.h"

#include <assert.h>
#include <stdlib.h>
#define ZLIB_CONST
#include <zlib.h>

#include "fcgi/grpc/response_gzip.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/be.h"
#include "lib/config/conf.h"
#include "store/events/protobuf.h"

#define PREFIX    5 /* whether a message is compressed, and its length */
#define MIN_BYTES 256

#define GZIP_HEADER 16 /* added to the window's bits */

/* zlib clears its hash table for each message; this makes that 16 KiB. */
#define MEMORY_LEVEL 6

static const int levels[] = {[CONF_COMPRESSION_AUTO] = Z_BEST_SPEED,
    [CONF_COMPRESSION_FASTEST] = Z_BEST_SPEED,
    [CONF_COMPRESSION_OPTIMAL] = Z_DEFAULT_COMPRESSION,
    [CONF_COMPRESSION_SMALLEST] = Z_BEST_COMPRESSION};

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
