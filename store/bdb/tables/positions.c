#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/bdb/isolation.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/scan.h"
#include "store/events/event_record.h"

#define IDS_IN_TABLE 1
#define HAS_POSITION 32
#define HAS_ID       64

#define VALUE_SIZE \
	(1 + POSITIONS_PER_ROW * (1 + VARINT_MOST + sizeof(struct guid)))

#define CHAINS 256

/* Rows that a write and a read keep; each takes 800 bytes. */
#define MAX_ROWS_OF_WRITE 2048
#define MAX_ROWS_OF_READ  16

#define ROWS_PER_SLAB 20

/* Rows are allocated together: singly, that took a twentieth of an append. */
struct slab {
	struct slab *next;
	size_t used;
	struct positions_row rows[ROWS_PER_SLAB];
};

/* The rows that a transaction has looked at. */
struct positions_cache {
	struct slab *slabs;
	struct positions_row *spare; /* a list of those that were evicted */
	struct positions_row *chains[CHAINS];
	struct positions_row *latest; /* of the last call; it is not evicted */
	size_t n;
};

static struct slice
make_key(unsigned char raw[EVENT_KEY_MOST], uint64_t stream_id, uint64_t index)
{
	return slice(raw, event_key_put(raw, stream_id, (int64_t)index));
}

static enum err
decode_row(struct positions_row *row, struct slice rest)
{
	uint64_t position = 0, step;
	unsigned int head, slot;

	if (rest.n == 0)
		return ERR_CORRUPT;
	row->are_ids_in_table = (rest.p[0] & IDS_IN_TABLE) != 0;
	for (rest = slice_from(rest, 1); rest.n > 0;) {
		head = (unsigned char)rest.p[0];
		slot = head % POSITIONS_PER_ROW;
		rest = slice_from(rest, 1);
		if (head & HAS_POSITION) {
			if (!varint_take(&rest, &step))
				return ERR_CORRUPT;
			row->positions[slot] = position += step;
			row->has_position |= positions_bit(slot);
		}
		if (head & HAS_ID) {
			if (rest.n < sizeof(struct guid))
				return ERR_CORRUPT;
			memcpy(&row->ids[slot], rest.p, sizeof(struct guid));
			rest = slice_from(rest, sizeof(struct guid));
			row->has_id |= positions_bit(slot);
		}
	}
	return ERR_OK;
}

/* An append only adds bytes at the end, and the library logs only those. */
static struct slice
encode_row(unsigned char raw[VALUE_SIZE], const struct positions_row *row)
{
	unsigned char *p = raw;
	uint64_t position = 0;
	unsigned int slot;

	*p++ = row->are_ids_in_table ? IDS_IN_TABLE : 0;
	for (slot = 0; slot < POSITIONS_PER_ROW; slot++) {
		const bool has_position = row->has_position >> slot & 1,
			   has_id = row->has_id >> slot & 1;

		if (has_position || has_id)
			*p++ =
			    (unsigned char)(slot |
					    (has_position ? HAS_POSITION : 0) |
					    (has_id ? HAS_ID : 0));
		if (has_position) {
			p = varint_put(p, row->positions[slot] - position);
			position = row->positions[slot];
		}
		if (has_id) {
			memcpy(p, &row->ids[slot], sizeof(struct guid));
			p += sizeof(struct guid);
		}
	}
	return slice(raw, (size_t)(p - raw));
}

