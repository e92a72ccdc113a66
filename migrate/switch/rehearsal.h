/*
 * rehearsal - what switching over would do, and what stands in its way, as far
 * as that can be known while the old server is still written.
 *
 * It changes nothing on either side.  Failures are reported.
 */
#ifndef MIGRATE_SWITCH_REHEARSAL_H
#define MIGRATE_SWITCH_REHEARSAL_H

#include <stdbool.h>

#include "lib/err.h"

struct catch_up;

/* The old server counts as quiet after this long without a client's write. */
#define SWITCH_QUIET_MS 1500

/* Whether the node will mirror after the switch. */
bool rehearsal_keeps_way_back(const struct catch_up *);

/*
 * For a switch that has caught up: print what will need a person, and what
 * blocks it.  ERR_INVALID: something does, and --force is not given or does not
 * help.  Else as the requests to the server.
 */
enum err rehearsal_check(struct catch_up *);

/*
 * For a dry run, instead of catching up: print also what is left to copy, all
 * that will come along, who still writes, and how long writers will wait.
 * Returns the same.
 */
enum err rehearsal_print(struct catch_up *);

#endif
