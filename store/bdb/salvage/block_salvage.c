#include "config.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/clock.h"
#include "lib/files/files.h"
#include "store/bdb/checksum.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/env_log.h"
#include "store/bdb/recovery/log_check.h"
#include "store/bdb/salvage/block_salvage.h"
#include "store/bdb/salvage/table_salvage.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/segments/segment_parts.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

/* The positions from the first record to the last.  False: it is no block. */
static bool
find_span(struct slice records, struct position_range *span)
{
	struct block_record r;
	struct event ev;

	for (*span = (struct position_range){0}; block_next(&records, &r);) {
		if (event_decode(&ev, r.event) != ERR_OK ||
		    ev.position < span->end || r.stream_id == 0)
			return false;
		if (span->end == 0)
			span->first = ev.position;
		span->end = ev.position + 1;
	}
	return records.n == 0 && span->end > 0;
}

/* Add a file's bytes, from a part of each page on.  Bad sectors are zeros. */
static enum err
load_pages(const char *dir, const char *name, size_t from, struct buf *bytes)
{
	char *path = xasprintf("%s/%s", dir, name);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	char page[SEGMENT_PAGE_BYTES];
	struct stat st;
	off_t at;

	free(path);
	if (fd < 0)
		return errno == ENOENT ? ERR_OK : ERR_IO;
	if (fstat(fd, &st) != 0 || !buf_reserve(bytes, (size_t)st.st_size))
		st.st_size = 0;
	for (at = 0; at < st.st_size; at += SEGMENT_PAGE_BYTES) {
		memset(page, 0, sizeof(page));
		if (pread(fd, page, sizeof(page), at) < 0)
			memset(page, 0, sizeof(page));
		buf_add(bytes, page + from, sizeof(page) - from);
	}
	close(fd);
	return buf_error(bytes);
}

struct segment_scan {
	const struct block_salvage *salvage;
	struct segment named;
	struct buf records;
	uint64_t next;   /* the position after the last block */
	uint64_t offset; /* where the block after that would be */
};

/* ERR_CORRUPT: it only looks like a block. */
static enum err
take_frame(struct segment_scan *s, struct slice stream, struct slice frame)
{
	const uint64_t offset = (uint64_t)(frame.p - stream.p);
	const uint64_t end = offset + frame.n + SEGMENT_CRC_BYTES;
	struct salvaged_block b;
	enum err e;

	if (end > stream.n ||
	    be_get32((const unsigned char *)frame.p + frame.n) !=
		segment_part_crc(offset, frame))
		return ERR_CORRUPT;
	if ((e = block_unpack(&s->records, frame)) != ERR_OK)
		return e;
	b.records = buf_slice(&s->records);
	if (!find_span(b.records, &b.positions) ||
	    b.positions.first < s->next || b.positions.end > s->named.end)
		return ERR_CORRUPT;
	if (offset == s->offset)
		b.positions.first = s->next;
	s->next = b.positions.end;
	s->offset = end;
	return s->salvage->each(s->salvage->arg, &b);
}

static enum err
scan_frames(struct segment_scan *s, struct slice stream)
{
	struct slice rest = stream, frame;
	enum err e = ERR_OK;

	while ((e == ERR_OK || e == ERR_CORRUPT) &&
	       block_find_packed(rest, &frame)) {
		e = take_frame(s, stream, frame);
		rest = slice_from(rest,
		    (size_t)(frame.p - rest.p) + (e == ERR_OK ? frame.n : 1));
	}
	return e == ERR_CORRUPT ? ERR_OK : e;
}

static enum err
read_offloaded_block(struct segment_scan *s, const struct segment_parts *p,
    struct segment_block block)
{
	struct salvaged_block b = {.positions = {block.first, block.last + 1}};
	struct buf packed = {0};
	enum err e;

	while ((e = segment_parts_read_block(p, &block, &packed)) ==
		   ERR_OFFLOADED &&
	       chunk_cache_await(p->dir) == ERR_OK)
		continue;
	chunk_cache_release();
	if (e == ERR_OK)
		e = block_unpack(&s->records, buf_slice(&packed));
	buf_fini(&packed);
	if (e != ERR_OK)
		return e == ERR_CORRUPT ? ERR_OK : e;
	b.records = buf_slice(&s->records);
	s->next = b.positions.end;
	s->offset = block.offset + block.bytes + SEGMENT_CRC_BYTES;
	return s->salvage->each(s->salvage->arg, &b);
}

