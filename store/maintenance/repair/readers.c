/*
 * The steps of rebuild.h for what readers keep their places by: the numbers of
 * indexes, and consumer groups.
 */
#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/salvage/row_copy.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/index_progress.h"
#include "store/bdb/tables/messages.h"
#include "store/bdb/tables/move.h"
#include "store/events/derived_name.h"
#include "store/events/index_name.h"
#include "store/index/indexing.h"
#include "store/maintenance/repair/rebuild.h"
#include "store/maintenance/rewind/derived.h"
#include "store/maintenance/upgrade.h"

static enum err
copy_old_row(struct rebuild *rb, enum table t, const struct salvage_cursor *c,
    bool has_all)
{
	const enum row_kind kind = row_copy_kind(t, c->key);

	return kind == ROW_OWN_STATE || (kind == ROW_DEPENDENT && has_all)
		   ? row_copy_put(rb->rows.tx, t, c->key, c->value)
		   : ERR_OK;
}

/* Each of these is a rebuild_step_f. */
static enum err
copy_counters_row(struct rebuild *rb, void *cursor)
{
	return copy_old_row(rb, TABLE_COUNTERS, cursor, false);
}

static enum err
copy_indexes_row(struct rebuild *rb, void *cursor)
{
	return copy_old_row(rb, TABLE_INDEXES, cursor, rb->keeps_indexes);
}

