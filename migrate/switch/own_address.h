/*
 * own_address - whether the address of the other server leads to this store.
 */
#ifndef MIGRATE_SWITCH_OWN_ADDRESS_H
#define MIGRATE_SWITCH_OWN_ADDRESS_H

#include <stdbool.h>

struct migrate_event;
struct migration;

/*
 * The migration has its connection, its store and its checkpoint.  first is the
 * source's first event, or NULL.  False if it cannot be told.
 */
bool switch_is_own_address(
    const struct migration *, const struct migrate_event *first);

#endif
