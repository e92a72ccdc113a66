/*
 * projections - what a switch does with the projections that have been copied.
 *
 * Those that were enabled on the old server go on running there, for the way
 * back.  Here they are enabled once the store takes writes: before that, their
 * output would take positions of events that are yet to come.
 *
 * Both functions print a line for each, fail as projection_replace(), and
 * report that.
 */
#ifndef MIGRATE_SWITCH_PROJECTIONS_H
#define MIGRATE_SWITCH_PROJECTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct migrate_context;

struct projections_preview {
	bool names_all; /* in: else only those are printed that will not run */
	uint64_t running; /* afterwards */
};
enum err switch_projections_preview(
    const struct migrate_context *, struct projections_preview *);

/* It needs no server, and leaves alone what has been enabled or changed. */
enum err switch_projections_start(const struct migrate_context *);

#endif
