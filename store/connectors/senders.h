/*
 * senders - the connectors that may have sent certain events, for an erasure.
 *
 * Deliveries are not recorded one by one.  So it names a connector, even a
 * deleted one, if it has run since the event was written, from a position
 * before it, with a filter that lets its stream and type pass.
 */
#ifndef STORE_CONNECTORS_SENDERS_H
#define STORE_CONNECTORS_SENDERS_H

#include <jansson.h>

#include "lib/err.h"

struct entry;
struct store;

struct senders {
	struct sent_range *ranges;
	json_t *ids; /* out: an object whose keys are the connectors' ids */
};

/* Fails as connector_list().  Always call senders_fini(). */
enum err senders_init(struct senders *, struct store *);
void senders_fini(struct senders *);

void senders_add(struct senders *, const struct entry *);

#endif
