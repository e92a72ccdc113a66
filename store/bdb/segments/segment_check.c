#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "store/bdb/segments/segment_hash.h"
#include "store/bdb/segments/segment_parts.h"
#include "store/events/block.h"

struct checker {
	const struct segment *segment;
	const struct segment_check *check;
	struct segment_parts parts;
	struct buf packed, records;
	struct segment_hash hash;
	uint64_t bytes_read;
	bool is_damaged, has_lost_events;
	bool is_replaced; /* and cut short, which is no damage */

	/* Damaged blocks in a row, which are reported as one.  None: bytes is
	 * 0. */
	struct segment_block run;
};

/* Takes over the sentence. */
static void
report_damage(struct checker *c, uint64_t first, uint64_t end, char *sentence)
{
	const struct segment_damage damage = {first, end, sentence};

	c->is_damaged = true;
	c->has_lost_events |= first < end;
	c->is_replaced |= segment_parts_is_replaced(&c->parts);
	if (!c->is_replaced)
		c->check->on_damage(c->check->arg, &damage);
	free(sentence);
}

static void
report_loss(struct checker *c, const char *part, struct segment_block lost)
{
	report_damage(c, lost.first, lost.last + 1,
	    xasprintf(
		"%s: the %s at byte %" PRIu64 " is damaged, so the events "
		"from position %" PRIu64 " to %" PRIu64 " cannot be read.",
		c->parts.path, part, segment_parts_file_offset(lost.offset),
		lost.first, lost.last));
}

static void
report_redundant(struct checker *c, const char *part, uint64_t offset)
{
	report_damage(c, c->segment->first, c->segment->first,
	    xasprintf("%s: the %s at byte %" PRIu64
		      " is damaged. No event is affected.",
		c->parts.path, part, segment_parts_file_offset(offset)));
}

static void
report_run(struct checker *c)
{
	if (c->run.bytes > 0)
		report_loss(c, "data", c->run);
	c->run.bytes = 0;
}

/*
 * Given how reading each copy of a part went, report one that is damaged while
 * the other is not.  ERR_CORRUPT: both are, and the caller reports it.
 */
static enum err
compare_copies(struct checker *c, const char *part,
    const enum err errs[SEGMENT_COPIES], const uint64_t at[SEGMENT_COPIES])
{
	int copy;

	if (errs[0] == ERR_NO_MEMORY || errs[1] == ERR_NO_MEMORY)
		return ERR_NO_MEMORY;
	if (errs[0] != ERR_OK && errs[1] != ERR_OK)
		return ERR_CORRUPT;
	for (copy = 0; copy < SEGMENT_COPIES; copy++)
		if (errs[copy] != ERR_OK)
			report_redundant(c, part, at[copy]);
	return ERR_OK;
}

static bool
may_proceed(struct checker *c, uint64_t bytes)
{
	c->bytes_read += bytes;
	return c->check->proceed == NULL ||
	       c->check->proceed(c->check->arg, c->bytes_read);
}

static bool
fits_block(struct slice records, const struct segment_block *block)
{
	struct block_record record;
	uint64_t next = block->first;

	while (block_next(&records, &record)) {
		if (block_record_position(&record) < next)
			return false;
		next = block_record_position(&record) + 1;
	}
	return records.n == 0 && next == block->last + 1;
}

static enum err
hash_block(struct checker *c, const struct segment_block *block)
{
	const enum err err = block_unpack(&c->records, buf_slice(&c->packed));

	if (err != ERR_OK)
		return err;
	if (!fits_block(buf_slice(&c->records), block))
		return ERR_CORRUPT;
	segment_hash_add(&c->hash, buf_slice(&c->records));
	return ERR_OK;
}

static enum err
check_block(struct checker *c, const struct segment_block *block)
{
	enum err err = segment_parts_read_block(&c->parts, block, &c->packed);

	if (err == ERR_OK && !c->check->skips_hash)
		err = hash_block(c, block);
	if (err == ERR_NO_MEMORY)
		return err;
	if (err == ERR_OK)
		report_run(c);
	else if (c->run.bytes == 0)
		c->run = *block;
	else
		c->run.last = block->last;
	return may_proceed(c, block->bytes) ? ERR_OK : ERR_UNAVAILABLE;
}

