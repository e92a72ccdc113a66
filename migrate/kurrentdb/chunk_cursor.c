#include "config.h"

#include <sys/param.h>

#include "migrate/kurrentdb/chunk_cursor.h"

#define LENGTH_SIZE sizeof(int32_t)

/* A record's length, type and version come before its position. */
#define AT_POSITION (LENGTH_SIZE + 2)
#define HEAD_SIZE   (AT_POSITION + sizeof(int64_t))

/* Servers write up to 16 MiB, and one build of 24.10 twice as much. */
#define MAX_RECORD ((uint64_t)33 << 20)

/* Transactions follow each other closely, so seeks are mostly short. */
#define NEAR_BYTES   4096
#define NEAR_ENTRIES 128

#define MAX_PEEK (CHUNK_WINDOW - NEAR_BYTES)

#define BAD_LENGTH "the record is damaged: its length is out of range"
#define BAD_MAP    "the position map is damaged"

struct map_entry {
	uint64_t offset, position;
};

void
chunk_cursor_close(struct chunk_cursor *c)
{
	if (c->chunk != NULL)
		folder_file_close(&c->file);
	c->chunk = NULL;
	buf_fini(&c->large);
}

bool
chunk_cursor_open(struct chunk_cursor *c, const struct chunk *chunk,
    struct folder_error *error)
{
	chunk_cursor_close(c);
	c->chunk = chunk;
	c->next_offset = CHUNK_HEADER;
	c->next_entry = c->min_position = 0;
	c->records.end = c->map.end = 0;
	return folder_file_open(&c->file, chunk->path, error);
}

/* Up to MAX_PEEK bytes at an offset.  NULL: see the file's error. */
static const char *
peek_bytes(const struct folder_file *f, struct chunk_window *w, uint64_t offset,
    size_t n)
{
	uint64_t end;

	if (offset < w->start || offset + n > w->end) {
		w->start = offset > NEAR_BYTES ? offset - NEAR_BYTES : 0;
		w->end = 0;
		end = w->start + CHUNK_WINDOW;
		if (end > f->size && offset + n <= f->size)
			end = f->size;
		if (!folder_file_read(
			f, w->start, w->bytes, (size_t)(end - w->start)))
			return NULL;
		w->end = end;
	}
	return w->bytes + (offset - w->start);
}

static uint64_t
entry_offset(const struct chunk *chunk, uint64_t i)
{
	return chunk->records_end + i * chunk->map_entry_size;
}

/* The entry after the last one stands for the end of the chunk. */
static bool
read_map_entry(struct chunk_cursor *c, uint64_t i, struct map_entry *entry)
{
	const struct chunk *chunk = c->chunk;
	uint64_t at = entry_offset(chunk, i), offset, position;
	const char *p;

	*entry = (struct map_entry){chunk->records_end, chunk->end};
	if (i >= chunk->map_count)
		return true;
	p = peek_bytes(&c->file, &c->map, at, chunk->map_entry_size);
	if (p == NULL)
		return false;
	offset = (uint64_t)log_record_int32(p);
	p += sizeof(int32_t);
	position = (uint64_t)(chunk->map_entry_size == 2 * sizeof(int32_t)
				  ? log_record_int32(p)
				  : log_record_int64(p));
	if (offset >= chunk->records_end - CHUNK_HEADER ||
	    position >= chunk->end - chunk->start)
		return folder_file_refuse(&c->file, at, BAD_MAP);
	entry->offset = CHUNK_HEADER + offset;
	entry->position = chunk->start + position;
	return true;
}

/* A binary search that first looks on both sides of the cursor. */
static bool
seek_in_map(struct chunk_cursor *c, uint64_t position)
{
	uint64_t low = 0, high = c->chunk->map_count, i;
	struct map_entry entry;

	while (low < high) {
		i = c->next_entry + NEAR_ENTRIES;
		if (i >= high && c->next_entry >= NEAR_ENTRIES)
			i = c->next_entry - NEAR_ENTRIES;
		if (i < low || i >= high)
			i = low + (high - low) / 2;
		if (!read_map_entry(c, i, &entry))
			return false;
		if (entry.position < position)
			low = i + 1;
		else
			high = i;
	}
	if (!read_map_entry(c, low, &entry))
		return false;
	c->next_entry = low;
	c->next_offset = entry.offset;
	return true;
}

bool
chunk_cursor_seek(struct chunk_cursor *c, uint64_t position)
{
	c->min_position = position;
	if (c->chunk->is_scavenged)
		return seek_in_map(c, position);
	c->next_offset = CHUNK_HEADER + position - c->chunk->start;
	return true;
}

