/*
 * connectors - stopping the old server's connectors for a switch, so that no
 * event is delivered by both servers.
 *
 * One that cannot run here is left as it is.  A server without the gRPC
 * service for connectors has none.  Functions fail as rpc_send(), and report
 * that.
 */
#ifndef MIGRATE_SWITCH_CONNECTORS_H
#define MIGRATE_SWITCH_CONNECTORS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct migrate_context;

struct connectors_preview {
	bool names_all; /* in: else only those that need a person are printed */
	uint64_t stopped, started; /* there, and here */
};
enum err switch_connectors_preview(
    const struct migrate_context *, struct connectors_preview *);

/*
 * Bring an object up to date that lists them as migrate_connectors_resume()
 * wants.  One that it has as running stays so: an earlier try has stopped it.
 */
enum err switch_connectors_list(const struct migrate_context *, json_t *listed);

/*
 * Stop those that it has as running, wait until they have written their last
 * checkpoints, and bring it up to date.  ERR_BUSY: one does not stop.
 */
enum err switch_connectors_stop(const struct migrate_context *, json_t *listed);

/*
 * Start them there again, and remove them from the object.  For one that stays
 * in it, this prints how to start it.
 */
void switch_connectors_restart(const struct migrate_context *, json_t *listed);

#endif