static enum err
load_row(struct txn *tx, struct positions_row *row)
{
	unsigned char key[EVENT_KEY_MOST], raw[VALUE_SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(
	    tx, TABLE_POSITIONS, make_key(key, row->stream_id, row->index), &v);

	row->has_position = row->has_id = 0;
	row->are_ids_in_table = row->is_dirty = false;
	row->is_stored = e == ERR_OK;
	if (e == ERR_OK)
		return decode_row(row, slice(raw, v.n));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static int
compare_rows(const void *first, const void *second)
{
	const struct positions_row *a = *(struct positions_row *const *)first,
				   *b = *(struct positions_row *const *)second;

	if (a->stream_id != b->stream_id)
		return a->stream_id < b->stream_id ? -1 : 1;
	return (a->index > b->index) - (a->index < b->index);
}

static enum err
write_rows(struct txn *tx, struct positions_row **rows, size_t n)
{
	unsigned char raw_key[EVENT_KEY_MOST], value[VALUE_SIZE];
	struct positions_row *row;
	struct tbl_bulk bulk;
	struct slice key;
	enum err e = ERR_OK;
	bool is_empty;

	tbl_bulk_begin(&bulk, tx, TABLE_POSITIONS);
	while (n-- > 0 && e == ERR_OK) {
		row = *rows++;
		key = make_key(raw_key, row->stream_id, row->index);
		is_empty = (row->has_position | row->has_id) == 0 &&
			   !row->are_ids_in_table;
		if (!is_empty)
			tbl_bulk_put(&bulk, key, encode_row(value, row));
		else if (row->is_stored)
			e = tbl_delete(tx, TABLE_POSITIONS, key);
		row->is_stored = !is_empty;
		row->is_dirty = false;
	}
	return e == ERR_OK ? tbl_bulk_end(&bulk) : e;
}

enum err
tbl_positions_flush(struct txn *tx)
{
	struct positions_cache *cache = tx->positions;
	struct positions_row *dirty[MAX_ROWS_OF_WRITE], *row;
	size_t chain, n = 0;

	if (cache == NULL || tx->kind == TXN_READ)
		return ERR_OK;
	assert(cache->n <= MAX_ROWS_OF_WRITE);
	for (chain = 0; chain < CHAINS; chain++)
		for (row = cache->chains[chain]; row != NULL; row = row->next)
			if (row->is_dirty)
				dirty[n++] = row;
	if (n == 0)
		return ERR_OK;
	qsort(dirty, n, sizeof(*dirty), compare_rows);
	return write_rows(tx, dirty, n);
}

static struct positions_row **
chain_of(struct positions_cache *cache, uint64_t stream_id, uint64_t index)
{
	return &cache->chains[(stream_id + index * 101) % CHAINS];
}

static void
add_to_cache(struct positions_cache *cache, struct positions_row *row)
{
	struct positions_row **chain =
	    chain_of(cache, row->stream_id, row->index);

	row->next = *chain;
	*chain = row;
	cache->n++;
}

static struct positions_row *
allocate_row(struct positions_cache *cache)
{
	struct positions_row *row = cache->spare;
	struct slab *slab = cache->slabs;

	if (row != NULL) {
		cache->spare = row->next;
		return row;
	}
	if (slab == NULL || slab->used == ROWS_PER_SLAB) {
		slab = xmalloc(sizeof(*slab));
		slab->next = cache->slabs;
		slab->used = 0;
		cache->slabs = slab;
	}
	return &slab->rows[slab->used++];
}

static void
free_row(struct positions_cache *cache, struct positions_row *row)
{
	row->next = cache->spare;
	cache->spare = row;
}

/* Free all rows but the latest, which may be NULL. */
static void
evict_rows(struct positions_cache *cache)
{
	struct positions_row *row;
	size_t chain;

	for (chain = 0; chain < CHAINS && cache->n > 0; chain++)
		while ((row = cache->chains[chain]) != NULL) {
			cache->chains[chain] = row->next;
			cache->n--;
			if (row != cache->latest)
				free_row(cache, row);
		}
	if (cache->latest != NULL)
		add_to_cache(cache, cache->latest);
}

void
tbl_positions_forget(struct txn *tx)
{
	struct slab *slab;

	if (tx->positions == NULL)
		return;
	while ((slab = tx->positions->slabs) != NULL) {
		tx->positions->slabs = slab->next;
		free(slab);
	}
	free(tx->positions);
	tx->positions = NULL;
}

/* The snapshot comes first, so that no row in the cache is older than it. */
static enum err
make_room(struct txn *tx)
{
	enum err e;

	if (tx->positions == NULL) {
		tx->positions = xcalloc(1, sizeof(*tx->positions));
		return isolation_enter(tx);
	}
	if (tx->positions->n <
	    (tx->kind == TXN_READ ? MAX_ROWS_OF_READ : MAX_ROWS_OF_WRITE))
		return ERR_OK;
	if ((e = tbl_positions_flush(tx)) == ERR_OK)
		evict_rows(tx->positions);
	return e;
}

enum err
tbl_positions_get(struct txn *tx, uint64_t stream_id, int64_t number,
    struct positions_row **out)
{
	const uint64_t index = (uint64_t)number / POSITIONS_PER_ROW;
	struct positions_row *row = NULL;
	enum err e;

	assert(number >= 0);
	if (tx->positions != NULL)
		row = *chain_of(tx->positions, stream_id, index);
	while (
	    row != NULL && (row->stream_id != stream_id || row->index != index))
		row = row->next;
	if (row == NULL) {
		if ((e = make_room(tx)) != ERR_OK)
			return e;
		row = allocate_row(tx->positions);
		row->stream_id = stream_id;
		row->index = index;
		/* The keys with stream id 0 are those of gaps. */
		if ((e = stream_id == 0 ? ERR_CORRUPT : load_row(tx, row)) !=
		    ERR_OK) {
			free_row(tx->positions, row);
			return e;
		}
		add_to_cache(tx->positions, row);
	}
	*out = tx->positions->latest = row;
	return ERR_OK;
}

enum err
tbl_positions_next(struct txn *tx, uint64_t stream_id, int64_t number,
    struct positions_row **out)
{
	unsigned char key[EVENT_KEY_MOST];
	int64_t index = stream_id == 0 ? 0 : number / POSITIONS_PER_ROW;
	struct tbl_cursor c;
	enum err e = tbl_positions_flush(tx);

	if (e != ERR_OK)
		return e;
	c.value = (DBT){.flags = DB_DBT_USERMEM | DB_DBT_PARTIAL};
	e = tbl_cursor_begin(&c, tx, TABLE_POSITIONS,
	    make_key(key, stream_id == 0 ? 1 : stream_id, (uint64_t)index));
	if (e == ERR_OK)
		e = event_key_read(tbl_cursor_key(&c), &stream_id, &index);
	tbl_cursor_close(&c);
	if (e == ERR_OK && index > INT64_MAX / POSITIONS_PER_ROW)
		e = ERR_CORRUPT;
	return e == ERR_OK ? tbl_positions_get(
				 tx, stream_id, index * POSITIONS_PER_ROW, out)
			   : e;
}

enum err
tbl_positions_decode(
    struct positions_row *row, struct slice key, struct slice value)
{
	int64_t index;

	if (key.n > 0 && key.p[0] == '\0')
		return ERR_NO_EVENT;
	*row = (struct positions_row){.is_stored = true};
	if (event_key_read(key, &row->stream_id, &index) != ERR_OK ||
	    index > INT64_MAX / POSITIONS_PER_ROW || value.n > VALUE_SIZE)
		return ERR_CORRUPT;
	row->index = (uint64_t)index;
	return decode_row(row, value);
}

/* A tbl_scan_f. */
static enum err
visit_row(void *arg, struct slice key, struct slice value)
{
	const struct tbl_positions_walk *walk = arg;
	struct positions_row row;

	return tbl_positions_decode(&row, key, value) == ERR_OK
		   ? walk->each(walk->arg, &row)
		   : ERR_CORRUPT;
}

enum err
tbl_positions_each(struct txn *tx, struct tbl_positions_walk walk)
{
	unsigned char key[EVENT_KEY_MOST];
	const struct tbl_scan scan = {.table = TABLE_POSITIONS,
	    .from = make_key(
		key, walk.stream_id, (uint64_t)walk.number / POSITIONS_PER_ROW),
	    .each = visit_row,
	    .arg = &walk};
	enum err e = isolation_enter(tx);

	if (e == ERR_OK)
		e = tbl_positions_flush(tx);
	return e == ERR_OK ? tbl_scan(tx, &scan) : e;
}
