#include "config.h"

#include "lib/identity.h"
#include "store/events/page.h"
#include "store/groups/delivery/filter_skip.h"
#include "store/groups/group.h"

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

enum err
filter_skip_run(struct txn *tx, void *arg)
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
