#include "config.h"

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/events/page.h"
#include "store/read/feed_read.h"

/* Past places that are hidden or empty, to the first that shows an event. */
static enum err
skip_hidden(struct txn *tx, struct feed_read *r)
{
	struct source *s = &r->source;
	int64_t begin;
	enum err e = source_begin(tx, s, r->walk.next, &begin);

	if (e == ERR_OK && begin > r->walk.next)
		r->walk.next = begin;
	return e == ERR_OK && s->is_own
		   ? stream_pass_gap(tx, &s->stream, &r->walk.next, false)
		   : e;
}

/* Numbers recur after a loss, so only one beyond the end gives it away. */
static enum err
check_number(struct txn *tx, struct feed_read *r, enum err opened)
{
	struct position_range lost;
	enum err e;

	if (r->source.is_all || r->is_back || r->at_end ||
	    r->from == INT64_MAX || r->from <= r->source.beyond)
		return opened;
	e = tbl_backup_last_lost(tx, &lost);
	r->may_be_lost = lost.end != 0;
	return e == ERR_OK || e == ERR_UNAVAILABLE ? opened : e;
}

enum err
feed_read_run(struct txn *tx, void *arg)
{
	struct feed_read *r = arg;
	struct source *s = &r->source;
	struct source_walk *w = &r->walk;
	enum err e;

	page_reset(r->page);
	*w = (struct source_walk){.from = r->from,
	    .n = r->n,
	    .is_back = r->is_back,
	    .max_hidden = SOURCE_MAX_HIDDEN};
	r->may_be_lost = false;
	if ((e = source_open(tx, s)) == ERR_OK || e == ERR_NO_STREAM)
		e = check_number(tx, r, e);
	if (e != ERR_OK)
		return e;
	if (r->is_from_atom && s->offsets_end > 0)
		w->from--;
	if (s->is_all && !r->is_back && !r->at_end &&
	    (e = tbl_backup_check_position(tx, w->from - 1, s->end)) != ERR_OK)
		return e;
	if (r->at_end)
		w->from = s->by_user_index && !r->is_back
			      ? (int64_t)s->end
			      : s->stream.last + !r->is_back;
	if (r->resumes && r->is_back && w->from > s->stream.last)
		w->from = s->stream.last;
	if (r->resumes && !r->is_back && w->from < s->stream.first &&
	    s->stream.first <= s->stream.last)
		w->from = s->stream.first;
	if (!r->resumes || r->is_back)
		e = source_begin(tx, s, 0, &r->begin);
	if (e == ERR_OK)
		e = source_read(tx, s, w, r->page);
	if (e == ERR_OK && r->resumes && !r->is_back &&
	    page_count(r->page) == 0 && w->next <= s->stream.last)
		e = skip_hidden(tx, r);
	return e;
}
