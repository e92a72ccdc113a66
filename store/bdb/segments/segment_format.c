#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/hash.h"
#include "store/bdb/segments/segment_format.h"

#define FORMAT 2

/* Far above any real segment, and low enough that no offset overflows. */
#define MAX_COUNT (UINT64_C(1) << 40)

#define FILTER_BITS        ((uint64_t)SEGMENT_FILTER_BYTES * 8)
#define FILTER_BITS_PER_ID 18
#define FILTER_PROBES      12

/* The low bits of a key of the filter are the number of a piece. */
#define KEY_PIECES (UINT64_C(1) << 16)

/* # is a hexadecimal digit. */
#define NAME_FORM  "segment-############-############-################.db"
#define DRAFT_FORM "segment-################.draft"

static_assert(sizeof(NAME_FORM) <= SEGMENT_NAME_SIZE, "a name fits");
static_assert(SEGMENT_FIELD_BYTES + SEGMENT_PIECE_BLOCKS * SEGMENT_ENTRY_BYTES +
		      SEGMENT_CRC_BYTES <=
		  SEGMENT_RECORD_BYTES,
    "a piece fits in a record");

bool
segment_eq(const struct segment *a, const struct segment *b)
{
	return a->first == b->first && a->end == b->end &&
	       a->generation == b->generation &&
	       memcmp(a->hash, b->hash, sizeof(a->hash)) == 0;
}

void
segment_file_name(char name[SEGMENT_NAME_SIZE], const struct segment *s)
{
	snprintf(name, SEGMENT_NAME_SIZE,
	    "segment-%012" PRIx64 "-%012" PRIx64 "-%016" PRIx64 ".db", s->first,
	    s->end, be_get64(s->hash));
}

char *
segment_file_path(const char *dir, const struct segment *s)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, s);
	return xasprintf("%s/%s", dir, name);
}

void
segment_parse_name(struct segment *s, const char *name)
{
	char *rest;

	assert(segment_file_is_named(name));
	s->first = strtoull(strchr(name, '-') + 1, &rest, 16);
	s->end = strtoull(rest + 1, &rest, 16);
	be_put64(s->hash, strtoull(rest + 1, NULL, 16));
}

void
segment_draft_name(char name[SEGMENT_NAME_SIZE])
{
	struct guid random;

	guid_random(&random);
	snprintf(name, SEGMENT_NAME_SIZE, "segment-%016" PRIx64 ".draft",
	    be_get64(random.b));
}

static bool
has_form(const char *name, const char *form)
{
	for (; *name != '\0' && *form != '\0'; name++, form++)
		if (*form == '#' ? strchr("0123456789abcdef", *name) == NULL
				 : *name != *form)
			return false;
	return *name == *form;
}

bool
segment_file_is_named(const char *name)
{
	return has_form(name, NAME_FORM);
}

bool
segment_file_is_draft(const char *name)
{
	return has_form(name, DRAFT_FORM);
}

static uint64_t
divide_up(uint64_t n, uint64_t by)
{
	return (n + by - 1) / by;
}

static uint64_t
next_record(uint64_t offset)
{
	return divide_up(offset, SEGMENT_RECORD_BYTES) * SEGMENT_RECORD_BYTES;
}

/* Returns where it ends. */
static uint64_t
place_directory(struct segment_layout *l, int copy, uint64_t at)
{
	l->directory_at[copy] = at;
	l->top_at[copy] = at + l->pieces * SEGMENT_RECORD_BYTES;
	return next_record(l->top_at[copy] + l->pieces * SEGMENT_FIELD_BYTES +
			   SEGMENT_CRC_BYTES);
}

