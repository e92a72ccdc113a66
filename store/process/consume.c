#include "config.h"

#include "lib/clock.h"
#include "lib/identity.h"
#include "store/events/page.h"
#include "store/groups/group.h"
#include "store/process/consume.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

struct filter_skip {
	struct slice stream, name; /* of the group */
	int64_t from, to; /* out: the filter accepts nothing in between */
	bool is_done;     /* out: to is at a match, or the end */
};

static enum err
scan_feed(struct open_group *g, struct filter_skip *s)
{
	bool resumes = g->rec.next >= s->from && g->rec.next < s->to;
	struct group_feed_walk w = {
	    .from = resumes ? s->to : g->rec.next, .n = 1};
	struct page *pg = page_new();
	enum err e = group_feed_read(&g->feed, &w, pg);
	bool is_found = e == ERR_OK && page_count(pg) > 0;

	if (is_found)
		w.next = group_feed_place(&g->feed, page_entry(pg, 0));
	page_free(&pg);
	if (e != ERR_OK)
		return e;
	s->from = g->rec.next;
	s->to = w.next;
	s->is_done = is_found || w.next > g->feed.last;
	return ERR_OK;
}

/*
 * A transaction_f, with a struct filter_skip: continues from the last time, for
 * some ten milliseconds.  ERR_NO_EVENT: there is no such group.
 * ERR_TOO_COMPLEX: see pattern.h.
 */
static enum err
scan_group(struct txn *tx, void *arg)
{
	struct filter_skip *s = arg;
	struct open_group g = {.tx = tx};
	enum err e;

	if (!group_key_make(&g.key, s->stream, s->name))
		return ERR_NO_EVENT;
	if ((e = tbl_groups_get(tx, &g.key, &g.rec)) != ERR_OK)
		return e == ERR_TAKEN ? ERR_NO_EVENT : e;
	e = group_open(&g, s->stream, identity_server(), true);
	if (e == ERR_OK)
		e = scan_feed(&g, s);
	group_close(&g);
	return e;
}

/* Find the next message, or the end, or how far there is none until then. */
static enum err
seek(struct store *st, struct filter_skip *s, int64_t end)
{
	int64_t before;
	enum err e;

	do {
		before = s->to;
		e = transaction_read(st, scan_group, s);
	} while (e == ERR_OK && !s->is_done && s->to > before &&
		 clock_mono_ms() < end);
	return e;
}

static enum err
skip_and_fetch(struct store *st, struct task *t, int64_t ms)
{
	struct filter_skip s = {.stream = t->stream, .name = t->name};
	int64_t end = clock_mono_ms() + ms;
	enum err e = ERR_OK;

	while (e == ERR_OK && t->has_more && page_count(t->page) == 0 &&
	       clock_mono_ms() < end) {
		if ((e = seek(st, &s, end)) != ERR_OK || s.to <= s.from)
			return e;
		t->consumer.acks.n = 0;
		t->consumer.sequence++;
		t->skip_from = s.from;
		t->skip_to = s.to;
		e = submit_change(st, &(struct change){.tasks = t});
	}
	return e;
}

enum err
consume_fetch(struct store *st, struct task *t, int64_t ms)
{
	enum err e = submit_change(st, &(struct change){.tasks = t});

	return e == ERR_OK ? skip_and_fetch(st, t, ms) : e;
}
