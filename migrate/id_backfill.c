#include "config.h"

#include <pthread.h>
#include <stdlib.h>

#include "migrate/id_backfill.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"
#include "store/write/rows.h"

/* A part ends with a stream if it can: a second pass over one is slower. */
#define PART_SIZE      ((size_t)1 << 16)
#define SORTED_AT_ONCE ((size_t)1 << 20) /* 32 MiB */

/* The limits of one transaction. */
#define MAX_IDS     16384
#define MAX_STREAMS 2048

/* One part is written while another thread reads and sorts the next. */
struct backfill {
	struct store *store;
	struct id_row *ids;
	size_t n;
	size_t written, next; /* before and after the current transaction */
	uint64_t end;         /* events below it are committed */
	struct move_backfill from, reached;
	enum err outcome; /* of reading */
};

/* A tbl_events_each_f.  ERR_TOO_LARGE ends the walk. */
static enum err
collect_id(void *arg, const struct events_row *row)
{
	struct backfill *b = arg;
	struct events_gap gap;
	struct event ev;
	enum err e;

	if (b->n >= PART_SIZE && row->stream_id != b->reached.stream_id)
		return ERR_TOO_LARGE;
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
	enum err e = stream_end(tx, &b->end);

	if (e != ERR_OK)
		return e;
	b->n = b->written = 0;
	walk.stream_id = b->from.stream_id;
	walk.number = b->from.number;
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
	    end = b->n - b->written > MAX_IDS ? b->written + MAX_IDS : b->n;
	struct rows rows = {.indexing = NULL};
	struct move move;
	enum err e = rows_begin(&rows, tx);

	b->next = b->written;
	for (i = 0; i < MAX_STREAMS && b->next < end && e == ERR_OK; i++)
		e = write_stream_ids(b, &rows, end);
	if (b->next < b->n || b->reached.is_due)
		tx->kind = TXN_WRITE_HELD; /* the last one flushes the log */
	if (e != ERR_OK || b->next < b->n ||
	    (e = tbl_move_get(tx, &move)) != ERR_OK)
		return e;
	move.backfill = b->reached;
	return tbl_move_put(tx, &move);
}

static void *
prepare_part(void *arg)
{
	struct backfill *b = arg;

	if (b->from.is_due &&
	    (b->outcome = transaction_read(b->store, collect_ids, b)) == ERR_OK)
		sort_ids(b);
	return NULL;
}

static enum err
write_part(struct backfill *b, struct backfill *next)
{
	pthread_t thread;
	enum err e;

	next->from = b->reached;
	if (pthread_create(&thread, NULL, prepare_part, next) != 0)
		return ERR_NO_MEMORY;
	do {
		e = transaction_write(b->store, write_ids, b);
		b->written = b->next;
	} while (e == ERR_OK && b->written < b->n);
	pthread_join(thread, NULL);
	return e == ERR_OK ? next->outcome : e;
}

static enum err
read_due(struct txn *tx, void *backfill)
{
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	*(struct move_backfill *)backfill = move.backfill;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
id_backfill_run(struct store *st, id_backfill_progress_f *progress, void *arg)
{
	struct backfill parts[2] = {{.store = st}, {.store = st}};
	enum err e = transaction_read(st, read_due, &parts[0].from);
	uint64_t done = 0;
	size_t i;

	if (e != ERR_OK || !parts[0].from.is_due)
		return e;
	if ((parts[0].ids =
		    calloc(2 * SORTED_AT_ONCE, sizeof(struct id_row))) == NULL)
		return ERR_NO_MEMORY;
	parts[1].ids = parts[0].ids + SORTED_AT_ONCE;
	prepare_part(&parts[0]);
	e = parts[0].outcome;
	for (i = 0; e == ERR_OK && parts[i].from.is_due && progress(arg, done);
	     i = 1 - i) {
		e = write_part(&parts[i], &parts[1 - i]);
		done += parts[i].n;
	}
	free(parts[0].ids);
	return e;
}
