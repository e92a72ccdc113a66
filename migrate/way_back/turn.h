/*
 * turn - what the steps of turning back share.
 */
#ifndef MIGRATE_WAY_BACK_TURN_H
#define MIGRATE_WAY_BACK_TURN_H

#include <stdbool.h>

#include "migrate/context.h"
#include "migrate/way_back/checkpoints.h"
#include "migrate/way_back/briefing.h"

struct turn {
	struct migrate_context context; /* its store, and the old server */
	struct checkpoints checkpoints;
	struct briefing briefing;
	bool has_switched; /* so all of the old server's groups came here */
	bool may_be_renumbered; /* a stream of clients, on the old server */
};

#endif
