#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/clock.h"
#include "lib/files/disposal.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/segment_parts.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/events/block.h"
#include "store/events/derived_name.h"
#include "store/events/name.h"

#define MAGIC      "RillStub"
#define AT_BLOB    8
#define AT_NUMBERS 32
#define HEAD_SIZE  64
#define ENTRY_SIZE 24

struct resident_block {
	uint64_t last, offset, bytes;
};

/* raw has room for the checksum that follows its n bytes. */
static bool
read_checked(int fd, uint64_t offset, unsigned char *raw, size_t n)
{
	return pread(fd, raw, n + SEGMENT_CRC_BYTES, (off_t)offset) ==
		   (ssize_t)(n + SEGMENT_CRC_BYTES) &&
	       be_get32(raw + n) == segment_part_crc(0, slice(raw, n));
}

bool
segment_stub_read(int fd, struct segment_stub *stub)
{
	unsigned char raw[HEAD_SIZE + SEGMENT_CRC_BYTES];
	const unsigned char *n = raw + AT_NUMBERS;
	struct segment_stub s;

	*stub = (struct segment_stub){0};
	if (!read_checked(fd, 0, raw, HEAD_SIZE) ||
	    memcmp(raw, MAGIC, AT_BLOB) != 0)
		return false;
	s = (struct segment_stub){"", be_get64(n), be_get64(n + 8),
	    be_get64(n + 16), be_get64(n + 24)};
	memcpy(s.blob, raw + AT_BLOB, BLOB_ID_SIZE - 1);
	if (strspn(s.blob, "0123456789abcdef") != BLOB_ID_SIZE - 1 ||
	    s.tail_at % SEGMENT_PAGE_BYTES != 0 ||
	    s.tail_at < 2 * SEGMENT_PAGE_BYTES || s.tail_at > s.file_bytes ||
	    s.file_bytes > INT64_MAX)
		return false;
	*stub = s;
	return true;
}

bool
segment_stub_find(
    const char *dir, const struct segment *s, struct segment_stub *stub)
{
	struct segment_parts p;

	segment_parts_open(&p, dir, s);
	*stub = p.stub;
	segment_parts_close(&p);
	return stub->blob[0] != '\0';
}

static enum err
read_entry(
    int fd, const struct segment_stub *s, uint64_t i, struct resident_block *b)
{
	unsigned char raw[ENTRY_SIZE + SEGMENT_CRC_BYTES];

	if (!read_checked(fd, s->index_at + i * sizeof(raw), raw, ENTRY_SIZE))
		return ERR_CORRUPT;
	*b = (struct resident_block){
	    be_get64(raw), be_get64(raw + 8), be_get64(raw + 16)};
	return b->bytes > 0 && b->bytes <= BLOCK_MAX_BYTES ? ERR_OK
							   : ERR_CORRUPT;
}

static enum err
read_residents(
    int fd, const struct segment_stub *s, uint64_t i, struct buf *records)
{
	struct resident_block b;
	enum err e = read_entry(fd, s, i, &b);
	char *packed;

	if (e != ERR_OK)
		return e;
	if ((packed = malloc(b.bytes)) == NULL)
		return ERR_NO_MEMORY;
	e = pread(fd, packed, b.bytes, (off_t)b.offset) == (ssize_t)b.bytes
		? block_unpack(records, slice(packed, b.bytes))
		: ERR_CORRUPT;
	free(packed);
	return e;
}

enum err
segment_stub_residents(int fd, const struct segment_stub *s, uint64_t position,
    struct buf *records)
{
	uint64_t low = 0, high = s->resident_blocks, middle;
	struct resident_block b;
	enum err e;

	while (low < high) {
		middle = low + (high - low) / 2;
		if ((e = read_entry(fd, s, middle, &b)) != ERR_OK)
			return e;
		if (b.last < position)
			low = middle + 1;
		else
			high = middle;
	}
	return low < s->resident_blocks ? read_residents(fd, s, low, records)
					: ERR_NO_EVENT;
}

