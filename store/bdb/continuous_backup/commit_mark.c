#include "config.h"

#include <sys/param.h>

#include "lib/be.h"
#include "lib/clock.h"
#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/bdb/handles.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"

#define KEY slice("\0\153", 2)

void
commit_mark_encode(
    unsigned char out[COMMIT_MARK_SIZE], const struct commit_mark *m)
{
	be_put64(out, m->sequence);
	be_put64(out + 8, (uint64_t)m->time);
	be_put64(out + 16, (uint64_t)m->previous_time);
	be_put64(out + 24, m->position);
	be_put64(out + 32, m->shipped);
}

struct commit_mark
commit_mark_decode(const unsigned char raw[COMMIT_MARK_SIZE])
{
	return (struct commit_mark){be_get64(raw),
	    (int64_t)(be_get64(raw + 8) & INT64_MAX),
	    (int64_t)(be_get64(raw + 16) & INT64_MAX), be_get64(raw + 24),
	    be_get64(raw + 32)};
}

bool
commit_mark_follows(
    const struct commit_mark *m, const struct commit_mark *previous)
{
	return m->sequence == previous->sequence + 1 &&
	       m->previous_time == previous->time;
}

enum err
commit_mark_get(struct txn *tx, void *mark)
{
	unsigned char raw[COMMIT_MARK_SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);

	*(struct commit_mark *)mark = commit_mark_decode(raw);
	if (e == ERR_OK && v.n != sizeof(raw))
		return ERR_CORRUPT;
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

enum err
commit_mark_touch(struct txn *tx, void *unused)
{
	(void)unused;
	tx->needs_mark = true;
	return ERR_OK;
}

enum err
commit_mark_advance(struct txn *tx, void *unused)
{
	unsigned char raw[COMMIT_MARK_SIZE];
	struct counters counters;
	struct commit_mark m;
	enum err e = commit_mark_get(tx, &m);
	uint64_t shipped;

	(void)unused;
	if (e != ERR_OK || (m.sequence == 0 && !tx->needs_mark) ||
	    (e = tbl_counters_get(tx, &counters)) != ERR_OK)
		return e;
	shipped = atomic_load(&tx->env->shared->journal.shipped);
	m.shipped = MIN(MAX(m.shipped, shipped), m.sequence);
	m.sequence++;
	m.previous_time = m.time;
	m.time = tx->time != 0 ? tx->time : clock_now_ticks();
	m.position = counters.position;
	commit_mark_encode(raw, &m);
	return tbl_put(tx, TABLE_INDEXES, KEY, slice(raw, sizeof(raw)));
}

bool
commit_mark_next(struct slice *rest, struct marked_commit *c)
{
	struct slice after = *rest;
	struct written_row row;

	while (write_set_next(&after, &row))
		if (row.table == TABLE_INDEXES &&
		    row.value.n == COMMIT_MARK_SIZE && slice_eq(row.key, KEY)) {
			c->mark = commit_mark_decode(
			    (const unsigned char *)row.value.p);
			c->rows = slice(rest->p, rest->n - after.n);
			*rest = after;
			return true;
		}
	return false;
}
