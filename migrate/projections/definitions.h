/*
 * definitions - the source's definitions of projections become Rill's.
 *
 * KurrentDB keeps each in $projections-NAME, and lists them in
 * $projections-$all.  They arrive disabled: while they run there, what they
 * emit is copied as well.  One that somebody has changed or deleted here stays
 * so.  Of a built-in one only the query counts.
 */
#ifndef MIGRATE_PROJECTIONS_DEFINITIONS_H
#define MIGRATE_PROJECTIONS_DEFINITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct migrate_context;
struct event;
struct event_line;
struct import_batch;
struct json_t;
struct projection;

/* Whether the event creates, changes or deletes a projection. */
bool definitions_include(struct slice stream, const struct event *);

/*
 * Add such an event to the batch, and then the definition that results, if any.
 * All earlier events must be in the store.  The event goes to the end of its
 * stream, since Rill writes there too.  Returns what transaction_read() does,
 * or ERR_NO_MEMORY; failures are reported.
 */
enum err definitions_add(const struct migrate_context *,
    const struct event_line *, struct import_batch *);

/*
 * Ask the server for a definition that an earlier version of rillctl has read
 * past, and write it, unless the name has been used here.
 */
void definitions_fetch(const struct migrate_context *, const char *name);

/*
 * The text of a definition that a Rill has, such that rill-projector leaves it
 * alone; the caller frees it.  NULL: the event is none, or needs no change.
 */
char *definitions_disable(const struct event_line *);

/* Whether it has been neither enabled nor changed since it was copied. */
bool definitions_is_waiting(const struct projection *);

/* Whether a Rill has run its query, here or where it came from. */
bool definitions_is_rills(const struct json_t *definition);

#endif