enum err
segment_stub_check(int fd, const struct segment_stub *s)
{
	struct buf records = {0};
	enum err e = ERR_OK;
	uint64_t i;

	for (i = 0; i < s->resident_blocks && e == ERR_OK; i++)
		if ((e = read_residents(fd, s, i, &records)) == ERR_OK)
			e = buf_error(&records);
	buf_fini(&records);
	return e;
}

struct stub_writer {
	struct segment_parts source;
	struct segment_stub stub;
	struct files_draft draft;
	struct buf packed, records; /* of the block in hand */
	struct buf residents, index;
	uint64_t last; /* resident position */
};

/* What projections compute can be as large as the events themselves. */
static bool
is_resident(struct slice stream)
{
	return name_is_system(stream) &&
	       !slice_starts(stream, NAME_OF_STATES) &&
	       !derived_name_is_result(stream) &&
	       !slice_starts(stream, "$stats-");
}

static enum err
flush_residents(struct stub_writer *w)
{
	unsigned char entry[ENTRY_SIZE + SEGMENT_CRC_BYTES];
	enum err e = buf_error(&w->residents);

	buf_reset(&w->packed);
	if (e != ERR_OK || w->residents.n == 0 ||
	    (e = block_pack(&w->packed, buf_slice(&w->residents))) != ERR_OK)
		return e;
	be_put64(entry, w->last);
	be_put64(entry + 8, w->draft.n);
	be_put64(entry + 16, w->packed.n);
	be_put32(
	    entry + ENTRY_SIZE, segment_part_crc(0, slice(entry, ENTRY_SIZE)));
	buf_add(&w->index, entry, sizeof(entry));
	w->stub.resident_blocks++;
	buf_reset(&w->residents);
	return env_err(files_add(&w->draft, w->packed.p, w->packed.n));
}

/* Their blocks are short, since no cache keeps them. */
static enum err
keep_residents(struct stub_writer *w, struct segment_block block)
{
	struct block_record r;
	struct slice rest;
	enum err e;

	if ((e = segment_parts_read_block(&w->source, &block, &w->packed)) !=
		ERR_OK ||
	    (e = block_unpack(&w->records, buf_slice(&w->packed))) != ERR_OK)
		return e;
	for (rest = buf_slice(&w->records); block_next(&rest, &r);)
		if (is_resident(r.stream)) {
			block_add(&w->residents, &r);
			w->last = block_record_position(&r);
		}
	if (rest.n > 0)
		return ERR_CORRUPT;
	return w->residents.n >= SEGMENT_PAGE_BYTES ? flush_residents(w)
						    : ERR_OK;
}

static enum err
write_residents(struct stub_writer *w)
{
	struct segment_piece piece;
	enum err e = ERR_OK;
	size_t index, i;

	for (index = 0; e == ERR_OK && index < w->source.layout.pieces;
	     index++) {
		e = segment_parts_read_piece(&w->source, 0, index, &piece);
		for (i = 0; e == ERR_OK && i < piece.n; i++)
			e = keep_residents(w, segment_piece_block(&piece, i));
	}
	if (e != ERR_OK || (e = flush_residents(w)) != ERR_OK ||
	    (e = buf_error(&w->index)) != ERR_OK)
		return e;
	w->stub.index_at = w->draft.n;
	return w->index.n == 0
		   ? ERR_OK
		   : env_err(files_add(&w->draft, w->index.p, w->index.n));
}

static enum err
copy_pages(struct stub_writer *w, uint64_t at, uint64_t end)
{
	char page[SEGMENT_PAGE_BYTES];
	enum err e = ERR_OK;

	for (; e == ERR_OK && at < end; at += sizeof(page))
		e = pread(w->source.fd, page, sizeof(page), (off_t)at) ==
			    sizeof(page)
			? env_err(files_add(&w->draft, page, sizeof(page)))
			: ERR_IO;
	return e;
}

