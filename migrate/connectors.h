/*
 * connectors - KurrentDB's connectors, once the events that define them are
 * here.
 *
 * Each is rebuilt from $connectors/ID and its checkpoints.  One that was
 * running is started only if the source is a folder, or a switch has stopped it
 * on the server.
 */
#ifndef MIGRATE_CONNECTORS_H
#define MIGRATE_CONNECTORS_H

#include <jansson.h>

#include "lib/err.h"
#include "lib/slice.h"

#define KURRENTDB_CONNECTORS "$connectors/" /* and an id */

struct migrate_context;

/*
 * The settings in one of its events, as Rill stores them; the caller drops
 * them. NULL: why says why they will not work here, or is "" if the event has
 * none.
 */
json_t *migrate_connector_settings(struct slice data, char *why);

/* The same for those that a server has listed.  Secrets go missing. */
json_t *migrate_connector_convert(json_t *settings, char *why);

/*
 * Define them, and print what is left to do.  It can be repeated, and keeps
 * what has been changed here.  Fails as connector_write_definition(), and
 * reports that.
 */
enum err migrate_connectors_end(const struct migrate_context *);

/*
 * The same once a switch has stopped those of the server.  They are listed by
 * id, as objects:
 *
 *   runs      it was running, and is started here.  One of a Rill is not, since
 *             it would lose its owner, and read with the node's own rights
 *   settings, name, position
 *             only for one that has no such events
 */
enum err migrate_connectors_resume(
    const struct migrate_context *, json_t *listed);

#endif