static enum err
scan_stub(struct segment_scan *s, struct segment_parts *p)
{
	struct segment_piece piece;
	enum err e = ERR_OK;
	uint64_t index;
	size_t i;

	if (segment_parts_load_top(p, 0) != ERR_OK &&
	    segment_parts_load_top(p, 1) != ERR_OK)
		return ERR_OK;
	for (index = 0; e == ERR_OK && index < p->layout.pieces; index++) {
		if (segment_parts_read_piece(p, 0, index, &piece) != ERR_OK &&
		    segment_parts_read_piece(p, 1, index, &piece) != ERR_OK)
			continue;
		for (i = 0; e == ERR_OK && i < piece.n; i++)
			e = read_offloaded_block(
			    s, p, segment_piece_block(&piece, i));
	}
	return e;
}

static enum err
scan_whole_file(struct segment_scan *s, const char *dir, const char *name)
{
	struct buf bytes = {0};
	enum err e = load_pages(dir, name, SEGMENT_RECORD_AT, &bytes);

	if (e == ERR_OK && bytes.n > SEGMENT_RECORD_BYTES)
		e = scan_frames(
		    s, slice_from(buf_slice(&bytes), SEGMENT_RECORD_BYTES));
	buf_fini(&bytes);
	return e;
}

/*
 * Only a header tells that no block is missing at either end.  Another one than
 * the name promises is that of a file which was copied over this one.
 */
enum err
block_salvage_segment(
    const char *dir, const char *name, const struct block_salvage *salvage)
{
	struct segment_scan s = {
	    .salvage = salvage, .offset = SEGMENT_RECORD_BYTES};
	struct segment_parts p;
	bool has_header;
	enum err e = ERR_OK;

	segment_parse_name(&s.named, name);
	s.next = s.named.first;
	has_header = segment_parts_open(&p, dir, &s.named) == 0 &&
		     (segment_parts_load_header(&p, 0, NULL) == ERR_OK ||
			 segment_parts_load_header(&p, 1, NULL) == ERR_OK);
	if (has_header && p.layout.segment.first != s.named.first)
		s.offset = 0;
	if (p.stub.blob[0] == '\0')
		e = scan_whole_file(&s, dir, name);
	else if (has_header)
		e = scan_stub(&s, &p);
	if (e == ERR_OK && has_header && s.offset == p.layout.blocks_end &&
	    p.layout.segment.end == s.named.end && s.next < s.named.end)
		e = salvage->each(
		    salvage->arg, &(struct salvaged_block){
				      .positions = {s.next, s.named.end}});
	segment_parts_close(&p);
	buf_fini(&s.records);
	return e;
}

/* Pass the value of a row on, if it is one of the open segment. */
static enum err
take_open_row(
    const struct block_salvage *salvage, struct slice value, struct buf *room)
{
	struct salvaged_block b;
	struct open_row row;
	enum err e = tbl_open_segment_decode(&row, value);

	if (e == ERR_OK && row.tail_bytes == 0)
		e = block_unpack(room, row.records);
	if (e != ERR_OK)
		return e == ERR_CORRUPT ? ERR_OK : e;
	b.records = row.tail_bytes == 0 ? buf_slice(room) : row.records;
	if (!find_span(b.records, &b.positions) ||
	    b.positions.first < row.first)
		return ERR_OK;
	b.positions.first = row.first;
	return salvage->each(salvage->arg, &b);
}

