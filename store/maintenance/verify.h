/*
 * verify - whether what is in the tables fits together.
 *
 * Checked are: the segments match their checksums; every position below
 * the end has an event, but for as many as scavenging says it removed; its
 * stream lists the event under its number, and its id leads back to it; no
 * number is before the stream's first or beyond its last; the stream's id leads
 * to its name and back, and has been given to one; the streams' numbers add up
 * to the positions, and what was removed of them to what was removed in all;
 * and each stream has as many event ids as it must have.  Together that means
 * that each stream's events from first to last are there, but for the numbers
 * that it was brought without, and every one of them is in $all exactly once.
 * The indexes have exactly the events that belong there.  Consumer groups count
 * their messages right.  And no table has a row beside those: verify_rows.h.
 *
 * Each table is read in its own order: verify_summary.h.
 */
#ifndef STORE_MAINTENANCE_VERIFY_H
#define STORE_MAINTENANCE_VERIFY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct buf;
struct env;
struct env_options;
struct job_progress;
struct store;
struct verify_summary;

/* Called with each fault, as a sentence. */
typedef void verify_fault_f(void *arg, const char *sentence);

struct verify;
typedef void verify_progress_f(void *arg, const struct verify *);

struct verify {
	verify_fault_f *on_fault;
	verify_progress_f *on_progress; /* or NULL */
	void *arg;
	bool is_alone; /* nobody else uses the store, so rows can be counted */
	bool is_recovered;   /* set by verify_closed() */
	bool is_complete;    /* no damage has ended the check early */
	bool has_told_agent; /* of a damaged segment, which it may mend */
	uint64_t events;     /* events looked at */
	uint64_t streams;
	uint64_t faults;
	uint64_t rows, all; /* the progress, scaled to the store's events */

	/* What is checked; for verify alone. */
	struct store *store;
	struct env *env; /* if store is NULL */
	struct job_progress *job;
	struct verify_summary *summary;
	uint64_t work, all_work; /* see verify_add() */
	struct buf *unconfirmed; /* faults of a running transaction, or NULL */
	bool has_doubt, is_repeated; /* see verify_believe_totals() */
};

/*
 * Check a store in use, on snapshots of some thousand events each.  Writers
 * wait while one that seems to have a fault is looked at again.
 * ERR_UNAVAILABLE and the other errors of txn.h: the check was not finished.
 */
enum err verify_store(struct store *, struct verify *);

/* Check a store that nobody but the caller uses. */
enum err verify_env(struct env *, struct verify *);

/*
 * Report each table whose file is missing from dir, and return whether all are
 * there.  Call it before a recovery, which would create them empty.
 */
bool verify_tables_exist(const char *dir, struct verify *);

/* Check the pages of the tables' files in dir, which nobody has open. */
enum err verify_files(const char *dir, struct verify *);

/*
 * Recover a store that nobody has open, with these options.  Then check the
 * pages of its files and, unless one is damaged, the rows.  Returns the error
 * of env_open(), or of the check; v->is_recovered tells which.  During a
 * restore, it also deletes the segments that the store does not use.
 */
enum err verify_closed(const struct env_options *, struct verify *);

/* For the checks: report a fault, in a sentence. */
void verify_fault(struct verify *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

#endif
