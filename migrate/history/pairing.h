/*
 * pairing - a stream's events here, beside those that readers get of it on the
 * source.
 */
#ifndef MIGRATE_HISTORY_PAIRING_H
#define MIGRATE_HISTORY_PAIRING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct migrate_event;
struct migration;

/* A number that at least one side has. */
struct pair {
	int64_t number;
	bool is_here;                      /* hidden or not */
	uint64_t position;                 /* here */
	const struct migrate_event *there; /* NULL: hidden, or gone */
};

struct pairing {
	struct slice stream;
	int64_t from, to; /* both included; HTTP pages through all between */
	bool is_local;    /* the source is not asked, as if it had nothing */

	/* Called in order, outside any transaction.  ERR_TAKEN: enough. */
	enum err (*each)(void *arg, const struct pair *);
	void *arg;
};

/* Fails as "each", lookup_stream() and history_read_store(). */
enum err pairing_run(const struct migration *, const struct pairing *);

#endif
