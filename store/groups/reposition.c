#include "config.h"

#include "store/events/page.h"
#include "store/groups/checkpoint.h"
#include "store/groups/group.h"
#include "store/groups/reposition.h"
#include "store/index/merge.h"
#include "store/write/append.h"

/* A binary search.  Events that the stream hides count as earlier. */
static enum err
search_stream(struct origin *o, const struct reposition *to, int64_t *low)
{
	int64_t high = origin_end(o);
	struct page *pg = page_new();
	struct origin_walk w;
	enum err e = ERR_OK;

	for (*low = 0; e == ERR_OK && *low < high;) {
		w = (struct origin_walk){
		    .from = *low + (high - *low) / 2, .n = 1};
		page_reset(pg);
		e = origin_read(o, &w, pg);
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
reposition_find(struct origin *o, const struct reposition *to, int64_t *place)
{
	struct index_key key;

	*place = 0;
	if (to->kind == REPOSITION_TIME && origin_end(o) == 0)
		return ERR_OK;
	if (to->kind == REPOSITION_TIME)
		return source_find_time(o->tx, &o->source, to->value, place);
	if (o->source.is_own)
		return search_stream(o, to, place);
	*place = to->value;
	if (o->source.is_all)
		return ERR_OK;
	index_key_make(&key, &o->source.index);
	return index_merge_find(o->tx, &key, (uint64_t)to->value, place);
}

static enum err
find_place(struct handling *h, int64_t *place)
{
	const struct reposition *to = &h->task->to;
	uint64_t end = (uint64_t)h->batch->now;
	enum err e;

	*place =
	    to->kind == REPOSITION_END ? origin_end(&h->origin) : to->value;
	/* After a move, the source's last positions lie beyond the last event.
	 */
	if (to->kind != REPOSITION_TIME && h->origin.source.is_all &&
	    *place > origin_end(&h->origin) &&
	    *place <= h->origin.source.beyond) {
		*place = origin_end(&h->origin);
		return ERR_OK;
	}
	if (to->kind == REPOSITION_END || to->kind == REPOSITION_PLACE)
		return *place > origin_end(&h->origin) ? ERR_GROUP_SETTINGS
						       : ERR_OK;
	if (to->kind == REPOSITION_POSITION &&
	    (e = stream_end(h->tx, &end)) != ERR_OK)
		return e;
	return (uint64_t)to->value > end
		   ? ERR_GROUP_SETTINGS
		   : reposition_find(&h->origin, to, place);
}

/* A handling_visit_f. */
static enum err
forget(struct handling *h, struct message *m, bool *stays)
{
	handling_release(h, m);
	*stays = false;
	return ERR_OK;
}

enum err
reposition_at(struct handling *h, int64_t place)
{
	struct subscription *s = &h->sub;

	if (s->next > s->rewound && s->delivered > 0)
		s->rewound = s->next;
	s->next = s->checkpoint = place;
	s->look = s->finished = 0;
	s->pin_epoch++;
	h->is_changed = h->task->wakes = true;
	return handling_visit(h, forget, UINT64_MAX);
}

enum err
reposition_run(struct handling *h)
{
	int64_t place;
	enum err e = find_place(h, &place);

	if (e != ERR_OK || (e = reposition_at(h, place)) != ERR_OK)
		return e;
	if (place < h->sub.start)
		h->sub.start = place;
	h->sub.has_progress = true;
	h->sub.checkpoint = 0;
	return place > 0 ? checkpoint_write(h) : checkpoint_delete(h);
}
