#include "config.h"

#include <assert.h>
#include <string.h>

#include "lib/be.h"
#include "store/bdb/tables/acl_history.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/event_record.h"

#define PREFIX    slice("\0\167", 2)
#define NUMBER_AT 10
#define KEY_SIZE  18

static struct slice
make_key(unsigned char raw[KEY_SIZE], uint64_t stream_id, int64_t number)
{
	be_put64(mempcpy(raw, PREFIX.p, PREFIX.n), stream_id);
	be_put64(raw + NUMBER_AT, (uint64_t)number);
	return slice(raw, KEY_SIZE);
}

enum err
tbl_acl_history_find(
    struct txn *tx, uint64_t stream_id, int64_t number, struct acl_span *s)
{
	unsigned char key[KEY_SIZE];
	struct tbl_cursor c;
	uint64_t first;
	enum err e;

	/* The next row may be of another kind, and larger. */
	c.value = tbl_dbt(s->raw, sizeof(s->raw));
	c.value.flags |= DB_DBT_PARTIAL;
	c.value.dlen = sizeof(s->raw);
	e = tbl_cursor_begin(
	    &c, tx, TABLE_INDEXES, make_key(key, stream_id, number));
	tbl_cursor_close(&c);
	if (e != ERR_OK)
		return e;
	if (!slice_begins(tbl_cursor_key(&c), slice(key, NUMBER_AT)))
		return ERR_NO_EVENT;
	s->acl = tbl_cursor_value(&c);
	if (tbl_cursor_key(&c).n != KEY_SIZE || !varint_take(&s->acl, &first) ||
	    first > INT64_MAX || !varint_take(&s->acl, &s->position))
		return ERR_CORRUPT;
	s->first = (int64_t)first;
	s->last = (int64_t)(be_get64(c.raw + NUMBER_AT) & INT64_MAX);
	return s->first <= number ? ERR_OK : ERR_NO_EVENT;
}

/* Readers take no lock, so the longer span is there before the shorter goes. */
enum err
tbl_acl_history_add(struct txn *tx, uint64_t stream_id, const struct event *ev,
    struct slice acl)
{
	struct acl_span s;
	unsigned char key[KEY_SIZE], value[sizeof(s.raw)], *p;
	enum err e = ev->number == 0 ? ERR_NO_EVENT
				     : tbl_acl_history_find(
					   tx, stream_id, ev->number - 1, &s);
	const bool extends =
	    e == ERR_OK && s.last == ev->number - 1 && slice_eq(s.acl, acl);

	assert(acl.n <= SETTINGS_MAX_ACL);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	p = varint_put(value, (uint64_t)(extends ? s.first : ev->number));
	p = varint_put(p, extends ? s.position : ev->position);
	if (acl.n > 0)
		p = mempcpy(p, acl.p, acl.n);
	e = tbl_put(tx, TABLE_INDEXES, make_key(key, stream_id, ev->number),
	    slice(value, (size_t)(p - value)));
	return e == ERR_OK && extends ? tbl_delete(tx, TABLE_INDEXES,
					    make_key(key, stream_id, s.last))
				      : e;
}
