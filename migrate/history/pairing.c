#include "config.h"

#include <sys/param.h>

#include "migrate/history/history.h"
#include "migrate/history/pairing.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"

#define ROWS 256

/* Few events are asked for at first, since the first often decides. */
#define GROWTH     8
#define MAX_EVENTS 512

struct walk {
	const struct migration *migration;
	const struct pairing *pairing;

	/* Here.  from is INT64_MAX when the rows are the last. */
	int64_t from, next_from;
	struct all_row rows[ROWS];
	size_t nrows, row;

	/* There. */
	struct stream_lookup query;
	struct event_page page;
	size_t event;
};

/* A txn_body_f. */
static enum err
list_rows(struct txn *tx, void *arg)
{
	struct walk *w = arg;
	struct stream_record r;
	size_t n = ROWS;
	enum err e = tbl_streams_get(tx, w->pairing->stream, &r);

	w->row = w->nrows = 0;
	if (e == ERR_OK)
		e = tbl_events_list(tx,
		    (struct all_row){.stream_id = r.id, .number = w->from},
		    w->rows, &n);
	while (e == ERR_OK && w->nrows < n &&
	       w->rows[w->nrows].stream_id == r.id &&
	       w->rows[w->nrows].number != EVENT_NUMBER_TOMB)
		w->nrows++;
	w->next_from =
	    w->nrows == 0 ? INT64_MAX : w->rows[w->nrows - 1].number + 1;
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Have each side's next event at hand, unless it has none in the range. */
static enum err
refill(struct walk *w)
{
	const struct lookup l = history_lookup(w->migration);
	const int64_t to = MIN(w->pairing->to, INT64_MAX - 1);
	enum err e = ERR_OK;

	if (w->row == w->nrows && w->from <= to) {
		e = history_read_store(w->migration, list_rows, w);
		w->from = w->next_from;
	}
	while (e == ERR_OK && w->event == w->page.n && w->query.from <= to) {
		event_page_fini(&w->page);
		w->event = 0;
		e = lookup_stream(&l, &w->query, &w->page);
		w->query.count = MIN(w->query.count * GROWTH, MAX_EVENTS);
	}
	return e;
}

/* False: the range has no more. */
static bool
take_pair(struct walk *w, struct pair *p)
{
	const struct migrate_event *ev =
	    w->event < w->page.n ? &w->page.events[w->event] : NULL;
	const int64_t there = ev != NULL ? ev->line.event.number : INT64_MAX;
	const int64_t here =
	    w->row < w->nrows ? w->rows[w->row].number : INT64_MAX;

	*p = (struct pair){.number = MIN(here, there)};
	if (p->number > w->pairing->to || p->number == INT64_MAX)
		return false;
	if ((p->is_here = here == p->number))
		p->position = w->rows[w->row++].position;
	if (there == p->number) {
		p->there = ev;
		w->event++;
	}
	return true;
}

enum err
pairing_run(const struct migration *m, const struct pairing *pairing)
{
	struct walk w = {.migration = m,
	    .pairing = pairing,
	    .from = pairing->from,
	    .query = {.stream = pairing->stream,
		.from = pairing->is_local ? INT64_MAX : pairing->from,
		.count = 1}};
	struct pair p;
	enum err e;

	while ((e = refill(&w)) == ERR_OK && take_pair(&w, &p))
		if (p.number >= pairing->from &&
		    (e = pairing->each(pairing->arg, &p)) != ERR_OK)
			break;
	event_page_fini(&w.page);
	return e == ERR_TAKEN ? ERR_OK : e;
}