/* A record's size with both lengths, which must fit in space.  0: failure. */
static size_t
read_record_size(struct chunk_cursor *c, uint64_t offset, uint64_t space)
{
	const char *p = peek_bytes(&c->file, &c->records, offset, LENGTH_SIZE);
	uint64_t n;

	if (p == NULL)
		return 0;
	n = (uint64_t)log_record_int32(p);
	if (n > 0 && n <= MAX_RECORD && n + 2 * LENGTH_SIZE <= space)
		return (size_t)n + 2 * LENGTH_SIZE;
	folder_file_refuse(&c->file, offset, BAD_LENGTH);
	return 0;
}

bool
chunk_cursor_seek_last(struct chunk_cursor *c)
{
	uint64_t end = c->chunk->records_end;
	size_t n = read_record_size(c, end - LENGTH_SIZE, end - CHUNK_HEADER);

	c->next_offset = end - n;
	return n > 0;
}

uint64_t
chunk_cursor_position(const struct chunk_cursor *c)
{
	return c->chunk->start + c->next_offset - CHUNK_HEADER;
}

/*
 * Find the size of a record that starts at the offset and has its closing
 * length before end; 0 if there is none.  Unless a record is expected there, it
 * must also have the right position.
 */
static bool
measure_record(
    struct chunk_cursor *c, uint64_t offset, uint64_t end, uint64_t *size)
{
	const uint64_t position = c->chunk->start + offset - CHUNK_HEADER;
	const char *p = peek_bytes(&c->file, &c->records, offset, HEAD_SIZE);
	uint64_t n;

	*size = 0;
	if (p == NULL)
		return false;
	n = (uint64_t)log_record_int32(p);
	if (n == 0 || n > end - offset - 2 * LENGTH_SIZE ||
	    (offset != c->next_offset &&
		(uint64_t)log_record_int64(p + AT_POSITION) != position))
		return true;
	p = peek_bytes(
	    &c->file, &c->records, offset + LENGTH_SIZE + n, LENGTH_SIZE);
	if (p != NULL && (uint64_t)log_record_int32(p) == n)
		*size = n + 2 * LENGTH_SIZE;
	return p != NULL;
}

bool
chunk_cursor_seek_written_end(struct chunk_cursor *c)
{
	const uint64_t end = MIN(c->chunk->records_end, c->file.size);
	uint64_t offset = c->next_offset, size;

	for (; offset + HEAD_SIZE <= end; offset += MAX(size, 1)) {
		if (!measure_record(c, offset, end, &size))
			return false;
		if (size > 0)
			c->next_offset = offset + size;
	}
	return true;
}

bool
chunk_cursor_has_next(const struct chunk_cursor *c)
{
	return c->next_offset < c->chunk->records_end;
}

static const char *
read_record_bytes(struct chunk_cursor *c, size_t n)
{
	if (c->large.p != NULL)
		buf_fini(&c->large);
	if (n <= MAX_PEEK)
		return peek_bytes(&c->file, &c->records, c->offset, n);
	if (!buf_reserve(&c->large, n)) {
		folder_error_set(c->file.error, buf_error(&c->large),
		    "not enough memory for a record of %zu bytes", n);
		return NULL;
	}
	c->large.n = n;
	return folder_file_read(&c->file, c->offset, c->large.p, n) ? c->large.p
								    : NULL;
}

static bool
check_position(struct chunk_cursor *c)
{
	struct map_entry entry = {
	    c->offset, c->chunk->start + c->offset - CHUNK_HEADER};

	if (c->chunk->is_scavenged && !read_map_entry(c, c->next_entry, &entry))
		return false;
	if (entry.offset != c->offset || entry.position < c->min_position)
		return folder_file_refuse(
		    &c->file, entry_offset(c->chunk, c->next_entry), BAD_MAP);
	if (entry.position != c->record.position)
		return folder_file_refuse(&c->file, c->offset,
		    "the record is damaged: its position does not match its "
		    "place in the log");
	c->next_entry++;
	c->min_position = entry.position + 1;
	return true;
}

bool
chunk_cursor_next(struct chunk_cursor *c)
{
	const char *p, *why;
	size_t n;

	c->offset = c->next_offset;
	n = read_record_size(c, c->offset, c->chunk->records_end - c->offset);
	if (n == 0 || (p = read_record_bytes(c, n)) == NULL)
		return false;
	if (memcmp(p, p + n - LENGTH_SIZE, LENGTH_SIZE) != 0)
		return folder_file_refuse(&c->file, c->offset,
		    "the record is damaged: the lengths before and after it "
		    "differ");
	why = log_record_decode(
	    &c->record, slice(p + LENGTH_SIZE, n - 2 * LENGTH_SIZE));
	if (why != NULL)
		return folder_file_refuse(&c->file, c->offset, why);
	c->next_offset += n;
	return check_position(c);
}
