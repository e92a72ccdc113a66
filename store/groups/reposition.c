#include "config.h"

#include "store/events/page.h"
#include "store/groups/checkpoint.h"
#include "store/groups/group.h"
#include "store/groups/reposition.h"
#include "store/index/merge.h"
#include "store/write/append.h"

/* A binary search.  Events that the stream hides count as earlier. */
static enum err
search_stream(struct group_feed *f, const struct reposition *to, int64_t *low)
{
	int64_t high = group_feed_end(f);
	struct page *pg = page_new();
	struct group_feed_walk w;
	enum err e = ERR_OK;

	for (*low = 0; e == ERR_OK && *low < high;) {
		w = (struct group_feed_walk){
		    .from = *low + (high - *low) / 2, .n = 1};
		page_reset(pg);
		e = group_feed_read(f, &w, pg);
		if (page_count(pg) == 0 ||
		    (int64_t)page_entry(pg, 0)->event.position < to->value)
			*low = w.from + 1;
		else
			high = w.from;
	}
	page_free(&pg);
	return e;
}

enum err
reposition_find(
    struct group_feed *f, const struct reposition *to, int64_t *place)
{
	struct index_key key;

	*place = 0;
	if (to->kind == REPOSITION_TIME && group_feed_end(f) == 0)
		return ERR_OK;
	if (to->kind == REPOSITION_TIME)
		return source_find_time(f->tx, &f->source, to->value, place);
	if (f->source.is_own)
		return search_stream(f, to, place);
	*place = to->value;
	if (f->source.is_all)
		return ERR_OK;
	index_key_make(&key, &f->source.index);
	return index_merge_find(f->tx, &key, (uint64_t)to->value, place);
}

static enum err
find_place(struct open_group *g, int64_t *place)
{
	const struct reposition *to = &g->task->to;
	uint64_t end = (uint64_t)g->batch->now;
	enum err e;

	*place =
	    to->kind == REPOSITION_END ? group_feed_end(&g->feed) : to->value;
	/* After a move, the source's positions run past the last event. */
	if (to->kind != REPOSITION_TIME && g->feed.source.is_all &&
	    *place > group_feed_end(&g->feed) &&
	    *place <= g->feed.source.beyond) {
		*place = group_feed_end(&g->feed);
		return ERR_OK;
	}
	if (to->kind != REPOSITION_POSITION && to->kind != REPOSITION_TIME)
		return *place > group_feed_end(&g->feed) ? ERR_GROUP_SETTINGS
							 : ERR_OK;
	if (to->kind == REPOSITION_POSITION &&
	    (e = stream_end(g->tx, &end)) != ERR_OK)
		return e;
	return (uint64_t)to->value > end ? ERR_GROUP_SETTINGS
					 : reposition_find(&g->feed, to, place);
}

/* A group_visit_f. */
static enum err
forget(struct open_group *g, struct message *m, bool *stays)
{
	group_release(g, m);
	*stays = false;
	return ERR_OK;
}

enum err
reposition_at(struct open_group *g, int64_t place)
{
	struct group_record *s = &g->rec;

	if (s->next > s->rewound && s->delivered > 0)
		s->rewound = s->next;
	s->next = s->checkpoint = place;
	s->scan_at = s->finished = 0;
	s->pin_epoch++;
	g->is_changed = g->task->wakes = true;
	return group_visit(g, forget, UINT64_MAX);
}

enum err
reposition_run(struct open_group *g)
{
	int64_t place;
	enum err e = find_place(g, &place);

	if (e == ERR_OK && g->task->to.kind != REPOSITION_TIME &&
	    place < group_feed_end(&g->feed))
		e = group_feed_check_start(&g->feed, place);
	if (e != ERR_OK || g->is_dry_run ||
	    (e = reposition_at(g, place)) != ERR_OK)
		return e;
	if (place < g->rec.start)
		g->rec.start = place;
	g->rec.has_progress = true;
	if (g->task->to.kind == REPOSITION_CHECKPOINT)
		return ERR_OK;
	g->rec.checkpoint = 0;
	return place > 0 ? checkpoint_write(g) : checkpoint_delete(g);
}
