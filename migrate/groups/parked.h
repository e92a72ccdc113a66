/*
 * parked - the parked messages of a group that is migrated.
 *
 * Rill keeps them in the same stream as KurrentDB, so most arrive with all
 * other events.  KurrentDB's $all hides those of groups on $all.
 */
#ifndef MIGRATE_GROUPS_PARKED_H
#define MIGRATE_GROUPS_PARKED_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct buf;
struct migrate_context;
struct migrate_group;
struct event;

/*
 * If a parked link names an entry of an index that is renumbered, have it name
 * the entry's event instead.  Its data is then in memory.
 */
enum err migrate_parked_relink(
    const struct migrate_context *, struct event *, struct buf *memory);

/* Read them from the server by name, and write those that are not here. */
enum err migrate_parked_fetch(const struct migrate_group *);

/* How many are parked here. */
enum err migrate_parked_count(const struct migrate_group *, uint64_t *n);

/* A source that cannot be read by name has none that differ. */
enum err migrate_parked_compare(const struct migrate_group *, bool *differ);

#endif
