#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/scavenged.h"
#include "store/bdb/tables/tbl.h"

/* About as long as KurrentDB remembers the id of an event. */
#define RECENT_POSITIONS 100000

#define PREFIX     slice("\0\151", 2)
#define KEY_MOST   (2 + 2 * VARINT_MOST)
#define VALUE_MOST (SCAVENGED_PER_ROW * (1 + VARINT_MOST))

/*
 * Positions may rise faster than events are written, which only makes an event
 * look older.
 */
bool
position_is_recent(const struct counters *next, uint64_t position)
{
	return MAX(next->position, next->floor) - position <= RECENT_POSITIONS;
}

static enum err
ignore_missing(enum err e)
{
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE || e == ERR_CORRUPT
		   ? ERR_OK
		   : e;
}

static struct slice
make_key(unsigned char raw[KEY_MOST], const struct scavenged_key *k)
{
	const unsigned char *end =
	    varint_put(varint_put(raw + PREFIX.n, k->stream_id), k->index);

	memcpy(raw, PREFIX.p, PREFIX.n);
	return slice(raw, (size_t)(end - raw));
}

/* Fill the slots that are still empty.  A malformed value ends early. */
static void
merge_value(struct scavenged_row *row, struct slice value)
{
	uint64_t position;
	unsigned char slot;

	while (value.n > 0) {
		slot = (unsigned char)value.p[0];
		value = slice_from(value, 1);
		if (slot >= SCAVENGED_PER_ROW ||
		    !varint_take(&value, &position))
			return;
		if (row->positions[slot] == 0)
			row->positions[slot] = position;
	}
}

static enum err
merge_stored(struct txn *tx, struct scavenged_row *row)
{
	unsigned char key[KEY_MOST], raw[VALUE_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, make_key(key, &row->key), &v);

	if (e == ERR_OK)
		merge_value(row, slice(raw, v.n));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_scavenged_get(
    struct txn *tx, uint64_t stream_id, int64_t number, uint64_t *position)
{
	struct scavenged_row row = {
	    .key = {stream_id, (uint64_t)number / SCAVENGED_PER_ROW}};
	enum err e = merge_stored(tx, &row);

	*position = row.positions[(uint64_t)number % SCAVENGED_PER_ROW];
	return ignore_missing(e);
}

enum err
tbl_scavenged_add(
    struct txn *tx, struct scavenged_row *row, const struct all_row *ev)
{
	const struct scavenged_key key = {
	    ev->stream_id, (uint64_t)ev->number / SCAVENGED_PER_ROW};
	enum err e = ERR_OK;

	if (key.stream_id != row->key.stream_id || key.index != row->key.index)
		e = tbl_scavenged_flush(tx, row);
	row->key = key;
	row->positions[(uint64_t)ev->number % SCAVENGED_PER_ROW] = ev->position;
	return e;
}

static enum err
put_row(struct txn *tx, const struct scavenged_row *row)
{
	unsigned char key[KEY_MOST], raw[VALUE_MOST], *end = raw, slot;

	for (slot = 0; slot < SCAVENGED_PER_ROW; slot++)
		if (row->positions[slot] != 0) {
			*end = slot;
			end = varint_put(end + 1, row->positions[slot]);
		}
	return tbl_put(tx, TABLE_INDEXES, make_key(key, &row->key),
	    slice(raw, (size_t)(end - raw)));
}

enum err
tbl_scavenged_flush(struct txn *tx, struct scavenged_row *row)
{
	enum err e;

	if (row->key.stream_id == 0)
		return ERR_OK;
	if ((e = merge_stored(tx, row)) == ERR_OK)
		e = put_row(tx, row);
	memset(row, 0, sizeof(*row));
	return ignore_missing(e);
}

struct lister {
	struct scavenged_list *list;
	struct counters next;
};

/* A tbl_scan_f. */
static enum err
list_if_old(void *arg, struct slice key, struct slice value)
{
	const struct lister *l = arg;
	struct scavenged_row row = {0};
	size_t slot;

	if (!slice_begins(key, PREFIX))
		return ERR_NO_EVENT;
	key = slice_from(key, PREFIX.n);
	if (!varint_take(&key, &row.key.stream_id) ||
	    !varint_take(&key, &row.key.index) || key.n > 0)
		return ERR_CORRUPT;
	merge_value(&row, value);
	for (slot = 0; slot < SCAVENGED_PER_ROW; slot++)
		if (position_is_recent(&l->next, row.positions[slot]))
			return ERR_OK;
	l->list->keys[l->list->n++] = row.key;
	return l->list->n < SCAVENGED_KEYS_AT_ONCE ? ERR_OK : ERR_NO_EVENT;
}

enum err
tbl_scavenged_list_old(struct txn *tx, void *list)
{
	unsigned char key[KEY_MOST];
	struct lister l = {.list = list};
	const struct tbl_scan scan = {.table = TABLE_INDEXES,
	    .from = make_key(key, &l.list->after),
	    .is_exclusive = true,
	    .each = list_if_old,
	    .arg = &l};
	enum err e = tbl_counters_get(tx, &l.next);

	l.list->n = 0;
	return e == ERR_OK ? ignore_missing(tbl_scan(tx, &scan)) : e;
}

enum err
tbl_scavenged_delete(struct txn *tx, void *list)
{
	const struct scavenged_list *l = list;
	unsigned char key[KEY_MOST];
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < l->n && e == ERR_OK; i++)
		e = ignore_missing(
		    tbl_delete(tx, TABLE_INDEXES, make_key(key, &l->keys[i])));
	return e;
}
