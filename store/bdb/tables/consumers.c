#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/bdb/tables/consumers.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"

enum row_kind { KIND_LIST = 2, KIND_PINS, KIND_CONSUMER, KIND_WAKE };

#define PREFIX    3 /* bytes of a key */
#define HTTP_ROWS 4096

#define SLOT_NUMBERS   6
#define TYPICAL_LIST   1024 /* bytes */
#define RECORD_NUMBERS 9
#define RECORD_SIZE                                        \
	((RECORD_NUMBERS + CONSUMER_BATCH) * VARINT_MOST + \
	    CONSUMER_PROFILE_SIZE)

static struct slice
make_key(unsigned char raw[TBL_KEY_MOST], enum row_kind kind, struct slice name)
{
	assert(name.n <= STREAM_MAX_NAME);
	raw[0] = raw[1] = 0;
	raw[2] = (unsigned char)kind;
	memcpy(raw + PREFIX, name.p, name.n);
	return slice(raw, PREFIX + name.n);
}

static bool
read_slot(struct slice *raw, struct consumer_slot *s)
{
	int64_t n[SLOT_NUMBERS];

	if (!varint_take_numbers(raw, n, SLOT_NUMBERS) || n[0] == 0 ||
	    n[0] > CONSUMERS_MAX)
		return false;
	*s = (struct consumer_slot){(uint32_t)n[0], (uint32_t)n[1],
	    (uint32_t)n[2], (uint32_t)n[3], n[4], n[5] != 0};
	return true;
}

static unsigned char *
put_slot(unsigned char *p, const struct consumer_slot *s)
{
	const int64_t n[SLOT_NUMBERS] = {s->number, s->buffer, s->in_flight,
	    s->reserved, s->collect_by, s->is_stalled};

	return varint_put_numbers(p, n, SLOT_NUMBERS);
}

static enum err
decode_list(struct consumer_list *r, struct slice raw)
{
	uint64_t n, turn;

	if (!varint_take(&raw, &n) || n > CONSUMERS_MAX ||
	    !varint_take(&raw, &turn))
		return ERR_CORRUPT;
	r->turn = (size_t)turn;
	r->slots = xcalloc((size_t)n + 1, sizeof(*r->slots));
	for (; r->n < n; r->n++)
		if (!read_slot(&raw, &r->slots[r->n]))
			return ERR_CORRUPT;
	return ERR_OK;
}

enum err
tbl_consumer_list_get(
    struct txn *tx, const struct group_key *k, struct consumer_list *r)
{
	unsigned char raw[TBL_KEY_MOST];
	struct slice key = make_key(raw, KIND_LIST, slice(k->raw, k->n));
	struct tbl_value v = {.n = TYPICAL_LIST};
	enum err e;

	*r = (struct consumer_list){.n = 0};
	do {
		v.size = v.n;
		v.value = xmalloc(v.size);
		e = tbl_get_any(tx, TABLE_GROUPS, key, &v);
		if (e == ERR_OK)
			e = decode_list(r, slice(v.value, v.n));
		free(v.value);
	} while (e == ERR_TOO_LARGE && v.n > v.size);
	return e;
}

enum err
tbl_consumer_list_put(
    struct txn *tx, const struct group_key *k, const struct consumer_list *r)
{
	unsigned char key[TBL_KEY_MOST], *p;
	unsigned char *value = xmalloc((2 + r->n * SLOT_NUMBERS) * VARINT_MOST);
	size_t i;
	enum err e;

	p = varint_put(varint_put(value, r->n), r->turn);
	for (i = 0; i < r->n; i++)
		p = put_slot(p, &r->slots[i]);
	e = tbl_put(tx, TABLE_GROUPS,
	    make_key(key, KIND_LIST, slice(k->raw, k->n)),
	    slice(value, (size_t)(p - value)));
	free(value);
	return e;
}

enum err
tbl_pins_get(struct txn *tx, const struct group_key *k, struct pins *p)
{
	unsigned char key[TBL_KEY_MOST];
	struct tbl_value v = {.value = p->slots, .size = sizeof(p->slots)};
	enum err e = tbl_get(tx, TABLE_GROUPS,
	    make_key(key, KIND_PINS, slice(k->raw, k->n)), &v);

	return e == ERR_OK && v.n != v.size ? ERR_CORRUPT : e;
}

enum err
tbl_pins_put(struct txn *tx, const struct group_key *k, const struct pins *p)
{
	unsigned char key[TBL_KEY_MOST];

	return tbl_put(tx, TABLE_GROUPS,
	    make_key(key, KIND_PINS, slice(k->raw, k->n)),
	    slice(p->slots, sizeof(p->slots)));
}

static unsigned char *
put_text(unsigned char *p, const char *text)
{
	return mempcpy(p, text, strlen(text) + 1);
}

static bool
read_text(struct slice *raw, char *text, size_t size)
{
	size_t n = strnlen(raw->p, raw->n) + 1;

	if (n > raw->n || n > size)
		return false;
	memcpy(text, raw->p, n);
	*raw = slice_from(*raw, n);
	return true;
}

size_t
consumer_profile_encode(
    unsigned char out[CONSUMER_PROFILE_SIZE], const struct consumer_profile *c)
{
	unsigned char *p = varint_put(out, (uint64_t)c->token);

	p = varint_put(varint_put(p, c->node), c->protocol);
	p = put_text(put_text(put_text(p, c->from), c->login), c->name);
	if (c->has_timings)
		p = varint_put_numbers(p, c->timings, CONSUMER_TIMINGS);
	return (size_t)(p - out);
}

