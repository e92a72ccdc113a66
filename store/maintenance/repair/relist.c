/*
 * The steps of rebuild.h that make the records of streams, and their ids.
 */
#include "config.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/json/json.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/positions.h"
#include "store/events/derived_name.h"
#include "store/events/field_erasure.h"
#include "store/maintenance/repair/rebuild.h"

#define RETIRED_NAME_SIZE (sizeof(DERIVED_RETIRED_PREFIX) + GUID_TEXT_LEN)

/* No list shows such a stream, and no client can name it. */
static struct slice
make_retired_name(char name[RETIRED_NAME_SIZE])
{
	struct guid id;

	guid_random(&id);
	memcpy(name, DERIVED_RETIRED_PREFIX, sizeof(DERIVED_RETIRED_PREFIX));
	guid_print(name + strlen(DERIVED_RETIRED_PREFIX), &id);
	return slice_str(name);
}

/* As if all before this number had been scavenged. */
static void
begin_record_at(struct stream_record *r, int64_t first)
{
	r->first = first;
	r->last = first - 1;
	r->forgotten = (uint64_t)first;
}

static enum err
save_new_stream(struct rebuild *rb, struct target *t)
{
	struct counters *next = &rb->rows.next;

	next->stream_id = MAX(next->stream_id, t->record.id + 1);
	return rows_save(&rb->rows, t);
}

/* A rebuild_step_f.  Pages of different moments may give an id two names. */
static enum err
seed_stream(struct rebuild *rb, void *cursor)
{
	const struct salvage_cursor *c = cursor;
	struct target t = {.name = c->key, .is_new = true};
	struct named_target other;
	enum err e;

	if (tbl_streams_decode(&t.record, c->key, c->value) != ERR_OK)
		return ERR_OK;
	if ((e = rebuild_load(rb, t.record.id, &other)) != ERR_NO_STREAM)
		return e;
	begin_record_at(&t.record, t.record.first);
	t.record.is_deleted = false;
	t.record.bytes = 0;
	return save_new_stream(rb, &t);
}

struct relisting {
	uint64_t position; /* of the next event */
	struct named_target stream;
	struct event event; /* its slices have only their lengths */
	uint64_t stream_id;
};

static enum err
fail_contradiction(struct rebuild *rb, const struct relisting *w)
{
	return repair_fail(rb->repair, ERR_CORRUPT,
	    "The event at position %" PRIu64 ", number %" PRId64
	    " of %.*s, contradicts the others. If some files are another "
	    "store's, move them away and try again.",
	    w->event.position, w->event.number, (int)w->stream.target.name.n,
	    w->stream.name);
}

static enum err
drop_event(struct rebuild *rb, struct relisting *w)
{
	w->position = w->event.position + 1;
	return event_log_remove(rb->rows.tx, w->event.position, NULL);
}

static enum err
read_newest_event(struct rebuild *rb, const struct target *t, struct event *ev)
{
	ev->number = t->record.is_deleted ? EVENT_NUMBER_TOMB : t->record.last;
	return tbl_events_get(rb->rows.tx, rb->page, t->record.id, ev);
}

static enum err
take_back(struct rebuild *rb, struct target *t, const struct event *ev)
{
	const enum err e = rows_undo(&rb->rows, t, ev);

	rb->events--;
	rb->erased -= (ev->flags & EVENT_ERASED) != 0;
	return e == ERR_OK ? rows_save(&rb->rows, t) : e;
}

/*
 * A purge frees the names that Rill has derived from data, and a later stream
 * may take one.  The earlier one's events had been scavenged by then.
 */
static enum err
settle_reused_name(struct rebuild *rb, struct relisting *w)
{
	struct target *t = &w->stream.target;
	const struct slice base =
	    name_is_meta(t->name) ? name_base(t->name) : t->name;
	char retired[RETIRED_NAME_SIZE];
	struct event newest;
	enum err e;

	if (!slice_starts(base, DERIVED_PROJECTION_PREFIX) &&
	    !slice_starts(base, DERIVED_GROUP_PREFIX))
		return fail_contradiction(rb, w);
	if (w->stream_id < t->record.id)
		return drop_event(rb, w);
	if (t->record.first > t->record.last && !t->record.is_deleted)
		return tbl_streams_rename(rb->rows.tx, t->name,
		    make_retired_name(retired), &t->record);
	e = read_newest_event(rb, t, &newest);
	return e == ERR_OK ? take_back(rb, t, &newest) : e;
}

/* Numbers recur only after a restore has taken events back, and has jumped. */
static enum err
settle_reused_number(struct rebuild *rb, struct relisting *w)
{
	struct target *t = &w->stream.target;
	struct event newest;
	const enum err e = read_newest_event(rb, t, &newest);

	if (e != ERR_OK)
		return e;
	return w->event.position - newest.position < BACKUP_JUMP
		   ? fail_contradiction(rb, w)
		   : take_back(rb, t, &newest);
}

