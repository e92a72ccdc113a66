/*
 * properties - the metadata that KurrentDB shows for an event with properties.
 *
 * From 25.1, a multi-stream append stores a google.protobuf.Struct in place of
 * metadata.  Readers get it as JSON, with the schema's name and format added.
 * Spacing, escapes and numbers follow .NET's protobuf library, so that an event
 * has the same bytes whether it came from the folder or from the server.
 */
#ifndef MIGRATE_KURRENTDB_PROPERTIES_H
#define MIGRATE_KURRENTDB_PROPERTIES_H

#include <stdbool.h>

struct buf;
struct event;

/*
 * Add the JSON for an event whose metadata is such a Struct.  False: it is
 * malformed or nested too deeply.  The caller checks whether the buf failed.
 */
bool properties_to_json(struct buf *, const struct event *, bool is_json);

#endif
