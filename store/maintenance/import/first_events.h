/*
 * first_events - the accounts that a new store creates for itself.
 *
 * Another Rill has its own at the same positions.  To preserve that store's
 * positions, a move must first remove these.
 */
#ifndef STORE_MAINTENANCE_IMPORT_FIRST_EVENTS_H
#define STORE_MAINTENANCE_IMPORT_FIRST_EVENTS_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct rows;
struct txn;

/* Whether a new store may have events in this stream. */
bool first_events_are_in(struct slice stream);

/* ERR_TAKEN: the store has other events too.  Else the errors of txn.h. */
enum err first_events_are_alone(struct txn *);

/*
 * Remove them as scavenging would, forget their ids, and go back to position 0.
 * Their numbers are not reused, since workers cache accounts by number.  Fails
 * as above, and changes nothing on ERR_TAKEN.
 */
enum err first_events_remove(struct rows *);

#endif
