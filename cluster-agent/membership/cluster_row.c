#include "config.h"

#include "cluster-agent/membership/cluster_row.h"
#include "cluster-agent/membership/cluster_view.h"
#include "cluster-agent/membership/pristine.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"

void
cluster_row_fini(struct cluster_row *row)
{
	pb__cluster__free_unpacked(row->cluster, NULL);
	*row = (struct cluster_row){0};
}

static enum err
read_contents(struct txn *tx, struct cluster_row *row)
{
	struct counters counters;
	enum err e;

	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (e = tbl_counters_get_skipped(tx, &row->skipped)) != ERR_OK)
		return e;
	row->position = counters.position;
	return pristine_check(tx, row->position, &row->is_pristine);
}

enum err
cluster_row_read(struct txn *tx, void *arg)
{
	struct cluster_row *row = arg;
	struct buf packed = {0};
	uint64_t position = 0;
	enum err e;

	cluster_row_fini(row);
	if ((e = tbl_cluster_get_applied(tx, &row->applied)) == ERR_OK &&
	    (e = read_contents(tx, row)) == ERR_OK &&
	    (e = tbl_cluster_get(tx, &packed)) == ERR_OK && packed.n > 0) {
		e = tbl_cluster_get_position(tx, &position);
		row->was_changed_alone = position != row->position;
		row->cluster =
		    pb__cluster__unpack(NULL, packed.n, (uint8_t *)packed.p);
		if (row->cluster == NULL ||
		    !cluster_view_is_cluster(row->cluster))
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

	cluster_view_pack(&packed, &row->cluster->base);
	if ((e = buf_error(&packed)) == ERR_OK &&
	    (e = tbl_cluster_put_applied(tx, &row->applied)) == ERR_OK)
		e = tbl_cluster_put(tx, buf_slice(&packed));
	buf_fini(&packed);
	return e;
}

enum err
cluster_row_digest_events(struct txn *tx, void *arg)
{
	Pb__StoreVersion *v = arg;
	struct all_row last;
	int64_t created = 0;
	size_t n = 1;
	enum err e = tbl_all_read_back(tx, v->position, &last, &n);

	v->digest = 0;
	if (e == ERR_OK && n == 1 &&
	    (e = tbl_events_created(
		 tx, last.stream_id, last.number, &created)) == ERR_OK)
		v->digest = (uint64_t)created ^ last.position << 32 ^
			    last.stream_id << 48;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
