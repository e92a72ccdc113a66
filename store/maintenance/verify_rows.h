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

/* Run a body, as transaction_read() does, in the store that is checked. */
enum err verify_run(struct verify *, txn_body_f *body, void *arg);

/*
 * Check that every event that the table of positions lists has a number of its
 * stream; *n gets how many there are.
 */
enum err verify_events(struct verify *, uint64_t *n);

/* Count the numbers that stand in gaps: see store/bdb/tables/events.h. */
enum err verify_gaps(struct verify *, uint64_t *in_gaps);

/*
 * Read each closed segment from the disk, and compare it with its checksums.
 * Unpack each block of the open one.  In verify_segments.c.
 */
enum err verify_segments(struct verify *);

/*
 * Check that every event id leads to a number that its stream has had, and that
 * each stream has as many as it must have.  Streams have ids below next_id; *n
 * gets how many event ids there are.
 */
enum err verify_ids(struct verify *, uint64_t next_id, uint64_t *n);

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
enum err verify_indexes(struct verify *);

#endif
