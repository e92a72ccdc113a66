#include "config.h"

#include <assert.h>
#include <string.h>

#include "lib/array_size.h"
#include "store/bdb/purge/table_rewrite.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/scavenge_list.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"
#include "store/events/derived_name.h"
#include "store/events/event_record.h"

#define FLAG_DELETED 1

#define NAME_KEY_MOST (1 + VARINT_MOST)

/* Each range of names ends where the next one begins. */
static const struct {
	const char *from;
	enum table table;
} ranges[] = {
    {"\1", TABLE_STREAMS}, /* after the keys that begin with a NUL */
    {"$$" DERIVED_PROJECTION_PREFIX, TABLE_PROJECTION_STREAMS},
    {"$$$projecu", TABLE_STREAMS},
    {DERIVED_PROJECTION_PREFIX, TABLE_PROJECTION_STREAMS},
    {"$projecu", TABLE_STREAMS},
};

static size_t
range_of(struct slice name)
{
	size_t i = ARRAY_SIZE(ranges) - 1;

	while (i > 0 && slice_order(name, slice_str(ranges[i].from)) < 0)
		i--;
	return i;
}

enum table
tbl_streams_table(struct slice name)
{
	return ranges[range_of(name)].table;
}

static enum err
put_name_row(struct txn *tx, struct slice key, struct slice name)
{
	enum err e = ERR_OK;

	if (tbl_streams_table(name) == TABLE_PROJECTION_STREAMS) {
		e = tbl_put(tx, TABLE_PROJECTION_STREAMS, key, name);
		name.n = 0;
	} else if (slice_starts(name, DERIVED_RETIRED_PREFIX)) {
		e = tbl_delete(tx, TABLE_PROJECTION_STREAMS, key);
	}
	return e == ERR_OK || e == ERR_NO_EVENT
		   ? tbl_put(tx, TABLE_STREAMS, key, name)
		   : e;
}

static enum err
delete_record_row(struct txn *tx, struct slice name)
{
	const enum err e = tbl_delete(tx, tbl_streams_table(name), name);

	if (e != ERR_OK || tbl_streams_table(name) != TABLE_STREAMS)
		return e;
	return tbl_put(
	    tx, TABLE_PROJECTION_STREAMS, TABLE_REWRITE_MARK, slice("", 0));
}

static enum err
decode_record(struct stream_record *s, size_t n)
{
	struct slice rest = slice(s->raw, n);
	uint64_t next, first;

	if (n == 0)
		return ERR_CORRUPT;
	s->is_deleted = (s->raw[0] & FLAG_DELETED) != 0;
	rest = slice_from(rest, 1);
	if (!varint_take(&rest, &s->id) || !varint_take(&rest, &next) ||
	    !varint_take(&rest, &s->bytes) || !varint_take(&rest, &first) ||
	    !varint_take(&rest, &s->forgotten))
		return ERR_CORRUPT;
	s->last = (int64_t)(next - 1);
	s->first = (int64_t)first;
	return settings_decode(&s->settings, rest);
}

enum err
tbl_streams_decode(
    struct stream_record *s, struct slice key, struct slice value)
{
	if (key.n == 0 || key.p[0] == '\0')
		return ERR_NO_EVENT;
	if (key.n > STREAM_MAX_META_NAME || value.n == 0 ||
	    value.n > sizeof(s->raw))
		return ERR_CORRUPT;
	memcpy(s->raw, value.p, value.n);
	return decode_record(s, value.n);
}

static enum err
put_record_row(struct txn *tx, struct slice name, struct slice value)
{
	struct stream_record s;
	enum err e = tbl_put(tx, tbl_streams_table(name), name, value);

	return e == ERR_OK && tbl_streams_decode(&s, name, value) == ERR_OK
		   ? tbl_scavenge_list_update(tx, name, &s)
		   : e;
}

/* The write set gets the row as it was given, whatever the tables get. */
enum err
tbl_streams_apply(struct txn *tx, const struct written_row *row)
{
	struct buf *writes = tx->writes;
	enum err e;

	tx->writes = NULL;
	if (row->is_delete)
		e = delete_record_row(tx, row->key);
	else if (row->key.n > 0 && row->key.p[0] == '\0')
		e = put_name_row(tx, row->key, row->value);
	else
		e = put_record_row(tx, row->key, row->value);
	tx->writes = writes;
	if (e != ERR_OK || writes == NULL)
		return e;
	if (row->is_delete)
		write_set_delete(writes, TABLE_STREAMS, row->key);
	else
		write_set_put(writes, TABLE_STREAMS, row->key, row->value);
	return ERR_OK;
}

uint64_t
tbl_streams_row_id(const struct written_row *row)
{
	struct stream_record s;

	if (row->table != TABLE_STREAMS || row->is_delete)
		return 0;
	return tbl_streams_decode(&s, row->key, row->value) == ERR_OK ? s.id
								      : 0;
}

static size_t
encode_record(
    unsigned char out[STREAM_RECORD_SIZE], const struct stream_record *s)
{
	unsigned char *p = out;

	*p++ = s->is_deleted ? FLAG_DELETED : 0;
	p = varint_put(p, s->id);
	p = varint_put(p, (uint64_t)s->last + 1);
	p = varint_put(p, s->bytes);
	p = varint_put(p, (uint64_t)s->first);
	p = varint_put(p, s->forgotten);
	return (size_t)(p - out) + settings_encode(p, &s->settings);
}

