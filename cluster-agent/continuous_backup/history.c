#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "cluster-agent/continuous_backup/history.h"
#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "store/bdb/continuous_backup/journal_reader.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/write_set.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

/* The last commit before the store ran without a journal, or all zero. */
static struct commit_mark
read_gap(const char *dir)
{
	char *path = xasprintf("%s/" DATA_JOURNAL_GAP, dir);
	json_t *gap = json_load_file(path, 0, NULL);
	const struct commit_mark before = {
	    .sequence =
		(uint64_t)json_integer_value(json_object_get(gap, "after")),
	    .time = json_integer_value(json_object_get(gap, "time"))};

	json_decref(gap);
	free(path);
	return before;
}

/* The last event of some commits. */
struct shipped_event {
	struct id_row row; /* its stream_id is 0 if they have none */
	uint64_t position;
	int64_t created;
};

/* A write_set_event_f.  An erasure writes an old event again. */
static enum err
note_event(void *arg, const struct block_record *r)
{
	struct shipped_event *last = arg;
	struct event ev;
	const enum err e = event_decode(&ev, r->event);

	if (e == ERR_OK && ev.position >= last->position)
		*last = (struct shipped_event){
		    {r->stream_id, ev.id, r->number}, ev.position, ev.created};
	return e;
}

/*
 * Of the newest batch with events that the store does not remember shipping.
 * ERR_CORRUPT: a batch is gone, so the store is far behind.
 */
static enum err
find_shipped_event(const struct history *h, struct shipped_event *last)
{
	struct batch b = h->head;
	struct buf contents = {0};
	enum err e = ERR_OK;

	while (e == ERR_OK && b.number > 0 && last->row.stream_id == 0 &&
	       b.last.sequence > h->mark.shipped) {
		buf_reset(&contents);
		if ((e = batch_get(h->repository, &b, &contents)) == ERR_OK &&
		    (e = buf_error(&contents)) == ERR_OK &&
		    b.last.sequence > h->mark.shipped)
			e = write_set_each_event(
			    slice_from(buf_slice(&contents), BATCH_HEAD_SIZE),
			    note_event, last);
		b.number--;
	}
	buf_fini(&contents);
	return e;
}

/* A txn_body_f.  ERR_WRONG_VERSION: the store never had the event. */
static enum err
check_event(struct txn *tx, void *arg)
{
	const struct shipped_event *shipped = arg;
	const struct id_row *row = &shipped->row;
	struct event_stamp own;
	int64_t number;
	enum err e = tbl_all_stamp_last(tx, shipped->position + 1, &own);

	if (e != ERR_OK && e != ERR_CORRUPT)
		return e;
	if (own.end == shipped->position + 1)
		return own.created == shipped->created &&
			       guid_cmp(&own.id, &row->id) == 0
			   ? ERR_OK
			   : ERR_WRONG_VERSION;
	/* A scavenge leaves its id. */
	e = tbl_event_ids_get(tx, row->stream_id, &row->id, &number);
	return e == ERR_NO_EVENT ? ERR_WRONG_VERSION : e;
}

/*
 * For a gap in the journal.  ERR_WRONG_VERSION: the last shipped commit is not
 * this store's.  If the gap begins with commits that were never shipped, that
 * shows only by a shipped event that the store does not know.
 */
static enum err
check_across_gap(const struct history *h)
{
	const struct commit_mark *shipped = &h->head.last;
	const struct commit_mark gap = read_gap(env_dir(h->env));
	struct shipped_event last = {.position = 0};
	enum err e;

	if (h->mark.position < shipped->position)
		return ERR_WRONG_VERSION;
	if (gap.sequence > 0 && shipped->sequence >= gap.sequence)
		return shipped->sequence == gap.sequence &&
			       shipped->time == gap.time
			   ? ERR_OK
			   : ERR_WRONG_VERSION;
	if ((e = find_shipped_event(h, &last)) != ERR_OK ||
	    last.row.stream_id == 0)
		return e == ERR_CORRUPT ? ERR_WRONG_VERSION : e;
	e = txn_run_once(h->env, TXN_READ, check_event, &last);
	return e == ERR_WRONG_VERSION
		   ? e
		   : repository_blame_store(h->repository, e);
}

enum err
history_check(const struct history *h)
{
	const struct commit_mark *shipped = &h->head.last;
	struct journal_reader reader = {
	    .dir = env_dir(h->env), .enough_bytes = 1, .last = *shipped};
	struct buf next = {0};
	enum err e;

	if (h->mark.sequence <= shipped->sequence)
		return h->mark.sequence == shipped->sequence &&
			       h->mark.time == shipped->time
			   ? ERR_OK
			   : ERR_WRONG_VERSION;
	if ((e = journal_read(&reader, &h->mark, &next)) == ERR_OK)
		e = buf_error(&next);
	buf_fini(&next);
	if (e == ERR_NO_EVENT)
		return check_across_gap(h);
	return e == ERR_WRONG_VERSION
		   ? e
		   : repository_blame_store(h->repository, e);
}

enum err
history_relate(const struct history *h, enum history_relation *relation)
{
	struct buf contents = {0};
	struct slice rest = {0};
	struct marked_commit c;
	struct batch b = h->head;
	enum err e;

	*relation = HISTORY_DIVERGED;
	if (h->mark.sequence > h->head.last.sequence)
		return ERR_OK;
	if ((e = batch_find(h->repository, h->mark.sequence, &b)) != ERR_OK)
		return e;
	c.mark = b.last;
	if (c.mark.sequence != h->mark.sequence &&
	    (e = batch_get(h->repository, &b, &contents)) == ERR_OK &&
	    !buf_failed(&contents))
		rest = slice_from(buf_slice(&contents), BATCH_HEAD_SIZE);
	while (
	    c.mark.sequence != h->mark.sequence && commit_mark_next(&rest, &c))
		continue;
	if (c.mark.sequence != h->mark.sequence)
		*relation = HISTORY_UNKNOWN;
	else if (c.mark.time == h->mark.time)
		*relation = HISTORY_EARLIER;
	buf_fini(&contents);
	return e == ERR_CORRUPT ? ERR_OK : e;
}
