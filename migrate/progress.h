/*
 * progress - the phases of a migration as one job, which the node shows.
 */
#ifndef MIGRATE_PROGRESS_H
#define MIGRATE_PROGRESS_H

#include <stdint.h>

#include "store/process/job_progress.h"

enum migrate_phase { PHASE_CHECK, PHASE_COPY, PHASE_BACKFILL };

/* A phase goes from first to end, in any unit.  The job may be NULL. */
static inline void
migrate_progress_update(struct job_progress *job, enum migrate_phase phase,
    uint64_t first, uint64_t at, uint64_t end)
{
	/* Where each phase begins, and the last ends, in a typical move's time.
	 */
	static const uint64_t starts[] = {0, 1500, 7500, 10000};
	const uint64_t length = starts[phase + 1] - starts[phase];

	if (first < at && at <= end)
		job_progress_update(job,
		    starts[phase] + length * (at - first) / (end - first),
		    starts[PHASE_BACKFILL + 1]);
}

#endif
