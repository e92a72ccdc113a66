#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "store/access/defaults.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/scavenge_list.h"
#include "store/maintenance/scavenge_walk.h"
#include "store/settings/retention.h"

/* To look up one stream reads as many pages as to scan so many. */
#define SCANNED_PER_LOOKUP 64
#define MAX_LISTED         100000 /* read in one snapshot */

static enum err
list_categories(struct txn *tx, struct buf *prefixes)
{
	const struct retention *retention;
	struct slice name;
	size_t i;
	enum err e = defaults_get_retention(tx, &retention);

	if (retention == NULL)
		return e;
	for (i = 0; retention_category(retention, i, &name); i++)
		if (name.n < STREAM_MAX_NAME &&
		    slice_find(name, '\0') == name.n) {
			buf_add_slice(prefixes, name);
			buf_add(prefixes, "-", sizeof("-"));
		}
	return ERR_OK;
}

enum err
scavenge_walk_begin(struct txn *tx, void *walk)
{
	struct scavenge_walk *w = walk;
	struct counters c;
	enum err e = tbl_counters_get(tx, &c);

	if (e != ERR_OK)
		return e;
	buf_reset(&w->prefixes);
	e = w->visits_all || c.stream_id < WALK_MIN_STREAMS
		? ERR_TOO_LARGE
		: tbl_scavenge_list_read(tx,
		      (size_t)MIN(c.stream_id / SCANNED_PER_LOOKUP, MAX_LISTED),
		      &w->ids);
	if (e == ERR_TOO_LARGE || e == ERR_CORRUPT) {
		buf_reset(&w->ids);
		buf_add_char(&w->prefixes, '\0');
	} else if (e != ERR_OK ||
		   (e = list_categories(tx, &w->prefixes)) != ERR_OK) {
		return e;
	}
	w->expected =
	    w->prefixes.n > 0 ? c.stream_id : w->ids.n / sizeof(uint64_t);
	return buf_error(&w->prefixes);
}

static enum err
visit_listed(struct txn *tx, struct scavenge_walk *w)
{
	char name[STREAM_MAX_META_NAME];
	struct stream_record r;
	uint64_t id;
	size_t n;
	enum err e;

	memcpy(&id, w->ids.p + w->ids_at, sizeof(id));
	if ((e = tbl_streams_name(tx, id, name, &n)) == ERR_OK &&
	    (e = tbl_streams_get(tx, slice(name, n), &r)) == ERR_OK &&
	    (e = w->each(w->arg, slice(name, n), &r)) == ERR_OK)
		w->ids_at += sizeof(id);
	return e == ERR_NO_STREAM ? ERR_CORRUPT : e;
}

/* A tbl_streams_each_f.  ERR_NO_EVENT ends the scan. */
static enum err
visit_scanned(void *walk, struct slice name, const struct stream_record *r)
{
	struct scavenge_walk *w = walk;
	enum err e;

	if (!slice_starts(name, w->prefixes.p + w->prefixes_at))
		return ERR_NO_EVENT;
	if (name.n > sizeof(w->last))
		return ERR_CORRUPT;
	if ((e = w->each(w->arg, name, r)) == ERR_OK)
		memcpy(w->last, name.p, w->last_len = name.n);
	return e;
}

static enum err
scan_prefix(struct txn *tx, struct scavenge_walk *w)
{
	const struct slice prefix = slice_str(w->prefixes.p + w->prefixes_at);
	char after[STREAM_MAX_META_NAME];
	struct tbl_streams_walk scan = {
	    .with_after = w->last_len == 0, .each = visit_scanned, .arg = w};
	enum err e;

	memcpy(after, w->last, sizeof(after));
	scan.after = scan.with_after ? prefix : slice(after, w->last_len);
	if ((e = tbl_streams_each(tx, &scan)) != ERR_OK)
		return e;
	w->prefixes_at += prefix.n + 1;
	w->last_len = 0;
	return ERR_OK;
}

enum err
scavenge_walk_continue(struct txn *tx, struct scavenge_walk *w)
{
	enum err e = ERR_OK;

	while (e == ERR_OK && w->ids_at < w->ids.n)
		e = visit_listed(tx, w);
	while (e == ERR_OK && w->prefixes_at < w->prefixes.n)
		e = scan_prefix(tx, w);
	return e;
}

void
scavenge_walk_fini(struct scavenge_walk *w)
{
	buf_fini(&w->ids);
	buf_fini(&w->prefixes);
}