void
segment_layout_derive(struct segment_layout *l)
{
	l->pieces = divide_up(l->blocks, SEGMENT_PIECE_BLOCKS);
	l->filter_pages =
	    divide_up(l->segment.events * FILTER_BITS_PER_ID, FILTER_BITS);
	l->header_at[0] = 0;
	l->blocks_end = SEGMENT_RECORD_BYTES + l->segment.bytes +
			l->blocks * SEGMENT_CRC_BYTES;
	l->filter_at = place_directory(l, 0, next_record(l->blocks_end));
	l->header_at[1] = place_directory(
	    l, 1, l->filter_at + l->filter_pages * SEGMENT_RECORD_BYTES);
}

void
segment_layout_encode(
    unsigned char header[SEGMENT_HEADER_BYTES], const struct segment_layout *l)
{
	const struct segment *s = &l->segment;

	be_put32(header, FORMAT);
	be_put64(header + 4, s->first);
	be_put64(header + 12, s->end);
	be_put64(header + 20, s->generation);
	be_put64(header + 28, s->events);
	be_put64(header + 36, s->bytes);
	be_put64(header + 44, (uint64_t)s->min_time);
	be_put64(header + 52, (uint64_t)s->max_time);
	be_put64(header + 60, l->blocks);
	memcpy(header + 68, s->hash, SEGMENT_HASH_SIZE);
}

bool
segment_layout_decode(
    struct segment_layout *l, const unsigned char header[SEGMENT_HEADER_BYTES])
{
	struct segment *s = &l->segment;

	s->first = be_get64(header + 4);
	s->end = be_get64(header + 12);
	s->generation = be_get64(header + 20);
	s->events = be_get64(header + 28);
	s->bytes = be_get64(header + 36);
	s->min_time = (int64_t)be_get64(header + 44);
	s->max_time = (int64_t)be_get64(header + 52);
	l->blocks = be_get64(header + 60);
	memcpy(s->hash, header + 68, SEGMENT_HASH_SIZE);
	if (be_get32(header) != FORMAT || s->events > MAX_COUNT ||
	    s->bytes > MAX_COUNT || l->blocks > s->events ||
	    l->blocks > s->bytes)
		return false;
	segment_layout_derive(l);
	return true;
}

size_t
segment_layout_piece_blocks(const struct segment_layout *l, uint64_t piece)
{
	assert(piece < l->pieces);
	return piece + 1 < l->pieces
		   ? SEGMENT_PIECE_BLOCKS
		   : (size_t)(l->blocks - piece * SEGMENT_PIECE_BLOCKS);
}

uint32_t
segment_part_crc(uint64_t offset, struct slice part)
{
	unsigned char place[8];
	uLong crc;

	be_put64(place, offset);
	crc = crc32_z(0, place, sizeof(place));
	if (part.n > 0) /* zlib starts over at a null pointer */
		crc = crc32_z(crc, (const unsigned char *)part.p, part.n);
	return (uint32_t)crc;
}

/* Clients choose ids, and some just count. */
uint64_t
segment_filter_key(const struct guid *id, uint64_t block)
{
	const uint64_t hash =
	    hash_mix(hash_mix(be_get64(id->b)) ^ be_get64(id->b + 8));

	return hash * KEY_PIECES + block / SEGMENT_PIECE_BLOCKS % KEY_PIECES;
}

uint64_t
segment_filter_page(uint64_t key, uint64_t pages)
{
	return key / KEY_PIECES % pages;
}

void
segment_filter_add(unsigned char page[SEGMENT_FILTER_BYTES], uint64_t key)
{
	uint64_t bit;
	int i;

	for (i = 0; i < FILTER_PROBES; i++) {
		key = hash_mix(key);
		bit = key % FILTER_BITS;
		page[bit / 8] |= (unsigned char)(1U << bit % 8);
	}
}

bool
segment_filter_has(const unsigned char page[SEGMENT_FILTER_BYTES], uint64_t key)
{
	uint64_t bit;
	int i;

	for (i = 0; i < FILTER_PROBES; i++) {
		key = hash_mix(key);
		bit = key % FILTER_BITS;
		if ((page[bit / 8] & 1U << bit % 8) == 0)
			return false;
	}
	return true;
}
