#include "config.h"

#include <time.h>

#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/file_calls.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/replace.h"

#define EPOCH (1800000000 * SECONDS) /* of the wall clock, in 2027 */

static const struct machine *borrowed;

int64_t
machine_clock(const struct machine *m)
{
	return m->clock_base +
	       (now - m->clock_set_at) * (1000 + m->drift_permille) / 1000;
}

int64_t
machine_when(const struct machine *m, int64_t clock)
{
	return m->clock_set_at + 1 +
	       (clock - m->clock_base) * 1000 / (1000 + m->drift_permille);
}

void
machine_set_drift(struct machine *m, int64_t permille)
{
	m->clock_base = machine_clock(m);
	m->clock_set_at = now;
	m->drift_permille = permille;
}

void
machine_borrow_clock(const struct machine *m)
{
	borrowed = m;
}

static int
sim_clock_gettime(clockid_t id, struct timespec *out)
{
	int64_t time =
	    machine_clock(this_machine() != NULL ? this_machine() : borrowed);

	if (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)
		time += EPOCH;
	*out = (struct timespec){time / SECONDS, time % SECONDS * 1000};
	return 0;
}
REPLACE(clock_gettime, sim_clock_gettime);

void
machine_kill_process(struct machine *m)
{
	m->is_running = false;
	m->paused_until = 0;
	network_close_all(m);
	file_calls_close_all(m);
	thread_kill_all(m);
}

void
machine_cut_power(struct machine *m)
{
	disk_lose_power(m->disk);
	network_vanish(m);
	machine_kill_process(m);
}
