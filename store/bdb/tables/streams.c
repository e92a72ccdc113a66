#include "config.h"

#include <assert.h>
#include <string.h>

#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/event_record.h"

#define FLAG_DELETED 1

#define NAME_KEY_MOST (1 + VARINT_MOST)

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
	enum err e = tbl_get(tx, TABLE_STREAMS, name, &v);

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

	return tbl_put(
	    tx, TABLE_STREAMS, name, slice(raw, encode_record(raw, s)));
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

	return tbl_put(tx, TABLE_STREAMS, name_key(key, id), name);
}

enum err
tbl_streams_rename(struct txn *tx, struct slice from, struct slice to,
    const struct stream_record *s)
{
	enum err e = tbl_delete(tx, TABLE_STREAMS, from);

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

	*n = v.n;
	return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
}

/* A tbl_scan_f. */
static enum err
visit_stream(void *walk, struct slice name, struct slice value)
{
	const struct tbl_streams_walk *w = walk;
	struct stream_record s;
	enum err e;

	if (value.n == 0 || value.n > sizeof(s.raw))
		return ERR_CORRUPT;
	memcpy(s.raw, value.p, value.n);
	e = decode_record(&s, value.n);
	return e == ERR_OK ? w->each(w->arg, name, &s) : e;
}

enum err
tbl_streams_each(struct txn *tx, const struct tbl_streams_walk *w)
{
	struct tbl_streams_walk walk = *w;
	/* The first name stands behind the keys that begin with a NUL. */
	const struct tbl_scan scan = {.table = TABLE_STREAMS,
	    .from = w->after.n == 0 ? slice("\1", 1) : w->after,
	    .is_exclusive = !w->with_after,
	    .each = visit_stream,
	    .arg = &walk};

	return tbl_scan(tx, &scan);
}

/* A tbl_scan_f. */
static enum err
visit_name(void *walk, struct slice key, struct slice name)
{
	const struct tbl_streams_name_walk *w = walk;
	uint64_t id;

	if (key.p[0] != '\0')
		return ERR_NO_EVENT;
	if (name.n > STREAM_RECORD_SIZE ||
	    tbl_number_read(slice_from(key, 1), &id) != ERR_OK)
		return ERR_CORRUPT;
	return w->each(w->arg, id, name);
}

enum err
tbl_streams_each_name(struct txn *tx, const struct tbl_streams_name_walk *w)
{
	struct tbl_streams_name_walk walk = *w;
	unsigned char key[NAME_KEY_MOST];
	const struct tbl_scan scan = {.table = TABLE_STREAMS,
	    .from = name_key(key, w->after + 1),
	    .each = visit_name,
	    .arg = &walk};

	return tbl_scan(tx, &scan);
}
