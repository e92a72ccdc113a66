#include "config.h"

#include <assert.h>
#include <string.h>

#include "lib/be.h"
#include "store/bdb/tables/groups.h"
#include "store/bdb/tables/tbl.h"

#define KIND_GROUP 1

#define AT_NEXT      0
#define AT_SCAN      8
#define AT_DELIVERED 16
#define AT_ACKED     24
#define AT_IN_FLIGHT 32
#define AT_WAITING   36
#define AT_START     40
#define AT_CREATED   48 /* with the changes above it */
#define CREATED_BITS 48
#define HEAD         56

#define RECORD_SIZE GROUP_ROW_MAX
#define KEY_MAX     (3 + GROUP_KEY_MAX)

/* The second row. */
#define REST_NUMBERS 14
#define REST_SIZE    (REST_NUMBERS * VARINT_MOST + GROUP_OWN_SIZE)

bool
group_key_make(struct group_key *k, struct slice stream, struct slice name)
{
	k->is_filtered = false;
	k->n = stream.n + 2 + name.n;
	k->stream_len = stream.n;
	if (stream.n == 0 || name.n == 0 || k->n > GROUP_KEY_MAX)
		return false;
	memcpy(k->raw, stream.p, stream.n);
	memcpy(k->raw + stream.n, "::", 2);
	memcpy(k->raw + stream.n + 2, name.p, name.n);
	return true;
}

struct slice
group_key_stream(const struct group_key *k)
{
	return slice(k->raw, k->stream_len);
}

struct slice
group_key_name(const struct group_key *k)
{
	return slice_from(slice(k->raw, k->n), k->stream_len + 2);
}

static struct slice
make_key(unsigned char raw[KEY_MAX], const struct group_key *k)
{
	size_t n = 0;

	if (k->is_filtered)
		raw[n++] = 0;
	raw[n++] = KIND_GROUP;
	memcpy(raw + n, k->raw, k->n);
	return slice(raw, n + k->n);
}

static size_t
encode_record(unsigned char out[RECORD_SIZE], const struct group_key *k,
    const struct group_record *s)
{
	unsigned char *p;

	be_put64(out + AT_NEXT, (uint64_t)s->next);
	be_put64(out + AT_SCAN, (uint64_t)s->scan_at);
	be_put64(out + AT_DELIVERED, s->delivered);
	be_put64(out + AT_ACKED, s->acked);
	be_put32(out + AT_IN_FLIGHT, s->in_flight);
	be_put32(out + AT_WAITING, s->waiting);
	be_put64(out + AT_START, (uint64_t)s->start);
	be_put64(out + AT_CREATED,
	    (uint64_t)s->changes << CREATED_BITS | (uint64_t)s->created);
	p = varint_put(out + HEAD, k->stream_len);
	return (size_t)(p - out) + group_settings_encode(p, &s->settings);
}

/* *stream_len gets the length of the stream's name. */
static enum err
decode_record(struct group_record *s, struct slice raw, size_t *stream_len)
{
	const unsigned char *p = (const unsigned char *)raw.p;
	uint64_t n, created;

	if (raw.n < HEAD)
		return ERR_CORRUPT;
	s->next = (int64_t)be_get64(p + AT_NEXT);
	s->scan_at = (int64_t)be_get64(p + AT_SCAN);
	s->delivered = be_get64(p + AT_DELIVERED);
	s->acked = be_get64(p + AT_ACKED);
	s->in_flight = be_get32(p + AT_IN_FLIGHT);
	s->waiting = be_get32(p + AT_WAITING);
	s->start = (int64_t)be_get64(p + AT_START);
	created = be_get64(p + AT_CREATED);
	s->changes = (uint16_t)(created >> CREATED_BITS);
	s->created = (int64_t)(created & ((UINT64_C(1) << CREATED_BITS) - 1));
	raw = slice_from(raw, HEAD);
	if (!varint_take(&raw, &n) || n > STREAM_MAX_NAME)
		return ERR_CORRUPT;
	*stream_len = (size_t)n;
	return group_settings_decode(&s->settings, raw);
}

static struct slice
make_rest_key(unsigned char raw[KEY_MAX], const struct group_key *k)
{
	raw[0] = raw[1] = 0;
	raw[2] = KIND_GROUP;
	memcpy(raw + 3, k->raw, k->n);
	return slice(raw, 3 + k->n);
}

enum { PAUSED = 1, REPLACEABLE = 2 };

/* It grows with whatever can change who holds a message. */
static int64_t
activity_of(const struct group_record *s)
{
	return (int64_t)(s->delivered + s->acked + s->changes);
}

static enum err
put_rest(
    struct txn *tx, const struct group_key *k, const struct group_record *s)
{
	const int64_t n[REST_NUMBERS] = {s->created, activity_of(s),
	    (s->is_paused ? PAUSED : 0) | (s->is_replaceable ? REPLACEABLE : 0),
	    s->has_consumers, s->has_progress, s->expires, s->rewound,
	    s->pin_epoch, s->checkpoint, s->checkpoint_ms, s->finished,
	    s->rate.window, s->rate.current, s->rate.previous};
	unsigned char key[KEY_MAX], raw[REST_SIZE];
	unsigned char *p = varint_put_numbers(raw, n, REST_NUMBERS);

	p += group_settings_encode_own(p, &s->settings);
	return tbl_put(tx, TABLE_GROUPS, make_rest_key(key, k),
	    slice(raw, (size_t)(p - raw)));
}

