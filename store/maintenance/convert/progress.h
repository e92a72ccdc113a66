/*
 * progress - tells the log how far a conversion is, and how long it will take.
 */
#ifndef STORE_MAINTENANCE_CONVERT_PROGRESS_H
#define STORE_MAINTENANCE_CONVERT_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/time_left.h"

struct job_progress;

enum convert_phase {
	PHASE_PAGES,
	PHASE_STREAMS,
	PHASE_EVENTS,
	PHASE_GAPS,
	PHASE_IDS,
	PHASE_INDEXES,
	PHASE_REST,
	PHASE_VERIFY,
	PHASES
};

struct convert_progress {
	struct job_progress *job; /* is told too; may be NULL */

	/* Zero at first. */
	int64_t logged_ms;
	struct time_left estimate;
};

/* Say that so much of a phase, from 0 to 1, is done.  Logs only now and then.
 */
void convert_progress_report(
    struct convert_progress *, enum convert_phase, double done);

#endif
