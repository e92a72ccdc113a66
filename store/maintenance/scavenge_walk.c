#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "store/access/defaults.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/scavenge_list.h"
#include "store/maintenance/scavenge_walk.h"
#include "store/settings/retention.h"

#define ROWS_AT_ONCE 20000 /* read in one snapshot, and not visited */
#define IDS_PER_WORD 64

static uint64_t
bit_of(uint64_t id)
{
	return UINT64_C(1) << id % IDS_PER_WORD;
}

static bool
is_listed(const struct scavenge_walk *w, uint64_t id)
{
	return id < w->id_end && (w->listed[id / IDS_PER_WORD] & bit_of(id));
}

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

/* The scan must not have begun. */
static enum err
scan_everything(struct scavenge_walk *w)
{
	buf_reset(&w->prefixes);
	buf_add_char(&w->prefixes, '\0');
	return buf_error(&w->prefixes);
}

enum err
scavenge_walk_begin(struct txn *tx, void *walk)
{
	struct scavenge_walk *w = walk;
	struct counters c;
	enum err e = tbl_counters_get(tx, &c);

	if (e != ERR_OK)
		return e;
	free(w->listed);
	w->listed = calloc(c.stream_id / IDS_PER_WORD + 1, sizeof(*w->listed));
	if (w->listed == NULL)
		return ERR_NO_MEMORY;
	w->id_end = c.stream_id;
	w->has_list = c.stream_id < WALK_MIN_STREAMS;
	if (w->visits_all || w->has_list)
		return scan_everything(w);
	buf_reset(&w->prefixes);
	e = list_categories(tx, &w->prefixes);
	return e == ERR_OK ? buf_error(&w->prefixes) : e;
}

uint64_t
scavenge_walk_expected(const struct scavenge_walk *w)
{
	return w->prefixes.n > 0 ? w->id_end : w->nlisted;
}

/* A tbl_scavenge_list_f.  Streams that are newer than the walk are left out. */
static enum err
note_listed(void *walk, uint64_t id)
{
	struct scavenge_walk *w = walk;

	if (id >= w->id_end)
		return ERR_NO_EVENT;
	w->listed[id / IDS_PER_WORD] |= bit_of(id);
	w->nlisted++;
	w->noted = id;
	return ++w->rows < ROWS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
}

static enum err
read_list(struct txn *tx, struct scavenge_walk *w)
{
	enum err e = tbl_scavenge_list_each(tx, w->noted, note_listed, w);

	if (e == ERR_CORRUPT)
		e = scan_everything(w);
	w->has_list = e == ERR_OK;
	return e;
}

/* One that its id does not lead to is left to the scan. */
static enum err
visit_listed(struct txn *tx, struct scavenge_walk *w, uint64_t id)
{
	char name[STREAM_MAX_META_NAME];
	struct stream_record r;
	size_t n;
	enum err e;

	if ((e = tbl_streams_name(tx, id, name, &n)) == ERR_OK &&
	    (e = tbl_streams_get(tx, slice(name, n), &r)) == ERR_OK)
		return w->each(w->arg, slice(name, n), &r);
	if (e != ERR_NO_STREAM && e != ERR_CORRUPT)
		return e;
	w->listed[id / IDS_PER_WORD] &= ~bit_of(id);
	return scan_everything(w);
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
	if (!is_listed(w, r->id))
		e = w->each(w->arg, name, r);
	else
		e = ++w->rows < ROWS_AT_ONCE ? ERR_OK : ERR_TOO_LARGE;
	if (e == ERR_OK)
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
	enum err e;

	w->rows = 0;
	if (!w->has_list && (e = read_list(tx, w)) != ERR_OK)
		return e;
	for (; w->next_id <= w->noted; w->next_id++)
		if (is_listed(w, w->next_id) &&
		    (e = visit_listed(tx, w, w->next_id)) != ERR_OK)
			return e;
	while (w->prefixes_at < w->prefixes.n)
		if ((e = scan_prefix(tx, w)) != ERR_OK)
			return e;
	return ERR_OK;
}

void
scavenge_walk_fini(struct scavenge_walk *w)
{
	free(w->listed);
	buf_fini(&w->prefixes);
}
