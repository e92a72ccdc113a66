#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/disposal.h"
#include "lib/files/lease_guard.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/segment_parts.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/events/block.h"
#include "store/events/derived_name.h"
#include "store/events/event_record.h"
#include "store/events/field_erasure.h"
#include "store/events/link_format.h"
#include "store/events/name.h"

#define MAGIC      "RillStub"
#define AT_BLOB    8
#define AT_NUMBERS 32
#define HEAD_SIZE  64
#define ENTRY_SIZE 24

/* The second part of page 0. */
#define AT_MORE   (HEAD_SIZE + SEGMENT_CRC_BYTES)
#define AT_BACKUP 24 /* in it */
#define MORE_SIZE (AT_BACKUP + sizeof(struct stub_backup))

#define DERIVED_SIZE 8

#define SLICE_BYTES ((size_t)8 << 10)
#define DIGEST_SIZE ((size_t)16)
#define SLICES      (CHUNK_BYTES / SLICE_BYTES) /* of a chunk */
#define PROOFS_SIZE (sizeof(struct envelope_salt) + SLICES * DIGEST_SIZE)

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
	unsigned char more[MORE_SIZE + SEGMENT_CRC_BYTES];
	const unsigned char *n = raw + AT_NUMBERS;
	struct segment_stub s;

	*stub = (struct segment_stub){0};
	if (!read_checked(fd, 0, raw, HEAD_SIZE) ||
	    memcmp(raw, MAGIC, AT_BLOB) != 0)
		return false;
	s = (struct segment_stub){.file_bytes = be_get64(n),
	    .tail_at = be_get64(n + 8),
	    .resident_blocks = be_get64(n + 16),
	    .index_at = be_get64(n + 24)};
	if (read_checked(fd, AT_MORE, more, MORE_SIZE)) {
		s.proofs_at = be_get64(more);
		s.derived_streams = be_get64(more + 8);
		s.derived_at = be_get64(more + 16);
	}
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

bool
segment_stub_find_backup(
    const char *dir, const struct segment *s, struct stub_backup *backup)
{
	unsigned char more[MORE_SIZE + SEGMENT_CRC_BYTES];
	struct segment_parts p;
	const bool says = segment_parts_open(&p, dir, s) == 0 &&
			  p.stub.blob[0] != '\0' &&
			  read_checked(p.fd, AT_MORE, more, MORE_SIZE);

	segment_parts_close(&p);
	if (!says)
		return false;
	memcpy(backup, more + AT_BACKUP, sizeof(*backup));
	backup->url[STUB_PATH_SIZE - 1] = '\0';
	backup->key_file[STUB_PATH_SIZE - 1] = '\0';
	return backup->url[0] != '\0';
}

bool
segment_stub_may_have_derived(
    int fd, const struct segment_stub *s, uint64_t stream_id)
{
	unsigned char raw[DERIVED_SIZE + SEGMENT_CRC_BYTES];
	uint64_t low = 0, high = s->derived_streams, middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (!read_checked(fd, s->derived_at + middle * sizeof(raw), raw,
			DERIVED_SIZE) ||
		    be_get64(raw) == stream_id)
			return true;
		if (be_get64(raw) < stream_id)
			low = middle + 1;
		else
			high = middle;
	}
	return s->proofs_at == 0;
}

static void
digest_slice(unsigned char digest[DIGEST_SIZE], struct slice bytes)
{
	struct sha256_ctx sha;

	sha256_init(&sha);
	sha256_update(&sha, bytes.n, (const uint8_t *)bytes.p);
	sha256_digest(&sha, DIGEST_SIZE, digest);
}

/* The proof of a range is the hash of its slices' digests. */
void
segment_stub_add_range(
    int fd, const struct segment_stub *s, struct chunk_request *r)
{
	const size_t first = r->part.offset / SLICE_BYTES,
		     end = howmany(r->part.offset + r->part.bytes, SLICE_BYTES),
		     n = sizeof(r->salt) + end * DIGEST_SIZE;
	const uint64_t left = s->file_bytes - r->part.index * CHUNK_BYTES;
	unsigned char proofs[PROOFS_SIZE];
	struct sha256_ctx sha;

	assert(first < end && end <= SLICES);
	if (s->proofs_at == 0 ||
	    pread(fd, proofs, n,
		(off_t)(s->proofs_at + r->part.index * PROOFS_SIZE)) !=
		(ssize_t)n)
		return;
	memcpy(&r->salt, proofs, sizeof(r->salt));
	sha256_init(&sha);
	sha256_update(&sha, (end - first) * DIGEST_SIZE,
	    proofs + sizeof(r->salt) + first * DIGEST_SIZE);
	sha256_digest(&sha, sizeof(r->proof), r->proof);
	r->range_offset = (uint32_t)(first * SLICE_BYTES);
	r->range_bytes =
	    (uint32_t)(MIN(end * SLICE_BYTES, left) - r->range_offset);
}

