/*
 * upgrade - filling the tables that an older version did not have.
 *
 * The layout's number stays as it is, since released versions refuse another:
 * in a cluster that is upgraded node by node, one of them may become master and
 * append, without the new table.  So each such table has a backfill position
 * (store/bdb/tables/backfill.h).  A step continues from there, in small
 * transactions that take the write lock first, as appends do, and advance
 * that position: a kill, a failover or a rollback leaves a table that is right
 * as far as it says.
 *
 * An append that finds the position at the end adds to the table and advances
 * it; another leaves both alone, and the next upgrade_run() catches up.
 *
 * To add a step, write its function in the module that knows the table, and a
 * line in upgrade_steps.c.
 */
#ifndef STORE_MAINTENANCE_UPGRADE_H
#define STORE_MAINTENANCE_UPGRADE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/bdb/tables/schema.h"

struct all_row;
struct env;
struct txn;

struct upgrade_step {
	enum table table;
	/* Add what the table has of these events, in the order of $all. */
	enum err (*add)(struct txn *, const struct all_row *, size_t n);
	/*
	 * For rows with a backfill position of their own; else NULL.
	 * get_backfill finds the end of $all in *position.
	 */
	enum err (*get_backfill)(struct txn *, uint64_t *position);
	enum err (*put_backfill)(struct txn *, uint64_t position);
};

/* Ends with a step that has no function. */
extern const struct upgrade_step upgrade_steps[];

/* Called between transactions.  False: stop. */
struct upgrade;
typedef bool upgrade_proceed_f(void *arg, const struct upgrade *so_far);

struct upgrade {
	upgrade_proceed_f *proceed;
	void *arg;

	/* How far it is. */
	enum table table;       /* the table that is being filled */
	uint64_t position, end; /* how far it has come, and will go */
	uint64_t events;        /* scanned, for all tables */
};

/*
 * Make the tables that are missing, and fill them up to the last event.  What
 * was done stays, also if an error is returned.
 *
 * ERR_UNAVAILABLE: proceed returned false.  ERR_NOT_MASTER, ERR_NOT_ACKED,
 * ERR_RECOVERY, ERR_DISK_FULL, ERR_BUSY, ERR_CORRUPT, ERR_NO_MEMORY, ERR_IO.
 */
enum err upgrade_run(struct env *, struct upgrade *);

#endif
