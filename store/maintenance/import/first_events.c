#include "config.h"

#include "lib/array_size.h"
#include "store/access/case_sensitivity.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/maintenance/import/first_events.h"
#include "store/write/rows.h"

#define MAX_EVENTS 64 /* allows for some changes of passwords */

bool
first_events_are_in(struct slice stream)
{
	static const char *const names[] = {"$users", "$user-admin",
	    "$user-ops", "$users-password-notifications",
	    CASE_SENSITIVITY_STREAM};
	const struct slice base =
	    name_is_meta(stream) ? name_base(stream) : stream;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (slice_is(base, names[i]))
			return true;
	return false;
}

/* A tbl_streams_each_f. */
static enum err
count_first(void *count, struct slice name, const struct stream_record *r)
{
	uint64_t *n = count;

	*n += (uint64_t)(r->last + 1);
	return first_events_are_in(name) && !r->is_deleted &&
		       r->forgotten == 0 && *n <= MAX_EVENTS
		   ? ERR_OK
		   : ERR_TAKEN;
}

enum err
first_events_are_alone(struct txn *tx)
{
	uint64_t n = 0;
	const struct tbl_streams_walk walk = {.each = count_first, .arg = &n};

	return tbl_streams_each(tx, &walk);
}

static enum err
remove_row(struct rows *rs, const struct all_row *row, struct page *pg)
{
	char name[STREAM_MAX_META_NAME];
	struct event ev = {.number = row->number};
	size_t n, ids = MAX_EVENTS;
	struct target t;
	enum err e = tbl_streams_name(rs->tx, row->stream_id, name, &n);

	if (e != ERR_OK ||
	    (e = target_load(rs->tx, &t, slice(name, n))) != ERR_OK ||
	    (e = tbl_events_get(rs->tx, pg, row->stream_id, &ev)) != ERR_OK)
		return e;
	e = rows_remove_first(rs, &t, event_record_size(&ev));
	if (e == ERR_OK)
		e = rows_forget_ids(rs, &t, &ids);
	return e == ERR_OK ? rows_save(rs, &t) : e;
}

enum err
first_events_remove(struct rows *rs)
{
	struct all_row all[MAX_EVENTS];
	size_t i, n = MAX_EVENTS;
	struct page *pg;
	enum err e = first_events_are_alone(rs->tx);

	if (e != ERR_OK || (e = tbl_all_read(rs->tx, 0, all, &n)) != ERR_OK)
		return e;
	pg = page_new();
	for (i = 0; i < n && e == ERR_OK; i++)
		e = remove_row(rs, &all[i], pg);
	page_free(&pg);
	rows_seek(rs, 0);
	return e;
}
