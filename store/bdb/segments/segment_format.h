/*
 * segment_format - what is where in the file of a closed segment.
 *
 * The file is a queue database with one record on each page.  Its records make
 * up one stream of bytes, which has these *parts*:
 *
 *   header      format 4 | first 8 | end 8 | generation 8 | events 8 |
 *               bytes 8 | min time 8 | max time 8 | blocks 8 | hash 32
 *   blocks      packed, back to back
 *   directory   pieces, each: offset of its first block 6, and for each block
 *               last position 6 | offset of its end 6
 *   top         the last position of each piece 6
 *   filter      pages of a Bloom filter of each event's id and piece
 *   directory, top and header once more
 *
 * Integers are big-endian.  Every part is followed by a CRC-32 of its offset
 * and its bytes.  All but blocks begin a record, so no page has both copies of
 * one.
 *
 * Private to the files that implement segment_file.h and block_ids.h.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_FORMAT_H
#define STORE_BDB_SEGMENTS_SEGMENT_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/bdb/segments/segment_file.h"

/*
 * Page 0 is the library's own.  Each other page has the library's header, a
 * byte of flags, and the record.
 */
#define SEGMENT_PAGE_BYTES   4096
#define SEGMENT_RECORD_AT    29
#define SEGMENT_RECORD_BYTES (SEGMENT_PAGE_BYTES - SEGMENT_RECORD_AT)

/* How a line of the log ends that says that events cannot be read. */
#define SEGMENT_ADVICE \
	"; unless the node mends it, stop it and run `rillctl repair`"

#define SEGMENT_COPIES       2
#define SEGMENT_CRC_BYTES    4
#define SEGMENT_HEADER_BYTES (68 + SEGMENT_HASH_SIZE)
#define SEGMENT_FIELD_BYTES  ((size_t)6) /* of the directory and the top */
#define SEGMENT_ENTRY_BYTES  (2 * SEGMENT_FIELD_BYTES)
#define SEGMENT_PIECE_BLOCKS 338 /* in every piece but the last */
#define SEGMENT_FILTER_BYTES (SEGMENT_RECORD_BYTES - SEGMENT_CRC_BYTES)

/* Offsets are in the stream of bytes. */
struct segment_layout {
	struct segment segment;
	uint64_t blocks;

	/* What follows from those. */
	uint64_t pieces, filter_pages;
	uint64_t blocks_end, filter_at;
	uint64_t directory_at[SEGMENT_COPIES], top_at[SEGMENT_COPIES];
	uint64_t header_at[SEGMENT_COPIES];
};

/* Fill in what follows from segment and blocks. */
void segment_layout_derive(struct segment_layout *);

void segment_layout_encode(
    unsigned char header[SEGMENT_HEADER_BYTES], const struct segment_layout *);

/* False: it is of another format, or no file can have these numbers. */
bool segment_layout_decode(
    struct segment_layout *, const unsigned char header[SEGMENT_HEADER_BYTES]);

/* How many blocks a piece of the directory lists. */
size_t segment_layout_piece_blocks(
    const struct segment_layout *, uint64_t piece);

uint32_t segment_part_crc(uint64_t offset, struct slice part);

/* What the filter has for an id in the piece of the block with this index. */
uint64_t segment_filter_key(const struct guid *, uint64_t block);

/* All keys of an id are on one page, so one read tells its pieces. */
uint64_t segment_filter_page(uint64_t key, uint64_t pages);

void segment_filter_add(unsigned char page[SEGMENT_FILTER_BYTES], uint64_t key);
bool segment_filter_has(
    const unsigned char page[SEGMENT_FILTER_BYTES], uint64_t key);

/* Fill in what a name tells: first, end, and the start of the hash. */
void segment_parse_name(struct segment *, const char *name);

/* A new name of which segment_file_is_draft() is true. */
void segment_draft_name(char name[SEGMENT_NAME_SIZE]);

#endif
