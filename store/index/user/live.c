#include "config.h"

#include "store/events/name.h"
#include "store/index/user/live.h"

void
live_indexes_reset(struct live_indexes *l)
{
	user_indexes_release(&l->defined);
	buf_fini(&l->postings);
	l->is_outdated = false;
	l->n = 0;
}

enum err
live_indexes_begin(struct live_indexes *l, struct txn *tx, uint64_t position)
{
	const struct user_index *x;
	size_t i;
	enum err e = tbl_index_progress_get(tx, &l->progress);

	if (e == ERR_OK && l->progress.n > 0 && l->defined == NULL)
		e = user_indexes_get(tx, &l->defined);
	if (e != ERR_OK) {
		live_indexes_reset(l);
		return e == ERR_CORRUPT ? ERR_OK : e;
	}
	for (i = l->n = 0; i < l->progress.n; i++) {
		x = user_indexes_find_id(l->defined, l->progress.slots[i].id);
		l->by_slot[i] =
		    x != NULL && user_index_is_live(x) &&
			    l->progress.slots[i].position == position
			? x
			: NULL;
		l->n += l->by_slot[i] != NULL;
	}
	return ERR_OK;
}

void
live_indexes_evaluate(struct live_indexes *l, const struct indexing_event *ie)
{
	struct index_record record;
	size_t i;

	l->postings.n = 0;
	if (slice_is(ie->stream, NAME_OF_ALL_INDEXES) ||
	    slice_is(ie->stream, "$$" NAME_OF_ALL_INDEXES))
		l->is_outdated = true;
	if (l->n == 0 || !index_record_init(&record, ie))
		return;
	for (i = 0; i < l->progress.n; i++)
		if (l->by_slot[i] != NULL)
			postings_add(&l->postings, l->by_slot[i], &record);
	index_record_fini(&record);
	if (buf_failed(&l->postings)) {
		live_indexes_reset(l);
		l->is_outdated = true;
	}
}

enum err
live_indexes_end(struct live_indexes *l, struct txn *tx, uint64_t position)
{
	bool has_moved = false;
	size_t i;

	for (i = 0; l->n > 0 && i < l->progress.n; i++)
		if (l->by_slot[i] != NULL &&
		    l->progress.slots[i].position != position) {
			l->progress.slots[i].position = position;
			has_moved = true;
		}
	return has_moved ? tbl_index_progress_put(tx, &l->progress) : ERR_OK;
}