static enum err
list_event(struct rebuild *rb, struct relisting *w)
{
	struct target *t = &w->stream.target;
	const enum err e = rows_relist(&rb->rows, t, &w->event);

	w->position = w->event.position + 1;
	rb->is_light = w->event.number < EVENT_IDS_IN_ROW;
	rb->events++;
	rb->erased += (w->event.flags & EVENT_ERASED) != 0;
	rb->has_erased_fields |= event_has_erased_fields(t->name, &w->event);
	return e == ERR_OK ? save_new_stream(rb, t) : e;
}

static enum err
list_first_event(struct rebuild *rb, struct relisting *w)
{
	struct stream_record *r = &w->stream.target.record;
	struct named_target other;
	const enum err e = rebuild_load(rb, w->stream_id, &other);

	if (e == ERR_OK)
		return slice_starts(other.target.name, DERIVED_RETIRED_PREFIX)
			   ? drop_event(rb, w)
			   : fail_contradiction(rb, w);
	if (e != ERR_NO_STREAM)
		return e;
	r->id = w->stream_id;
	if (w->event.number != EVENT_NUMBER_TOMB)
		begin_record_at(r, w->event.number);
	return list_event(rb, w);
}

static enum err
read_next_event(struct rebuild *rb, struct relisting *w)
{
	struct block_record r;
	enum err e = event_log_next(rb->rows.tx, w->position, &r);

	if (e != ERR_OK || (e = event_decode(&w->event, r.event)) != ERR_OK)
		return e;
	if (r.stream.n == 0 || r.stream.n > sizeof(w->stream.name))
		return ERR_CORRUPT;
	w->event.number = r.number;
	w->stream_id = r.stream_id;
	memcpy(w->stream.name, r.stream.p, r.stream.n);
	return target_load(
	    rb->rows.tx, &w->stream.target, slice(w->stream.name, r.stream.n));
}

/* A rebuild_step_f.  One that settles a conflict leaves the event for the next.
 */
static enum err
relist_next_event(struct rebuild *rb, void *arg)
{
	struct relisting *w = arg;
	const struct stream_record *r = &w->stream.target.record;
	const enum err e = read_next_event(rb, w);

	if (e != ERR_OK)
		return (rb->is_done = e == ERR_NO_EVENT) ? ERR_OK : e;
	rb->repair->on_progress(
	    rb->repair->arg, "positions read", w->position, rb->end);
	if (w->stream.target.is_new)
		return list_first_event(rb, w);
	if (r->id != w->stream_id)
		return settle_reused_name(rb, w);
	if (w->event.number < r->first) /* its removal was lost */
		return drop_event(rb, w);
	if (w->event.number <= r->last || r->is_deleted)
		return settle_reused_number(rb, w);
	return list_event(rb, w);
}

/* A rebuild_step_f. */
static enum err
compare_with_old(struct rebuild *rb, void *cursor)
{
	const struct salvage_cursor *c = cursor;
	struct stream_record old, now;
	enum err e;

	if (tbl_streams_decode(&old, c->key, c->value) != ERR_OK)
		return ERR_OK;
	e = tbl_streams_get(rb->rows.tx, c->key, &now);
	if (e != ERR_OK || now.id != old.id)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	if (now.last > old.last || (now.is_deleted && !old.is_deleted))
		rb->has_all_streams = false;
	else if (now.bytes > old.bytes)
		buf_add(&rb->excess_streams,
		    &(struct stream_excess){old.id, old.bytes},
		    sizeof(struct stream_excess));
	if (now.last < old.last || (old.is_deleted && !now.is_deleted))
		buf_add(&rb->short_streams,
		    &(struct stream_end){old.id, old.last, old.is_deleted},
		    sizeof(struct stream_end));
	return buf_failed(&rb->excess_streams) ? ERR_NO_MEMORY
					       : buf_error(&rb->short_streams);
}

static enum err
each_old_stream(struct rebuild *rb, rebuild_step_f *step)
{
	const enum err e =
	    rebuild_each_row(rb, rb->sources->tables[TABLE_STREAMS], step);

	return e == ERR_OK
		   ? rebuild_each_row(rb,
			 rb->sources->tables[TABLE_PROJECTION_STREAMS], step)
		   : e;
}

enum err
relist_streams(struct rebuild *rb)
{
	struct table_salvage *const *old = rb->sources->tables;
	struct relisting w = {0};
	uint64_t seeded;
	enum err e;

	if ((e = each_old_stream(rb, seed_stream)) != ERR_OK)
		return e;
	seeded = rb->rows.next.stream_id;
	if ((e = rebuild_write(rb, relist_next_event, &w)) != ERR_OK)
		return e;
	rb->known_ids = rb->rows.next.stream_id;
	rb->has_all_streams =
	    rb->known_ids == seeded &&
	    table_salvage_is_whole(old[TABLE_STREAMS]) &&
	    table_salvage_is_whole(old[TABLE_PROJECTION_STREAMS]);
	return each_old_stream(rb, compare_with_old);
}

/* ERR_NO_EVENT: a later one is lost, as the old table shows. */
static enum err
read_current_metadata(
    struct rebuild *rb, const struct target *meta, struct event *ev)
{
	struct stream_record old;
	const enum err e = repair_source_stream(rb->sources, meta->name, &old);

