/*
 * erasure_list - which events a change has erased, for connectors.
 *
 * The records in $erasures only count events.  So once a store has had a
 * connector, each change that erases also appends to ERASURE_LIST_STREAM:
 *
 *   {"position": its own, "events": [
 *     {"streamId", "eventNumber", "position", "eventId", "eventType"},
 *     {"streamId", "eventNumber", "lastNumber"}, ...]}
 *
 * The second form is for events that had been scavenged.  If the list's own
 * position is wrong, an import has moved the events, so theirs are too.  If
 * only fields were erased, either form has "fields": their JSON, as a string.
 *
 * The name of a system stream may hold a value that a purge has to forget.  It
 * is left out, and only the event's position leads to it.
 */
#ifndef STORE_WRITE_ERASURE_LIST_H
#define STORE_WRITE_ERASURE_LIST_H

#include "lib/err.h"
#include "store/events/name.h"

struct append;
struct append_batch;
struct erasure;

#define ERASURE_LIST_STREAM NAME_OF_CONNECTORS "-erasures"

/*
 * Call it after the erasure's append, and before its events are erased.  Writes
 * nothing if the list is empty.  Returns as append_apply() does.
 */
enum err erasure_list_write(
    const struct erasure *, const struct append *, struct append_batch *);

#endif
