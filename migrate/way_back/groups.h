/*
 * groups - this store's consumer groups resume on the old server.
 *
 * They are deleted there and created anew, at their first message that is not
 * done.  Between the two steps the caller records that the first is over.  From
 * then on, a group that exists there is a new one, may be in use, and stays.
 *
 * All functions report their failures, which are those of rpc_call() and
 * transaction_read().
 */
#ifndef MIGRATE_WAY_BACK_GROUPS_H
#define MIGRATE_WAY_BACK_GROUPS_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"
#include "lib/guid.h"

struct turn;

/* Add to the briefing what the two steps will do.  *n groups go back. */
enum err way_back_groups_survey(struct turn *, size_t *n);

/* Delete those that go back or were deleted here, unless they have consumers.
 */
enum err way_back_groups_clear(struct turn *);

struct groups_creation {
	/* They have been cleared, so those that exist may lack parked messages.
	 */
	bool is_cleared;
	bool skips_failures; /* name those that the server refuses, and go on */
	struct guid attempt; /* with the same, no message is parked twice */
};

/* Create those that are missing there, and check that all have arrived. */
enum err way_back_groups_create(struct turn *, const struct groups_creation *);

/* In place of all that, for a server without gRPC: name those that stay. */
enum err way_back_groups_leave(struct turn *);

#endif