bool
segment_stub_proves(const struct chunk_request *r, struct slice range)
{
	unsigned char digest[DIGEST_SIZE], proof[CHUNK_PROOF_SIZE];
	struct sha256_ctx sha;
	size_t at;

	sha256_init(&sha);
	for (at = 0; at < range.n; at += SLICE_BYTES) {
		digest_slice(digest,
		    slice(range.p + at, MIN(SLICE_BYTES, range.n - at)));
		sha256_update(&sha, sizeof(digest), digest);
	}
	sha256_digest(&sha, sizeof(proof), proof);
	return range.n == r->range_bytes &&
	       memcmp(proof, r->proof, sizeof(proof)) == 0;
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
	const struct stub_origin *origin;
	struct segment_stub stub;
	struct files_draft draft;
	struct buf packed, records; /* of the block in hand */
	struct buf residents, index;
	struct buf derived; /* ids of streams, some of them repeated */
	uint64_t last;      /* resident position */
};

/*
 * What projections compute can be as large as the events themselves.  The
 * versions of a projection "a-state" are named like the states of "a".
 */
static bool
is_resident(const struct block_record *r)
{
	const struct slice stream = r->stream;
	struct event ev;

	if (event_decode(&ev, r->event) == ERR_OK &&
	    ((ev.flags & (EVENT_ERASED | EVENT_LOST)) != 0 ||
		event_has_erased_fields(stream, &ev) ||
		(derived_name_is_result(stream) &&
		    slice_is(ev.type, "$ProjectionUpdated"))))
		return true;
	return name_is_system(stream) &&
	       !slice_starts(stream, NAME_OF_STATES) &&
	       !derived_name_is_result(stream) &&
	       !slice_starts(stream, "$stats-");
}

