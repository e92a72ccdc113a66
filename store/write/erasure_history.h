/*
 * erasure_history - whether a stream has had an erasure, by the records in
 * $erasures.  They outlast the events, and every release has written them.
 */
#ifndef STORE_WRITE_ERASURE_HISTORY_H
#define STORE_WRITE_ERASURE_HISTORY_H

#include "lib/err.h"
#include "lib/slice.h"

struct txn;

/*
 * ERR_OK: it has, or may have.  An erasure by tag or an inherited one names no
 * stream, and records may be missing, or too many to read in a write.
 * ERR_NO_EVENT: it has not, but for what projections had copied.  Else
 * ERR_NO_MEMORY, and the errors of the tables.  It ends the loan of any event
 * from event_log.h.
 */
enum err erasure_history_find(struct txn *, struct slice stream);

#endif
