/*
 * timeouts - taking messages back from consumers that are too slow, or gone.
 */
#ifndef STORE_GROUPS_DELIVERY_TIMEOUTS_H
#define STORE_GROUPS_DELIVERY_TIMEOUTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct handling;
struct seat;

/* How long a consumer has for a message, in ms.  0: for ever. */
int64_t expiry_timeout(const struct handling *);

/* Whether a message or a reservation may have timed out.  Needs no origin. */
bool expiry_is_due(const struct handling *);

/* If so, retry or park those messages, and cancel those reservations. */
enum err expiry_run(struct handling *);

/* Take back all that a consumer has.  It becomes the task's seat. */
enum err expiry_take_back(struct handling *, struct seat *, bool is_a_try);

#endif
