#include "config.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/jobs/stats_history.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/process/background_job.h"
#include "store/process/role.h"
#include "store/process/stats/history.h"
#include "store/process/stats/tally.h"
#include "store/process/stats/usage.h"

static void
count_requests(const struct tally_sums *sums, struct history_sample *s)
{
	int m, c;

	for (m = 0; m < TALLY_METHODS; m++)
		for (c = 0; c < TALLY_CLASSES; c++)
			s->requests += sums->requests[m][c];
	for (m = 0; m < TALLY_METHODS; m++)
		s->failures += sums->requests[m][TALLY_CLASSES - 1];
}

static uint64_t
count_timed(const struct tally_sums *sums, enum tally_timed t)
{
	uint64_t n = 0;
	int i;

	for (i = 0; i <= TALLY_LIMITS; i++)
		n += sums->buckets[t][i];
	return n;
}

static void
take_sample(const struct agent *agent, struct history_sample *s)
{
	struct tally_sums sums;
	struct role_view role;
	struct usage files;

	tally_sum(agent->tally, &sums);
	role_look(agent->role, &role);
	usage_look_at_files(&files, agent->conf->data);
	*s = (struct history_sample){
	    .at_s = clock_now_ticks() / CLOCK_TICKS_PER_S,
	    .appends = sums.counts[TALLY_APPENDS],
	    .events = sums.counts[TALLY_EVENTS],
	    .timed_reads = count_timed(&sums, TALLY_READ),
	    .read_us = sums.timed_us[TALLY_READ],
	    .timed_appends = count_timed(&sums, TALLY_APPEND),
	    .append_us = sums.timed_us[TALLY_APPEND],
	    .table_bytes = files.table_bytes,
	    .log_bytes = files.log_bytes,
	    .disk_free_bytes = files.disk_free_bytes};
	count_requests(&sums, s);
	s->behind = role.lag;
}

/* The ms until the next sample is due. */
static int64_t
rest_of_step(void)
{
	const int64_t step_ms = HISTORY_STEP_S * 1000;

	return step_ms -
	       clock_now_ticks() / (CLOCK_TICKS_PER_S / 1000) % step_ms;
}

enum err
stats_history_step(struct background_job *job)
{
	const struct agent *agent = job->arg;
	struct history_sample s;
	enum err e = ERR_IO;
	int fd;

	take_sample(agent, &s);
	if ((fd = history_open(agent->conf->data)) >= 0)
		e = history_add(fd, &s);
	job->why = strerror(errno);
	if (fd >= 0)
		close(fd);
	job->pause_ms = rest_of_step();
	return e;
}