void
tbl_streams_init(struct stream_record *s)
{
	s->id = 0;
	s->last = EVENT_NUMBER_NONE;
	s->is_deleted = false;
	s->bytes = 0;
	s->first = 0;
	s->forgotten = 0;
	s->settings = (struct settings){0};
}

static enum err
read_record(
    struct txn *tx, struct slice name, struct stream_record *s, bool for_update)
{
	struct tbl_value v = {
	    .value = s->raw, .size = sizeof(s->raw), .for_update = for_update};
	enum err e = tbl_get(tx, tbl_streams_table(name), name, &v);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_NO_STREAM : e;
	return decode_record(s, v.n);
}

enum err
tbl_streams_get(struct txn *tx, struct slice name, struct stream_record *s)
{
	return read_record(tx, name, s, false);
}

enum err
tbl_streams_get_for_update(
    struct txn *tx, struct slice name, struct stream_record *s)
{
	return read_record(tx, name, s, true);
}

enum err
tbl_streams_put(
    struct txn *tx, struct slice name, const struct stream_record *s)
{
	unsigned char raw[STREAM_RECORD_SIZE];
	const struct written_row row = {
	    .key = name, .value = slice(raw, encode_record(raw, s))};

	return tbl_streams_apply(tx, &row);
}

/* The key that leads from an id to a name. */
static struct slice
name_key(unsigned char raw[NAME_KEY_MOST], uint64_t id)
{
	raw[0] = '\0';
	return slice(raw, 1 + tbl_number(raw + 1, id).n);
}

enum err
tbl_streams_put_name(struct txn *tx, uint64_t id, struct slice name)
{
	unsigned char key[NAME_KEY_MOST];
	const struct written_row row = {
	    .key = name_key(key, id), .value = name};

	return tbl_streams_apply(tx, &row);
}

enum err
tbl_streams_rename(struct txn *tx, struct slice from, struct slice to,
    const struct stream_record *s)
{
	const struct written_row old = {.is_delete = true, .key = from};
	enum err e = tbl_streams_apply(tx, &old);

	assert(s->first > s->last && !s->is_deleted);
	if (e == ERR_OK)
		e = tbl_streams_put_name(tx, s->id, to);
	return e == ERR_OK ? tbl_streams_put(tx, to, s) : e;
}

enum err
tbl_streams_name(struct txn *tx, uint64_t id, char *name, size_t *n)
{
	struct tbl_value v = {.value = name, .size = STREAM_MAX_META_NAME};
	unsigned char key[NAME_KEY_MOST];
	enum err e = tbl_get(tx, TABLE_STREAMS, name_key(key, id), &v);

	if (e == ERR_OK && v.n == 0)
		e = tbl_get(
		    tx, TABLE_PROJECTION_STREAMS, name_key(key, id), &v);
	*n = v.n;
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

struct range_scan {
	const struct tbl_streams_walk *walk;
	size_t range;
	enum err result; /* of the walk's function */
};

/* A tbl_scan_f. */
static enum err
visit_stream(void *arg, struct slice name, struct slice value)
{
	struct range_scan *r = arg;
	struct stream_record s;
	enum err e;

	if (range_of(name) != r->range)
		return ERR_NO_EVENT;
	if ((e = tbl_streams_decode(&s, name, value)) != ERR_OK)
		return e;
	return r->result = r->walk->each(r->walk->arg, name, &s);
}

enum err
tbl_streams_each(struct txn *tx, const struct tbl_streams_walk *w)
{
	struct range_scan r = {.walk = w, .range = range_of(w->after)};
	struct tbl_scan scan = {
	    .from = w->after.n == 0 ? slice_str(ranges[0].from) : w->after,
	    .is_exclusive = !w->with_after,
	    .each = visit_stream,
	    .arg = &r};
	enum err e;

	for (;;) {
		scan.table = ranges[r.range].table;
		if ((e = tbl_scan(tx, &scan)) != ERR_OK || r.result != ERR_OK ||
		    ++r.range == ARRAY_SIZE(ranges))
			return e;
		scan.from = slice_str(ranges[r.range].from);
		scan.is_exclusive = false;
	}
}

struct name_scan {
	struct txn *tx;
	const struct tbl_streams_name_walk *walk;
};

/* A tbl_scan_f. */
static enum err
visit_name(void *arg, struct slice key, struct slice name)
{
	const struct name_scan *s = arg;
	char raw[STREAM_MAX_META_NAME];
	uint64_t id;
	enum err e;

	if (key.p[0] != '\0')
		return ERR_NO_EVENT;
	if (name.n > STREAM_RECORD_SIZE ||
	    tbl_number_read(slice_from(key, 1), &id) != ERR_OK)
		return ERR_CORRUPT;
	if (name.n == 0) {
		if ((e = tbl_streams_name(s->tx, id, raw, &name.n)) != ERR_OK)
			return e;
		name.p = raw;
	}
	return s->walk->each(s->walk->arg, id, name);
}

enum err
tbl_streams_each_name(struct txn *tx, const struct tbl_streams_name_walk *w)
{
	struct name_scan names = {tx, w};
	unsigned char key[NAME_KEY_MOST];
	const struct tbl_scan scan = {.table = TABLE_STREAMS,
	    .from = name_key(key, w->after + 1),
	    .each = visit_name,
	    .arg = &names};

	return tbl_scan(tx, &scan);
}
