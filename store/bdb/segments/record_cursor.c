#include "config.h"

#include <sys/param.h>

#include "store/bdb/segments/record_cursor.h"

/* The file may be another store's, so its damage is the caller's to report. */
static bool
is_never_current(void *unused)
{
	(void)unused;
	return false;
}

static const struct segment_user quiet = {.is_current = is_never_current};

enum err
record_cursor_open(struct record_cursor *c, const char *dir)
{
	record_cursor_rewind(c, 0);
	return segment_file_open(&c->file, dir, &c->segment, &quiet);
}

void
record_cursor_rewind(struct record_cursor *c, uint64_t position)
{
	c->next = MAX(position, c->segment.first);
	c->rest = slice("", 0);
}

static enum err
load_next_block(struct record_cursor *c)
{
	struct segment_block block;
	struct block_record r;
	enum err e;

	if (c->next >= c->segment.end)
		return ERR_NO_EVENT;
	if (c->is_of_residents)
		e = segment_file_read_residents(c->file, c->next, &c->records);
	else if ((e = segment_file_find(c->file, c->next, &block, &quiet)) ==
		     ERR_OK &&
		 (e = segment_file_read(c->file, &block, &c->packed, &quiet)) ==
		     ERR_OK)
		e = block_unpack(&c->records, buf_slice(&c->packed));
	if (e == ERR_NO_EVENT)
		c->next = c->segment.end;
	if (e != ERR_OK)
		return e;
	for (c->rest = buf_slice(&c->records); block_next(&c->rest, &r);)
		c->next = MAX(c->next, block_record_position(&r) + 1);
	e = c->rest.n == 0 && c->records.n > 0 ? ERR_OK : ERR_CORRUPT;
	c->rest = buf_slice(&c->records);
	return e;
}

enum err
record_cursor_seek(struct record_cursor *c, uint64_t position,
    struct block_record *r, uint64_t *found)
{
	struct slice after;
	enum err e;

	do {
		for (after = c->rest; block_next(&after, r); c->rest = after)
			if ((*found = block_record_position(r)) >= position)
				return ERR_OK;
	} while ((e = load_next_block(c)) == ERR_OK);
	*found = c->segment.end;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

void
record_cursor_close(struct record_cursor *c)
{
	segment_file_close(&c->file);
	buf_fini(&c->packed);
	buf_fini(&c->records);
	*c = (struct record_cursor){.file = NULL};
}
