/*
 * batch - some lines of an export, and the transaction that writes them.
 */
#ifndef STORE_MAINTENANCE_IMPORT_BATCH_H
#define STORE_MAINTENANCE_IMPORT_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/maintenance/import/import.h"

struct event_line;
struct import_batch;
struct import_move;
struct index_link;
struct move_mark;
struct store;

/* A line that contradicts the store is left out, or ends what is written. */
struct import_batch *import_batch_new(bool leaves_out);
void import_batch_free(struct import_batch **);

/*
 * Add a copy of what a line says, and the number of the line; 0: it has none.
 * An event whose number is EVENT_NUMBER_NONE gets the stream's next one, unless
 * the stream knows its id.  One that yields goes behind the stream's last event
 * if another has its number.  ERR_NO_MEMORY.
 */
enum err import_batch_add(struct import_batch *, const struct event_line *,
    uint64_t line, bool yields);

/*
 * Have lines keep their positions, if they have any: see positions.h. It
 * may be called again, and the last call counts.  Such a batch is worth writing
 * even without lines.
 */
void import_batch_preserve(struct import_batch *, const struct import_move *);

/*
 * Have each of its transactions write this mark, which is borrowed, and raise
 * its serial.  If the stored one has a lower serial, the store has lost earlier
 * batches, and the write fails with ERR_CONFLICT.
 */
void import_batch_mark(struct import_batch *, struct move_mark *);

/*
 * Add a copy of a link, which counts if the batch preserves.  It is applied
 * after the batch's events: see store/index/numbering.h.  ERR_NO_MEMORY.
 */
enum err import_batch_add_link(
    struct import_batch *, const struct index_link *);

/*
 * Let a batch that preserves grow larger, and be written without its ids and
 * without a flush.  The caller must finish with migrate/backfill.h.
 */
void import_batch_defer_ids(struct import_batch *);

/*
 * On a node without peers: let a batch that defers its ids grow to so many
 * bytes, and be written in bulk (store/bdb/overlay.h).  That may take several
 * transactions.  A large one writes a closed segment of its own.  With
 * defers_correlation, $bc- is left to the backfill too, and gets no links.
 */
void import_batch_load(
    struct import_batch *, size_t bytes, bool defers_correlation);

/*
 * The lines are those of an export.  Its erasures are repeated here, and damage
 * is counted.  A line for a stream of emptied.h is left to the caller, who
 * also counts the surplus in the end.
 *
 * With appends, each event gets the next number of its stream, unless that
 * knows its id.
 * System streams, links and projections' output are left out: they refer to the
 * other store's numbers and accounts.  A line that could hide this store's
 * events, or replace its metadata, counts as contradicting it.
 */
struct surplus;
void import_batch_of_export(
    struct import_batch *, bool appends, struct surplus *);

/* Of lines. */
size_t import_batch_count(const struct import_batch *);

/* Whether it has as much as a transaction should write. */
bool import_batch_is_full(const struct import_batch *);

/*
 * Write the events that the store does not have yet, up to the first line that
 * contradicts it: *fault is a sentence that says which, and how; NULL: none
 * does.  Returns the errors of txn.h, ERR_BEHIND as import_positions_begin(),
 * and ERR_BUSY as segment_loader_new().  After those two it can be called
 * again.
 */
enum err import_batch_write(struct import_batch *, struct store *,
    struct import_counts *, const char **fault);

/* Such a sentence of the ith line that was added; NULL: it was not left out. */
const char *import_batch_refusal(const struct import_batch *, size_t i);

#endif
