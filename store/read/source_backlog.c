#include "config.h"

#include <sys/param.h>

#include "store/bdb/segments/event_log.h"
#include "store/bdb/txn.h"
#include "store/events/page.h"
#include "store/read/source_backlog.h"
#include "store/read/source_kind.h"

#define SAMPLE_EVENTS 100
#define SAMPLE_BYTES  ((size_t)4 << 20)

static enum err
find_start(struct txn *tx, const struct source *s,
    const struct source_backlog *b, int64_t *place)
{
	enum err e = ERR_OK;

	*place = 0;
	if (b->position > 0)
		e = s->kind->find_place(tx, s, b->position, place);
	return e == ERR_OK ? source_begin(tx, s, MAX(*place, b->place), place)
			   : e;
}

/* *found counts each place if the events are too large, damaged or far away. */
static enum err
read_sample(struct txn *tx, struct source *s, struct source_walk *w,
    struct page *pg, double *found)
{
	enum err e;

	page_reset(pg);
	page_limit(pg, SAMPLE_BYTES);
	e = source_read(tx, s, w, pg);
	*found = (double)page_count(pg);
	if (e == ERR_DEADLOCK && tx->lacks_chunk)
		event_log_do_without(tx);
	else if (e != ERR_TOO_LARGE && e != ERR_CORRUPT)
		return e;
	*found = 1;
	w->next = w->from + 1;
	return ERR_OK;
}

enum err
source_find_backlog(
    struct txn *tx, struct source *s, struct source_backlog *b, struct page *pg)
{
	struct source_walk w = {
	    .n = SAMPLE_EVENTS, .max_hidden = SOURCE_MAX_HIDDEN};
	double found, density, places;
	int64_t start;
	enum err e;

	b->events = b->passed = b->unseen = 0;
	if ((e = source_open(tx, s)) != ERR_OK ||
	    (e = find_start(tx, s, b, &start)) != ERR_OK)
		return e;
	b->passed = (double)MAX(start - s->stream.first, 0);
	if (start > s->stream.last)
		return ERR_OK;
	places = (double)(s->stream.last - start) + 1;
	if (*b->samples == 0) {
		b->unseen = places;
		return ERR_OK;
	}
	--*b->samples;
	w.from = start;
	if ((e = read_sample(tx, s, &w, pg, &found)) != ERR_OK)
		return e;
	density = found / MIN((double)MAX(w.next - start, 1), places);
	b->events = w.next > s->stream.last ? found : density * places;
	b->passed *= density;
	if (found == 0 && w.next <= s->stream.last)
		b->unseen = (double)(s->stream.last - w.next) + 1;
	return ERR_OK;
}
