#include "config.h"

#include <sys/param.h>

#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/maintenance/convert/progress.h"
#include "store/process/job_progress.h"

#define LOG_EVERY_MS 5000
#define JOB_STEPS    1000000

/* The shares are those of a store with many short streams. */
static const struct {
	const char *doing;
	unsigned int percent; /* of the time */
} phases[PHASES] = {
    [PHASE_PAGES] = {"checking the old files", 25},
    [PHASE_STREAMS] = {"copying the streams", 2},
    [PHASE_EVENTS] = {"copying the events", 35},
    [PHASE_GAPS] = {"counting the events", 1},
    [PHASE_IDS] = {"copying the event ids", 5},
    [PHASE_INDEXES] = {"copying the indexes", 2},
    [PHASE_REST] = {"copying the groups", 1},
    [PHASE_VERIFY] = {"verifying the new store", 29},
};

static double
overall(enum convert_phase phase, double done)
{
	double percent = phases[phase].percent * MIN(done, 1.0);

	while (phase > 0)
		percent += phases[--phase].percent;
	return percent / 100;
}

void
convert_progress_report(
    struct convert_progress *p, enum convert_phase phase, double done)
{
	const int64_t now = clock_mono_ms();
	const double at = overall(phase, done);
	const int64_t left_s = time_left_update(&p->estimate, at, now);
	char left[TIME_LEFT_TEXT_SIZE];

	job_progress_update(p->job, (uint64_t)(at * JOB_STEPS), JOB_STEPS);
	if (p->logged_ms == 0)
		p->logged_ms = now;
	if (now - p->logged_ms < LOG_EVERY_MS || left_s == TIME_LEFT_UNKNOWN)
		return;
	p->logged_ms = now;
	log_info("convert", "%s; %d %% done%s", phases[phase].doing,
	    (int)(100 * at), time_left_print(left, left_s));
}
