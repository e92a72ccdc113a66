#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/verify_rows.h"

struct check {
	struct verify *v;
	uint64_t position;
	struct segment segment; /* that has it */
	char *dir;
	struct buf sentences; /* each with its NUL */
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
	const struct segment_check how = {note_damage, show_progress, c};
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

enum err
verify_segments(struct verify *v)
{
	struct check c = {.v = v};
	enum err e;

	while ((e = verify_run(v, find_segment, &c)) == ERR_OK &&
	       (e = check_segment(&c)) == ERR_OK)
		continue;
	buf_fini(&c.sentences);
	free(c.dir);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
