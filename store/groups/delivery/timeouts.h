/*
 * timeouts - reclaiming messages from consumers that are too slow, or gone.
 */
#ifndef STORE_GROUPS_DELIVERY_TIMEOUTS_H
#define STORE_GROUPS_DELIVERY_TIMEOUTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct open_group;
struct consumer_slot;

/* How long a consumer has for a message, in ms.  0: for ever. */
int64_t timeouts_ms(const struct open_group *);

/* Whether a message or a reservation may have timed out.  Needs no feed. */
bool timeouts_are_due(const struct open_group *);

/* If so, retry or park those messages, and cancel those reservations. */
enum err timeouts_run(struct open_group *);

/* Reclaim all that a consumer has.  It becomes the task's slot. */
enum err timeouts_reclaim(
    struct open_group *, struct consumer_slot *, bool is_attempt);

#endif
