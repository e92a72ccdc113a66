/*
 * stray_segments - the segment files that the table of segments does not name.
 *
 * Two records allow such a file to be deleted, so a kill leaves no work:
 *
 * - It was *replaced*: the transaction that named its successor has left a row
 *   that says so (store/bdb/tables/segments.h).
 * - It is *pending*: its writer made the empty file NAME.pending first, which
 *   goes once the table names the segment durably.
 *
 * Even then it stays if a file that should have its events is missing.  Any
 * other one is *unknown*: the table may be older than the file, or the file
 * another store's.  It is set aside, where it counts for a purge.
 *
 * Errors are ERR_IO, which is logged, and those of a transaction.
 */
#ifndef STORE_MAINTENANCE_STRAY_SEGMENTS_H
#define STORE_MAINTENANCE_STRAY_SEGMENTS_H

#include "lib/err.h"
#include "lib/files/disposal.h"

#define STRAY_WHY_SIZE 800

struct env;
struct segment;

/* The table has begun to name this segment: end its time as a pending one. */
enum err stray_segments_confirm(struct env *, const struct segment *);

/*
 * Delete drafts and the strays that have a record, and set the others aside.
 * Not while a backup or a copy of the store is being made, or a segment
 * written.
 */
enum err stray_segments_sweep(struct env *);

/*
 * Delete all strays of a store that is being made from an original, which the
 * permit vouches for.  Nobody else may use the store.
 */
enum err stray_segments_discard(struct env *, enum permit);

/*
 * For a store that nobody else uses.  ERR_CORRUPT: an unknown segment, or
 * rollback_check(), shows that the tables have gone back in time; why says so,
 * without a full stop.
 */
enum err stray_segments_check(struct env *, char why[STRAY_WHY_SIZE]);

#endif
