/*
 * connectors - where this store's connectors would resume on the old server.
 *
 * Its own have been off since the switch, and stay so: only a person can know
 * that the destination is ready for them.
 */
#ifndef MIGRATE_WAY_BACK_CONNECTORS_H
#define MIGRATE_WAY_BACK_CONNECTORS_H

#include "lib/err.h"

struct turn;

/* Name them in a notice.  Fails as connector_list(), and reports that. */
enum err way_back_connectors_survey(struct turn *);

/*
 * Add a task for each, with the position to resume at.  Also fails as
 * checkpoints_translate().
 */
enum err way_back_connectors_translate(struct turn *);

#endif
