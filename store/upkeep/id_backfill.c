#include "config.h"

#include <stdlib.h>

#include "store/bdb/tbl_event_ids.h"
#include "store/bdb/tbl_events.h"
#include "store/bdb/tbl_move.h"
#include "store/node/run.h"
#include "store/streams/rows.h"
#include "store/streams/stream.h"
#include "store/upkeep/id_backfill.h"

#define SORTED_AT_ONCE (1 << 19) /* 16 MiB */

/* The limits of one transaction. */
#define MOST_IDS     16384
#define MOST_STREAMS 2048

struct backfill {
	struct id_row *ids;
	size_t n;
	size_t written, next; /* before and after the current transaction */
	uint64_t end;         /* events below it are committed */
	bool was_due;
	struct move_backfill reached;
};

/* A tbl_events_each_f.  ERR_TOO_LARGE ends the walk. */
static enum err
collect_id(void *arg, const struct events_row *row)
{
	struct backfill *b = arg;
	struct events_gap gap;
	struct event ev;
	enum err e;

	if (tbl_events_is_gap(row, &gap))
		return ERR_OK;
	if ((e = event_decode(&ev, row->record)) != ERR_OK ||
	    ev.position >= b->end)
		return e;
	b->ids[b->n++] = (struct id_row){
	    .stream_id = row->stream_id, .id = ev.id, .number = row->number};
	b->reached.stream_id = row->stream_id;
	b->reached.number = row->number;
	return b->n < SORTED_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
collect_ids(struct txn *tx, void *arg)
{
	struct tbl_events_walk walk = {.each = collect_id, .arg = arg};
	struct backfill *b = arg;
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	b->n = 0;
	b->was_due = move.backfill.is_due;
	if (!b->was_due || (e = stream_end(tx, &b->end)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	walk.stream_id = move.backfill.stream_id;
	walk.number = move.backfill.number;
	e = tbl_events_each(tx, &walk);
	b->reached.is_due = e == ERR_TOO_LARGE;
	return e == ERR_TOO_LARGE ? ERR_OK : e;
}

/* Of two events with one id, the older must come first. */
static int
compare_ids(const void *first, const void *second)
{
	const struct id_row *a = first, *b = second;
	int order;

	if (a->stream_id != b->stream_id)
		return a->stream_id < b->stream_id ? -1 : 1;
	order = guid_cmp(&a->id, &b->id);
	return order != 0 ? order
			  : (a->number > b->number) - (a->number < b->number);
}

static void
sort_ids(struct backfill *b)
{
	size_t i, n = 0;

	qsort(b->ids, b->n, sizeof(*b->ids), compare_ids);
	for (i = 0; i < b->n; i++)
		if (n == 0 || b->ids[i].stream_id != b->ids[n - 1].stream_id ||
		    guid_cmp(&b->ids[i].id, &b->ids[n - 1].id) != 0)
			b->ids[n++] = b->ids[i];
	b->n = n;
}

/* Write the ids of the next stream, but none from the index end on. */
static enum err
write_stream_ids(struct backfill *b, struct rows *rs, size_t end)
{
	const struct id_row *first = &b->ids[b->next];
	char name[STREAM_MAX_META_NAME];
	struct target t;
	size_t n;
	enum err e = tbl_streams_name(rs->tx, first->stream_id, name, &n);

	if (e == ERR_OK)
		e = target_load(rs->tx, &t, slice(name, n));
	for (n = 0; b->next < end && first[n].stream_id == first->stream_id;
	     n++)
		b->next++;
	if (e == ERR_OK)
		e = rows_restore_ids(rs, &t, first, n);
	return e == ERR_OK ? rows_save(rs, &t) : e;
}

static enum err
write_ids(struct txn *tx, void *arg)
{
	struct backfill *b = arg;
	size_t i,
	    end = b->n - b->written > MOST_IDS ? b->written + MOST_IDS : b->n;
	struct rows rows = {.indexing = NULL};
	struct move move;
	enum err e = rows_begin(&rows, tx);

	b->next = b->written;
	for (i = 0; i < MOST_STREAMS && b->next < end && e == ERR_OK; i++)
		e = write_stream_ids(b, &rows, end);
	if (b->next < b->n)
		tx->kind = TXN_WRITE_HELD; /* the last one flushes the log */
	if (e != ERR_OK || b->next < b->n ||
	    (e = tbl_move_get(tx, &move)) != ERR_OK)
		return e;
	move.backfill = b->reached;
	return tbl_move_put(tx, &move);
}

enum err
id_backfill_step(struct store *st, uint64_t *events, bool *is_done)
{
	struct backfill b = {.ids = malloc(SORTED_AT_ONCE * sizeof(*b.ids))};
	enum err e =
	    b.ids == NULL ? ERR_NO_MEMORY : run_read(st, collect_ids, &b);

	if (e == ERR_OK && b.was_due) {
		sort_ids(&b);
		do {
			e = run_write(st, write_ids, &b);
			b.written = b.next;
		} while (e == ERR_OK && b.written < b.n);
	}
	*events += b.written;
	*is_done = e == ERR_OK && !b.reached.is_due;
	free(b.ids);
	return e;
}
