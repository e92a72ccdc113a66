#include "config.h"

#include <assert.h>
#include <string.h>

#include "lib/buf.h"
#include "store/bdb/handles.h"
#include "store/bdb/isolation.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/scan.h"
#include "store/events/page.h"

/* Many scans end at their first row, so the batches start with one page. */
#define FIRST_BATCH_BYTES (ENV_PAGE_BYTES + 1024)
#define MAX_BATCH_BYTES   (4 * PAGE_MAX_BYTES) /* holds the longest row */

struct scan {
	struct txn *tx;
	const struct tbl_scan *asked;
	bool has_snapshot;
	char next[TBL_KEY_MOST]; /* the least key that is still to come */
	size_t next_len;
	size_t batch_bytes;
	struct buf batch, deleted_key, old_value;
};

static struct slice
next_key(const struct scan *s)
{
	return slice(s->next, s->next_len);
}

static void
seek(struct scan *s, struct slice key, bool is_exclusive)
{
	assert(key.n < sizeof(s->next));
	if (key.n > 0)
		memcpy(s->next, key.p, key.n);
	s->next[key.n] = '\0';
	s->next_len = key.n + is_exclusive;
}

/* value is what the table has now; NULL: it has no such row. */
static enum err
visit_row(struct scan *s, struct slice key, const struct slice *value)
{
	const struct undo_key row = {s->asked->table, key};
	bool is_changed = false;
	enum err e;

	if (key.n >= sizeof(s->next) || slice_order(key, next_key(s)) < 0)
		return ERR_CORRUPT;
	seek(s, key, true);
	if (s->has_snapshot && (e = isolation_find(s->tx, row, &s->old_value,
				    &is_changed)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	assert(is_changed || value != NULL);
	return s->asked->each(
	    s->asked->arg, key, is_changed ? buf_slice(&s->old_value) : *value);
}

/* The snapshot's rows below end that the table has lost; NULL: all of them. */
static enum err
visit_deleted(struct scan *s, const struct slice *end)
{
	struct undo_key from = {.table = s->asked->table};
	enum err e = ERR_OK;

	while (s->has_snapshot && e == ERR_OK) {
		from.key = next_key(s);
		e = isolation_find_deleted(s->tx, from, &s->deleted_key);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		if (end != NULL &&
		    slice_order(buf_slice(&s->deleted_key), *end) >= 0)
			break;
		e = visit_row(s, buf_slice(&s->deleted_key), NULL);
	}
	return e;
}

/* ERR_NO_EVENT: the table has no more rows.  The cursor is closed again. */
static enum err
read_batch(struct scan *s, struct tbl_cursor *c)
{
	size_t size = s->batch_bytes;
	enum err e = tbl_cursor_open(c, s->tx, s->asked->table, next_key(s));

	while (e == ERR_OK) {
		if (!buf_reserve(&s->batch, size)) {
			e = ERR_NO_MEMORY;
			break;
		}
		c->value = tbl_dbt(s->batch.p, size);
		e = tbl_cursor_get_any(c, DB_SET_RANGE | DB_MULTIPLE_KEY);
		if (e != ERR_TOO_LARGE)
			break;
		size *= 2;
		e = size <= MAX_BATCH_BYTES ? ERR_OK : ERR_CORRUPT;
	}
	tbl_cursor_close(c);
	if (s->batch_bytes < TBL_BULK_BYTES)
		s->batch_bytes *= 2;
	return e;
}

/* Ends with an error in any case: ERR_NO_EVENT if all went well. */
static enum err
visit_batches(struct scan *s)
{
	struct slice key, value;
	struct tbl_cursor c;
	enum err e;

	while ((e = read_batch(s, &c)) == ERR_OK)
		while (tbl_cursor_take(&c, &key, &value))
			if ((e = visit_deleted(s, &key)) != ERR_OK ||
			    (e = visit_row(s, key, &value)) != ERR_OK)
				return e;
	if (e == ERR_NO_EVENT && (e = visit_deleted(s, NULL)) == ERR_OK)
		return ERR_NO_EVENT;
	return e;
}

enum err
tbl_scan(struct txn *tx, const struct tbl_scan *asked)
{
	struct scan s = {.tx = tx,
	    .asked = asked,
	    .has_snapshot =
		tx->kind == TXN_READ && tables_kind(asked->table)->has_versions,
	    .batch_bytes = FIRST_BATCH_BYTES};
	enum err e;

	seek(&s, asked->from, asked->is_exclusive);
	e = visit_batches(&s);
	buf_fini(&s.batch);
	buf_fini(&s.deleted_key);
	buf_fini(&s.old_value);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
