#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/files/data_folder.h"
#include "store/bdb/env.h"
#include "store/bdb/recovery/flush_mark.h"
#include "store/bdb/recovery/rollback.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/segments.h"
#include "store/bdb/tables/streams.h"

/* A txn_body_f. */
static enum err
count_taken(struct txn *tx, void *events)
{
	struct counters c;
	uint64_t skipped;
	enum err e;

	if ((e = tbl_counters_get(tx, &c)) == ERR_OK &&
	    (e = tbl_counters_get_skipped(tx, &skipped)) == ERR_OK)
		*(uint64_t *)events = c.position - skipped;
	return e;
}

uint64_t
rollback_count_events(struct env *env)
{
	uint64_t events = 0;

	return txn_run_once(env, TXN_READ, count_taken, &events) == ERR_OK
		   ? events
		   : 0;
}

/* A txn_body_f: get the name of a table that lacks the last event, or NULL. */
static enum err
find_old_table(struct txn *tx, void *arg)
{
	struct stream_record stream;
	struct block_record last;
	const char **file = arg;
	uint64_t position;
	enum err e;

	*file = NULL;
	if ((e = block_reader_end(tx, &position)) != ERR_OK || position == 0 ||
	    (e = event_log_get_local(tx, position - 1, &last)) != ERR_OK)
		return e;
	e = tbl_streams_get(tx, last.stream, &stream);
	if (e == ERR_NO_STREAM ||
	    (e == ERR_OK && !stream.is_deleted && stream.last < last.number))
		*file = DATA_STREAMS;
	else if (e == ERR_OK && (e = tbl_events_position(tx, last.stream_id,
				     last.number, &position)) == ERR_NO_EVENT)
		*file = DATA_POSITIONS;
	return *file != NULL ? ERR_OK : e;
}

/* Its rows count the packed events before them, but not those of the tail. */
static enum err
count_open_events(struct txn *tx, uint64_t from, uint64_t *events)
{
	struct open_row first, row;
	enum err e;

	*events = 0;
	if ((e = tbl_open_segment_find(tx, from, &first, NULL)) != ERR_OK ||
	    (e = tbl_open_segment_last(tx, &row)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	*events = row.events_before - first.events_before;
	for (from = row.tail_bytes > 0 ? row.tail_first : row.first;
	     (e = tbl_open_segment_find(tx, from, &row, NULL)) == ERR_OK;
	     from = row.last + 1)
		*events += row.events;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * A txn_body_f.  ERR_BEHIND: the segments end early and have too few events.
 * Positions may be skipped, and removed events are counted until a rewrite.
 */
static enum err
check_events_stored(struct txn *tx, void *unused)
{
	struct segment s = {0};
	uint64_t end, taken, open, stored = 0;
	struct counters c;
	enum err e;

	(void)unused;
	if ((e = tbl_counters_get(tx, &c)) != ERR_OK ||
	    (e = block_reader_end(tx, &end)) != ERR_OK || end >= c.position ||
	    (e = count_taken(tx, &taken)) != ERR_OK)
		return e;
	for (end = 0; (e = tbl_segments_find(tx, end, &s)) == ERR_OK;
	     end = s.end)
		stored += s.events;
	if (e != ERR_NO_EVENT ||
	    (e = count_open_events(tx, end, &open)) != ERR_OK)
		return e;
	return stored + open + c.removed < taken ? ERR_BEHIND : ERR_OK;
}

enum err
rollback_check(struct env *env, char *why, size_t size)
{
	const uint64_t before = flush_mark_events(env);
	const char *file = NULL;
	uint64_t now = 0;

	if (txn_run_once(env, TXN_READ, count_taken, &now) == ERR_OK &&
	    now < before)
		snprintf(why, size,
		    "%s/" DATA_COUNTERS
		    " is older than the store, and other tables may be: it "
		    "lacks at least the last %" PRIu64 " event(s)",
		    env_dir(env), before - now);
	else if (txn_run_once(env, TXN_READ, find_old_table, &file) == ERR_OK &&
		 file != NULL)
		snprintf(why, size,
		    "%s/%s is older than the store: it lacks the last event",
		    env_dir(env), file);
	else if (txn_run_once(env, TXN_READ, check_events_stored, NULL) ==
		 ERR_BEHIND)
		snprintf(why, size,
		    "%s/" DATA_OPEN_SEGMENT
		    " is older than the store: it lacks the last events",
		    env_dir(env));
	else
		return ERR_OK;
	return ERR_CORRUPT;
}
