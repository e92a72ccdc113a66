#include "config.h"

#include <string.h>

#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "store/bdb/layout2/conversion.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/index_progress.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/switchover.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"

#define KEY         "next"
#define SKIPPED_KEY "skipped"

#define WRITE_SET_FORMAT 2

#define AT_LAYOUT    0
#define AT_POSITION  4
#define AT_STREAM_ID 12
#define AT_REMOVED   20
#define AT_FLOOR     28
#define AT_SWITCH    36
#define SIZE         37

static bool
is_valid_size(size_t n)
{
	return n == AT_FLOOR || n == AT_SWITCH || n == SIZE;
}

static enum err
decode_counters(struct counters *c, const unsigned char *raw, size_t n)
{
	if (!is_valid_size(n) || be_get32(raw + AT_LAYOUT) != COUNTERS_LAYOUT)
		return ERR_CORRUPT;
	c->position = be_get64(raw + AT_POSITION);
	c->stream_id = be_get64(raw + AT_STREAM_ID);
	c->removed = be_get64(raw + AT_REMOVED);
	c->floor = n > AT_FLOOR ? be_get64(raw + AT_FLOOR) : 0;
	return ERR_OK;
}

enum err
tbl_counters_decode(
    struct counters *c, uint64_t *skipped, struct slice key, struct slice value)
{
	const unsigned char *raw = (const unsigned char *)value.p;

	if (slice_is(key, SKIPPED_KEY) && value.n == sizeof(*skipped))
		*skipped = be_get64(raw);
	return slice_is(key, KEY) ? decode_counters(c, raw, value.n) : ERR_OK;
}

static enum err
read_row(struct txn *tx, struct counters *c, bool for_update)
{
	unsigned char raw[SIZE];
	struct tbl_value v = {
	    .value = raw, .size = sizeof(raw), .for_update = for_update};
	enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(KEY), &v);

	*c = (struct counters){.position = 0, .stream_id = 1};
	if (e == ERR_NO_EVENT)
		return ERR_OK;
	return e == ERR_OK ? decode_counters(c, raw, v.n) : e;
}

enum err
tbl_counters_get(struct txn *tx, struct counters *c)
{
	return read_row(tx, c, false);
}

enum err
tbl_counters_get_for_update(struct txn *tx, struct counters *c)
{
	return read_row(tx, c, true);
}

static enum err
write_row(struct txn *tx, unsigned char raw[SIZE], size_t n)
{
	struct buf *writes = tx->writes;
	enum err e;

	be_put32(raw + AT_LAYOUT, COUNTERS_LAYOUT);
	tx->writes = NULL;
	e = tbl_put(tx, TABLE_COUNTERS, slice_str(KEY), slice(raw, n));
	tx->writes = writes;
	be_put32(raw + AT_LAYOUT, WRITE_SET_FORMAT);
	if (e == ERR_OK && writes != NULL)
		write_set_put(
		    writes, TABLE_COUNTERS, slice_str(KEY), slice(raw, n));
	return e;
}

enum err
tbl_counters_apply(struct txn *tx, struct slice key, struct slice value)
{
	unsigned char raw[SIZE];

	if (!slice_is(key, KEY))
		return tbl_put(tx, TABLE_COUNTERS, key, value);
	if (!is_valid_size(value.n))
		return ERR_CORRUPT;
	memcpy(raw, value.p, value.n);
	return be_get32(raw + AT_LAYOUT) == WRITE_SET_FORMAT
		   ? write_row(tx, raw, value.n)
		   : ERR_CORRUPT;
}

enum err
tbl_counters_put(struct txn *tx, const struct counters *c)
{
	unsigned char raw[SIZE] = {0};
	enum switch_phase phase;
	const enum err e = tbl_switchover_get_phase(tx, &phase);

	if (e != ERR_OK)
		return e;
	be_put64(raw + AT_POSITION, c->position);
	be_put64(raw + AT_STREAM_ID, c->stream_id);
	be_put64(raw + AT_REMOVED, c->removed);
	be_put64(raw + AT_FLOOR, c->floor);
	if (phase != SWITCH_NONE)
		return write_row(tx, raw, SIZE);
	return write_row(tx, raw, c->floor != 0 ? AT_SWITCH : AT_FLOOR);
}

enum err
tbl_counters_get_skipped(struct txn *tx, uint64_t *n)
{
	unsigned char raw[sizeof(*n)];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(SKIPPED_KEY), &v);

	*n = 0;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (v.n != sizeof(raw))
		return ERR_CORRUPT;
	*n = be_get64(raw);
	return ERR_OK;
}

enum err
tbl_counters_put_skipped(struct txn *tx, uint64_t n)
{
	unsigned char raw[sizeof(n)];

	if (n == 0)
		return tbl_delete(tx, TABLE_COUNTERS, slice_str(SKIPPED_KEY));
	be_put64(raw, n);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(SKIPPED_KEY),
	    slice(raw, sizeof(raw)));
}

/* A tbl_scan_f. */
static enum err
count_row(void *n, struct slice key, struct slice value)
{
	(void)value;
	*(uint64_t *)n += !tbl_switchover_has_key(key);
	return ERR_OK;
}

enum err
tbl_counters_count(struct txn *tx, uint64_t *n)
{
	const struct tbl_scan scan = {.table = TABLE_COUNTERS,
	    .from = slice("", 1),
	    .each = count_row,
	    .arg = n};
	struct index_progress progress;
	struct conversion conversion;
	struct move move;
	uint64_t skipped, of_cluster = 0;
	enum err e;

	*n = 0;
	if ((e = tbl_scan(tx, &scan)) == ERR_OK &&
	    (e = tbl_cluster_count_rows(tx, &of_cluster)) == ERR_OK)
		*n -= of_cluster;
	if (e == ERR_OK &&
	    (e = tbl_counters_get_skipped(tx, &skipped)) == ERR_OK &&
	    skipped > 0)
		--*n;
	if (e == ERR_OK &&
	    (e = tbl_index_progress_get(tx, &progress)) == ERR_OK)
		*n -= progress.n > 0;
	if (e == ERR_OK && (e = tbl_move_get(tx, &move)) == ERR_OK)
		--*n;
	if ((e == ERR_OK || e == ERR_NO_EVENT) &&
	    (e = conversion_get(tx, &conversion)) == ERR_OK)
		--*n;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_counters_check(struct env *env, uint64_t *end)
{
	struct counters c = {.position = 0};
	enum err e = txn_run_once(env, TXN_READ, tbl_counters_read, &c);

	*end = c.position;
	if (e == ERR_CORRUPT)
		log_error("store",
		    "the data folder was created by another version of Rill, "
		    "and this version (layout %d) cannot read its tables; "
		    "export the events with that version (rillctl export) and "
		    "import them into a new data folder (rillctl import). If "
		    "this version did create it, " DATA_COUNTERS " is damaged",
		    COUNTERS_LAYOUT);
	return e;
}
