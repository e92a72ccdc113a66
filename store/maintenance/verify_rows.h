/*
 * verify_rows - whether the tables have rows that they must not have, and what
 * follows from the events.
 *
 * Private to verify, which looks for what must be there.
 */
#ifndef STORE_MAINTENANCE_VERIFY_ROWS_H
#define STORE_MAINTENANCE_VERIFY_ROWS_H

#include "lib/err.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/txn.h"
#include "store/maintenance/verify.h"

struct block_record;
struct indexing_event;

/* About how long it takes to look at each, relative to the others. */
enum verify_cost {
	VERIFY_COST_NAME = 2,
	VERIFY_COST_STREAM = 4,
	VERIFY_COST_ROW = 1, /* a listed position, or an event id */
	VERIFY_COST_EVENT = 20,
	VERIFY_COST_ENTRY = 1 /* of an index */
};

/* Count work that is done, in those units, and report the progress. */
void verify_add(struct verify *, uint64_t work);

/*
 * Run a body, as transaction_read() does, in the store that is checked.
 *
 * A read sees rows that are not committed.  So if the body finds a fault or
 * returns ERR_CORRUPT, it runs again while writers are kept out.  Only the
 * faults of its last try are reported, after the transaction.
 */
enum err verify_run(struct verify *, txn_body_f *body, void *arg);

/* The same, but writers are kept out from the first try on. */
enum err verify_run_locked(struct verify *, txn_body_f *body, void *arg);

/*
 * Totals over many snapshots differ: whether to report that.  They may include
 * a write that was aborted, so a store in use is checked a second time first.
 */
bool verify_believe_totals(struct verify *);

/*
 * Check that every event that the table of positions lists has a number of its
 * stream, and subtract it from the summary; *n gets how many there are.
 */
enum err verify_events(struct verify *, uint64_t *n);

/* Count the numbers that stand in gaps: see store/bdb/tables/events.h. */
enum err verify_sum_gaps(struct txn *, uint64_t *in_gaps);

/*
 * Read each closed segment from the disk, and compare it with its checksums.
 * Unpack each block of the open one.  A thread begins with the files at once,
 * and faults are reported as the caller advances.  In verify_segments.c.
 */
struct verify_segments;
enum err verify_segments_start(struct verify_segments **, struct verify *);

/*
 * Check all below a position; *checked gets the one below which that is done.
 * ERR_CORRUPT: also if damage has been reported, now or before.
 */
enum err verify_segments_advance(
    struct verify_segments *, uint64_t end, uint64_t *checked);

/*
 * Add the events that the caller reads, in order; a repeat is ignored.  If they
 * make up the hash of their segment, it need not be unpacked a second time.
 */
void verify_segments_add(struct verify_segments *, const struct block_record *);

/* Check all that is left below a position.  Damage is no error here. */
enum err verify_segments_finish(struct verify_segments *, uint64_t end);

bool verify_segments_are_damaged(const struct verify_segments *);

/* Needed after an error too.  Accepts NULL inside. */
void verify_segments_free(struct verify_segments **);

/*
 * Check that every event id leads to a number that its stream has had, and that
 * each stream has as many as it must have.  Streams have ids below next_id; *n
 * gets how many event ids there are.  Each is subtracted from the summary.
 */
enum err verify_ids(struct verify *, uint64_t next_id, uint64_t *n);

/* Add the names of all streams to the summary. */
enum err verify_collect_names(struct verify *);

/* Check that the ids of streams lead to their names, and no other ids do. */
enum err verify_names(struct verify *);

/*
 * Check that the counters have one row, and, if nobody writes, that $all has
 * nothing behind the last position.
 */
enum err verify_counters(struct verify *);

/*
 * Check that each message of a consumer group stands below the place that the
 * group reads on from, and is counted, and that each belongs to a group.  In a
 * store in use these change while they are read, so there only damaged rows are
 * told of.
 */
enum err verify_subscriptions(struct verify *);

/*
 * Compare what the events say with what the indexes have, by their sums; the
 * rows themselves are looked at as well.  Indexes that are behind are compared
 * as far as they say that they reach.  While events are removed, sums may not
 * fit: then that is no fault.  In verify_indexes.c.
 */
struct verify_indexes;

/* For the events below a position. */
enum err verify_indexes_start(
    struct verify_indexes **, struct verify *, uint64_t end);

/* Add each of them, in order; begin and commit as in verify_summary.h. */
void verify_indexes_begin(struct verify_indexes *, struct txn *);
enum err verify_indexes_expect(
    struct verify_indexes *, const struct indexing_event *);
void verify_indexes_commit(struct verify_indexes *);

enum err verify_indexes_compare(struct verify_indexes *);

/* Needed after an error too.  Accepts NULL inside. */
void verify_indexes_free(struct verify_indexes **);

#endif
