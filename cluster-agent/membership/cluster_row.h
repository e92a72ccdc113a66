/*
 * cluster_row - what a node's tables say about their cluster.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_CLUSTER_ROW_H
#define CLUSTER_AGENT_MEMBERSHIP_CLUSTER_ROW_H

#include <stdbool.h>
#include <stdint.h>

#include "protocol/cluster.pb-c.h"
#include "store/bdb/txn.h"

struct cluster_row {
	Pb__Cluster *cluster; /* NULL: the tables belong to none */
	struct log_point applied;
	uint64_t position; /* the next event's */
	uint64_t skipped;  /* see store/bdb/tables/counters.h */
	/* It has only what the first start writes: the account admin. */
	bool is_pristine;
	bool was_changed_alone; /* an older version has added events since */
};

/*
 * A txn_body_f: read into a struct cluster_row that is all zero, or was read
 * into before.  The caller calls cluster_row_fini().  ERR_CORRUPT.
 */
enum err cluster_row_read(struct txn *, void *row);
void cluster_row_fini(struct cluster_row *);

/* A txn_body_f: write the cluster and the applied entry of such a struct. */
enum err cluster_row_write(struct txn *, void *row);

/*
 * A txn_body_f: set the digest of a StoreVersion from the time and place of the
 * last event below its position.  Copies of a lone store that went separate
 * ways differ in that.
 */
enum err cluster_row_digest_events(struct txn *, void *version);

#endif
