#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"

#define APPLIED_KEY      "applied"
#define APPLIED_SIZE     32
#define OLD_APPLIED_SIZE 24 /* without the digest */
#define CLUSTER_KEY      "cluster"
#define CLUSTER_MAX      32768 /* bytes */

/* Without the row, raw stays as it is. */
static enum err
read_applied(struct txn *tx, unsigned char raw[APPLIED_SIZE])
{
	struct tbl_value v = {.value = raw,
	    .size = APPLIED_SIZE,
	    .for_update = tx->kind != TXN_READ};
	enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(APPLIED_KEY), &v);

	if (e == ERR_OK && v.n != APPLIED_SIZE && v.n != OLD_APPLIED_SIZE)
		return ERR_CORRUPT;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_cluster_get_applied(struct txn *tx, struct log_point *applied)
{
	unsigned char raw[APPLIED_SIZE] = {0};
	enum err e = read_applied(tx, raw);

	*applied = (struct log_point){
	    be_get64(raw), be_get64(raw + 8), be_get64(raw + 24)};
	return e;
}

enum err
tbl_cluster_get_position(struct txn *tx, uint64_t *position)
{
	unsigned char raw[APPLIED_SIZE] = {0};
	enum err e = read_applied(tx, raw);

	*position = be_get64(raw + 16);
	return e;
}

enum err
tbl_cluster_put_applied(struct txn *tx, const struct log_point *applied)
{
	unsigned char raw[APPLIED_SIZE];
	struct counters counters;
	enum err e;

	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK)
		return e;
	be_put64(raw, applied->index);
	be_put64(raw + 8, applied->term);
	be_put64(raw + 16, counters.position);
	be_put64(raw + 24, applied->digest);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(APPLIED_KEY),
	    slice(raw, sizeof(raw)));
}

enum err
tbl_cluster_get(struct txn *tx, struct buf *out)
{
	struct tbl_value v = {.size = CLUSTER_MAX};
	enum err e;

	buf_reset(out);
	if ((v.value = buf_room(out, v.size)) == NULL)
		return ERR_NO_MEMORY;
	e = tbl_get(tx, TABLE_COUNTERS, slice_str(CLUSTER_KEY), &v);
	if (e == ERR_OK)
		buf_end(out, out->p + v.n);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_cluster_put(struct txn *tx, struct slice cluster)
{
	assert(cluster.n <= CLUSTER_MAX);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(CLUSTER_KEY), cluster);
}

enum err
tbl_cluster_delete(struct txn *tx, void *unused)
{
	enum err e = tbl_delete(tx, TABLE_COUNTERS, slice_str(APPLIED_KEY));

	(void)unused;
	if (e == ERR_OK)
		e = tbl_delete(tx, TABLE_COUNTERS, slice_str(CLUSTER_KEY));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
