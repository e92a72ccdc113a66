#include "config.h"

#include <stdlib.h>

#include "lib/be.h"
#include "lib/entropy.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"

#define KEY  slice("\0\160", 2)
#define SIZE 16

enum err
tbl_connector_hold_get(struct txn *tx, void *hold)
{
	unsigned char raw[SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);

	*(struct connector_hold *)hold =
	    (struct connector_hold){(int64_t)(be_get64(raw) & INT64_MAX),
		(int64_t)(be_get64(raw + 8) & INT64_MAX)};
	if (e == ERR_OK && v.n != sizeof(raw))
		return ERR_CORRUPT;
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

/* Reading the counters takes the write lock. */
static enum err
lock_hold(struct txn *tx, struct connector_hold *hold)
{
	struct counters unused;
	const enum err e = tbl_counters_get_for_update(tx, &unused);

	return e == ERR_OK ? tbl_connector_hold_get(tx, hold) : e;
}

static enum err
put_hold(struct txn *tx, int64_t for_person, int64_t for_main_line)
{
	unsigned char raw[SIZE];

	be_put64(raw, (uint64_t)for_person);
	be_put64(raw + 8, (uint64_t)for_main_line);
	return tbl_put(tx, TABLE_INDEXES, KEY, slice(raw, sizeof(raw)));
}

/* It has 53 bits, so that an export may pass through any tool for JSON. */
static int64_t
draw_id(void)
{
	uint64_t bits;

	entropy_fill(&bits, sizeof(bits));
	return (int64_t)(bits >> 11 | 1);
}

enum err
tbl_connector_hold_for_person(struct txn *tx, void *unused)
{
	struct connector_hold h;
	const enum err e = lock_hold(tx, &h);

	(void)unused;
	return e == ERR_OK ? put_hold(tx, draw_id(), h.for_main_line) : e;
}

enum err
tbl_connector_hold_for_main_line(struct txn *tx, void *unused)
{
	struct connector_hold h;
	const enum err e = lock_hold(tx, &h);

	(void)unused;
	return e == ERR_OK ? put_hold(tx, h.for_person, draw_id()) : e;
}

enum err
tbl_connector_hold_end_for_main_line(struct txn *tx, void *unused)
{
	struct connector_hold h;
	const enum err e = lock_hold(tx, &h);

	(void)unused;
	return e == ERR_OK && h.for_main_line != 0
		   ? put_hold(tx, h.for_person, 0)
		   : e;
}
