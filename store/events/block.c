#include "config.h"

#include <assert.h>
#include <endian.h>
#include <pthread.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "lib/be.h"
#include "lib/mutex.h"
#include "lib/varint.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

#define LEVEL 1

/* Contexts are costly to make, and too large to keep one for every thread. */
#define POOL_SIZE 8

struct context_pool {
	struct mutex mutex;
	void *idle[POOL_SIZE];
	size_t n;
};

static struct context_pool packers = {
    .mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};
static struct context_pool unpackers = {
    .mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

uint64_t
block_record_position(const struct block_record *r)
{
	assert(r->event.n >= EVENT_LEAST_HEAD);
	return event_position((const unsigned char *)r->event.p);
}

void
block_add(struct buf *b, const struct block_record *r)
{
	unsigned char head[4 * VARINT_MOST], *p = head;

	assert(r->number >= 0 && r->event.n >= EVENT_LEAST_HEAD);
	p = varint_put(p, r->stream_id);
	p = varint_put(p, (uint64_t)r->number);
	p = varint_put(p, r->stream.n);
	p = varint_put(p, r->event.n);
	buf_add(b, head, (size_t)(p - head));
	buf_add_slice(b, r->stream);
	buf_add_slice(b, r->event);
}

bool
block_next(struct slice *rest, struct block_record *r)
{
	struct slice at = *rest;
	uint64_t name_len, event_len;

	if (!varint_take(&at, &r->stream_id) ||
	    !varint_take_number(&at, &r->number) ||
	    !varint_take(&at, &name_len) || !varint_take(&at, &event_len) ||
	    name_len > at.n || event_len > at.n - name_len ||
	    event_len < EVENT_LEAST_HEAD)
		return false;
	r->stream = slice(at.p, (size_t)name_len);
	r->event = slice(at.p + name_len, (size_t)event_len);
	*rest = slice_from(at, (size_t)(name_len + event_len));
	return true;
}

bool
block_takes(struct block_fill fill, const struct block_record *r)
{
	const size_t limit =
	    r->stream_id == fill.stream_id ? BLOCK_RUN_BYTES : BLOCK_BYTES;

	return fill.bytes == 0 ||
	       (fill.bytes < limit && r->event.n <= BLOCK_MAX_SHARED_BYTES);
}

/* NULL: none is idle. */
static void *
take_context(struct context_pool *pool)
{
	void *context;

	mutex_lock(&pool->mutex);
	context = pool->n > 0 ? pool->idle[--pool->n] : NULL;
	mutex_unlock(&pool->mutex);
	return context;
}

/* False: the pool is full, so the caller frees it. */
static bool
keep_context(struct context_pool *pool, void *context)
{
	bool has_room;

	mutex_lock(&pool->mutex);
	if ((has_room = pool->n < POOL_SIZE))
		pool->idle[pool->n++] = context;
	mutex_unlock(&pool->mutex);
	return has_room;
}

enum err
block_pack(struct buf *packed, struct slice records)
{
	const size_t bound = ZSTD_compressBound(records.n);
	char *room = buf_room(packed, bound);
	ZSTD_CCtx *context;
	size_t n;

	assert(records.n > 0 && bound <= BLOCK_MAX_BYTES);
	if (room == NULL || ((context = take_context(&packers)) == NULL &&
				(context = ZSTD_createCCtx()) == NULL))
		return ERR_NO_MEMORY;
	ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, LEVEL);
	ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1);
	n = ZSTD_compress2(context, room, bound, records.p, records.n);
	if (ZSTD_isError(n) || !keep_context(&packers, context))
		ZSTD_freeCCtx(context);
	if (ZSTD_isError(n))
		return ERR_NO_MEMORY;
	buf_end(packed, room + n);
	return ERR_OK;
}

bool
block_find_packed(struct slice bytes, struct slice *packed)
{
	const uint32_t magic = htole32(ZSTD_MAGICNUMBER);
	const char *at;
	size_t n;

	while ((at = memmem(bytes.p, bytes.n, &magic, sizeof(magic))) != NULL) {
		bytes = slice_from(bytes, (size_t)(at - bytes.p));
		n = ZSTD_findFrameCompressedSize(bytes.p, bytes.n);
		if (!ZSTD_isError(n)) {
			*packed = slice(at, n);
			return true;
		}
		bytes = slice_from(bytes, 1);
	}
	return false;
}

uint64_t
block_unpacked_bytes(struct slice packed)
{
	return ZSTD_getFrameContentSize(packed.p, packed.n);
}

/* A frame ends with its checksum. */
uint64_t
block_digest(struct slice packed)
{
	const size_t n = sizeof(uint64_t);

	return packed.n < n
		   ? 0
		   : be_get64((const unsigned char *)packed.p + packed.n - n);
}

/* The bit of a frame's header that announces its checksum (RFC 8878). */
static bool
has_checksum(struct slice frame)
{
	return frame.n > 4 && (frame.p[4] & 4) != 0;
}

enum err
block_unpack(struct buf *records, struct slice packed)
{
	const uint64_t size = block_unpacked_bytes(packed);
	ZSTD_DCtx *context;
	char *room;
	size_t n;

	buf_reset(records);
	if (size == 0 || size > BLOCK_MAX_BYTES || !has_checksum(packed))
		return ERR_CORRUPT;
	if ((room = buf_room(records, (size_t)size)) == NULL ||
	    ((context = take_context(&unpackers)) == NULL &&
		(context = ZSTD_createDCtx()) == NULL))
		return ERR_NO_MEMORY;
	n = ZSTD_decompressDCtx(
	    context, room, (size_t)size, packed.p, packed.n);
	if (!keep_context(&unpackers, context))
		ZSTD_freeDCtx(context);
	if (ZSTD_getErrorCode(n) == ZSTD_error_memory_allocation)
		return ERR_NO_MEMORY;
	if (n != size)
		return ERR_CORRUPT;
	buf_end(records, room + n);
	return ERR_OK;
}
