/*
 * emptied - streams that have events here, while a line says that a scavenge
 * has left them none in the other store.
 *
 * To go on at that line's number, they have to lose their events.  But a stream
 * may share no more than its name with the other store's.  So this waits until
 * all metadata has been imported, and removes an event only if that hides it,
 * or if the other store is known to have had it.
 */
#ifndef STORE_MAINTENANCE_IMPORT_EMPTIED_H
#define STORE_MAINTENANCE_IMPORT_EMPTIED_H

#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

struct page;
struct rows;
struct store;
struct target;

/* All zero at first.  The caller frees streams, and may cut off its end. */
struct emptied {
	struct buf streams;
	uint64_t shared_end; /* below this position, both have one history */

	/* What came of it. */
	uint64_t removed;        /* events */
	uint64_t kept;           /* streams that cannot go on at their number */
	struct slice first_kept; /* points into streams */
};

/* ERR_NO_MEMORY. */
enum err emptied_add(struct emptied *, struct slice stream, int64_t next);

/* It takes many transactions.  The errors of transaction_write(). */
enum err emptied_apply(struct emptied *, struct store *);

/*
 * Remove all events of a stream that is known to be the other store's.  The
 * page is reset, and the caller saves the target.  The errors of txn.h.
 */
enum err emptied_remove_all(struct rows *, struct target *, struct page *);

#endif
