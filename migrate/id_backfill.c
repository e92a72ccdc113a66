#include "config.h"

#include <pthread.h>
#include <stdlib.h>

#include "migrate/id_backfill.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/move.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"
#include "store/write/rows.h"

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

/*
 * The move's row has the next position in place of a number.  Release 0.4 went
 * stream by stream, and named one; its work is begun again.
 */
static enum err
collect_ids(struct txn *tx, void *arg)
{
	struct backfill *b = arg;
	uint64_t next = b->from.stream_id == 0 ? (uint64_t)b->from.number : 0;
	struct block_record r;
	struct event ev;
	enum err e = stream_end(tx, &b->end);

	b->n = b->written = 0;
	while (e == ERR_OK && b->n < SORTED_AT_ONCE &&
	       (e = event_log_next(tx, next, &r)) == ERR_OK &&
	       (e = event_decode(&ev, r.event)) == ERR_OK &&
	       ev.position < b->end) {
		b->ids[b->n++] = (struct id_row){r.stream_id, ev.id, r.number};
		next = ev.position + 1;
	}
	b->reached = (struct move_backfill){
	    .is_due = b->n == SORTED_AT_ONCE, .number = (int64_t)next};
	return e == ERR_NO_EVENT ? ERR_OK : e;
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
	uint64_t forgotten;
	size_t n;
	enum err e = tbl_streams_name(rs->tx, first->stream_id, name, &n);

	if (e != ERR_OK ||
	    (e = target_load(rs->tx, &t, slice(name, n))) != ERR_OK)
		return e;
	forgotten = t.record.forgotten;
	for (; b->next < end && b->ids[b->next].stream_id == first->stream_id;
	     b->next++)
		if (forgotten > 0 &&
		    (e = rows_restore_id(rs, &t, &b->ids[b->next])) != ERR_OK)
			return e;
	return t.record.forgotten != forgotten ? rows_save(rs, &t) : ERR_OK;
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
