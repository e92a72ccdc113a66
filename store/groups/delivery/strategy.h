/*
 * strategy - which of a group's connected consumers a message goes to.
 *
 * Only a consumer's own worker can send to it.  So whoever fetches messages and
 * finds that it is another's turn reserves the message, and wakes the other.
 *
 * A pinned group reserves nothing.  Its streams are hashed into buckets, and a
 * bucket is pinned to the consumer with the fewest when it is first used.
 */
#ifndef STORE_GROUPS_DELIVERY_STRATEGY_H
#define STORE_GROUPS_DELIVERY_STRATEGY_H

#include <stdbool.h>
#include <stdint.h>

struct open_group;
struct message;
struct consumer_slot;

bool strategy_has_capacity(const struct consumer_slot *);

/*
 * RoundRobin and DispatchToSingle: who gets the next message, which uses up its
 * turn.  NULL: nobody has capacity.
 */
struct consumer_slot *strategy_next(struct open_group *);

/* Keep a waiting message for a consumer, if that collects it soon enough. */
void strategy_reserve(
    struct open_group *, struct message *, struct consumer_slot *);

/* The task's consumer has come for its messages, so it has not stalled. */
void strategy_record_fetch(struct open_group *);

/* The slot that an order key is pinned to.  There must be consumers. */
uint32_t strategy_owner(struct open_group *, uint64_t order_key);

/* A consumer has joined: move its share of the buckets to it, and no others. */
void strategy_share_pins(struct open_group *, uint32_t slot);

/* One has left: its buckets are pinned again when they are next used. */
void strategy_unpin(struct open_group *, uint32_t slot);

#endif