/* If an older version has worked on the group, all is scanned again. */
static void
set_rest(struct group_record *s, const int64_t n[REST_NUMBERS])
{
	bool is_stale = n[1] != activity_of(s);

	s->is_paused = (n[2] & PAUSED) != 0;
	s->is_replaceable = (n[2] & REPLACEABLE) != 0 && !is_stale;
	s->has_consumers = n[3] != 0;
	s->has_progress = n[4] != 0 || (is_stale && s->acked > 0);
	s->expires = is_stale ? 0 : n[5];
	s->rewound = n[6];
	s->pin_epoch = n[7] + is_stale;
	s->checkpoint = n[8];
	s->checkpoint_ms = n[9];
	s->finished = n[10];
	s->rate = (struct rate){n[11], n[12], n[13]};
}

/* An older version leaves the row behind when it deletes the group. */
static enum err
get_rest(struct txn *tx, const struct group_key *k, struct group_record *s)
{
	unsigned char key[KEY_MAX], raw[REST_SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	int64_t n[REST_NUMBERS] = {0};
	enum err e = tbl_get(tx, TABLE_GROUPS, make_rest_key(key, k), &v);
	struct slice rest = slice(raw, v.n);

	set_rest(s, n);
	/* Its start may be where it stood in the store that it came from. */
	if (s->start > 0 && s->settings.numbers[GROUP_START] >= 0)
		s->has_progress = true;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (!varint_take_numbers(&rest, n, REST_NUMBERS))
		return ERR_CORRUPT;
	if (n[0] != s->created)
		return ERR_OK;
	set_rest(s, n);
	return group_settings_decode_own(&s->settings, rest);
}

static enum err
get_record(struct txn *tx, struct group_key *k, struct group_record *s)
{
	unsigned char key[KEY_MAX], raw[RECORD_SIZE];
	struct tbl_value v = {.value = raw,
	    .size = sizeof(raw),
	    .for_update = tx->kind != TXN_READ};
	size_t stream_len = 0;
	enum err e = tbl_get(tx, TABLE_GROUPS, make_key(key, k), &v);

	if (e == ERR_OK)
		e = decode_record(s, slice(raw, v.n), &stream_len);
	if (e != ERR_OK)
		return e;
	if (k->stream_len == 0)
		k->stream_len = stream_len;
	return k->stream_len == stream_len ? get_rest(tx, k, s) : ERR_TAKEN;
}

enum err
tbl_groups_get(struct txn *tx, struct group_key *k, struct group_record *s)
{
	enum err e;

	k->is_filtered = false;
	if ((e = get_record(tx, k, s)) != ERR_NO_EVENT)
		return e;
	k->is_filtered = true;
	if ((e = get_record(tx, k, s)) == ERR_NO_EVENT)
		k->is_filtered = false;
	return e;
}

enum err
tbl_groups_put(
    struct txn *tx, const struct group_key *k, const struct group_record *s)
{
	unsigned char key[KEY_MAX], raw[RECORD_SIZE];
	enum err e;

	assert(k->is_filtered == (s->settings.filter_len > 0));
	if ((e = put_rest(tx, k, s)) != ERR_OK)
		return e;
	return tbl_put(tx, TABLE_GROUPS, make_key(key, k),
	    slice(raw, encode_record(raw, k, s)));
}

enum err
tbl_groups_delete(struct txn *tx, const struct group_key *k)
{
	unsigned char key[KEY_MAX];
	enum err e = tbl_delete(tx, TABLE_GROUPS, make_rest_key(key, k));

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	return tbl_delete(tx, TABLE_GROUPS, make_key(key, k));
}

/* ERR_NO_EVENT: it is a row of another kind, or has another prefix. */
static enum err
read_row(const struct tbl_cursor *c, struct slice prefix, struct group_key *k,
    struct group_record *s)
{
	const struct group_key none = {.is_filtered = k->is_filtered};
	unsigned char raw[KEY_MAX];
	struct slice kind = make_key(raw, &none), found = tbl_cursor_key(c);

	if (found.n < kind.n + prefix.n ||
	    !slice_eq(slice(found.p, kind.n), kind) ||
	    !slice_eq(slice(found.p + kind.n, prefix.n), prefix))
		return ERR_NO_EVENT;
	found = slice_from(found, kind.n);
	if (found.n > sizeof(k->raw))
		return ERR_CORRUPT;
	memcpy(k->raw, found.p, found.n);
	k->n = found.n;
	return decode_record(s, tbl_cursor_value(c), &k->stream_len);
}

/* The next one that has a filter, or none, as that of the key. */
static enum err
find_next(struct txn *tx, struct slice prefix, struct group_key *k,
    struct group_record *s)
{
	unsigned char raw[KEY_MAX], value[RECORD_SIZE];
	struct slice from = make_key(raw, k);
	struct tbl_cursor c;
	enum err e;

	if (k->n > 0) {
		raw[from.n++] = '\0'; /* the smallest key after it */
	} else if (prefix.n > 0) {
		memcpy(raw + from.n, prefix.p, prefix.n);
		from.n += prefix.n;
	}
	c.value = tbl_dbt(value, sizeof(value));
	e = tbl_cursor_begin(&c, tx, TABLE_GROUPS, from);
	tbl_cursor_close(&c);
	if (e == ERR_OK)
		e = read_row(&c, prefix, k, s);
	return e == ERR_OK ? get_rest(tx, k, s) : e;
}

enum err
tbl_groups_next(struct txn *tx, struct slice prefix, struct group_key *k,
    struct group_record *s)
{
	struct group_key filtered = {.is_filtered = true};
	enum err e = find_next(tx, prefix, k, s);

	if (e != ERR_NO_EVENT || k->is_filtered)
		return e;
	if ((e = find_next(tx, prefix, &filtered, s)) == ERR_OK)
		*k = filtered;
	return e;
}
