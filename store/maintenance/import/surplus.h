/*
 * surplus - streams that show events here from before their first line in an
 * export.
 *
 * The other store may have scavenged those, and lifted the limit that hid them.
 * Or they were restored here on purpose, and this is their last copy.  So they
 * stay, and the operator is told.
 */
#ifndef STORE_MAINTENANCE_IMPORT_SURPLUS_H
#define STORE_MAINTENANCE_IMPORT_SURPLUS_H

#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

struct rows;
struct store;
struct target;

/* All zero at first. */
struct surplus {
	uint64_t streams;   /* that surplus_count() has found */
	struct slice first; /* the name of one of them */

	/* Private. */
	struct buf has_line;   /* a bit for each id that was in use at first */
	struct buf candidates; /* lines with an event's number and its stream */
};

/*
 * Call it for each line with an event, before that is written.  Its transaction
 * may run again.  The number of a stand-in, which may be for many, is 0.
 * ERR_NO_MEMORY.
 */
enum err surplus_note(struct surplus *, const struct rows *,
    const struct target *, int64_t number);

/* When all metadata has been imported.  The errors of transaction_read(). */
enum err surplus_count(struct surplus *, struct store *);

void surplus_fini(struct surplus *);

#endif
