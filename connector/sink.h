/*
 * sink - a destination that takes events in the order of $all, page by page.
 *
 * One position says how far it is, so an event that it refuses holds up the
 * rest.  Webhooks work otherwise: see webhook/dispatch.h.
 */
#ifndef CONNECTOR_SINK_H
#define CONNECTOR_SINK_H

#include "connector/run.h"

struct sink {
	/* It may replace the run's checkpoint by its own.  NULL: it failed. */
	void *(*open)(struct run *);
	/*
	 * Returns how many records, from the first on, are safe there.  After
	 * fewer than n it is only closed.
	 */
	size_t (*write)(void *, struct record *, size_t n);
	void (*close)(void *);
};

extern const struct sink kafka_sink, postgres_sink;

/* Deliver until the process is to stop.  False: something failed first. */
bool sink_feed(struct run *, const struct sink *);

#endif
