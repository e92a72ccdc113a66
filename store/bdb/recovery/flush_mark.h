/*
 * flush_mark - how far the transaction log is known to have been on the disk.
 *
 * A power failure tears only what was never flushed.  So a log that ends before
 * this place has lost commits that may have been acknowledged.  The place is
 * kept in two ways, neither of which waits for the disk:
 *
 * - in the mapped file DATA/flushed, which shows that a log was cut, removed or
 *   swapped for an older one.  After a power failure it may be half a minute
 *   old.  It has the place twice, in the machine's byte order.
 * - in a record of the log, which goes with the next commit, and so
 *   shows a hole before it.  Recovery skips that record.
 *
 * Both may lag or be missing, but are never ahead.  Remove the file before
 * another log takes the place of this one.
 */
#ifndef STORE_BDB_RECOVERY_FLUSH_MARK_H
#define STORE_BDB_RECOVERY_FLUSH_MARK_H

#include <stdint.h>

#include "lib/slice.h"

/* A log sequence number: a byte of a log file.  0 is before all of them. */
#define LSN(file, offset) ((uint64_t)(file) << 32 | (offset))
#define LSN_FILE(lsn)     ((uint32_t)((lsn) >> 32))
#define LSN_OFFSET(lsn)   ((uint32_t)(lsn))

struct env;
struct flush_mark;

/* Map the file, or make it.  NULL: the store does without; that is logged. */
struct flush_mark *flush_mark_open(const char *dir);

/* Unmap it, unless it is NULL, and set the pointer to NULL. */
void flush_mark_close(struct flush_mark **);

/*
 * Flush the log of a pinned environment, and leave the mark.  Returns 0, or the
 * library's error.
 */
int flush_mark_flush(struct env *);

/* Before a commit: repeat a new mark in the log.  A failure is ignored. */
void flush_mark_log(struct env *);

/* The LSN in the file; 0 if that is missing or damaged. */
uint64_t flush_mark_read(const char *dir);

/* Likewise its count of events: see below. */
uint64_t flush_mark_read_events(const char *dir);

/* The LSN in the body of one of the log's debug records; 0 if it has none. */
uint64_t flush_mark_parse(struct slice record);

/*
 * The file also has how many events the tables had ever taken at their last
 * checkpoint: see rollback.h.  0: unknown.  The environment must be pinned.
 */
uint64_t flush_mark_events(const struct env *);
void flush_mark_set_events(struct env *, uint64_t events);

#endif