bool
consumer_profile_decode(struct consumer_profile *c, struct slice raw)
{
	uint64_t protocol;

	if (!varint_take_number(&raw, &c->token) ||
	    !varint_take(&raw, &c->node) || !varint_take(&raw, &protocol) ||
	    protocol > CONSUMER_TCP ||
	    !read_text(&raw, c->from, sizeof(c->from)) ||
	    !read_text(&raw, c->login, sizeof(c->login)) ||
	    !read_text(&raw, c->name, sizeof(c->name)))
		return false;
	c->protocol = (enum consumer_protocol)protocol;
	c->has_timings = raw.n > 0;
	return !c->has_timings ||
	       (varint_take_numbers(&raw, c->timings, CONSUMER_TIMINGS) &&
		   raw.n == 0);
}

/* With assignee 0, the key prefix of all of the group's consumers. */
static struct slice
make_consumer_key(unsigned char raw[TBL_KEY_MOST], const struct group_key *k,
    uint32_t assignee)
{
	struct slice key = make_key(raw, KIND_CONSUMER, slice(k->raw, k->n));

	raw[key.n++] = '\0';
	if (assignee > CONSUMERS_MAX)
		assignee = CONSUMERS_MAX + 1 + assignee % HTTP_ROWS;
	if (assignee > 0)
		key.n += tbl_number(raw + key.n, assignee).n;
	return key;
}

static bool
decode_consumer(struct consumer_record *c, struct slice raw)
{
	int64_t n[RECORD_NUMBERS];

	if (!varint_take_numbers(&raw, n, RECORD_NUMBERS))
		return false;
	*c = (struct consumer_record){.since = n[0],
	    .delivered = n[1],
	    .rate = {n[2], n[3], n[4]},
	    .scan_from = n[5],
	    .pin_epoch = n[6],
	    .sequence = n[7],
	    .nplaces = n[8]};
	return c->nplaces <= CONSUMER_BATCH &&
	       varint_take_numbers(&raw, c->places, (size_t)c->nplaces) &&
	       consumer_profile_decode(&c->profile, raw);
}

static struct slice
encode_consumer(unsigned char out[RECORD_SIZE], const struct consumer_record *c)
{
	const int64_t n[RECORD_NUMBERS] = {c->since, c->delivered,
	    c->rate.window, c->rate.current, c->rate.previous, c->scan_from,
	    c->pin_epoch, c->sequence, c->nplaces};
	unsigned char *p = varint_put_numbers(out, n, RECORD_NUMBERS);

	p = varint_put_numbers(p, c->places, (size_t)c->nplaces);
	p += consumer_profile_encode(p, &c->profile);
	return slice(out, (size_t)(p - out));
}

enum err
tbl_consumers_get(struct txn *tx, const struct group_key *k, uint32_t assignee,
    struct consumer_record *c)
{
	unsigned char key[TBL_KEY_MOST], value[RECORD_SIZE];
	struct tbl_value v = {.value = value, .size = sizeof(value)};
	enum err e =
	    tbl_get(tx, TABLE_GROUPS, make_consumer_key(key, k, assignee), &v);

	if (e != ERR_OK)
		return e;
	if (!decode_consumer(c, slice(value, v.n)))
		return ERR_CORRUPT;
	return assignee <= CONSUMERS_MAX || c->profile.token == assignee
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

static enum err
delete_if_there(struct txn *tx, struct slice key)
{
	enum err e = tbl_delete(tx, TABLE_GROUPS, key);

	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_consumers_put(struct txn *tx, const struct group_key *k, uint32_t assignee,
    const struct consumer_record *c)
{
	unsigned char raw[TBL_KEY_MOST], value[RECORD_SIZE];
	struct slice key = make_consumer_key(raw, k, assignee);

	if (c == NULL)
		return delete_if_there(tx, key);
	return tbl_put(tx, TABLE_GROUPS, key, encode_consumer(value, c));
}

/* ERR_NO_EVENT: no key has the prefix. */
static enum err
delete_first(struct txn *tx, struct slice prefix)
{
	struct tbl_cursor c = {
	    .value.flags = DB_DBT_USERMEM | DB_DBT_PARTIAL}; /* keys only */
	enum err e = tbl_cursor_begin(&c, tx, TABLE_GROUPS, prefix);
	struct slice key = tbl_cursor_key(&c);

	tbl_cursor_close(&c);
	if (e != ERR_OK)
		return e;
	if (key.n < prefix.n || !slice_eq(slice(key.p, prefix.n), prefix))
		return ERR_NO_EVENT;
	return tbl_delete(tx, TABLE_GROUPS, key);
}

enum err
tbl_consumers_clear(struct txn *tx, const struct group_key *k)
{
	const struct slice name = slice(k->raw, k->n);
	unsigned char raw[TBL_KEY_MOST];
	enum err e = delete_if_there(tx, make_key(raw, KIND_LIST, name));

	if (e == ERR_OK)
		e = delete_if_there(tx, make_key(raw, KIND_PINS, name));
	while (e == ERR_OK)
		e = delete_first(tx, make_consumer_key(raw, k, 0));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

void
tbl_consumers_wake(struct txn *tx, struct slice name)
{
	unsigned char raw[TBL_KEY_MOST];

	if (tx->writes != NULL)
		write_set_delete(
		    tx->writes, TABLE_GROUPS, make_key(raw, KIND_WAKE, name));
}

bool
tbl_consumers_woken(const struct written_row *row, struct slice *name)
{
	static const unsigned char prefix[PREFIX] = {0, 0, KIND_WAKE};

	if (row->table != TABLE_GROUPS || row->key.n <= PREFIX ||
	    memcmp(row->key.p, prefix, PREFIX) != 0)
		return false;
	*name = slice_from(row->key, PREFIX);
	return true;
}
