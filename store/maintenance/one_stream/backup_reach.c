#include "config.h"

#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/continuous_backup/restore_plan.h"
#include "store/maintenance/one_stream/backup_reach.h"
#include "store/process/stats/backup_status.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define SHIP_MS 15000
#define POLL_MS 50

static void
await_answer(const char *dir, int64_t deadline_ms)
{
	while (
	    files_have(dir, DATA_SHIP_REQUEST) && clock_mono_ms() < deadline_ms)
		clock_sleep_ms(POLL_MS);
}

/* Shipped commits may still need a snapshot before they can be restored. */
static bool
is_becoming_safe(const char *dir, int64_t asked)
{
	struct backup_status s;

	return backup_status_read(dir, &s) && s.is_shipper && !s.is_failing &&
	       s.safe_time < asked;
}

/*
 * The status cannot say whether to ask: it trails a change of role, and a
 * backup that has lost an old object is failing, but ships.
 */
void
backup_reach_extend(const char *dir)
{
	const int64_t asked = clock_now_ticks(),
		      deadline_ms = clock_mono_ms() + SHIP_MS;
	struct backup_status s;

	if (!backup_status_read(dir, &s) || s.lag_start == 0)
		return;
	/* The round for another command's request may have begun too early. */
	await_answer(dir, deadline_ms);
	if (files_mark(dir, DATA_SHIP_REQUEST) != 0)
		return;
	await_answer(dir, deadline_ms);
	while (is_becoming_safe(dir, asked) && clock_mono_ms() < deadline_ms)
		clock_sleep_ms(POLL_MS);
}

struct backup_reach
backup_reach_of(const struct restore_plan *p)
{
	return (struct backup_reach){
	    .is_exhausted = p->target.kind == RESTORE_LATEST || p->is_past_end,
	    .store = p->catalog.store,
	    .timeline = p->target.timeline != 0 ? p->timeline->id : 0,
	    .end = p->last.position,
	    .time = p->last.time};
}

struct comparison {
	const struct backup_reach *reach;
	int64_t moment;
	bool is_behind;
};

/* A txn_body_f.  If the next event was scavenged, its time is not known. */
static enum err
compare_next_event(struct txn *tx, void *arg)
{
	struct comparison *c = arg;
	const struct backup_reach *r = c->reach;
	const struct event *next;
	struct backup_state state;
	struct page *pg;
	uint64_t end;
	enum err e;

	c->is_behind = false;
	if ((e = tbl_backup_get(tx, &state)) != ERR_OK ||
	    state.store != r->store ||
	    (r->timeline != 0 && r->timeline != state.timeline) ||
	    (e = stream_end(tx, &end)) != ERR_OK || end <= r->end)
		return e;
	pg = page_new();
	e = stream_all(tx, r->end, 1, pg);
	next = page_count(pg) > 0 ? &page_entry(pg, 0)->event : NULL;
	c->is_behind = next == NULL || next->position != r->end ||
		       next->created <= c->moment;
	page_free(&pg);
	return e;
}

enum err
backup_reach_check(
    struct store *st, const struct backup_reach *r, int64_t moment)
{
	struct comparison c = {.reach = r, .moment = moment};
	const enum err e = r->is_exhausted
			       ? transaction_read(st, compare_next_event, &c)
			       : ERR_OK;

	return e == ERR_OK && c.is_behind ? ERR_BEHIND : e;
}
