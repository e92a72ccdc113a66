#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "store/bdb/segments/block_walks.h"
#include "store/bdb/segments/segment_parts.h"
#include "store/events/block.h"

#define PAGES_PER_READ 32

_Static_assert(SEGMENT_FIELD_BYTES +
		       SEGMENT_PIECE_BLOCKS * SEGMENT_ENTRY_BYTES +
		       SEGMENT_CRC_BYTES <=
		   SEGMENT_RECORD_BYTES,
    "a piece of the directory and its checksum fit in a record");

int
segment_parts_open(
    struct segment_parts *p, const char *dir, const struct segment *s)
{
	char name[SEGMENT_NAME_SIZE];
	struct stat st;

	segment_file_name(name, s);
	*p = (struct segment_parts){
	    .dir = xstrdup(dir), .path = xasprintf("%s/%s", dir, name)};
	if ((p->fd = open(p->path, O_RDONLY | O_CLOEXEC)) < 0 ||
	    fstat(p->fd, &st) != 0)
		return errno;
	if (segment_stub_read(p->fd, &p->stub))
		st.st_size = (off_t)p->stub.file_bytes;
	p->stub.position = s->first;
	if (st.st_size >= SEGMENT_PAGE_BYTES)
		p->records = (uint64_t)st.st_size / SEGMENT_PAGE_BYTES - 1;
	return 0;
}

void
segment_parts_close(struct segment_parts *p)
{
	if (p->path != NULL && p->fd >= 0)
		close(p->fd);
	free(p->top);
	free(p->dir);
	free(p->path);
}