/* A continuous backup takes no store that does not know it. */
static enum err
copy_backup_state(struct rebuild *rb, void *unused)
{
	const struct slice key = BACKUP_STATE_KEY;
	struct salvage_cursor c;
	enum err e = ERR_NO_EVENT;
	size_t i;

	(void)unused;
	rb->is_done = true;
	for (i = 0; e == ERR_NO_EVENT && i < rb->nsources; i++) {
		c = (struct salvage_cursor){
		    .table = rb->sources[i].tables[TABLE_INDEXES]};
		if ((e = salvage_cursor_seek(&c, key)) == ERR_OK)
			e = slice_eq(c.key, key)
				? row_copy_put(
				      rb->rows.tx, TABLE_INDEXES, key, c.value)
				: ERR_NO_EVENT;
		salvage_cursor_fini(&c);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Whether an entry would come to show a later event, whose number recurs. */
static enum err
is_dangling(struct rebuild *rb, const struct index_entry *entry, bool *is)
{
	uint64_t unused;
	enum err e = ERR_OK;

	if (!index_entry_is_gap(entry) && !index_entry_is_notice(entry) &&
	    rebuild_is_in_hole(rb, entry->position))
		e = tbl_events_position(
		    rb->rows.tx, entry->stream_id, entry->number, &unused);
	*is = e == ERR_NO_EVENT || entry->stream_id >= rb->known_ids;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

struct block_tour {
	struct rebuild *rb;
	struct tbl_indexes_walk walk;
};

/* A tbl_indexes_each_f.  ERR_TAKEN: that was one step. */
static enum err
blank_entries(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct index_entry entries[INDEX_BLOCK];
	struct block_tour *tour = arg;
	struct index_block fresh = *b;
	bool has_changed = false, is;
	unsigned int i;
	enum err e = ERR_OK;

	index_block_read(b, entries);
	index_block_begin(&fresh, b->number);
	for (i = 0; i < b->n; i++) {
		if ((e = is_dangling(tour->rb, &entries[i], &is)) != ERR_OK)
			return e;
		if (is)
			entries[i] = (struct index_entry){
			    .position = entries[i].position};
		has_changed |= is;
		index_block_add(&fresh, &entries[i]);
	}
	tour->walk.key = *k;
	tour->walk.number = b->number;
	if (has_changed)
		e = tbl_indexes_put(tour->rb->rows.tx, k, &fresh);
	return e == ERR_OK ? ERR_TAKEN : e;
}

/* A rebuild_step_f. */
static enum err
blank_next_block(struct rebuild *rb, void *arg)
{
	const struct block_tour *tour = arg;
	const enum err e = tbl_indexes_each(rb->rows.tx, &tour->walk);

	rb->is_done = e == ERR_OK;
	return e == ERR_TAKEN ? ERR_OK : e;
}

/* A rebuild_step_f: go back to where the indexes end, as if to append there. */
static enum err
go_to_backfill(struct rebuild *rb, void *unused)
{
	struct txn *tx = rb->rows.tx;
	uint64_t *filled = &rb->rows.next.position;
	struct index_progress progress;
	struct move move;
	size_t i;
	enum err e;

	(void)unused;
	rb->is_done = true;
	if ((e = tbl_move_get(tx, &move)) != ERR_OK && e != ERR_NO_EVENT)
		return e;
	rb->renumbers_indexes =
	    !rb->keeps_indexes && (rb->renumbers_indexes || e == ERR_OK);
	if ((e = tbl_backfill_get(tx, TABLE_INDEXES, filled)) != ERR_OK ||
	    (e = tbl_index_progress_get(tx, &progress)) != ERR_OK ||
	    progress.n == 0)
		return e;
	for (i = 0; i < progress.n; i++)
		if (progress.slots[i].position != INDEX_PROGRESS_DROPPING)
			progress.slots[i].position =
			    MIN(progress.slots[i].position, *filled);
	if (!rb->keeps_indexes)
		progress.n = 0;
	return tbl_index_progress_put(tx, &progress);
}

/* A rebuild_step_f. */
static enum err
index_next_event(struct rebuild *rb, void *unused)
{
	const enum err e = rows_reindex_next(&rb->rows);

	(void)unused;
	rb->is_light = true;
	rb->repair->on_progress(rb->repair->arg, "positions indexed",
	    rb->rows.next.position, rb->end);
	if ((rb->is_done = e == ERR_NO_EVENT))
		rb->rows.next.position = MAX(rb->rows.next.position, rb->end);
	return rb->is_done ? ERR_OK : e;
}

enum err
readers_restore_indexes(struct rebuild *rb)
{
	struct table_salvage *const *old = rb->sources->tables;
	struct block_tour tour = {
	    .rb = rb, .walk = {.each = blank_entries, .arg = &tour}};
	enum err e;

	rb->keeps_indexes =
	    !rb->is_wary && table_salvage_is_whole(old[TABLE_INDEXES]);
	if ((e = rebuild_each_row(
		 rb, old[TABLE_COUNTERS], copy_counters_row)) != ERR_OK ||
	    (e = rebuild_each_row(rb, old[TABLE_INDEXES], copy_indexes_row)) !=
		ERR_OK ||
	    (e = rebuild_write(rb, copy_backup_state, NULL)) != ERR_OK ||
	    (rb->keeps_indexes && !rb->has_all_numbers &&
		(e = rebuild_write(rb, blank_next_block, &tour)) != ERR_OK) ||
	    (e = rebuild_write(rb, go_to_backfill, NULL)) != ERR_OK)
		return e;
	if (rb->renumbers_indexes)
		repair_report_add(rb->repair->report.losses,
		    "Lost: the numbers in indexes such as $ce- and $et-. The "
		    "indexes are built anew, without the events that were "
		    "scavenged, erased or lost, and without the numbers that a "
		    "move has kept. Whoever reads one from a saved number must "
		    "start over.");
	rb->rows.indexing = indexing_new();
	return rebuild_write(rb, index_next_event, NULL);
}

static bool
keeps_messages(const struct rebuild *rb)
{
	return !rb->is_wary && repair_source_trusts(rb->sources, TABLE_GROUPS);
}

/* A rebuild_step_f. */
static enum err
copy_groups_row(struct rebuild *rb, void *cursor)
{
	return copy_old_row(rb, TABLE_GROUPS, cursor, keeps_messages(rb));
}

/* Forget its messages, and have it deliver all from a place on. */
static enum err
restart_group(struct txn *tx, const struct group_key *k, struct group_record *g,
    int64_t place)
{
	struct message_block b;
	enum err e;

	while ((e = tbl_messages_next(tx, k, 0, &b)) == ERR_OK) {
		b.n = 0;
		if ((e = tbl_messages_put(tx, k, &b)) != ERR_OK)
			return e;
	}
	g->next = place;
	g->start = MIN(g->start, place);
	g->checkpoint = MIN(g->checkpoint, place);
	g->in_flight = g->waiting = 0;
	g->scan_at = g->expires = 0;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A rebuild_step_f.  Nobody would want a whole index delivered again unasked.
 */
static enum err
settle_next_group(struct rebuild *rb, void *key)
{
	const struct repair_report *report = &rb->repair->report;
	struct txn *tx = rb->rows.tx;
	struct group_key *k = key;
	struct index_name index;
	struct group_record g;
	enum err e = tbl_groups_next(tx, slice("", 0), k, &g);

	if (e != ERR_OK)
		return (rb->is_done = e == ERR_NO_EVENT) ? ERR_OK : e;
	g.has_consumers &= keeps_messages(rb);
	if (rb->renumbers_indexes && g.next > 0 &&
	    index_name_parse(group_key_stream(k), &index)) {
		g.is_paused = true;
		g.rewound = 0;
		e = restart_group(tx, k, &g, 0);
		repair_report_add(report->losses,
		    "Lost: the progress of the group %.*s. It is paused at the "
		    "start of its index: move it or resume it.",
		    (int)k->n, k->raw);
	} else if (!keeps_messages(rb) && g.in_flight + g.waiting > 0) {
		e = restart_group(
		    tx, k, &g, MIN(g.next, MAX(g.start, g.checkpoint)));
		repair_report_add(report->losses,
		    "Lost: the progress of the group %.*s since its last "
		    "checkpoint. It delivers those events again.",
		    (int)k->n, k->raw);
	}
	return e == ERR_OK ? tbl_groups_put(tx, k, &g) : e;
}

struct group_search {
	struct rebuild *rb;
	struct txn *tx;
};

/* A tbl_streams_each_f.  A group's checkpoints are deleted with it. */
static enum err
note_if_orphaned(void *arg, struct slice name, const struct stream_record *r)
{
	const struct slice suffix = slice_str("-checkpoint");
	const size_t before = strlen(DERIVED_GROUP_PREFIX);
	struct group_search *s = arg;
	struct group_key k = {0};
	struct group_record g;
	enum err e;

	if (!slice_starts(name, DERIVED_GROUP_PREFIX))
		return ERR_NO_STREAM;
	if (name.n <= before + suffix.n ||
	    !slice_eq(slice_from(name, name.n - suffix.n), suffix) ||
	    (k.n = name.n - before - suffix.n) > sizeof(k.raw) ||
	    settings_soft_deleted(&r->settings))
		return ERR_OK;
	memcpy(k.raw, name.p + before, k.n);
	if ((e = tbl_groups_get(s->tx, &k, &g)) != ERR_NO_EVENT)
		return e;
	repair_report_add(s->rb->repair->report.losses,
	    "Lost: the group %.*s. Create it again; %.*s says how far it was.",
	    (int)k.n, k.raw, (int)name.n, name.p);
	return ERR_OK;
}

/* A txn_body_f. */
static enum err
report_lost_groups(struct txn *tx, void *rebuild)
{
	struct group_search s = {.rb = rebuild, .tx = tx};
	const enum err e = tbl_streams_each(tx,
	    &(struct tbl_streams_walk){.after = slice_str(DERIVED_GROUP_PREFIX),
		.each = note_if_orphaned,
		.arg = &s});

	repair_report_add(s.rb->repair->report.losses,
	    "Lost: any consumer group that `rillctl groups list` no longer "
	    "shows, since " DATA_GROUPS " is damaged or missing.");
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

static bool
never_stop(void *unused, const struct upgrade *so_far)
{
	(void)unused, (void)so_far;
	return true;
}

enum err
readers_restore_groups(struct rebuild *rb)
{
	const struct table_salvage *old = rb->sources->tables[TABLE_GROUPS];
	struct group_key key = {0};
	enum err e;

	if ((e = rebuild_each_row(rb, old, copy_groups_row)) != ERR_OK ||
	    (e = rebuild_write(rb, settle_next_group, &key)) != ERR_OK ||
	    (!table_salvage_is_whole(old) &&
		(e = txn_run_once(rb->env, TXN_READ, report_lost_groups, rb)) !=
		    ERR_OK) ||
	    key.n == 0 || rb->has_all_numbers)
		return e;
	/* A group beyond its stream's end would skip the numbers that recur. */
	e = upgrade_run(rb->env, &(struct upgrade){.proceed = never_stop});
	return e == ERR_OK ? rewind_groups(rb->env, rb->end) : e;
}
