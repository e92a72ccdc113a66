/*
 * removals - do to copied events what KurrentDB has done to them since.
 *
 * They wait in a temporary file until the log is known to be the right one, and
 * its later events are here.  Applying one twice does no harm.
 */
#ifndef MIGRATE_AHEAD_REMOVALS_H
#define MIGRATE_AHEAD_REMOVALS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "lib/err.h"

struct ctl_progress;
struct store;

struct removal {
	uint64_t position;  /* in the store */
	unsigned int flags; /* of the redacted event */
	bool is_redaction;  /* only its data goes */
};

struct removal_counts {
	uint64_t removed, redacted;
	uint64_t postponed; /* only erased, until their streams go on */
};

struct removals {
	const char *dir; /* for the file */

	/* Zero at first. */
	FILE *file;
	uint64_t n;
	struct removal_counts counts;
};
void removals_fini(struct removals *);

/* ERR_IO: reported. */
enum err removals_add(struct removals *, struct removal);

/*
 * Apply them all, and print how many.  An event of a system stream may be
 * Rill's own, and is removed only if its stream hides it.  ERR_UNAVAILABLE: the
 * user has interrupted.  Else as transaction_write(), and reported.
 */
enum err removals_apply(
    struct removals *, struct store *, struct ctl_progress *);

#endif
