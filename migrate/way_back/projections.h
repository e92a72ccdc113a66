/*
 * projections - this store's projections, beside those of the old server.
 *
 * The old server's keep running on the mirrored events, and are never changed.
 * One that it lacks is created there disabled, because it starts over.
 *
 * Both functions add to the briefing.  They fail as transaction_read(), and
 * report that.
 */
#ifndef MIGRATE_WAY_BACK_PROJECTIONS_H
#define MIGRATE_WAY_BACK_PROJECTIONS_H

#include "lib/err.h"

struct turn;

/* Name those that were created, changed or deleted here. */
enum err way_back_projections_survey(struct turn *);

/* Create those that are missing.  One that the server refuses becomes a task.
 */
enum err way_back_projections_create(struct turn *);

#endif
