#include "config.h"

#include "lib/clock.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/filter.h"
#include "store/index/merge.h"
#include "store/read/show_hidden.h"
#include "store/read/stream.h"

/* ERR_NO_EVENT: it was written at the position or later, or is gone. */
static enum err
check_before(struct txn *tx, uint64_t id, int64_t number, uint64_t position)
{
	uint64_t found;
	enum err e = tbl_events_position(tx, id, number, &found);

	return e == ERR_OK && found >= position ? ERR_NO_EVENT : e;
}

/* Find the last number before a position. */
static enum err
find_last(struct txn *tx, const struct stream_record *r, uint64_t position,
    int64_t *last)
{
	const enum err e = tbl_events_find_position(tx,
	    (struct events_range){r->id, r->first, r->last}, position, last);

	--*last;
	return e;
}

static enum err
find_time(struct txn *tx, uint64_t position, int64_t *ticks)
{
	struct all_row row;
	size_t n = 1;
	enum err e = tbl_all_read(tx, position, &row, &n);

	*ticks = clock_now_ticks();
	if (e != ERR_OK || n == 0)
		return e;
	return tbl_events_created(tx, row.stream_id, row.number, ticks);
}

/* Whether a stream's newest event was written before a position. */
static enum err
find_whether_before(
    struct txn *tx, struct slice name, uint64_t position, bool *is)
{
	struct stream_record r;
	enum err e = tbl_streams_get(tx, name, &r);

	if (e == ERR_OK)
		e = check_before(tx, r.id, r.last, position);
	*is = e == ERR_OK;
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Find those of a stream's settings that were written before a position. */
static enum err
find_settings(
    struct txn *tx, struct slice name, uint64_t position, struct settings *s)
{
	char meta[STREAM_MAX_META_NAME];
	struct stream_record r;
	bool is_before;
	enum err e = find_whether_before(
	    tx, name_meta(meta, name), position, &is_before);

	*s = (struct settings){0};
	if (is_before && (e = tbl_streams_get(tx, name, &r)) == ERR_OK) {
		*s = r.settings;
		s->acl = slice("", 0); /* it points into r */
	}
	if (e != ERR_OK)
		return e;
	e = find_whether_before(
	    tx, slice_str(DEFAULTS_STREAM), position, &is_before);
	return is_before ? defaults_add_retention(tx, name, s) : e;
}

static enum err
set_limits(struct txn *tx, struct stream *s, uint64_t position, int64_t last)
{
	struct settings_limits limits = {0, INT64_MIN};
	struct settings settings;
	int64_t ticks;
	enum err e = find_settings(tx, s->name, position, &settings);

	if (e == ERR_OK && (e = find_time(tx, position, &ticks)) == ERR_OK)
		limits = settings_limits(&settings, last, ticks);
	s->first = limits.first;
	s->oldest = limits.oldest;
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

static bool
hides_events(const struct stream *s, enum err found)
{
	if (found == ERR_OK)
		return s->first > 0 || s->oldest > INT64_MIN;
	return (found == ERR_NO_STREAM || found == ERR_DELETED) && s->last >= 0;
}

enum err
hidden_events_reveal(
    struct txn *tx, const struct filter *f, struct stream *s, enum err found)
{
	struct stream_record r;
	int64_t last;
	enum err e;

	if (!f->shows_hidden || !hides_events(s, found) ||
	    name_is_meta(s->name))
		return found;
	if ((e = tbl_streams_get(tx, s->name, &r)) != ERR_OK)
		return e;
	if (r.is_deleted && (e = check_before(tx, r.id, EVENT_NUMBER_TOMB,
				 f->hidden_since)) != ERR_NO_EVENT)
		return e == ERR_OK ? found : e;
	if ((e = find_last(tx, &r, f->hidden_since, &last)) != ERR_OK ||
	    (e = set_limits(tx, s, f->hidden_since, last)) != ERR_OK)
		return e;
	if (s->first < r.first)
		s->first = r.first;
	return s->first > s->last ? found : ERR_OK;
}

enum err
hidden_events_reveal_index(struct txn *tx, const struct filter *f,
    struct stream *s, const struct index_key *key)
{
	int64_t next;
	enum err e;

	if (!f->shows_hidden || !hides_events(s, ERR_OK))
		return ERR_OK;
	e = index_merge_find(tx, key, f->hidden_since, &next);
	return e == ERR_OK ? set_limits(tx, s, f->hidden_since, next - 1) : e;
}
