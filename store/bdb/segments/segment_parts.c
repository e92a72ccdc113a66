#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/files.h"
#include "store/bdb/segments/segment_parts.h"
#include "store/events/block.h"

/* The system caches the file.  A reader needs one page, for a moment. */
#define POOL_BYTES (32 * SEGMENT_PAGE_BYTES)

int
segment_parts_open(
    struct segment_parts *p, const char *dir, const struct segment *s)
{
	const uint32_t private =
	    DB_CREATE | DB_INIT_MPOOL | DB_PRIVATE | DB_THREAD;
	char name[SEGMENT_NAME_SIZE];
	uint64_t size;
	int r;

	segment_file_name(name, s);
	*p = (struct segment_parts){.path = xasprintf("%s/%s", dir, name)};
	if ((r = files_size(p->path, &size)) != 0 ||
	    (r = db_env_create(&p->env, 0)) != 0)
		return r;
	p->records =
	    size < SEGMENT_PAGE_BYTES ? 0 : size / SEGMENT_PAGE_BYTES - 1;
	p->env->set_errfile(p->env, NULL);
	if ((r = p->env->set_cachesize(p->env, 0, POOL_BYTES, 1)) != 0 ||
	    (r = p->env->open(p->env, NULL, private, 0)) != 0 ||
	    (r = p->env->memp_fcreate(p->env, &p->pool, 0)) != 0)
		return r;
	/* A mapping would raise SIGBUS once the file is cut short. */
	return p->pool->open(p->pool, p->path,
	    DB_RDONLY | DB_NOMMAP | DB_ODDFILESIZE, 0, SEGMENT_PAGE_BYTES);
}

void
segment_parts_close(struct segment_parts *p)
{
	if (p->pool != NULL)
		p->pool->close(p->pool, 0);
	if (p->env != NULL)
		p->env->close(p->env, 0);
	free(p->top);
	free(p->path);
}

uint64_t
segment_parts_file_offset(uint64_t offset)
{
	return (offset / SEGMENT_RECORD_BYTES + 1) * SEGMENT_PAGE_BYTES +
	       SEGMENT_RECORD_AT + offset % SEGMENT_RECORD_BYTES;
}

static bool
is_in_file(const struct segment_parts *p, uint64_t offset, uint64_t n)
{
	return offset + n <= p->records * SEGMENT_RECORD_BYTES;
}

static enum err
read_bytes(const struct segment_parts *p, uint64_t offset, char *out, size_t n)
{
	db_pgno_t number;
	size_t at, step;
	char *page;
	int r;

	if (!is_in_file(p, offset, n))
		return ERR_CORRUPT;
	for (; n > 0; offset += step, out += step, n -= step) {
		number = (db_pgno_t)(offset / SEGMENT_RECORD_BYTES + 1);
		at = offset % SEGMENT_RECORD_BYTES;
		step = n < SEGMENT_RECORD_BYTES - at
			   ? n
			   : SEGMENT_RECORD_BYTES - at;
		if ((r = p->pool->get(p->pool, &number, NULL, 0, &page)) != 0)
			return r == DB_PAGE_NOTFOUND ? ERR_CORRUPT
			       : r == ENOMEM         ? ERR_NO_MEMORY
						     : ERR_IO;
		memcpy(out, page + SEGMENT_RECORD_AT + at, step);
		if (p->pool->put(p->pool, page, DB_PRIORITY_UNCHANGED, 0) != 0)
			return ERR_IO;
	}
	return ERR_OK;
}

static enum err
read_part(const struct segment_parts *p, uint64_t offset, void *out, size_t n)
{
	unsigned char crc[SEGMENT_CRC_BYTES];
	enum err err;

	if ((err = read_bytes(p, offset, out, n)) != ERR_OK ||
	    (err = read_bytes(p, offset + n, (char *)crc, sizeof(crc))) !=
		ERR_OK)
		return err;
	return be_get32(crc) == segment_part_crc(offset, slice(out, n))
		   ? ERR_OK
		   : ERR_CORRUPT;
}

/*
 * The same records may have been written again under the same name, in other
 * blocks and as a later generation, just before a crash.
 */
static bool
has_same_records(const struct segment *a, const struct segment *b)
{
	return a->first == b->first && a->end == b->end &&
	       a->events == b->events &&
	       memcmp(a->hash, b->hash, sizeof(a->hash)) == 0;
}

enum err
segment_parts_load_header(
    struct segment_parts *p, int copy, const struct segment *expected)
{
	unsigned char header[SEGMENT_HEADER_BYTES];
	struct segment_layout layout;
	uint64_t at;
	enum err err;

