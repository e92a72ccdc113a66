/*
 * progress - tells the log how far a conversion is, and how long it will take.
 */
#ifndef STORE_MAINTENANCE_CONVERT_PROGRESS_H
#define STORE_MAINTENANCE_CONVERT_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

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

/* All zero at first. */
struct convert_progress {
	int64_t began_ms, logged_ms;
	double began_at; /* the part of all work that was done by then */
};

/* Say that so much of a phase, from 0 to 1, is done.  Logs only now and then.
 */
void convert_progress_report(
    struct convert_progress *, enum convert_phase, double done);

#endif
