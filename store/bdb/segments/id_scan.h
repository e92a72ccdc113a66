/*
 * id_scan - the positions of the events that have an id, the newest first.
 *
 * It asks each segment's filter, and unpacks only the blocks that may have the
 * id.  They do not go to the cache.
 */
#ifndef STORE_BDB_SEGMENTS_ID_SCAN_H
#define STORE_BDB_SEGMENTS_ID_SCAN_H

#include <stdint.h>

#include "lib/guid.h"
#include "store/bdb/txn.h"

/* The event may have been removed.  It may read any table, and events. */
typedef enum err id_scan_f(struct txn *, void *arg, uint64_t position);

struct id_scan {
	struct guid id;
	uint64_t end; /* in and out: the positions below it are left to scan */
	id_scan_f *each;
	void *arg;
};

/*
 * Scan until end is 0, or some tenths of a second's work is done.  All below
 * end must be committed.  An error of the callback ends the scan and is
 * returned; ERR_NO_EVENT ends it with ERR_OK.  The errors of event_log.h.
 */
enum err id_scan_run(struct txn *, struct id_scan *);

#endif
