/*
 * lag - how far a connector is behind, as the store shows it.
 *
 * It does not depend on rill-connector, so it grows while that is down.
 */
#ifndef STORE_CONNECTORS_LAG_H
#define STORE_CONNECTORS_LAG_H

#include <stdint.h>

#include "lib/err.h"

struct connector;
struct store;

struct connector_lag {
	uint64_t events; /* an estimate, if they are many */
	double seconds;  /* the age of the oldest one */
	uint64_t parked;
};

/* All zero if it has never been started.  Fails as transaction_read(). */
enum err connector_lag_read(
    struct store *, const struct connector *, struct connector_lag *);

#endif
