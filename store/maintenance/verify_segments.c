#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"
#include "store/maintenance/verify_rows.h"

struct check {
	struct verify *v;
	uint64_t position;
	struct segment segment; /* that has it */
	char *dir;
	struct buf sentences; /* each with its NUL */

	/* Of the open segment. */
	struct stored_block block;
	struct buf records;
	bool has_block; /* it was found */
};

static enum err
find_segment(struct txn *tx, void *arg)
{
	struct check *c = arg;

	if (c->dir == NULL)
		c->dir = xstrdup(env_dir(tx->env));
	return tbl_segments_find(tx, c->position, &c->segment);
}

static void
note_damage(void *arg, const struct segment_damage *damage)
{
	struct check *c = arg;

	buf_add(&c->sentences, damage->sentence, strlen(damage->sentence) + 1);
}

static bool
show_progress(void *arg, uint64_t bytes)
{
	(void)bytes;
	verify_add(((struct check *)arg)->v, 0);
	return true;
}

/* The file of a segment that is replaced meanwhile only seems damaged. */
static enum err
check_segment(struct check *c)
{
	const struct segment_check how = {
	    .on_damage = note_damage, .proceed = show_progress, .arg = c};
	const struct segment checked = c->segment;
	size_t at;
	enum err e;

	buf_reset(&c->sentences);
	e = segment_file_check(c->dir, &checked, &how);
	if (e == ERR_CORRUPT) {
		if ((e = verify_run(c->v, find_segment, c)) != ERR_OK ||
		    memcmp(&checked, &c->segment, sizeof(checked)) != 0)
			return e;
		for (at = 0; !buf_failed(&c->sentences) && at < c->sentences.n;
		     at += strlen(c->sentences.p + at) + 1)
			verify_fault(c->v, "%s", c->sentences.p + at);
		e = buf_error(&c->sentences);
	}
	c->position = checked.end;
	return e;
}

static bool
has_whole_records(struct slice rest)
{
	struct block_record r;

	while (block_next(&rest, &r))
		continue;
	return rest.n == 0;
}

/* A txn_body_f.  It runs again if a segment was closed meanwhile. */
static enum err
read_block(struct txn *tx, void *arg)
{
	struct check *c = arg;
	enum err e = block_reader_find(tx, c->position, &c->block);

	c->has_block = e == ERR_OK;
	if (c->has_block)
		e = block_reader_unpack(tx, &c->block, &c->records);
	block_reader_release(&c->block);
	if (e == ERR_OK && !has_whole_records(buf_slice(&c->records)))
		e = ERR_CORRUPT;
	return e != ERR_OK && block_reader_is_stale(tx, &c->block)
		   ? ERR_DEADLOCK
		   : e;
}

/* ERR_NO_EVENT: no block can be found from here on. */
static enum err
check_open_block(struct check *c)
{
	const char *file = tables_kind(TABLE_OPEN_SEGMENT)->file;
	const struct block_key *key = &c->block.key;
	const enum err e = verify_run(c->v, read_block, c);

	if (e != ERR_OK && e != ERR_CORRUPT)
		return e;
	if (!c->has_block) {
		verify_fault(c->v,
		    "%s/%s is damaged: the row with position %" PRIu64
		    " cannot be read.",
		    c->dir, file, c->position);
		return ERR_NO_EVENT;
	}
	if (e == ERR_CORRUPT)
		verify_fault(c->v,
		    "%s/%s is damaged: the block with positions %" PRIu64
		    " to %" PRIu64 " cannot be read.",
		    c->dir, file, key->first, key->last);
	c->position = key->last + 1;
	return ERR_OK;
}

static enum err
check_next(struct check *c)
{
	const enum err e = verify_run(c->v, find_segment, c);

	if (e == ERR_NO_EVENT)
		return check_open_block(c);
	return e == ERR_OK ? check_segment(c) : e;
}

enum err
verify_segments(struct verify *v)
{
	struct check c = {.v = v};
	struct counters counters;
	enum err e = verify_run(v, tbl_counters_read, &counters);

	while (e == ERR_OK && c.position < counters.position)
		e = check_next(&c);
	buf_fini(&c.block.bytes);
	buf_fini(&c.records);
	buf_fini(&c.sentences);
	free(c.dir);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
