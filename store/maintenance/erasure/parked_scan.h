/*
 * parked_scan - finding the parked messages of erased events.
 *
 * A consumer's reason for parking often quotes the event.  The scan reads all
 * groups' parked messages, also those that were replayed or discarded, and
 * follows each through index entries and links to its event.
 */
#ifndef STORE_MAINTENANCE_ERASURE_PARKED_SCAN_H
#define STORE_MAINTENANCE_ERASURE_PARKED_SCAN_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"
#include "store/write/erasure.h"

struct page;
struct store;

#define PARKED_SCAN_MAX 100000 /* messages that are found */

struct parked_scan {
	/* Whether an event counts as erased though it is not, or is gone. */
	bool (*is_chosen)(void *arg, const struct erasure_item *);
	void *arg;

	/* Out; zero at first. */
	struct erasure_item *found; /* only those that still have a reason */
	size_t n;
	struct page *names; /* holds the names in found */
};

/* Returns as transaction_read().  Always call parked_scan_fini(). */
enum err parked_scan_run(struct store *, struct parked_scan *);
void parked_scan_fini(struct parked_scan *);

#endif
