/*
 * import - the lines of an export, written to a store in use.
 *
 * An event keeps its stream, number, id, time and bytes, and gets a new
 * position; metadata has the effect that it had when it was appended.  What is
 * there already is passed over, so an import that was broken off is simply made
 * again.  An export that starts with the header of numbering.h keeps its
 * positions and index numbers, if the store has no applications' streams or has
 * only taken exports of the same store.
 *
 * Lines may have been through an editor: a byte order mark before them, UTF-16,
 * blank lines, CRLF or no end of the last one make no difference.  An event
 * whose line has no time gets that of the import.
 *
 * A stream that begins with a number other than 0, or has a line that says
 * where its numbers go on, gets that number as the first one that is there,
 * as if scavenging had removed those before; their ids are not known.  Numbers
 * that are missing between events stay missing.  Of two events of a stream with
 * the same id both are written, and the first is known by it.
 *
 * The store may be an older state of the export's.  It then also repeats that
 * one's erasures, and the scavenges that have emptied a stream (emptied.h).
 */
#ifndef STORE_MAINTENANCE_IMPORT_IMPORT_H
#define STORE_MAINTENANCE_IMPORT_IMPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

#define IMPORT_WHY_SIZE 1400 /* a sentence with a stream's name */

struct import;
struct import_batch;
struct move_mark;
struct store;

struct import_counts {
	uint64_t written;    /* events */
	uint64_t skipped;    /* lines whose event was there already */
	uint64_t missing;    /* numbers between events, which no line has */
	uint64_t displaced;  /* applications' events that lost their position */
	uint64_t left_out;   /* see import_batch_of_export() */
	uint64_t lost;       /* stand-ins for events that the store lacks too */
	uint64_t spared;     /* stand-ins for events that the store has */
	uint64_t damaged;    /* skipped lines whose event cannot be read here */
	uint64_t erased;     /* events of the store, as the lines were */
	uint64_t removed;    /* events of the streams of emptied.h */
	uint64_t postponed;  /* lines for those streams */
	uint64_t end;        /* the position behind the last event */
	bool has_connectors; /* so all wait: see connector_hold.h */

	/* Whether the store and the export begin alike, and up to where. */
	bool is_related, has_parted;
	uint64_t shared_end;
};

/* Called after each batch that was written. */
typedef void import_progress_f(void *arg, const struct import *);

struct import {
	struct store *store;
	int fd;                 /* to read from */
	size_t max_event_bytes; /* data and metadata of an event */
	bool appends;           /* see import_batch_of_export() */
	import_progress_f *on_progress;
	void (*on_warning)(const char *sentence);
	void *arg;

	/* How far it is. */
	uint64_t lines; /* looked at */
	uint64_t bytes; /* read */
	struct import_counts counts;
	struct buf groups; /* the lines of consumer groups */
	struct buf group;  /* of one whose line is not complete */
	char why[IMPORT_WHY_SIZE];
};

/*
 * Read all lines, and write their events in batches.  On an error why is a
 * sentence for the user, and all before the faulty line is written.
 *
 * ERR_INVALID: a line cannot be understood, or contradicts what is in the
 * store; or all else is written, but events are lost or damaged, or a stream
 * cannot be emptied.  ERR_IO: the lines cannot be read.  Else the errors of
 * txn.h.
 */
enum err import_run(struct import *);

/*
 * The same for events that come otherwise.  Wait until the store is ready;
 * write a batch, wait until a quorum of nodes has it, and add to the counts.
 * A write waits while the indexes are behind or the store is busy.  Returns the
 * errors of txn.h, ERR_NOT_MASTER, and ERR_INVALID if a line contradicts the
 * store; then why is a sentence for the user.
 */
enum err import_begin(struct store *, char why[IMPORT_WHY_SIZE]);
enum err import_write(struct store *, struct import_batch *,
    struct import_counts *, char why[IMPORT_WHY_SIZE]);

/*
 * Whether the store still has the batches that wrote this mark: see
 * import_batch_mark().  ERR_CONFLICT: it does not.  Sets why as above.
 */
enum err import_check_mark(
    struct store *, const struct move_mark *, char why[IMPORT_WHY_SIZE]);

/* Wait for nothing any more once this says true.  Long waits are logged. */
void import_heed(bool (*is_wanted)(void));

#endif
