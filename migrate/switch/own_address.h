/*
 * own_address - whether the address of the other server leads to this store.
 */
#ifndef MIGRATE_SWITCH_OWN_ADDRESS_H
#define MIGRATE_SWITCH_OWN_ADDRESS_H

#include <stdbool.h>

struct conf;
struct ctl_address;
struct ctl_http;
struct migrate_event;
struct migration;

/*
 * The migration has its connection, its store and its checkpoint.  first is the
 * source's first event, or NULL.  False if it cannot be told.
 */
bool switch_is_own_address(
    const struct migration *, const struct migrate_event *first);

/* Whether a Rill answers there, on this machine and at this node's port. */
bool switch_has_own_port(
    struct ctl_http *, const struct ctl_address *, const struct conf *);

#endif
