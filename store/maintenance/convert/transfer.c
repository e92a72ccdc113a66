#include "config.h"

#include <inttypes.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/files/data_folder.h"
#include "store/bdb/env_log.h"
#include "store/bdb/layout2/layout2.h"
#include "store/bdb/layout2/conversion.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/write_set.h"
#include "store/events/block.h"
#include "store/maintenance/convert/progress.h"
#include "store/maintenance/convert/transfer.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/stray_segments.h"

/* A transaction ends with the row that takes it to either. */
#define BATCH_ROWS  5000
#define BATCH_BYTES ((size_t)4 << 20)

struct job {
	struct transfer *t;
	struct conversion done; /* as committed */
	struct buf after;       /* the key of the last row that is done */

	/* Of the current transaction. */
	struct conversion next;
	struct buf last_key, rows;
	size_t bytes;
	uint64_t end; /* the position after its last event; 0: it has none */
};

/* Write sets have rows of layout 2, so these are applied as a replica would. */
static enum err
copy_row(struct job *j, struct txn *tx, const struct layout2_row *row)
{
	static const enum table tables[LAYOUT2_TABLES] = {
	    [LAYOUT2_STREAMS] = TABLE_STREAMS,
	    [LAYOUT2_COUNTERS] = TABLE_COUNTERS,
	    [LAYOUT2_INDEXES] = TABLE_INDEXES,
	    [LAYOUT2_GROUPS] = TABLE_GROUPS};
	enum err e;

	buf_reset(&j->rows);
	write_set_put(&j->rows, tables[row->table], row->key, row->value);
	if ((e = buf_error(&j->rows)) != ERR_OK)
		return e;
	return write_set_apply(tx, buf_slice(&j->rows));
}

static enum err
copy_event(struct job *j, struct txn *tx, const struct layout2_row *row)
{
	struct block_record record;
	const enum err e = layout2_read_event(j->t->old, row, &record);

	if (e != ERR_OK)
		return e;
	j->bytes += record.event.n;
	j->end = block_record_position(&record) + 1;
	j->next.events++;
	return tbl_events_insert(tx, &record);
}

static enum err
blame_row(struct job *j, const struct layout2_row *row)
{
	return layout2_blame(
	    j->t->old, "A row of %s is damaged.", layout2_file(row->table));
}

/* The events themselves are only counted: $all has led to each of them. */
static enum err
copy_gap(struct job *j, struct txn *tx, const struct layout2_row *row)
{
	struct slice value = row->value;
	struct events_gap gap;
	uint64_t stream_id;

	if (value.n >= EVENT_LEAST_HEAD) {
		j->next.records++;
		return ERR_OK;
	}
	if (event_key_read(row->key, &stream_id, &gap.to) != ERR_OK ||
	    !varint_take_number(&value, &gap.from) || value.n > 0 ||
	    gap.from > gap.to)
		return blame_row(j, row);
	return tbl_events_insert_gap(tx, stream_id, &gap);
}

static enum err
copy_id(struct job *j, struct txn *tx, const struct layout2_row *row)
{
	struct id_row id;

	if (tbl_event_ids_decode(&id, row->key, &row->value) != ERR_OK)
		return blame_row(j, row);
	return tbl_event_ids_insert(tx, id.stream_id, &id.id, id.number);
}

/* Stores record the number of their step, so the order must stay. */
static const struct step {
	enum layout2_table table;
	enum convert_phase phase;
	enum err (*copy)(
	    struct job *, struct txn *, const struct layout2_row *);
} steps[] = {
    {LAYOUT2_STREAMS, PHASE_STREAMS, copy_row},
    {LAYOUT2_ALL, PHASE_EVENTS, copy_event},
    {LAYOUT2_EVENTS, PHASE_GAPS, copy_gap},
    {LAYOUT2_EVENT_IDS, PHASE_IDS, copy_id},
    {LAYOUT2_INDEXES, PHASE_INDEXES, copy_row},
    {LAYOUT2_GROUPS, PHASE_REST, copy_row},
    {LAYOUT2_COUNTERS, PHASE_REST, copy_row},
};

/* Until the old counters are copied, the new ones end where the events do. */
static enum err
end_batch(struct job *j, struct txn *tx)
{
	struct counters counters = *layout2_counters(j->t->old);
	enum err e = buf_error(&j->last_key);

	counters.position = j->end;
	if (e == ERR_OK && j->end > 0)
		e = tbl_counters_put(tx, &counters);
	return e == ERR_OK ? conversion_put(tx, &j->next) : e;
}