	if (e == ERR_OK && old.last > meta->record.last)
		return ERR_NO_EVENT;
	ev->number = meta->record.last;
	return e == ERR_OK || e == ERR_NO_STREAM
		   ? tbl_events_get(rb->rows.tx, rb->page, meta->record.id, ev)
		   : e;
}

/*
 * An append to a deleted stream comes with metadata that shows it again.  If
 * that is lost, the deletion would hide live events, and have them scavenged.
 */
static enum err
check_deletion_stands(struct rebuild *rb, struct target *base, uint64_t since)
{
	const struct stream_record *r = &base->record;
	uint64_t newest = 0;
	const enum err e =
	    tbl_events_position(rb->rows.tx, r->id, r->last, &newest);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	return settings_soft_deleted(&r->settings) && !r->is_deleted &&
		       newest > since
		   ? ERR_BEHIND
		   : ERR_OK;
}

static enum err
apply_metadata(struct rebuild *rb, const struct target *meta)
{
	struct stream_record *r;
	struct json_fault unused;
	struct settings settings;
	struct target base;
	struct event ev;
	enum err e = read_current_metadata(rb, meta, &ev);

	if (e != ERR_OK || (e = target_load(rb->rows.tx, &base,
				name_base(meta->name))) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	r = &base.record;
	if ((ev.flags & EVENT_LOST) == 0 &&
	    settings_read_leniently(&settings, &ev, &unused))
		r->settings = settings;
	else if (base.is_new)
		e = ERR_BEHIND;
	if (e == ERR_OK)
		e = check_deletion_stands(rb, &base, ev.position);
	if (e == ERR_BEHIND) {
		r->settings = (struct settings){0};
		buf_add(&rb->headless, &meta->record.id, sizeof(uint64_t));
		e = buf_error(&rb->headless);
	}
	/* New events must not get numbers that are hidden. */
	if (base.is_new && !settings_soft_deleted(&r->settings))
		begin_record_at(r, r->settings.truncate_before);
	return e == ERR_OK ? rows_save(&rb->rows, &base) : e;
}

/* A rebuild_step_f.  Every id below the next one has a record. */
static enum err
complete_stream(struct rebuild *rb, void *target)
{
	char name[RETIRED_NAME_SIZE];
	struct target *t = target;

	if (t->is_new) {
		rb->nameless++;
		rb->has_all_streams = false;
		t->name = make_retired_name(name);
		return rows_save(&rb->rows, t);
	}
	return name_is_meta(t->name) && !name_is_meta(name_base(t->name)) &&
		       t->record.first <= t->record.last
		   ? apply_metadata(rb, t)
		   : ERR_OK;
}

enum err
relist_settings(struct rebuild *rb)
{
	return rebuild_each_stream(rb, complete_stream);
}

/* A retry of a scavenged event is still known.  A lost one may be sent again.
 */
static enum err
restore_old_id(struct rebuild *rb, struct target *t, const struct id_row *row)
{
	enum err e;

	if (row->number >= t->record.first || t->record.forgotten == 0 ||
	    t->record.is_deleted)
		return ERR_OK;
	e = rows_restore_id(&rb->rows, t, row);
	return e == ERR_OK ? rows_save(&rb->rows, t) : e;
}

/* A rebuild_step_f. */
static enum err
take_ids_of_row(struct rebuild *rb, void *cursor)
{
	const struct salvage_cursor *c = cursor;
	struct positions_row row;
	struct named_target t;
	unsigned int slot;
	enum err e;

	if (tbl_positions_decode(&row, c->key, c->value) != ERR_OK ||
	    row.has_id == 0)
		return ERR_OK;
	e = rebuild_load(rb, row.stream_id, &t);
	for (slot = 0; e == ERR_OK && slot < POSITIONS_PER_ROW; slot++)
		if (row.has_id >> slot & 1)
			e = restore_old_id(rb, &t.target,
			    &(struct id_row){
				row.stream_id, row.ids[slot], slot});
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* A rebuild_step_f. */
static enum err
take_id_of_table(struct rebuild *rb, void *cursor)
{
	const struct salvage_cursor *c = cursor;
	struct named_target t;
	struct id_row row;
	enum err e;

	if (tbl_event_ids_decode(&row, c->key, &c->value) != ERR_OK)
		return ERR_OK;
	if ((e = rebuild_load(rb, row.stream_id, &t)) == ERR_OK)
		e = restore_old_id(rb, &t.target, &row);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

enum err
relist_old_ids(struct rebuild *rb)
{
	struct table_salvage *const *old = rb->sources->tables;
	const enum err e =
	    rebuild_each_row(rb, old[TABLE_POSITIONS], take_ids_of_row);

	if (rb->sources->counters.removed > 0 &&
	    (!table_salvage_is_whole(old[TABLE_POSITIONS]) ||
		!table_salvage_is_whole(old[TABLE_EVENT_IDS])))
		repair_report_add(rb->repair->report.notes,
		    "The ids of some scavenged events are forgotten: one that "
		    "is sent again will be written again.");
	return e == ERR_OK ? rebuild_each_row(
				 rb, old[TABLE_EVENT_IDS], take_id_of_table)
			   : e;
}
