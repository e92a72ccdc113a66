#include "config.h"

#include "store/bdb/tables/all.h"
#include "store/events/page.h"
#include "store/groups/backlog.h"
#include "store/groups/feed.h"

#define COUNTED 100 /* messages that are read */
#define SAMPLE  64  /* rows at each end of a span */
#define SPANS   32

/* Positions whose rows have not been counted. */
struct span {
	uint64_t from, end;
	double rows; /* if they are as dense as those around them */
};

/* Count the rows at both ends of a span, and narrow it to the rest. */
static enum err
sample_span(struct txn *tx, struct span *s, uint64_t *counted)
{
	struct all_row low[SAMPLE], high[SAMPLE];
	size_t i, n = SAMPLE;
	enum err e = tbl_all_read(tx, s->from, low, &n);
	double density;

	s->rows = 0;
	for (i = 0; e == ERR_OK && i < n && low[i].position < s->end; i++)
		++*counted;
	if (i < SAMPLE)
		return e;
	s->from = low[n - 1].position + 1;
	e = tbl_all_read_back(tx, s->end, high, &n);
	for (i = 0; e == ERR_OK && i < n && high[i].position >= s->from; i++)
		++*counted;
	if (i < SAMPLE)
		return e;
	s->end = high[n - 1].position;
	density =
	    (SAMPLE - 1) / (double)(low[n - 1].position - low[0].position) +
	    (SAMPLE - 1) / (double)(high[0].position - s->end);
	s->rows = density / 2 * (double)(s->end - s->from);
	return ERR_OK;
}

static struct span *
find_largest(struct span *spans, size_t n)
{
	struct span *largest = spans;

	while (--n > 0)
		if (spans[n].rows > largest->rows)
			largest = &spans[n];
	return largest;
}

/*
 * A jump in the positions makes its span look large, so halving the largest
 * span again and again finds the jumps that matter.
 */
static enum err
estimate_rows(struct txn *tx, int64_t from, int64_t end, uint64_t *rows)
{
	struct span spans[SPANS] = {{(uint64_t)from, (uint64_t)end, 0}}, *s;
	size_t n = 1;
	enum err e;

	*rows = 0;
	e = sample_span(tx, spans, rows);
	for (; e == ERR_OK && n < SPANS; n++) {
		if ((s = find_largest(spans, n))->rows <= 0)
			break;
		spans[n].end = s->end;
		spans[n].from = s->end = s->from + (s->end - s->from) / 2;
		if ((e = sample_span(tx, s, rows)) == ERR_OK)
			e = sample_span(tx, &spans[n], rows);
	}
	while (n-- > 0)
		*rows += (uint64_t)spans[n].rows;
	return e;
}

/* Of *n places that may hold a message, keep the share that the first do. */
static enum err
sample_messages(struct group_feed *f, int64_t next, uint64_t *n)
{
	struct group_feed_walk w = {
	    .from = next, .n = COUNTED, .max_hidden = COUNTED};
	struct page *pg = page_new();
	enum err e = group_feed_read(f, &w, pg);
	uint64_t found = page_count(pg), passed;

	page_free(&pg);
	if (e != ERR_OK)
		return e == ERR_TOO_LARGE || e == ERR_TOO_COMPLEX ? ERR_OK : e;
	if (w.next > f->last) {
		*n = found;
	} else if (f->source.is_all) {
		e = estimate_rows(f->tx, next, w.next, &passed);
		*n = 1 + *n * found / (passed > 0 ? passed : 1);
	}
	return e;
}

enum err
backlog_count(struct group_feed *f, int64_t next, uint64_t *n)
{
	enum err e;

	if (next < f->source.stream.first)
		next = f->source.stream.first;
	if ((e = group_feed_skip_gaps(f, &next)) != ERR_OK)
		return e;
	*n = f->last >= next ? (uint64_t)(f->last - next) + 1 : 0;
	if (*n == 0 || f->source.is_own)
		return ERR_OK;
	if (f->source.is_all &&
	    (e = estimate_rows(f->tx, next, f->last + 1, n)) != ERR_OK)
		return e;
	if (f->filter == NULL && *n > COUNTED)
		return ERR_OK;
	return sample_messages(f, next, n);
}
