/*
 * survivors - which events of a stream are left on the source, and here.
 */
#ifndef MIGRATE_HISTORY_SURVIVORS_H
#define MIGRATE_HISTORY_SURVIVORS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct migration;

struct survivors {
	struct slice stream;
	int64_t from, to; /* both included */

	/*
	 * They were never seen hidden.  Then the first event that both have
	 * ends the search, and none goes unless the store has only copies.
	 */
	bool is_guess;
};

/*
 * Remove the events that the source has scavenged.  One that it hides by now
 * stays, since it may only be hidden; the metadata that does so is yet to come.
 *
 * ERR_INVALID with the migration's divergence: readers there get an event that
 * has been scavenged here.  Else as pairing_run() and continuity_commit().
 */
enum err survivors_align(struct migration *, const struct survivors *);

#endif