/* Check a piece of the directory, and its blocks. */
static enum err
check_piece(struct checker *c, uint64_t index)
{
	struct segment_piece copies[SEGMENT_COPIES];
	const struct segment_piece *piece;
	enum err errs[SEGMENT_COPIES], err;
	uint64_t at[SEGMENT_COPIES];
	struct segment_block block;
	size_t i;
	int copy;

	for (copy = 0; copy < SEGMENT_COPIES; copy++) {
		at[copy] = c->parts.layout.directory_at[copy] +
			   index * SEGMENT_RECORD_BYTES;
		errs[copy] = segment_parts_read_piece(
		    &c->parts, copy, index, &copies[copy]);
	}
	if ((err = compare_copies(c, "directory", errs, at)) == ERR_CORRUPT) {
		report_run(c);
		report_loss(c, "directory",
		    (struct segment_block){
			.first = segment_parts_piece_first(&c->parts, index),
			.last = c->parts.top[index],
			.offset = at[0]});
		return ERR_OK;
	}
	if (c->parts.stub.blob[0] != '\0')
		return err;
	piece = &copies[errs[0] == ERR_OK ? 0 : 1];
	for (i = 0; err == ERR_OK && i < piece->n; i++) {
		block = segment_piece_block(piece, i);
		err = check_block(c, &block);
	}
	return err;
}

/* Only the first damaged page is reported. */
static enum err
check_filter(struct checker *c)
{
	const struct segment_layout *l = &c->parts.layout;
	unsigned char page[SEGMENT_FILTER_BYTES];
	enum err err;
	uint64_t i;

	for (i = 0; i < l->filter_pages; i++) {
		err = segment_parts_read_filter(&c->parts, i, page);
		if (err == ERR_NO_MEMORY)
			return err;
		if (err != ERR_OK) {
			report_redundant(c, "filter of event ids",
			    l->filter_at + i * SEGMENT_RECORD_BYTES);
			break;
		}
		if (!may_proceed(c, sizeof(page)))
			return ERR_UNAVAILABLE;
	}
	return ERR_OK;
}

static void
check_hash(struct checker *c)
{
	unsigned char hash[SEGMENT_HASH_SIZE];

	segment_hash_finish(&c->hash, hash);
	if (!c->has_lost_events &&
	    memcmp(hash, c->segment->hash, sizeof(hash)) != 0)
		report_damage(c, c->segment->first, c->segment->end,
		    xasprintf("%s: its events are not those that were written.",
			c->parts.path));
}

/* ERR_CORRUPT: no block can be found, which has been reported. */
static enum err
check_header_and_top(struct checker *c)
{
	struct segment_parts *p = &c->parts;
	const struct segment *s = c->segment;
	struct segment_block all = {.first = s->first, .last = s->end - 1};
	enum err errs[SEGMENT_COPIES], err;
	int copy;

	/* The first copy comes last, so that it counts, as it does for readers.
	 */
	for (copy = SEGMENT_COPIES - 1; copy >= 0; copy--)
		errs[copy] = segment_parts_load_header(p, copy, s);
	err = compare_copies(c, "header", errs, p->layout.header_at);
	if (err == ERR_CORRUPT)
		report_loss(c, "header", all);
	if (err != ERR_OK)
		return err;
	for (copy = SEGMENT_COPIES - 1; copy >= 0; copy--)
		errs[copy] = segment_parts_load_top(p, copy);
	err = compare_copies(c, "directory", errs, p->layout.top_at);
	all.offset = p->layout.top_at[0];
	if (err == ERR_CORRUPT)
		report_loss(c, "directory", all);
	return err;
}

/* So that what is read comes from the disk. */
static void
drop_cached_pages(const char *path)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	close(fd);
}

static enum err
check_file(struct checker *c)
{
	enum err err;
	uint64_t i;

	drop_cached_pages(c->parts.path);
	err = check_header_and_top(c);
	for (i = 0; err == ERR_OK && i < c->parts.layout.pieces; i++)
		err = check_piece(c, i);
	if (err != ERR_OK)
		return err;
	report_run(c);
	if (segment_stub_check(c->parts.fd, &c->parts.stub) == ERR_CORRUPT)
		report_redundant(c, "copy of system events", 0);
	if (!c->check->skips_hash && c->parts.stub.blob[0] == '\0')
		check_hash(c);
	return check_filter(c);
}

enum err
segment_file_check(
    const char *dir, const struct segment *s, const struct segment_check *check)
{
	struct checker c = {.segment = s, .check = check};
	const int r = segment_parts_open(&c.parts, dir, s);
	enum err err = ERR_OK;

	segment_hash_init(&c.hash);
	if (r == 0)
		err = check_file(&c);
	else if (r == ENOMEM || r == EMFILE || r == ENFILE)
		err = ERR_NO_MEMORY; /* that says nothing about the file */
	else
		report_damage(&c, s->first, s->end,
		    xasprintf("%s: %s, so the events from position %" PRIu64
			      " to %" PRIu64 " cannot be read.",
			c.parts.path, strerror(r), s->first, s->end - 1));
	buf_fini(&c.packed);
	buf_fini(&c.records);
	segment_parts_close(&c.parts);
	if (c.is_replaced)
		return segment_file_check(dir, s, check);
	return err == ERR_OK && c.is_damaged ? ERR_CORRUPT : err;
}
