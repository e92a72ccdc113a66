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
struct turn;

struct parked_counts {
	uint64_t sent;
	uint64_t left; /* their events are not on the old server */
};

/*
 * Append those that are parked here, with the numbers that their events have
 * there.  The links get new ids, since the server would take one that it knows
 * for a retry; the same attempt makes the same ids.  Fails as peer_append(),
 * lookup_stream() and transaction_read(), and reports that.
 */
enum err way_back_parked_send(const struct turn *, const struct group_key *,
    const struct guid *attempt, struct parked_counts *);

#endif
