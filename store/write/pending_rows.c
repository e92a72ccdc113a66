#include "config.h"

#include <stdlib.h>

#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/write/pending_rows.h"

void
pending_rows_fini(struct pending_rows *p)
{
	buf_fini(&p->all);
	buf_fini(&p->events);
}

enum err
pending_rows_add(struct pending_rows *p, const struct all_row *row,
    const struct new_event *ne)
{
	const struct events_row event = {
	    row->stream_id, row->number, slice(ne->record, ne->record_len)};

	buf_add(&p->all, row, sizeof(*row));
	buf_add(&p->events, &event, sizeof(event));
	return buf_failed(&p->all) ? buf_error(&p->all) : buf_error(&p->events);
}

/*
 * Except at the table's end, the library splits a page in the middle
 * (__bam_psplit), so rising keys leave every page half empty.  Holding back
 * some of a stream's events fills those halves, and saves a split for each.
 */
static bool
is_held_back(const struct pending_rows *p, const struct events_row *row)
{
	return row->stream_id + 1 < p->first_new_stream &&
	       row->number % 7 % 2 == 1;
}

static int
compare_rows(const void *first, const void *second, void *pending)
{
	const struct events_row *a = first, *b = second;
	int order;

	if (a->stream_id != b->stream_id)
		return a->stream_id < b->stream_id ? -1 : 1;
	order = is_held_back(pending, a) - is_held_back(pending, b);
	return order != 0 ? order
			  : (a->number > b->number) - (a->number < b->number);
}

enum err
pending_rows_write(struct pending_rows *p, struct txn *tx)
{
	struct events_row *events = (void *)p->events.p;
	size_t n = p->events.n / sizeof(*events);
	enum err e;

	if (n == 0)
		return ERR_OK;
	qsort_r(events, n, sizeof(*events), compare_rows, p);
	if ((e = tbl_events_put_many(tx, events, n)) == ERR_OK)
		e = tbl_all_put_many(tx, (void *)p->all.p, n);
	buf_reset(&p->all);
	buf_reset(&p->events);
	return e;
}
