#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "store/bdb/segments/block_ids.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/check_ahead.h"
#include "store/bdb/segments/segment_hash.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"
#include "store/maintenance/verify_rows.h"
#include "store/process/store.h"

struct verify_segments {
	struct verify *v;
	uint64_t position;
	struct segment segment; /* that has it */
	char *dir;
	struct buf plan;   /* a struct planned_check for each closed segment */
	bool *is_hash_due; /* for each: all but its hash has been checked */
	size_t next;       /* in the plan */
	struct check_ahead *ahead;
	bool is_damaged;
	struct buf sentences; /* each with its NUL */

	/* Of the events that are added. */
	size_t hashing; /* the index of their segment in the plan */
	uint64_t hashed_end;
	struct segment_hash hash;

	/* Of the open segment. */
	struct stored_block block;
	struct buf records;
	bool has_block; /* it was found */
};

/* NULL: the plan ends before it. */
static const struct planned_check *
planned(const struct verify_segments *c, size_t i)
{
	const struct planned_check *all = (const void *)c->plan.p;

	return i < c->plan.n / sizeof(*all) ? &all[i] : NULL;
}

static enum err
find_segment(struct txn *tx, void *arg)
{
	struct verify_segments *c = arg;

	return tbl_segments_find(tx, c->position, &c->segment);
}

static void
note_damage(void *arg, const struct segment_damage *damage)
{
	struct verify_segments *c = arg;

	buf_add(&c->sentences, damage->sentence, strlen(damage->sentence) + 1);
}

static bool
show_progress(void *arg, uint64_t bytes)
{
	(void)bytes;
	verify_add(((struct verify_segments *)arg)->v, 0);
	return true;
}

/* Have the agent's segment checker look at it, and mend it. */
static void
tell_agent(struct verify *v, uint64_t position)
{
	struct env *env;

	if (v->store == NULL || store_enter(v->store, 0, &env) != ERR_OK)
		return;
	block_reader_put_failure(env, position);
	store_exit(v->store, ERR_OK);
	v->has_told_agent = true;
}

/* The file of a segment that is replaced meanwhile only seems damaged. */
static enum err
check_segment(struct verify_segments *c, bool skips_hash)
{
	const struct segment_check how = {.on_damage = note_damage,
	    .proceed = show_progress,
	    .arg = c,
	    .skips_hash = skips_hash};
	const struct segment checked = c->segment;
	size_t at;
	enum err e;

	buf_reset(&c->sentences);
	e = check_ahead_take(c->ahead, &checked, &how);
	if (e == ERR_CORRUPT) {
		if ((e = verify_run(c->v, find_segment, c)) != ERR_OK ||
		    memcmp(&checked, &c->segment, sizeof(checked)) != 0)
			return e;
		for (at = 0; !buf_failed(&c->sentences) && at < c->sentences.n;
		     at += strlen(c->sentences.p + at) + 1)
			verify_fault(c->v, "%s", c->sentences.p + at);
		tell_agent(c->v, checked.first);
		e = buf_error(&c->sentences);
	}
	c->position = checked.end;
	return e;
}

static enum err
check_closed(struct verify_segments *c)
{
	const uint64_t faults = c->v->faults;
	const struct planned_check *p;
	enum err e;

	while (
	    (p = planned(c, c->next)) != NULL && p->segment.end <= c->position)
		c->next++;
	if (p == NULL || !p->skips_hash ||
	    !segment_eq(&p->segment, &c->segment))
		return check_segment(c, false);
	e = check_segment(c, true);
	c->is_hash_due[c->next] = c->v->faults == faults;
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
	struct verify_segments *c = arg;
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

/* A txn_body_f.  In a store in use, the block may be one that is aborted. */
static enum err
check_block_ids(struct txn *tx, void *arg)
{
	struct verify_segments *c = arg;
	const struct open_row row = {.first = c->block.key.first,
	    .last = c->block.key.last,
	    .unpacked = buf_slice(&c->records)};
	const enum err e = tbl_block_ids_check(tx, &row);

	if (e != ERR_CORRUPT)
		return e;
	verify_fault(c->v,
	    "A search by id may miss the events at positions %" PRIu64
	    " to %" PRIu64 ".",
	    row.first, row.last);
	return ERR_OK;
}

/* ERR_NO_EVENT: no block can be found from here on. */
static enum err
check_open_block(struct verify_segments *c)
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
	return e == ERR_OK && c->v->is_alone
		   ? verify_run(c->v, check_block_ids, c)
		   : ERR_OK;
}

