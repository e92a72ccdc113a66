/*
 * segment_parts - reading the parts of a segment's file (segment_format.h).
 *
 * The file is read directly, and the system caches it.  A database handle would
 * refuse a record, or the whole file, for one wrong bit in the library's own
 * fields, which no checksum covers.
 *
 * A part is returned only if its checksum is right and its numbers are
 * possible. Errors are ERR_CORRUPT, ERR_NO_MEMORY and ERR_IO, and none is
 * logged.  A stub's block may also be ERR_OFFLOADED.  Private to the files that
 * implement segment_file.h.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_PARTS_H
#define STORE_BDB_SEGMENTS_SEGMENT_PARTS_H

#include "store/bdb/segments/segment_format.h"
#include "store/bdb/segments/segment_stub.h"

struct segment_parts {
	char *dir, *path;
	int fd;
	struct segment_stub
	    stub;         /* offsets are still those of the whole file */
	uint64_t records; /* in the file when it was opened */
	struct segment_layout layout; /* once a header is loaded */
	uint64_t *top; /* once that is: layout.pieces positions */
};

/* Block i lies between offsets i and i + 1, with its checksum. */
struct segment_piece {
	size_t n;
	uint64_t first; /* the first position that it covers */
	uint64_t last[SEGMENT_PIECE_BLOCKS];
	uint64_t offsets[SEGMENT_PIECE_BLOCKS + 1];
};

/* Returns 0, or errno.  Close it in either case. */
int segment_parts_open(
    struct segment_parts *, const char *dir, const struct segment *);
void segment_parts_close(struct segment_parts *);

/* Whether its name now leads to another file. */
bool segment_parts_is_replaced(const struct segment_parts *);

/*
 * Each reads one copy, and needs what the one before has loaded.  A failure
 * leaves what was loaded from the other copy.  expected may be NULL.
 */
enum err segment_parts_load_header(
    struct segment_parts *, int copy, const struct segment *expected);
enum err segment_parts_load_top(struct segment_parts *, int copy);
enum err segment_parts_read_piece(const struct segment_parts *, int copy,
    uint64_t index, struct segment_piece *);

/* The first position that a piece covers; index may be that after the last. */
uint64_t segment_parts_piece_first(
    const struct segment_parts *, uint64_t index);

struct segment_block segment_piece_block(
    const struct segment_piece *, size_t i);

enum err segment_parts_read_block(const struct segment_parts *,
    const struct segment_block *, struct buf *packed);
enum err segment_parts_read_filter(const struct segment_parts *, uint64_t index,
    unsigned char page[SEGMENT_FILTER_BYTES]);

/* Where in the file an offset of the stream is. */
uint64_t segment_parts_file_offset(uint64_t offset);

#endif
