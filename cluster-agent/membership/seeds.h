/*
 * seeds - finding other nodes through "seeds" or "gossip_seeds".
 *
 * Each seed has a thread, so that a name whose lookup hangs delays no other.
 * It looks the seed up again and again, and has the peers connect to what it
 * finds.  One direction is enough: a node that gets our status connects back.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_SEEDS_H
#define CLUSTER_AGENT_MEMBERSHIP_SEEDS_H

#include "lib/err.h"

struct conf;
struct peers;

/* The threads run until the process ends.  ERR_IO: logged. */
enum err seeds_start(const struct conf *, struct peers *);

#endif