	assert(p->top == NULL);
	if (p->records == 0)
		return ERR_CORRUPT;
	at = copy == 0 ? 0 : (p->records - 1) * SEGMENT_RECORD_BYTES;
	if ((err = read_part(p, at, header, sizeof(header))) != ERR_OK)
		return err;
	if (!segment_layout_decode(&layout, header) ||
	    (expected != NULL &&
		!has_same_records(&layout.segment, expected)) ||
	    layout.header_at[copy] != at)
		return ERR_CORRUPT;
	p->layout = layout;
	return ERR_OK;
}

static bool
decode_top(
    uint64_t *top, const unsigned char *raw, const struct segment_layout *l)
{
	uint64_t first = l->segment.first, i;

	for (i = 0; i < l->pieces; i++) {
		top[i] = be_get48(raw + i * SEGMENT_FIELD_BYTES);
		if (top[i] < first || top[i] >= l->segment.end)
			return false;
		first = top[i] + 1;
	}
	return true;
}

enum err
segment_parts_load_top(struct segment_parts *p, int copy)
{
	const struct segment_layout *l = &p->layout;
	const size_t n = l->pieces * SEGMENT_FIELD_BYTES;
	enum err err = ERR_NO_MEMORY;
	unsigned char *raw;
	uint64_t *top;

	if (!is_in_file(p, l->top_at[copy], n))
		return ERR_CORRUPT;
	raw = malloc(n + 1);
	top = calloc(l->pieces + 1, sizeof(*top));
	if (raw != NULL && top != NULL &&
	    (err = read_part(p, l->top_at[copy], raw, n)) == ERR_OK &&
	    !decode_top(top, raw, l))
		err = ERR_CORRUPT;
	free(raw);
	if (err != ERR_OK) {
		free(top);
		return err;
	}
	free(p->top);
	p->top = top;
	return ERR_OK;
}

uint64_t
segment_parts_piece_first(const struct segment_parts *p, uint64_t index)
{
	assert(index <= p->layout.pieces);
	return index == 0 ? p->layout.segment.first : p->top[index - 1] + 1;
}

struct segment_block
segment_piece_block(const struct segment_piece *piece, size_t i)
{
	assert(i < piece->n);
	return (struct segment_block){
	    .first = i == 0 ? piece->first : piece->last[i - 1] + 1,
	    .last = piece->last[i],
	    .offset = piece->offsets[i],
	    .bytes =
		piece->offsets[i + 1] - piece->offsets[i] - SEGMENT_CRC_BYTES};
}

enum err
segment_parts_read_piece(const struct segment_parts *p, int copy,
    uint64_t index, struct segment_piece *piece)
{
	unsigned char raw[SEGMENT_RECORD_BYTES];
	const unsigned char *entry = raw + SEGMENT_FIELD_BYTES;
	struct segment_block b;
	enum err err;
	size_t i;

	piece->n = segment_layout_piece_blocks(&p->layout, index);
	piece->first = segment_parts_piece_first(p, index);
	err = read_part(p,
	    p->layout.directory_at[copy] + index * SEGMENT_RECORD_BYTES, raw,
	    SEGMENT_FIELD_BYTES + piece->n * SEGMENT_ENTRY_BYTES);
	if (err != ERR_OK)
		return err;
	piece->offsets[0] = be_get48(raw);
	for (i = 0; i < piece->n; i++, entry += SEGMENT_ENTRY_BYTES) {
		piece->last[i] = be_get48(entry);
		piece->offsets[i + 1] = be_get48(entry + SEGMENT_FIELD_BYTES);
		b = segment_piece_block(piece, i);
		if (b.last < b.first || b.bytes == 0 ||
		    b.bytes > BLOCK_MAX_BYTES)
			return ERR_CORRUPT;
	}
	return piece->last[piece->n - 1] == p->top[index] &&
		       piece->offsets[piece->n] <= p->layout.blocks_end
		   ? ERR_OK
		   : ERR_CORRUPT;
}

enum err
segment_parts_read_block(const struct segment_parts *p,
    const struct segment_block *block, struct buf *packed)
{
	enum err err;
	char *room;

	assert(block->bytes > 0 && block->bytes <= BLOCK_MAX_BYTES);
	buf_reset(packed);
	if ((room = buf_room(packed, block->bytes)) == NULL)
		return ERR_NO_MEMORY;
	if ((err = read_part(p, block->offset, room, block->bytes)) == ERR_OK)
		buf_end(packed, room + block->bytes);
	return err;
}

enum err
segment_parts_read_filter(const struct segment_parts *p, uint64_t index,
    unsigned char page[SEGMENT_FILTER_BYTES])
{
	assert(index < p->layout.filter_pages);
	return read_part(p, p->layout.filter_at + index * SEGMENT_RECORD_BYTES,
	    page, SEGMENT_FILTER_BYTES);
}