/* It covers all that store/access/result_streams.c takes for a result. */
static bool
may_be_derived(const struct block_record *r)
{
	static const char stamp[] = "$projection";
	struct event ev;

	return event_decode(&ev, r->event) != ERR_OK ||
	       slice_is(ev.type, LINK_TYPE) || slice_is(ev.type, "$Eof") ||
	       slice_starts(ev.type, "Result") ||
	       (ev.metadata.n > 0 && memmem(ev.metadata.p, ev.metadata.n, stamp,
					 sizeof(stamp) - 1) != NULL);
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
	for (rest = buf_slice(&w->records); block_next(&rest, &r);) {
		if (may_be_derived(&r))
			buf_add(&w->derived, &r.stream_id, sizeof(r.stream_id));
		if (is_resident(&r)) {
			block_add(&w->residents, &r);
			w->last = block_record_position(&r);
		}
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
write_proofs(struct stub_writer *w, uint64_t chunk)
{
	const uint64_t end = MIN((chunk + 1) * CHUNK_BYTES, w->stub.file_bytes);
	unsigned char proofs[PROOFS_SIZE];
	size_t n, size = sizeof(struct envelope_salt);
	char bytes[SLICE_BYTES];
	uint64_t at;

	memcpy(proofs, &w->origin->salts[chunk], size);
	for (at = chunk * CHUNK_BYTES; at < end; at += n, size += DIGEST_SIZE) {
		n = (size_t)MIN(SLICE_BYTES, end - at);
		if (pread(w->source.fd, bytes, n, (off_t)at) != (ssize_t)n)
			return ERR_IO;
		digest_slice(proofs + size, slice(bytes, n));
	}
	return env_err(files_add(&w->draft, proofs, size));
}

static int
compare_ids(const void *first, const void *second)
{
	const uint64_t *a = first, *b = second;

	return (*a > *b) - (*a < *b);
}

static enum err
write_derived(struct stub_writer *w)
{
	const uint64_t *ids = (const void *)w->derived.p;
	const size_t n = w->derived.n / sizeof(*ids);
	unsigned char entry[DERIVED_SIZE + SEGMENT_CRC_BYTES];
	size_t i;

	if (n == 0 || buf_failed(&w->derived))
		return buf_error(&w->derived);
	qsort(w->derived.p, n, sizeof(*ids), compare_ids);
	buf_reset(&w->index);
	for (i = 0; i < n; i++) {
		if (i > 0 && ids[i] == ids[i - 1])
			continue;
		be_put64(entry, ids[i]);
		be_put32(entry + DERIVED_SIZE,
		    segment_part_crc(0, slice(entry, DERIVED_SIZE)));
		buf_add(&w->index, entry, sizeof(entry));
	}
	w->stub.derived_at = w->draft.n;
	w->stub.derived_streams = w->index.n / sizeof(entry);
	return buf_failed(&w->index)
		   ? buf_error(&w->index)
		   : env_err(files_add(&w->draft, w->index.p, w->index.n));
}

static enum err
write_head(const struct stub_writer *w)
{
	unsigned char head[SEGMENT_PAGE_BYTES] = MAGIC, *more = head + AT_MORE;
	const struct segment_stub *s = &w->stub;

	memcpy(head + AT_BLOB, s->blob, BLOB_ID_SIZE - 1);
	be_put64(head + AT_NUMBERS, s->file_bytes);
	be_put64(head + AT_NUMBERS + 8, s->tail_at);
	be_put64(head + AT_NUMBERS + 16, s->resident_blocks);
	be_put64(head + AT_NUMBERS + 24, s->index_at);
	be_put32(head + HEAD_SIZE, segment_part_crc(0, slice(head, HEAD_SIZE)));
	be_put64(more, s->proofs_at);
	be_put64(more + 8, s->derived_streams);
	be_put64(more + 16, s->derived_at);
	memcpy(more + AT_BACKUP, &w->origin->backup, sizeof(w->origin->backup));
	be_put32(more + MORE_SIZE, segment_part_crc(0, slice(more, MORE_SIZE)));
	lease_check();
	return pwrite(w->draft.fd, head, sizeof(head), 0) == sizeof(head)
		   ? ERR_OK
		   : ERR_IO;
}

static enum err
write_stub(struct stub_writer *w)
{
	struct segment_stub *s = &w->stub;
	uint64_t chunk;
	enum err e;

	s->file_bytes = (w->source.records + 1) * SEGMENT_PAGE_BYTES;
	s->tail_at =
	    segment_parts_file_offset(w->source.layout.directory_at[0]) -
	    SEGMENT_RECORD_AT;
	if ((e = copy_pages(w, 0, 2 * SEGMENT_PAGE_BYTES)) != ERR_OK ||
	    (e = copy_pages(w, s->tail_at, s->file_bytes)) != ERR_OK ||
	    (e = write_residents(w)) != ERR_OK)
		return e;
	s->proofs_at = w->draft.n;
	for (chunk = 0; e == ERR_OK && chunk * CHUNK_BYTES < s->file_bytes;
	     chunk++)
		e = write_proofs(w, chunk);
	return e == ERR_OK && (e = write_derived(w)) == ERR_OK ? write_head(w)
							       : e;
}

enum err
segment_stub_make(
    const char *dir, const struct segment *s, const struct stub_origin *origin)
{
	struct stub_writer w = {.origin = origin};
	enum err e = env_err(segment_parts_open(&w.source, dir, s)), closed;
	char *path = xasprintf("%s.stub", w.source.path);

	w.draft.path = path;
	snprintf(w.stub.blob, sizeof(w.stub.blob), "%s", origin->blob);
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
	buf_fini(&w.derived);
	free(path);
	return e;
}

void
segment_stub_read_ahead(const char *dir, const struct segment_stub *s,
    const struct chunk_request *from)
{
	struct chunk_request r = {.part = from->part, .position = s->position};

	r.part.offset = r.part.bytes = 0;
	for (; r.part.index <= from->part.index + CHUNK_READ_AHEAD &&
	       r.part.index * CHUNK_BYTES < s->file_bytes;
	     r.part.index++)
		chunk_cache_request(dir, &r);
}

static enum err
read_chunk(const char *dir, const struct chunk_request *r, char *bytes)
{
	enum err e = chunk_cache_read(dir, &r->part, bytes);

	if (e == ERR_OFFLOADED) {
		chunk_cache_note_miss(r);
		if (chunk_cache_await(dir) == ERR_OK)
			e = chunk_cache_read(dir, &r->part, bytes);
		chunk_cache_release();
	}
	return e;
}

enum err
segment_stub_expand(const char *dir, const struct segment_stub *s,
    files_step_f *step, void *arg)
{
	struct chunk_request r = {.position = s->position};
	char *bytes = malloc(CHUNK_BYTES);
	enum err e = bytes == NULL ? ERR_NO_MEMORY : ERR_OK;
	uint64_t at;

	memcpy(r.part.blob, s->blob, sizeof(s->blob));
	for (at = 0; e == ERR_OK && at < s->file_bytes; at += CHUNK_BYTES) {
		r.part.index = at / CHUNK_BYTES;
		r.part.bytes = (uint32_t)MIN(CHUNK_BYTES, s->file_bytes - at);
		segment_stub_read_ahead(dir, s, &r);
		if ((e = read_chunk(dir, &r, bytes)) == ERR_OK &&
		    !step(arg, bytes, r.part.bytes))
			e = ERR_UNAVAILABLE;
	}
	free(bytes);
	return e;
}

void
segment_stub_drop_cached(const char *dir, const struct segment_stub *s)
{
	struct chunk_part part = {0};
	uint64_t at;

	memcpy(part.blob, s->blob, sizeof(s->blob));
	for (at = 0; at < s->file_bytes; at += CHUNK_BYTES) {
		part.index = at / CHUNK_BYTES;
		part.bytes = (uint32_t)MIN(CHUNK_BYTES, s->file_bytes - at);
		chunk_cache_drop(dir, &part);
	}
}
