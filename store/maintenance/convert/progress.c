#include "config.h"

#include <sys/param.h>

#include "lib/clock.h"
#include "lib/log.h"
#include "store/maintenance/convert/progress.h"

#define LOG_EVERY_MS 5000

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
	double left_s;

	if (p->began_ms == 0)
		*p = (struct convert_progress){now, now, at};
	if (now - p->logged_ms < LOG_EVERY_MS || at <= p->began_at)
		return;
	p->logged_ms = now;
	left_s =
	    (double)(now - p->began_ms) / 1000 * (1 - at) / (at - p->began_at);
	log_info("convert", "%s; %d %% done, about %.0f %s left",
	    phases[phase].doing, (int)(100 * at),
	    left_s < 120 ? left_s : left_s / 60, left_s < 120 ? "s" : "min");
}
