#include "config.h"

#include "cluster-agent/cluster_row.h"
#include "cluster-agent/survey.h"
#include "store/bdb/tbl_cluster.h"
#include "store/bdb/tbl_counters.h"
#include "store/bdb/tbl_subscriptions.h"

void
cluster_row_fini(struct cluster_row *row)
{
	pb__cluster__free_unpacked(row->cluster, NULL);
	*row = (struct cluster_row){0};
}

static enum err
read_emptiness(struct txn *tx, struct cluster_row *row)
{
	struct subscription_key key = {.n = 0};
	struct subscription group;
	struct counters counters;
	enum err e;

	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (row->position = counters.position) > 0)
		return e;
	e = tbl_subscriptions_next(tx, slice_str(""), &key, &group);
	row->is_empty = e == ERR_NO_EVENT;
	return row->is_empty ? ERR_OK : e;
}

enum err
cluster_row_read(struct txn *tx, void *arg)
{
	struct cluster_row *row = arg;
	struct buf packed = {0};
	enum err e;

	cluster_row_fini(row);
	if ((e = tbl_cluster_get_applied(tx, &row->applied)) == ERR_OK &&
	    (e = read_emptiness(tx, row)) == ERR_OK &&
	    (e = tbl_cluster_get(tx, &packed)) == ERR_OK && packed.n > 0) {
		row->cluster =
		    pb__cluster__unpack(NULL, packed.n, (uint8_t *)packed.p);
		if (row->cluster == NULL || !survey_is_cluster(row->cluster))
			e = ERR_CORRUPT;
	}
	buf_fini(&packed);
	return e;
}

enum err
cluster_row_write(struct txn *tx, void *arg)
{
	const struct cluster_row *row = arg;
	struct buf packed = {0};
	enum err e;

	survey_pack(&packed, &row->cluster->base);
	if ((e = buf_error(&packed)) == ERR_OK &&
	    (e = tbl_cluster_put_applied(tx, &row->applied)) == ERR_OK)
		e = tbl_cluster_put(tx, buf_slice(&packed));
	buf_fini(&packed);
	return e;
}