static enum err
write_stub(struct stub_writer *w)
{
	unsigned char head[SEGMENT_PAGE_BYTES] = MAGIC;
	struct segment_stub *s = &w->stub;
	enum err e;

	s->file_bytes = (w->source.records + 1) * SEGMENT_PAGE_BYTES;
	s->tail_at =
	    segment_parts_file_offset(w->source.layout.directory_at[0]) -
	    SEGMENT_RECORD_AT;
	if ((e = copy_pages(w, 0, 2 * SEGMENT_PAGE_BYTES)) != ERR_OK ||
	    (e = copy_pages(w, s->tail_at, s->file_bytes)) != ERR_OK ||
	    (e = write_residents(w)) != ERR_OK)
		return e;
	memcpy(head + AT_BLOB, s->blob, BLOB_ID_SIZE - 1);
	be_put64(head + AT_NUMBERS, s->file_bytes);
	be_put64(head + AT_NUMBERS + 8, s->tail_at);
	be_put64(head + AT_NUMBERS + 16, s->resident_blocks);
	be_put64(head + AT_NUMBERS + 24, s->index_at);
	be_put32(head + HEAD_SIZE, segment_part_crc(0, slice(head, HEAD_SIZE)));
	return pwrite(w->draft.fd, head, sizeof(head), 0) == sizeof(head)
		   ? ERR_OK
		   : ERR_IO;
}

enum err
segment_stub_make(const char *dir, const struct segment *s, const char *blob)
{
	struct stub_writer w = {0};
	enum err e = env_err(segment_parts_open(&w.source, dir, s)), closed;
	char *path = xasprintf("%s.stub", w.source.path);

	w.draft.path = path;
	snprintf(w.stub.blob, sizeof(w.stub.blob), "%s", blob);
	if (e == ERR_OK &&
	    (e = segment_parts_load_header(&w.source, 0, s)) == ERR_OK &&
	    (e = segment_parts_load_top(&w.source, 0)) == ERR_OK &&
	    (e = env_err(files_begin(&w.draft))) == ERR_OK) {
		e = write_stub(&w);
		closed = env_err(files_end(&w.draft, e == ERR_OK));
		if (e == ERR_OK && (e = closed) == ERR_OK)
			e = env_err(disposal_replace(
			    path, w.source.path, PERMIT_REWRITTEN));
		disposal_remove(path, PERMIT_NONE);
	}
	segment_parts_close(&w.source);
	buf_fini(&w.packed);
	buf_fini(&w.records);
	buf_fini(&w.residents);
	buf_fini(&w.index);
	free(path);
	return e;
}

void
segment_stub_read_ahead(
    const char *dir, const struct segment_stub *s, uint64_t index)
{
	struct chunk_name c = {.index = index};

	memcpy(c.blob, s->blob, sizeof(s->blob));
	while (++c.index <= index + CHUNK_READ_AHEAD &&
	       c.index * CHUNK_BYTES < s->file_bytes)
		chunk_cache_request(dir, &c);
}

static enum err
read_chunk(const char *dir, const struct chunk_name *c, char *bytes, size_t n)
{
	const int64_t deadline = clock_mono_ms() + CHUNK_CACHE_TIMEOUT_MS;
	enum err e;
	int fd;

	while ((fd = chunk_cache_open(dir, c)) < 0)
		if ((e = chunk_cache_await(dir, deadline)) != ERR_OK)
			return e;
	e = pread(fd, bytes, n, 0) == (ssize_t)n ? ERR_OK : ERR_IO;
	close(fd);
	return e;
}

enum err
segment_stub_expand(const char *dir, const struct segment_stub *s,
    files_step_f *step, void *arg)
{
	struct chunk_name c = {0};
	char *bytes = malloc(CHUNK_BYTES);
	enum err e = bytes == NULL ? ERR_NO_MEMORY : ERR_OK;
	size_t n;

	memcpy(c.blob, s->blob, sizeof(s->blob));
	for (; e == ERR_OK && c.index * CHUNK_BYTES < s->file_bytes;
	     c.index++) {
		n = MIN(CHUNK_BYTES, s->file_bytes - c.index * CHUNK_BYTES);
		segment_stub_read_ahead(dir, s, c.index);
		if ((e = read_chunk(dir, &c, bytes, n)) == ERR_OK &&
		    !step(arg, bytes, n))
			e = ERR_UNAVAILABLE;
	}
	free(bytes);
	return e;
}
