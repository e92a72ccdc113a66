/*
 * parked - a group's parked messages, as links in its parked stream on the old
 * server, from which that can replay them.
 */
#ifndef MIGRATE_WAY_BACK_PARKED_H
#define MIGRATE_WAY_BACK_PARKED_H

#include <stdint.h>

#include "lib/err.h"

struct group_key;
struct guid;
struct migrate_context;

/*
 * Append those that are parked here, and add their number to *n.  The links get
 * new ids, since the server would take one that it knows for a retry; the same
 * attempt makes the same ids.  Fails as peer_append() and transaction_read(),
 * and reports that.
 */
enum err way_back_parked_send(const struct migrate_context *,
    const struct group_key *, const struct guid *attempt, uint64_t *n);

#endif
