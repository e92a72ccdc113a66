/*
 * recency - whether a backup has events that a store lacks.
 *
 * These only find the facts, and may wait for the bucket.  start_gate.h decides
 * what follows from them.  Errors are explained in the bucket's why.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_RECENCY_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_RECENCY_H

#include "cluster-agent/continuous_backup/history.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/continuous_backup/catalog.h"

/* What the tables say. */
struct recency_store {
	struct backup_state state;
	struct commit_mark mark;
	struct position_range lost; /* by the last restore */
	uint64_t position;          /* of the next event */
	uint64_t first_event; /* its digest, if the store has no backup yet */
	bool is_pristine;
	bool is_rebuilt; /* the caller's: it is to replace a cluster that is
			    lost */
};

/* A txn_body_f. */
enum err recency_read_store(struct txn *, void *store);

/*
 * Whether a restore to an earlier moment has made it, and it has begun no
 * timeline since.
 */
bool recency_is_rewound(const struct recency_store *);

/* Set the first three, and the rest to zero.  Free the catalog in any case. */
struct recency {
	struct repository *repository;
	struct env *env;
	struct recency_store store;

	/* What recency_compare() finds. */
	enum {
		RECENCY_CURRENT, /* also if the backup is another store's */
		RECENCY_EMPTY, /* it has no events, and no part in the backup */
		RECENCY_BEHIND
	} verdict;
	struct catalog catalog;
	/* The store's timeline, or a restored one's parent.  NULL: it is gone.
	 */
	const struct timeline *timeline;
	struct batch head; /* of that one */

	/* What recency_examine() adds. */
	enum history_relation relation;
	uint64_t
	    source; /* the timeline to restore, by number; 0: the main line */
	bool continues; /* it is the store's own, and restores a later commit */
	uint64_t end;   /* the next position after that restore */
};

/* It takes two or three requests for a store that is current. */
enum err recency_compare(struct recency *);

/* For a store that is behind: what catching up would bring. */
enum err recency_examine(struct recency *);

#endif