bool
segment_parts_is_replaced(const struct segment_parts *p)
{
	struct stat opened, named;

	return p->fd >= 0 && fstat(p->fd, &opened) == 0 &&
	       stat(p->path, &named) == 0 && opened.st_ino != named.st_ino;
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

/*
 * Read the start of a range in one call, without the headers of its pages.
 * Returns how many bytes that is; 0: the file has been cut short; -1: see
 * errno. A mapping would be faster, but raises SIGBUS in the last two cases.
 */
static ssize_t
read_some(int fd, uint64_t file_offset, char *out, size_t n)
{
	const size_t offset =
	    file_offset % SEGMENT_PAGE_BYTES - SEGMENT_RECORD_AT;
	struct iovec pieces[2 * PAGES_PER_READ];
	char header[SEGMENT_RECORD_AT] = {0};
	size_t i, step, wanted = 0;
	ssize_t got;

	for (i = 0; i < PAGES_PER_READ && wanted < n; i++, wanted += step) {
		step = SEGMENT_RECORD_BYTES -
		       (offset + wanted) % SEGMENT_RECORD_BYTES;
		step = MIN(step, n - wanted);
		pieces[2 * i] = (struct iovec){out + wanted, step};
		pieces[2 * i + 1] = (struct iovec){header, sizeof(header)};
	}
	do
		got = preadv(fd, pieces, (int)(2 * i - 1), (off_t)file_offset);
	while (got < 0 && errno == EINTR);
	if (got < 0)
		return -1;
	return (size_t)got == wanted + (i - 1) * sizeof(header)
		   ? (ssize_t)wanted
		   : 0;
}

static ssize_t
read_local(const struct segment_parts *p, uint64_t offset, char *out, size_t n)
{
	uint64_t at = segment_parts_file_offset(offset);

	if (p->stub.blob[0] != '\0' && offset > 0) {
		if (at < p->stub.tail_at) /* only blocks are there */
			return 0;
		at = at - p->stub.tail_at + 2 * SEGMENT_PAGE_BYTES;
	}
	return read_some(p->fd, at, out, n);
}

static enum err
read_bytes(const struct segment_parts *p, uint64_t offset, char *out, size_t n)
{
	size_t done = 0;
	ssize_t step;

	if (!is_in_file(p, offset, n))
		return ERR_CORRUPT;
	for (; done < n; done += (size_t)step) {
		step = read_local(p, offset + done, out + done, n - done);
		if (step < 0)
			return ERR_IO;
		if (step == 0)
			return ERR_CORRUPT;
	}
	return ERR_OK;
}

static enum err
check_part(uint64_t offset, const void *bytes, size_t n)
{
	return be_get32((const unsigned char *)bytes + n) ==
		       segment_part_crc(offset, slice(bytes, n))
		   ? ERR_OK
		   : ERR_CORRUPT;
}

/* out has room for the part's checksum too, which follows its n bytes. */
static enum err
read_part(const struct segment_parts *p, uint64_t offset, void *out, size_t n)
{
	const enum err err = read_bytes(p, offset, out, n + SEGMENT_CRC_BYTES);

	return err == ERR_OK ? check_part(offset, out, n) : err;
}

/* A walk takes whole chunks, and has more fetched whenever it enters one. */
static enum err
read_from_cache(const struct segment_parts *p, struct chunk_request *r,
    enum block_walk walk, char *out)
{
	enum err err;

	if (walk == BLOCK_WALK_FORWARD && r->part.offset < SEGMENT_PAGE_BYTES &&
	    !chunk_cache_is_held(&r->part))
		segment_stub_read_ahead(p->dir, &p->stub, r);
	if ((err = chunk_cache_read(p->dir, &r->part, out)) != ERR_OFFLOADED)
		return err;
	if (walk == BLOCK_WALK_NONE)
		segment_stub_add_range(p->fd, &p->stub, r);
	chunk_cache_note_miss(r);
	return err;
}

/* Take the headers of pages out of n bytes of the file, which begin at at. */
static void
join_records(char *bytes, uint64_t at, size_t n)
{
	size_t from = 0, to = 0, step;

	for (; from < n; from += step + SEGMENT_RECORD_AT, to += step) {
		step = SEGMENT_PAGE_BYTES - (at + from) % SEGMENT_PAGE_BYTES;
		step = MIN(step, n - from);
		memmove(bytes + to, bytes + from, step);
	}
}

/* The part of the blob's bytes from at to last that is in one chunk. */
static struct chunk_part
part_at(const struct segment_parts *p, uint64_t at, uint64_t last)
{
	struct chunk_part part = {
	    .index = at / CHUNK_BYTES, .offset = (uint32_t)(at % CHUNK_BYTES)};

	part.bytes = (uint32_t)MIN(last - at + 1, CHUNK_BYTES - part.offset);
	memcpy(part.blob, p->stub.blob, sizeof(p->stub.blob));
	return part;
}

/* A block, and where it is in the blob. */
struct offloaded_block {
	const struct segment_block *block;
	uint64_t first, last;
	enum block_walk walk;
};

static enum err
read_and_check(
    const struct segment_parts *p, const struct offloaded_block *b, char *room)
{
	struct chunk_request r = {.position = p->stub.position};
	enum err err = ERR_OK;
	uint64_t at;

	for (at = b->first; err == ERR_OK && at <= b->last;
	     at += r.part.bytes) {
		r.part = part_at(p, at, b->last);
		err = read_from_cache(p, &r, b->walk, room + (at - b->first));
	}
	if (err != ERR_OK)
		return err;
	join_records(room, b->first, b->last - b->first + 1);
	return check_part(b->block->offset, room, b->block->bytes);
}

/* False: fetching it again has not helped so far. */
static bool
drop_from_cache(const struct segment_parts *p, const struct offloaded_block *b)
{
	struct chunk_part part;
	bool may_retry = true;
	uint64_t at;

	for (at = b->first; at <= b->last; at += part.bytes) {
		part = part_at(p, at, b->last);
		may_retry &= chunk_cache_drop(p->dir, &part);
	}
	return may_retry;
}

/* As segment_parts_read_block(), for a stub.  The cache can be damaged too. */
static enum err
read_offloaded(const struct segment_parts *p, const struct segment_block *block,
    struct buf *packed)
{
	const struct offloaded_block b = {.block = block,
	    .first = segment_parts_file_offset(block->offset),
	    .last = segment_parts_file_offset(
		block->offset + block->bytes + SEGMENT_CRC_BYTES - 1),
	    .walk = block_walks_note(block)};
	enum err err;
	char *room;

	if (b.last >= p->stub.tail_at)
		return ERR_CORRUPT;
	if ((room = buf_room(packed, b.last - b.first + 1)) == NULL)
		return ERR_NO_MEMORY;
	err = read_and_check(p, &b, room);
	if ((err == ERR_CORRUPT || err == ERR_IO) && drop_from_cache(p, &b))
		err = read_and_check(p, &b, room);
	if (err == ERR_OK)
		buf_end(packed, room + block->bytes);
	return err;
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
	unsigned char header[SEGMENT_HEADER_BYTES + SEGMENT_CRC_BYTES] = {0};
	struct segment_layout layout;
	uint64_t at;
	enum err err;

	assert(p->top == NULL);
	if (p->records == 0)
		return ERR_CORRUPT;
	at = copy == 0 ? 0 : (p->records - 1) * SEGMENT_RECORD_BYTES;
	if ((err = read_part(p, at, header, SEGMENT_HEADER_BYTES)) != ERR_OK)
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
	raw = calloc(1, n + SEGMENT_CRC_BYTES);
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
	unsigned char raw[SEGMENT_RECORD_BYTES] = {0};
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
	if (p->stub.blob[0] != '\0')
		return read_offloaded(p, block, packed);
	if ((room = buf_room(packed, block->bytes + SEGMENT_CRC_BYTES)) == NULL)
		return ERR_NO_MEMORY;
	if ((err = read_part(p, block->offset, room, block->bytes)) == ERR_OK)
		buf_end(packed, room + block->bytes);
	return err;
}

enum err
segment_parts_read_filter(const struct segment_parts *p, uint64_t index,
    unsigned char page[SEGMENT_FILTER_BYTES])
{
	unsigned char raw[SEGMENT_RECORD_BYTES] = {0};
	enum err err;

	assert(index < p->layout.filter_pages);
	err = read_part(p, p->layout.filter_at + index * SEGMENT_RECORD_BYTES,
	    raw, SEGMENT_FILTER_BYTES);
	if (err == ERR_OK)
		memcpy(page, raw, SEGMENT_FILTER_BYTES);
	return err;
}