enum err
block_salvage_open_segment(
    const struct table_salvage *table, const struct block_salvage *salvage)
{
	struct salvage_cursor c = {.table = table};
	struct buf records = {0};
	enum err e;

	while ((e = salvage_cursor_next(&c)) == ERR_OK &&
	       (e = take_open_row(salvage, c.value, &records)) == ERR_OK)
		continue;
	salvage_cursor_fini(&c);
	buf_fini(&records);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Offsets in the bodies of records (5.3.28, db/db.src and txn/txn.src). */
#define AT_TRANSACTION 4
#define AT_EARLIER     8 /* the file with its previous record; 0: none */
#define AT_OPERATION   16
#define AT_PAGE_BEFORE 28 /* in a chain of overflow pages */
#define AT_ITEM        36 /* a length, and so many bytes */

#define COMMIT_RECORD   10
#define ROW_RECORD      41
#define OVERFLOW_RECORD 43

#define COMMIT 1

/* The low byte of these operations is the page's type. */
#define ADD_ITEM     1
#define ADD_OVERFLOW 3

/* Writers take turns, so the rows of one transaction stand together. */
struct log_scan {
	const struct block_salvage *salvage;
	uint32_t transaction;
	struct buf values; /* that it has added, back to back */
	struct buf starts; /* of those, each a size_t */
	struct buf records;
	uint32_t first, last; /* the numbers of the files */
};

static uint32_t
record_field(struct slice body, size_t at)
{
	return at + sizeof(uint32_t) > body.n
		   ? 0
		   : le32toh(checksum_field((const unsigned char *)body.p, at));
}

/* The bytes whose length stands at an offset; none if they do not fit. */
static struct slice
record_item(struct slice body, size_t at)
{
	const size_t n = record_field(body, at), from = at + sizeof(uint32_t);

	return from + n <= body.n ? slice(body.p + from, n) : slice("", 0);
}

static enum err
end_transaction(struct log_scan *s, bool counts)
{
	const size_t *starts = (const void *)s->starts.p;
	const size_t n = counts ? s->starts.n / sizeof(*starts) : 0;
	enum err e =
	    buf_failed(&s->starts) ? ERR_NO_MEMORY : buf_error(&s->values);
	size_t i;

	for (i = 0; e == ERR_OK && i < n; i++)
		e = take_open_row(s->salvage,
		    slice(s->values.p + starts[i],
			(i + 1 < n ? starts[i + 1] : s->values.n) - starts[i]),
		    &s->records);
	buf_reset(&s->values);
	buf_reset(&s->starts);
	return e;
}

static void
add_value(struct log_scan *s, struct slice bytes, bool is_continued)
{
	if (bytes.n > 0 && !is_continued)
		buf_add(&s->starts, &s->values.n, sizeof(s->values.n));
	buf_add_slice(&s->values, bytes);
}

/* Which table a row is of stands elsewhere; only events pass for a block. */
static enum err
take_record(struct log_scan *s, struct slice body)
{
	const uint32_t type = record_field(body, 0);
	const uint32_t transaction = record_field(body, AT_TRANSACTION);
	const uint32_t operation = record_field(body, AT_OPERATION);
	const struct slice item = record_item(body, AT_ITEM);
	enum err e = ERR_OK;

	if (transaction == s->transaction && type == COMMIT_RECORD)
		return end_transaction(s, operation == COMMIT);
	if (transaction == s->transaction
		? record_field(body, AT_EARLIER) == 0
		: type == ROW_RECORD || type == OVERFLOW_RECORD) {
		e = end_transaction(s, false);
		s->transaction = transaction;
	}
	if (type == OVERFLOW_RECORD && operation >> 8 == ADD_OVERFLOW)
		add_value(s, item, record_field(body, AT_PAGE_BEFORE) != 0);
	else if (type == ROW_RECORD && operation >> 8 == ADD_ITEM)
		add_value(s,
		    record_item(body, AT_ITEM + sizeof(uint32_t) + item.n),
		    false);
	return e;
}

static size_t
count_zeros(struct slice bytes)
{
	static const char zeros[512];
	size_t n = 0;

	while (bytes.n - n >= sizeof(zeros) &&
	       memcmp(bytes.p + n, zeros, sizeof(zeros)) == 0)
		n += sizeof(zeros);
	return n;
}

static enum err
scan_log_file(struct log_scan *s, struct slice file, bool is_whole)
{
	bool is_in_step = true;
	enum err e = ERR_OK;
	size_t at, n;

	for (at = 0; e == ERR_OK && at < file.n; at += MAX(n, 1)) {
		if ((n = log_check_record_bytes(file, at)) == 0) {
			is_in_step = false;
			n = count_zeros(slice_from(file, at));
			n -= MIN(n, LOG_CHECK_HEAD_BYTES);
			continue;
		}
		if (!is_in_step)
			e = end_transaction(s, !is_whole);
		is_in_step = true;
		if (e == ERR_OK)
			e = take_record(
			    s, slice(file.p + at + LOG_CHECK_HEAD_BYTES,
				   n - LOG_CHECK_HEAD_BYTES));
	}
	return e;
}

/* A files_each_f. */
static bool
note_log_file(void *arg, const char *name)
{
	struct log_scan *s = arg;

	if (data_files_is_log(name)) {
		s->first = MIN(s->first, env_log_number(name));
		s->last = MAX(s->last, env_log_number(name));
	}
	return true;
}

enum err
block_salvage_log(
    const char *dir, bool is_whole, const struct block_salvage *salvage)
{
	struct log_scan s = {.salvage = salvage, .first = UINT32_MAX};
	enum err e =
	    (errno = files_each(dir, note_log_file, &s)) == 0 ? ERR_OK : ERR_IO;
	char name[ENV_LOG_NAME_SIZE];
	struct buf file = {0};
	uint64_t number;

	for (number = s.first; e == ERR_OK && number <= s.last; number++) {
		env_copy_log_name(name, (uint32_t)number);
		buf_reset(&file);
		if ((e = load_pages(dir, name, 0, &file)) == ERR_OK)
			e = scan_log_file(&s, buf_slice(&file), is_whole);
	}
	if (e == ERR_OK)
		e = end_transaction(&s, !is_whole);
	buf_fini(&file);
	buf_fini(&s.values);
	buf_fini(&s.starts);
	buf_fini(&s.records);
	return e;
}
