/*
 * The input as damage to a segment's file.  If its first byte is odd, the
 * checksums are made to fit, so that the numbers behind them are reached.  Each
 * edit then is a page, a place in it, and a byte to combine with what is there.
 */
#include "config.h"

#include <assert.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/files.h"
#include "store/bdb/segments/segment_format.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

#define BLOCKS    3
#define PAGES     9
#define EDIT_SIZE 3

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static char *scratch, *path;
static struct segment_layout layout = {
    .segment = {.end = BLOCKS + 1}, .blocks = BLOCKS};
static struct buf blocks[BLOCKS];
static unsigned char sound[PAGES][SEGMENT_PAGE_BYTES];

static void
remove_scratch(void)
{
	unlink(path);
	rmdir(scratch);
}

static void
add_block(struct segment_writer *w, uint64_t position)
{
	struct buf records = {0};
	struct new_event e;

	assert(new_event_init(&e, &(struct event){.type = slice_str("t")}) ==
	       ERR_OK);
	new_event_place(&e, position, 1);
	block_add(&records, &(struct block_record){1, (int64_t)position,
				slice_str("s"), slice(e.record, e.record_len)});
	assert(block_pack(&blocks[position], buf_slice(&records)) == ERR_OK);
	assert(segment_writer_add(w, buf_slice(&records),
		   buf_slice(&blocks[position])) == ERR_OK);
	new_event_fini(&e);
	buf_fini(&records);
}

static void
make_sound_file(void)
{
	const char *tmp = getenv("TMPDIR");
	char name[SEGMENT_NAME_SIZE];
	struct segment_writer *w;
	uint64_t i;
	FILE *f;

	scratch = xasprintf("%s/rill-fuzz.XXXXXX", tmp != NULL ? tmp : "/tmp");
	assert(mkdtemp(scratch) != NULL);
	assert(segment_writer_new(&w, scratch) == ERR_OK);
	for (i = 0; i < BLOCKS; i++)
		add_block(w, i);
	assert(segment_writer_finish(w, &layout.segment) == ERR_OK);
	segment_writer_free(&w);
	segment_layout_derive(&layout);
	segment_file_name(name, &layout.segment);
	path = xasprintf("%s/%s", scratch, name);
	atexit(remove_scratch);
	assert((f = fopen(path, "r")) != NULL);
	assert(fread(sound, sizeof(sound), 1, f) == 1);
	fclose(f);
}

static void
seal_part(unsigned char file[][SEGMENT_PAGE_BYTES], uint64_t offset, size_t n)
{
	unsigned char *part =
	    file[offset / SEGMENT_RECORD_BYTES + 1] + SEGMENT_RECORD_AT;

	be_put32(part + n, segment_part_crc(offset, slice(part, n)));
}

static void
write_damaged_file(const uint8_t *p, size_t n, bool is_sealed)
{
	static unsigned char file[PAGES][SEGMENT_PAGE_BYTES];
	FILE *f = fopen(path, "r+");
	int copy;

	memcpy(file, sound, sizeof(file));
	for (; n >= EDIT_SIZE; p += EDIT_SIZE, n -= EDIT_SIZE)
		file[p[0] % PAGES][p[1]] ^= p[2];
	for (copy = 0; is_sealed && copy < SEGMENT_COPIES; copy++) {
		seal_part(file, layout.header_at[copy], SEGMENT_HEADER_BYTES);
		seal_part(file, layout.top_at[copy], SEGMENT_FIELD_BYTES);
		seal_part(file, layout.directory_at[copy],
		    SEGMENT_FIELD_BYTES + BLOCKS * SEGMENT_ENTRY_BYTES);
	}
	assert(f != NULL && fwrite(file, sizeof(file), 1, f) == 1);
	fclose(f);
}

static bool
keep_quiet(void *arg)
{
	(void)arg;
	return false;
}

/* False: a block cannot be read. */
static bool
read_blocks(bool is_sealed)
{
	const struct segment_user user = {.is_current = keep_quiet};
	struct segment_block block;
	struct id_candidates candidates = {0};
	struct segment_file *f;
	struct buf packed = {0};
	uint64_t i, found = 0;

	if (segment_file_open(&f, scratch, &layout.segment, &user) != ERR_OK)
		return false;
	for (i = 0; i < BLOCKS; i++) {
		if (segment_file_find(f, i, &block, &user) != ERR_OK ||
		    segment_file_read(f, &block, &packed, &user) != ERR_OK)
			continue;
		assert(block.first <= i && i <= block.last);
		assert(is_sealed ||
		       slice_eq(buf_slice(&packed), buf_slice(&blocks[i])));
		found++;
	}
	segment_file_find_id(scratch, &layout.segment, &candidates, &user);
	assert(candidates.ranges.n > 0 || is_sealed);
	buf_fini(&candidates.ranges);
	segment_file_close(&f);
	buf_fini(&packed);
	return found == BLOCKS;
}

static void
on_damage(void *arg, const struct segment_damage *damage)
{
	(void)arg;
	assert(
	    damage->first <= damage->end && damage->end <= layout.segment.end);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	const struct segment_check check = {.on_damage = on_damage};
	bool is_readable;
	enum err e;

	if (n == 0)
		return 0;
	if (scratch == NULL)
		make_sound_file();
	write_damaged_file(data + 1, n - 1, data[0] & 1);
	is_readable = read_blocks(data[0] & 1);
	e = segment_file_check(scratch, &layout.segment, &check);
	assert(e == ERR_CORRUPT || (e == ERR_OK && is_readable));
	return 0;
}