static enum err
check_next(struct verify_segments *c)
{
	const enum err e = verify_run(c->v, find_segment, c);

	if (e == ERR_NO_EVENT)
		return check_open_block(c);
	return e == ERR_OK ? check_closed(c) : e;
}

/* The events of a segment with removals do not make up its hash. */
static enum err
plan_checks(struct txn *tx, void *arg)
{
	struct verify_segments *c = arg;
	struct planned_check p = {0};
	uint64_t removal;
	enum err e;

	if (c->dir == NULL)
		c->dir = xstrdup(env_dir(tx->env));
	buf_reset(&c->plan);
	while (
	    (e = tbl_segments_find(tx, p.segment.end, &p.segment)) == ERR_OK) {
		removal = p.segment.first;
		e = tbl_segments_next_removal(tx, &removal, &c->records);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		p.skips_hash = e == ERR_NO_EVENT || removal >= p.segment.end;
		buf_add(&c->plan, &p, sizeof(p));
	}
	return e == ERR_NO_EVENT ? buf_error(&c->plan) : e;
}

enum err
verify_segments_start(struct verify_segments **out, struct verify *v)
{
	struct verify_segments *c = *out = xcalloc(1, sizeof(*c));
	const enum err e = verify_run(v, plan_checks, c);
	const size_t n = c->plan.n / sizeof(struct planned_check);

	c->v = v;
	c->is_hash_due = xcalloc(n + 1, sizeof(*c->is_hash_due));
	segment_hash_init(&c->hash);
	if (e == ERR_OK)
		c->ahead = check_ahead_start(c->dir, planned(c, 0), n);
	return e;
}

enum err
verify_segments_advance(
    struct verify_segments *c, uint64_t end, uint64_t *checked)
{
	const uint64_t faults = c->v->faults;
	enum err e = ERR_OK;

	while (e == ERR_OK && c->position < end)
		e = check_next(c);
	if (e == ERR_NO_EVENT) {
		c->position = UINT64_MAX;
		e = ERR_OK;
	}
	*checked = c->position;
	c->is_damaged |= c->v->faults > faults;
	return e == ERR_OK && c->is_damaged ? ERR_CORRUPT : e;
}

/* Compare the hashes of the segments before a position; returns the next. */
static const struct planned_check *
end_hashes(struct verify_segments *c, uint64_t position)
{
	unsigned char hash[SEGMENT_HASH_SIZE];
	const struct planned_check *p;

	while ((p = planned(c, c->hashing)) != NULL &&
	       p->segment.end <= position) {
		segment_hash_finish(&c->hash, hash);
		if (memcmp(hash, p->segment.hash, sizeof(hash)) == 0)
			c->is_hash_due[c->hashing] = false;
		segment_hash_init(&c->hash);
		c->hashing++;
	}
	return p;
}

void
verify_segments_add(struct verify_segments *c, const struct block_record *r)
{
	const uint64_t position = block_record_position(r);
	const struct planned_check *p = end_hashes(c, position);

	if (p == NULL || !p->skips_hash || position < c->hashed_end)
		return;
	c->hashed_end = position + 1;
	buf_reset(&c->records);
	block_add(&c->records, r);
	segment_hash_add(&c->hash, buf_slice(&c->records));
}

enum err
verify_segments_finish(struct verify_segments *c, uint64_t end)
{
	const uint64_t faults = c->v->faults;
	enum err e = verify_segments_advance(c, end, &end);
	size_t i;

	if (e == ERR_CORRUPT && c->is_damaged)
		e = ERR_OK;
	end_hashes(c, UINT64_MAX);
	for (i = 0; e == ERR_OK && planned(c, i) != NULL; i++) {
		c->segment = planned(c, i)->segment;
		c->position = c->segment.first;
		if (c->is_hash_due[i])
			e = check_segment(c, false);
	}
	c->is_damaged |= c->v->faults > faults;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

bool
verify_segments_are_damaged(const struct verify_segments *c)
{
	return c->is_damaged;
}

void
verify_segments_free(struct verify_segments **cp)
{
	struct verify_segments *c = *cp;

	if (c == NULL)
		return;
	*cp = NULL;
	check_ahead_free(&c->ahead);
	buf_fini(&c->plan);
	free(c->is_hash_due);
	buf_fini(&c->block.bytes);
	buf_fini(&c->records);
	buf_fini(&c->sentences);
	free(c->dir);
	free(c);
}
