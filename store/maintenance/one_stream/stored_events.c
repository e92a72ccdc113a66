#include "config.h"

#include <sys/param.h>

#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/one_stream/stored_events.h"
#include "store/process/transaction.h"

#define PAGE_NUMBERS 256
#define ENOUGH_BYTES (1u << 20)

/* In the node's store, a scavenge may have removed the event just now. */
static enum err
add_next(struct txn *tx, struct stored_events *w, uint64_t stream_id)
{
	struct event ev = {.number = w->next++};
	struct events_gap gap;
	struct entry *entry;
	enum err e = tbl_events_get(tx, w->page, stream_id, &ev);

	if (e == ERR_OK && (e = page_add(w->page, &entry)) == ERR_OK)
		entry->event = ev;
	if (e != ERR_NO_EVENT)
		return e;
	if ((e = tbl_events_find_gap(tx, stream_id, ev.number, &gap)) == ERR_OK)
		w->next = gap.to + 1;
	if (e != ERR_NO_EVENT)
		return e;
	return w->store != NULL ? ERR_OK : ERR_CORRUPT;
}

/* A txn_body_f. */
static enum err
read_page(struct txn *tx, void *arg)
{
	struct stored_events *w = arg;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, w->stream, &r);
	size_t n;

	page_reset(w->page);
	w->is_done = e == ERR_NO_STREAM;
	if (e != ERR_OK)
		return w->is_done ? ERR_OK : e;
	w->next = MAX(w->from, r.first);
	for (n = 0; e == ERR_OK && w->next <= r.last && n < PAGE_NUMBERS &&
		    page_bytes(w->page) < ENOUGH_BYTES;
	     n++)
		e = add_next(tx, w, r.id);
	w->is_done = w->next > r.last;
	return e;
}

enum err
stored_events_next(struct stored_events *w, const struct event **out)
{
	enum err e;

	if (w->page == NULL)
		w->page = page_new();
	for (;;) {
		while (w->at < page_count(w->page)) {
			*out = &page_entry(w->page, w->at++)->event;
			if (((*out)->flags & EVENT_LOST) == 0)
				return ERR_OK;
			w->stand_ins++;
		}
		if (w->is_done)
			return ERR_NO_EVENT;
		e = w->store != NULL
			? transaction_read(w->store, read_page, w)
			: txn_run_once(w->env, TXN_READ, read_page, w);
		if (e != ERR_OK)
			return e;
		w->from = w->next;
		w->at = 0;
	}
}

void
stored_events_fini(struct stored_events *w)
{
	page_free(&w->page);
}
