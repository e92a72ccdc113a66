#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "store/bdb/segments/block_ids.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

#define KIND       'i'
#define KEY_SIZE   (1 + VARINT_MOST)
#define HASH_BYTES 2

struct search {
	unsigned char hash[sizeof(uint64_t)]; /* rows have its start */
	struct position_range rest;           /* not ruled out, nor added */
	struct buf *ranges;
};

static struct slice
make_key(unsigned char raw[KEY_SIZE], uint64_t last)
{
	raw[0] = KIND;
	return slice(raw, 1 + tbl_number(raw + 1, last).n);
}

static void
make_value(struct buf *value, const struct open_row *row)
{
	unsigned char first[VARINT_MOST], hash[sizeof(uint64_t)];
	struct slice rest = row->unpacked;
	struct block_record r;
	struct event ev;

	buf_add_slice(value, tbl_number(first, row->first));
	while (block_next(&rest, &r))
		if (event_decode(&ev, r.event) == ERR_OK) {
			be_put64(hash, segment_filter_key(&ev.id, 0));
			buf_add(value, hash, HASH_BYTES);
		}
}

enum err
tbl_block_ids_put(struct txn *tx, const struct open_row *row)
{
	unsigned char key[KEY_SIZE];
	struct buf value = {0};
	enum err e;

	if (row->unpacked.n == 0)
		return ERR_OK;
	make_value(&value, row);
	if ((e = buf_error(&value)) == ERR_OK)
		e = tbl_put(tx, TABLE_SEGMENTS, make_key(key, row->last),
		    buf_slice(&value));
	buf_fini(&value);
	return e;
}

enum err
tbl_block_ids_check(struct txn *tx, const struct open_row *row)
{
	unsigned char key[KEY_SIZE];
	struct buf expected = {0};
	struct tbl_value v = {0};
	enum err e;

	make_value(&expected, row);
	v.size = expected.n;
	v.value = xmalloc(v.size + 1);
	if ((e = buf_error(&expected)) == ERR_OK)
		e = tbl_get(tx, TABLE_SEGMENTS, make_key(key, row->last), &v);
	if (e == ERR_OK && !slice_eq(slice(v.value, v.n), buf_slice(&expected)))
		e = ERR_CORRUPT;
	free(v.value);
	buf_fini(&expected);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_block_ids_delete(struct txn *tx, uint64_t last)
{
	unsigned char key[KEY_SIZE];
	const enum err e = tbl_delete(tx, TABLE_SEGMENTS, make_key(key, last));

	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static bool
has_hash(struct slice hashes, const unsigned char *hash)
{
	size_t at;

	for (at = 0; at < hashes.n; at += HASH_BYTES)
		if (memcmp(hashes.p + at, hash, HASH_BYTES) == 0)
			return true;
	return false;
}

static void
add_range(struct search *s, uint64_t end)
{
	const struct position_range range = {s->rest.first, end};

	if (range.first >= end)
		return;
	buf_add(s->ranges, &range, sizeof(range));
	s->rest.first = end;
}

/* A tbl_scan_f. */
static enum err
rule_out_block(void *arg, struct slice key, struct slice value)
{
	struct search *s = arg;
	uint64_t first, last;

	if (key.p[0] != KIND)
		return ERR_NO_EVENT;
	if (tbl_number_read(slice_from(key, 1), &last) != ERR_OK ||
	    !varint_take(&value, &first) || first > last ||
	    value.n % HASH_BYTES != 0)
		return ERR_CORRUPT;
	if (last >= s->rest.end)
		return ERR_NO_EVENT;
	add_range(s, has_hash(value, s->hash) ? last + 1 : first);
	s->rest.first = last + 1;
	return ERR_OK;
}

enum err
tbl_block_ids_find(
    struct txn *tx, struct position_range range, struct id_candidates *c)
{
	unsigned char key[KEY_SIZE];
	struct search s = {.rest = range, .ranges = &c->ranges};
	const struct tbl_scan scan = {.table = TABLE_SEGMENTS,
	    .from = make_key(key, range.first),
	    .each = rule_out_block,
	    .arg = &s};
	enum err e;

	be_put64(s.hash, segment_filter_key(&c->id, 0));
	if ((e = tbl_scan(tx, &scan)) != ERR_OK)
		return e;
	add_range(&s, range.end);
	return buf_error(&c->ranges);
}