/* A txn_body_f. */
static enum err
copy_batch(struct txn *tx, void *arg)
{
	struct job *j = arg;
	const struct step *step = &steps[j->done.step];
	struct layout2_row row = {.table = step->table};
	struct counters counters;
	enum err e;

	j->next = j->done;
	j->bytes = j->end = 0;
	buf_reset(&j->last_key);
	if ((e = tbl_counters_get_for_update(tx, &counters)) != ERR_OK)
		return e;
	e = layout2_seek(j->t->old, &row, buf_slice(&j->after));
	for (; e == ERR_OK; e = layout2_next(j->t->old, &row)) {
		if ((e = step->copy(j, tx, &row)) != ERR_OK)
			return e;
		j->bytes += row.value.n;
		if (++j->next.rows - j->done.rows == BATCH_ROWS ||
		    j->bytes >= BATCH_BYTES) {
			buf_add_slice(&j->last_key, row.key);
			return end_batch(j, tx);
		}
	}
	if (e != ERR_NO_EVENT)
		return e;
	j->next.step++;
	j->next.rows = 0;
	return end_batch(j, tx);
}

/*
 * The new store records a count and not the last key, which may be a tag: no
 * purge would find it there.
 */
static enum err
skip_done_rows(struct job *j)
{
	struct layout2_row row = {.table = steps[j->done.step].table};
	enum err e = layout2_seek(j->t->old, &row, slice("", 0));
	uint64_t i;

	for (i = 1; i < j->done.rows && e == ERR_OK; i++)
		e = layout2_next(j->t->old, &row);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	buf_add_slice(&j->after, row.key);
	return buf_error(&j->after);
}

static enum err
resume(struct job *j)
{
	struct env *env = j->t->env;
	struct reclaim unfinished = {
	    .scope = RECLAIM_WORTHWHILE, .segment_bytes = j->t->segment_bytes};
	enum err e = txn_run_once(env, TXN_READ, conversion_get, &j->done);

	if (e == ERR_NO_EVENT) {
		layout2_id(j->t->old, j->done.id);
		return ERR_OK;
	}
	if (e != ERR_OK || (e = reclaim_run(env, &unfinished)) != ERR_OK ||
	    (e = stray_segments_discard(env, PERMIT_STAGED)) != ERR_OK)
		return e;
	return j->done.rows > 0 && j->done.step < ARRAY_SIZE(steps)
		   ? skip_done_rows(j)
		   : ERR_OK;
}

static enum err
trim_log(struct env *env, uint64_t max_bytes)
{
	uint64_t bytes;
	unsigned int n;
	enum err e = env_log_since_checkpoint(env, &bytes);

	if (e != ERR_OK || bytes < max_bytes ||
	    (e = env_checkpoint(env, 0)) != ERR_OK)
		return e;
	return env_remove_logs(env, &(struct env_log_need){0}, &n);
}

static enum err
advance_job(struct job *j)
{
	struct transfer *t = j->t;
	const struct step *step = &steps[j->done.step];
	struct reclaim reclaim = {
	    .scope = RECLAIM_FULL_SEGMENT, .segment_bytes = t->segment_bytes};
	const struct buf spare = j->after;
	enum err e = txn_run_once(t->env, TXN_WRITE_LOCAL, copy_batch, j);

	if (e != ERR_OK)
		return e;
	j->done = j->next;
	j->after = j->last_key;
	j->last_key = spare;
	if (j->after.n > 0)
		convert_progress_report(t->progress, step->phase,
		    layout2_fraction(
			t->old, step->table, buf_slice(&j->after)));
	if (j->end > 0 && (e = reclaim_run(t->env, &reclaim)) != ERR_OK)
		return e;
	return trim_log(t->env, t->log_bytes);
}

enum err
transfer_run(struct transfer *t)
{
	struct job j = {.t = t};
	enum err e = resume(&j);

	while (e == ERR_OK && j.done.step < ARRAY_SIZE(steps))
		e = advance_job(&j);
	buf_fini(&j.after);
	buf_fini(&j.last_key);
	buf_fini(&j.rows);
	if (e != ERR_OK)
		return e;
	t->events = j.done.records;
	if (j.done.events != j.done.records)
		return layout2_blame(t->old,
		    DATA_EVENTS " has %" PRIu64 " events, but " DATA_ALL
				" lists %" PRIu64 ".",
		    j.done.records, j.done.events);
	return trim_log(t->env, 0);
}
