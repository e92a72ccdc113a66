/*
 * removals - do to copied events what their source has done to them since.
 *
 * They wait in a temporary file until the log is known to be the right one.
 * Applying one twice does no harm.
 */
#ifndef MIGRATE_HISTORY_REMOVALS_H
#define MIGRATE_HISTORY_REMOVALS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "lib/err.h"
#include "lib/slice.h"

struct ctl_progress;
struct store;

enum removal_kind {
	REMOVAL_OF_EVENT,  /* as a scavenge does */
	REMOVAL_OF_DATA,   /* as KurrentDB's redaction does */
	REMOVAL_OF_CONTENT /* as an erasure does; that must be allowed */
};

struct removal {
	uint64_t position;  /* in the store */
	unsigned int flags; /* of the redacted event */
	enum removal_kind kind;
	struct slice
	    fields; /* a list, if only those are erased; it is copied */
};

struct removal_counts {
	uint64_t removed, redacted, erased;
	uint64_t postponed; /* only erased, until their streams go on */
};

struct removals {
	const char *dir;         /* for the file */
	bool outlasts_interrupt; /* as a run does that follows */

	/* Zero at first. */
	FILE *file;
	uint64_t n;
	struct removal_counts counts;
};
void removals_fini(struct removals *);

/* ERR_IO: reported. */
enum err removals_add(struct removals *, struct removal);

/*
 * Apply them all.  An event of a system stream may be
 * Rill's own, and is removed only if its stream hides it.  ERR_UNAVAILABLE: the
 * user has interrupted.  Else as transaction_write(), and reported.
 */
enum err removals_apply(
    struct removals *, struct store *, struct ctl_progress *);

#endif
