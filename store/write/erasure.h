/*
 * erasure - taking the data and metadata out of events, or some of their fields
 * (store/events/field_erasure.h), inside a transaction.
 *
 * An erased event keeps its number, position, id, type and time, so versions
 * and positions hold, and a retry of its append is still recognized.
 * store/maintenance/erasure/erase.h is the whole operation.
 */
#ifndef STORE_WRITE_ERASURE_H
#define STORE_WRITE_ERASURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct append;
struct append_batch;
struct backup_erasure;
struct buf;
struct event;
struct page;
struct rows;
struct target;
struct txn;

#define ERASURE_STREAM     "$erasures"
#define ERASURE_COMPLETED  "$ErasureCompleted" /* the type of a record */
#define ERASURE_METADATA   "{\"$erased\":true}"
#define ERASURE_REASON     "[erased]"
#define ERASURE_MAX_EVENTS 256 /* in one transaction */

struct erasure_item {
	struct slice stream; /* borrowed */
	int64_t number;
	struct slice fields; /* a list, borrowed; empty: everything */
};

struct erasure {
	struct erasure_item items[ERASURE_MAX_EVENTS];
	size_t n;
};

/*
 * Whether an event can be erased: not a tombstone, nor one of a system stream
 * or a metastream, since the server acts on those.  Results of projections and
 * parked messages are the exceptions.
 */
bool erasure_is_allowed(struct slice stream, int64_t number);

/*
 * Make it what an erased event of this stream is.  A link keeps its data, and
 * so its target, except among results, where that names a partition.
 */
void erasure_blank(struct slice stream, struct event *);

/*
 * Whether nothing is left to erase.  A parked message loses only its reason,
 * and is not marked: a replay needs its other metadata.
 */
bool erasure_is_done(struct slice stream, const struct event *);

/*
 * Erase from one of the target's that is allowed, unless it is gone or has
 * nothing of that to lose.  The page is reset, and the caller saves the target.
 * The errors of rows_replace() and field_erasure_apply().
 */
enum err erasure_erase_event(
    struct rows *, struct target *, const struct erasure_item *, struct page *);

struct other_copy {
	const struct event *event;
	struct slice
	    fields; /* of an erasure that its store has recorded, or empty */
};

/*
 * Fill a buf with the list of fields that another store's copy of a stored
 * event has lost, and this one has not; empty: none.  If the recorded fields do
 * not explain the copy, the two are compared.  If both have lost some, either's
 * values may be the erased ones, so the list then has null for them.  If their
 * times differ, each store got its own, so only the copy's nulls count.  The
 * errors of the tables and of field_list_between().
 */
enum err erasure_find_fields(struct txn *, const struct event *stored,
    struct other_copy, struct buf *list);

/*
 * Do what a record says, and save the stream.  ERR_NO_EVENT: this store does
 * not have the event.  Else as above.
 */
enum err erasure_repeat(
    struct rows *, const struct backup_erasure *, struct page *);

/*
 * Execute an append and, if it is written, erase these events, which must be
 * allowed.  Those that are gone or erased already are passed over.  The append
 * may be empty: the position that it takes tells caches of the change (see
 * store/process/wakeup.h).  It must be to ERASURE_STREAM.  The list of
 * erasure_list.h follows it.  Returns as append_apply() does.
 */
enum err erasure_apply(
    const struct erasure *, struct append *, struct append_batch *);

#endif
